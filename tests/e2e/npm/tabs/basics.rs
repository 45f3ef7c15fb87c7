//! Tabs of one browser form a cluster, with a server for files alone.

use paxoskv_browsers::{Browser, Kind, Site, THROTTLED, Tab, in_both_browsers, in_webkit};
use paxoskv_harness::guide::scripts;
use serde_json::json;
use tempfile::TempDir;

in_both_browsers!(
    a_lock_goes_to_those_who_wait_in_their_order,
    the_first_example_of_the_readme_works,
    a_fourth_tab_takes_a_seat_that_becomes_free,
    a_token_is_refreshed_by_one_tab,
    hidden_tabs_answer_and_keep_their_locks,
    one_tab_is_enough,
    seats_follow_the_size,
    a_page_that_says_another_size_finds_what_there_was,
    tabs_may_keep_their_votes_in_memory,
    tabs_that_are_reloaded_take_seats_again,
    three_tabs_agree,
    values_outlive_all_tabs,
    values_outlive_the_browser,
    a_tab_that_navigates_away_has_left,
);

in_webkit!(
    a_lock_goes_to_those_who_wait_in_their_order,
    the_first_example_of_the_readme_works,
    a_fourth_tab_takes_a_seat_that_becomes_free,
    a_token_is_refreshed_by_one_tab,
    hidden_tabs_answer_and_keep_their_locks,
    one_tab_is_enough,
    seats_follow_the_size,
    a_page_that_says_another_size_finds_what_there_was,
    tabs_may_keep_their_votes_in_memory,
    tabs_that_are_reloaded_take_seats_again,
    three_tabs_agree,
    values_outlive_all_tabs,
    a_tab_that_navigates_away_has_left,
);

/// Tabs that have joined, each with three seats in its status.
#[track_caller]
pub(crate) fn cluster<const N: usize>(browser: &Browser, site: &Site) -> [Tab; N] {
    let tabs = browser.tabs::<N>(site);
    for tab in &tabs {
        tab.join("demo", json!({}));
    }
    for tab in tabs.iter().take(3) {
        tab.up(3);
    }
    tabs
}

fn three_tabs_agree(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let tabs = cluster::<3>(&browser, &site);
    let mut seats: Vec<_> = tabs.iter().map(Tab::seat).collect();
    seats.sort_unstable();
    assert_eq!(seats, [Some(1), Some(2), Some(3)]);

    let watch = tabs[2].start("return until(cluster.watch('leader'), (state) => !state.vacant)");
    let first = tabs[0].put("leader", json!({ "name": "anna", "n": [1, 2.5, null] }));
    assert_eq!((&first["won"], &first["generation"]), (&json!(true), &json!(0)));
    for tab in &tabs {
        let later = tab.put("leader", json!("bert"));
        assert_eq!((&later["won"], &later["value"]), (&json!(false), &first["value"]));
        assert_eq!(tab.get("leader")["value"], first["value"]);
        assert_eq!(tab.get("nobody"), json!(null));
    }
    let seen = watch.end();
    assert_eq!((&seen["vacant"], &seen["value"]), (&json!(false), &first["value"]));

    // All at once, for the same fifty keys.
    let race = |n: usize| {
        let keys = "Array.from({ length: 50 }, (_, n) => `race-${n}`)";
        tabs[n].start(&format!("return Promise.all({keys}.map((key) => cluster.put(key, {n})))"))
    };
    let [one, two, three] = [race(0), race(1), race(2)].map(|call| call.end());
    for n in 0..50 {
        let chosen = [&one[n], &two[n], &three[n]];
        assert!(chosen.iter().all(|put| put["value"] == chosen[0]["value"]), "{chosen:?}");
        assert_eq!(chosen.iter().filter(|put| put["won"] == true).count(), 1, "{chosen:?}");
    }
}

fn one_tab_is_enough(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let [one, two, three] = browser.tabs::<3>(&site);
    one.join("demo", json!({}));
    assert_eq!(one.put("key", json!("value"))["won"], true);
    assert_eq!(one.run("return cluster.lock('door', (held) => held.fencingToken)"), 1);
    one.up(3);
    // Each tab that comes gets a seat of its own, and nobody waits for that.
    for (tab, seat) in [(&two, 2), (&three, 3)] {
        let puts =
            one.start("for (let n = 0; n < 50; n++) await cluster.put(`key-${n}`, n, { timeout: 20000 })");
        tab.join("demo", json!({}));
        tab.sits(seat);
        assert_eq!(tab.get("key")["value"], "value");
        puts.end();
        tab.up(3);
    }
    // They leave, and the last one goes on alone; so does one that comes later.
    two.close();
    one.close();
    assert_eq!(three.put("key", json!("other"))["value"], "value");
    assert_eq!(three.run("return cluster.lock('door', (held) => held.fencingToken > 1)"), true);
    three.reload();
    three.join("demo", json!({}));
    assert_eq!(three.get("key")["value"], "value");
}

fn a_fourth_tab_takes_a_seat_that_becomes_free(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let [one, two, three, fourth] = cluster::<4>(&browser, &site);
    assert_eq!(fourth.seat(), None);
    assert_eq!(fourth.put("before", json!(1))["won"], true);
    // The observer still owns its keys when it gets a seat.
    fourth.run("await cluster.put('mine', 'fourth', { session: cluster.session })");
    let seat = two.seat().unwrap();
    two.close();
    fourth.sits(seat);
    fourth.up(3);
    for tab in [&one, &three, &fourth] {
        assert_eq!(tab.get("before")["value"], 1);
        assert_eq!(tab.get("mine")["value"], "fourth");
    }
    assert_eq!(fourth.put("after", json!(2))["won"], true);
    // It votes, too: when one of the others leaves, there still is a quorum.
    one.close();
    assert_eq!(three.put("with two", json!(3))["won"], true);
    assert_eq!(fourth.get("with two")["value"], 3);
}

/// Runs the recipe from the manual.
fn a_token_is_refreshed_by_one_tab(kind: Kind) {
    let browser = Browser::start(kind);
    let code = scripts(include_str!("../../../../docs/recipes/tabs.md"), "Refresh an access token")[0];
    for module in ["paxoskv.js", "lite.js"] {
        let site = Site::new();
        let tabs = browser.tabs::<4>(&site);
        for tab in &tabs {
            tab.run_with(
                "const code = given.code.replace('\"paxoskv\"', `\"${location.origin}/pkg/${given.module}\"`);
                 const module = URL.createObjectURL(new Blob([code], { type: 'text/javascript' }));
                 ({ token: window.token } = await import(module));",
                json!({ "module": module, "code": code }),
            );
        }
        let fetched = |tab: &Tab| {
            let fetched = tab.run("return performance.getEntriesByType('resource').map(({ name }) => name)");
            fetched.as_array().unwrap().iter().any(|name| name.as_str().unwrap().ends_with("/token"))
        };
        for tab in tabs.iter().chain(&tabs) {
            assert_eq!(tab.run("return token()"), "of the server");
        }
        let (mut keeps, others): (Vec<Tab>, Vec<Tab>) = tabs.into_iter().partition(fetched);
        assert_eq!((keeps.len(), others.len()), (1, 3));
        keeps.remove(0).close();
        for tab in &others {
            assert_eq!(tab.run("return token()"), "of the server");
        }
        assert_eq!(others.iter().filter(|tab| fetched(tab)).count(), 1);
    }
}

/// The example imports `paxoskv/lite`, and must run unchanged with the full build.
fn the_first_example_of_the_readme_works(kind: Kind) {
    let browser = Browser::start(kind);
    let code = scripts(include_str!("../../../../README.md"), "Browser tabs")[0];
    for module in ["paxoskv.js", "lite.js"] {
        let site = Site::new();
        let open = || {
            let tab = browser.tab(&site);
            tab.run_with(
                "const code = given.code.replace('\"paxoskv/lite\"', `\"${location.origin}/pkg/${given.module}\"`);
                 window.logged = new Promise((log) => (console.log = log));
                 import(URL.createObjectURL(new Blob([code], { type: 'text/javascript' })));",
                json!({ "module": module, "code": code }),
            );
            tab
        };
        let first = open();
        assert_eq!(first.run("return logged"), "I lead");
        assert_eq!(open().run("return logged"), "anna leads");
    }
}

/// Defines `turns`, which runs a request on a list that all tabs share. In `localStorage`, a tab may see old values.
const OPEN_TURNS: &str = "
    const opening = indexedDB.open('turns');
    opening.onupgradeneeded = () => opening.result.createObjectStore('turns', { autoIncrement: true });
    await new Promise((opened) => (opening.onsuccess = opened));
    window.turns = (ask) => new Promise((done) => {
        const transaction = opening.result.transaction('turns', 'readwrite');
        const request = ask(transaction.objectStore('turns'));
        transaction.oncomplete = () => done(request.result);
    })";

fn a_lock_goes_to_those_who_wait_in_their_order(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let tabs = browser.tabs::<6>(&site);
    for tab in &tabs {
        tab.join("demo", json!({}));
        tab.run(OPEN_TURNS);
    }
    let hold = "await new Promise((got) => cluster.lock('door', () => (got(), new Promise((end) => (window.end = end)))))";
    tabs[0].run(hold);
    let take = "await cluster.lock('door', () => turns((store) => store.add(given)))";
    let calls: Vec<_> = (1..6)
        .map(|n| {
            let call = tabs[n].start(&take.replace("given", &n.to_string()));
            tabs[0].run_with(crate::tabs::queue::PENDING, json!(n));
            call
        })
        .collect();
    tabs[0].run("end()");
    calls.into_iter().for_each(|call| drop(call.end()));
    assert_eq!(tabs[0].run("return turns((store) => store.getAll())"), json!([1, 2, 3, 4, 5]));
}

fn tabs_may_keep_their_votes_in_memory(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let tabs = browser.tabs::<4>(&site);
    for tab in &tabs {
        tab.join("demo", json!({ "memory": true }));
    }
    tabs[2].up(3);
    // Many calls at once share batches, and each one is answered.
    tabs[0].run("await Promise.all(Array.from({ length: 200 }, (_, n) => cluster.put(n, n)))");
    for n in [0, 99, 199] {
        assert_eq!(tabs[1].run(&format!("return (await cluster.get({n})).value")), n);
    }
    assert_eq!(tabs[2].put("again", json!(1))["won"], true);

    // What a closed tab remembered is lost, and its seat gets another store.
    let [one, two, three, fourth] = tabs;
    let seat = two.seat().unwrap();
    let lost = two.run("return (await cluster.status()).seats[cluster.seat - 1].store");
    two.close();
    fourth.sits(seat);
    // A node that has not heard of the roster yet takes its seat for its own. Only when its store votes may the next one be lost.
    fourth.run_with(
        "await until(cluster.statuses(), ({ seats }) =>
             seats.some(({ state, store }) => state === 'self' && store && store !== given))",
        lost,
    );
    fourth.up(3);
    let seat = one.seat().unwrap();
    one.close();
    assert_eq!(fourth.put("again", json!(2))["won"], false);
    assert_eq!(three.put("with two", json!(3))["won"], true);
    // No tab waits for this seat, so it is emptied by hand.
    three.run(&format!("await cluster.replace({seat})"));
    let status = three.run("return cluster.status()");
    assert_eq!(status["seats"][usize::try_from(seat).unwrap() - 1]["state"], "empty", "{status}");
}

/// Tabs have the seats that there are, whatever the page says of their number.
fn seats_follow_the_size(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let tabs = browser.tabs::<2>(&site);
    let [one, two] = &tabs;
    tabs.iter().for_each(|tab| tab.join("demo", json!({ "clusterSize": 1 })));
    assert_eq!(one.put("key", json!("value"))["won"], true);
    for (tab, size) in [(two, 3), (one, 5), (two, 7)] {
        tab.run(&format!("await cluster.resize({size})"));
        tabs.iter().for_each(|tab| tab.up(size));
    }
    tabs.iter().for_each(Tab::reload);
    tabs.iter().for_each(|tab| tab.join("demo", json!({ "clusterSize": 1 })));
    tabs.iter().for_each(|tab| tab.up(7));
    assert_eq!(two.get("key")["value"], "value");
    // Seats that are gone come back with new stores.
    two.run("await cluster.resize(3)");
    tabs.iter().for_each(|tab| tab.up(3));
    one.run("await cluster.resize(5)");
    tabs.iter().for_each(|tab| tab.up(5));
    // A seat's Web Lock is released when its node has exited.
    two.run(
        "const exits = [2, 3, 4, 5].map((seat) => navigator.locks.request(`paxoskv/demo/seat/${seat}`, () => {}));
         await cluster.resize(1);
         await Promise.all(exits)",
    );
    // One of them has a seat. The other one has lost all that it had, and is there all the same.
    for tab in &tabs {
        tab.run("await until(cluster.statuses(), ({ clusterSize, quorum }) => quorum && clusterSize === 1)");
        assert_eq!(tab.run("return Promise.race([cluster.closed, cluster.get('key')])")["value"], "value");
    }
    let [one, two] = tabs;
    let (leaves, stays) = if one.seat().is_some() { (one, two) } else { (two, one) };
    assert_eq!((leaves.seat(), stays.seat()), (Some(1), None));
    leaves.close();
    assert_eq!(stays.put("alone", json!(1))["won"], true);
}

/// The stores of the other seats are new, and would be a quorum of that size.
fn a_page_that_says_another_size_finds_what_there_was(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let first = browser.tab(&site);
    first.join("demo", json!({ "clusterSize": 1 }));
    assert_eq!(first.put("key", json!("value"))["won"], true);
    first.close();
    let tabs = browser.tabs::<3>(&site);
    for tab in &tabs {
        tab.join("demo", json!({}));
    }
    // Longer than a cluster takes to begin.
    tabs[0].run("await new Promise((later) => setTimeout(later, 2000))");
    for tab in &tabs {
        assert_eq!(tab.put("key", json!("another"))["value"], "value");
        assert_eq!(tab.run("return cluster.status()")["clusterSize"], 1);
    }
    let [one, two, three] = tabs;
    // The others wait for seats that there are not yet.
    let (holds, stays) = if one.seat().is_some() { (one, two) } else { (two, one) };
    holds.close();
    assert_eq!(stays.put("another", json!(1))["won"], true);
    three.run("await cluster.resize(3)");
    [&stays, &three].into_iter().for_each(|tab| tab.up(3));
}

fn values_outlive_all_tabs(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let tabs = cluster::<3>(&browser, &site);
    for n in 0..20 {
        assert_eq!(tabs[n % 3].put(&format!("key-{n}"), json!(n))["won"], true);
    }
    tabs.into_iter().for_each(Tab::close);
    let tabs = cluster::<3>(&browser, &site);
    for n in 0..20 {
        assert_eq!(tabs[n % 3].get(&format!("key-{n}"))["value"], n);
        assert_eq!(tabs[n % 3].put(&format!("key-{n}"), json!("other"))["won"], false);
    }
}

fn values_outlive_the_browser(kind: Kind) {
    let (site, profile) = (Site::bundled(), TempDir::new().unwrap());
    let browser = Browser::in_profile(kind, profile.path());
    let tabs = cluster::<3>(&browser, &site);
    assert_eq!(tabs[0].put("key", json!("value"))["won"], true);
    drop(tabs);
    browser.quit();
    let browser = Browser::in_profile(kind, profile.path());
    let tabs = cluster::<3>(&browser, &site);
    assert_eq!(tabs[2].get("key")["value"], "value");
}

fn tabs_that_are_reloaded_take_seats_again(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    // Before there is a quorum, with a put that waits for one.
    let [one, two, three, fourth] = browser.tabs::<4>(&site);
    one.join("demo", json!({}));
    one.start("return cluster.put('early', 1)");
    one.reload();
    for tab in [&one, &two, &three, &fourth] {
        tab.join("demo", json!({}));
    }
    for tab in [&one, &two, &three] {
        tab.up(3);
    }
    assert_eq!(one.put("key", json!("value"))["won"], true);
    // An observer waits while the holder of a seat is reloaded: one of the two gets the seat, the other none.
    for tab in [&fourth, &one, &two, &three] {
        tab.run("await cluster.put('ephemeral', 1, { session: cluster.session })");
        let vacant = two.start("return until(cluster.watch('ephemeral'), (state) => state.vacant)");
        tab.reload();
        tab.join("demo", json!({}));
        if !std::ptr::eq(tab, &two) {
            vacant.end();
        }
        assert_eq!(tab.get("key")["value"], "value");
        tab.run("await until(cluster.watch('ephemeral'), (state) => state.vacant)");
    }
    let mut seats: Vec<_> = [&one, &two, &three, &fourth].map(Tab::seat).into();
    seats.sort_unstable();
    assert_eq!(seats, [None, Some(1), Some(2), Some(3)]);
}

fn a_tab_that_navigates_away_has_left(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let [one, two, three] = cluster::<3>(&browser, &site);
    three.run("await cluster.put('here', 3, { session: cluster.session })");
    let vacant = one.start("return until(cluster.watch('here'), (state) => state.vacant)");
    three.run("window.same = true");
    three.go("about:blank");
    assert_eq!(vacant.end()["generation"], 1);
    two.up(3);
    assert_eq!(one.put("without three", json!(1))["won"], true);
    three.back();
    // Whether or not the browser has kept the page, it has left the cluster, and can join again.
    if three.run("return window.same").is_boolean() {
        assert_eq!(three.throws("await cluster.get('without three')").code.as_deref(), Some("Closed"));
    }
    three.join("demo", json!({}));
    three.up(3);
    assert_eq!(three.get("without three")["value"], 1);
}

fn hidden_tabs_answer_and_keep_their_locks(kind: Kind) {
    let arguments: &[&str] = if kind == Kind::Chromium { &[THROTTLED] } else { &[] };
    let browser = Browser::with(kind, arguments);
    let site = Site::bundled();
    let [one, two, three] = browser.tabs::<3>(&site);
    for tab in [&one, &two, &three] {
        // Times that are short enough to wait for.
        tab.join("demo", json!({ "suspendAfter": 4000, "sessionGrace": 5000 }));
    }
    two.up(3);
    let lock = one.start(
        "return cluster.lock('door', async (held) => {
             await cluster.get('please', { wait: true });
             const { visibilityState } = document;
             await cluster.put('reply', { visibilityState, held: !held.signal.aborted });
             await cluster.get('thanks', { wait: true });
             return held.fencingToken;
         })",
    );
    three.start(
        "await cluster.get('please', { wait: true }); await cluster.put('third', document.visibilityState)",
    );
    // This is longer than a session may be without a quorum. There is no event for something that must not happen.
    two.run("await new Promise((done) => setTimeout(done, 8000))");
    let reply = two.run(
        "await cluster.put('please', 1);
         return [await cluster.get('reply', { wait: true }), await cluster.get('third', { wait: true })]",
    );
    assert_eq!(reply[0]["value"], json!({ "visibilityState": "hidden", "held": true }));
    assert_eq!(reply[1]["value"], "hidden");
    // The same with all tabs hidden.
    two.start("await new Promise((done) => setTimeout(done, 6000)); await cluster.put('thanks', 1)");
    browser.hide_all();
    let [still] = browser.tabs::<1>(&site);
    still.join("demo", json!({ "suspendAfter": 4000, "sessionGrace": 5000 }));
    still.run("await cluster.get('thanks', { wait: true })");
    assert_eq!(lock.end(), 1);
}
