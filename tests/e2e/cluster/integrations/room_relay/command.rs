//! Options, signals, exit statuses and HTTP routes.

use std::fs;

use paxoskv_harness::http::ask;
use paxoskv_harness::processes::{Signal, run};
use paxoskv_links::room::Refusal;
use tempfile::TempDir;

use super::harness::Relay;

#[test]
fn notifies_peers_and_exits_on_a_signal() {
    for signal in [Signal::SIGTERM, Signal::SIGINT] {
        let relay = Relay::start("--log-format json");
        let [mut peer, _unresponsive] = relay.room(1);
        relay.process.signal(signal);
        peer.is_closed(Refusal::Stopping, "stopping");
        let printed = relay.process.end();
        assert_eq!(printed.status, Some(0));
        let last: serde_json::Value = serde_json::from_str(printed.err.last().unwrap()).unwrap();
        assert_eq!(last["message"], "stopping");
    }
}

#[test]
fn reads_no_secret_and_writes_no_file() {
    let home = TempDir::new().unwrap();
    let script =
        "cd \"$0\" && HOME=$0 XDG_DATA_HOME=$0 PAXOSKV_DATA=data PAXOSKV_SECRET_FILE=missing exec \"$@\"";
    let relay = Relay::start_by(&["sh", "-c", script, home.path().to_str().unwrap()], "");
    let [mut a, mut b] = relay.room(1);
    a.transfer(&mut b, 1);
    relay.process.logs("PAXOSKV_SECRET_FILE is ignored");
    assert_eq!(fs::read_dir(&home).unwrap().count(), 0);
}

#[test]
fn rejects_invalid_options_and_a_port_in_use() {
    let relay = Relay::start("");
    for (options, status, words) in [
        ("", 1, "is in use"),
        ("--secret-file s", 2, "--secret-file"),
        ("--data d", 2, "--data"),
        ("--max-rooms 0", 2, "--max-rooms"),
        ("--max-message 1KiB", 2, "at least 64KiB"),
        ("--max-message 1GiB", 2, "at most 512KiB"),
        ("--max-queue 99999999999999GiB", 2, "expected a size"),
        ("--idle-timeout 0s", 2, "1s to 24h"),
        ("--trusted-proxy nginx", 2, "expected an IP address"),
        ("--allow-origin nowhere", 2, "nowhere"),
        ("--tls-cert c", 2, "--tls-key"),
        ("--tls-cert missing --tls-key k", 2, "cannot use missing"),
        ("--web missing", 2, "cargo xtask web"),
    ] {
        let line = format!("relay --listen {} {options}", relay.at);
        let printed = run(&line.split_whitespace().collect::<Vec<_>>());
        assert!(printed.failed(status).contains(words), "{options}: {printed:?}");
    }
}

#[test]
fn serves_only_the_page_and_the_package() {
    let web = TempDir::new().unwrap();
    for name in ["www/index.html", "pkg/a.wasm", "src/private"] {
        let path = web.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).and_then(|()| fs::write(&path, name)).unwrap();
    }
    let relay = Relay::start(&format!("--web {}", web.path().display()));
    let local = relay.at.replace("127.0.0.1", "localhost");
    assert_eq!(relay.process.prints(1), format!("the page is at http://{local}/www/"));
    let get = |path: &str| ask(&relay.at, &format!("GET {path}"), &[], b"");
    assert_eq!(get("/").is(307).header("location"), Some("www/"));
    assert_eq!(get("/www?x=1").is(307).header("location"), Some("www/?x=1"));
    assert_eq!(get("/www/?x=1").is(200).body, b"www/index.html");
    assert_eq!(get("/pkg/a.wasm").is(200).header("content-type"), Some("application/wasm"));
    assert_eq!(get("/rooms").json(), serde_json::json!({ "relay": "paxoskv", "version": 1 }));
    for path in ["/src/private", "/www/../src/private", "/pkg/%2e%2e%2fsrc/private", "/v1/status"] {
        assert_eq!(get(path).status, 404, "{path}");
    }
    let [mut a, mut b] = relay.room(1);
    a.transfer(&mut b, 1);
}
