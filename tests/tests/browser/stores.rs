//! Stores that the browser deletes or closes while tabs have them open.

use paxoskv_browsers::{Browser, Kind, Site, in_all_browsers};
use serde_json::json;

use crate::tabs::cluster;

in_all_browsers!(
    a_store_that_the_browser_closes_is_opened_again,
    tabs_whose_data_are_deleted_begin_anew,
    a_tab_whose_data_are_deleted_has_left,
);

/// Deletes all databases, and waits until they are gone.
const DELETE_DATA: &str = "await Promise.all((await indexedDB.databases()).map(({ name }) =>
    new Promise((onsuccess, onerror) => Object.assign(indexedDB.deleteDatabase(name), { onsuccess, onerror }))))";

fn a_tab_whose_data_are_deleted_has_left(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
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
    let (browser, site) = (Browser::start(kind), Site::new());
    let tabs = cluster::<4>(&browser, &site);
    assert_eq!(tabs[0].put("before", json!(1))["won"], true);
    tabs[3].run(DELETE_DATA);
    for tab in &tabs[..3] {
        assert_eq!(tab.run("return (await cluster.closed).code"), "Storage");
        tab.join("demo", json!({}));
    }
    assert_eq!(tabs[0].put("before", json!(2))["won"], true);
    assert_eq!(tabs[1].get("before")["value"], 2);
    assert_eq!(tabs[3].run("return (await cluster.closed).code"), "Refused");
    tabs[3].join("demo", json!({}));
    assert_eq!(tabs[3].get("before")["value"], 2);
}

/// As Safari does while the device sleeps.
fn a_store_that_the_browser_closes_is_opened_again(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let tab = browser.tab(&site);
    tab.run(
        "const { transaction } = IDBDatabase.prototype;
         const [open, closed] = [new Set(), new Set()];
         window.sleep = () => {
             for (const database of open) {
                 closed.add(database);
                 database.dispatchEvent(new Event('close'));
             }
         };
         IDBDatabase.prototype.transaction = function (...given) {
             open.add(this);
             if (closed.has(this)) throw new DOMException('the connection is closed', 'InvalidStateError');
             return transaction.apply(this, given);
         }",
    );
    tab.join("demo", json!({}));
    assert_eq!(tab.put("before", json!(1))["won"], true);
    tab.up(3);
    tab.run("sleep()");
    assert_eq!(tab.put("after", json!(2))["won"], true);
    tab.up(3);
    assert_eq!(tab.get("before")["value"], 1);
}

/// As by the browser's settings. Only Chromium can be told to.
#[test]
fn tabs_begin_anew_when_the_sites_data_are_cleared() {
    let browser = Browser::start(Kind::Chromium);
    for size in [1, 3] {
        let (site, options) = (Site::new(), json!({ "clusterSize": size }));
        let tabs = browser.tabs::<2>(&site);
        tabs.iter().for_each(|tab| tab.join("demo", options.clone()));
        assert_eq!(tabs[1].put("before", json!(1))["won"], true);
        tabs[0].devtools(
            "Storage.clearDataForOrigin",
            json!({ "origin": site.origin(), "storageTypes": "all" }),
        );
        for tab in &tabs {
            tab.run("await cluster.closed");
            tab.join("demo", options.clone());
        }
        assert_eq!(tabs[0].put("before", json!(2))["won"], true, "of {size}");
        assert_eq!(tabs[1].get("before")["value"], 2);
    }
}
