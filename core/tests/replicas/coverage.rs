//! Checks that every safety rule has a mutation test in CI, by searching the sources of the tests.

use std::fs;
use std::path::Path;

use paxoskv_core::Rule;

/// The code in a file or directory, without comments, white space and top-level items that have `#[ignore]`.
fn code_in_ci(path: &Path) -> String {
    if path.is_dir() {
        return fs::read_dir(path).unwrap().map(|entry| code_in_ci(&entry.unwrap().path())).collect();
    }
    if path.extension().is_none_or(|extension| extension != "rs") {
        return String::new();
    }
    let source = fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    let lines: Vec<&str> = source.lines().filter(|line| !line.trim_start().starts_with("//")).collect();
    let is_ignored = |item: &[&str]| item.iter().any(|line| line.trim_start().starts_with("#[ignore"));
    let items = lines.split_inclusive(|line| *line == "}").filter(|item| !is_ignored(item));
    items.flatten().flat_map(|line| line.split_whitespace()).collect()
}

#[test]
fn every_rule_has_a_mutation_test_in_ci() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let code = |paths: &[&str]| paths.iter().map(|path| code_in_ci(&root.join(path))).collect::<String>();
    let scripts = code(&["core/src", "core/tests"]);
    let replays = code(&["tests/sim/tests/checks/replay.rs"]);
    let worlds = code(&["tests/sim/src/model/broken.rs", "tests/sim/src/model/swaps.rs"]);
    let is_tested = |rule: &Rule| {
        let name = rule.name();
        scripts.contains(&format!("needs!({rule:?},"))
            || [',', ')'].iter().any(|end| scripts.contains(&format!("Rule::{rule:?}{end}")))
            || replays.contains(&format!("{name}:{rule:?},"))
            || worlds.contains(&format!("(\"{name}\","))
    };
    let untested: Vec<&Rule> = Rule::ALL.iter().filter(|rule| !is_tested(rule)).collect();
    assert!(
        untested.is_empty(),
        "no test in CI disables {untested:?}: see tests/sim/tests/checks/broken_rules.rs for how to add one"
    );
}
