//! Runs a release's own JavaScript tests, type tests and conformance suite against today's build.
//!
//! They come unedited from the project's history. Today's Rust tests start the nodes and browsers that they need.

use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

use super::binaries::Tier;
use super::known_failures::{self, in_libtest, in_tap};
use super::{e2e, wasm};
use crate::files::{empty_directory, failed, read};
use crate::history::{self, SCRIPTS_VARIABLE};
use crate::package;
use crate::run::{all_errors, command, root, run, run_tests, target};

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

/// Directories as earlier releases name them, and as they are named today.
const MOVED: [(&str, &str); 2] = [("tests/tests", "tests/e2e"), ("tests/e2e/browser", "tests/e2e/npm")];

/// A release's files, with links to today's product.
pub(super) struct Suite {
    commit: &'static str,
    tree: PathBuf,
    /// Holds the tree. Each part has its own, because several run at once.
    _directory: TempDir,
}

impl Suite {
    pub(super) fn of(commit: &'static str) -> Result<Self, String> {
        let directory = TempDir::with_prefix_in("suite-", target()).map_err(failed(&target()))?;
        let tree = directory.path().join(&commit[..8]);
        history::extract(commit, &tree)?;
        let link = |to: PathBuf, path| run(command("ln").arg("-s").arg(to).arg(tree.join(path)));
        for path in LINKED {
            link(root().join(path), *path)?;
        }
        for (old, new) in MOVED.into_iter().filter(|(old, _)| tree.join(old).exists()) {
            link(tree.join(old), new)?;
        }
        // The server of the wasm test runner does not follow links out of its directory.
        empty_directory(&tree.join("web/js"))?;
        package::copy_all(&root().join("web/js"), &tree.join("web/js"))?;
        Ok(Self { commit, tree, _directory: directory })
    }

    pub(super) fn all(&self) -> Result<(), String> {
        let suites =
            [Self::types, Self::node, Self::http_client, Self::workerd, Self::bindings, Self::conformance];
        all_errors(suites.map(|suite| suite(self)))
    }

    pub(super) fn types(&self) -> Result<(), String> {
        package::check_types(&self.tree)
    }

    pub(super) fn node(&self) -> Result<(), String> {
        known_failures::run(
            &mut e2e::node_tests(&self.tree)?,
            in_tap,
            &known_failures::of(self.commit, "node")?,
        )
    }

    pub(super) fn http_client(&self) -> Result<(), String> {
        let mut tests = self.module("cluster", "integrations::http_client")?;
        known_failures::run(&mut tests, in_libtest, &known_failures::of(self.commit, "http-client")?)
    }

    pub(super) fn workerd(&self) -> Result<(), String> {
        // The tutorial follows today's manual.
        run_tests(self.module("npm", "package::workerd")?.args(["--skip", "package::workerd::tutorial"]))
    }

    /// The scripts in `web/tests/scripts`.
    pub(super) fn bindings(&self) -> Result<(), String> {
        ["api", "api_worker"].into_iter().try_for_each(|test| {
            let file = format!("web/tests/{test}.rs");
            let (released, mut added) = (tests_in(&self.tree.join(&file))?, tests_in(&root().join(&file))?);
            added.retain(|name| !released.contains(name));
            run(wasm::bindings_serving(&self.tree.join("web"), test)?
                .args(added.iter().flat_map(|name| ["--skip", name])))
        })
    }

    pub(super) fn conformance(&self) -> Result<(), String> {
        let mut tests = e2e::binary("npm")?.command(Tier::Default)?;
        run_tests(tests.args(["conformance::", "--include-ignored"]).env(SCRIPTS_VARIABLE, &self.tree))
    }

    /// The command for the tests that the release had in a module. It has no scripts for later ones.
    fn module(&self, binary: &str, module: &str) -> Result<Command, String> {
        let file = format!("tests/e2e/{binary}/{}.rs", module.replace("::", "/"));
        let (released, current) = (tests_in(&self.tree.join(&file))?, tests_in(&root().join(&file))?);
        if let Some(lost) = released.iter().find(|name| !current.contains(name)) {
            return Err(format!(
                "{file} has lost `{lost}`, which runs a script of release {:.8}",
                self.commit
            ));
        }
        let is_released = |test: &str| released.iter().any(|name| test == format!("{module}::{name}"));
        let mut tests = e2e::binary(binary)?.select(Tier::Default, is_released)?;
        tests.env(SCRIPTS_VARIABLE, &self.tree);
        Ok(tests)
    }
}

/// The names of the tests in a Rust file.
fn tests_in(file: &Path) -> Result<Vec<String>, String> {
    let name = |rest: &str| Some(rest.split_once("fn ")?.1.split_once('(')?.0.to_owned());
    Ok(read(file)?.split("test]").skip(1).filter_map(name).collect())
}
