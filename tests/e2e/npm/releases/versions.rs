//! Today's tabs beside those of the previous release.

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_all_browsers};
use serde_json::{Value as Json, json};

use crate::tabs::rooms::relay;

in_all_browsers!(
    tabs_of_two_releases_are_one_cluster_in_memory,
    tabs_of_two_releases_share_stores_and_the_lock_queue,
    tabs_of_two_releases_share_mutable_keys,
    tabs_of_two_releases_share_a_counting_lock,
    parties_of_two_releases_meet_at_a_barrier,
);

/// Takes the lock `door` until `end` is called or it is lost.
const HOLD: &str = "
    await new Promise((got) => {
        const task = (held) => new Promise((end) => got((window.end = held.signal.onabort = end)));
        window.outcome = cluster.lock('door', task).then(() => 'released', () => 'lost');
    })";

const TRY: &str = "return cluster.lock('door', { ifAvailable: true }, Boolean)";

pub(super) fn joined(browser: &Browser, url: &str, options: Json) -> Tab {
    let tab = browser.open(url);
    tab.join("demo", options);
    tab
}

/// The old tab joins first, and so bootstraps the cluster.
fn old_and_new(browser: &Browser, site: &Site, options: &Json) -> [Tab; 2] {
    [site.before_url(), site.url()].map(|url| joined(browser, &url, options.clone()))
}

fn tabs_of_two_releases_share_mutable_keys(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    for entry in ["paxoskv.js", "lite.js"] {
        let [old, new] = browser.tabs(&site);
        for (tab, package) in [(&old, "before"), (&new, "pkg")] {
            let join = "window.cluster = await (await import(given)).join('demo')";
            tab.run_with(join, json!(format!("/{package}/{entry}")));
        }
        for (revision, (one, other)) in [(&old, &new), (&new, &old), (&old, &new)].into_iter().enumerate() {
            assert_eq!(one.run_with("return cluster.set('k', given)", json!(revision))["revision"], revision);
            assert_eq!(other.get("k")["value"], revision);
            one.run(HOLD);
            assert_eq!(other.run(TRY), false);
            assert_eq!(one.run("end(); return outcome"), "released");
        }
    }
}

/// Tabs that keep their seats in memory ask the cluster for locks, in both releases.
fn tabs_of_two_releases_are_one_cluster_in_memory(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let [old, new] = old_and_new(&browser, &site, &json!({ "memory": true }));
    for (one, other, key) in [(&old, &new, "older"), (&new, &old, "newer")] {
        assert_eq!(one.put(key, json!(1))["won"], true);
        assert_eq!(other.get(key)["value"], 1);
        one.run(HOLD);
        assert_eq!(other.run(TRY), false);
        assert_eq!(one.run("end(); return outcome"), "released");
    }
}

fn tabs_of_two_releases_share_stores_and_the_lock_queue(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let [old, new] = old_and_new(&browser, &site, &json!({}));
    new.gets_a_seat();
    let mut last = None;
    for (one, other, key) in [(&old, &new, "older"), (&new, &old, "newer")] {
        assert_eq!(one.put(key, json!(1))["won"], true);
        assert_eq!(other.get(key)["value"], 1);
        one.run(HOLD);
        assert_eq!(other.run(TRY), false);
        assert_eq!(one.run("end(); return outcome"), "released");
        let token = other.run("return cluster.lock('door', (held) => held.fencingToken)").as_u64();
        assert!(token > last, "{token:?} after {last:?}");
        last = token;
    }
    old.close();
    new.up(3);
    assert_eq!(new.get("older")["value"], 1);
}

/// The new tab bootstraps the cluster, so the previous release must also open the stores that it leaves.
fn tabs_of_two_releases_share_a_counting_lock(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let [new, old] = [site.url(), site.before_url()].map(|url| joined(&browser, &url, json!({})));
    let [hold, try_lock] =
        [HOLD.replace("'door',", "'door', { limit: 2 },"), TRY.replace('{', "{ limit: 2,")];
    assert_eq!(new.put("k", json!(1))["won"], true);
    new.run(&hold);
    old.run(&hold);
    assert_eq!([&new, &old].map(|tab| tab.run(&try_lock)), [false, false]);
    assert_eq!(new.run("end(); return outcome"), "released");
    assert_eq!(old.run(&try_lock), true);
    new.close();
    old.up(3);
    assert_eq!(old.get("k")["value"], 1);
}

fn parties_of_two_releases_meet_at_a_barrier(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let [old, new] = old_and_new(&browser, &site, &json!({}));
    let arrive = "window.opened = cluster.barrier(given, 2, { timeout: 30_000 })
        .then(() => 'open', ({ code }) => code)";
    for (first, second, name) in [(&old, &new, "old first"), (&new, &old, "new first")] {
        first.run_with(arrive, json!(name));
        second.run_with(arrive, json!(name));
        assert_eq!([first, second].map(|tab| tab.run("return opened")), ["open", "open"], "{name}");
    }
}

/// Each origin is a device.
#[test]
fn seats_move_between_devices_of_two_releases() {
    let older = "previous-rooms";
    let (browser, (_relay, address)) = (Browser::start(Kind::Chromium), relay(&[]));
    let sites = [(); 4].map(|()| Site::new());
    let [old, a, b, c] = sites.each_ref().map(|site| browser.tab(site));
    let call = |package: &str, call: &str| {
        format!("return (window.cluster = await (await import('/{package}/webrtc.js')).{call}).ticket")
    };
    let ticket = old.run(&call(older, &format!("createRoom({{ relay: '{address}' }})")));
    old.put("k", json!(1));
    for tab in [&a, &b, &c] {
        tab.run(&call("pkg", &format!("join({ticket})")));
    }
    a.run("await cluster.leave()");
    c.sits(2);
    old.run("await cluster.leave()");
    a.run(&call("pkg", &format!("join({ticket}, {{ replaceAfter: 0 }})")));
    a.sits(1);
    b.close();
    old.run(&call(older, &format!("join({ticket}, {{ replaceAfter: 0 }})")));
    old.sits(3);
    c.close();
    assert_eq!(old.put("k", json!(2))["value"], 1);
    assert_eq!(a.put("later", json!(2))["won"], true);

    let shrinking = old.run(&call(older, &format!("createRoom({{ relay: '{address}', shrink: true }})")));
    a.run(&call("pkg", &format!("join({shrinking})")));
}
