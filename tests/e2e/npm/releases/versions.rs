//! A page of a newer release meets tabs of the one before, which have been open since then.

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_all_browsers};
use serde_json::{Value as Json, json};

use crate::support::entries::expect;
use crate::tabs::rooms::relay;

in_all_browsers!(
    a_lite_tab_without_swaps_blocks_new_mutable_keys,
    a_release_that_speaks_no_version_of_today_takes_over,
    tabs_without_swaps_make_way,
    tabs_of_two_releases_are_one_cluster_in_memory,
    tabs_of_two_releases_share_stores_and_the_lock_queue,
    tabs_of_two_releases_share_mutable_keys,
    old_tabs_take_counting_holders_as_exclusive,
    tabs_of_two_releases_share_a_counting_lock,
    parties_of_two_releases_meet_at_a_barrier,
    an_old_page_cannot_open_a_new_cluster,
);

/// Takes the lock `door` until `end` is called or it is lost.
const HOLD: &str = "
    await new Promise((got) => {
        const task = (held) => new Promise((end) => got((window.end = held.signal.onabort = end)));
        window.outcome = cluster.lock('door', task).then(() => 'released', () => 'lost');
    })";

const TRY: &str = "return cluster.lock('door', { ifAvailable: true }, Boolean)";

fn joined(browser: &Browser, url: &str, options: Json) -> Tab {
    let tab = browser.open(url);
    tab.join("demo", options);
    tab
}

/// Runs a test with the directory of each earlier package that can hold seats beside today's, on a new origin.
fn with_each_release(kind: Kind, test: impl Fn(&Browser, &Site, &str)) {
    let browser = Browser::start(kind);
    for package in ["before", "previous-protocol"] {
        println!("with /{package}");
        test(&browser, &Site::new(), package);
    }
}

/// The old tab joins first, and so bootstraps the cluster.
fn old_and_new(browser: &Browser, site: &Site, package: &str, options: &Json) -> [Tab; 2] {
    [format!("{}{package}.html", site.url()), site.url()].map(|url| joined(browser, &url, options.clone()))
}

/// It keeps its data in a newer version of the browser's database, too. The fourth of the older tabs has no seat, and no store.
fn a_release_that_speaks_no_version_of_today_takes_over(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let older = crate::tabs::basics::cluster::<4>(&browser, &site);
    assert_eq!(older[0].put("before", json!(1))["won"], true);
    let token = older[3]
        .run("return new Promise((got) => cluster.lock('door', (held) => new Promise(() => got(held.fencingToken))).catch(() => {}))");
    let [one, two] = [(); 2].map(|()| joined(&browser, &site.later_url(), json!({})));
    for tab in &older {
        assert_eq!(tab.run("return (await cluster.closed).code"), "Outdated");
    }
    assert_eq!(one.get("before")["value"], 1);
    assert_eq!(
        two.run_with(
            "return cluster.lock('door', { timeout: 30_000 }, (held) => held.fencingToken > given)",
            token
        ),
        true
    );
    one.up(3);
    // A page that comes from a cache is told the same, with newer tabs or without.
    assert_eq!(older[0].thrown_by_joining("demo", json!({})).as_deref(), Some("Outdated"));
    assert_eq!(two.put("after", json!(2))["won"], true);
    [one, two].into_iter().for_each(Tab::close);
    assert_eq!(older[0].thrown_by_joining("demo", json!({})).as_deref(), Some("Outdated"));
}

/// They share the lock queue with this release, but no protocol version.
fn tabs_without_swaps_make_way(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let older = joined(&browser, &site.before_swaps_url(), json!({}));
    assert_eq!(older.put("before", json!(1))["won"], true);
    let new = joined(&browser, &site.url(), json!({}));
    assert_eq!(older.run("return (await cluster.closed).code"), "Outdated");
    assert_eq!(new.get("before")["value"], 1);
    new.run(HOLD);
}

fn tabs_of_two_releases_share_mutable_keys(kind: Kind) {
    with_each_release(kind, |browser, site, package| {
        for entry in ["paxoskv.js", "lite.js"] {
            let [old, new] = browser.tabs(site);
            for (tab, package) in [(&old, package), (&new, "pkg")] {
                let join = "window.cluster = await (await import(given)).join('demo')";
                tab.run_with(join, json!(format!("/{package}/{entry}")));
            }
            for (revision, (one, other)) in [(&old, &new), (&new, &old), (&old, &new)].into_iter().enumerate()
            {
                assert_eq!(
                    one.run_with("return cluster.set('k', given)", json!(revision))["revision"],
                    revision
                );
                assert_eq!(other.get("k")["value"], revision);
                one.run(HOLD);
                assert_eq!(other.run(TRY), false);
                assert_eq!(one.run("end(); return outcome"), "released");
            }
        }
    });
}

/// Tabs that keep their seats in memory ask the cluster for locks, in both releases.
fn tabs_of_two_releases_are_one_cluster_in_memory(kind: Kind) {
    with_each_release(kind, |browser, site, package| {
        let [old, new] = old_and_new(browser, site, package, &json!({ "memory": true }));
        for (one, other, key) in [(&old, &new, "older"), (&new, &old, "newer")] {
            assert_eq!(one.put(key, json!(1))["won"], true);
            assert_eq!(other.get(key)["value"], 1);
            one.run(HOLD);
            assert_eq!(other.run(TRY), false);
            assert_eq!(one.run("end(); return outcome"), "released");
        }
    });
}

fn tabs_of_two_releases_share_stores_and_the_lock_queue(kind: Kind) {
    with_each_release(kind, |browser, site, package| {
        let [old, new] = old_and_new(browser, site, package, &json!({}));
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
    });
}

fn old_tabs_take_counting_holders_as_exclusive(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let [old, new] = [site.previous_protocol_url(), site.url()].map(|url| joined(&browser, &url, json!({})));
    let try_with = "return cluster.lock('door', { ...given, ifAvailable: true }, Boolean)";
    new.run(&HOLD.replace("'door',", "'door', { limit: 2 },"));
    assert_eq!(new.run_with(try_with, json!({ "limit": 2 })), true);
    for mode in ["exclusive", "shared"] {
        assert_eq!(old.run_with(try_with, json!({ "mode": mode })), false, "{mode}");
    }
    assert_eq!(new.run("end(); return outcome"), "released");
    old.run(HOLD);
    assert_eq!(new.run_with(try_with, json!({ "limit": 2 })), false);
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
    with_each_release(kind, |browser, site, package| {
        let [old, new] = old_and_new(browser, site, package, &json!({}));
        let arrive = "window.opened = cluster.barrier(given, 2, { timeout: 30_000 })
            .then(() => 'open', ({ code }) => code)";
        for (first, second, name) in [(&old, &new, "old first"), (&new, &old, "new first")] {
            first.run_with(arrive, json!(name));
            second.run_with(arrive, json!(name));
            assert_eq!([first, second].map(|tab| tab.run("return opened")), ["open", "open"], "{name}");
        }
    });
}

/// A new cluster starts with a finished upgrade, so its stores have a newer format.
fn an_old_page_cannot_open_a_new_cluster(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let (new, old) = (joined(&browser, &site.url(), json!({})), browser.open(&site.previous_protocol_url()));
    old.ready();
    new.up(3);
    assert_eq!(new.put("before", json!(1))["won"], true);
    assert_eq!(new.run("return (await cluster.upgrade()).finished"), true);
    new.run("await cluster.leave()");
    let ended =
        old.run("return (await paxos.join('demo').then(({ closed }) => closed, (error) => error)).message");
    assert!(ended.as_str().is_some_and(|message| message.contains("newer release")), "{ended}");
}

/// Its watches would miss swaps. A tab that joins later can still read and erase mutable keys.
fn a_lite_tab_without_swaps_blocks_new_mutable_keys(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let [older, newer] = browser.tabs(&site);
    let join = "window.cluster = await (await import(given)).join('demo')";
    older.run_with(join, json!("/before-swaps/lite.js"));
    newer.run_with(join, json!("/pkg/lite.js"));
    older.run("await cluster.put('old', 1, { erasable: true })");
    expect(
        &newer,
        &[
            ("cluster.set('new', 1)", json!("Unsupported")),
            ("cluster.set('old', 2)", json!("WriteOnce")),
            ("cluster.erase('old', { ifVersion: '0.0' })", json!(true)),
        ],
    );
    older.run("await cluster.put('here', 1, { session: cluster.session }); await cluster.leave()");
    newer.run("await until(cluster.watch('here'), ({ vacant }) => vacant); await cluster.set('new', 1)");
    older.run_with(join, json!("/before-swaps/lite.js"));
    assert_eq!(newer.run("return cluster.set('new', 2)")["revision"], 1);
    assert_eq!(older.get("new")["value"], 2);
    assert_eq!(older.run("return cluster.erase('new')"), true);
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
