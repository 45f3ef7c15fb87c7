//! Shrinks WebAssembly with `wasm-opt`, which `web/package.json` pins. Older versions break the bindings' tables.

use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;

use super::function_order;
use crate::files::{copy, failed, read, write};
use crate::run::{command, root, run};
use crate::tools::npm;
use crate::tools::{NODE, NPM};

const OPTIONS: &[&str] = &[
    "-Oz",
    // Memory starts as zeros, and its lowest addresses are the far end of the stack.
    "--zero-filled-memory",
    "--low-memory-unused",
    // The download is compressed, so repeated code is cheap, above all if similar functions are neighbours.
    "--skip-pass=local-cse",
    "--skip-pass=merge-similar-functions",
    "--one-caller-inline-max-function-size=30",
    "--reorder-functions",
    "--strip-debug",
];

/// The options of a second run, which applies [`function_order`]. The levels only affect how it writes the code.
const SORTING: &[&str] =
    &["--optimize-level=2", "--shrink-level=2", "--reorder-functions-by-name", "--strip-target-features"];

/// Whether Node.js and npm are installed, which `wasm-opt` needs.
pub(crate) fn is_available() -> bool {
    NODE.find().is_some() && NPM.find().is_some()
}

/// Shrinks a file in place. That is slow, so the last result is cached beside it.
pub(crate) fn shrink(file: &Path) -> Result<(), String> {
    let tools = [&*read(&root().join("web/package-lock.json"))?, include_str!("function_order.rs")];
    let mut hasher = DefaultHasher::new();
    (fs::read(file).map_err(failed(file))?, OPTIONS, SORTING, tools).hash(&mut hasher);
    let key = hasher.finish().to_string();
    let (cached, cached_key) = (file.with_extension("shrunk"), file.with_extension("key"));
    if !fs::read_to_string(&cached_key).is_ok_and(|found| found == key) {
        write(&cached_key, "")?;
        npm::install_tools()?;
        wasm_opt(OPTIONS, file, &cached)?;
        // A second round simplifies what the first has inlined.
        wasm_opt(OPTIONS, &cached, &cached)?;
        let mut module = fs::read(&cached).map_err(failed(&cached))?;
        function_order::add_names(&mut module).map_err(|error| format!("{}: {error}", cached.display()))?;
        write(&cached, module)?;
        wasm_opt(SORTING, &cached, &cached)?;
        write(&cached_key, key)?;
    }
    copy(&cached, file)
}

fn wasm_opt(options: &[&str], input: &Path, output: &Path) -> Result<(), String> {
    let mut node = command(NODE.need()?);
    node.arg("web/node_modules/binaryen/bin/wasm-opt").args(options);
    run(node.arg(input).arg("--output").arg(output))
}
