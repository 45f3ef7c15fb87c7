//! The native tests outside `tests/e2e`.

use super::nextest::{self, Tier};
use super::subsets::Subset;
use crate::run::{all_errors, cargo_command, command, optimising, run_all, run_tests};

/// Examples that serve until they are killed. All others are run, and must succeed.
const SERVERS: &[&str] = &["echo", "job", "scheduler", "service"];

/// `cargo xtask quick`: the core's unit tests, its scripted tests and some schedules.
///
/// # Errors
///
/// A test has failed.
pub fn quick(filter: Option<&str>) -> Result<(), String> {
    run_tests(
        optimising(&mut cargo_command())
            .args(["test", "--locked", "-p", "paxoskv-core", "-p", "paxoskv-smoke"])
            .args([
                "--lib",
                "--test",
                "replicas",
                "--test",
                "smoke",
                "--",
                "--quiet",
                "--skip",
                "three_nodes::",
            ])
            .args(filter),
    )
}

/// Plain `cargo test`, which includes the documentation tests.
pub(super) fn cargo_test() -> Result<(), String> {
    run_tests(optimising(&mut cargo_command()).args(["test", "--locked", "--no-fail-fast"]))
}

/// The examples, and the tests that no other part runs.
pub(super) fn others() -> Result<(), String> {
    let filter = format!("({}) - ({})", Subset::Others.filter(), nextest::of_plain_cargo_test()?);
    let mut examples = nextest::targets("example")?;
    examples.retain(|(_, name)| !SERVERS.contains(&name.as_str()));
    all_errors([
        run_tests(&mut nextest::each_alone(&filter, Tier::Default)?),
        run_all(examples.iter().map(|(_, name)| command(nextest::example(name))).collect(), 1),
    ])
}

/// Prints the counts beside their budgets.
pub(super) fn instructions() -> Result<(), String> {
    run_tests(
        nextest::each_alone(&Subset::Instructions.filter(), Tier::Default)?.arg("--success-output=final"),
    )
}

/// Builds the benchmarks, and runs their tests.
pub(super) fn benchmarks() -> Result<(), String> {
    run_tests(cargo_command().args(["test", "--locked", "-p", "paxoskv-bench"]))
}

/// In the workspace, other packages always select a TLS provider.
pub(super) fn tls_without_features() -> Result<(), String> {
    let package = ["-p", "paxoskv-transport-ws", "--no-default-features"];
    run_tests(cargo_command().args(["test", "--locked", "--test", "native"]).args(package).arg("tls::"))
}
