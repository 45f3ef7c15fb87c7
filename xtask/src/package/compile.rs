//! Compiles the package's WebAssembly, and generates its bindings.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::wasm_opt;
use crate::run::{cargo_command, command, run, target};
use crate::tools::setup::WASM;
use crate::tools::{WASM_BINDGEN, installed};

/// LLVM options that shrink the download.
const SMALL_CODE: &[&str] = &[
    // Move and clear values with one instruction instead of word by word, and keep the counters of loops.
    "-max-store-memcpy=1 -max-store-memset=1 -disable-lsr",
    // Moving or sharing a computation costs a local variable, which compresses worse than a repetition.
    "-disable-machine-licm -disable-machine-cse -disable-licm-promotion",
    "-enable-pre=false -enable-load-pre=false -instcombine-code-sinking=false",
    // Thresholds that suit WebAssembly's short calls and branches.
    "-inline-call-penalty=15 -jump-threading-threshold=6",
    // In a large stack frame, offsets take two bytes and rarely repeat.
    "-inline-max-stacksize=128",
];

/// Compiles `paxoskv-web` in a copy of the project, and returns the module. All releases use one target directory and
/// the same flags, so they share their dependencies.
pub(crate) fn compile_in(source: &Path, arguments: &[&str], rustc: &[&str]) -> Result<PathBuf, String> {
    // The package installs no subscriber, and formatting logs would be a good part of the download.
    let features = ["--features", "tracing/max_level_off"];
    run(cargo_rustc("paxoskv-web").current_dir(source).args(arguments).args(features).arg("--").args(rustc))?;
    Ok(target().join(WASM).join("web/paxoskv_web.wasm"))
}

/// Builds the demo page's QR encoder.
pub(super) fn qr_encoder(directory: &Path) -> Result<(), String> {
    run(cargo_rustc("paxoskv-qr").arg("--locked"))?;
    bind(&target().join(WASM).join("web/paxoskv_qr.wasm"), directory, "qr")
}

fn cargo_rustc(package: &str) -> Command {
    let mut cargo = cargo_command();
    // Cargo optimises across crates only if it makes nothing that other crates can link.
    cargo.args(["rustc", "-p", package, "--lib", "--crate-type", "cdylib"]);
    cargo.args(["--target", WASM, "--profile", "web", "--config", &compiler_flags()]);
    cargo.arg("--target-dir").arg(target());
    cargo
}

/// The Cargo setting with the flags for all crates. Most inlining happens before they are linked.
fn compiler_flags() -> String {
    let mut flags = shorter_paths();
    flags.push(format!("-Cllvm-args={}", SMALL_CODE.join(" ")));
    format!("target.{WASM}.rustflags={flags:?}")
}

/// Flags that cut the paths of dependencies down to `name-version/src/…`. Panics have them in their messages, and the
/// package must not depend on whose home directory it was built in.
fn shorter_paths() -> Vec<String> {
    let home = std::env::var_os("CARGO_HOME").map(PathBuf::from);
    let home = home.or_else(|| Some(std::env::home_dir()?.join(".cargo"))).unwrap_or_default();
    let registries = fs::read_dir(home.join("registry/src")).into_iter().flatten().flatten();
    registries.map(|registry| format!("--remap-path-prefix={}=", registry.path().display())).collect()
}

/// Writes `NAME.js`, `NAME.d.ts` and `NAME_bg.wasm` to a directory. The names of functions are removed, because they
/// would make the download half as large again.
pub(crate) fn bind(module: &Path, directory: &Path, name: &str) -> Result<(), String> {
    run(bindgen_command(module, directory, name)?.arg("--remove-name-section"))
}

/// Like [`bind`], but `wasm-opt` shrinks the module. It needs the names of functions, and removes them itself.
pub(super) fn bind_and_shrink(module: &Path, directory: &Path, name: &str) -> Result<(), String> {
    run(&mut bindgen_command(module, directory, name)?)?;
    wasm_opt::shrink(&directory.join(format!("{name}_bg.wasm")))
}

fn bindgen_command(module: &Path, directory: &Path, name: &str) -> Result<Command, String> {
    let mut bindgen = command(bindgen()?);
    bindgen.args(["--target=web", "--remove-producers-section"]).arg(module);
    bindgen.arg("--out-dir").arg(directory).args(["--out-name", name]);
    Ok(bindgen)
}

/// `wasm-bindgen` if it is installed. Otherwise this builds the part of it that the package needs, in a target
/// directory of its own, so that it waits for no other build.
pub(super) fn bindgen() -> Result<PathBuf, String> {
    if let Some(program) = WASM_BINDGEN.find() {
        return Ok(program);
    }
    let directory = installed().join("bindgen");
    let build = ["build", "--locked", "--quiet", "-p", "paxoskv-bindgen", "--target-dir"];
    run(cargo_command().args(build).arg(&directory))?;
    Ok(directory.join("debug/paxoskv-bindgen").with_extension(std::env::consts::EXE_EXTENSION))
}
