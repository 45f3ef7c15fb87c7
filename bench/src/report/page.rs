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

/// Lists the machines by number, and the conditions of each part.
fn provenance(parts: &[Source]) -> String {
    let mut table = Table::new([
        "`--parts`",
        "date",
        "machine",
        "PaxosKV",
        "secret",
        "`--rounds`",
        "`--seconds`",
        "`--warm-up`",
        "other CPU, %",
        "versions",
    ]);
    let (mut machines, mut list) = (Vec::new(), String::new());
    for (part, run, _) in parts {
        if !machines.contains(&&run.machine) {
            machines.push(&run.machine);
            list += &format!("{}. {}\n", machines.len(), run.machine.join(";\n   "));
        }
        let machine = machines.iter().take_while(|known| ***known != run.machine).count() + 1;
        let secret = part.has_servers().then(|| if run.secret { "yes" } else { "no" }.to_owned());
        let setting = [Some(run.day.clone()), Some(machine.to_string()), Some(run.release.clone()), secret];
        let options = run.options.map(|option| option.map(|n| n.to_string()));
        let background = format!("{:.0}", 100.0 * run.background_cpu);
        let others = [Some(background), (!run.software.is_empty()).then(|| run.software.join(", "))];
        table.add(&format!("`{part}`"), setting.into_iter().chain(options).chain(others));
    }
    format!("{list}\n{}", table.render().trim_end())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shows_results_failures_and_differing_conditions() {
        let source = |part, name, day: &str, faults: &[String]| {
            let machine = vec!["same cores".to_owned(), format!("kernel {day}")];
            let (day, software) = (day.replace("on ", ""), vec![format!("etcd of {name}")]);
            let (secret, release) = (day == "Friday", format!("0.{}", day.len()));
            let conditions = Conditions { day, release, secret, software, machine, ..Conditions::default() };
            (part, conditions, Blocks::new([(name, format!("table of {name}"))], faults))
        };
        let parts = [
            source(Part::Stall, "stall", "on Wednesday", &[]),
            source(Part::Faults, "faults", "on Wednesday", &["no root".to_owned()]),
            source(Part::Contention, "contention", "on Friday", &[]),
            source(Part::Libraries, "libraries", "on Wednesday", &[]),
        ];
        let page = fill(include_str!("page.template"), &parts);
        for text in [
            "table of stall",
            "1. same cores;\n   kernel on Wednesday\n2. same cores;\n   kernel on Friday\n\n",
            "* `faults`: no root",
        ] {
            assert_eq!(page.matches(text).count(), 1, "{text} in {page}");
        }
        let cells = page.replace(' ', "");
        for row in [
            "|`stall`|Wednesday|1|0.9|no|",
            "|`contention`|Friday|2|0.6|yes|",
            "|`libraries`|Wednesday|1|0.9|–|",
        ] {
            assert!(cells.contains(row), "{row} in {page}");
        }
        assert!(page.lines().any(|row| row.starts_with("| `stall`") && row.ends_with("etcd of stall |")));
        assert!(page.contains("Not measured.") && !page.contains('{'), "{page}");
    }
}
