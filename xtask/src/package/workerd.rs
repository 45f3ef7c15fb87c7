//! The bindings and the entry of `paxoskv/workerd`.
//!
//! wasm-bindgen writes a module that holds one instance, but workerd needs one for each request. So the module of the
//! `ws` build becomes the body of a function. It imports nothing, so that takes no bundler.

use std::fs;
use std::path::Path;

use crate::run::{command, root, run};
use crate::tools::NODE;
use crate::tools::npm;

/// The default stack of 1 MiB would be most of each instance's memory, and all requests share 128 MB.
pub(crate) const SMALL_STACK: &str = "-Clink-arg=-zstack-size=262144";

/// The asynchronous loader ends the module. It is left out, because workerd cannot compile what it would fetch.
const LOADER: &str = "\nasync function __wbg_init(";

/// Writes `workerd/glue.js` in a package that has the `ws` build.
pub(crate) fn lay_out(package: &Path) -> Result<(), String> {
    let (from, to) = (package.join("ws/glue.js"), package.join("workerd/glue.js"));
    let module = fs::read_to_string(&from).map_err(|error| format!("{}: {error}", from.display()))?;
    fs::write(&to, factory(&module)?).map_err(|error| format!("{}: {error}", to.display()))
}

/// Bundles the entry, for configurations that list their modules.
pub(crate) fn bundle(package: &Path) -> Result<(), String> {
    npm::install_tools()?;
    run(command(NODE.need()?).arg(root().join("web/build/workerd.mjs")).current_dir(package))
}

fn factory(module: &str) -> Result<String, String> {
    let unknown = |what: &str| format!("ws/glue.js has {what}: update xtask/src/package/workerd.rs");
    let (module, _) = module.split_once(LOADER).ok_or_else(|| unknown("no loader"))?;
    let (mut body, mut names) = (Vec::new(), Vec::new());
    for line in module.lines().filter(|line| !line.contains("@ts-self-types")) {
        match line.split([' ', '(']).collect::<Vec<_>>()[..] {
            ["export", "class" | "const" | "function", name, ..] => names.push(name),
            ["export" | "import", ..] => return Err(unknown(&format!("the line `{line}`"))),
            _ => {}
        }
        body.push(line.trim_start_matches("export "));
    }
    Ok(format!(
        "// Generated from ../ws/glue.js.\n\n\
         import compiled from \"../ws/paxoskv_bg.wasm\";\n\n\
         export function instantiate({{ self, WebSocket, FinalizationRegistry }}) {{\n\
         {}\n\
         initSync({{ module: compiled }});\n\
         return {{ {} }};\n\
         }}\n",
        body.join("\n"),
        names.join(", ")
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn returns_the_exports() {
        let made = factory(&format!("export class A {{}}\nexport function b() {{}}{LOADER}")).unwrap();
        assert!(made.contains("\nclass A {}\nfunction b() {}\n") && made.contains("return { A, b };"));
    }

    #[test]
    fn rejects_an_unknown_layout() {
        assert!(factory("export class A {}").unwrap_err().contains("no loader"));
        assert!(factory(&format!("import a from 'a';{LOADER}")).unwrap_err().contains("import a"));
    }
}
