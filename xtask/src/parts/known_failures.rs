//! Compares the failures of a run with those that are expected of an earlier release's tests.

use std::process::{Command, Stdio};

use serde_json::Value as Json;

use crate::files::read;
use crate::run::{all_errors, root, shown};

const FILE: &str = "tests/compat/known-failures.json";

/// A failed test, with its report or a part of it.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Failure {
    test: String,
    error: String,
}

/// The failures that are expected in one of a release's suites.
pub(super) fn of(commit: &str, suite: &str) -> Result<Vec<Failure>, String> {
    let all: Json =
        serde_json::from_str(&read(&root().join(FILE))?).map_err(|error| format!("{FILE}: {error}"))?;
    let parse = |known: &Json| {
        Some(Failure { test: known["test"].as_str()?.into(), error: known["error"].as_str()?.into() })
    };
    let known: Option<_> = all[&commit[..8]][suite].as_array().into_iter().flatten().map(parse).collect();
    known.ok_or_else(|| format!("{FILE}: each entry needs `test` and `error`"))
}

/// Runs tests, of which exactly the `known` ones must fail. `parse` returns `None` for a run that did not finish.
pub(super) fn run(
    command: &mut Command,
    parse: fn(&str) -> Option<Vec<Failure>>,
    known: &[Failure],
) -> Result<(), String> {
    let shown = shown(command);
    println!("$ {shown}");
    let output = command.stderr(Stdio::inherit()).output().map_err(|error| format!("`{shown}`: {error}"))?;
    let report = String::from_utf8_lossy(&output.stdout);
    let result = match parse(&report).filter(|found| found.is_empty() == output.status.success()) {
        Some(found) => compare(&found, known),
        None => Err(format!("`{shown}` ended with {}, and its report is incomplete", output.status)),
    };
    match &result {
        Ok(()) => known.iter().for_each(|known| println!("fails as expected: {}", known.test)),
        Err(_) => println!("{report}"),
    }
    result
}

fn compare(found: &[Failure], known: &[Failure]) -> Result<(), String> {
    let is_known =
        |found: &Failure| known.iter().any(|it| it.test == found.test && found.error.contains(&it.error));
    let unexpected = found.iter().filter(|found| !is_known(found)).map(|Failure { test, error }| {
        Err(format!("{test} fails:\n{}", error.lines().take(20).collect::<Vec<_>>().join("\n")))
    });
    let outdated = known.iter().filter(|known| found.iter().all(|found| found.test != known.test));
    all_errors(
        unexpected.chain(outdated.map(|it| Err(format!("{} does not fail: remove it from {FILE}", it.test)))),
    )
}

/// The failures in the report of Node's test runner, without suites that fail only through their tests.
pub(super) fn in_tap(report: &str) -> Option<Vec<Failure>> {
    let total =
        report.lines().rev().find_map(|line| line.strip_prefix("# tests ")).filter(|total| *total != "0")?;
    println!("{total} tests have run");
    let (mut lines, mut found) = (report.lines().map(str::trim_start), Vec::new());
    while let Some(title) = lines.find_map(|line| line.strip_prefix("not ok ")) {
        let error = lines.by_ref().take_while(|line| *line != "...").collect::<Vec<_>>().join("\n");
        if !error.contains("failureType: 'subtestsFailed'") {
            found.push(Failure { test: title.split_once(" - ")?.1.into(), error });
        }
    }
    Some(found)
}

/// The failures in the report of a Rust test binary.
pub(super) fn in_libtest(report: &str) -> Option<Vec<Failure>> {
    let (report, _) = report.rsplit_once("\ntest result: ")?;
    let (outputs, names) = report.rsplit_once("\nfailures:\n").unwrap_or_default();
    let failure = |test: &str| {
        let (_, rest) = outputs.split_once(&format!("---- {test} stdout ----\n"))?;
        Some(Failure { test: test.into(), error: rest.split(" stdout ----\n").next()?.into() })
    };
    names.split_whitespace().map(failure).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn failure(test: &str, error: &str) -> Failure {
        Failure { test: test.into(), error: error.into() }
    }

    #[test]
    fn accepts_exactly_the_known_failures() {
        let known = [failure("a", "memberId")];
        assert_eq!(compare(&[failure("a", "+ memberId: 1")], &known), Ok(()));
        assert!(compare(&[failure("a", "timeout")], &known).is_err());
        assert!(compare(&[failure("a", "memberId"), failure("b", "memberId")], &known).is_err());
        assert!(compare(&[], &known).unwrap_err().contains("remove it"));
    }

    #[test]
    fn reads_tap() {
        let report =
            "  not ok 1 - a - b\n  error: x\n  ...\nnot ok 1 - suite\nfailureType: 'subtestsFailed'\n...\n";
        assert_eq!(in_tap(&format!("{report}# tests 1\n")), Some(vec![failure("a - b", "error: x")]));
        assert_eq!(in_tap(report), None);
    }

    #[test]
    fn reads_libtest() {
        let report = "\nfailures:\n\n---- a::b stdout ----\nx\nfailures:\n    a::b\n";
        assert_eq!(in_libtest(&format!("{report}\ntest result: FAILED")), Some(vec![failure("a::b", "x")]));
        assert_eq!(in_libtest("test a ... ok\n\ntest result: ok"), Some(Vec::new()));
        assert_eq!(in_libtest(report), None);
    }
}
