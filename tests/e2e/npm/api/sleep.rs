//! A machine that has slept: its wall clock is ahead, while `performance.now()` and all timers have stood still.

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_both_browsers};
use paxoskv_harness::processes::Cluster;
use serde_json::json;

in_both_browsers!(members_lose_what_they_held, an_http_client_loses_its_lock, lite_keeps_its_lock,);

/// `sleep()` moves the page's wall clock two hours ahead.
const CLOCK: &str = "
    const { now } = Date;
    let slept = 0;
    Date.now = () => now() + slept;
    window.sleep = () => void (slept += 7_200_000);
    window.outcome = (call) => call.then(() => 'held', (error) => error.code);";

/// Each task sleeps, and notices the loss in another way. Only the last one lets a timer run before.
const LOCKS: &str = "
    const seen = [];
    const tasks = [
        () => sleep(),
        ({ signal }) => { seen.push(signal.aborted); sleep(); seen.push(signal.aborted) },
        ({ signal }) => { sleep(); signal.throwIfAborted(); seen.push('went on') },
        ({ signal }) => new Promise((lost) => { signal.onabort = lost; sleep() }),
    ];
    const outcomes = [];
    for (const [at, task] of tasks.entries()) {
        const cluster = await connect();
        outcomes.push(await outcome(cluster.lock(`door ${at}`, given, task)));
        await cluster.leave?.();
    }
    return { seen, outcomes }";

#[track_caller]
fn loses_locks(tab: &Tab, options: serde_json::Value, what: &str) {
    let expected = json!({ "seen": [false, true], "outcomes": vec!["LeaseEnded"; 4] });
    assert_eq!(tab.run_with(LOCKS, options), expected, "{what}");
}

fn members_lose_what_they_held(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let native = Cluster::up(&["--allow-origin", &site.origin()]);
    let ws = json!({ "ws": format!("ws://{}", native.address(1)), "sessionGrace": 60_000 });
    for (url, name, options) in [
        (site.url(), "queue", json!({})),
        (site.url(), "memory", json!({ "memory": true, "clusterSize": 1 })),
        (site.ws_url(), native.name(), ws),
    ] {
        let tab = browser.open(&url);
        tab.ready();
        tab.run(CLOCK);
        tab.run_with("window.connect = () => paxos.join(...given)", json!([name, options]));
        loses_locks(&tab, json!({}), name);
        let states = tab.run(
            "const cluster = await connect();
             const session = await cluster.openSession();
             const held = [await cluster.election('chair').campaign(1), await cluster.register('anna', 1)];
             const states = () => [session.state, ...held.map(({ signal }) => signal.aborted)];
             return [states(), (sleep(), states())]",
        );
        assert_eq!(states, json!([["active", false, false], ["suspended", true, true]]), "{name}");
        tab.close();
    }
}

/// With a time to live of an hour, neither a renewal nor the expiry is due during the test.
fn an_http_client_loses_its_lock(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let native = Cluster::up(&["--allow-origin", &site.origin()]);
    let tab = browser.tab(&site);
    tab.run(CLOCK);
    tab.run_with(
        "const http = await import('/pkg/http.js'); window.connect = () => http.connect(given)",
        json!(format!("http://{}", native.address(1))),
    );
    loses_locks(&tab, json!({ "ttl": 3_600_000 }), "paxoskv/http");
}

/// Its locks are Web Locks of one machine, and no clock ends them. So nobody else can have been granted one.
fn lite_keeps_its_lock(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let tab = browser.tab(&site);
    tab.run(CLOCK);
    let seen = tab.run(
        "const { join } = await import('/pkg/lite.js');
         const [one, other] = [await join('demo'), await join('demo')];
         return one.lock('door', async ({ signal }) => {
             sleep();
             return [await other.lock('door', { ifAvailable: true }, Boolean), signal.aborted];
         })",
    );
    assert_eq!(seen, json!([false, false]));
}
