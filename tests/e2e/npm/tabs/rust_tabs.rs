//! Tabs of Rust applications: the example, and `tests/rust-tabs`. `cargo xtask test build/rust-tabs` builds both.

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_both_browsers};
use paxoskv_harness::processes::until;
use serde_json::{Value as Json, json};
use tempfile::TempDir;
use xtask::run::root;
use xtask::rust_tabs::{BUILD, EXAMPLE};

use super::rooms::closes_for_logout;
use crate::manual::recipes::evict;
use crate::storage::quota::{QUOTA, limited_browser, set_quota};

in_both_browsers!(
    the_example_puts_locks_and_elects,
    seats_and_locks_pass_on,
    only_leaving_stops_a_node,
    options_are_applied_or_refused,
    javascript_tabs_never_share_locks_with_rust_tabs,
    cleared_storage_stops_the_node,
    only_writes_that_do_not_fit_fail,
);

const HOLD: &str = "window.held = await node.lock('door'); return held.token()";

/// Reads the layout of the database by which Rust tabs claim the locks. It is a stored format.
const STORED_CLAIM: &str = "
    const result = (request) => new Promise((done) => (request.onsuccess = () => done(request.result)));
    const database = await result(indexedDB.open('paxoskv/rust/queue'));
    const version = await result(database.transaction('rust').objectStore('rust').get('version'));
    database.close();
    return [database.version, [...database.objectStoreNames], version]";

fn open(browser: &Browser, site: &Site) -> Tab {
    let tab = browser.open(&format!("{}rust/", site.url()));
    tab.ready();
    tab
}

/// The silence outlasts any test, so a lock cannot pass on by a timeout.
fn joined<const N: usize>(browser: &Browser, site: &Site) -> [Tab; N] {
    let tabs = [(); N].map(|()| open(browser, site));
    tabs.iter().for_each(|tab| tab.join("demo", json!({ "session_silence": 3_600_000 })));
    tabs
}

#[track_caller]
fn holds_seats(tab: &Tab, count: u8) {
    until(&format!("{count} seats"), || (tab.run("return node.seats().length") == count).then_some(()));
}

#[track_caller]
fn fails(tab: &Tab, call: &str, code: &str, words: &str) {
    let thrown = tab.throws(&format!("await {call}"));
    assert!(thrown.code.as_deref() == Some(code) && thrown.message.contains(words), "{call}: {thrown}");
}

#[test]
fn the_tutorial_shows_the_tested_code() {
    let read = |file: &str| std::fs::read_to_string(root().join(file)).unwrap();
    let page = read("docs/start/browser.md");
    assert!(page.contains(&format!("cd {EXAMPLE}\nwasm-pack {}\n", BUILD.join(" "))));
    for (language, file) in [("rust", "src/lib.rs"), ("toml", "Cargo.toml")] {
        let (source, fence) = (read(&format!("{EXAMPLE}/{file}")), format!("```{language}\n"));
        let blocks: Vec<_> = page.split(&fence).skip(1).filter_map(|rest| rest.split("```").next()).collect();
        assert!(!blocks.is_empty() && blocks.iter().all(|block| source.contains(block)), "{file} differs");
    }
}

fn the_example_puts_locks_and_elects(kind: Kind) {
    let directory = TempDir::new().unwrap();
    for name in ["index.html", "pkg"] {
        std::os::unix::fs::symlink(root().join(EXAMPLE).join(name), directory.path().join(name)).unwrap();
    }
    let (browser, site) = (Browser::start(kind), Site::of(directory));
    let shows = |tab: &Tab, me, leader| {
        for (id, text) in
            [("#me", me), ("#first", "tab 1"), ("#leader", leader), ("#lock", "held with token")]
        {
            tab.shows(id, text);
        }
        assert_eq!(tab.run("return document.querySelector('#error').textContent"), "");
    };
    let one = browser.open(&site.url());
    shows(&one, "tab 1", "tab 1");
    let two = browser.open(&site.url());
    shows(&two, "tab 2", "tab 1");
    one.close();
    shows(&two, "tab 2", "tab 2");
    two.reload();
    shows(&two, "tab 3", "tab 3");
    two.go(&format!("{}pkg/rust_tabs.js", site.url()));
    two.back();
    shows(&two, "tab 4", "tab 4");
}

fn seats_and_locks_pass_on(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let [one] = joined(&browser, &site);
    let first = one.run(HOLD);
    holds_seats(&one, 3);
    assert_eq!(one.put("key", json!(1))["won"], true);
    let [two, three] = joined(&browser, &site);
    [&one, &two, &three].into_iter().for_each(|tab| holds_seats(tab, 1));
    assert_eq!(two.run("return call('lock', ['door'], { ifAvailable: true })"), Json::Null);
    assert_eq!(one.run("return held.is_held()"), true);

    let waiting = two.start(HOLD);
    one.close();
    let second = waiting.end();
    let waiting = three.start(HOLD);
    two.crash();
    let third = waiting.end();
    assert!(first.as_u64() < second.as_u64() && second.as_u64() < third.as_u64());
    holds_seats(&three, 3);
    three.run("await node.resize(5)");
    holds_seats(&three, 5);
    assert_eq!(three.get("key")["value"], 1);
    assert_eq!(three.run("return errors"), json!([]));
}

/// Only Chromium can be told to freeze a page.
#[test]
fn a_frozen_tab_loses_its_lock_before_another_gets_it() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::bundled());
    let [other, holder] = joined(&browser, &site);
    holder.run(HOLD);
    holder.run("document.onfreeze = () => (window.heldWhenFrozen = held.is_held())");
    holder.run("await call('lock', ['kept'], { ttl: 3_600_000 })");
    holder.freeze(true);
    other.run(HOLD);
    holds_seats(&other, 3);
    assert_eq!(other.run("return call('lock', ['kept'], { ifAvailable: true })"), Json::Null);
    holder.freeze(false);
    assert_eq!(holder.run("return [heldWhenFrozen, held.is_held()]"), json!([false, false]));
    assert_eq!(holder.put("key", json!(1))["won"], true);
}

#[test]
fn a_frozen_waiter_does_not_block_the_queue() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::bundled());
    let ([other], waiter) = (joined(&browser, &site), open(&browser, &site));
    // With a session already open and all seats elsewhere, it could queue again without receiving a message.
    waiter.join("demo", json!({ "session_silence": 3_600_000, "observer": true }));
    waiter.run("await call('session', [])");
    other.run(HOLD);
    let waiting = waiter.start(HOLD);
    assert_eq!(waiter.put("key", json!(1))["won"], true);
    waiter.freeze(true);
    other.run(
        "held.free(); await call('lock', ['door'], { timeout: 30_000 }); await call('release', ['lock'])",
    );
    waiter.freeze(false);
    waiting.end();
    assert_eq!(waiter.run("return held.is_held()"), true);
}

fn only_leaving_stops_a_node(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let tab = open(&browser, &site);
    for leave in ["await node.leave()", "dispatchEvent(new Event('pagehide'))"] {
        tab.join("demo", json!({ "session_silence": 3_600_000 }));
        tab.run(HOLD);
        let left =
            tab.run(&format!("{leave}; await stopped(); return [held.is_held(), node.seats().length]"));
        assert_eq!(left, json!([false, 0]), "{leave}");
        fails(&tab, "cluster.get('key')", "Closed", "has left");
    }
    // A page may be restored long after this event, and must not then count its lock as held.
    tab.join("demo", json!({ "session_silence": 3_600_000 }));
    tab.run(HOLD);
    tab.run("addEventListener('pagehide', () => (sessionStorage.held = held.is_held()))");
    tab.reload();
    tab.ready();
    assert_eq!(tab.run("return sessionStorage.held"), "false");
    // The dropped handle's seats serve the observer.
    tab.run("(await enter('demo', {})).free(); await enter('demo', { observer: true })");
    assert_eq!(tab.put("key", json!(1))["won"], true);
    assert_eq!(tab.run("return [node.seats().length, errors]"), json!([0, []]));
}

fn options_are_applied_or_refused(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let tab = open(&browser, &site);
    for (option, value) in [("cluster_size", 32), ("seat", 4), ("session_silence", 0), ("max_value", 1)] {
        fails(&tab, &format!("enter('demo', {{ {option}: {value} }})"), "InvalidArgument", option);
    }
    // An unfinished upgrade keeps the first seat's store from opening.
    tab.run(
        "await new Promise((blocking) => {
             const request = indexedDB.open('paxoskv/demo/1');
             request.onerror = (event) => event.preventDefault();
             request.onupgradeneeded = () => {
                 const store = request.result.createObjectStore('busy');
                 const spin = () => window.unblock ? request.transaction.abort() : (store.get(0).onsuccess = spin);
                 blocking(spin());
             };
         })",
    );
    fails(&tab, "enter('demo', { timeout: 1000 })", "Timeout", "timed out");
    tab.run("window.unblock = true");
    let web_locks = || tab.run("return (await navigator.locks.query()).held.length");
    until("failed starts to release their Web Locks", || (web_locks() == 0).then_some(()));

    tab.join("small", json!({ "cluster_size": 1, "max_key": 64, "max_value": 100 }));
    fails(&tab, "cluster.put('k'.repeat(65), 1)", "TooLarge", "limit of 64");
    fails(&tab, "cluster.put('key', 'v'.repeat(101))", "TooLarge", "limit of 100");
    assert_eq!(tab.run("return (await cluster.status()).cluster_size"), 1);
    assert_eq!(tab.run("return [await rust.wait_on_custom_node(), errors]"), json!(["Timeout", []]));
    tab.run("delete Navigator.prototype.locks");
    fails(&tab, "enter('other', {})", "Refused", "Web Locks");
}

fn leave(tab: &Tab) {
    tab.run("await (window.node ?? cluster).leave()");
    let in_use = "return (await navigator.locks.query()).held.some(({ name }) => name.includes('/locks/'))";
    until("the browser to release the Web Locks", || (tab.run(in_use) == false).then_some(()));
}

fn javascript_tabs_never_share_locks_with_rust_tabs(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let (rust, script) = (open(&browser, &site), browser.tab(&site));
    for memory in [true, false] {
        script.join("script", json!({ "memory": memory }));
        fails(&rust, "enter('script', {})", "Refused", "JavaScript tabs have joined");
        if !memory {
            script.run("await cluster.lock('door', { ttl: 3_600_000 }, (held) => held.detach())");
        }
        leave(&script);
    }
    fails(&rust, "enter('script', {})", "Refused", "JavaScript tabs have used the locks");

    rust.join("rust", json!({}));
    rust.run("await cluster.put('key', 1); await call('lock', ['door'], { ttl: 3_600_000 })");
    for join in ["enter('rust', {})", "enter('rust', { memory: true })"] {
        fails(&script, join, "Refused", "Rust tabs use");
    }
    leave(&rust);
    script.join("rust", json!({}));
    assert_eq!(script.get("key")["value"], 1);
    fails(&script, "cluster.lock('door', Boolean)", "Refused", "Rust tabs use");
    leave(&script);
    assert_eq!(script.run(STORED_CLAIM), json!([1, ["rust"], 1]));
    script.run("indexedDB.deleteDatabase('paxoskv/rust/queue'); await enter('rust', {})");
    assert_eq!(script.run("return cluster.lock('window', Boolean)"), true);
    leave(&script);
}

fn cleared_storage_stops_the_node(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let tabs = joined::<2>(&browser, &site);
    tabs[1].run(HOLD);
    assert_eq!(tabs[1].put("key", json!(1))["won"], true);
    evict(kind, &tabs[0], &site);
    for tab in &tabs {
        fails(tab, "stopped()", "Storage", "this site's data was deleted");
        fails(tab, "cluster.get('key')", "Closed", "has left");
    }
    assert_eq!(tabs[1].run("return held.is_held()"), false);
    tabs[1].join("demo", json!({}));
    assert_eq!(tabs[1].put("key", json!(2))["won"], true);
}

/// After a logout, old pages have other Web Locks than new ones: see `docs/internals/web-locks.md`.
#[test]
fn old_and_new_pages_share_locks_after_a_logout() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::bundled());
    let [holder, older] = joined(&browser, &site);
    holder.run(HOLD);
    holds_seats(&older, 1);
    older.freeze(true);
    holds_seats(&holder, 3);
    holder.run("await fetch('/logout')");
    closes_for_logout(&holder, "await stopped()");
    assert_eq!(holder.run("return held.is_held()"), false);

    let [newer] = joined(&browser, &site);
    newer.run(HOLD);
    older.freeze(false);
    fails(&older, "stopped()", "Storage", "this site's data was deleted");
    older.join("demo", json!({ "session_silence": 3_600_000 }));
    // With Web Locks of its own, the old page would take all three seats.
    holds_seats(&newer, 2);
    holds_seats(&older, 1);
    assert_eq!(older.run("return call('lock', ['door'], { ifAvailable: true })"), Json::Null);
    assert_eq!(newer.run("return held.is_held()"), true);
    let waiting = older.start(HOLD);
    newer.close();
    waiting.end();
}

fn only_writes_that_do_not_fit_fail(kind: Kind) {
    let (profile, site) = (TempDir::new().unwrap(), Site::bundled());
    let browser = limited_browser(kind, &profile);
    let tab = open(&browser, &site);
    if kind == Kind::Chromium {
        set_quota(&tab, &site, QUOTA);
    }
    tab.join("demo", json!({}));
    tab.run(
        "window.large = Array.from({ length: 1e5 }, () => Math.random().toString(36).slice(2, 12)).join('');
         await call('set', ['small', 1])",
    );
    for write in
        ["'put', ['large', large]", "'swap', ['small', '0.0', large]", "'campaign', ['chair', large]"]
    {
        fails(&tab, &format!("call({write})"), "Storage", "nothing was written");
    }
    assert_eq!(tab.get("large"), Json::Null);
    assert_eq!(tab.run("return (await call('update', ['small'])).value"), 2);
    // A large request that waits for a lock must not hold up the admission of other writes.
    tab.run(HOLD);
    let waiting = tab.start("return window.call('lock', ['door'], { by: large.slice(0, 40_000) })");
    for key in ["one", "two"] {
        assert_eq!(tab.put(key, json!("v".repeat(40_000)))["won"], true);
    }
    tab.run("held.free()");
    assert!(waiting.end().is_u64());
}

/// These need the package of the previous release.
mod versions {
    use super::{Browser, Kind, Site, fails, in_both_browsers, json, open};

    in_both_browsers!(tabs_of_the_previous_release_cannot_join_rust_tabs);

    fn tabs_of_the_previous_release_cannot_join_rust_tabs(kind: Kind) {
        let (browser, site) = (Browser::start(kind), Site::bundled());
        let (rust, previous) = (open(&browser, &site), browser.open(&site.before_url()));
        previous.ready();
        rust.join("rust", json!({}));
        for join in ["enter('rust', {})", "enter('rust', { memory: true })"] {
            fails(&previous, join, "Refused", "Rust tabs use");
        }
    }
}
