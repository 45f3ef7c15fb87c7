//! Completes `paxoskv/node`, which embeds its WebAssembly and its worker, and has a CommonJS build.

use std::path::Path;

use super::wasm_opt;
use crate::files::write;
use crate::run::{command, root, run};
use crate::tools::{NODE, npm};

const NOT_BUILT: &str = r#"throw new Error(
  "paxoskv/node was built without Node.js and npm: install them, run `cargo xtask web node`, and install again",
);
"#;

/// Runs `web/build/node.mjs` in a package. Without Node.js and npm, the entry throws an error that says so.
pub(super) fn complete(package: &Path) -> Result<(), String> {
    if !wasm_opt::is_available() {
        return write_refusal(package);
    }
    npm::install_tools()?;
    run(command(NODE.need()?).arg(root().join("web/build/node.mjs")).current_dir(package))
}

fn write_refusal(package: &Path) -> Result<(), String> {
    // Without the exports, a `SyntaxError` would come first.
    write(&package.join("node.js"), format!("export let PaxosError, join;\n{NOT_BUILT}"))?;
    write(&package.join("cjs/node.js"), NOT_BUILT)
}
