//! Programs written for earlier releases, against today's package. `web/tests/frozen.test.mjs` checks their types.

use std::path::{Path, PathBuf};
use std::process::Command;

use paxoskv_browsers::{Browser, Kind, Process, Site, Tab, in_both_browsers};
use paxoskv_harness::processes::Cluster;
use serde_json::{Value as Json, json};
use tempfile::TempDir;

use crate::support::bounded::bounded;

in_both_browsers!(released_members_and_options_exist: long_in_firefox, the_entry_for_tabs_takes_ws);

/// The releases that have examples, oldest first. Each omits the files that it shares with the one before.
const RELEASES: [&str; 5] = ["32a7b04", "ebff1d1", "25931697", "50c40b7e", "9b4f515e"];

/// A page that only exposes the entry `paxoskv`.
const PAGE: &str = r#"import { join } from "paxoskv";
    window.paxos = { join };
    document.querySelector("output").textContent = "ready";"#;

/// Joins tabs alone, and returns how many downloads so far are WebAssembly, and how many have the WebSocket bindings.
/// Only those set `binaryType`: the HTTP client, which `join` uses for a pass, has a socket for text.
const DOWNLOADS: &str = r"
    await (await paxos.join('tabs')).put('key', 1);
    const urls = performance.getEntriesByType('resource').map(({ name }) => name)
        .filter((url) => !url.includes('@vite'));
    const texts = await Promise.all([...new Set(urls)].map(async (url) => (await fetch(url)).text()));
    return [/^\0asm/, /\.binaryType/].map((pattern) => texts.filter((text) => pattern.test(text)).length)";

const PUT_OVER_WS: &str = "
    const cluster = await paxos.join(given.name, { ws: [given.ws] });
    return (await cluster.put('from', 'a page')).won";

pub(crate) fn root() -> &'static Path {
    xtask::run::root()
}

fn frozen(release: &str) -> PathBuf {
    root().join("tests/compat/frozen").join(release).join("javascript")
}

/// Imports a module into a page, as a global variable.
pub(crate) fn import(tab: &Tab, name: &str, source: &str) {
    tab.run_with(
        "const blob = new Blob([given.source], { type: 'text/javascript' });
         window[given.name] = await import(URL.createObjectURL(blob))",
        json!({ "name": name, "source": source }),
    );
}

#[track_caller]
fn succeed(command: &mut Command) -> String {
    let output = bounded(command).output().unwrap();
    assert!(output.status.success(), "{command:?}: {output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// A copy of a frozen example, with today's package installed.
fn project(release: &str, example: &str) -> TempDir {
    let project = TempDir::new().unwrap();
    let copy = |from: PathBuf, to: &Path| succeed(Command::new("cp").arg("-R").arg(from.join(".")).arg(to));
    let last = RELEASES.iter().position(|other| *other == release).unwrap();
    for layer in RELEASES[..=last].iter().map(|release| frozen(release).join(example)) {
        if layer.exists() {
            copy(layer, project.path());
        }
    }
    std::fs::create_dir(project.path().join("node_modules")).unwrap();
    copy(root().join("web/pkg"), &project.path().join("node_modules/paxoskv"));
    std::fs::write(project.path().join("package.json"), r#"{ "type": "module" }"#).unwrap();
    project
}

fn released_members_and_options_exist(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let tab = browser.tab(&site);
    import(&tab, "api", include_str!("../../../../web/tests/releases/api.js"));
    let listed = |release: &str, entry: &str| {
        let text = std::fs::read_to_string(frozen(release).join("api.json")).unwrap();
        serde_json::from_str::<Json>(&text).unwrap()["entries"][entry].take()
    };
    for (release, entry, file) in [
        ("c282ff8", "paxoskv", "paxoskv.js"),
        ("32a7b04", "paxoskv", "paxoskv.js"),
        ("32a7b04", "paxoskv/lite", "lite.js"),
        ("ebff1d1", "paxoskv", "paxoskv.js"),
        ("ebff1d1", "paxoskv/lite", "lite.js"),
        ("25931697", "paxoskv", "paxoskv.js"),
        ("25931697", "paxoskv/lite", "lite.js"),
        ("50c40b7e", "paxoskv", "paxoskv.js"),
        ("50c40b7e", "paxoskv/lite", "lite.js"),
        ("9b4f515e", "paxoskv", "paxoskv.js"),
        ("9b4f515e", "paxoskv/lite", "lite.js"),
    ] {
        let checked = tab.run_with(
            "return api.check(await import(`/pkg/${given.file}`), given.release, given.listed)",
            json!({ "file": file, "release": release, "listed": listed(release, entry) }),
        );
        assert_eq!(checked["missing"], json!([]), "{entry} of {release}");
        assert!(checked["tried"].as_u64() > Some(20), "{entry} of {release}: {checked}");
    }
    for release in RELEASES {
        let missing = tab.run_with(
            "const { connect } = await import('/pkg/http.js');
             return api.missingMembers({ Client: connect(location.origin) }, given)",
            listed(release, "paxoskv/http"),
        );
        assert_eq!(missing, json!([]), "{release}");
    }
}

#[test]
fn the_hooks_examples_run() {
    let project = project("ebff1d1", "members");
    let printed = succeed(Command::new("node").arg("hooks/cluster.mjs").current_dir(project.path()));
    assert!(printed.contains("two of three seats still agree"), "{printed}");
    let mut deno = Command::new(root().join("web/examples/node_modules/.bin/deno"));
    deno.args(["run", "--allow-all", "hooks/check.mjs"]).env("DENO_NO_UPDATE_CHECK", "1");
    assert!(succeed(deno.current_dir(project.path())).contains("keep their contracts"));
}

#[test]
fn the_members_examples_run() {
    let (project, mut cluster) = (project("32a7b04", "members"), Cluster::new(&[]));
    cluster.start(1);
    let node = |script: &str, arguments: &[&str]| {
        let mut node = Command::new("node");
        node.args(["--experimental-websocket", script, cluster.name()]).args(arguments);
        node.arg(format!("ws://{}", cluster.address(1))).current_dir(project.path());
        node
    };
    let _seat =
        Process::start(node("seat.js", &["2", "seat-2"]), |line| (line == "seat 2 is up").then_some(()));
    assert_eq!(succeed(&mut node("member.js", &["anna"])).trim(), "anna has token 0, and anna was first");
}

/// Bundles a project's page with the tools of `web/examples/bundlers`.
fn bundle(bundler: &str, project: &Path) -> TempDir {
    let made = TempDir::new().unwrap();
    let (from, to) = (project.display(), made.path().display());
    let page = format!("{from}/page.js");
    let arguments: &[&str] = match bundler {
        "esbuild" => &[&page, "--bundle", "--format=esm", &format!("--outdir={to}")],
        "rollup" => &[&page, "--format=es", "--plugin=node-resolve", &format!("--dir={to}")],
        "webpack" => {
            &[&page, "--mode=production", &format!("--output-path={to}"), "--output-filename=page.js"]
        }
        _ => &["build", &from.to_string(), &format!("--outDir={to}")],
    };
    let tools = root().join("web/examples/bundlers");
    succeed(
        Command::new(tools.join("../node_modules/.bin").join(bundler)).args(arguments).current_dir(tools),
    );
    if bundler != "vite" {
        std::fs::copy(project.join("index.html"), made.path().join("index.html")).unwrap();
    }
    if ["esbuild", "rollup"].contains(&bundler) {
        let package = project.join("node_modules/paxoskv");
        let assets = ["paxoskv_bg.wasm", "ws"].map(|name| package.join(name));
        succeed(Command::new("cp").arg("-R").args(assets).arg(made.path()));
    }
    made
}

#[test]
fn the_page_examples_run() {
    let site = Site::of(bundle("esbuild", project("32a7b04", "bundlers").path()));
    let browser = Browser::start(Kind::Chromium);
    browser.open(&site.url()).shows("output", "this tab leads");
    browser.open(&site.url()).shows("output", "anna leads");
}

#[test]
fn the_room_examples_run() {
    ["ebff1d1", "25931697"].into_iter().for_each(room_example_runs);
}

fn room_example_runs(release: &str) {
    let (project, (_relay, relay)) = (project(release, "bundlers"), crate::tabs::rooms::relay(&[]));
    let page = std::fs::read_to_string(project.path().join("room/page.js")).unwrap();
    std::fs::write(project.path().join("page.js"), page.replace("ws://127.0.0.1:7400", &relay)).unwrap();
    let (browser, site) = (Browser::start(Kind::Chromium), Site::of(bundle("vite", project.path())));
    let tab = browser.open("about:blank");
    tab.go(&site.url());
    tab.shows("output", "you were first");
    tab.reload();
    tab.shows("output", "somebody was here before");
}

#[test]
fn the_poker_example_runs() {
    poker_example_runs("50c40b7e", None, "Guest: _");
    poker_example_runs("9b4f515e", Some(".welcome"), "_ Guest");
}

/// `welcome` selects the form that asks for the player's name, if the release has one. `vote` is the text of a
/// vote, with `_` for the card.
fn poker_example_runs(release: &str, welcome: Option<&str>, vote: &str) {
    let (project, (_relay, relay)) = (project(release, "poker"), crate::tabs::rooms::relay(&[]));
    let (source, modules) = (project.path().join("poker.tsx"), root().join("web/examples/node_modules"));
    let text = std::fs::read_to_string(&source).unwrap();
    std::fs::write(source, text.replace("ws://127.0.0.1:7400", &relay)).unwrap();
    for name in ["react", "react-dom"] {
        std::os::unix::fs::symlink(modules.join(name), project.path().join("node_modules").join(name))
            .unwrap();
    }
    let (browser, site) = (Browser::start(Kind::Chromium), Site::of(bundle("vite", project.path())));
    let tab = browser.open("about:blank");
    let press = |button: &str, label: &str| {
        tab.shows(button, label);
        tab.run_with("document.querySelector(given).click()", json!(button));
    };
    tab.go(&site.url());
    if let Some(form) = welcome {
        tab.shows(&format!("{form} button"), "Join the game");
        tab.fill(&format!("{form} input"), "Guest");
        press(&format!("{form} button"), "Join the game");
    }
    press("main > button", "Become the host");
    tab.shows("main > ul li", "Guest (host)");
    tab.fill("form input", "Login");
    press("form button", "Add story");
    press("fieldset button:nth-of-type(4)", "5");
    tab.shows("fieldset li", &vote.replace('_', "✓"));
    // Only the host can reveal, so the member ID must survive the reload.
    tab.reload();
    press("fieldset > button:last-of-type", "Reveal");
    tab.shows("fieldset li", &vote.replace('_', "5"));
}

/// The page downloads the build with WebSocket only once it joins native nodes.
#[track_caller]
fn joins_native_nodes(browser: &Browser, origin: &str) {
    let cluster = Cluster::up(&["--allow-origin", origin]);
    let tab = browser.open(origin);
    tab.run("while (!window.paxos) await new Promise((later) => setTimeout(later, 10))");
    assert_eq!(tab.run(DOWNLOADS), json!([1, 0]));
    let given = json!({ "name": cluster.name(), "ws": format!("ws://{}", cluster.address(1)) });
    assert_eq!(tab.run_with(PUT_OVER_WS, given), true);
    assert_eq!(cluster.json(2, &["get", "from"])["value"], "a page");
    assert_eq!(tab.run(DOWNLOADS), json!([2, 1]));
    tab.close();
}

fn project_with_ws() -> TempDir {
    let project = project("32a7b04", "bundlers");
    std::fs::write(project.path().join("page.js"), PAGE).unwrap();
    project
}

fn the_entry_for_tabs_takes_ws(kind: Kind) {
    let site = Site::new();
    joins_native_nodes(&Browser::start(kind), &site.origin());
}

#[test]
fn the_entry_for_tabs_takes_ws_in_each_bundler() {
    let (browser, project) = (Browser::start(Kind::Chromium), project_with_ws());
    for bundler in ["esbuild", "rollup", "webpack", "vite"] {
        println!("{bundler}");
        let site = Site::of(bundle(bundler, project.path()));
        joins_native_nodes(&browser, &site.origin());
    }
}

#[test]
#[ignore = "long"]
fn the_entry_for_tabs_takes_ws_on_the_vite_development_server() {
    let browser = Browser::start(Kind::Chromium);
    for is_linked in [false, true] {
        let project = project_with_ws();
        if is_linked {
            let package = project.path().join("node_modules/paxoskv");
            std::fs::remove_dir_all(&package).unwrap();
            std::os::unix::fs::symlink(root().join("web/pkg"), package).unwrap();
        }
        let (_vite, url) = crate::package::bundlers::vite(project.path());
        joins_native_nodes(&browser, url.trim().trim_end_matches('/'));
    }
}

#[test]
fn a_missing_ws_build_is_reported_with_its_address() {
    let made = bundle("esbuild", project_with_ws().path());
    let [served, hidden] = ["ws", "hidden"].map(|name| made.path().join(name));
    std::fs::rename(&served, &hidden).unwrap();
    let (browser, site) = (Browser::start(Kind::Chromium), Site::of(made));
    let tab = browser.open(&site.url());
    tab.shows("output", "ready");
    let thrown = tab.throws("await paxos.join('any', { secret: 'a' })");
    assert_eq!(thrown.code.as_deref(), Some("Refused"), "{thrown}");
    assert!(thrown.message.contains(&format!("directory ws at {}ws/", site.url())), "{thrown}");
    tab.run("window.joining = paxos.join('any', { secret: 'a', timeout: 60000 })");
    std::fs::rename(hidden, served).unwrap();
    tab.run("await joining");
}
