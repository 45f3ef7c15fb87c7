//! TTL sessions and the locks that they hold, both in the tabs' lock queue and in a native cluster.

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_all_browsers};
use paxoskv_harness::processes::Cluster;
use serde_json::json;

use crate::support::entries::{expect, native_cluster, ws_options, ws_tabs};

in_all_browsers!(among_tabs, over_websocket, a_busy_tab_keeps_its_ttl_lock);

/// Acquires a lock, and holds it in `held[name]` until it is released or lost.
#[track_caller]
fn hold(tab: &Tab, name: &str, options: &str) {
    tab.run(&format!(
        "(window.held ??= {{}}).{name} = await new Promise((got, failed) =>
             cluster.lock('{name}', {options}, (held) => new Promise(() => got(held))).catch(failed))"
    ));
}

#[track_caller]
fn assert_taken(tab: &Tab, name: &str) {
    for options in ["", "ttl: 600_000", "session: cluster.session"] {
        let attempt = format!("return cluster.lock('{name}', {{ ifAvailable: true, {options} }}, Boolean)");
        assert_eq!(tab.run(&attempt), false, "{attempt}");
    }
}

#[track_caller]
fn acquire(tab: &Tab, name: &str) {
    assert_eq!(tab.run_with("return cluster.lock(given, Boolean)", json!(name)), true);
}

fn among_tabs(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let [one, two] = crate::tabs::basics::cluster(&browser, &site);
    check_all(one, &two);
}

fn over_websocket(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let cluster = native_cluster(&site);
    let [one, two] = ws_tabs(&browser, &site, &cluster);
    check_all(one, &two);
}

/// With the default timing, which costs the tab its ordinary lock.
fn a_busy_tab_keeps_its_ttl_lock(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let cluster = Cluster::up(&["--allow-origin", &site.origin()]);
    let [one, two] = [(); 2].map(|()| browser.open(&site.ws_url()));
    for tab in [&one, &two] {
        tab.join(cluster.name(), ws_options(&cluster));
    }
    let take = |name: &str, is_try: bool| {
        two.run(&format!("return cluster.lock('{name}', {{ ttl: 60_000, ifAvailable: {is_try} }}, Boolean)"))
    };
    hold(&one, "busy", "{ ttl: 60_000 }");
    hold(&one, "ordinary", "{}");
    hold(&one, "short", "{ ttl: 3000 }");
    let lost = one.run(
        "for (const end = performance.now() + 4000; performance.now() < end; );
         return [held.busy, held.ordinary, held.short].map(({ signal }) => signal.aborted)",
    );
    assert_eq!(lost, json!([false, true, true]));
    assert_eq!([take("ordinary", false), take("short", false), take("busy", true)], [true, true, false]);
    one.run(
        "await cluster.renewSession(held.busy.session);
         held.busy.signal.throwIfAborted();
         await held.busy.release()",
    );
    assert_eq!(take("busy", false), true);
}

fn check_all(one: Tab, two: &Tab) {
    bad_calls_are_refused(&one);
    all_kinds_of_request_exclude_each_other(&one, two);
    one_session_holds_several_claims(&one, two);
    stealing_ends_only_the_holders_session(&one, two);
    keys_of_a_holder_end_with_its_lock(&one);
    a_detached_lock_expires(&one);
    a_lock_outlives_its_tab(one, two);
}

fn bad_calls_are_refused(tab: &Tab) {
    let invalid = [
        "cluster.openSession({ ttl: 30 })",
        "cluster.openSession({ ttl: Infinity })",
        "cluster.lock('bad', { ttl: '30s' }, Boolean)",
        "cluster.lock('bad', { ttl: 60_000, session: cluster.session }, Boolean)",
        "cluster.lock('bad', { session: (await cluster.session).id }, Boolean)",
        "cluster.lock('bad', (held) => held.detach())",
        "cluster.lock('bad', { ttl: 60_000 }, (held) => held.messages())",
        "(await cluster.session).detach()",
        "cluster.renewSession(await cluster.session)",
        "cluster.resumeSession('nonsense')",
    ];
    expect(tab, &invalid.map(|call| (call, json!("InvalidArgument"))));
}

/// Each holder appends its token without a compare-and-swap, so an overlap would lose one.
fn all_kinds_of_request_exclude_each_other(one: &Tab, two: &Tab) {
    let append = "
        const session = await cluster.openSession({ ttl: 600_000 });
        const task = async ({ fencingToken }) =>
            cluster.set('tokens', [...(await cluster.get('tokens', { wait: true })).value, fencingToken]);
        const kinds = [{}, { ttl: 600_000 }, { session }, { session }, { session: cluster.session }];
        await Promise.all(kinds.map((options) => cluster.lock('mixed', options, task)))";
    let calls = [one.start(append), two.start(append)];
    one.run("await cluster.set('tokens', [])");
    for call in calls {
        call.end();
    }
    let tokens: Vec<u64> = serde_json::from_value(one.get("tokens")["value"].take()).unwrap();
    assert!(tokens.len() == 10 && tokens.is_sorted_by(|one, next| one < next), "{tokens:?}");
}

fn one_session_holds_several_claims(one: &Tab, two: &Tab) {
    one.run(
        "window.session = await cluster.openSession({ ttl: 600_000 });
         await cluster.election('chair').campaign('anna', { session });
         await cluster.register('printer', 'here', { session });
         await cluster.set('address', 'here', { session })",
    );
    hold(one, "first", "{ session }");
    hold(one, "second", "{ session, mode: 'shared' }");
    one.run("await held.first.release()");
    acquire(two, "first");
    let id = one.run("return session.detach()");
    assert_eq!(one.run("return held.second.signal.aborted"), true);
    assert_taken(one, "second");

    two.run_with("window.session = await cluster.resumeSession(given)", id);
    let values = "(await Promise.all([cluster.election('chair').leader(), cluster.whereis('printer'),
        cluster.get('address')])).map((found) => found?.value ?? null)";
    expect(
        two,
        &[
            (
                "[session.state, session.ttl, await cluster.renewSession(session)]",
                json!(["active", 600_000, 600_000]),
            ),
            (values, json!(["anna", "here", "here"])),
            ("session.close()", json!(null)),
            (values, json!([null, null, null])),
            ("cluster.resumeSession(session.id)", json!("LeaseEnded")),
            ("cluster.lock('second', { session }, Boolean)", json!("LeaseEnded")),
        ],
    );
    acquire(one, "second");
}

fn stealing_ends_only_the_holders_session(one: &Tab, two: &Tab) {
    one.run(
        "[window.holder, window.waiter] =
             await Promise.all([1, 2].map(() => cluster.openSession({ ttl: 600_000 })))",
    );
    hold(one, "stolen", "{ session: holder }");
    expect(one, &[("cluster.lock('stolen', { session: waiter, timeout: 200 }, Boolean)", json!("Timeout"))]);
    assert_eq!(two.run("return cluster.lock('stolen', { steal: true, ttl: 600_000 }, Boolean)"), true);
    assert_eq!(one.run("await holder.ended; return held.stolen.signal.aborted"), true);
    assert_eq!(one.run("return cluster.lock('stolen', { session: waiter }, Boolean)"), true);
}

fn keys_of_a_holder_end_with_its_lock(tab: &Tab) {
    tab.run("window.outer = await cluster.openSession({ ttl: 600_000 })");
    hold(tab, "part", "{ session: outer }");
    tab.run(
        "for (const value of [1, 2]) await cluster.set('of the lock', value, { session: held.part.session });
         await cluster.put('of the session', 3, { session: outer.id });
         await cluster.renewSession(held.part.session);
         await held.part.release()",
    );
    expect(
        tab,
        &[
            ("cluster.get('of the lock')", json!(null)),
            ("(await cluster.get('of the session')).value", json!(3)),
            ("cluster.put('late', 1, { session: held.part.session })", json!("LeaseEnded")),
        ],
    );
}

fn a_detached_lock_expires(tab: &Tab) {
    tab.run("window.id = await cluster.lock('brief', { ttl: 2000 }, (held) => held.detach())");
    acquire(tab, "brief");
    expect(tab, &[("cluster.renewSession(id)", json!("LeaseEnded"))]);
}

fn a_lock_outlives_its_tab(one: Tab, two: &Tab) {
    hold(&one, "kept", "{ ttl: 600_000 }");
    hold(&one, "dropped", "{}");
    let ids = one.run("return [held.kept.session, waiter.id]");
    let waiting = two.start("return cluster.lock('kept', () => window.hasEnded)");
    one.close();
    acquire(two, "dropped");
    assert_taken(two, "kept");
    two.run_with(
        "await Promise.all(given.map((id) => cluster.renewSession(id)));
         window.hasEnded = true;
         await cluster.endSession(given[0])",
        ids,
    );
    assert_eq!(waiting.end(), true);
}

/// Only Chromium can be told to freeze a page.
#[test]
fn a_frozen_tab_keeps_its_ttl_locks() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::bundled());
    let [other, _two, _three, holder] = crate::tabs::basics::cluster(&browser, &site);
    holder.run("window.session = await cluster.openSession({ ttl: 600_000 })");
    hold(&holder, "own", "{ ttl: 600_000 }");
    hold(&holder, "given", "{ session }");
    hold(&holder, "ordinary", "{}");
    holder.freeze(true);
    acquire(&other, "ordinary");
    assert_taken(&other, "own");
    assert_taken(&other, "given");
    holder.freeze(false);
    for name in ["own", "given"] {
        holder.run_with("held[given].signal.throwIfAborted(); await held[given].release()", json!(name));
        acquire(&other, name);
    }
    assert_eq!(holder.run("return [session.state, errors]"), json!(["active", []]));
}

#[test]
fn a_queued_waiter_keeps_its_session_when_the_lock_is_stolen() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::bundled());
    let [one, two] = crate::tabs::basics::cluster(&browser, &site);
    hold(&one, "door", "{}");
    let waiting =
        one.start("return cluster.lock('door', { session: cluster.openSession({ ttl: 600_000 }) }, Boolean)");
    two.run(
        "while ((await cluster.query()).pending.length === 0);
         await cluster.lock('door', { steal: true }, Boolean)",
    );
    assert_eq!(waiting.end(), true);
}
