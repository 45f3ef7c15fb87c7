//! Mutable keys on a node's page.

use paxoskv_browsers::{Browser, Kind, in_both_browsers};
use paxoskv_tests::processes::Cluster;

in_both_browsers!(the_page_swaps_sets_and_erases);

fn the_page_swaps_sets_and_erases(kind: Kind) {
    let (browser, cluster) = (Browser::start(kind), Cluster::up(&[]));
    let tab = browser.open(&format!("http://{}/", cluster.address(1)));
    tab.shows("#quorum", "3 of 3 seats are up");
    let submit = |button, value, result| {
        tab.fill("#value", value);
        tab.click(button);
        tab.shows("#result", result);
    };
    tab.fill("#key", "k");
    tab.click("#mutable");
    submit("#swap", "a", "A swap needs a version");
    submit("#put", "a", "Put: k is a, version 0.0");
    submit("#swap", "b", "Swapped: k is b, version 0.1");
    tab.fill("#version", "0.0");
    submit("#swap", "c", "Not changed: the current value is b, version 0.1");
    submit("#set", "d", "Set: k is d, version 0.2");
    tab.shows("#keys tr td:nth-child(4)", "0.2");
    tab.click("#keys button");
    tab.shows("#result", "k is erased");
}
