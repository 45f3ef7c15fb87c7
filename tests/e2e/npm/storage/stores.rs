//! Stores that the browser deletes or closes while tabs have them open.

use paxoskv_browsers::{Browser, Kind, Site, in_all_browsers};
use serde_json::json;

use crate::tabs::basics::cluster;

in_all_browsers!(
    a_store_that_the_browser_closes_is_opened_again,
    tabs_whose_data_are_deleted_begin_anew,
    a_tab_whose_data_are_deleted_has_left,
);

/// Deletes all databases, and waits until they are gone.
const DELETE_DATA: &str = "await Promise.all((await indexedDB.databases()).map(({ name }) =>
    new Promise((onsuccess, onerror) => Object.assign(indexedDB.deleteDatabase(name), { onsuccess, onerror }))))";

fn a_tab_whose_data_are_deleted_has_left(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let tab = browser.tab(&site);
    tab.join("demo", json!({}));
    assert_eq!(tab.put("before", json!(1))["won"], true);
    tab.run(DELETE_DATA);
    assert_eq!(tab.run("return (await cluster.closed).code"), "Storage");
    tab.join("demo", json!({}));
    assert_eq!(tab.put("before", json!(2))["won"], true);
}

/// The fourth one has no seat, and no store that could fail.
fn tabs_whose_data_are_deleted_begin_anew(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let tabs = cluster::<4>(&browser, &site);
    assert_eq!(tabs[0].put("before", json!(1))["won"], true);
    tabs[3].run(DELETE_DATA);
    for tab in &tabs[..3] {
        assert_eq!(tab.run("return (await cluster.closed).code"), "Storage");
        tab.join("demo", json!({}));
    }
    assert_eq!(tabs[0].put("before", json!(2))["won"], true);
    assert_eq!(tabs[1].get("before")["value"], 2);
    assert_eq!(tabs[3].run("return (await cluster.closed).code"), "Storage");
    tabs[3].join("demo", json!({}));
    assert_eq!(tabs[3].get("before")["value"], 2);
}

/// As Safari does while the device sleeps.
fn a_store_that_the_browser_closes_is_opened_again(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let tab = browser.tab(&site);
    tab.run(
        "const { transaction } = IDBDatabase.prototype;
         const [open, closed] = [new Set(), new Set()];
         window.sleep = (notifies) => {
             for (const database of [...open]) {
                 closed.add(database);
                 if (notifies) database.dispatchEvent(new Event('close'));
             }
         };
         IDBDatabase.prototype.transaction = function (...given) {
             open.add(this);
             if (closed.has(this)) throw new DOMException('the connection is closed', 'InvalidStateError');
             return transaction.apply(this, given);
         }",
    );
    // Without the tabs transport, as beside native nodes, calls go to the node in the seat.
    for (seats, options) in [(3, json!({})), (1, json!({ "transport": [], "clusterSize": 1 }))] {
        tab.join(&format!("of {seats}"), options);
        tab.run("await cluster.set('count', 0)");
        for notifies in [true, true, false, false] {
            tab.up(seats);
            tab.run_with("sleep(given)", json!(notifies));
            tab.run("await cluster.lock('door', () => cluster.update('count', (count) => count + 1))");
        }
        assert_eq!(tab.get("count")["value"], 4);
        tab.run("await cluster.leave()");
    }
}

/// It has no seat, and wakes to stores that already belong to a new cluster.
#[test]
fn a_tab_that_was_frozen_serves_no_cleared_value() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::bundled());
    let [other, frozen] = cluster(&browser, &site);
    frozen.run(
        "await cluster.put('key', 'cleared');
         await cluster.get('key');
         document.onresume = () => (window.read = cluster.get('key').catch(({ code }) => code))",
    );
    frozen.freeze(true);
    other.devtools("Storage.clearDataForOrigin", json!({ "origin": site.origin(), "storageTypes": "all" }));
    other.run("await cluster.closed; await enter('demo'); await cluster.put('key', 'new')");
    frozen.freeze(false);
    assert_eq!(frozen.run("return read"), "Storage");
}

/// As by the browser's settings. Only Chromium can be told to.
#[test]
fn tabs_begin_anew_when_the_sites_data_are_cleared() {
    let browser = Browser::start(Kind::Chromium);
    for size in [1, 3] {
        let (site, options) = (Site::bundled(), json!({ "clusterSize": size }));
        let tabs = browser.tabs::<2>(&site);
        tabs.iter().for_each(|tab| tab.join("demo", options.clone()));
        assert_eq!(tabs[1].put("before", json!(1))["won"], true);
        tabs[0].devtools(
            "Storage.clearDataForOrigin",
            json!({ "origin": site.origin(), "storageTypes": "all" }),
        );
        for tab in &tabs {
            let reason = tab.throws("throw await cluster.closed");
            assert!(reason.message.contains("this site's data was deleted"), "{reason}");
            assert_eq!(tab.throws("await cluster.get('before')"), reason);
            tab.join("demo", options.clone());
        }
        assert_eq!(tabs[0].put("before", json!(2))["won"], true, "of {size}");
        assert_eq!(tabs[1].get("before")["value"], 2);
    }
}
