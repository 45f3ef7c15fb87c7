//! Seats in IndexedDB under their own quota, and under one that the browser enforces.

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_both_browsers};
use serde_json::json;
use tempfile::TempDir;

use crate::support::entries::expect;

in_both_browsers!(
    only_writes_that_do_not_fit_fail,
    pruning_never_changes_the_records,
    all_tabs_obey_the_quota_of_the_seats
);

/// Holds less than three copies of a megabyte.
pub(crate) const QUOTA: u32 = 2_800_000;

/// `noise` returns bytes that the browser cannot compress.
const HELPERS: &str = "
    window.noise = (length) => new Uint8Array(length).map(() => Math.random() * 256);
    window.outcome = (call) => call.then(() => 'done', ({ code, message }) => code ?? message)";

/// Firefox takes its quota from the profile. Chromium needs `set_quota`.
pub(crate) fn limited_browser(kind: Kind, profile: &TempDir) -> Browser {
    let limit = format!("user_pref('dom.quotaManager.temporaryStorage.fixedLimit', {});", QUOTA / 1024);
    std::fs::write(profile.path().join("user.js"), limit).unwrap();
    Browser::in_profile(kind, profile.path())
}

pub(crate) fn set_quota(tab: &Tab, site: &Site, bytes: u32) {
    tab.devtools("Storage.overrideQuotaForOrigin", json!({ "origin": site.origin(), "quotaSize": bytes }));
}

fn limited_tabs(browser: &Browser, site: &Site) -> [Tab; 2] {
    let tabs = browser.tabs(site);
    if browser.kind() == Kind::Chromium {
        set_quota(&tabs[0], site, QUOTA);
    }
    for tab in &tabs {
        tab.run(HELPERS);
        tab.join("demo", json!({ "persist": false }));
    }
    tabs[0].run("await cluster.set('small', 1)");
    tabs
}

#[track_caller]
fn assert_usable(tab: &Tab) {
    expect(
        tab,
        &[
            ("(await cluster.get('small')).value", json!(1)),
            ("cluster.get('large')", json!(null)),
            ("cluster.lock('door', Boolean)", json!(true)),
            ("errors", json!([])),
        ],
    );
}

fn only_writes_that_do_not_fit_fail(kind: Kind) {
    let (profile, site) = (TempDir::new().unwrap(), Site::new());
    let browser = limited_browser(kind, &profile);
    let tabs = limited_tabs(&browser, &site);
    tabs[0].run("window.held = await new Promise((got) => cluster.lock('kept', (held) => new Promise(() => got(held))))");
    large_writes_fail_alone(&tabs[0]);
    tabs.iter().for_each(assert_usable);
    erasing_frees_a_full_store(&tabs);
    assert_eq!(tabs[0].run("return held.signal.aborted"), false);
    a_rewrite_that_does_not_fit_keeps_the_log(&tabs[0]);
}

fn all_tabs_obey_the_quota_of_the_seats(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let tabs: [Tab; 2] = browser.tabs(&site);
    for tab in &tabs {
        tab.run(HELPERS);
        tab.join("demo", json!({ "persist": false, "quota": 100_000 }));
    }
    tabs[1].run("await cluster.set('small', 1); await cluster.set('old', noise(60_000))");
    for tab in &tabs {
        tab.run("while (!((await cluster.status()).storeBytes > 60_000)) await new Promise((go) => setTimeout(go, 20))");
    }
    let write = "return outcome(cluster.set('large', noise(60_000)))";
    for tab in &tabs {
        assert_eq!(tab.run(write), "StoreFull");
        assert_usable(tab);
    }
    tabs[0].run("await cluster.erase('old')");
    // A seat frees the value once it has learned of the erase.
    tabs[1].run("while (await outcome(cluster.set('large', noise(60_000))) !== 'done') await new Promise((go) => setTimeout(go, 20))");
}

fn large_writes_fail_alone(tab: &Tab) {
    let outcomes = tab.run(
        "const [large, version] = [noise(1e6), await cluster.get('small')];
         return Promise.all([
             cluster.put('large', large), cluster.put('beside', 1), cluster.swap('small', version, large),
             cluster.update('large', () => large), cluster.election('chair').campaign(large),
         ].map(outcome))",
    );
    assert_eq!(outcomes, json!(["Storage", "done", "Storage", "Storage", "Storage"]));
}

fn erasing_frees_a_full_store(tabs: &[Tab; 2]) {
    let fill = "
        window.keys = [];
        for (;;) keys.push(crypto.randomUUID()), await cluster.set(keys.at(-1), noise(40_000))";
    for call in tabs.each_ref().map(|tab| tab.start(fill)) {
        let refusal = call.attempt().unwrap_err();
        assert!(refusal.message.contains("nothing was written"), "{refusal}");
    }
    // A seat is reopened from its pruned log, with storage still full.
    tabs[1].run("await cluster.leave(); await enter('demo', { persist: false })");
    for tab in tabs {
        assert_usable(tab);
        assert_eq!(tab.run("return cluster.get(keys.pop())"), json!(null));
        assert_eq!(
            tab.run("return (await Promise.all(keys.map((key) => cluster.erase(key)))).every(Boolean)"),
            true
        );
    }
    // Seats drop erased values in the background.
    tabs[0].run(
        "while ((await outcome(cluster.put('again', noise(40_000)))) === 'Storage')
             await new Promise((idle) => setTimeout(idle, 1000))",
    );
    assert_eq!(tabs[1].run("return (await cluster.get('again')).value.length"), 40_000);
}

fn a_rewrite_that_does_not_fit_keeps_the_log(tab: &Tab) {
    let log = tab.run(
        "const { IndexedDb } = await import('/pkg/storage/indexed_db.js');
         const store = new IndexedDb('other', 1, () => new Uint8Array(8));
         await store.open();
         await store.write([Uint8Array.of(1)], false);
         await store.write([noise(3e6)], true);
         const batch = await outcome(store.write([noise(3e6), Uint8Array.of(2)], false));
         return [batch.includes('storage is full'), (await store.read()).map(String)]",
    );
    assert_eq!(log, json!([true, ["1"]]));
}

#[test]
fn a_probe_that_barely_fits_costs_firefox_no_quota() {
    let (profile, site) = (TempDir::new().unwrap(), Site::new());
    let browser = limited_browser(Kind::Firefox, &profile);
    let [tab] = browser.tabs(&site);
    tab.run(HELPERS);
    tab.run(
        "const { Database } = await import('/pkg/browser/database.js');
         const { probe, release } = await import('/pkg/storage/reserve.js');
         const own = await new Database().open('own', 1, (made) => made.createObjectStore('files'));
         await own.transact('readwrite', ({ files }) => files.put(noise(1_900_000), 1));
         for (let round = 0; round < 3; round++) {
             await probe('demo', 0);
             await probe('demo', 320_000);
             release('demo');
         }",
    );
}

/// Only Chromium's quota can change while it runs. It caches the free space until a write exceeds that.
#[test]
fn seats_that_cannot_persist_acknowledge_nothing_and_recover() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::new());
    let [one, two] = limited_tabs(&browser, &site);
    one.run("await cluster.set('erased', 1)");
    set_quota(&one, &site, 1);
    expect(&one, &[("cluster.put('large', noise(1e6))", json!("Storage"))]);
    // An erase needs no admission, so it reaches the acceptors.
    let stalled = two.throws("await cluster.erase('erased')");
    assert!(stalled.message.contains("may still take effect"), "{stalled}");
    expect(&one, &[("cluster.lock('door', Boolean)", json!("Storage"))]);

    set_quota(&one, &site, QUOTA);
    one.run("while ((await outcome(cluster.put('saved', 2))) === 'Storage');");
    for tab in [&one, &two] {
        assert_usable(tab);
        tab.run("await cluster.leave()");
    }
    one.join("demo", json!({}));
    assert_eq!([&one.get("small")["value"], &one.get("saved")["value"]], [1, 2]);
}

#[test]
fn the_reserve_keeps_locks_working_when_the_application_fills_storage() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::new());
    let tabs = limited_tabs(&browser, &site);
    tabs[0].run(
        "const { Database } = await import('/pkg/browser/database.js');
         const own = await new Database('relaxed').open('own', 1, (made) => made.createObjectStore('files'));
         const add = (length) => own.transact('readwrite', ({ files }) => files.put(noise(length), Math.random()));
         for (let length = 1 << 20; length > 0; length >>= 2) while ((await outcome(add(length))) === 'done');",
    );
    tabs.iter().for_each(assert_usable);
    expect(&tabs[1], &[("cluster.put('large', noise(10_000))", json!("Storage"))]);
}

/// An acceptor whose log replayed differently after pruning could break its promises.
fn pruning_never_changes_the_records(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let [tab] = browser.tabs(&site);
    let logs = tab.run(
        "const { IndexedDb } = await import('/pkg/storage/indexed_db.js');
         const { prune } = await import('/pkg/storage/prune.js');
         const { sealsBy } = await import('/pkg/storage/seal.js');
         const checksum = () => new Uint8Array(8);
         const put = (key, length) => [1, 1, 0, 0, 0, key, length, 0, 0, 0, ...new Uint8Array(length)];
         const entries = [put(1, 1), [...put(2, 2), ...put(1, 100)], put(1, 3), put(3, 4), [0, 1, 0, 0, 0, 3]];
         return Promise.all([false, true].map(async (isRewritten, at) => {
             const [store, seals] = [new IndexedDb('log', at + 1, checksum), sealsBy(checksum)];
             await store.open();
             await store.write(entries.map((entry) => Uint8Array.from(entry)), false);
             let rewrite;
             const unseal = (...given) => {
                 if (isRewritten) rewrite ??= store.write([Uint8Array.from(put(1, 5))], true);
                 return seals.unseal(...given);
             };
             await prune(`paxoskv/log/${at + 1}`, { ...seals, unseal }).catch(() => {});
             await rewrite;
             return (await store.read()).map((entry) => [entry[5], entry[0] ? entry.length - 10 : 'removed']);
         }))",
    );
    assert_eq!(logs, json!([[[2, 2], [1, 3], [3, "removed"]], [[1, 5]]]));
}
