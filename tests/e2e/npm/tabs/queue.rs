//! Locks among tabs alone, which queue in the browser: `docs/internals/protocol.md#locks-among-tabs`.

use paxoskv_browsers::{Browser, Kind, Site, in_both_browsers, in_webkit};
use serde_json::json;
use tempfile::TempDir;

use crate::tabs::basics::cluster;

in_both_browsers!(
    tabs_in_a_loop_take_turns,
    tokens_grow_when_the_browser_forgets_the_queue,
    keys_of_a_holder_are_vacant_before_the_next_one,
    those_who_wait_go_on_waiting_behind_a_thief,
    tabs_that_take_locks_in_another_way_are_refused,
    a_tab_that_comes_late_hears_of_a_release,
    a_request_that_stood_still_for_too_long_is_made_anew,
    a_try_finds_a_lock_free_after_a_crash_of_the_browser,
    a_database_that_is_closed_or_fails_holds_up_no_lock,
);

in_webkit!(tabs_in_a_loop_take_turns, tokens_grow_when_the_browser_forgets_the_queue);

/// Takes the lock `door` until `end` is called or it is lost, and gives its token.
const HOLD: &str = "
    return new Promise((got) => {
        const task = (held) => new Promise((end) => {
            got(held.fencingToken);
            window.end = held.signal.onabort = end;
        });
        window.outcome = cluster.lock('door', given ?? {}, task).then(() => 'released', ({ code }) => code);
    })";

const TOKEN: &str = "return cluster.lock('door', { timeout: 30_000 }, (held) => held.fencingToken)";

/// Waits until so many requests are pending.
pub(crate) const PENDING: &str = "while ((await cluster.query()).pending.length !== given) await new Promise((later) => setTimeout(later, 20))";

/// Makes `ask`, which runs a request in a database of the test's own. All tabs see these in one order.
const DIARY: &str = "
    const opening = indexedDB.open('diary');
    opening.onupgradeneeded = () => opening.result.createObjectStore('diary', { autoIncrement: true });
    await new Promise((opened) => (opening.onsuccess = opened));
    window.ask = (request) => new Promise((done) => {
        const transaction = opening.result.transaction('diary', 'readwrite', { durability: 'relaxed' });
        const asked = request(transaction.objectStore('diary'));
        transaction.oncomplete = () => done(asked.result);
    })";

/// Some share the lock, some only try, some give up, and some use their session.
fn tabs_in_a_loop_take_turns(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let tabs = cluster::<4>(&browser, &site);
    tabs.iter().for_each(|tab| drop(tab.run(DIARY)));
    let turns = "
        for (let turn = 0; turn < 100; turn++) {
            const options = [{}, { mode: 'shared' }, {}, { ifAvailable: true }, { mode: 'shared' }, {}, { timeout: 2 }][turn % 7];
            const task = async (held) => {
                if (!held) return;
                if (turn % 11 === 0) held.session;
                for (const begins of [true, false]) await ask((diary) => diary.add([held.fencingToken, held.mode === 'shared', begins]));
            };
            await cluster.lock('door', options, task).catch((error) => error.code === 'Timeout' || Promise.reject(error));
        }";
    let calls = tabs.each_ref().map(|tab| tab.start(turns));
    calls.into_iter().for_each(|call| drop(call.end()));
    let diary = tabs[0].run("return ask((diary) => diary.getAll())");
    let diary: Vec<(u64, bool, bool)> = serde_json::from_value(diary).unwrap();
    assert!(diary.len() >= 2 * 4 * 70, "{}", diary.len());
    let (mut holders, mut highest, mut highest_alone) = (Vec::new(), 0, 0);
    for (token, shares, begins) in diary {
        if !begins {
            holders.retain(|(holder, _)| *holder != token);
            continue;
        }
        assert!(holders.iter().all(|(_, other)| shares && *other), "{token} beside {holders:?}");
        assert!(token > if shares { highest_alone } else { highest }, "{token} after {highest}");
        holders.push((token, shares));
        highest = highest.max(token);
        highest_alone = if shares { highest_alone } else { token };
    }
    assert_eq!(tabs[0].run("return cluster.query()"), json!({ "held": [], "pending": [] }));
}

/// A power cut takes the last writes. Here all of them go, after more tokens than a block has.
fn tokens_grow_when_the_browser_forgets_the_queue(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let [one, two] = cluster::<2>(&browser, &site);
    one.run("await Promise.all(Array.from({ length: 1100 }, () => cluster.lock('door', () => {})))");
    let before = one.run(HOLD).as_u64().unwrap();
    assert!(before > 1100);
    let next = two.start(TOKEN);
    one.run_with(PENDING, json!(1));
    one.run("await new Promise((onsuccess) => Object.assign(indexedDB.deleteDatabase('paxoskv/demo/queue'), { onsuccess }))");
    assert_eq!(one.run("return outcome"), "LeaseEnded");
    let after = next.end().as_u64().unwrap();
    assert!(after > before, "{after} after {before}");
    assert!(one.run(TOKEN).as_u64().unwrap() > after);
}

fn keys_of_a_holder_are_vacant_before_the_next_one(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let tabs = cluster::<2>(&browser, &site);
    let turns = "
        const wins = [];
        for (let turn = 0; turn < 20; turn++) {
            wins.push(await cluster.lock('door', async ({ session }) => (await cluster.put('inside', turn, { session })).won));
        }
        return wins";
    for call in tabs.each_ref().map(|tab| tab.start(turns)) {
        assert_eq!(call.end(), json!(vec![true; 20]));
    }
}

fn those_who_wait_go_on_waiting_behind_a_thief(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let [holder, waiting, thief] = cluster::<3>(&browser, &site);
    let first = holder.run(HOLD).as_u64();
    let own = "const stop = new AbortController();
               cluster.lock('door', { signal: stop.signal }, () => {}).catch(() => {});
               return cluster.query().then(({ pending }) => (stop.abort(), pending.length))";
    assert_eq!(holder.run(own), 1);
    let last = waiting.start(TOKEN);
    thief.run_with(PENDING, json!(1));
    let stolen = thief.run_with(HOLD, json!({ "steal": true })).as_u64();
    assert_eq!(holder.run("return outcome"), "LeaseEnded");
    thief.run_with(PENDING, json!(1));
    assert_eq!(thief.run("end(); return outcome"), "released");
    let last = last.end().as_u64();
    assert!(first < stolen && stolen < last, "{first:?} {stolen:?} {last:?}");
}

fn tabs_that_take_locks_in_another_way_are_refused(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let [one, two] = browser.tabs::<2>(&site);
    let in_memory = json!({ "memory": true });
    one.join("demo", json!({}));
    assert_eq!(two.thrown_by_joining("demo", in_memory.clone()).as_deref(), Some("Refused"));
    one.run("await cluster.leave()");
    one.join("demo", in_memory);
    assert_eq!(two.thrown_by_joining("demo", json!({})).as_deref(), Some("Refused"));
}

/// The holder releases, is busy before it has deleted its row, and then asks again with the same session. The other begins to listen in between.
fn a_tab_that_comes_late_hears_of_a_release(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let [late, _two, _three, holder] = cluster::<4>(&browser, &site);
    late.run(
        "window.token = new Promise((got) => {
             new BroadcastChannel('released').onmessage = () => got(cluster.lock('door', { timeout: 30_000 }, (held) => held.fencingToken));
         })",
    );
    holder.run(
        "await cluster.lock('door', () => {});
         new BroadcastChannel('released').postMessage(0);
         for (const end = Date.now() + 3000; Date.now() < end; );
         await cluster.lock('door', { timeout: 30_000 }, () => {})",
    );
    assert!(late.run("return token").is_u64());
}

/// A tab holds the lock, and waits for it as well. When it wakes up and releases it, both sessions have ended, and it has not heard of that yet.
fn a_request_that_stood_still_for_too_long_is_made_anew(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let tabs = browser.tabs::<4>(&site);
    for tab in &tabs {
        tab.join("demo", json!({ "peerTimeout": 500, "heartbeat": 100, "sessionGrace": 4000 }));
        tab.up(3);
    }
    let [next, _, _, sleeper] = &tabs;
    sleeper.run(HOLD);
    sleeper.run(
        "window.token = cluster.lock('door', (held) => held.fencingToken);
         window.stop = new BroadcastChannel('stop');
         stop.onmessage = () => {
             for (const end = Date.now() + 20_000; Date.now() < end; );
             end();
         }",
    );
    next.run_with(PENDING, json!(1));
    next.run("new BroadcastChannel('stop').postMessage(0)");
    let before = next.run(HOLD).as_u64();
    next.run_with(PENDING, json!(1));
    assert_eq!(next.run("end(); return outcome"), "released");
    assert!(sleeper.run("return token").as_u64() > before);
}

/// The seats have forgotten that the holder ever was. Rows of other locks go, too.
fn a_try_finds_a_lock_free_after_a_crash_of_the_browser(kind: Kind) {
    let (site, profile) = (Site::bundled(), TempDir::new().unwrap());
    let browser = Browser::in_profile(kind, profile.path());
    let [tab] = cluster::<1>(&browser, &site);
    let before = tab.run(HOLD).as_u64();
    tab.run(&HOLD.replace("door", "other"));
    tab.run("await new Promise((onsuccess) => Object.assign(indexedDB.deleteDatabase('paxoskv/demo/nodes'), { onsuccess }))");
    drop(tab);
    browser.kill();
    let browser = Browser::in_profile(kind, profile.path());
    let [tab] = cluster::<1>(&browser, &site);
    assert!(
        tab.run("return cluster.lock('door', { ifAvailable: true }, (held) => held?.fencingToken)").as_u64()
            > before
    );
    tab.run(
        "const answer = (request) => new Promise((got) => (request.onsuccess = () => got(request.result)));
         const database = await answer(indexedDB.open('paxoskv/demo/queue'));
         while ((await answer(database.transaction('rows').objectStore('rows').count(IDBKeyRange.upperBound(Infinity)))) > 0);",
    );
}

/// Safari closes databases while the device sleeps. Then one write fails, and at last a later release has the database.
fn a_database_that_is_closed_or_fails_holds_up_no_lock(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let [tab] = cluster::<1>(&browser, &site);
    tab.run(
        "const { transaction } = IDBDatabase.prototype;
         IDBDatabase.prototype.transaction = function (...given) {
             if (this.name.endsWith('/queue')) window.database = this;
             return transaction.apply(this, given);
         }",
    );
    let before = tab.run(HOLD).as_u64();
    assert_eq!(
        tab.run("database.close(); database.dispatchEvent(new Event('close')); return outcome"),
        "LeaseEnded"
    );
    assert!(tab.run(TOKEN).as_u64() > before);
    let late = tab.throws(
        "await cluster.lock('door', { by: 'anna' }, async () => {
             for (let timeout = 20; ; timeout *= 2) {
                 const error = await cluster.lock('door', { timeout }, Boolean).catch((error) => error);
                 // A slow request can time out before it has seen the queue.
                 if (error.message.includes('held by') || timeout > 10_000) throw error;
             }
         })",
    );
    assert!(late.message.contains(r#"the lock "door", held by "anna""#), "{late}");
    let code = "return cluster.lock('door', { timeout: 30_000 }, () => {}).catch(({ code }) => code)";
    assert_eq!(tab.run(&format!("database.close(); {code}")), json!(null), "lost without an event");
    let fail = "database.transaction = () => { throw new DOMException('I/O error', 'UnknownError') }";
    assert_eq!(tab.run(&format!("{fail}; {code}")), "Storage");
    assert!(tab.run(TOKEN).as_u64() > before);
    tab.run("await new Promise((onsuccess) => Object.assign(indexedDB.open('paxoskv/demo/queue', 2), { onsuccess }))");
    assert_eq!(tab.run(code), "Outdated");
}

/// As by the browser's tools, which wait for nobody. Only Chromium can be told to.
#[test]
fn a_busy_holder_is_waited_for_when_the_queue_is_deleted_by_force() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::bundled());
    let [next, _two, _three, holder] = cluster::<4>(&browser, &site);
    holder.run(HOLD);
    crate::tabs::hanging::make_busy(&holder, &next, 4);
    next.devtools(
        "IndexedDB.deleteDatabase",
        json!({ "securityOrigin": site.origin(), "databaseName": "paxoskv/demo/queue" }),
    );
    let granted = next.run("return cluster.lock('door', () => Date.now())");
    assert!(granted.as_u64() >= holder.run("return done").as_u64());
}

/// Other tabs end the sessions that the page had. It goes on before it can have heard of that.
#[test]
fn a_page_that_was_frozen_asks_with_a_new_session_and_holds_up_no_try() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::bundled());
    let [one, two] = cluster::<2>(&browser, &site);
    let sessions = one.run(
        "const owner = async () => { for await (const { owner } of cluster.locks()) return owner; };
         const moment = () => ['freeze', 'resume'].forEach((event) => document.dispatchEvent(new Event(event)));
         const released = await cluster.lock('door', owner);
         moment();
         let lost;
         await cluster.lock('door', async () => { lost = await owner(); moment(); }).catch(() => {});
         return new Set([released, lost, await cluster.lock('door', owner)]).size",
    );
    assert_eq!(sessions, 3);
    one.run(HOLD);
    one.freeze(true);
    assert_eq!(two.run("return cluster.lock('door', { ifAvailable: true }, (held) => held !== null)"), true);
}

/// The holder has asked for its session, so its row stays until that has ended. By then the page stands still.
#[test]
fn a_frozen_holder_is_not_listed() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::bundled());
    let [one, two] = cluster::<2>(&browser, &site);
    let session = one.run(&HOLD.replace("got(held.fencingToken)", "got(held.session)"));
    one.freeze(true);
    two.run_with("await cluster.monitor(given); while ((await cluster.query()).held.length > 0);", session);
}

/// Several loops of one tab, so that it always has a row. Only Chromium can be told to collect garbage.
#[test]
fn requests_that_are_over_take_no_memory() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::bundled());
    let [tab] = cluster::<1>(&browser, &site);
    tab.run(
        "window.signals = [];
         await new Promise((enough) => {
             const task = ({ signal }) => (signals.push(new WeakRef(signal)) < 200 ? new Promise((later) => setTimeout(later, 3)) : new Promise(() => enough()));
             for (let loops = 0; loops < 3; loops++) (async () => { for (;;) await cluster.lock('door', task); })();
         })",
    );
    tab.devtools("HeapProfiler.collectGarbage", json!({}));
    let kept = tab.run("return signals.filter((signal) => signal.deref()).length").as_u64().unwrap();
    assert!(kept < 20, "{kept} of 200");
}
