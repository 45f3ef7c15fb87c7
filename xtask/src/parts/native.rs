//! The native tests outside `tests/e2e`.

use super::binaries::{self, Binary, Kind, Tier};
use crate::run::{cargo_command, cargo_for_tests, run_all, run_tests};

const SIM: &str = "tests/sim";

/// The test binary that runs under valgrind.
const INSTRUCTIONS: &str = "instructions";

/// Examples that serve until they are killed. All others are run, and must succeed.
const SERVERS: &[&str] = &["echo", "job", "scheduler", "service"];

/// `cargo xtask quick`: the core's unit tests, its scripted tests and some schedules.
///
/// # Errors
///
/// A test has failed.
pub fn quick(filter: Option<&str>) -> Result<(), String> {
    run_tests(
        cargo_for_tests()
            .args(["test", "--locked", "-p", "paxoskv-core", "-p", "paxoskv-smoke"])
            .args(["--lib", "--test", "replicas", "--test", "schedules", "--", "--quiet"])
            .args(filter),
    )
}

/// Plain `cargo test`, which includes the documentation tests.
pub(super) fn cargo_test() -> Result<(), String> {
    run_tests(cargo_for_tests().args(["test", "--locked", "--no-fail-fast"]))
}

/// The examples, and the tests that no other part runs.
pub(super) fn others() -> Result<(), String> {
    let plain = binaries::of_plain_cargo_test()?;
    run_each(Tier::Default, |binary| match binary.kind {
        Kind::Test => !binary.is_of(SIM) && !plain.contains(binary),
        Kind::Example => !SERVERS.contains(&binary.name.as_str()),
        Kind::Program => false,
    })
}

pub(super) fn sim() -> Result<(), String> {
    run_each(Tier::Default, |binary| binary.kind == Kind::Test && binary.is_of(SIM))
}

pub(super) fn long() -> Result<(), String> {
    run_each(Tier::Long, |binary| binary.kind == Kind::Test)
}

fn run_each(tier: Tier, is_wanted: impl Fn(&Binary) -> bool) -> Result<(), String> {
    let mut all = binaries::all()?;
    all.retain(|binary| is_wanted(binary) && !binary.is_of("tests/e2e") && binary.name != INSTRUCTIONS);
    run_all(all.iter().map(|binary| binary.command(tier)).collect::<Result<_, _>>()?, 1)
}

pub(super) fn instructions() -> Result<(), String> {
    run_tests(&mut binaries::find(SIM, INSTRUCTIONS)?.command(Tier::Default)?)
}

/// In the workspace, other packages always select a TLS provider.
pub(super) fn tls_without_features() -> Result<(), String> {
    let package = ["-p", "paxoskv-transport-ws", "--no-default-features"];
    run_tests(cargo_command().args(["test", "--locked", "--test", "native"]).args(package).arg("tls::"))
}
