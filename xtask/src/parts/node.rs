//! The package's tests under Node.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::{known_failures, nextest};
use crate::files::failed;
use crate::run::{command, root};
use crate::tools::NODE;

pub(super) fn test() -> Result<(), String> {
    known_failures::run(&mut tests(&files(root())?)?, known_failures::in_tap, &[])
}

/// The rolling restarts under stalled disks, of which CI runs a sample.
pub(super) fn rolling_restarts() -> Result<(), String> {
    let mut node = tests(&[root().join("web/tests/instances/rolling.test.mjs")])?;
    known_failures::run(node.env("PAXOSKV_TEST_RESTARTS", "30"), known_failures::in_tap, &[])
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

/// The test files of a source tree, except those for workerd.
pub(super) fn files(tree: &Path) -> Result<Vec<PathBuf>, String> {
    files_at(tree.join("web/tests"))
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
