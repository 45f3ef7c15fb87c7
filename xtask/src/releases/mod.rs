//! The files of a release, their upload, and the checks before one that take too long for CI.

pub mod dist;
pub mod publish;
pub mod windows;

use crate::published::PUBLIC;
use crate::run::{cargo, cargo_command, command, run};
use crate::tools::CARGO_HACK;
use crate::tools::setup::{self, WASM};

/// macOS, for which there is no C compiler here.
const MACOS: &str = "aarch64-apple-darwin";

/// Checks what is handed out: that the crates compile as others will have them, from their packages, with any two features, for
/// Windows and for macOS; that tests succeed under Wine; and that the files of a release build within their budgets.
///
/// # Errors
///
/// A crate does not compile; the error names the command that failed.
pub fn check() -> Result<(), String> {
    packages()?;
    features()?;
    dist::build(&[])?;
    windows::check()?;
    macos()
}

/// Compiles each public crate from its package, beside the packages of the others.
fn packages() -> Result<(), String> {
    let which = PUBLIC.iter().flat_map(|name| ["-p", *name]);
    let package = ["package", "--locked", "--allow-dirty"];
    cargo(&package.into_iter().chain(which).collect::<Vec<_>>())?;
    // The Rust API for pages exists only on WebAssembly, and includes JavaScript files that the package must contain.
    setup::add_target(WASM)?;
    let portable = PUBLIC
        .iter()
        .filter(|name| !["paxoskv", "paxoskv-cli"].contains(name))
        .flat_map(|name| ["-p", *name]);
    let library = ["-p", "paxoskv-web", "--features=paxoskv-web/library", "--target", WASM];
    cargo(&package.into_iter().chain(portable).chain(library).collect::<Vec<_>>())
}

/// Checks each public crate with each of its features, and with any two of them.
fn features() -> Result<(), String> {
    setup::tools(&[CARGO_HACK])?;
    let which = PUBLIC.iter().flat_map(|name| ["-p", *name]);
    let how = ["hack", "check", "--feature-powerset", "--depth=2", "--no-dev-deps"];
    run(command(CARGO_HACK.need()?).args(how).args(which))
}

fn macos() -> Result<(), String> {
    setup::add_target(MACOS)?;
    // Nothing is linked, so it does not matter that the few files of C are not compiled.
    let nothing = ["CC", "CXX", "AR", "RANLIB"].map(|tool| (format!("{tool}_aarch64_apple_darwin"), "true"));
    run(cargo_command().args(["check", "--locked", "-p", "paxoskv-cli", "--target", MACOS]).envs(nothing))
}
