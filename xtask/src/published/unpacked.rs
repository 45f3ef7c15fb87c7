//! The checks that compile the unpacked crates. They take too long for CI.

use std::path::Path;
use std::process::Command;

use super::{Crate, WEB, all, patch, strings, target_directory, workspace};
use crate::files::{failed, read, write};
use crate::markdown::blocks;
use crate::run::{DEPENDENCY_PROFILE, all_errors, cargo_command, root, run};
use crate::tools::setup::{self, WASM};

/// Checks the crates that [`unpack`](super::unpack) has left.
pub(crate) fn check() -> Result<(), String> {
    setup::add_target(WASM)?;
    let crates = all()?;
    let documentation =
        all_errors(crates.iter().filter(|package| package.name != "paxoskv-cli").map(document));
    let tests = run(cargo_in(&workspace()).args(["test", "--doc", "--workspace", "--no-fail-fast"]));
    all_errors([documentation, tests, tab_application()])
}

fn cargo_in(directory: &Path) -> Command {
    let mut cargo = cargo_command();
    cargo.args(DEPENDENCY_PROFILE).current_dir(directory).env("CARGO_TARGET_DIR", target_directory());
    cargo
}

/// Builds a crate's documentation with its settings for docs.rs. This machine stands in for a native target.
fn document(package: &Crate) -> Result<(), String> {
    let settings = &package.manifest["metadata"]["docs"]["rs"];
    let mut targets =
        settings["default-target"].as_str().into_iter().chain(strings(&settings["targets"])).peekable();
    targets.peek().ok_or(format!("{} names no target for docs.rs", package.name))?;
    all_errors(targets.map(|target| {
        let mut cargo = cargo_in(&workspace());
        cargo.args(["doc", "--lib", "--no-deps", "-p", &package.name]).env("RUSTDOCFLAGS", "-D warnings");
        cargo.args(strings(&settings["features"]).flat_map(|feature| ["--features", feature]));
        cargo.args((settings["no-default-features"] == true).then_some("--no-default-features"));
        run(cargo.args((target == WASM).then(|| format!("--target={WASM}"))))
    }))
}

/// Compiles the example in the README of the crate for tabs, in an empty directory and without a lock file. That also
/// reads each JavaScript file that the crate ships.
fn tab_application() -> Result<(), String> {
    let readme = read(&root().join("web/src/README.md"))?;
    let block =
        |language| blocks(&readme, language).next().ok_or(format!("{WEB}'s README has no {language}"));
    let directory = tempfile::tempdir().map_err(failed(&std::env::temp_dir()))?;
    let manifest =
        format!("[package]\nname = \"app\"\nedition = \"2024\"\n\n{}\n{}", block("toml")?, patch()?);
    write(&directory.path().join("Cargo.toml"), manifest)?;
    write(&directory.path().join("src/lib.rs"), block("rust")?)?;
    run(cargo_in(directory.path()).args(["check", "--target", WASM]))
}
