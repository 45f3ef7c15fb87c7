//! The program as it was before the latest version of the protocol, and before rosters, for tests of clusters that are upgraded.

use std::path::PathBuf;

use crate::run::{cargo_command, command, run, target};
use crate::setup::{self, WASM};
use crate::tools::WASM_BINDGEN;
use crate::web;

/// The last state of the project that speaks version 6 of the protocol, and none above.
const STATE: &str = "2b876408e7cc1630c2fe099695dd16d5c4536872";

/// The last state of the project without rosters. It speaks version 2.
const BEFORE_ROSTERS: &str = "27bc9309f2b86cabdae3aa7af92db796be02aca2";

/// Builds the program, if it is not there already, and returns where it is. It links over WebSocket alone.
///
/// # Errors
///
/// That the project's history is not here, or that something does not compile.
pub fn program() -> Result<PathBuf, String> {
    program_of(STATE)
}

/// The same, for the program from before rosters.
///
/// # Errors
///
/// As for [the other one](program).
pub fn program_before_rosters() -> Result<PathBuf, String> {
    program_of(BEFORE_ROSTERS)
}

fn program_of(state: &str) -> Result<PathBuf, String> {
    let program = folder_of(state).join("demo/paxoskv");
    if !program.exists() {
        build(state, &["build", "--package", "paxoskv", "--no-default-features", "--features", "cli"])?;
    }
    Ok(program)
}

/// Where the npm package is as it was, with the build for tabs alone.
pub fn package_folder() -> PathBuf {
    folder().join("pkg")
}

/// Builds that package, if it is not there already.
///
/// # Errors
///
/// As for [the program](program).
pub fn package() -> Result<(), String> {
    let package = package_folder();
    if package.exists() {
        return Ok(());
    }
    setup::target()?;
    setup::tools(&[WASM_BINDGEN])?;
    let crate_alone = ["rustc", "--package", "paxoskv-web", "--lib", "--crate-type", "cdylib"];
    build(STATE, &[&crate_alone[..], &["--no-default-features", "--target", WASM]].concat())?;
    let made = folder().join("made");
    web::bind(&folder().join(WASM).join("demo/paxoskv_web.wasm"), &made)?;
    web::copy_all(&folder().join("source/web/js"), &package)?;
    web::lay_out_glue(&made, &package)
}

pub(crate) fn folder() -> PathBuf {
    folder_of(STATE)
}

fn folder_of(state: &str) -> PathBuf {
    target().join("before").join(state)
}

/// Has Cargo build something of a state of the project.
fn build(state: &str, what: &[&str]) -> Result<(), String> {
    let folder = folder_of(state);
    let (source, archive) = (folder.join("source"), folder.join("source.tar"));
    std::fs::create_dir_all(&source).map_err(|error| format!("{}: {error}", source.display()))?;
    // The folder may belong to another user, which Git would not have here.
    run(command("git").args(["-c", "safe.directory=*", "archive", "--output"]).arg(&archive).arg(state))
        .map_err(|error| {
            format!("{error}; the project's whole history is needed here, which `git fetch --unshallow` gets")
        })?;
    run(command("tar").arg("-xf").arg(&archive).arg("-C").arg(&source))?;
    // In a folder of its own: in that of today's program Cargo would take the one's crates for the other's.
    run(cargo_command()
        .args(what)
        // Not all states have this profile.
        .args(["--config", "profile.demo.inherits='dev'", "--config", "profile.demo.debug=false"])
        .args(["--locked", "--profile", "demo", "--target-dir"])
        .arg(&folder)
        .current_dir(&source))
}
