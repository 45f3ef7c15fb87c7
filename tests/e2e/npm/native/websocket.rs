//! Tabs and processes in one cluster, over WebSocket.

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_both_browsers, in_webkit};
use paxoskv_harness::processes::{Cluster, Process, write_secret};
use serde_json::{Value as Json, json};

in_both_browsers!(
    a_lost_store_is_replaced_by_a_spare,
    a_page_that_no_node_lets_in_learns_why,
    a_closed_tab_has_left_at_once,
    a_crashed_tabs_session_ends_after_the_grace,
    a_tab_notices_that_a_node_has_ended,
    tabs_and_nodes_share_keys,
    tabs_hold_seats_and_reach_each_other_through_a_node,
);

in_webkit!(
    a_lost_store_is_replaced_by_a_spare,
    a_page_that_no_node_lets_in_learns_why,
    a_closed_tab_has_left_at_once,
    a_tab_notices_that_a_node_has_ended,
    tabs_and_nodes_share_keys,
    tabs_hold_seats_and_reach_each_other_through_a_node,
);

/// Two tabs of a cluster send a message, and a request to the leader.
#[track_caller]
pub(crate) fn talk(one: &Tab, other: &Tab) {
    let session = one.run(
        "window.received = cluster.messages().next();
         const office = await cluster.election('adder').campaign(null);
         office.messages().next().then(({ value }) => value.answer(value.data + 1));
         return (await cluster.session).id",
    );
    assert_eq!(other.run("return cluster.election('adder').call(4)"), json!({ "value": 5, "generation": 0 }));
    other.run_with("await cluster.send(given, 'hello')", session);
    assert_eq!(one.run("return (await received).value.data"), "hello");
}

/// Three processes that accept pages of this origin, with a grace that is longer than a test.
fn cluster(site: &Site, options: &[&str]) -> Cluster {
    Cluster::up(&[&["--allow-origin", &site.origin()], options].concat())
}

/// A tab that is linked to these seats.
#[track_caller]
fn join(browser: &Browser, site: &Site, cluster: &Cluster, seats: &[u8]) -> Tab {
    let tab = browser.open(&site.ws_url());
    let ws: Vec<String> = seats.iter().map(|seat| format!("ws://{}", cluster.address(*seat))).collect();
    tab.join(cluster.name(), json!({ "ws": ws }));
    tab
}

fn tabs_and_nodes_share_keys(kind: Kind) {
    let site = Site::bundled();
    let cluster = cluster(&site, &[]);
    // Two browsers, which only the processes link.
    let (here, there) = (Browser::start(kind), Browser::start(Kind::Chromium));
    let one = join(&here, &site, &cluster, &[1, 2, 3]);
    let two = join(&there, &site, &cluster, &[2]);
    assert_eq!(cluster.json(1, &["put", "native", r#"{"from":"native"}"#])["won"], true);
    assert_eq!(one.get("native")["value"], json!({ "from": "native" }));
    assert_eq!(two.get("native")["value"], json!({ "from": "native" }));
    let put = one.put("tab", json!({ "from": "tab", "n": [1, 2.5, true, null] }));
    assert_eq!(put["won"], true);
    assert_eq!(cluster.json(3, &["get", "tab"])["value"], put["value"]);
    assert_eq!(two.put("tab", json!("other"))["value"], put["value"]);
    // Watches go both ways.
    let watch = cluster.command(2, &["watch", "seen"]);
    assert_eq!(watch.prints(0), r#"{"generation":0,"vacant":true}"#);
    let seen = two.start("return until(cluster.watch('seen'), (state) => !state.vacant)");
    one.put("seen", json!(7));
    assert_eq!(watch.prints(1), r#"{"generation":0,"value":7}"#);
    assert_eq!(seen.end()["value"], 7);
    // Messages get from one to the other through a process.
    let session = two.run("return (await cluster.session).id");
    let answer =
        two.start("const { value } = await cluster.messages().next(); await value.answer(value.data + 1)");
    assert_eq!(one.run_with("return cluster.call(given, 4)", session), 5);
    answer.end();
    // One lock for all.
    let lock = cluster.lock(&[1, 2, 3], "door");
    assert_eq!(lock.prints(0), "token 0");
    let next = two.start("return cluster.lock('door', (held) => held.fencingToken)");
    assert_eq!(one.run("return cluster.lock('door', { ifAvailable: true }, (held) => held)"), json!(null));
    drop(lock);
    assert_eq!(next.end(), 1);
}

/// The nodes were not told to let in pages of this site, which browsers keep from the page.
fn a_page_that_no_node_lets_in_learns_why(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let cluster = Cluster::up(&[]);
    let tab = join(&browser, &site, &cluster, &[1]);
    let refused = tab.throws("await cluster.put('k', 1, { timeout: 5_000 })");
    assert_eq!(refused.code.as_deref(), Some("NoQuorum"));
    assert!(refused.message.contains(&format!("--allow-origin {}", site.origin())), "{refused}");
    assert_eq!(
        tab.run("return cluster.get('k', { timeout: 1 }).catch((e) => e instanceof paxos.PaxosError)"),
        true
    );
}

fn a_closed_tab_has_left_at_once(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    // The grace is longer than this test: silence ends no session.
    let cluster = cluster(&site, &["--peer-timeout", "10m", "--session-grace", "10m"]);
    let tab = join(&browser, &site, &cluster, &[1, 2, 3]);
    let watch = owns(&tab, &cluster);
    tab.close();
    assert_eq!(watch.prints(1), r#"{"generation":1,"vacant":true}"#);
}

/// It sends no goodbye. Its links are closed, but might come back within the grace.
fn a_crashed_tabs_session_ends_after_the_grace(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let cluster = cluster(&site, &["--peer-timeout", "10m"]);
    let tab = join(&browser, &site, &cluster, &[1, 2, 3]);
    let watch = owns(&tab, &cluster);
    tab.crash();
    assert_eq!(watch.prints(1), r#"{"generation":1,"vacant":true}"#);
    assert_eq!(cluster.json(2, &["put", "here", "another"])["generation"], 1);
}

/// Puts a key that is bound to the tab's session; gives a process that watches it.
#[track_caller]
fn owns(tab: &Tab, cluster: &Cluster) -> Process {
    tab.run("await cluster.put('here', 'me', { session: cluster.session })");
    let watch = cluster.command(1, &["watch", "here"]);
    assert_eq!(watch.prints(0), r#"{"generation":0,"value":"me"}"#);
    watch
}

fn a_tab_notices_that_a_node_has_ended(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let mut cluster = cluster(&site, &[]);
    let tab = join(&browser, &site, &cluster, &[1, 2, 3]);
    tab.run("await cluster.put('mine', 1, { session: cluster.session })");
    tab.up(3);
    cluster.kill(2);
    tab.up(2);
    assert_eq!(tab.put("with two", json!(1))["won"], true);
    cluster.kill(3);
    tab.up(1);
    let late = tab.throws("return cluster.put('late', 1, { timeout: 500 })");
    assert_eq!(late.code.as_deref(), Some("NoQuorum"), "{late}");
    assert!(!late.message.contains("--allow-origin"), "{late}");
    cluster.start(2);
    cluster.start(3);
    cluster.complete();
    tab.up(3);
    assert_eq!(tab.put("with three", json!(1))["won"], true);
}

fn a_lost_store_is_replaced_by_a_spare(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let mut cluster = cluster(&site, &[]);
    let tab = join(&browser, &site, &cluster, &[1, 2]);
    tab.put("before", json!(1));
    cluster.start_spare(4);
    let seat = |given: Json| {
        tab.run_with(
            "for (;;) {
                 const { seats } = await cluster.status();
                 const found = seats.find((seat) => seat.seat === given.seat && seat.state === given.state);
                 if (found && found.copied === 100) return found.store;
             }",
            given,
        )
    };
    let spare = seat(json!({ "seat": 4, "state": "waiting" }));
    assert!(spare.is_string(), "{spare}");
    cluster.kill(3);
    assert_eq!(tab.throws("await cluster.replace(3, { with: 5 })").code.as_deref(), Some("InvalidArgument"));
    tab.run("await cluster.replace(3, { with: 4 })");
    assert_eq!(seat(json!({ "seat": 3, "state": "connected" })), spare);
}

/// Two seats in tabs of two browsers, which only the node in between links; that has the third seat.
fn tabs_hold_seats_and_reach_each_other_through_a_node(kind: Kind) {
    let site = Site::new();
    let secret = tempfile::NamedTempFile::new().unwrap();
    write_secret(&secret, "a secret of sixteen bytes");
    let mut cluster =
        Cluster::new(&["--allow-origin", &site.origin(), "--secret-file", secret.path().to_str().unwrap()]);
    cluster.start(1);
    let (here, there) = (Browser::start(kind), Browser::start(Kind::Chromium));
    let join = |browser: &Browser, seat: u8, secret: &str| {
        let tab = browser.open(&site.ws_url());
        let ws = format!("ws://{}", cluster.address(1));
        tab.join(cluster.name(), json!({ "ws": ws, "seat": seat, "clusterSize": 3, "secret": secret }));
        tab
    };
    let two = join(&here, 2, "a secret of sixteen bytes");
    let three = join(&there, 3, "a secret of sixteen bytes");
    // Each one is linked to both others.
    two.up(3);
    three.up(3);
    cluster.node(1).seats(true, 3);
    assert_eq!(two.put("from", json!("two"))["won"], true);
    assert_eq!(three.get("from")["value"], "two");
    talk(&two, &three);
    // A node with another secret is refused.
    let outsider = here.open(&site.ws_url());
    let refused = outsider.thrown_by_joining(
        cluster.name(),
        json!({ "ws": format!("ws://{}", cluster.address(1)), "secret": "another" }),
    );
    assert_eq!(refused.as_deref(), Some("Refused"));
    // The node that carried their link ends, and with it the link.
    cluster.kill(1);
    two.up(1);
    three.up(1);
    cluster.start(1);
    two.up(3);
    three.up(3);
    assert_eq!(three.put("after", json!(3))["won"], true);
    assert_eq!(two.get("after")["value"], 3);
}
