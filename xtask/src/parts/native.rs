//! The native tests outside `tests/e2e`.

use super::nextest::{self, Tier};
use crate::run::{all_errors, cargo_command, command, optimising, run_all, run_tests};

/// Examples that serve until they are killed. All others are run, and must succeed.
const SERVERS: &[&str] = &["echo", "job", "scheduler", "service"];

const SIMULATION: &str = "package(paxoskv-sim) - binary(instructions)";
const OTHERS: &str = "(all() - package(paxoskv-sim) - package(paxoskv-e2e))";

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
    let mut examples = nextest::targets("example")?;
    examples.retain(|(_, name)| !SERVERS.contains(&name.as_str()));
    all_errors([
        nextest::run(&format!("{OTHERS} - ({})", nextest::of_plain_cargo_test()?), Tier::Ci),
        run_all(examples.iter().map(|(_, name)| command(nextest::example(name))).collect(), 1),
    ])
}

pub(super) fn more_others() -> Result<(), String> {
    all_errors([Tier::Rest, Tier::Ignored].map(|tier| nextest::run(OTHERS, tier)))
}

pub(super) fn simulation(tier: Tier) -> Result<(), String> {
    nextest::run(SIMULATION, tier)
}

/// Prints the counts beside their budgets.
pub(super) fn instructions() -> Result<(), String> {
    run_tests(nextest::each_alone("binary(instructions)", Tier::Rest)?.arg("--success-output=final"))
}

/// Builds the benchmarks, and runs their tests.
pub(super) fn benchmarks() -> Result<(), String> {
    run_tests(cargo_command().args(["test", "--locked", "-p", "paxoskv-bench"]))
}

/// Tests of builds that the workspace's other packages hide, because they select aws-lc-rs and libp2p's WebSocket.
pub(super) fn other_features() -> Result<(), String> {
    let builds = [
        ["paxoskv-transport-ws", "ring", "tls::"],
        ["paxoskv-transport-ws", "", "tls::"],
        ["paxoskv-transport-libp2p", "swarm", "websocket"],
    ];
    all_errors(builds.map(|[package, features, filter]| {
        let test = ["test", "--locked", "--lib", "--test=native", "--no-default-features"];
        run_tests(cargo_command().args(test).args(["-p", package, "--features", features, filter]))
    }))
}
