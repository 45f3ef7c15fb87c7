//! The previous release's tree, and the checks of one of its pages.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::Value as Json;

use crate::files::{copy, empty_directory, failed, read, write};
use crate::history::{self, PREVIOUS};
use crate::markdown::blocks;
use crate::parts::nextest;
use crate::run::{self, DEPENDENCY_PROFILE, cargo_command, command, output, root, shown, target};
use crate::tools::setup::WASM;
use crate::{integrations, package, rust_tabs, tools};

/// The release's tests of what a page has besides commands: a filter for its `npm` binary, a script for Node and part
/// of a test's name, or a test for pytest.
const TESTS: &[(&str, &str)] = &[
    ("README.md", "package::readme::node_instances_take_turns"),
    ("README.md", "package::readme::program_takes_turns"),
    ("README.md", "package::readme::tabs_elect_a_leader"),
    ("docs/operations/monitoring.md", "instances/metrics.test.mjs the manual's server"),
    ("docs/recipes/names.md", "manual::recipes::chromium::a_name_is_taken_once"),
    ("docs/recipes/postgresql.md", "test_recipe.py"),
    ("docs/recipes/tabs.md", "manual::recipes::chromium::a_job_is_done_once_a_day"),
    ("docs/recipes/tabs.md", "manual::recipes::chromium::one_tab_has_the_socket"),
    ("docs/recipes/tabs.md", "manual::recipes::tabs_share_a_counter"),
    ("docs/recipes/tabs.md", "manual::recipes::the_active_tab_leads"),
    ("docs/recipes/tabs.md", "package::bundlers::a_hot_reloaded_module"),
    ("docs/recipes/tabs.md", "package::bundlers::vitest_runs_the_package"),
    ("docs/recipes/tabs.md", "tabs::basics::chromium::a_token_is_refreshed"),
    ("docs/reference/integrations.md", "test_patroni_store.py::test_conditional_writes_and_removal"),
    ("docs/reference/integrations.md", "test_tooz.py::test_expired_member_loses_its_lock_and_joins_again"),
    ("docs/reference/javascript.md", "instances/reference.test.mjs prints its output"),
    ("docs/reference/javascript.md", "manual::recipes::a_lock_passes_between_invocations"),
    ("docs/reference/stores-and-transports.md", "hooks/examples.test.mjs keep their contracts"),
    ("docs/reference/stores-and-transports.md", "hooks/examples.test.mjs three threads agree"),
    ("docs/reference/webrtc.md", "tabs::rooms::the_rest_start_again"),
    ("docs/reference/workerd.md", "workerd/examples.test.mjs third vote"),
    ("docs/start/browser.md", "manual::guide::"),
    ("docs/start/browser.md", "tabs::rust_tabs::chromium::the_example_puts"),
    ("docs/start/devices.md", "tabs::room_links::the_tutorial_page_works"),
    ("docs/start/libp2p.md", "manual::chat::"),
    ("docs/start/workers.md", "package::workerd::tutorial"),
];

/// Appended to the release's tests of the README. Its own tests would run Rust programs with the release's crates.
const ADDED_TESTS: &str = r#"
#[test]
fn commands_of_page() {
    let mut reader = paxoskv_harness::guide::Reader::open(&std::env::var("PAGE").unwrap());
    reader.prepare(&format!(
        "mkdir node_modules && ln -s '{web}/pkg' node_modules/paxoskv
         ln -s '{web}/node_modules/node-cron' node_modules && cp '{web}/examples/cron/job.js' job.mjs",
        web = root().join("web").display()
    ));
    reader.install("cargo", "exec \"$PAGE_PROGRAM\"");
    reader.finish().unwrap_or_else(|error| panic!("{error}"));
}

#[test]
fn program_takes_turns() {
    three_instances_take_turns(Path::new(&std::env::var("PAGE_PROGRAM").unwrap()), &[]);
}
"#;

/// What the release's tree gets from today's: the package, and the tools that npm has installed beside copies of it.
const LINKED: [&str; 4] =
    ["web/pkg", "web/node_modules", "web/examples/node_modules", "web/examples/workers/node_modules"];

pub(super) enum Failure {
    /// An upgrade step excuses this.
    OfPage(String),
    /// A check did not start or did not finish, which nothing excuses.
    OfRun(String),
}

impl From<String> for Failure {
    fn from(error: String) -> Self {
        Self::OfRun(error)
    }
}

pub(super) fn has(page: &str, language: &str) -> bool {
    blocks(page, language).next().is_some()
}

/// The release's files, with links to today's package.
pub(super) struct Release {
    pub(super) tree: PathBuf,
    /// Its `npm` test binary.
    tests: PathBuf,
    /// The source of each of its TypeScript examples, and its first error with today's types.
    typed: Vec<(String, Option<String>)>,
}

impl Release {
    pub(super) fn prepare() -> Result<Self, String> {
        let tree = target().join("previous-manual/release");
        empty_directory(&tree)?;
        history::extract(PREVIOUS, &tree)?;
        LINKED.iter().try_for_each(|path| link(&root().join(path), &tree.join(path)))?;
        // Where the release's tests look for these builds.
        link(&root().join("web/pkg"), &tree.join("target/web/node-only"))?;
        link(&program("docs/start/libp2p.md"), &tree.join("target/consumer/target/debug/chat"))?;
        Ok(Self { tests: build_tests(&tree)?, typed: check_types(&tree)?, tree })
    }

    pub(super) fn check(&self, page: &str, text: &str) -> Result<(), Failure> {
        let is_shown = |source: &str| blocks(text, "js").any(|code| source.contains(code));
        let typed: Vec<_> = self.typed.iter().filter(|(source, _)| is_shown(source)).collect();
        if let Some(error) = typed.iter().find_map(|(_, error)| error.clone()) {
            return Err(Failure::OfPage(error));
        }
        if has(text, "rust") {
            self.build_rust(page, text)?;
        }
        let mut tests: Vec<_> = TESTS.iter().filter(|(of, _)| *of == page).map(|(_, test)| *test).collect();
        // The test of the Workers tutorial runs its commands, in the example's directory.
        if has(text, "console") && page != "docs/start/workers.md" {
            tests.push("package::readme::commands_of_page");
        }
        if tests.is_empty() && typed.is_empty() && !has(text, "rust") {
            return Err(Failure::OfRun("it has no check: add it to `TESTS`".into()));
        }
        tests.into_iter().try_for_each(|test| self.test(page, test))
    }

    fn test(&self, page: &str, test: &str) -> Result<(), Failure> {
        if test.contains(".py") {
            let mut pytest = integrations::pytest(&self.tree, &nextest::program())?;
            return judge(pytest.arg(test), test, |line| line.contains("1 passed"), "1 failed");
        }
        let mut run = command("timeout");
        run.args(["--kill-after=10", "600"]).arg(root().join(".ci/isolate"));
        run.env("PATH", tools::path()?).env("PAXOSKV_TEST_PROGRAM", nextest::program());
        run.env("PAGE", page.trim_start_matches("docs/").trim_end_matches(".md"))
            .env("PAGE_PROGRAM", program(page));
        run.env_remove("CARGO_TARGET_DIR").current_dir(&self.tree);
        if let Some((script, name)) = test.split_once(' ') {
            run.args(["node", "--test", "--test-reporter=tap", "--test-name-pattern", name]);
            let has_passed = |line: &str| line.starts_with("ok ") && line.contains(name);
            judge(run.arg(format!("web/tests/{script}")), test, has_passed, "\n# fail ")
        } else {
            run.arg(&self.tests).args(["--include-ignored", test]);
            judge(&mut run, test, |line| line.ends_with(" ... ok"), "\ntest result: FAILED")
        }
    }

    /// Builds a page's Rust against today's crates, with its own dependencies or else those of the Rust tutorial.
    fn build_rust(&self, page: &str, text: &str) -> Result<(), Failure> {
        let file = |path: &str| read(&self.tree.join(path));
        let (source, manifest) = match page {
            "docs/start/browser.md" => return self.build_rust_tabs(),
            // This page shows only what differs from the tutorial.
            "docs/operations/deploy.md" => (file("node/examples/service.rs")?, file("docs/start/rust.md")?),
            _ if has(text, "toml") => (rust_source(text), text.to_owned()),
            _ => (rust_source(text), file("docs/start/rust.md")?),
        };
        let dependencies = blocks(&manifest, "toml").next().unwrap_or_default();
        let dependencies = dependencies.replace("../paxoskv/", &format!("{}/", root().display()));
        let (name, directory) = (name(page), self.tree.with_file_name(name(page)));
        write(&directory.join("src/main.rs"), &source)?;
        let manifest = format!("[package]\nname = {name:?}\nedition = \"2024\"\n\n{dependencies}");
        // `--examples` adds the features of the dev-dependencies, so that the tests need no second build.
        application(&directory, &manifest, &["build", "--bins", "--examples"])?;
        if source.contains("#[tokio::test") && page != "docs/operations/deploy.md" {
            application(&directory, &manifest, &["test"])?;
        }
        Ok(())
    }

    fn build_rust_tabs(&self) -> Result<(), Failure> {
        let example = self.tree.join("web/examples/rust-tabs");
        let web = root().join("web").display().to_string();
        let manifest = read(&example.join("Cargo.toml"))?.replace("../..", &web);
        let directory = self.tree.with_file_name("rust-tabs");
        copy(&example.join("src/lib.rs"), &directory.join("src/lib.rs"))?;
        application(&directory, &manifest, &["build", "--target", WASM])?;
        let module = built().join(WASM).join("debug/rust_tabs.wasm");
        Ok(package::bind(&module, &example.join("pkg"), "rust_tabs")?)
    }
}

/// A page's Rust blocks as a program. Those after its `main` and its test are fragments, which omit their imports.
fn rust_source(page: &str) -> String {
    let code: Vec<_> = blocks(page, "rust").collect();
    let end = code.iter().rposition(|code| code.contains("#[tokio::")).map_or(0, |last| last + 1);
    let program = if end == 0 { "fn main() {}".to_owned() } else { code[..end].join("\n") };
    let imports = "use {paxoskv::{recipes::*, *}, std::time::Duration};";
    format!("{program}\n#[allow(unused)]\nfn fragments() {{\n{imports}\n{}\n}}\n", code[end..].join("\n"))
}

/// Runs a check, and prints its output unless it passes. `has_passed` recognises the line of a test that has passed,
/// and `summary` that the check has run to its end.
fn judge(
    check: &mut Command,
    name: &str,
    has_passed: impl Fn(&str) -> bool,
    summary: &str,
) -> Result<(), Failure> {
    let ended = check.stdin(Stdio::null()).output().map_err(|error| format!("{name}: {error}"))?;
    let text = String::from_utf8_lossy(&[ended.stdout, ended.stderr].concat()).into_owned();
    if ended.status.success() && text.lines().any(has_passed) {
        return Ok(());
    }
    println!("$ {}\n{text}", shown(check));
    match ended.status.code() {
        Some(1 | 101) if text.contains(summary) => Err(Failure::OfPage(name.to_owned())),
        Some(0) => Err(Failure::OfRun(format!("{name} ran no test"))),
        _ => Err(Failure::OfRun(format!("{name} ended with {}", ended.status))),
    }
}

/// Runs Cargo on an application, which gets the versions of today's lock file.
fn application(directory: &Path, manifest: &str, arguments: &[&str]) -> Result<(), Failure> {
    write(&directory.join("Cargo.toml"), format!("{manifest}\n[workspace]\n"))?;
    copy(&root().join("Cargo.lock"), &directory.join("Cargo.lock"))?;
    let has_finished = |line: &str| line.trim_start().starts_with("Finished");
    judge(&mut cargo(directory, arguments), &format!("cargo {}", arguments[0]), has_finished, "error")
}

/// Cargo finds most dependencies in today's build directory, but replaces none of today's binaries.
fn cargo(workspace: &Path, arguments: &[&str]) -> Command {
    let mut cargo = cargo_command();
    cargo.args(arguments).args(DEPENDENCY_PROFILE).arg("--color=never");
    cargo.arg("--manifest-path").arg(workspace.join("Cargo.toml"));
    // The name of a `cdylib` crate's files has no hash, so a build of `paxoskv-web` would replace today's.
    let shared = if arguments.contains(&WASM) { built() } else { target() };
    cargo.env("CARGO_BUILD_BUILD_DIR", shared).env("CARGO_TARGET_DIR", built());
    cargo
}

fn built() -> PathBuf {
    target().join("previous-manual/target")
}

/// The name of the package with a page's Rust.
fn name(page: &str) -> String {
    page.replace(['/', '.'], "-").to_lowercase()
}

fn program(page: &str) -> PathBuf {
    built().join("debug").join(name(page))
}

fn link(original: &Path, link: &Path) -> Result<(), String> {
    std::fs::create_dir_all(link.with_file_name("")).map_err(failed(link))?;
    run::run(command("ln").arg("-s").args([original, link]))
}

/// Builds the release's `npm` test binary. It links the release's crates, but the selected tests do not call them.
fn build_tests(tree: &Path) -> Result<PathBuf, String> {
    let readme = tree.join("tests/e2e/npm/package/readme.rs");
    write(&readme, read(&readme)? + ADDED_TESTS)?;
    // With the workspace, dependencies have the features that they have in today's tests.
    let mut build = cargo(tree, &["test", "--no-run", "--test=npm", "--workspace"]);
    build.args(["--exclude=paxoskv-bench", "--exclude=paxoskv-bindgen"]);
    build.args(rust_tabs::EXCLUDED).arg("--message-format=json-render-diagnostics");
    // Cargo keeps the results of each wrapper apart. Otherwise it could take today's crates for the release's.
    build.env("RUSTC_WORKSPACE_WRAPPER", "env");
    println!("$ {}", shown(&build));
    let messages = output(build.stderr(Stdio::inherit())).unwrap_or_default();
    let mut messages = messages.lines().filter_map(|line| serde_json::from_str::<Json>(line).ok());
    let binary = messages.find(|message| message["target"]["name"] == "npm");
    let binary = binary.and_then(|binary| binary["executable"].as_str().map(PathBuf::from));
    binary.ok_or("the release's tests do not compile".into())
}

fn check_types(tree: &Path) -> Result<Vec<(String, Option<String>)>, String> {
    let project = tree.join("web/examples/typescript");
    let mut tsc = command(project.join("../node_modules/.bin/tsc"));
    tsc.args(["--pretty", "false"]).env("PATH", tools::path()?).current_dir(&project);
    let ended = tsc.output().map_err(|error| format!("tsc: {error}"))?;
    let report = String::from_utf8_lossy(&ended.stdout);
    let errors: Vec<_> = report.lines().filter(|line| !line.starts_with(' ')).collect();
    let is_in_example = |error: &&str| error.starts_with("src/") || error.starts_with("../poker/");
    if !errors.iter().all(is_in_example) || (errors.is_empty() && !ended.status.success()) {
        return Err(format!("tsc could not check the examples: {ended:?}"));
    }
    let files = project.join("src").read_dir().map_err(failed(&project))?.flatten();
    let checked = files.map(|file| {
        let start = format!("src/{}(", file.file_name().display());
        Ok((
            read(&file.path())?,
            errors.iter().find(|error| error.starts_with(&start)).map(ToString::to_string),
        ))
    });
    checked.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[cfg(unix)]
    fn only_a_finished_test_is_a_failure_of_its_page() {
        let outcome = |script| match judge(command("sh").args(["-c", script]), "", |it| it == "ok", "FAILED")
        {
            Ok(()) => "passed",
            Err(Failure::OfPage(_)) => "page",
            Err(Failure::OfRun(_)) => "run",
        };
        let scripts = ["echo ok", "echo FAILED; exit 101", "true", "exit 101", "echo FAILED; exit 124"];
        assert_eq!(scripts.map(outcome), ["passed", "page", "run", "run", "run"]);
    }
}
