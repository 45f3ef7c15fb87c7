//! What CI checks before the tests.

use crate::fuzz;
use crate::run::{cargo, cargo_command, run};
use crate::setup::{self, WASM};
use crate::structure;
use crate::tools::PROTOC;
use crate::versions;

/// The crates that others can depend on.
pub(crate) const PUBLIC: [&str; 6] = [
    "paxoskv-sorted",
    "paxoskv-core",
    "paxoskv-links",
    "paxoskv-transport-ws",
    "paxoskv-transport-libp2p",
    "paxoskv",
];

/// Checks the structure, formatting, lints and documentation.
///
/// # Errors
///
/// That something is wrong.
pub fn check() -> Result<(), String> {
    structure::check_all()?;
    versions::check()?;
    setup::target()?;
    setup::tools(&[PROTOC])?;
    cargo(&["fmt", "--all", "--check"])?;
    // The clients of other systems are compiled nowhere else but for benchmarks.
    let others = ["--features", "paxoskv-bench/others"];
    let clippy = ["clippy", "--locked", "--workspace", "--all-targets"];
    cargo(&[clippy.as_slice(), &others, &["--", "-D", "warnings"]].concat())?;
    // The program as `cargo demo` builds it.
    let demo = ["-p", "paxoskv", "--no-default-features", "--features", "cli"];
    cargo(&[&["clippy", "--locked"], &demo[..], &["--", "-D", "warnings"]].concat())?;
    // Of the WebSockets' tests only these are for browsers.
    let everything: &[&str] = &["-p", "paxoskv-core", "-p", "paxoskv-web", "--tests"];
    let sockets: &[&str] = &["-p", "paxoskv-transport-ws", "--lib", "--test", "browser"];
    let libp2p: &[&str] =
        &["-p", "paxoskv-transport-libp2p", "-p", "paxoskv-web", "--features", "libp2p", "--lib"];
    for wasm in [everything, sockets, libp2p] {
        cargo(&[&["clippy", "--locked", "--target", WASM], wasm, &["--", "-D", "warnings"]].concat())?;
    }
    // With the examples, dependencies have the features that they had for the lints, and are not checked anew.
    run(cargo_command()
        .args([
            "doc",
            "--locked",
            "--workspace",
            "--no-deps",
            "--lib",
            "--examples",
            "--bin",
            "paxoskv-bench",
        ])
        .args(others)
        .env("RUSTDOCFLAGS", "-D warnings"))?;
    fuzz::check()?;
    packages()
}

/// Checks that each public crate can be packaged: that it needs nothing beside its folder but other packages.
fn packages() -> Result<(), String> {
    // The lints have compiled them already.
    let how = ["package", "--locked", "--quiet", "--no-verify", "--allow-dirty"];
    let which = PUBLIC.iter().flat_map(|name| ["-p", *name]);
    cargo(&how.into_iter().chain(which).collect::<Vec<_>>())
}
