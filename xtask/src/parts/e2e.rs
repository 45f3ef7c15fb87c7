//! The three binaries of `tests/e2e`.

use super::nextest::{self, Tier};
use crate::run::{all_errors, both, run_tests};
use crate::tools::npm;

/// The tests of the npm package that use fixed ports or networks of their own, and so need a namespace each.
const ISOLATED: &str = r"test(/\b(devices|readme|workerd)\b|^manual::guide::/)";
/// It downloads crates, which a network namespace would prevent.
const RUST_README: &str = "test(readme::rust_instances_take_turns)";
const WEBKIT: &str = r"test(/\bwebkit\b/)";
/// Tests of tabs that mostly wait.
const HANGING: &str = "test(tabs::hanging::)";

pub(super) fn cluster(tier: Tier) -> Result<(), String> {
    processes("binary(cluster)", tier)
}

pub(super) fn network(tier: Tier) -> Result<(), String> {
    if tier != Tier::Ci {
        npm::install("tests/e2e/network/js-libp2p")?;
        npm::install("tests/e2e/network/pm2")?;
    }
    processes("binary(network)", tier)
}

/// These tests mostly wait, so more of them run at once than CI has cores.
fn processes(filter: &str, tier: Tier) -> Result<(), String> {
    run_tests(nextest::each_alone(filter, tier)?.arg("--test-threads=4"))
}

pub(super) fn devices(tier: Tier) -> Result<(), String> {
    let filter = format!("binary(npm) & {ISOLATED} - {RUST_README} - {WEBKIT}");
    // A test starts up to five browsers, so more would take too much memory.
    run_tests(nextest::each_alone(&filter, tier)?.arg("--test-threads=2"))
}

pub(super) fn tabs(tier: Tier) -> Result<(), String> {
    let filter = format!("binary(npm) - {ISOLATED} - {WEBKIT}");
    let mut waiting = nextest::together(&format!("({filter}) & {HANGING}"), tier)?;
    let mut others = nextest::together(&format!("{filter} - {HANGING}"), tier)?;
    let threads = std::thread::available_parallelism().map_or(1, |cores| cores.get().div_ceil(2));
    waiting.args(["--format=terse", &format!("--test-threads={threads}")]);
    let (others, waiting) = both(|| run_tests(&mut others), || run_tests(&mut waiting));
    all_errors([others, waiting])
}

pub(super) fn webkit() -> Result<(), String> {
    run_tests(&mut nextest::together(&format!("binary(npm) & {WEBKIT}"), Tier::Rest)?)
}

pub(super) fn rust_readme() -> Result<(), String> {
    run_tests(&mut nextest::together(&format!("binary(npm) & {RUST_README}"), Tier::Rest)?)
}
