//! Shrinks WebAssembly with `wasm-opt`, which `web/shrink` pins. Older versions break the bindings' tables.

use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::path::Path;

use crate::run::{command, run};
use crate::tools::{NODE, NPM};

/// The download is compressed, so repeated code is cheap, especially if similar functions are neighbours.
const OPTIONS: &str = "--reorder-functions-by-name -Oz -Oz --strip-debug --skip-pass=local-cse \
                       --skip-pass=merge-similar-functions --one-caller-inline-max-function-size=30";

const LOCK_FILE: &str = include_str!("../../web/shrink/package-lock.json");

/// Whether Node.js and npm are installed, which `wasm-opt` needs.
pub(crate) fn is_available() -> bool {
    NODE.find().is_some() && NPM.find().is_some()
}

/// Shrinks a file in place. That is slow, so the last result is cached beside it.
pub(crate) fn shrink(file: &Path) -> Result<(), String> {
    let failed = |error: io::Error| format!("{}: {error}", file.display());
    let mut hasher = DefaultHasher::new();
    (fs::read(file).map_err(failed)?, OPTIONS, LOCK_FILE).hash(&mut hasher);
    let key = hasher.finish().to_string();
    let (cached, cached_key) = (file.with_extension("shrunk"), file.with_extension("key"));
    if !fs::read_to_string(&cached_key).is_ok_and(|found| found == key) {
        fs::write(&cached_key, "").map_err(failed)?;
        let install = ["--prefix=web/shrink", "ci", "--ignore-scripts", "--no-audit", "--no-fund"];
        run(command(NPM.need()?).args(install))?;
        let mut node = command(NODE.need()?);
        node.arg("web/shrink/node_modules/binaryen/bin/wasm-opt").args(OPTIONS.split(' '));
        run(node.arg(file).arg("--output").arg(&cached))?;
        fs::write(&cached_key, key).map_err(failed)?;
    }
    fs::copy(cached, file).map(drop).map_err(failed)
}
