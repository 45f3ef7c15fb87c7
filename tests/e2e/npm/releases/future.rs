//! Today's tabs meet the package of an imagined future release, which is derived from today's.

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_all_browsers};
use serde_json::json;

use super::versions::joined;

in_all_browsers!(a_release_that_speaks_no_version_of_today_takes_over);

/// It also has a newer version of the browser's database. The fourth of the older tabs has no seat, and no store.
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
