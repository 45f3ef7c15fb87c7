//! Runs a release's own JavaScript tests, type tests and conformance suite against today's build.
//!
//! They come from the project's history, unedited except for [`COLLECT`]. Today's Rust tests start the nodes and
//! browsers that they need. A test that equals today's is skipped, until today's copy or one of its imports is edited.

use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

use super::known_failures::{self, in_libtest, in_tap};
use super::nextest::{self, Tier};
use super::{node, repeats, wasm};
use crate::files::{empty_directory, failed, read, write};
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

/// How the released Worker of the tests collects garbage, and today's way. The former keeps instances that stale
/// pointers on the native stack lead to, which fails the test for leaks at random.
const COLLECT: (&str, &str) = (
    "(gc(), memorySizes())",
    r#"(gc(), gc({ type: "major", execution: "async" }), sleep(50).then(memorySizes))"#,
);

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

    /// Whether a file or directory of the release differs from today's, or one of its inputs does.
    fn differs(&self, path: impl AsRef<Path>) -> bool {
        let path = self.tree.join(path);
        let differs = !repeats::is_unchanged(&path, &self.tree, root());
        if !differs {
            println!("the same as today's: {}", path.strip_prefix(&self.tree).unwrap_or(&path).display());
        }
        differs
    }

    pub(super) fn types(&self) -> Result<(), String> {
        if self.differs("web/examples/typescript") { package::check_types(&self.tree) } else { Ok(()) }
    }

    pub(super) fn node(&self) -> Result<(), String> {
        let mut files = node::files(&self.tree)?;
        files.retain(|file| self.differs(file));
        if files.is_empty() {
            return Ok(());
        }
        known_failures::run(&mut node::tests(&files)?, in_tap, &known_failures::of(self.commit, "node")?)
    }

    pub(super) fn http_client(&self) -> Result<(), String> {
        let tests = self.tests_of("cluster", "integrations::http_client")?;
        if !self.differs("tests/e2e/cluster/integrations/http_client") {
            return Ok(());
        }
        let known = known_failures::of(self.commit, "http-client")?;
        known_failures::run(&mut self.command(&tests)?, in_libtest, &known)
    }

    pub(super) fn workerd(&self) -> Result<(), String> {
        let mut tests = self.tests_of("npm", "package::workerd")?;
        // Each test is named after its script, except the tutorial, which follows today's manual.
        tests.retain(|test| match test.rsplit("::").next() {
            None | Some("tutorial") => false,
            Some(name) => self.differs(format!("web/tests/workerd/{name}.test.mjs")),
        });
        let worker = self.tree.join("web/tests/workerd/worker.js");
        write(&worker, read(&worker)?.replace(COLLECT.0, COLLECT.1))?;
        if tests.is_empty() {
            return Ok(());
        }
        // The scripts choose their nodes' ports without knowing of each other.
        let mut tests = nextest::each_alone(&filter_of(&tests), Tier::Default)?;
        run_tests(tests.env(SCRIPTS_VARIABLE, &self.tree))
    }

    /// The scripts in `web/tests/scripts`.
    pub(super) fn bindings(&self) -> Result<(), String> {
        if !self.differs("web/tests/scripts") {
            return Ok(());
        }
        ["api", "api_worker"].into_iter().try_for_each(|test| {
            let file = format!("web/tests/{test}.rs");
            let (released, mut added) = (tests_in(&self.tree.join(&file))?, tests_in(&root().join(&file))?);
            added.retain(|name| !released.contains(name));
            run(wasm::bindings_serving(&self.tree.join("web"), test)?
                .args(added.iter().flat_map(|name| ["--skip", name])))
        })
    }

    pub(super) fn conformance(&self) -> Result<(), String> {
        all_errors([Tier::Default, Tier::Long].map(|tier| {
            let mut tests = nextest::together("binary(npm) & test(conformance::)", tier)?;
            run_tests(tests.env(SCRIPTS_VARIABLE, &self.tree))
        }))
    }

    /// The command that runs today's Rust tests with the release's scripts.
    fn command(&self, tests: &[String]) -> Result<Command, String> {
        let mut tests = nextest::together(&filter_of(tests), Tier::Default)?;
        tests.env(SCRIPTS_VARIABLE, &self.tree);
        Ok(tests)
    }

    /// The tests that the release had in a module, without those of the long tier. It has no scripts for later ones.
    fn tests_of(&self, binary: &str, module: &str) -> Result<Vec<String>, String> {
        let file = format!("tests/e2e/{binary}/{}.rs", module.replace("::", "/"));
        let (released, current) = (tests_in(&self.tree.join(&file))?, tests_in(&root().join(&file))?);
        if let Some(lost) = released.iter().find(|name| !current.contains(name)) {
            return Err(format!(
                "{file} has lost `{lost}`, which runs a script of release {:.8}",
                self.commit
            ));
        }
        let default = tests_marked(&root().join(&file), |attributes| !attributes.contains("#[ignore"))?;
        let tests = default.iter().filter(|name| released.contains(name));
        Ok(tests.map(|name| format!("{module}::{name}")).collect())
    }
}

fn filter_of(tests: &[String]) -> String {
    let names: Vec<String> = tests.iter().map(|test| format!("test(={test})")).collect();
    format!("package(paxoskv-e2e) & ({})", names.join(" | "))
}

/// The names of the tests in a Rust file.
fn tests_in(file: &Path) -> Result<Vec<String>, String> {
    tests_marked(file, |_| true)
}

/// Those whose further attributes are wanted.
fn tests_marked(file: &Path, is_wanted: fn(&str) -> bool) -> Result<Vec<String>, String> {
    let name = |rest: &str| {
        let (_, function) = rest.split_once("fn ").filter(|(attributes, _)| is_wanted(attributes))?;
        Some(function.split_once('(')?.0.to_owned())
    };
    Ok(read(file)?.split("test]").skip(1).filter_map(name).collect())
}
