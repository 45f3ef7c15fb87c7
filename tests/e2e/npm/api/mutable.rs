//! Mutable keys behave alike in every entry point.

use paxoskv_browsers::{Browser, Call, Kind, Site, Tab, in_all_browsers};
use paxoskv_harness::processes::until;
use serde_json::{Value as Json, json};

use crate::support::entries::{expect, native_cluster, ws_tabs};

in_all_browsers!(in_lite, among_tabs, over_websocket);

fn in_lite(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let tabs = crate::lite::basics::tabs(&browser, &site);
    check_all(&tabs);
    expect(
        &tabs[0],
        &[
            // Lite has no seats, so the first try is exact.
            ("cluster.swap('none', '0.0', 1)", json!(null)),
            (
                "cluster.swap('k', '2.1', 9)",
                json!({ "value": 5, "generation": 1, "revision": 0, "won": false }),
            ),
            ("cluster.lock('door', { ttl: 5000 }, Boolean)", json!("InvalidArgument")),
            ("cluster.lock('door', (held) => held.detach())", json!("InvalidArgument")),
            ("cluster.election('chair').campaign(1, { session: cluster.session })", json!("InvalidArgument")),
        ],
    );
}

fn among_tabs(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let tabs = browser.tabs::<3>(&site);
    // The first call of a new cluster must wait for its seats, not report that they lack swaps.
    for (count, tab) in (1..).zip(&tabs) {
        let first = "await enter('demo'); return cluster.update('tabs', (count = 0) => count + 1)";
        assert_eq!(tab.run(first)["value"], count);
    }
    check_all(&tabs);
    expect(
        &tabs[0],
        &[
            ("cluster.update('k', () => 1, { bucket: 'b' })", chosen(1, 0, true)),
            ("cluster.update('k', (n) => n + 1, { bucket: 'b' })", chosen(2, 1, true)),
            (
                "(await until(cluster.watchPrefix('', { bucket: 'b' }), (of) => of.value === 2)).revision",
                json!(1),
            ),
            ("(await until(cluster.keys('', { bucket: 'b' }), Boolean)).revision", json!(1)),
            ("cluster.update('k', () => new Promise(() => {}), { timeout: 100 })", json!("Timeout")),
            ("cluster.erase('k', { bucket: 'b', ifVersion: '0.1' })", json!(true)),
        ],
    );
}

fn over_websocket(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let cluster = native_cluster(&site);
    check_all(&ws_tabs(&browser, &site, &cluster));
    assert_eq!(cluster.json(1, &["get", "counter"])["value"], 60);
}

fn check_all(tabs: &[Tab; 3]) {
    swaps_compare_versions(&tabs[0]);
    bad_calls_change_nothing(&tabs[1]);
    counter_is_exact(tabs);
    a_slow_update_finishes_beside_a_rival(tabs);
    one_eraser_or_swap_wins(&tabs[0]);
    swaps_keep_the_session(&tabs[2], &tabs[0]);
}

fn chosen(value: u64, revision: u64, won: bool) -> Json {
    json!({ "value": value, "generation": 0, "revision": revision, "won": won })
}

/// Repeats a swap of a version that the key has not reached, until it does not time out. Its outcome is unknown if the
/// tab has resent it, because a seat was slow.
#[track_caller]
fn swap_until_known(tab: &Tab, arguments: &str) -> Json {
    let swap = format!("return cluster.swap({arguments}).catch((error) => error.code ?? `${{error}}`)");
    until("the outcome of a swap", || Some(tab.run(&swap)).filter(|result| result != "Timeout"))
}

fn swaps_compare_versions(tab: &Tab) {
    assert_eq!(swap_until_known(tab, "'k', '0.0', 1"), json!(null));
    expect(
        tab,
        &[
            ("cluster.put('k', 1, { mutable: true })", chosen(1, 0, true)),
            ("cluster.swap('k', '0.0', 2)", chosen(2, 1, true)),
            ("cluster.swap('k', '0.0', 9)", chosen(2, 1, false)),
        ],
    );
    assert_eq!(swap_until_known(tab, "'k', '1.1', 9"), chosen(2, 1, false));
    expect(
        tab,
        &[
            ("cluster.put('k', 9)", chosen(2, 1, false)),
            ("cluster.swap('k', await cluster.get('k'), 3)", chosen(3, 2, true)),
            ("cluster.set('k', 4)", chosen(4, 3, true)),
            ("cluster.erase('k', { ifVersion: '0.2' })", json!(false)),
            ("cluster.erase('k', { ifVersion: '0.3' })", json!(true)),
            ("cluster.set('k', 5)", json!({ "value": 5, "generation": 1, "revision": 0, "won": true })),
            (
                "Object.keys(await cluster.put('once', 1, { erasable: true }))",
                json!(["value", "generation", "won"]),
            ),
            ("cluster.swap('once', '0.0', 2)", json!("WriteOnce")),
            ("cluster.set('once', 2)", json!("WriteOnce")),
            ("cluster.update('once', () => 2)", json!("WriteOnce")),
            ("cluster.erase('once', { ifVersion: await cluster.get('once') })", json!(true)),
        ],
    );
}

fn bad_calls_change_nothing(tab: &Tab) {
    let before = tab.get("k");
    let invalid = [
        "cluster.swap('k', '1', 9)",
        "cluster.swap('k', 1.0, 9)",
        "cluster.swap('k', { generation: 1, revision: -1 }, 9)",
        "cluster.swap('k', { generation: 1, vacant: true }, 9)",
        "cluster.swap('k', '1.0', 9, { expiresIn: 1000 })",
        "cluster.erase('k', { ifVersion: undefined })",
        "cluster.set('k', 9, { expiresIn: 60_000 })",
        "cluster.set('k', 9, { session: cluster.session })",
        "cluster.put('k', 9, { mutable: 'yes' })",
        "cluster.put('k', 9, { mutable: true, erasable: false })",
        "cluster.update('k', 9)",
    ];
    expect(tab, &invalid.map(|call| (call, json!("InvalidArgument"))));
    tab.run("window.cancel = new AbortController()");
    expect(
        tab,
        &[
            ("cluster.update('k', () => Promise.reject('mine'))", json!("mine")),
            ("cluster.update('k', () => cancel.abort('stop'), { signal: cancel.signal })", json!("stop")),
        ],
    );
    assert_eq!(tab.get("k"), before);
}

fn counter_is_exact(tabs: &[Tab; 3]) {
    let watch = tabs[0].start(
        "const seen = [];
         await until(cluster.watch('counter'), (state) => (seen.push(state), state.value === 60));
         return seen.slice(seen.findIndex(({ vacant }) => !vacant))",
    );
    let count = "
        await cluster.get('start', { wait: true });
        const results = [];
        await Promise.all([1, 2].map(async () => {
            for (let n = 0; n < 10; n++) results.push(await cluster.update('counter', async (old = 0) => old + 1));
        }));
        return results.map(({ value }) => value)";
    let calls = tabs.each_ref().map(|tab| tab.start(count));
    tabs[0].put("start", json!(true));
    let mut results =
        calls.map(Call::end).map(|all| serde_json::from_value::<Vec<u64>>(all).unwrap()).concat();
    results.sort_unstable();
    assert_eq!(results, Vec::from_iter(1..=60));

    let seen: Vec<Json> = serde_json::from_value(watch.end()).unwrap();
    let revisions: Vec<u64> =
        seen.iter().map(|state| state["revision"].as_u64().expect("no vacancy")).collect();
    assert!(revisions.is_sorted_by(|one, next| one < next), "{revisions:?}");
    assert_eq!(seen.last(), Some(&json!({ "generation": 0, "revision": 59, "vacant": false, "value": 60 })));
}

fn a_slow_update_finishes_beside_a_rival(tabs: &[Tab; 3]) {
    let rival = tabs[0].start("while (!(await cluster.get('updated'))) await cluster.set('busy', 0)");
    let update = "
        await cluster.get('busy', { wait: true });
        const slowly = () => new Promise((resolve) => setTimeout(resolve, 200, 'slow'));
        return (await cluster.update('busy', slowly, { timeout: 30_000 })).value";
    assert_eq!(tabs[1].run(update), "slow");
    tabs[1].put("updated", json!(true));
    rival.end();
}

fn one_eraser_or_swap_wins(tab: &Tab) {
    let winners = tab.run(
        "const winners = [];
         for (let round = 0; round < 6; round++) {
             const ifVersion = await cluster.set('raced', round);
             const calls = [1, 2, 3].map(() => () => cluster.erase('raced', { ifVersion }));
             const ended = (error) => (error.code === 'LeaseEnded' ? false : Promise.reject(error));
             if (round % 2) calls.unshift(() => cluster.swap('raced', ifVersion, 0).then((of) => of?.won, ended));
             winners.push((await Promise.all(calls.map((call) => call()))).filter(Boolean).length);
         }
         return winners",
    );
    assert_eq!(winners, json!([1, 1, 1, 1, 1, 1]));
}

fn swaps_keep_the_session(owner: &Tab, other: &Tab) {
    expect(
        owner,
        &[
            ("cluster.set('owned', 1, { session: cluster.session })", chosen(1, 0, true)),
            ("cluster.set('owned', 2, { session: cluster.session })", chosen(2, 1, true)),
        ],
    );
    assert_eq!(other.run("return cluster.set('owned', 3)"), chosen(3, 2, true));
    owner.run("await cluster.leave()");
    other.run("await until(cluster.watch('owned'), ({ generation }) => generation > 0)");
    assert_eq!(other.run("return cluster.swap('owned', '0.2', 4)"), json!(null));
}
