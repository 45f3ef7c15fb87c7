//! Fills the templates of the pages with saved results.

use super::blocks::Blocks;
use super::markdown::Table;
use crate::part::Part;
use crate::record::Conditions;

/// A part that has been measured.
pub(super) type Source = (Part, Conditions, Blocks);

/// A line of the form `{name}` stands for the block with that name.
pub(super) fn fill(template: &str, parts: &[Source]) -> String {
    let line = |line: &str| match line.strip_prefix('{').and_then(|line| line.strip_suffix('}')) {
        None => line.to_owned(),
        Some("provenance") => provenance(parts),
        Some("failures") => failures(parts),
        Some(name) => {
            let block = parts.iter().find_map(|(.., blocks)| blocks.texts.get(name));
            block.filter(|block| !block.is_empty()).map_or("Not measured.", String::as_str).to_owned()
        }
    };
    template.lines().map(|text| line(text) + "\n").collect()
}

fn failures(parts: &[Source]) -> String {
    let mut lines = Vec::new();
    for (part, _, blocks) in parts {
        lines.extend(blocks.faults.iter().map(|fault| format!("* `{part}`: {}", fault.replace('\n', " "))));
    }
    if lines.is_empty() { "There were none.".to_owned() } else { lines.join("\n") }
}

/// Lists the machine, and each part's options and versions. A fact that holds for only some parts names them.
fn provenance(parts: &[Source]) -> String {
    let facts_of = |run: &Conditions| [&[format!("PaxosKV {}", run.release)], &run.machine[..]].concat();
    let parts: Vec<_> = parts.iter().map(|(part, run, _)| (format!("`{part}`"), run)).collect();
    let mut table = Table::new([
        "`--parts`",
        "date",
        "`--rounds`",
        "`--seconds`",
        "`--warm-up`",
        "other CPU, %",
        "versions",
    ]);
    let mut facts = Vec::new();
    for (part, run) in &parts {
        let [rounds, seconds, warm_up] =
            run.options.map(|option| option.map_or(String::new(), |n| n.to_string()));
        let background = format!("{:.0}", 100.0 * run.background_cpu);
        let cells = [run.day.clone(), rounds, seconds, warm_up, background, run.software.join(", ")];
        table.add(part, cells.map(|cell| (!cell.is_empty()).then_some(cell)));
        for fact in facts_of(run) {
            let sharing = parts.iter().filter(|(_, other)| facts_of(other).contains(&fact));
            let names: Vec<&str> = sharing.map(|(part, _)| part.as_str()).collect();
            let only =
                if names.len() < parts.len() { format!(" ({})", names.join(", ")) } else { String::new() };
            let line = format!("* {fact}{only}\n");
            if !facts.contains(&line) {
                facts.push(line);
            }
        }
    }
    format!("{}\n{}", facts.concat(), table.render().trim_end())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shows_results_failures_and_differing_conditions() {
        let source = |part, name, day: &str, faults: &[String]| {
            let machine = vec!["same cores".to_owned(), format!("kernel {day}")];
            let conditions =
                Conditions { software: vec![format!("etcd of {name}")], machine, ..Conditions::default() };
            (part, conditions, Blocks::new([(name, format!("table of {name}"))], faults))
        };
        let parts = [
            source(Part::Stall, "stall", "on Monday", &[]),
            source(Part::Faults, "faults", "on Monday", &["no root".to_owned()]),
            source(Part::Contention, "contention", "on Friday", &[]),
            source(Part::Sessions, "sessions", "on Friday", &[]),
        ];
        let page = fill(include_str!("page.template"), &parts);
        for text in [
            "table of stall",
            "on Monday",
            "* kernel on Friday (`contention`, `sessions`)",
            "* same cores\n",
            "* `faults`: no root",
        ] {
            assert_eq!(page.matches(text).count(), 1, "{text} in {page}");
        }
        assert!(page.lines().any(|row| row.starts_with("| `stall`") && row.ends_with("etcd of stall |")));
        assert!(page.contains("Not measured.") && !page.contains('{'), "{page}");
    }
}
