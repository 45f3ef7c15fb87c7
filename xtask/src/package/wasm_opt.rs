//! Shrinks WebAssembly with `wasm-opt`, which `web/package.json` pins. Older versions break the bindings' tables.

use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;

use crate::files::{copy, failed, read, write};
use crate::run::{command, root, run};
use crate::tools::npm;
use crate::tools::{NODE, NPM};

const OPTIONS: &[&str] = &[
    "-Oz",
    // Memory starts as zeros, and its lowest addresses are the far end of the stack.
    "--zero-filled-memory",
    "--low-memory-unused",
    // The download is compressed, so repeated code is cheap.
    "--skip-pass=local-cse",
    "--skip-pass=merge-similar-functions",
    "--one-caller-inline-max-function-size=30",
    // Similar functions become neighbours, and gzip finds repeats only within 32 KiB.
    "--reorder-functions-by-name",
    "--strip-debug",
    "--strip-target-features",
];

/// Whether Node.js and npm are installed, which `wasm-opt` needs.
pub(crate) fn is_available() -> bool {
    NODE.find().is_some() && NPM.find().is_some()
}

/// Shrinks a file in place. That is slow, so the last result is cached beside it.
pub(crate) fn shrink(file: &Path) -> Result<(), String> {
    let tools = read(&root().join("web/package-lock.json"))?;
    let mut hasher = DefaultHasher::new();
    (fs::read(file).map_err(failed(file))?, OPTIONS, tools).hash(&mut hasher);
    let key = hasher.finish().to_string();
    let (cached, cached_key) = (file.with_extension("shrunk"), file.with_extension("key"));
    if !fs::read_to_string(&cached_key).is_ok_and(|found| found == key) {
        write(&cached_key, "")?;
        npm::install_tools()?;
        let mut node = command(NODE.need()?);
        node.arg("web/node_modules/binaryen/bin/wasm-opt").args(OPTIONS);
        run(node.arg(file).arg("--output").arg(&cached))?;
        write(&cached_key, key)?;
    }
    copy(&cached, file)
}
