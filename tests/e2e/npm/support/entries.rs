//! Helpers for tests of behaviour that several entry points share.

use paxoskv_browsers::{Browser, Site, Tab};
use paxoskv_harness::processes::Cluster;
use serde_json::{Value as Json, json};

/// Its grace is longer than a test, so that a slow machine costs no tab its ordinary sessions.
#[track_caller]
pub(crate) fn native_cluster(site: &Site) -> Cluster {
    Cluster::up(&["--allow-origin", &site.origin(), "--session-grace", "10m"])
}

/// The options of `join` for an observer of all three nodes.
pub(crate) fn ws_options(cluster: &Cluster) -> Json {
    json!({ "ws": ([1, 2, 3].map(|seat| format!("ws://{}", cluster.address(seat)))) })
}

#[track_caller]
pub(crate) fn ws_tabs<const N: usize>(browser: &Browser, site: &Site, cluster: &Cluster) -> [Tab; N] {
    let mut options = ws_options(cluster);
    options["sessionGrace"] = json!(600_000);
    std::array::from_fn(|_| {
        let tab = browser.open(&site.ws_url());
        tab.join(cluster.name(), options.clone());
        tab
    })
}

/// Evaluates each expression in turn, and compares its result, or the code of its error.
#[track_caller]
pub(crate) fn expect(tab: &Tab, steps: &[(&str, Json)]) {
    for (expression, expected) in steps {
        let body = format!(
            "try {{ return await ({expression}) }} catch (error) {{ return error.code ?? `${{error}}` }}"
        );
        assert_eq!(&tab.run(&body), expected, "{expression}");
    }
}
