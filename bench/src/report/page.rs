//! Fills the template of `docs/benchmarks.md` with saved results.

use std::ops::Range;

use anyhow::{Context, Result};

use super::markdown::Table;
use super::record::Record;
use crate::args::Part;

/// A line of the form `{name}` stands for the block with that name.
const TEMPLATE: &str = include_str!("page.template");

/// A section's place in the page, from its heading to the end of its last line.
pub(super) fn place(page: &str, title: &str) -> Result<Range<usize>> {
    let start = page.find(&format!("## {title}\n"));
    let range = start.and_then(|start| Some(start..start + page[start..].find("\n\n## ")?));
    range.with_context(|| format!("docs/benchmarks.md has lost its section {title:?}; restore it from Git"))
}

/// Replaces a section, and omits the conditions that the method already lists.
pub(super) fn replace(page: &str, title: &str, section: &str) -> Result<String> {
    let method = page.split_once("\n## Method\n").map_or("", |(_, method)| method);
    let is_known = |line: &str| line.starts_with("* ") && method.lines().any(|fact| fact == line);
    let lines: Vec<&str> = section.lines().filter(|line| !is_known(line)).collect();
    let Range { start, end } = place(page, title)?;
    Ok([&page[..start], &lines.join("\n"), &page[end..]].concat())
}

/// `separate` has the sections that are published on their own.
pub(super) fn page(records: &[(Part, Record)], separate: &str) -> String {
    let provenance = provenance(records);
    let mut page = String::new();
    for line in TEMPLATE.lines() {
        page += match line.strip_prefix('{').and_then(|line| line.strip_suffix('}')) {
            None => line,
            Some("provenance") => &provenance,
            Some("separate") => separate,
            Some(name) => {
                let block = records.iter().find_map(|(_, record)| record.blocks.get(name));
                block.filter(|block| !block.is_empty()).map_or("Not measured.", String::as_str)
            }
        };
        page.push('\n');
    }
    if records.iter().any(|(_, record)| !record.faults.is_empty()) {
        page += "\n## Errors and pauses\n\n";
    }
    for (part, record) in records {
        record.faults.iter().for_each(|fault| page += &format!("* `{part}`: {}\n", fault.replace('\n', " ")));
    }
    page
}

/// Lists the machine, and each part's options and versions. A fact that holds for only some parts names them.
fn provenance(records: &[(Part, Record)]) -> String {
    let parts: Vec<_> = records
        .iter()
        .filter_map(|(part, record)| Some((format!("`{part}`"), record.conditions.as_ref()?)))
        .collect();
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
        let [rounds, seconds, warm_up] = run.options.map(|option| option.to_string());
        let background = format!("{:.0}", 100.0 * run.background_cpu);
        let cells = [run.day.clone(), rounds, seconds, warm_up, background, run.software.join(", ")];
        table.add(part, cells.map(|cell| (!cell.is_empty()).then_some(cell)));
        for fact in &run.machine {
            let sharing = parts.iter().filter(|(_, other)| other.machine.contains(fact));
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
    use crate::report::record::Conditions;

    #[test]
    fn a_section_does_not_repeat_the_hardware() {
        let page = replace("## A\nold\n\n## Method\n* cores\n", "A", "## A\n* cores\n* browser").unwrap();
        assert_eq!(page, "## A\n* browser\n\n## Method\n* cores\n");
    }

    #[test]
    fn shows_results_failures_and_differing_conditions() {
        let record = |name, day: &str| Record {
            conditions: Some(Conditions {
                software: vec![format!("etcd of {name}")],
                machine: vec!["same cores".to_owned(), format!("kernel {day}")],
                ..Conditions::default()
            }),
            ..Record::new([(name, format!("table of {name}"))], &[])
        };
        let records = [
            (Part::Regions, Record::new([], &["no root".to_owned()])),
            (Part::Stall, record("stall", "on Monday")),
            (Part::Faults, record("faults", "on Monday")),
            (Part::Contention, record("contention", "on Friday")),
            (Part::Sessions, record("sessions", "on Friday")),
        ];
        let page = page(&records, "## Devices");
        for text in [
            "## Devices",
            "table of stall",
            "on Monday",
            "* kernel on Friday (`contention`, `sessions`)",
            "* same cores\n",
            "* `regions`: no root",
        ] {
            assert_eq!(page.matches(text).count(), 1, "{text} in {page}");
        }
        assert!(page.lines().any(|row| row.starts_with("| `stall`") && row.ends_with("etcd of stall |")));
        assert!(page.contains("Not measured.") && !page.contains('{'), "{page}");
    }
}
