//! The page with a node as its back end. Its policy forbids `eval`, so tests in Firefox cannot run scripts in it.

use std::net::TcpStream;
use std::process::{Child, Command};

use paxoskv_browsers::{Browser, Kind, Tab, in_all_browsers};
use paxoskv_harness::processes::{Cluster, free_port, run, until};
use serde_json::json;

use crate::demo::page::{cell, put, unfold, unfold_all};
use crate::http::cross_origin::{secret, with_secret};

in_all_browsers!(keys_locks_and_elections_work, works_with_passes_under_a_sub_path,);

fn open(browser: &Browser, cluster: &Cluster, seat: u8) -> Tab {
    let tab = browser.open(&format!("http://{}/", cluster.address(seat)));
    tab.shows("#quorum[data-quorum=yes]", "quorum: 3 of 3");
    unfold(&tab, "#playground");
    tab
}

fn keys_locks_and_elections_work(kind: Kind) {
    let (browser, cluster) = (Browser::start(kind), Cluster::up(&[]));
    let [one, two] = [1, 2].map(|seat| open(&browser, &cluster, seat));
    for tab in [&one, &two] {
        unfold(tab, "#locks-panel");
    }
    unfold(&two, "#watch-panel");
    two.click("#watch-start");
    one.click("#first-key");
    one.press("dark\u{e007}");
    one.shows("#result", "Won: dark, generation 0");
    two.shows(&cell("hello", ".shown"), "dark");
    two.shows("#watch-states code", "dark");
    for (version, button, result) in [
        ("", "#put", "Already set: dark"),
        ("", "#erase", "hello is erased"),
        ("", "#set", r#"Set: "", version 1.0"#),
        ("1.0", "#set", r#"Swapped: "", version 1.1"#),
        ("1.0", "#set", r#"Not swapped: "", version 1.1"#),
        ("1.0", "#erase", "hello is not at version 1.0"),
    ] {
        two.fill("#if-version", version);
        two.click(button);
        two.shows("#result", result);
    }
    for (key, value) in [("seven", r#""7""#), ("markup", "<b>text</b>")] {
        cluster.run(3, &["put", key, value]).done();
        one.shows(&cell(key, ".shown"), value);
    }
    // A key of bytes cannot be typed, only picked from the table.
    cluster.run(3, &["put", r#"{"$cbor":"4101"}"#, "1", "--erasable"]).done();
    one.shows("[data-key^=h] .link", "h'01'");
    one.click("[data-key^=h] .link");
    one.click("#erase");
    one.shows("#result", "h'01' (1 bytes) is erased");
    one.click("#bound");
    put(&one, "large", "9007199254740993");
    one.shows(&cell("large", ".lease"), "with this tab");
    assert_eq!(cluster.run(3, &["get", "large"]).done().line(), "9007199254740993");

    one.click("#lock-acquire");
    one.shows("#lock-state", "This tab holds example");
    two.click("#lock-acquire");
    two.shows("#lock-state", "Waiting for example");
    one.click("#lock-release");
    two.shows("#lock-state", "This tab holds example");
    two.fill("#prefix", "ex");
    two.shows("#sessions li", "lock example by an HTTP client, token 1, since ");
    one.fill("#election-value", "anna");
    one.click("#election-campaign");
    two.shows("#election-leader", "anna · 0");
    one.click("#election-resign");
    two.shows("#election-leader", "nobody");
    for tab in [one, two] {
        tab.shows("#problems:empty", "");
    }
}

/// nginx, which forwards only `/kv/` to a node.
struct Proxy(Child);

impl Proxy {
    fn start(cluster: &Cluster, address: &str) -> Self {
        let (folder, node) = (cluster.folder(), cluster.address(1));
        let paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
            .map(|kind| format!("{kind}_temp_path temp;"));
        let config = format!(
            "daemon off; master_process off; pid nginx.pid; events {{}}
             http {{ access_log off; {} server {{ listen {address};
                 location /kv/ {{ proxy_pass http://{node}/; proxy_set_header Host $http_host; }}
             }} }}",
            paths.concat()
        );
        std::fs::write(folder.join("nginx.conf"), config).unwrap();
        let child =
            Command::new("nginx").args(["-e", "stderr", "-c", "nginx.conf", "-p"]).arg(folder).spawn();
        let proxy = Self(child.expect("nginx is installed"));
        until("nginx listens", || TcpStream::connect(address).ok());
        proxy
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.0.kill().and_then(|()| self.0.wait()).ok();
    }
}

fn works_with_passes_under_a_sub_path(kind: Kind) {
    let (browser, cluster) = (Browser::start(kind), with_secret(&[]));
    let address = format!("127.0.0.1:{}", free_port());
    let _proxy = Proxy::start(&cluster, &address);
    let tab = browser.open(&format!("http://{address}/kv"));
    let enter = |options: &[&str]| {
        tab.shows("#quorum", "pass needed");
        tab.fill(
            "#pass",
            run(&[&["ticket", "--secret-file", &secret(&cluster)], options].concat()).done().line(),
        );
        tab.click("#pass-form button");
    };
    enter(&["--for", "0s"]);
    tab.shows("#pass-problem", "this pass has expired");
    enter(&["--for", "1h"]);
    tab.shows("#quorum", "quorum: 3 of 3");
    unfold(&tab, "#playground");
    put(&tab, "config/a", "1");
    tab.shows(&cell("config/a", ".shown"), "1");

    tab.click("#forget-pass");
    enter(&["--read-only", "--prefix", "config/", "--for=1h"]);
    tab.shows("#quorum", "limited pass");
    tab.shows("#verdict-title", "limited pass");
    tab.shows("#holders-note", "None held with this prefix.");
    unfold(&tab, "#playground");
    tab.shows(&cell("config/a", ".shown"), "1");
    tab.shows("#problems:empty", "");
    tab.click("#put");
    tab.shows("#result", "the pass does not permit writing");
}

#[test]
fn long_values_fit_and_the_status_follows_the_seats() {
    let (browser, mut cluster) = (Browser::start(Kind::Chromium), Cluster::up(&[]));
    cluster.run(1, &["put", &"k".repeat(300), &"v".repeat(5000)]).done();
    let tab = browser.open(&format!("http://{}/", cluster.address(1)));
    unfold_all(&tab);
    tab.shows("#keys :is(th, td):nth-child(2):not([scope])", "vvv");
    for width in [360, 900, 1280] {
        let screen = json!({ "width": width, "height": 800, "deviceScaleFactor": 1, "mobile": false });
        tab.devtools("Emulation.setDeviceMetricsOverride", screen);
        let layout = tab.run(
            "const page = document.documentElement;
             const wrapped = [...document.querySelectorAll('button:not(.link)')].filter((b) => b.offsetHeight > 48);
             return [page.scrollWidth - page.clientWidth, wrapped.map((button) => button.textContent)]",
        );
        assert_eq!(layout, json!([0, []]), "{width} px");
    }
    let colour = || tab.run("return getComputedStyle(document.querySelector('#quorum')).color");
    let mut colours = vec![colour()];
    for (seat, text) in [(3, "quorum: 2 of 3"), (2, "no quorum: 1 of 3")] {
        cluster.kill(seat);
        tab.shows("#quorum", text);
        tab.shows(&format!("#seats [data-seat='{seat}'] .how"), "no answer");
        assert!(!colours.contains(&colour()), "{text}");
        colours.push(colour());
    }
    tab.shows("#keys-count", "1 key, which may be outdated");
    tab.shows("#sessions-note", "This list may be outdated");
    cluster.kill(1);
    tab.shows("#quorum", "no response");
    cluster.start_all();
    cluster.run(2, &["put", "back", "1"]).done();
    tab.shows("#quorum", "quorum: 3 of 3");
    tab.shows(&cell("back", ".shown"), "1");
}
