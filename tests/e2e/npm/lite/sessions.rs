//! `paxoskv/lite`: when locks and their sessions end, and what survives a lost database connection.

use paxoskv_browsers::{Browser, Kind, Site, in_all_browsers};
use serde_json::json;

use crate::lite::basics::{HOLD, tabs};
use crate::support::entries::expect;

in_all_browsers!(
    keys_end_with_their_lock,
    reconnects_unless_the_data_is_gone,
    leave_ends_open_streams,
    a_page_that_ends_leaves_no_uncaught_error
);

const LEAD: &str = "window.held = await cluster.election('chair').campaign('first');
    await cluster.put('address', 1, { session: held.session })";

/// Keeps a waiting tab from ever taking a lock by force.
const NO_PINGS: &str =
    "const real = setTimeout; window.setTimeout = (done, time) => time < 10_000 && real(done, time)";

fn keys_end_with_their_lock(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let [one, two] = tabs(&browser, &site);
    let turns = "const turn = () => cluster.lock('job', ({ session }) => cluster.put('k', 1, { session }));
        const puts = await Promise.all(Array.from({ length: 10 }, turn));
        return [puts.every(({ won }) => won), await cluster.get('k') ?? null]";
    assert_eq!(one.run(turns), json!([true, null]));
    let shared = "const share = (key, task) => cluster.lock('a/b', { mode: 'shared' }, ({ session }) =>
            cluster.put(key, 1, { session }).then(task));
        return share('outer', async () => {
            await share('inner');
            return [await cluster.get('outer'), await cluster.get('inner')].map(Boolean);
        })";
    assert_eq!(one.run(shared), json!([true, false]));

    one.run(LEAD);
    two.run("window.states = cluster.watch('address'); await states.next(); window.next = states.next()");
    let mail = "await cluster.send(held.session, 'hello'); return (await held.messages().next()).value.data";
    assert_eq!(one.run(mail), "hello");
    one.run("await held.release()");
    assert_eq!(two.run("return (await next).value.vacant"), true);
    expect(&one, &[("cluster.put('late', 1, { session: held.session })", json!("LeaseEnded"))]);

    one.run(LEAD);
    two.run("await cluster.election('chair').campaign('second', { steal: true })");
    assert_eq!(two.get("address"), json!(null));
    let deposed = "return [(await cluster.election('chair').leader()).value, held.signal.reason.code]";
    assert_eq!(one.run(deposed), json!(["second", "LeaseEnded"]));

    one.run(NO_PINGS);
    let next = one.start(LEAD);
    two.go(&site.ws_url());
    next.end();
}

fn leave_ends_open_streams(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let [tab] = tabs(&browser, &site);
    let late = tab.run(
        "const drain = async (items) => { for await (const item of items); };
         const office = await cluster.election('e').campaign(1);
         const streams = () =>
             [cluster.watch('k'), cluster.election('e').observe(), cluster.messages(), office.messages()];
         const waiting = streams().map(drain);
         await cluster.put('k', 1);
         const [starting, unread] = [streams().map(drain), streams()];
         await Promise.all([cluster.leave(), ...waiting, ...starting, ...unread.map(drain)]);
         return drain(cluster.watch('k')).catch((error) => error.code)",
    );
    assert_eq!(late, "Closed");
    let thrown = tab.run(
        "const strict = await (await import('/pkg/lite.js')).join('demo', { throwOnLeave: true });
         const drain = async (items) => { for await (const item of items); };
         const loops = [strict.watch('k'), strict.messages()].map((items) => drain(items).catch(({ code }) => code));
         await strict.leave();
         return Promise.all(loops)",
    );
    assert_eq!(thrown, json!(["Closed", "Closed"]));
}

fn a_page_that_ends_leaves_no_uncaught_error(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let [tab] = tabs(&browser, &site);
    tab.run(
        "const note = (error) => (sessionStorage.failure = error);
         const untilLost = ({ signal }) => new Promise((lost) => (signal.onabort = lost));
         await new Promise((got) => cluster.lock('door', (held) => (got(), untilLost(held))).catch(note));
         const states = cluster.watch('never');
         await states.next();
         states.next().catch(note);
         cluster.messages().next().catch(note);
         cluster.lock('door', Boolean).catch(note);
         cluster.get('never', { wait: true }).catch(note)",
    );
    tab.reload();
    assert_eq!(tab.run("return sessionStorage.failure"), json!(null));
    tab.run("await (await (await import('/pkg/lite.js')).join('demo')).lock('door', Boolean)");
}

#[test]
fn stealing_ends_the_session_of_a_holder_that_hangs() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::bundled());
    let [tab] = tabs(&browser, &site);
    let seen = tab.run(
        "const code = `const cluster = await (await import('${location.origin}/pkg/lite.js')).join('demo');
             const share = (name, key, task) => cluster.lock(name, { mode: 'shared' }, ({ session }) =>
                 cluster.put(key, 1, { session }).then(task));
             const hang = () => setTimeout(() => { postMessage(0); for (;;); }, 100);
             share('job', 'a', () => share('job', 'b', () => share('other/job', 'c', () => new Promise(hang))));`;
         const url = URL.createObjectURL(new Blob([code], { type: 'text/javascript' }));
         const worker = new Worker(url, { type: 'module' });
         await new Promise((hangs) => (worker.onmessage = hangs));
         const read = () => Promise.all(['a', 'b', 'c'].map((key) => cluster.get(key).then(Boolean)));
         return cluster.lock('job', { steal: true }, read).finally(() => worker.terminate())",
    );
    assert_eq!(seen, json!([false, false, true]));
}

/// Only Chromium can be told to freeze a page.
#[test]
fn frozen_leaders_and_candidates_give_way_at_once() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::bundled());
    let [leader, candidate, awake] = tabs(&browser, &site);
    leader.run(LEAD);
    leader.run(HOLD);
    let queued = candidate.start("return cluster.lock('job', (held) => held.fencingToken)");
    // The page is frozen with a transaction open, which would block the other tabs.
    let writing = leader.start(
        "let [count, isOver] = [0, false];
         document.addEventListener('resume', () => (isOver = true));
         for (; !isOver; count++) await cluster.update('count', (n = 0) => n + 1);
         return (await cluster.get('count')).value - count",
    );
    candidate.freeze(true);
    leader.freeze(true);
    awake.run(NO_PINGS);
    awake.run("await cluster.election('chair').campaign('second')");
    assert_eq!(awake.get("address"), json!(null));
    assert_eq!(awake.run("return cluster.lock('job', (held) => held.fencingToken)"), 1);
    leader.freeze(false);
    assert_eq!(leader.run("return [await fate, held.signal.aborted]"), json!(["LeaseEnded", true]));
    assert_eq!(writing.end(), 0, "each update applies once");
    candidate.freeze(false);
    assert_eq!(queued.end(), 2);
}

/// Keeps the connection that was last used in `database`.
const SPY: &str = "const { transaction } = IDBDatabase.prototype;
    IDBDatabase.prototype.transaction = function (...given) {
        return transaction.apply((window.database = this), given);
    }";

fn reconnects_unless_the_data_is_gone(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let [one, two] = tabs(&browser, &site);
    one.run(SPY);
    one.run(LEAD);
    one.run("window.states = cluster.watch('k'); await states.next()");
    let losses = [
        "database.close(); database.dispatchEvent(new Event('close'))",
        "database.close()",
        "database.close(); indexedDB.open = () => { delete indexedDB.open; throw new Error('not yet') }",
    ];
    for (value, lose) in losses.iter().enumerate() {
        one.run(lose);
        one.run(&format!("await cluster.set('k', {value})"));
        let seen = one.run("return [(await states.next()).value.value, held.signal.aborted]");
        assert_eq!(seen, json!([value, false]), "{lose}");
    }

    // The first tab is disconnected while the database is deleted and created again.
    one.run("database.close()");
    crate::manual::recipes::evict(kind, &two, &site);
    assert_eq!(two.run("return (await cluster.closed).code"), "Storage");
    assert_eq!(two.run("return (await lite.join('demo')).put('k', 1)")["won"], true);
    expect(&one, &[("cluster.get('k')", json!("Storage")), ("held.signal.aborted", json!(true))]);
}

#[test]
fn only_the_put_over_the_quota_fails() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::bundled());
    let tab = browser.tab(&site);
    tab.devtools("Storage.overrideQuotaForOrigin", json!({ "origin": site.origin(), "quotaSize": 500_000 }));
    tab.run("window.cluster = await (await import('/pkg/lite.js')).join('demo')");
    expect(
        &tab,
        &[
            (
                "cluster.put('k', Float64Array.from({ length: 200_000 }, Math.random)).then(Boolean)",
                json!("Storage"),
            ),
            ("cluster.lock('job', async () => (await cluster.put('k', 1)).won)", json!(true)),
        ],
    );
}

/// An early release stored a `session` of `null` or `false` as the key's owner.
#[test]
fn a_stored_key_with_an_empty_owner_has_none() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::bundled());
    let tab = browser.tab(&site);
    tab.run(
        "const request = indexedDB.open('paxoskv-lite/demo');
         request.onupgradeneeded = () => {
             const store = request.result.createObjectStore('keys');
             for (const owner of [null, false]) {
                 store.put({ value: 1, erasable: true, owner, generation: 0 }, ['key', String(owner)]);
             }
         };
         await new Promise((opened) => (request.onsuccess = opened));
         request.result.close();
         window.cluster = await (await import('/pkg/lite.js')).join('demo')",
    );
    for key in ["null", "false"] {
        tab.run_with("window.key = given", json!(key));
        expect(
            &tab,
            &[
                ("(await cluster.get(key)).value", json!(1)),
                ("(await cluster.put(key, 2)).value", json!(1)),
                ("(await until(cluster.watch(key), Boolean)).value", json!(1)),
                ("cluster.erase(key)", json!(true)),
            ],
        );
    }
}

/// These need the package of the previous release.
mod versions {
    use super::{Browser, Kind, LEAD, Site, json};

    #[test]
    fn works_beside_a_tab_of_the_previous_release() {
        let (browser, site) = (Browser::start(Kind::Chromium), Site::bundled());
        let [old, new] = browser.tabs(&site);
        let join = "window.cluster = await (await import(given)).join('demo')";
        old.run_with(join, json!("/before/lite.js"));
        new.run_with(join, json!("/pkg/lite.js"));
        for (token, (leader, other)) in [(&new, &old), (&old, &new)].into_iter().enumerate() {
            assert_eq!(leader.get("address"), json!(null));
            leader.run(LEAD);
            assert_eq!(other.get("address")["value"], 1);
            let serving =
                leader.start("for await (const { data, answer } of held.messages()) await answer(data + 1)");
            let answer = other.run("return cluster.election('chair').call(1)");
            assert_eq!(answer, json!({ "value": 2, "generation": token }));
            assert_eq!(other.run_with("return cluster.call(given, 2)", leader.run("return held.session")), 3);
            leader.run("await held.release()");
            serving.end();
            leader.run(crate::lite::basics::HOLD);
            assert_eq!(other.run("return cluster.lock('job', { ifAvailable: true }, Boolean)"), false);
            other.run("await cluster.lock('job', { steal: true }, Boolean)");
            assert_eq!(leader.run("return fate"), "LeaseEnded");
        }
        // The released code also opens a database that today's code created.
        new.run("await (await (await import('/pkg/lite.js')).join('new')).put('k', 1, { session: null })");
        assert_eq!(
            old.run("return (await (await import('/before/lite.js')).join('new')).get('k')")["value"],
            1
        );
    }
}
