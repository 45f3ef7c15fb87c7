//! Runs the conformance suite, `tests/conformance`, on each surface.
//!
//! The interpreter is a Node process. It sends requests as JSON lines for what only this process can do: open a tab,
//! stop or start seats, and call the Rust API.

mod observers;
mod rust;

use std::io::{BufRead, BufReader, Write};
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};

use paxoskv::json;
use paxoskv_browsers::{Browser, Kind, in_both_browsers};
use paxoskv_harness::processes::{Cluster, free_port, program};
use serde_json::{Value as Json, json};

/// Longer than a run, so that a slow machine costs no client its sessions.
const GRACE_MS: u64 = 600_000;

in_both_browsers!(tabs, rust_tabs, ws, lite, http_client);

#[test]
fn rust_api() {
    run("Rust", None);
}

#[test]
fn cli() {
    run("CLI", None);
}

#[test]
fn http_api() {
    run("HTTP", None);
}

#[test]
fn http_client_under_node() {
    run("/http", None);
}

#[test]
fn workerd() {
    run("/workerd", None);
}

#[test]
fn node_instances() {
    run("/node", None);
}

fn tabs(kind: Kind) {
    run("paxoskv", Some(kind));
}

fn rust_tabs(kind: Kind) {
    run("Rust", Some(kind));
}

fn ws(kind: Kind) {
    run("/ws", Some(kind));
}

fn lite(kind: Kind) {
    run("/lite", Some(kind));
}

fn http_client(kind: Kind) {
    run("/http", Some(kind));
}

fn run(surface: &str, browser: Option<Kind>) {
    let origin = format!("http://127.0.0.1:{}", free_port());
    let mut cluster = Cluster::new(&["--allow-origin", &origin, "--session-grace", &format!("{GRACE_MS}ms")]);
    // Tabs and instances form their own clusters. Instances use the ports and the directory of this one.
    let is_among_tabs = browser.is_some() && ["Rust", "paxoskv", "/lite"].contains(&surface);
    if !is_among_tabs && surface != "/node" {
        cluster.start_all();
    }
    let browser = browser.map(Browser::start);
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let clients = (surface == "Rust" && browser.is_none())
        .then(|| Arc::new(runtime.block_on(observers::Observers::join(&cluster))));
    let setup = json!({
        "surface": surface,
        "cluster": cluster.name(),
        "addresses": { "alice": cluster.address(1), "bob": cluster.address(2) },
        "peers": [cluster.address(1), cluster.address(2), cluster.address(3)],
        "data": cluster.folder(),
        "grace": GRACE_MS,
        "program": program(),
        "origin": browser.as_ref().map(|_| origin),
    });
    let mut interpreter = crate::support::bounded::bounded(&Command::new("node"))
        .arg(xtask::run::root().join("tests/conformance/run.mjs"))
        .arg(setup.to_string())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap_or_else(|e| panic!("cannot start node: {e}; `cargo xtask setup` installs it"));
    let replies = Arc::new(Mutex::new(interpreter.stdin.take().unwrap()));
    for line in BufReader::new(interpreter.stdout.take().unwrap()).lines() {
        let request: Json = serde_json::from_str(&line.unwrap()).unwrap();
        let (id, replies) = (request["id"].clone(), replies.clone());
        let reply = move |outcome: Json| {
            // An interpreter that has exited reports that through its status.
            writeln!(replies.lock().unwrap(), "{}", json!({ "id": id, "outcome": outcome })).ok();
        };
        match request["method"].as_str().unwrap() {
            "openTab" => drop(browser.as_ref().unwrap().open(request["url"].as_str().unwrap())),
            "loseQuorum" => (2..=3).for_each(|seat| cluster.kill(seat)),
            "restoreQuorum" => cluster.start_all(),
            _ => {
                let clients = clients.clone().unwrap();
                runtime.spawn(async move { reply(clients.outcome(request).await) });
                continue;
            }
        }
        reply(json!({}));
    }
    assert!(interpreter.wait().unwrap().success(), "{surface} does not conform; see the steps above");
}
