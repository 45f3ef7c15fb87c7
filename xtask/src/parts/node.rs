//! The package's tests under Node.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::{known_failures, nextest};
use crate::files::failed;
use crate::run::{all_errors, command, root};
use crate::tools::{self, NODE};

/// The tests in this directory need a browser.
const BROWSER: &str = "web/tests/browser";

pub(super) fn test() -> Result<(), String> {
    known_failures::run(&mut tests(&files(root())?)?, known_failures::in_tap, &[])
}

/// The rolling restarts under stalled disks, of which CI runs a sample.
pub(super) fn rolling_restarts() -> Result<(), String> {
    let mut node = tests(&[root().join("web/tests/instances/rolling.test.mjs")])?;
    known_failures::run(node.env("PAXOSKV_TEST_RESTARTS", "30"), known_failures::in_tap, &[])
}

/// The tests that drive Chromium, one file at a time.
pub(super) fn chromium() -> Result<(), String> {
    all_errors(files_at(root().join(BROWSER))?.into_iter().map(|file| in_chromium(file, &[])))
}

/// 2,000 random events on each entry, of which CI runs a sample. They are divided, because a file has a time limit.
pub(super) fn random_tabs() -> Result<(), String> {
    all_errors((0..40).step_by(2).map(|seed: u32| {
        let seed = seed.to_string();
        let variables = [("PAXOSKV_TEST_SEED", seed.as_str()), ("PAXOSKV_TEST_EVENTS", "100")];
        in_chromium(root().join(BROWSER).join("random.test.mjs"), &variables)
    }))
}

fn in_chromium(file: PathBuf, variables: &[(&str, &str)]) -> Result<(), String> {
    let mut node = tests(&[file])?;
    node.env("PATH", tools::path()?).envs(variables.iter().copied());
    known_failures::run(&mut node, known_failures::in_tap, &[])
}

/// Servers that Next.js has built, with both of its bundlers.
pub(super) fn next() -> Result<(), String> {
    known_failures::run(
        &mut tests(&[root().join("web/tests/package/next.mjs")])?,
        known_failures::in_tap,
        &[],
    )
}

/// The command that runs test files in a network namespace. It prints TAP.
pub(super) fn tests(files: &[PathBuf]) -> Result<Command, String> {
    // Node names a file whose process does not exit in time, but still waits for the children of that process.
    let mut node = command("timeout");
    node.args(["--verbose", "--kill-after=10", "1800"]).args(nextest::isolation()).arg(NODE.need()?);
    node.args(["--test", "--test-reporter=tap", "--test-timeout=600000"]).args(files);
    Ok(node)
}

/// The test files of a source tree, except those for workerd and browsers.
pub(super) fn files(tree: &Path) -> Result<Vec<PathBuf>, String> {
    let mut files = files_at(tree.join("web/tests"))?;
    files.retain(|file| !file.starts_with(tree.join(BROWSER)));
    Ok(files)
}

fn files_at(path: PathBuf) -> Result<Vec<PathBuf>, String> {
    let mut files = Vec::new();
    if path.to_string_lossy().ends_with(".test.mjs") {
        files.push(path);
    } else if path.is_dir() && !path.ends_with("workerd") {
        for entry in path.read_dir().map_err(failed(&path))? {
            files.extend(files_at(entry.map_err(failed(&path))?.path())?);
        }
    }
    Ok(files)
}
