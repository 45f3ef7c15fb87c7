//! A tab waits for a seat in a cluster of processes, and gets one.

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_all_browsers};
use paxoskv_harness::processes::{Cluster, until};
use serde_json::{Value as Json, json};

in_all_browsers!(
    a_tab_is_a_spare_and_gets_the_seat_of_a_lost_store,
    a_new_store_of_a_tab_gets_a_lost_seat_by_itself,
);

fn join(browser: &Browser, site: &Site, cluster: &Cluster, mut options: Json) -> Tab {
    let tab = browser.open(&site.ws_url());
    options["ws"] = [1, 2].map(|seat| format!("ws://{}", cluster.address(seat))).into();
    tab.join(cluster.name(), options);
    tab
}

fn a_tab_is_a_spare_and_gets_the_seat_of_a_lost_store(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let mut cluster = Cluster::up(&["--allow-origin", &site.origin(), "--session-grace", "30s"]);
    cluster.run(1, &["put", "before", "1"]).done();
    let spare = json!({ "seat": 4, "spare": true });
    let tab = join(&browser, &site, &cluster, spare.clone());
    tab.run("await new Promise((got) => cluster.lock('door', (held) => new Promise(() => got((window.held = held)))).catch(() => {}))");
    let has_copied = || (tab.run("return (await cluster.status()).seats[3]?.copied") == 100).then_some(());
    until("copying", has_copied);
    assert_eq!(tab.seat(), None);
    cluster.kill(3);
    cluster.node(1).seats(true, 2);
    // Until its direct link is up, seat 3 may have been the spare's relay.
    until("a link to the spare", has_copied);
    tab.run("await cluster.replace(3, { with: 4, timeout: 30_000 })");
    tab.sits(3);
    cluster.node(1).seats(true, 3);
    assert_eq!(tab.run("return held.signal.aborted"), false);
    // The next tab with these options takes the store over, and is needed for a quorum.
    let next = join(&browser, &site, &cluster, spare);
    tab.close();
    next.sits(3);
    cluster.kill(2);
    assert_eq!(cluster.json(1, &["put", "after", "2", "--timeout", "30s"])["won"], true);
    assert_eq!(next.get("before")["value"], 1);
    // A backup pauses a quorum, so the tab has to take part.
    let backup = cluster.folder().join("backup").display().to_string();
    cluster.run(1, &["backup", &backup, "--timeout", "30s"]).done();
    assert_eq!(next.thrown_by_joining("other", json!({ "spare": true })).as_deref(), Some("InvalidArgument"));
}

fn a_new_store_of_a_tab_gets_a_lost_seat_by_itself(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let mut cluster = Cluster::up(&["--allow-origin", &site.origin(), "--auto-replace", "1s"]);
    cluster.run(1, &["put", "before", "1"]).done();
    cluster.kill(3);
    (1..=2).for_each(|seat| cluster.node(seat).seats(true, 2));
    let tab = join(&browser, &site, &cluster, json!({ "seat": 3, "autoReplace": 1000 }));
    cluster.node(1).seats(true, 3);
    assert_eq!(tab.get("before")["value"], 1);
}
