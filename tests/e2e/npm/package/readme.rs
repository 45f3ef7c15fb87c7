//! Runs the README's examples as printed, in an empty directory, from the npm tarball and the packed crates.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use paxoskv_browsers::{Browser, Kind, Site};
use paxoskv_harness::network::Network;
use paxoskv_harness::processes::{Process, instead};
use tempfile::TempDir;
use xtask::markdown::{blocks, dependency};
use xtask::published::{self, VERSION};
use xtask::run::{cargo_command, root, run};

const README: &str = include_str!("../../../../README.md");

/// The README's only script for Node, or its only one for a page.
fn script(for_node: bool) -> &'static str {
    only(blocks(README, "js").filter(|code| code.contains("\"paxoskv/node\"") == for_node))
}

#[track_caller]
fn only(blocks: impl Iterator<Item = &'static str>) -> &'static str {
    let blocks: Vec<_> = blocks.collect();
    assert_eq!(blocks.len(), 1, "each example needs a test: {blocks:?}");
    blocks[0]
}

/// A project that has installed a package's tarball, and its dependency in the version that the tools pin.
fn npm_project(package: &Path) -> TempDir {
    let project = TempDir::new().unwrap();
    fs::write(project.path().join("package.json"), "{}").unwrap();
    let npm = |verb| {
        let mut npm = Command::new("npm");
        npm.args([verb, "--offline", "--ignore-scripts", "--loglevel=error"]).current_dir(&project);
        npm
    };
    let packed = npm("pack").arg(package).arg(root().join("web/node_modules/ws")).output();
    let packed = packed.unwrap();
    assert!(packed.status.success(), "{packed:?}");
    let tarballs = String::from_utf8(packed.stdout).unwrap();
    run(npm("install").args(tarballs.lines().map(|name| format!("./{name}")))).unwrap();
    project
}

/// Starts a program three times, in a network namespace so that the README's ports are free.
fn three_instances_take_turns(program: &Path, arguments: &[&str]) {
    let (mut network, data) = (Network::new(0), TempDir::new().unwrap());
    let machine = network.machine(&[]);
    let environment = vec!["env".to_owned(), format!("XDG_DATA_HOME={}", data.path().display())];
    let by = [network.on(machine), environment, instead(program).to_vec()].concat();
    let instances = [(); 3].map(|()| Process::start_by(&by, arguments, b""));

    let token = |instance: &Process| {
        let line = instance.prints(0);
        line.strip_prefix("my turn, with token ").and_then(|token| token.parse().ok()).expect(&line)
    };
    let tokens: BTreeSet<u64> = instances.iter().map(token).collect();
    assert_eq!(tokens.len(), 3, "{tokens:?}");
    assert!(instances.iter().all(Process::is_running));
}

/// Blocks of `sh` are commands for a clone.
#[test]
fn has_no_other_examples() {
    let languages = README.lines().filter_map(|line| line.strip_prefix("```")).step_by(2);
    let known = ["js", "rust,no_run", "sh", "text", "toml"];
    assert_eq!(Vec::from_iter(languages.filter(|language| !known.contains(language))), [""; 0]);
}

#[test]
fn node_instances_take_turns() {
    for package in [root().join("web/pkg"), xtask::package::node_only()] {
        let project = npm_project(&package);
        let file = project.path().join("app.mjs");
        fs::write(&file, script(true)).unwrap();
        three_instances_take_turns(Path::new("node"), &[file.to_str().unwrap()]);
    }
}

#[test]
fn entries_that_were_not_built_name_the_command() {
    let project = npm_project(&xtask::package::node_only());
    for entry in ["paxoskv", "paxoskv/ws", "paxoskv/libp2p", "paxoskv/webrtc"] {
        let import = format!("import({entry:?}).catch((error) => console.log(error.message))");
        let output = Command::new("node").args(["--eval", &import]).current_dir(&project).output().unwrap();
        let printed = String::from_utf8_lossy(&output.stdout);
        assert!(printed.contains("run `cargo xtask web`"), "{entry}: {output:?}");
    }
}

#[test]
fn rust_instances_take_turns() {
    let project = TempDir::new().unwrap();
    let dependencies = only(blocks(README, "toml"));
    let from_clone = dependencies.lines().find(|line| line.starts_with("paxoskv =")).unwrap();
    let from_registry = dependency(README, &format!("version = {VERSION:?}")).unwrap();
    let dependencies = dependencies.replace(from_clone, &from_registry);
    let patch = published::patch().unwrap();
    let manifest = format!("[package]\nname = \"app\"\nedition = \"2024\"\n\n{dependencies}\n{patch}");
    fs::write(project.path().join("Cargo.toml"), manifest).unwrap();
    fs::create_dir(project.path().join("src")).unwrap();
    fs::write(project.path().join("src/main.rs"), only(blocks(README, "rust"))).unwrap();

    let target = published::target_directory();
    run(cargo_command().arg("build").current_dir(&project).env("CARGO_TARGET_DIR", &target)).unwrap();
    three_instances_take_turns(&target.join("debug/app"), &[]);
}

#[test]
fn tabs_elect_a_leader() {
    let project = npm_project(&root().join("web/pkg"));
    let page = format!(
        r#"<!doctype html>
        <script type="importmap">{{ "imports": {{ "paxoskv/lite": "/node_modules/paxoskv/lite.js" }} }}</script>
        <script>window.logged = new Promise((log) => (console.log = window.onerror = log));</script>
        <script>logged.then((line) => new BroadcastChannel("log").postMessage(line));</script>
        <script type="module">{}</script>"#,
        script(false)
    );
    fs::write(project.path().join("index.html"), page).unwrap();
    fs::write(project.path().join("blank.html"), "<!doctype html>").unwrap();
    let (browser, site) = (Browser::start(Kind::Chromium), Site::of(project));
    let first = browser.open(&site.url());
    assert_eq!(first.run("return logged"), "I lead");
    let second = browser.open(&site.url());
    assert_eq!(second.run("return logged"), "anna leads");

    // The second tab reloads, which would abort a script that waits in it.
    let listener = browser.open(&format!("{}blank.html", site.url()));
    listener.run("window.next = new Promise((log) => (new BroadcastChannel('log').onmessage = log))");
    first.close();
    assert_eq!(listener.run("return (await next).data"), "I lead");
}
