//! Tabs that are busy, hang or are frozen: a busy one keeps what it holds, and none holds up the others.

use std::time::Duration;

use paxoskv_browsers::{Browser, Kind, Site, THROTTLED, Tab, in_both_browsers, in_webkit};
use serde_json::json;
use tempfile::TempDir;

in_both_browsers!(
    a_discarded_tab_has_left,
    a_browser_that_stands_still_keeps_its_locks,
    a_busy_page_keeps_its_lock,
    a_lock_is_free_when_the_browser_is_back_after_a_crash,
    a_lock_passes_on_when_its_holder_hangs,
    a_tab_that_hangs_loses_its_seats_and_nothing_else,
);

in_webkit!(
    a_busy_page_keeps_its_lock,
    a_lock_passes_on_when_its_holder_hangs,
    a_tab_that_hangs_loses_its_seats_and_nothing_else,
);

/// Takes a lock, and gives its token. Keeps it until somebody says please, and then says whether it was lost meanwhile.
const HOLD: &str = "
    return new Promise((got, failed) => {
        window.held = cluster.lock('door', async (held) => {
            got(held.fencingToken);
            await cluster.get('please', { wait: true });
            return !held.signal.aborted;
        });
        window.held.catch(failed);
    })";

/// Waits for that lock, for much less than the grace of sessions, and says whether its token is higher than the given one.
const NEXT: &str = "return cluster.lock('door', { timeout: 30_000 }, (held) => held.fencingToken > given)";

/// Collects in `blocking` the transactions that would block their databases for all tabs if the page hung now. Only
/// WebKit needs the page even after `commit`.
const TRACK_TRANSACTIONS: &str = "
    window.blocking = new Set();
    const begin = IDBDatabase.prototype.transaction;
    IDBDatabase.prototype.transaction = function (...options) {
        const transaction = begin.apply(this, options);
        const forget = () => blocking.delete(transaction);
        blocking.add(transaction);
        for (const end of ['complete', 'abort']) transaction.addEventListener(end, forget);
        if (!navigator.vendor.startsWith('Apple')) {
            const commit = transaction.commit.bind(transaction);
            transaction.commit = () => (commit(), forget());
        }
        return transaction;
    }";

/// Makes the page spin for `given` seconds once another tab asks, and no transaction is `blocking`. `done` resolves to
/// the time at which that ended.
const SPIN_ON_REQUEST: &str = "
    localStorage.setItem('state', 'busy');
    window.spin = new BroadcastChannel('spin');
    window.done = new Promise((done) => (spin.onmessage = async () => {
        while (blocking.size > 0) await new Promise((later) => setTimeout(later));
        spin.postMessage('spinning');
        for (const end = Date.now() + given * 1000; Date.now() < end; );
        localStorage.setItem('state', 'awake');
        done(Date.now());
    }))";

/// Asks for that, and waits until it has started.
const REQUEST_SPIN: &str = "
    window.spin = new BroadcastChannel('spin');
    await new Promise((spinning) => {
        spin.onmessage = spinning;
        spin.postMessage('start');
    });
    return localStorage.getItem('state')";

/// Blocks the thread of `page`, and returns once it is blocked. `other` triggers it, since the driver would wait for `page`.
#[track_caller]
pub(crate) fn make_busy(page: &Tab, other: &Tab, seconds: u32) {
    page.run(TRACK_TRANSACTIONS);
    page.run_with(SPIN_ON_REQUEST, json!(seconds));
    other.run_with(UNTIL, json!("busy"));
    assert_eq!(other.run(REQUEST_SPIN), "busy");
}

/// In another tab: waits until that page is in this state.
const UNTIL: &str = "
    while (localStorage.getItem('state') !== given) await new Promise((done) => setTimeout(done, 100))";

fn a_busy_page_keeps_its_lock(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let [one, two, three] = browser.tabs::<3>(&site);
    for tab in [&one, &two, &three] {
        tab.join("demo", json!({}));
    }
    three.up(3);
    one.run(HOLD);
    make_busy(&one, &two, 12);
    two.run_with(UNTIL, json!("awake"));
    assert_eq!(two.run("return cluster.lock('door', { ifAvailable: true }, (held) => held)"), json!(null));
    two.put("please", json!(1));
    assert_eq!(one.run("return window.held"), true);
}

/// One shows a dialog, one is busy, and one waits for its debugger. Only Chromium's driver can go on with other tabs meanwhile.
#[test]
fn pages_that_stand_still_for_a_minute_keep_their_locks() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::bundled());
    let [asking, busy, debugged, other] = browser.tabs::<4>(&site);
    let ways =
        [(&asking, "alert('wait')"), (&busy, "while (Date.now() < begun + 60_000)"), (&debugged, "debugger")];
    for (door, (tab, _)) in ways.iter().enumerate() {
        tab.join("demo", json!({}));
        tab.run(&HOLD.replace("'door'", &format!("'{door}'")));
    }
    other.join("demo", json!({}));
    other.up(3);
    debugged.devtools("Debugger.enable", json!({}));
    for (tab, way) in ways {
        tab.run(&format!(
            "window.stood = new Promise((done) => {{
                new BroadcastChannel('stop').onmessage = () => {{
                    const begun = Date.now();
                    {way};
                    done(Date.now() - begun);
                }};
            }})"
        ));
    }
    other.run("new BroadcastChannel('stop').postMessage(0)");
    std::thread::sleep(Duration::from_secs(60));
    assert_eq!(other.run("return (await cluster.query()).held.length"), 3);
    assert_eq!(other.run("return (await cluster.status()).seats.some(({ stolen }) => stolen)"), true);
    assert_eq!(other.put("please", json!(1))["won"], true);
    asking.close_dialog();
    debugged.devtools("Debugger.resume", json!({}));
    for (tab, way) in ways {
        assert_eq!(tab.run("return [(await stood) > 55_000, await held]"), json!([true, true]), "{way}");
    }
}

#[test]
fn the_page_shows_a_seat_whose_tab_hangs_and_that_it_is_taken_by_force() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::bundled());
    let how = "#seats [data-seat='1'] .how";
    // Seat 1 goes to whichever tab joins first.
    let one = browser.open(&site.page_url("by-hand"));
    one.shows(how, "this tab");
    let two = browser.open(&site.page_url("by-hand"));
    // Only a tab with a seat knows the roster. To any other tab, a silent seat looks free.
    two.shows("#seats [data-seat='1'][title^='Store'] .how", "connected");
    two.shows("#seats [data-state=self][title^='Store'] .how", "this tab");
    // With this tab the quorum survives, so the seat is taken only after its links have timed out.
    let third = browser.tab(&site);
    third.join("by-hand", json!({ "seat": [2, 3] }));
    third.gets_a_seat();
    one.run("(window.prompts = new BroadcastChannel('alert')).onmessage = () => alert('wait')");
    two.run("new BroadcastChannel('alert').postMessage(0)");
    two.shows(how, "no answer");
    two.shows(how, "this tab, by force");
    one.close_dialog();
}

fn a_discarded_tab_has_left(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let [one, two] = browser.tabs::<2>(&site);
    one.join("demo", json!({}));
    let token = one.run(HOLD);
    two.join("demo", json!({}));
    one.discard();
    assert_eq!(two.run_with(NEXT, token), true);
}

/// Its own timers fire once a minute. A policy may forbid workers that are made of blobs, or all.
#[test]
fn a_hidden_page_keeps_its_lock_whatever_its_policy_is() {
    let browser = Browser::with(Kind::Chromium, &[THROTTLED]);
    let sites = [Site::bundled(), Site::new()];
    let tabs = [(&sites[0], "'self'"), (&sites[1], "'none'")].map(|(site, workers)| {
        let [hidden, other] = browser.tabs::<2>(site);
        hidden.run_with(
            "const policy = { httpEquiv: 'Content-Security-Policy', content: `worker-src ${given}` };
             document.head.append(Object.assign(document.createElement('meta'), policy));
             window.ticks = 0;
             setInterval(() => ticks++, 100)",
            json!(workers),
        );
        hidden.join("demo", json!({}));
        hidden.run(HOLD);
        other.join("demo", json!({}));
        [hidden, other]
    });
    browser.hide_all();
    // That is longer than the grace.
    std::thread::sleep(Duration::from_secs(100));
    for [hidden, other] in &tabs {
        assert_eq!(
            other.run("return cluster.lock('door', { ifAvailable: true }, (held) => held)"),
            json!(null)
        );
        other.put("please", json!(1));
        assert_eq!(hidden.run("return [ticks < 500, await held]"), json!([true, true]));
    }
}

fn a_browser_that_stands_still_keeps_its_locks(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let [one, two] = browser.tabs::<2>(&site);
    for tab in [&one, &two] {
        tab.join("demo", json!({}));
    }
    one.run(HOLD);
    one.run(
        "let last = Date.now();
         window.longest = 0;
         setInterval(() => {
             longest = Math.max(longest, Date.now() - last);
             last = Date.now();
         }, 100)",
    );
    // Links are closed after 21 s of silence.
    browser.stop_for(Duration::from_secs(30));
    one.run("while (longest <= 25_000) await new Promise((later) => setTimeout(later, 30))");
    assert_eq!(two.run("return cluster.lock('door', { ifAvailable: true }, (held) => held)"), json!(null));
    two.put("please", json!(1));
    assert_eq!(one.run("return window.held"), true);
}

fn a_tab_that_hangs_loses_its_seats_and_nothing_else(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let [one, two] = browser.tabs::<2>(&site);
    // A tab is silent for too long after seven times that.
    let options = json!({ "peerTimeout": 300 });
    one.join("demo", options.clone());
    assert_eq!(one.put("before", json!(1))["won"], true);
    one.up(3);
    two.join("demo", options);
    make_busy(&one, &two, 25);
    assert_eq!(two.get("before")["value"], 1);
    assert_eq!(two.put("meanwhile", json!(2))["won"], true);
    assert_eq!(two.run("return localStorage.getItem('state')"), "busy");
    // Its handle goes on.
    assert_eq!(one.put("after", json!(3))["won"], true);
    assert_eq!(one.get("meanwhile")["value"], 2);
    assert_eq!(two.get("after")["value"], 3);
}

/// Only Chromium can be told to freeze one. The next holder is there already, or comes later.
#[test]
fn a_holder_that_is_frozen_learns_of_its_loss_and_its_lock_passes_on() {
    let browser = Browser::start(Kind::Chromium);
    for is_there in [true, false] {
        let site = Site::bundled();
        let [one, two] = browser.tabs::<2>(&site);
        one.join("demo", json!({}));
        one.run(
            "await new Promise((got) => {
                window.held = cluster.lock('door', ({ signal }) => new Promise((lost) => {
                    signal.onabort = () => lost((window.lostAt = Date.now()));
                    got();
                })).catch((error) => error.code);
            })",
        );
        if is_there {
            two.join("demo", json!({}));
        }
        one.freeze(true);
        if !is_there {
            two.join("demo", json!({}));
        }
        let granted = two.run(
            "return cluster.lock('door', { timeout: 30_000 }, (held) => [Date.now(), held.fencingToken])",
        );
        one.freeze(false);
        assert_eq!(
            one.run_with("return [await held, lostAt <= given]", granted[0].clone()),
            json!(["LeaseEnded", true])
        );
        assert_eq!(one.run_with(NEXT, granted[1].clone()), true);
    }
}

/// The page's requests have won, or not, and it does not know. Its own seats would have heard that it gives them up.
#[test]
fn the_requests_of_a_frozen_page_are_given_up() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::bundled());
    let [one, two] = browser.tabs::<2>(&site);
    one.join("demo", json!({}));
    one.run(
        "const doors = [...Array(20).keys()].map(String);
         await Promise.all(doors.map((door) => cluster.lock(door, () => {})));
         const loop = async (door, granted) => { for (;;) await cluster.lock(door, () => granted()).catch(() => {}); };
         await Promise.all(doors.map((door) => new Promise((granted) => setTimeout(loop, 3 * door, door, granted))))",
    );
    one.freeze(true);
    two.join("demo", json!({}));
    two.run("for (let door = 0; door < 20; door++) await cluster.lock(String(door), { timeout: 30_000 }, () => {})");
    assert_eq!(two.run("return cluster.query()"), json!({ "held": [], "pending": [] }));
}

fn a_lock_passes_on_when_its_holder_hangs(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let [one, two, three] = browser.tabs::<3>(&site);
    for tab in [&one, &two, &three] {
        tab.join(
            "demo",
            json!({ "peerTimeout": 1000, "heartbeat": 200, "suspendAfter": 3000, "sessionGrace": 4000 }),
        );
    }
    three.up(3);
    one.run(HOLD);
    make_busy(&one, &two, 30);
    let state = "return cluster.lock('door', () => localStorage.getItem('state'))";
    assert_eq!(two.run(state), "busy", "it has the lock before the holder is back");
    two.put("please", json!(1));
    assert_eq!(one.run("return window.held.catch((error) => error.code)"), "LeaseEnded");
}

fn a_lock_is_free_when_the_browser_is_back_after_a_crash(kind: Kind) {
    let (site, profile) = (Site::bundled(), TempDir::new().unwrap());
    let browser = Browser::in_profile(kind, profile.path());
    let tab = browser.tab(&site);
    tab.join("demo", json!({}));
    let token = tab.run(HOLD);
    drop(tab);
    browser.kill();
    let browser = Browser::in_profile(kind, profile.path());
    let tab = browser.tab(&site);
    tab.join("demo", json!({}));
    assert_eq!(tab.run_with(NEXT, token), true);
}

/// Only Chromium can be told to.
#[test]
fn a_frozen_tab_has_given_its_seats_up() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::bundled());
    let [one, two] = browser.tabs::<2>(&site);
    one.join("demo", json!({}));
    assert_eq!(one.put("before", json!(1))["won"], true);
    one.up(3);
    one.freeze(true);
    two.join("demo", json!({}));
    two.run("await cluster.put('meanwhile', 2, { timeout: 10_000 })");
    assert_eq!(two.run("return (await cluster.status()).seats.some(({ stolen }) => stolen)"), false);
    one.freeze(false);
    assert_eq!(one.put("after", json!(3))["won"], true);
    assert_eq!(one.get("meanwhile")["value"], 2);
}

/// The dialog's tab has two of the three seats. Its links would time out only after 21 s.
#[test]
fn a_dialog_in_one_of_two_tabs_stalls_puts_for_a_few_pings() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::bundled());
    let [one, two] = browser.tabs::<2>(&site);
    one.join("demo", json!({}));
    one.up(3);
    two.join("demo", json!({}));
    two.gets_a_seat();
    two.up(3);
    // A second tab that had to ask twice has got two seats.
    let own = "return (await cluster.status()).seats.filter(({ state }) => state === 'self').length";
    let (one, two) = if two.run(own) == 1 { (one, two) } else { (two, one) };
    one.run(HOLD);
    one.run(
        "(window.prompts = new BroadcastChannel('alert')).onmessage = () => alert(prompts.postMessage(0))",
    );
    let stall = two.run(
        "const [prompts, pings] = ['alert', 'paxoskv/demo/pings'].map((name) => new BroadcastChannel(name));
         await new Promise((shown) => ((prompts.onmessage = shown), prompts.postMessage(0)));
         let count = 0;
         pings.onmessage = ({ data }) => (count += data === 'ping');
         const start = performance.now();
         await cluster.put('meanwhile', 1);
         return { pings: count, milliseconds: performance.now() - start }",
    );
    println!("{stall}");
    assert!((1..10).contains(&stall["pings"].as_u64().unwrap()), "{stall}");
    assert_eq!(two.run("return cluster.lock('door', { ifAvailable: true }, (held) => held)"), json!(null));
    one.close_dialog();
    assert_eq!(one.get("meanwhile")["value"], 1);
    two.put("please", json!(1));
    assert_eq!(one.run("return window.held"), true);
}

/// Such a tab replies to no pings, which must not count as hanging.
#[test]
fn a_tab_with_a_fixed_seat_keeps_it() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::bundled());
    let [one, two] = browser.tabs::<2>(&site);
    one.join("demo", json!({ "clusterSize": 1, "seat": 1 }));
    one.up(1);
    two.join("demo", json!({ "clusterSize": 1 }));
    let is_stolen = two.run(
        "let count = 0;
         (window.pings = new BroadcastChannel('paxoskv/demo/pings')).onmessage = ({ data }) => (count += data === 'ping');
         const isStolen = async () => (await cluster.status()).seats.some(({ stolen }) => stolen);
         while (count < 6 && !(await isStolen())) await new Promise((later) => setTimeout(later, 100));
         return isStolen()",
    );
    assert_eq!(is_stolen, false);
}
