//! The page, used by mouse and keyboard, in several tabs.

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_both_browsers, in_webkit};
use serde_json::json;

in_both_browsers!(
    a_lock_and_an_office_pass_from_tab_to_tab,
    keys_are_put_read_erased_and_watched,
    keys_are_swapped_and_a_lock_has_a_ttl,
    values_are_shown_as_they_are,
    keys_that_are_bound_to_a_tab_are_vacant_when_it_leaves,
    no_page_scrolls_sideways,
    puts_are_timed,
    seats_are_shown_with_their_tabs,
    errors_are_shown_with_advice,
    a_page_that_comes_back_joins_again,
    seats_are_changed,
);

in_webkit!(
    seats_are_shown_with_their_tabs,
    keys_are_put_read_erased_and_watched,
    keys_that_are_bound_to_a_tab_are_vacant_when_it_leaves,
    no_page_scrolls_sideways,
    errors_are_shown_with_advice,
    a_page_that_comes_back_joins_again,
    seats_are_changed,
);

/// The page in tabs that all have seats.
#[track_caller]
fn pages<const N: usize>(browser: &Browser, site: &Site) -> [Tab; N] {
    let tabs: [Tab; N] = std::array::from_fn(|_| browser.open(&site.page_url("by-hand")));
    for tab in &tabs {
        tab.shows("#quorum-text", "quorum: 3 of 3");
    }
    tabs
}

#[track_caller]
pub(crate) fn put(tab: &Tab, key: &str, value: &str) {
    tab.fill("#key", key);
    tab.fill("#value", value);
    tab.click("#put");
}

/// Opens a folded panel by mouse. The driver cannot use the controls of a closed one.
#[track_caller]
pub(crate) fn unfold(tab: &Tab, panel: &str) {
    tab.click(&format!("{panel}:not([open]) > summary"));
    tab.shows(&format!("{panel}[open]"), "");
}

/// Opens all folded panels, for checks of the whole page.
#[track_caller]
pub(crate) fn unfold_all(tab: &Tab) {
    tab.run("for (const fold of document.querySelectorAll('.fold')) fold.open = true");
}

/// The row of a text key, and one of its cells.
pub(crate) fn cell(key: &str, cell: &str) -> String {
    format!("#keys-body tr[data-key='\"{key}\"'] {cell}")
}

fn keys_are_put_read_erased_and_watched(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let [one, two, three] = pages::<3>(&browser, &site);
    for (n, tab) in [&one, &two, &three].into_iter().enumerate() {
        tab.shows("#advice", "All seats are taken");
        assert_eq!(tab.run("return document.querySelectorAll('#seats [data-state=connected]').length"), 2);
        assert_eq!(tab.run("return document.querySelectorAll('#seats [data-state=self]').length"), 1, "{n}");
    }
    assert_eq!(three.run("return document.querySelectorAll('.fold[open]').length"), 0);
    unfold(&three, "#watch-panel");
    three.fill("#watch-key", "leader");
    three.click("#watch-start");
    // By keyboard alone.
    one.click("#key");
    one.fill("#key", "leader");
    one.fill("#value", "anna");
    one.click("#erasable");
    one.click("#value");
    one.press("\u{e007}");
    one.shows("#result", "Won: anna, generation 0");
    one.shows(&cell("leader", ".lease"), "until erased");
    two.shows(&cell("leader", ".shown"), "anna");
    put(&two, "leader", r#"{"name":"bert"}"#);
    two.shows("#result", "Already set: anna, generation 0");
    two.click("#get");
    two.shows("#result", "Found: anna, generation 0");
    two.click("#erase");
    two.shows("#result", "leader is erased");
    one.shows(&cell("leader", ".shown"), "vacant");
    two.click("#put");
    two.shows("#result", "Won: {\"name\": \"bert\"}, generation 1");
    one.shows(&cell("leader", ".number"), "1");
    three.shows("#watch-states li", "1");
    three.shows("#timeline li[data-kind=key]", "");
    // A row's button unfolds the panel.
    one.run_with("document.querySelector(given).click()", json!(cell("leader", "[data-action=watch]")));
    one.shows("#watch-panel[open] #watch-states li", "1");
    // Only the keys with a prefix.
    put(&two, "other", "7");
    two.shows("#result", "Won: 7");
    one.shows("#keys-count", "2 keys");
    one.fill("#prefix", "lea");
    one.shows("#keys-count", "1 key");
}

fn values_are_shown_as_they_are(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let tab = browser.open(&site.page_url("by-hand"));
    tab.shows("#quorum-text", "quorum: 3 of 3");
    put(&tab, "large", "9007199254740993");
    tab.shows("#result", "Won: 9007199254740993n,");
    put(&tab, "empty", "");
    tab.shows("#result", "Won: \"\",");
    // A long text can be scrolled by keyboard.
    put(&tab, "long", &"so much text ".repeat(30));
    tab.shows("#result", "Won: so much");
    tab.click("#get");
    tab.shows("#result", "Found: so much");
    let reached = tab.run(
        "const result = document.querySelector('#result');
         return result.scrollHeight <= result.clientHeight || result.tabIndex === 0",
    );
    assert_eq!(reached, true);
}

/// A tab can have several, and takes over those of a tab that is gone.
fn seats_are_shown_with_their_tabs(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let how = |tab: &Tab, seat: u8, text: &str| tab.shows(&format!("#seats [data-seat='{seat}'] .how"), text);
    let one = browser.open(&site.page_url("by-hand"));
    one.shows("#own-seats", "This tab has seats 1, 2 and 3.");
    (1..=3).for_each(|seat| how(&one, seat, "this tab"));
    let two = browser.open(&site.page_url("by-hand"));
    two.shows("#own-seats", "This tab has seat 2.");
    one.shows("#own-seats", "This tab has seats 1 and 3.");
    how(&one, 2, "connected");
    how(&two, 3, "connected");
    two.shows("#seats [data-seat='3'] .name", "another tab");
    one.close();
    two.shows("#own-seats", "This tab has seats 1, 2 and 3.");
    let log = two.run("return document.querySelector('#timeline').textContent");
    assert!(log.as_str().unwrap().contains("This tab took over seat 3"), "{log}");
}

fn seats_are_changed(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let [one, two, three] = pages::<3>(&browser, &site);
    // While seats go from tab to tab, too few are up for more of them.
    for tab in [&one, &two, &three] {
        tab.run(
            "const own = document.querySelector('#own-seats');
             while (!/^This tab has seat \\d\\.$/.test(own.textContent)) await new Promise((later) => setTimeout(later, 30))",
        );
    }
    one.click("#change-seats summary");
    one.fill("#resize-to", "5");
    one.click("#resize-form button");
    for tab in [&one, &two] {
        tab.shows("#quorum-text", "quorum: 5 of 5");
    }
    one.shows("#change-outcome", "Done");
    one.fill("#resize-to", "11");
    one.click("#resize-form button");
    one.shows("#change-outcome", "cannot resize to 11 seats: 6 of the existing seats");
    one.shows("#problems .why", "cannot resize to 11 seats: 6 of the existing seats");
    // A tab takes the seat again, with a new store. That may be over before the driver looks.
    two.run(
        "const text = document.querySelector('#quorum-text');
         window.wasEmpty = new Promise((seen) => {
             const look = () => text.textContent.startsWith('quorum: 4 of 5') && seen();
             new MutationObserver(look).observe(text, { childList: true, characterData: true, subtree: true });
         })",
    );
    one.run("document.querySelector('#replace-seat').value = '5'");
    one.click("#replace-form button");
    one.shows("#change-outcome", "Done");
    two.run("await wasEmpty");
    two.shows("#quorum-text", "quorum: 5 of 5");
}

fn keys_that_are_bound_to_a_tab_are_vacant_when_it_leaves(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let [one, two, _three] = pages::<3>(&browser, &site);
    let owner = browser.open(&site.page_url("by-hand"));
    owner.shows("#quorum-text", "quorum: 3 of 3");
    owner.click("#bound");
    put(&owner, "mine", "here");
    owner.shows("#result", "Won: here");
    owner.shows(&cell("mine", ".lease"), "with this tab");
    one.shows(&cell("mine", ".shown"), "here");
    // It has no seat, but a name.
    two.shows("#gallery", "Without a seat: ");
    owner.close();
    one.shows(&cell("mine", ".shown"), "vacant");
    two.run(
        "while (document.querySelector('#gallery').textContent) await new Promise((d) => setTimeout(d, 30))",
    );
    put(&two, "mine", "again");
    two.shows("#result", "Won: again, generation 1");
}

fn no_page_scrolls_sideways(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let tab = browser.open(&site.page_url("by-hand"));
    let overhang = "
        const frame = document.createElement('iframe');
        frame.style.width = `${given.width}px`;
        frame.src = `${location.pathname}?cluster=${given.cluster}`;
        document.body.append(frame);
        await new Promise((loaded) => (frame.onload = loaded));
        const { documentElement: page } = frame.contentDocument;
        const joined = () => frame.contentDocument.querySelector('#me-is').hidden === false
            || frame.contentDocument.querySelector('#cluster-name').textContent === given.cluster;
        while (!joined()) await new Promise((later) => setTimeout(later, 30));
        for (const fold of page.querySelectorAll('.fold')) fold.open = true;
        const overhang = page.scrollWidth - page.clientWidth;
        frame.remove();
        return overhang";
    for width in [360, 560, 561, 900, 1280] {
        for cluster in ["demo".to_owned(), "w".repeat(100)] {
            let given = json!({ "width": width, "cluster": cluster });
            assert_eq!(tab.run_with(overhang, given), 0, "{width} px, {cluster}");
        }
    }
}

fn a_lock_and_an_office_pass_from_tab_to_tab(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let [one, two, three] = pages::<3>(&browser, &site);
    for tab in [&one, &two, &three] {
        unfold(tab, "#locks-panel");
    }
    one.click("#lock-acquire");
    one.shows("#lock-state", "This tab holds printer");
    one.shows("#lock-token", "1");
    two.click("#lock-acquire");
    two.shows("#lock-state", "Waiting for printer");
    three.click("#lock-acquire");
    three.shows("#lock-state", "Waiting for printer");
    three.click("#lock-release");
    three.shows("#lock-state", "Stopped waiting");
    one.click("#lock-release");
    one.shows("#lock-state", "printer is released");
    two.shows("#lock-state", "This tab holds printer");
    let token =
        |tab: &Tab| tab.run("return Number(document.querySelector('#lock-token').textContent)").as_u64();
    let second = token(&two);
    assert!(second > Some(1), "{second:?}");

    // The tab's name is only a placeholder. As a value it would come back while the user types.
    assert_eq!(three.run("return document.querySelector('#election-value').value"), "");
    three.fill("#election-value", "clara");
    three.click("#election-campaign");
    three.shows("#election-state", "This tab is the leader, token 0");
    one.shows("#election-leader", "clara · 0");
    one.fill("#election-value", "anna");
    one.click("#election-campaign");
    one.shows("#election-state", "Campaigning for chair");
    // The holders of the lock and of the office crash, without a goodbye.
    two.crash();
    three.crash();
    let four = browser.open(&site.page_url("by-hand"));
    one.shows("#election-state", "This tab is the leader, token 1");
    four.shows("#election-leader", "anna · 1");
    unfold(&four, "#locks-panel");
    four.click("#lock-acquire");
    four.shows("#lock-state", "This tab holds printer");
    assert!(token(&four) > second);
}

fn puts_are_timed(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let [one, _two, _three] = pages::<3>(&browser, &site);
    unfold(&one, "#latency-panel");
    one.click("#put-100");
    one.run("while (!/\\d/.test(document.querySelector('#latency-p50').textContent)) await new Promise((d) => setTimeout(d, 30))");
    assert!(
        one.run("return document.querySelector('#latency-plot').childElementCount > 0").as_bool().unwrap()
    );
}

fn errors_are_shown_with_advice(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    // A tab that holds one seat alone waits with a put, which can be given up.
    let alone = browser.open(&format!("{}&seat=1", site.page_url("alone")));
    alone.shows("#quorum-text", "no quorum: 1 of 3");
    alone.shows("#advice", "Open this page in 1 more tab");
    put(&alone, "k", "v");
    alone.shows("#result", "Put is waiting for a quorum");
    alone.click("#give-up");
    alone.shows("#result", "Cancelled");
    put(&alone, "", "v");
    alone.shows("#result", "Enter a key");
    // A seat that does not exist.
    let wrong = browser.open(&format!("{}&seat=9", site.page_url("alone")));
    wrong.shows("#quorum-text", "not in the cluster");
    wrong.shows("#problems-panel[open] li[data-code=InvalidArgument] .why", "");
    // Another size than the other tabs' cluster.
    let other = browser.open(&format!("{}&size=5&seat=2", site.page_url("alone")));
    other.shows("#problems li[data-code=Refused] .what", "Refused");
}

/// Only Chromium can be told to force its colours.
#[test]
fn a_button_that_is_disabled_looks_so_in_forced_colours() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::new());
    let tab = browser.open(&site.page_url("by-hand"));
    let forced = json!({ "features": [{ "name": "forced-colors", "value": "active" }] });
    tab.devtools("Emulation.setEmulatedMedia", forced);
    tab.shows("#own-seats", "This tab has seats");
    let colours = tab.run(
        "return ['[aria-disabled=true]', ':not([aria-disabled=true])'].map((which) =>
            getComputedStyle(document.querySelector(`button${which}`)).color)",
    );
    assert_ne!(colours[0], colours[1]);
}

fn a_page_that_comes_back_joins_again(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let [one, two, three] = pages::<3>(&browser, &site);
    three.click("#bound");
    put(&three, "mine", "here");
    three.shows("#result", "Won");
    one.shows(&cell("mine", ".shown"), "here");
    three.go("about:blank");
    one.shows(&cell("mine", ".shown"), "vacant");
    three.back();
    three.shows("#quorum-text", "quorum: 3 of 3");
    put(&two, "mine", "two");
    three.shows(&cell("mine", ".shown"), "two");
    assert_eq!(three.run("return document.body.dataset.state"), json!("joined"));
}

fn keys_are_swapped_and_a_lock_has_a_ttl(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let [tab] = pages::<1>(&browser, &site);
    unfold(&tab, "#watch-panel");
    tab.click("#watch-start");
    tab.click("#mutable");
    put(&tab, "hello", "anna");
    tab.shows("#result", "Won: anna, version 0.0");
    tab.fill("#value", "bert");
    tab.click("#set");
    tab.shows("#result", "Set: bert, version 0.1");
    tab.shows(&cell("hello", ".number"), "0.1");
    tab.shows("#watch-states li", "0.1");
    for (version, button, result) in [
        ("0.1", "#set", "Swapped: bert, version 0.2"),
        ("0.1", "#set", "Not swapped: bert, version 0.2"),
        ("0.1", "#erase", "hello is not at version 0.1"),
        ("0.2", "#erase", "hello is erased"),
    ] {
        tab.fill("#if-version", version);
        tab.click(button);
        tab.shows("#result", result);
    }
    unfold(&tab, "#locks-panel");
    tab.click("#lock-ttl");
    tab.click("#lock-acquire");
    tab.shows("#lock-state", "This tab holds printer");
    let other = browser.tab(&site);
    other.join("by-hand", json!({}));
    assert_eq!(
        other.run("return cluster.renewSession((await until(cluster.locks(), Boolean)).owner)"),
        10_000
    );
}
