//! The npm package in a page that esbuild, rollup, Vite or webpack has bundled, and on Vite's development server.

use std::path::{Path, PathBuf};
use std::process::Command;

use paxoskv_browsers::{Browser, Kind, Process, Site};
use tempfile::TempDir;

/// The example, whose page shows what came of its first put.
fn example() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../web/examples/bundlers")
}

/// Bundles the page by a script of the example, with arguments that name the folder for the result.
#[track_caller]
fn bundle(script: &str, arguments: impl FnOnce(&str) -> Vec<String>) -> TempDir {
    let made = TempDir::new().unwrap();
    let arguments = arguments(made.path().to_str().unwrap());
    let mut npm = Command::new("npm");
    npm.args(["run", script, "--"]).args(arguments).current_dir(example());
    let output = npm.output().unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
    made
}

#[track_caller]
fn works(url: &str) {
    works_in(Kind::Chromium, url);
}

#[track_caller]
fn works_in(kind: Kind, url: &str) {
    let browser = Browser::start(kind);
    browser.open(url).shows("output", "this tab leads");
    browser.open(url).shows("output", "anna leads");
}

/// The bundle of a script that leaves the WebAssembly to whoever serves it.
#[track_caller]
fn without_wasm(script: &str, option: &str) -> TempDir {
    let made = bundle(script, |folder| vec![format!("{option}={folder}")]);
    std::fs::copy(example().join("index.html"), made.path().join("index.html")).unwrap();
    let wasm = example().join("node_modules/paxoskv/paxoskv_bg.wasm");
    std::fs::copy(wasm, made.path().join("paxoskv_bg.wasm")).unwrap();
    made
}

#[test]
fn rollup_leaves_the_webassembly_to_whoever_serves_the_bundle() {
    works(&Site::of(without_wasm("rollup", "--dir")).url());
}

#[test]
fn a_page_may_allow_nothing_but_its_own_files() {
    let made = without_wasm("esbuild", "--outdir");
    let page = made.path().join("index.html");
    let policy =
        r#"<meta http-equiv="Content-Security-Policy" content="default-src 'self' 'wasm-unsafe-eval'" />"#;
    let strict = std::fs::read_to_string(&page).unwrap().replace("<title>", &format!("{policy}<title>"));
    assert!(strict.contains(policy));
    std::fs::write(page, strict).unwrap();
    works(&Site::of(made).url());
}

#[test]
fn webpack_takes_the_webassembly_along() {
    let options = |folder: &str| vec![format!("--output-path={folder}"), "--output-filename=page.js".into()];
    let made = bundle("webpack", options);
    std::fs::copy(example().join("index.html"), made.path().join("index.html")).unwrap();
    works(&Site::of(made).url());
}

#[test]
fn vite_takes_the_webassembly_along() {
    let made = bundle("vite", |folder| vec!["build".into(), format!("--outDir={folder}")]);
    let site = Site::of(made);
    works(&site.url());
    works_in(Kind::Firefox, &site.url());
}

#[test]
fn vite_serves_the_package_while_it_is_developed_with() {
    works_with_vite(&example());
}

/// As `npm install ../paxoskv/web/pkg` leaves it.
#[test]
fn vite_serves_a_package_that_is_linked_to_a_folder() {
    let project = TempDir::new().unwrap();
    for file in ["index.html", "page.js", "package.json"] {
        std::fs::copy(example().join(file), project.path().join(file)).unwrap();
    }
    std::fs::create_dir(project.path().join("node_modules")).unwrap();
    std::os::unix::fs::symlink(example().join("../../pkg"), project.path().join("node_modules/paxoskv"))
        .unwrap();
    works_with_vite(project.path());
}

#[track_caller]
fn works_with_vite(project: &Path) {
    let (_vite, url) = vite(project);
    works(&url);
}

/// Starts Vite's development server, and returns it with its address.
pub(crate) fn vite(project: &Path) -> (Process, String) {
    let mut vite = Command::new("node");
    vite.arg(example().join("node_modules/vite/bin/vite.js")).arg("--host=127.0.0.1").current_dir(project);
    // With `CI` set, Vite colours the address, although nobody looks.
    vite.env("NO_COLOR", "1");
    let address = |line: &str| {
        let (_, port) = line.split_once("127.0.0.1:")?;
        Some(format!("http://127.0.0.1:{port}"))
    };
    Process::start(vite, address)
}
