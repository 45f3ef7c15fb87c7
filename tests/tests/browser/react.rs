//! The hooks for React, in a page that a bundler has made.

use paxoskv_browsers::{Browser, Kind, Site, in_all_browsers};
use serde_json::json;

in_all_browsers!(one_tab_leads_and_all_see_it);

fn one_tab_leads_and_all_see_it(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let first = browser.open(&site.react_url());
    first.shows("#leader", "This tab leads");
    let second = browser.open(&site.react_url());
    second.shows("#leader", "tab-");
    second.shows("#theme", "There is no theme");
    second.click("button");
    for tab in [&first, &second] {
        tab.shows("#theme", "The theme is dark");
    }
    first.click("button + button");
    second.shows("#theme", "The theme is light");
    // StrictMode mounts each component twice. Had a tab joined twice as well, there would be no seat left.
    let third = browser.tab(&site);
    third.join("leader", json!({}));
    third.gets_a_seat();
    first.close();
    second.shows("#leader", "This tab leads");
}
