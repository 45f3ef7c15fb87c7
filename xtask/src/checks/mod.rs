//! What CI checks beside the tests.

mod calls;
pub mod docs;
pub mod javascript;
pub(crate) mod rustdoc;
pub(crate) mod safety;
pub mod versions;

use crate::fuzz;
use crate::run::{all_errors, cargo, cargo_command, command, output, run};
use crate::rust_tabs;
use crate::tools::setup::{self, WASI, WASM};
use crate::tools::{ACTIONLINT, CARGO_DENY};

/// Unlike `--all-targets`, this includes the tests that plain `cargo test` leaves out. `--benches` adds the unit tests.
const ALL_TARGETS: &[&str] = &["--lib", "--bins", "--examples", "--benches", "--test", "*"];

/// The native packages.
const WORKSPACE: &[&str] = &["--workspace", rust_tabs::EXCLUDED[0], rust_tabs::EXCLUDED[1]];

/// The crate as an application with its own swarm has it.
const BEHAVIOUR: &[&str] = &["-p", "paxoskv", "--no-default-features", "--features", "libp2p-behaviour,disk"];

/// Parts of the names of crates that [`BEHAVIOUR`] must not bring.
const NOT_FOR_BEHAVIOUR: [&str; 4] = ["axum", "hickory", "mdns", "rustls"];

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
/// the builds of `cargo demo`, of libp2p without WebSocket, without the HTTP API, and of the libp2p behaviour alone.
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
    all_errors([
        clippy(&[WORKSPACE, ALL_TARGETS, &[others]].concat()),
        rustdoc(&[WORKSPACE, &["--bin=paxoskv-bench", "--examples", others]].concat()),
        clippy(&libp2p),
        clippy(&["-p", "paxoskv-cli", "--no-default-features"]),
        clippy(&["-p", "paxoskv", "--features", "libp2p"]),
        clippy(&["-p", "paxoskv", "--no-default-features", "--features", "ws-aws-lc-rs,disk"]),
        clippy(BEHAVIOUR),
    ])
}

pub(crate) fn workflows() -> Result<(), String> {
    run(&mut command(ACTIONLINT.need()?))
}

pub(crate) fn formatting() -> Result<(), String> {
    let consumer = cargo(&["fmt", "--check", "--manifest-path", "tests/compat/consumer/Cargo.toml"]);
    all_errors([cargo(&["fmt", "--all", "--check"]), consumer, fuzz::check()])
}

/// Checks licences, bans and sources by `deny.toml`, and what the library's features bring.
pub(crate) fn dependencies() -> Result<(), String> {
    cargo(&["fetch", "--locked", "--quiet"])?;
    let deny = ["--locked", "--offline", "check", "licenses", "bans", "sources"];
    all_errors([behaviour_is_small(), has_one_tls_provider(), run(command(CARGO_DENY.need()?).args(deny))])
}

/// One line for each crate of a build: its name, its version and its features.
fn tree(build: &[&str]) -> Result<String, &'static str> {
    let tree = ["tree", "--locked", "--offline", "--edges=normal,build", "--prefix=none", "--format={p} {f}"];
    output(cargo_command().args(tree).args(build)).ok_or("`cargo tree` failed")
}

/// With two providers, an application's calls of the default builders of rustls panic.
fn has_one_tls_provider() -> Result<(), String> {
    let crates = tree(&["-p", "paxoskv", "--features=libp2p,quic,redb"])?;
    let mut features =
        crates.lines().filter(|line| line.starts_with("rustls ")).flat_map(|line| line.split([' ', ',']));
    match features.any(|feature| feature == "ring") {
        true => {
            Err("the library's defaults with `libp2p`, `quic` and `redb` enable ring beside aws-lc-rs".into())
        }
        false => Ok(()),
    }
}

fn behaviour_is_small() -> Result<(), String> {
    let crates = tree(BEHAVIOUR)?;
    let mut names = crates.lines().filter_map(|line| line.split(' ').next());
    match names.find(|name| NOT_FOR_BEHAVIOUR.iter().any(|part| name.contains(part))) {
        Some(name) => {
            Err(format!("the feature `libp2p-behaviour` brings {name}: move it to `libp2p` or `ws`"))
        }
        None => Ok(()),
    }
}

fn clippy(what: &[&str]) -> Result<(), String> {
    cargo(&[&["clippy", "--locked", "--keep-going"], what, &["--", "-D", "warnings"]].concat())
}

pub(crate) fn clippy_native() -> Result<(), String> {
    all_errors([clippy(&[WORKSPACE, ALL_TARGETS].concat()), clippy_demo(), fuzz::clippy()])
}

/// The binary with the features of `cargo demo`. The other packages, features and targets give the dependencies the
/// same features as in the first command, so they are not checked again. The long tier checks the binary on its own.
fn clippy_demo() -> Result<(), String> {
    let features = ["--no-default-features", "--features", "paxoskv-web/ws,tokio/test-util"];
    let targets = ["--exclude", "paxoskv-bench", "--bin", "paxoskv", "--example", "echo"];
    clippy(&[WORKSPACE, &features, &targets].concat())
}

/// Lints the code for browsers: that of the npm package, and that of Rust applications, which excludes it.
pub(crate) fn clippy_wasm() -> Result<(), String> {
    let bindings = ["-p", "paxoskv-core", "-p", "paxoskv-web", "-p", "paxoskv-qr", "--lib"];
    let transports = ["-p", "paxoskv-transport-webrtc", "-p", "paxoskv-transport-ws"];
    let lint = |what: &[&[&str]]| clippy(&[&["--target", WASM], &what.concat()[..]].concat());
    all_errors([
        lint(&[&bindings, &transports, &["--tests"]]),
        // `--tests` leaves this test out. With it, the dependencies also keep their features.
        lint(&[&bindings, &transports, &["--test=nodes", "--features=paxoskv-web/webrtc,paxoskv-web/node"]]),
        lint(&[&rust_tabs::PACKAGES, &rust_tabs::AS_IN_WASM_TESTS]),
    ])
}

/// Builds the core for WASI. The profile `test` leaves it unoptimised.
pub(crate) fn wasi() -> Result<(), String> {
    setup::add_target(WASI)?;
    cargo(&["build", "--locked", "--profile", "test", "-p", "paxoskv-core", "--target", WASI])
}

/// Documents the native crates, and the API for Rust tabs, which exists only on wasm32.
pub(crate) fn documentation() -> Result<(), String> {
    let for_tabs = [&rust_tabs::PACKAGES[..], &["-p", "paxoskv-web", "--target", WASM]].concat();
    // With the examples, dependencies have the same features as for clippy, and are not checked again.
    all_errors([WORKSPACE, &for_tabs].map(|packages| rustdoc(&[packages, &["--lib", "--examples"]].concat())))
}

fn rustdoc(what: &[&str]) -> Result<(), String> {
    let doc = ["doc", "--locked", "--no-deps", "--keep-going"];
    run(cargo_command().args(doc).args(what).env("RUSTDOCFLAGS", "-D warnings"))
}
