//! The Rust applications that use `paxoskv-web`. Like a user's, they are outside the workspace.

use std::process::Command;

use crate::run::{all_errors, cargo_command, command, root, run, target};
use crate::tools::setup::{self, WASM};
use crate::tools::{self, WASM_BINDGEN, WASM_PACK};

/// The directory of the tutorial's example.
pub const EXAMPLE: &str = "web/examples/rust-tabs";
/// The directory of the application that the browser tests control.
pub const CLIENT: &str = "tests/rust-tabs";
/// The tutorial's arguments for `wasm-pack`.
pub const BUILD: [&str; 3] = ["build", "--target", "web"];

/// Runs a command in each application. They share a target directory.
fn in_each(make: impl Fn() -> Command, arguments: &[&str]) -> Result<(), String> {
    all_errors([EXAMPLE, CLIENT].map(|directory| {
        let shared = target().join("rust-tabs");
        run(make().args(arguments).current_dir(root().join(directory)).env("CARGO_TARGET_DIR", shared))
    }))
}

/// Builds each application into its `pkg`.
pub(crate) fn build() -> Result<(), String> {
    setup::target()?;
    setup::tools(&[WASM_BINDGEN, WASM_PACK])?;
    let (program, path) = (WASM_PACK.need()?, tools::path_with(&[WASM_BINDGEN])?);
    // wasm-pack leaves the snippets of earlier builds, which could hide a missing one.
    for directory in [EXAMPLE, CLIENT] {
        std::fs::remove_dir_all(root().join(directory).join("pkg")).ok();
    }
    let wasm_pack = || {
        let mut wasm_pack = command(&program);
        wasm_pack.args(BUILD).env("PATH", &path);
        wasm_pack
    };
    in_each(wasm_pack, &["--mode", "no-install", "--", "--locked"])
}

/// Lints the applications, and the library's code and documentation.
pub(crate) fn check() -> Result<(), String> {
    let library = ["--locked", "--target", WASM, "-p", "paxoskv-web", "--features", "library"];
    all_errors([
        in_each(cargo_command, &["fmt", "--check"]),
        in_each(
            cargo_command,
            // In the profile of the build, so that both use the same procedural macros.
            &[
                "clippy",
                "--locked",
                "--release",
                "--lib",
                "--tests",
                "--target",
                WASM,
                "--",
                "-D",
                "warnings",
            ],
        ),
        run(cargo_command().arg("clippy").args(library).args(["--", "-D", "warnings"])),
        run(cargo_command().args(["doc", "--no-deps"]).args(library).env("RUSTDOCFLAGS", "-D warnings")),
    ])
}
