//! Checks that the tables of calls in the JavaScript reference match the TypeScript declarations.

use std::collections::BTreeSet;
use std::fs;

use crate::run::root;

const JAVASCRIPT_PAGE: &str = "docs/reference/javascript.md";

/// The entry that stands for all builds with WebAssembly.
const FULL: &str = "full";

/// Entries whose calls the page lists only where they add to those of [`FULL`].
const EXTENSIONS: [&str; 3] = ["node", "webrtc", "workerd"];

/// Each entry, and the file below `web/js` that declares its functions.
const FUNCTIONS: [(&str, &str); 9] = [
    (FULL, "types/join"),
    ("lite", "lite"),
    ("http", "http"),
    ("node", "node"),
    ("webrtc", "webrtc"),
    ("workerd", "workerd"),
    ("messages", "messages"),
    ("react", "react"),
    ("testing", "testing"),
];

/// An entry, a file, an interface in that file, and the prefix of its members on the page.
const INTERFACES: [(&str, &str, &str, &str); 11] = [
    (FULL, "types/cluster", "Cluster", ""),
    (FULL, "types/cluster", "Election", "election."),
    (FULL, "types/presence", "Presence", "presence."),
    ("lite", "lite", "Cluster", ""),
    ("lite", "lite", "TabCluster", ""),
    ("lite", "types/cluster", "Election", "election."),
    ("lite", "types/presence", "Presence", "presence."),
    ("http", "http", "Client", ""),
    ("http", "http", "Election", "election."),
    ("node", "node", "Instance", ""),
    ("webrtc", "webrtc", "Room", ""),
];

/// Reports every call that the page lacks, or lists although it is not declared.
pub(super) fn check() -> Result<(), String> {
    let source = |file: &str| read(&format!("web/js/{file}.d.ts"));
    let mut calls = BTreeSet::new();
    for (entry, file) in FUNCTIONS {
        calls.extend(functions(&source(file)?).map(|name| (entry, name.to_owned())));
    }
    for (entry, file, interface, prefix) in INTERFACES {
        calls.extend(members(&source(file)?, interface).map(|name| (entry, format!("{prefix}{name}"))));
    }
    let declared = calls
        .iter()
        .filter(|(entry, name)| !(EXTENSIONS.contains(entry) && calls.contains(&(FULL, name.clone()))))
        .map(|(entry, name)| format!("{name} in {entry}"));
    compare(JAVASCRIPT_PAGE, &declared.collect(), &listed_calls(&read(JAVASCRIPT_PAGE)?))
}

fn read(path: &str) -> Result<String, String> {
    fs::read_to_string(root().join(path)).map_err(|error| format!("{path}: {error}"))
}

fn functions(source: &str) -> impl Iterator<Item = &str> {
    source.lines().filter_map(|line| line.strip_prefix("export function ")).map(identifier)
}

/// The methods and properties of an interface, which are the lines that start with a name after two spaces.
fn members<'a>(source: &'a str, interface: &'a str) -> impl Iterator<Item = &'a str> {
    let is_start =
        move |line: &str| line.strip_prefix("export interface ").map(identifier) == Some(interface);
    let body = source.lines().skip_while(move |line| !is_start(line)).take_while(|line| *line != "}");
    body.filter_map(|line| line.strip_prefix("  "))
        .map(|member| identifier(member.trim_start_matches("readonly ")))
        .filter(|name| !name.is_empty())
}

fn identifier(text: &str) -> &str {
    text.split(|c: char| !c.is_alphanumeric()).next().unwrap_or(text)
}

/// Each call of the tables with three columns, once for each entry in its last column.
fn listed_calls(page: &str) -> BTreeSet<String> {
    let mut listed = BTreeSet::new();
    for row in rows(page, "Calls") {
        let [calls, _, entries] = row[..] else { continue };
        for call in spans(calls) {
            let name = call.split_once('(').map_or(call, |(name, _)| name);
            listed.extend(entries.split(", ").map(|entry| format!("{name} in {entry}")));
        }
    }
    listed
}

/// The cells of all table rows in the section with this second-level heading.
fn rows<'a>(page: &'a str, heading: &str) -> Vec<Vec<&'a str>> {
    let section = page.split("\n## ").find(|section| section.lines().next() == Some(heading));
    let rows = section.into_iter().flat_map(str::lines).filter_map(|line| line.strip_prefix("| "));
    rows.map(|row| row.trim_end_matches(" |").split(" | ").collect()).collect()
}

fn spans(cell: &str) -> impl Iterator<Item = &str> {
    cell.split('`').skip(1).step_by(2)
}

fn compare(page: &str, declared: &BTreeSet<String>, listed: &BTreeSet<String>) -> Result<(), String> {
    let missing = declared.difference(listed).map(|call| format!("{page}: add {call} to the table"));
    let unknown = listed.difference(declared).map(|call| format!("{page}: {call} is not declared"));
    let problems: Vec<String> = missing.chain(unknown).collect();
    if problems.is_empty() { Ok(()) } else { Err(problems.join("\n")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(items: &[&str]) -> BTreeSet<String> {
        items.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn finds_members_of_one_interface() {
        let source = "export interface ClientOptions {\n  pass: string;\n}\nexport interface Client<T> {\n  \
            /** A comment. */\n  readonly name: string;\n  put<T>(\n    key: Key,\n  ): void;\n}\n\
            export interface Other {\n  get(): void;\n}\n";
        assert_eq!(members(source, "Client").collect::<Vec<_>>(), ["name", "put"]);
    }

    #[test]
    fn reads_calls_with_their_entries() {
        let page = "# Top\n## Calls\n| Call | Purpose | Entries |\n|---|---|---|\n\
            | `put(key, value)`, `name` | Uses `get` | full, lite |\n## Next\n| `erase` | x | full |";
        assert_eq!(listed_calls(page), set(&["name in full", "name in lite", "put in full", "put in lite"]));
    }

    #[test]
    fn reports_missing_and_undeclared_calls() {
        let expected = "a.md: add get to the table\na.md: gone is not declared";
        assert_eq!(compare("a.md", &set(&["get", "put"]), &set(&["gone", "put"])), Err(expected.to_owned()));
    }
}
