//! The npm package with esbuild, Next.js, Rollup, Vite, Vitest and webpack.

use std::path::{Path, PathBuf};
use std::process::Command;

use paxoskv_browsers::{Browser, Kind, Process, Site, Tab};
use serde_json::json;
use tempfile::TempDir;

use crate::support::bounded::bounded;

/// The example, whose page shows what came of its first put.
fn example() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../web/examples/bundlers")
}

/// Bundles the page by a script of the example, with arguments that name the folder for the result.
#[track_caller]
fn bundle(script: &str, arguments: impl FnOnce(&str) -> Vec<String>) -> TempDir {
    let made = TempDir::new().unwrap();
    let arguments = arguments(made.path().to_str().unwrap());
    let mut npm = Command::new("npm");
    npm.args(["run", script, "--"]).args(arguments).current_dir(example());
    let output = bounded(&npm).output().unwrap();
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
    let wasm = example().join("../node_modules/paxoskv/paxoskv_bg.wasm");
    std::fs::copy(wasm, made.path().join("paxoskv_bg.wasm")).unwrap();
    made
}

#[test]
fn rollup_leaves_the_webassembly_to_whoever_serves_the_bundle() {
    works(&Site::of(without_wasm("rollup", "--dir")).url());
}

#[track_caller]
fn with_policy(made: TempDir, policy: &str) -> Site {
    let page = std::fs::read_to_string(example().join("index.html")).unwrap();
    let meta = format!(r#"<meta http-equiv="Content-Security-Policy" content="{policy}" /><title>"#);
    let strict = page.replace("<title>", &meta);
    assert!(strict.contains(policy));
    std::fs::write(made.path().join("index.html"), strict).unwrap();
    Site::of(made)
}

#[test]
fn a_page_may_allow_nothing_but_its_own_files() {
    let policy = "default-src 'self'; script-src 'self' 'wasm-unsafe-eval'";
    assert!(include_str!("../../../../docs/recipes/tabs.md").contains(policy));
    works(&with_policy(without_wasm("esbuild", "--outdir"), policy).url());
}

#[test]
fn a_policy_without_webassembly_is_named_and_allows_lite() {
    let page = "import * as full from 'paxoskv';
        import * as lite from 'paxoskv/lite';
        const use = ({ join }) => join('demo').then((cluster) => cluster.lock('l', () => 'works'), (e) => e.message);
        document.querySelector('output').textContent = `${await use(lite)}, ${await use(full)}`;";
    let site = with_policy(bundle_source(page), "default-src 'self'");
    let advice = "works, refused: the Content-Security-Policy forbids WebAssembly: add 'wasm-unsafe-eval'";
    for kind in [Kind::Chromium, Kind::Firefox] {
        Browser::start(kind).open(&site.url()).shows("output", advice);
    }
}

/// A command for one of the example's tools.
fn tool(name: &str, project: &Path) -> Command {
    let mut command = Command::new(example().join("../node_modules/.bin").join(name));
    command.current_dir(project).env("NO_COLOR", "1").env("NEXT_TELEMETRY_DISABLED", "1");
    command
}

#[track_caller]
fn succeed(command: &mut Command) {
    let output = bounded(command).output().unwrap();
    let printed = [output.stdout, output.stderr].concat();
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&printed));
}

/// Bundles a module that imports the example's dependencies into `page.js`.
#[track_caller]
fn bundle_source(source: &str) -> TempDir {
    bundle_with(source, "paxoskv/paxoskv_bg.wasm")
}

pub(super) const ROOMS_WASM: &str = "paxoskv/webrtc/paxoskv_bg.wasm";

/// Like [`bundle_source`], with the WebAssembly of another entry. The module may use TypeScript and JSX.
#[track_caller]
pub(super) fn bundle_with(source: &str, wasm: &str) -> TempDir {
    let (made, modules) = (TempDir::new().unwrap(), example().join("../node_modules"));
    std::fs::write(made.path().join("source.tsx"), source).unwrap();
    std::fs::copy(modules.join(wasm), made.path().join("paxoskv_bg.wasm")).unwrap();
    let arguments =
        ["source.tsx", "--jsx=automatic", "--bundle", "--format=esm", "--target=es2022", "--outfile=page.js"];
    succeed(tool("esbuild", made.path()).args(arguments).env("NODE_PATH", modules));
    made
}

/// Opens a tab in which the exports of such a module are global variables.
#[track_caller]
pub(crate) fn tab_with(browser: &Browser, source: &str) -> (Tab, Site) {
    tab_of(browser, bundle_source(source))
}

#[track_caller]
pub(super) fn tab_of(browser: &Browser, made: TempDir) -> (Tab, Site) {
    std::fs::write(made.path().join("index.html"), "<!doctype html><title>Bundle</title>").unwrap();
    let site = Site::of(made);
    let tab = browser.open(&site.url());
    tab.run_with("Object.assign(window, await import(given))", json!(format!("{}page.js", site.url())));
    (tab, site)
}

/// A copy of a directory of the example. It is inside the example, since Turbopack follows no link out of a project.
#[track_caller]
fn project(directory: &str) -> TempDir {
    let parent = example().canonicalize().unwrap().join("target");
    std::fs::create_dir_all(&parent).unwrap();
    let project = TempDir::with_prefix_in(directory, parent).unwrap();
    succeed(Command::new("cp").arg("-R").arg(example().join(directory).join(".")).arg(project.path()));
    project
}

#[test]
fn next_builds_a_page_that_runs() {
    let project = project("next");
    succeed(tool("next", project.path()).arg("build"));
    let mut next = tool("next", project.path());
    next.args(["start", "--hostname=127.0.0.1", "--port=0"]);
    let (_next, url) = Process::start(next, address);
    works(&url);

    let (browser, (_relay, relay)) = (Browser::start(Kind::Chromium), crate::tabs::rooms::relay(&[]));
    let tab = browser.open(&format!("{url}/room?relay={relay}"));
    // React marks the elements that it has hydrated.
    tab.run(
        "while (!document.querySelector('button')?.onclick) await new Promise((go) => setTimeout(go, 10))",
    );
    tab.click("button");
    tab.shows("output", "seat 1 leads");
}

#[test]
fn every_bundler_builds_a_room_that_survives_a_reload() {
    let (browser, project) = (Browser::start(Kind::Chromium), project("room"));
    let ((_relay, relay), path) = (crate::tabs::rooms::relay(&[]), project.path());
    std::fs::write(path.join("page.js"), crate::tabs::rooms::PAGE.replace("ws://127.0.0.1:7400", &relay))
        .unwrap();
    std::fs::write(path.join("vite.config.js"), "export default { cacheDir: 'cache' }").unwrap();
    let (html, wasm) = ("index.html", "../node_modules/paxoskv/webrtc/paxoskv_bg.wasm");
    let copy = |file: &str, to: &Path| {
        std::fs::copy(example().join(file), to.join(Path::new(file).file_name().unwrap())).unwrap();
    };
    copy(html, path);
    let visit = |url: &str| {
        let tab = browser.open("about:blank");
        tab.go(url);
        tab.shows("output", "you were first");
        tab.reload();
        tab.shows("output", "somebody was here before");
        tab.close();
    };
    for (name, arguments, files) in [
        ("esbuild", "page.js --bundle --format=esm --outdir=OUT", &[html, wasm][..]),
        ("rollup", "page.js --format=es --plugin=node-resolve --dir=OUT", &[html, wasm]),
        ("webpack", "--mode=production --entry=./page.js --output-filename=page.js -o OUT", &[html]),
        ("vite", "build --outDir=OUT", &[]),
    ] {
        let made = TempDir::new().unwrap();
        let arguments = arguments.split(' ').map(|word| word.replace("OUT", made.path().to_str().unwrap()));
        succeed(tool(name, path).args(arguments));
        for file in files {
            copy(file, made.path());
        }
        visit(&Site::of(made).url());
    }
    let (_vite, url) = vite(path);
    visit(&url);
}

#[test]
fn vitest_runs_the_package_in_node_jsdom_and_a_browser() {
    let project = project("vitest");
    let chromium = paxoskv_browsers::CHROMIUM.need().unwrap();
    let arguments = ["run", "--testTimeout=60000"];
    succeed(tool("vitest", project.path()).args(arguments).env("CHROMIUM", chromium));
}

#[test]
fn a_hot_reloaded_module_takes_over_the_leadership() {
    let (browser, project) = (Browser::start(Kind::Chromium), project("hot"));
    std::fs::copy(example().join("index.html"), project.path().join("index.html")).unwrap();
    // Another test's server uses the default cache.
    let config =
        "export default { cacheDir: 'cache', optimizeDeps: { include: ['paxoskv', 'paxoskv/lite'] } }";
    std::fs::write(project.path().join("vite.config.js"), config).unwrap();
    let (_vite, url) = vite(project.path());
    let tab = browser.open(&url);
    tab.shows("output", "this tab leads");
    tab.run("window.isSamePage = true");
    let page = project.path().join("page.js");
    let source = std::fs::read_to_string(&page).unwrap();
    for (edit, entry) in ["paxoskv/lite", "paxoskv", "paxoskv"].iter().enumerate() {
        let text = format!("edit {edit} leads");
        let draft = page.with_extension("draft");
        std::fs::write(&draft, source.replace("paxoskv/lite", entry).replace("this tab leads", &text))
            .unwrap();
        // Vite's watcher drops a change within 50 ms of the previous one.
        std::thread::sleep(std::time::Duration::from_millis(200));
        std::fs::rename(draft, &page).unwrap();
        tab.shows("output", &text);
    }
    assert_eq!(tab.run("return window.isSamePage"), true);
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
    vite.arg(example().join("../node_modules/vite/bin/vite.js")).arg("--host=127.0.0.1").current_dir(project);
    // With `CI` set, Vite colours the address, although nobody looks.
    vite.env("NO_COLOR", "1");
    Process::start(vite, address)
}

/// The address in a line that a server prints.
fn address(line: &str) -> Option<String> {
    let (_, port) = line.split_once("127.0.0.1:")?;
    Some(format!("http://127.0.0.1:{port}"))
}
