//! The Rust applications that use `paxoskv-web`.

use crate::files::empty_directory;
use crate::package;
use crate::run::{cargo_command, command, root, run, target};
use crate::tools::setup::WASM;
use crate::tools::{self, WASM_BINDGEN, WASM_PACK};

/// The directory of the tutorial's example.
pub const EXAMPLE: &str = "web/examples/rust-tabs";
/// The directory of the application that the browser tests control.
pub const CLIENT: &str = "tests/rust-tabs";
/// The tutorial's arguments for `wasm-pack`.
pub const BUILD: [&str; 3] = ["build", "--target", "web"];

/// Cargo's arguments for both applications.
pub(crate) const PACKAGES: [&str; 2] = ["--package=rust-tabs", "--package=rust-tabs-client"];

/// With a test of the bindings, dependencies get the same features as in the wasm tests, and are compiled once.
pub(crate) const AS_IN_WASM_TESTS: [&str; 4] =
    ["--package=paxoskv-web", "--no-default-features", "--lib", "--test=snippets"];

/// Native commands leave them out, because their features would make Cargo compile the core again.
pub(crate) const EXCLUDED: [&str; 2] = ["--exclude=rust-tabs", "--exclude=rust-tabs-client"];

/// Builds each application into its `pkg`. They are unoptimised, and share the core with the wasm tests.
pub(crate) fn build() -> Result<(), String> {
    run(cargo_command()
        .args(["build", "--locked", "--profile=test", "--target", WASM])
        .args(PACKAGES)
        .args(AS_IN_WASM_TESTS))?;
    [(EXAMPLE, "rust_tabs"), (CLIENT, "rust_tabs_client")].into_iter().try_for_each(|(directory, name)| {
        let package = root().join(directory).join("pkg");
        // The snippets of an earlier build could hide a missing one.
        empty_directory(&package)?;
        package::bind(&target().join(WASM).join(format!("debug/{name}.wasm")), &package, name)
    })
}

/// Builds the example with the tutorial's command.
pub(crate) fn build_as_in_tutorial() -> Result<(), String> {
    let mut wasm_pack = command(WASM_PACK.need()?);
    wasm_pack.current_dir(root().join(EXAMPLE)).env("PATH", tools::path_with(&[WASM_BINDGEN])?);
    run(wasm_pack.args(BUILD).args(["--mode", "no-install", "--out-dir"]).arg(target().join("web/rust-tabs")))
}
