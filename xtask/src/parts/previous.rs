//! Runs the previous release's own JavaScript tests, type tests and conformance suite against today's build.
//!
//! They come unedited from the project's history. Today's Rust tests start the nodes and browsers that they need.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use super::native::{self, BROWSER, CLUSTER};
use super::wasm;
use crate::before::{self, PREVIOUS, SCRIPTS_VARIABLE};
use crate::binaries::Binary;
use crate::files::{empty_directory, read};
use crate::package;
use crate::run::{command, root, run};
use crate::tools::NPM;

/// What the release's tree gets from today's: the product, and the installed tools.
const LINKED: &[&str] = &[
    "web/pkg",
    "tests/rust-tabs/pkg",
    "web/node_modules",
    "web/examples/node_modules",
    "web/examples/bundlers/node_modules",
    "web/examples/members/node_modules",
    "web/examples/typescript/node_modules",
    "web/examples/workers/node_modules",
];

/// Filter for the conformance tests of all surfaces.
const CONFORMANCE: &str = "conformance::";
/// Filter for those that need the Rust application for tabs.
const RUST_TABS: &str = "::rust_tabs";

/// The release's files, with links to today's product. They are extracted once per run.
fn tree() -> Result<PathBuf, String> {
    static TREE: OnceLock<Result<PathBuf, String>> = OnceLock::new();
    let lay_out = || {
        let tree = before::folder().join(PREVIOUS).join("suite");
        empty_directory(&tree)?;
        before::extract(PREVIOUS, &tree)?;
        for path in LINKED {
            std::fs::remove_dir_all(tree.join(path)).ok();
            run(command("ln").arg("-s").arg(root().join(path)).arg(tree.join(path)))?;
        }
        // The server of the wasm test runner does not follow links out of its directory.
        empty_directory(&tree.join("web/js"))?;
        run(command("cp").arg("-R").arg(root().join("web/js")).arg(tree.join("web")))?;
        Ok(tree)
    };
    TREE.get_or_init(lay_out).clone()
}

/// The command for a test binary that takes its scripts from the release.
fn test(binaries: &[Binary], name: &str) -> Result<Command, String> {
    let mut command = native::test(binaries, name)?;
    command.env(SCRIPTS_VARIABLE, tree()?);
    Ok(command)
}

/// The names of the tests in a Rust file.
fn tests_in(file: &Path) -> Result<Vec<String>, String> {
    let name = |rest: &str| Some(rest.split_once("fn ")?.1.split_once('(')?.0.to_owned());
    Ok(read(file)?.split("test]").skip(1).filter_map(name).collect())
}

/// Arguments that select the tests which the release had in a module, since it has no scripts for later ones. A filter
/// that matches nothing would pass, so a lost test is an error.
fn released_tests(binary: &str, module: &str) -> Result<Vec<String>, String> {
    let file = format!("tests/e2e/{binary}/{}.rs", module.replace("::", "/"));
    let (released, current) = (tests_in(&tree()?.join(&file))?, tests_in(&root().join(&file))?);
    if let Some(lost) = released.iter().find(|name| !current.contains(name)) {
        return Err(format!("{file} has lost `{lost}`, which runs a script of the previous release"));
    }
    Ok(released.iter().map(|name| format!("{module}::{name}")).chain(["--exact".to_owned()]).collect())
}

pub(super) fn types(_: &[Binary]) -> Result<(), String> {
    package::install_examples()?;
    run(command(NPM.need()?).args(["run", "check"]).current_dir(tree()?.join("web/examples/typescript")))
}

pub(super) fn under_node(binaries: &[Binary]) -> Result<(), String> {
    package::install_examples()?;
    run(test(binaries, BROWSER)?.arg("node_tests_pass"))
}

pub(super) fn http_client(binaries: &[Binary]) -> Result<(), String> {
    run(test(binaries, CLUSTER)?.args(released_tests(CLUSTER, "integrations::http_client")?))
}

pub(super) fn workerd(binaries: &[Binary]) -> Result<(), String> {
    native::install_workerd()?;
    let tests = released_tests(BROWSER, "package::workerd")?;
    // The tutorial follows today's manual.
    run(test(binaries, BROWSER)?.args(tests).args(["--skip", "package::workerd::tutorial"]))
}

/// The scripts in `web/tests/scripts`.
pub(super) fn bindings(_: &[Binary]) -> Result<(), String> {
    let tree = tree()?;
    ["api", "api_worker"].into_iter().try_for_each(|test| {
        let file = format!("web/tests/{test}.rs");
        let (released, mut added) = (tests_in(&tree.join(&file))?, tests_in(&root().join(&file))?);
        added.retain(|name| !released.contains(name));
        run(wasm::bindings_serving(&tree.join("web"), test)?
            .args(added.iter().flat_map(|name| ["--skip", name])))
    })
}

pub(super) fn conformance(binaries: &[Binary]) -> Result<(), String> {
    crate::npm::install_tools()?;
    run(test(binaries, BROWSER)?.args([CONFORMANCE, "--skip", RUST_TABS]))
}

pub(super) fn conformance_of_rust_tabs(binaries: &[Binary]) -> Result<(), String> {
    let filters = ["chromium", "firefox"].map(|browser| format!("{CONFORMANCE}{browser}{RUST_TABS}"));
    run(test(binaries, BROWSER)?.args(filters))
}
