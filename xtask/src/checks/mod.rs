//! What CI checks beside the tests.

pub mod docs;
pub mod javascript;
pub mod versions;

use crate::fuzz;
use crate::integrations;
use crate::needs::{self, Need};
use crate::run::{all_errors, cargo, cargo_command, command, run};
use crate::rust_tabs;
use crate::setup::{self, WASI, WASM};
use crate::structure;
use crate::summary::Summary;
use crate::tools::{ACTIONLINT, CARGO_DENY, NODE, NPM, PYTHON};

/// The crates that others can depend on.
pub(crate) const PUBLIC: [&str; 7] = [
    "paxoskv-sorted",
    "paxoskv-core",
    "paxoskv-links",
    "paxoskv-transport-ws",
    "paxoskv-transport-webrtc",
    "paxoskv-transport-libp2p",
    "paxoskv",
];

/// Unlike `--all-targets`, this includes the tests that plain `cargo test` leaves out. `--benches` adds the unit tests.
const ALL_TARGETS: &[&str] = &["--workspace", "--lib", "--bins", "--examples", "--benches", "--test", "*"];

/// A check: one line of the summary.
struct Check {
    name: &'static str,
    needs: &'static [Need],
    run: fn() -> Result<(), String>,
}

/// The checks that only read files, and take seconds.
const SOURCES: &[Check] = &[
    Check { name: "structure", needs: &[], run: structure::check_all },
    Check { name: "references", needs: &[Need::Commit("HEAD")], run: docs::check },
    Check { name: "formatting", needs: &[], run: formatting },
    Check { name: "versions", needs: &[], run: versions::check },
    Check { name: "javascript", needs: &[Need::Tools(&[NODE, NPM])], run: javascript::check },
    Check { name: "dependencies", needs: &[Need::Tools(&[CARGO_DENY])], run: dependencies },
    Check {
        name: "workflows",
        needs: &[Need::Commit("HEAD"), Need::Tools(&[ACTIONLINT])],
        run: || run(&mut command(ACTIONLINT.need()?)),
    },
];

/// The checks that compile, and take minutes.
const LINTS: &[Check] = &[
    Check { name: "python", needs: &[Need::Tools(&[PYTHON])], run: integrations::check },
    Check { name: "clippy", needs: &[], run: || clippy(ALL_TARGETS) },
    Check { name: "clippy-demo", needs: &[], run: clippy_demo },
    Check { name: "clippy-wasm", needs: &[Need::Wasm], run: clippy_wasm },
    Check { name: "rust-tabs", needs: &[Need::Wasm], run: rust_tabs::check },
    Check { name: "wasi", needs: &[], run: wasi },
    Check { name: "clippy-fuzz", needs: &[], run: fuzz::clippy },
    Check { name: "documentation", needs: &[], run: || documentation(&[]) },
];

/// Runs the checks of these names, or all if there are none, each to its end.
///
/// # Errors
///
/// A name is unknown. Failed checks are in the summary.
pub fn check(names: &[String]) -> Result<Summary, String> {
    let known: Vec<&str> = SOURCES.iter().chain(LINTS).map(|check| check.name).collect();
    if let Some(name) = names.iter().find(|name| !known.contains(&name.as_str())) {
        return Err(format!("there is no check {name:?}; the checks are: {}", known.join(", ")));
    }
    let is_wanted = |check: &&Check| names.is_empty() || names.iter().any(|name| name == check.name);
    Ok(run_each(SOURCES.iter().chain(LINTS).filter(is_wanted).collect()))
}

pub(crate) fn sources() -> Result<(), String> {
    run_each(SOURCES.iter().collect()).into_result()
}

pub(crate) fn lints() -> Result<(), String> {
    run_each(LINTS.iter().collect()).into_result()
}

fn run_each(checks: Vec<&Check>) -> Summary {
    let mut summary = Summary::from_env();
    let ready = needs::provide(&checks.iter().map(|check| check.needs).collect::<Vec<_>>());
    for (check, ready) in checks.into_iter().zip(ready) {
        summary.run(check.name, ready, check.run);
    }
    summary
}

/// Checks the dependencies against the RustSec database, which it downloads.
///
/// # Errors
///
/// A dependency has an advisory, or the database is unreachable.
pub fn advisories() -> Result<(), String> {
    setup::tools(&[CARGO_DENY])?;
    run(command(CARGO_DENY.need()?).args(["--locked", "check", "advisories"]))
}

/// The lints with many dependencies of their own: the benchmark clients of other systems, libp2p for browsers, and
/// the build of `cargo demo`.
pub(crate) fn more_lints() -> Result<(), String> {
    let others = "--features=paxoskv-bench/others";
    let libp2p = [
        "--target",
        WASM,
        "-p",
        "paxoskv-transport-libp2p",
        "-p",
        "paxoskv-web",
        "--features=libp2p",
        "--lib",
    ];
    let demo = ["-p", "paxoskv", "--no-default-features", "--features", "cli"];
    all_errors([
        clippy(&[ALL_TARGETS, &[others]].concat()),
        documentation(&[others]),
        clippy(&libp2p),
        clippy(&demo),
    ])
}

fn formatting() -> Result<(), String> {
    let consumer = cargo(&["fmt", "--check", "--manifest-path", "tests/compat/consumer/Cargo.toml"]);
    all_errors([cargo(&["fmt", "--all", "--check"]), consumer, fuzz::check()])
}

/// Checks licences, bans and sources by `deny.toml`.
fn dependencies() -> Result<(), String> {
    cargo(&["fetch", "--locked", "--quiet"])?;
    run(command(CARGO_DENY.need()?).args(["--locked", "--offline", "check", "licenses", "bans", "sources"]))
}

fn clippy(what: &[&str]) -> Result<(), String> {
    cargo(&[&["clippy", "--locked", "--keep-going"], what, &["--", "-D", "warnings"]].concat())
}

/// The binary with the features of `cargo demo`. The other packages, features and targets give the dependencies the
/// same features as in the `clippy` check, so they are not checked again. The long tier checks the binary on its own.
fn clippy_demo() -> Result<(), String> {
    let features = ["--no-default-features", "--features", "paxoskv/cli,paxoskv-web/ws,tokio/test-util"];
    let targets = ["--workspace", "--exclude", "paxoskv-bench", "--bin", "paxoskv", "--example", "echo"];
    clippy(&[&features[..], &targets].concat())
}

fn clippy_wasm() -> Result<(), String> {
    let everything: &[&str] =
        &["-p", "paxoskv-core", "-p", "paxoskv-web", "-p", "paxoskv-qr", "--lib", "--tests"];
    let nodes: &[&str] = &["-p", "paxoskv-core", "-p", "paxoskv-web", "--test", "nodes"];
    // The other tests of WebSockets are native.
    let sockets: &[&str] = &["-p", "paxoskv-transport-ws", "--lib", "--test", "browser"];
    let webrtc: &[&str] =
        &["-p", "paxoskv-transport-webrtc", "-p", "paxoskv-web", "--features=webrtc", "--lib", "--tests"];
    all_errors([everything, nodes, sockets, webrtc].map(|what| clippy(&[&["--target", WASM], what].concat())))
}

/// Builds the core for WASI. The profile `test` leaves it unoptimised.
fn wasi() -> Result<(), String> {
    setup::add_target(WASI)?;
    cargo(&["build", "--locked", "--profile", "test", "-p", "paxoskv-core", "--target", WASI])
}

fn documentation(features: &[&str]) -> Result<(), String> {
    // With the examples, dependencies have the same features as for clippy, and are not checked again.
    let targets = ["--lib", "--examples", "--bin", "paxoskv-bench"];
    run(cargo_command()
        .args(["doc", "--locked", "--workspace", "--no-deps", "--keep-going"])
        .args(targets)
        .args(features)
        .env("RUSTDOCFLAGS", "-D warnings"))
}

/// Checks that each public crate can be packaged: that it needs nothing beside its folder but other packages.
pub(crate) fn packages() -> Result<(), String> {
    // `cargo xtask release` also compiles them.
    let how = ["package", "--locked", "--quiet", "--no-verify", "--allow-dirty"];
    let which = PUBLIC.iter().chain(&["paxoskv-web"]).flat_map(|name| ["-p", *name]);
    cargo(&how.into_iter().chain(which).collect::<Vec<_>>())
}
