//! A page of a newer release meets tabs of the one before, which have been open since then.

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_all_browsers};
use serde_json::json;

in_all_browsers!(a_release_that_speaks_no_version_of_today_takes_over, tabs_of_two_releases_are_one_cluster);

/// It keeps its data in a newer version of the browser's database, too. The fourth of the older tabs has no seat, and no store.
fn a_release_that_speaks_no_version_of_today_takes_over(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let older = crate::tabs::cluster::<4>(&browser, &site);
    assert_eq!(older[0].put("before", json!(1))["won"], true);
    let token = older[3]
        .run("return new Promise((got) => cluster.lock('door', (held) => new Promise(() => got(held.fencingToken))).catch(() => {}))");
    let [one, two] = [(); 2].map(|()| {
        let tab = browser.open(&site.later_url());
        tab.join("demo", json!({}));
        tab
    });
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

/// The package is deployed anew while tabs are open, and the new one is taken back. This is about keys: that build, which was never
/// released, has no queue of locks.
fn tabs_of_two_releases_are_one_cluster(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let open = |url: String| {
        let tab = browser.open(&url);
        tab.join("demo", json!({}));
        tab
    };
    let old = open(site.before_url());
    assert_eq!(old.put("before", json!(1))["won"], true);
    let new = open(site.url());
    assert_eq!(new.get("before")["value"], 1);
    assert_eq!(new.put("beside", json!(2))["won"], true);
    assert_eq!(old.get("beside")["value"], 2);
    old.close();
    assert_eq!(new.put("after", json!(3))["won"], true);
    let old = open(site.before_url());
    assert_eq!(old.get("after")["value"], 3);
    new.close();
    assert_eq!(["before", "beside", "after"].map(|key| old.get(key)["value"].clone()), [1, 2, 3]);
    assert_eq!(old.put("again", json!(4))["won"], true);
}
