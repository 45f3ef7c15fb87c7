//! The package's tests under Node's test runner.

use std::path::{Path, PathBuf};

use super::nextest::{self, Tier};
use crate::files::failed;
use crate::run::{all_errors, command, root, run_tests};
use crate::tools::{self, NODE};

const TESTS: &str = "web/tests";

/// The tests in this directory drive Chromium, so they run one file at a time.
const BROWSER: &str = "browser";

const RANDOM: &str = "browser/random.test.mjs";

/// CI leaves out these files and directories.
const LONG: &[&str] = &[
    BROWSER,
    "instances/guest.test.mjs",
    "instances/rolling.test.mjs",
    "instances/signals.test.mjs",
    "instances/strangers.test.mjs",
    "instances/tls.test.mjs",
    "package/exit.test.mjs",
    "package/loaders.test.mjs",
    "package/service.test.mjs",
    "package/signals.test.mjs",
    "rooms/joining.test.mjs",
    "rooms/regulars.test.mjs",
    "rooms/successors.test.mjs",
    "slow",
];

pub(super) fn test(tier: Tier) -> Result<(), String> {
    let mut files = files(tier)?;
    files.retain(|file| !file.starts_with(path(BROWSER)));
    run(&files, &[])
}

pub(super) fn chromium() -> Result<(), String> {
    let files = files(Tier::Rest)?
        .into_iter()
        .filter(|file| file.starts_with(path(BROWSER)) && *file != path(RANDOM));
    all_errors(files.map(|file| run(&[file], &[])))
}

/// 500 random events on each entry. They are divided, because a file has a time limit.
pub(super) fn random_tabs(first_seed: u32) -> Result<(), String> {
    all_errors((0..10).step_by(2).map(|n| {
        let seed = (u64::from(first_seed) + n).to_string();
        run(&[path(RANDOM)], &[("PAXOSKV_TEST_SEED", &seed), ("PAXOSKV_TEST_EVENTS", "100")])
    }))
}

/// Servers that Next.js has built, with both of its bundlers.
pub(super) fn next() -> Result<(), String> {
    run(&[path("package/next.mjs")], &[])
}

/// Runs test files in a network namespace.
fn run(files: &[PathBuf], variables: &[(&str, &str)]) -> Result<(), String> {
    // Node names a file whose process does not exit in time, but still waits for the children of that process.
    let mut node = command("timeout");
    node.args(["--verbose", "--kill-after=10", "1800"]).args(nextest::isolation()).arg(NODE.need()?);
    node.args(["--test", "--test-reporter=spec", "--test-timeout=600000"]).args(files);
    run_tests(node.env("PATH", tools::path()?).envs(variables.iter().copied()))
}

fn path(name: &str) -> PathBuf {
    root().join(TESTS).join(name)
}

/// The test files of a tier. Those for workerd are started by `tests/e2e/npm`.
fn files(tier: Tier) -> Result<Vec<PathBuf>, String> {
    let mut files = files_at(&root().join(TESTS))?;
    let is_long = |file: &Path| LONG.iter().any(|long| file.starts_with(path(long)));
    files.retain(|file| is_long(file) == (tier != Tier::Ci));
    files.sort();
    Ok(files)
}

fn files_at(path: &Path) -> Result<Vec<PathBuf>, String> {
    let mut files = Vec::new();
    if path.to_string_lossy().ends_with(".test.mjs") {
        files.push(path.to_owned());
    } else if path.is_dir() && !path.ends_with("workerd") {
        for entry in path.read_dir().map_err(failed(path))? {
            files.extend(files_at(&entry.map_err(failed(path))?.path())?);
        }
    }
    Ok(files)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_named_test_exists() {
        for name in LONG.iter().chain(&[RANDOM]) {
            assert!(path(name).exists(), "{name}");
        }
    }
}
