//! `paxoskv/lite`: each argument and option takes effect, or is named in an error.

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_all_browsers};
use serde_json::json;

use crate::package::bundlers::tab_with;
use crate::support::entries::expect;

in_all_browsers!(accepts_proxies_and_other_realms, await_using_cleans_up);

fn joined() -> (Tab, Site) {
    let site = Site::bundled();
    let [tab] = crate::lite::basics::tabs(&Browser::start(Kind::Chromium), &site);
    (tab, site)
}

#[test]
fn calls_time_out() {
    let (tab, _site) = joined();
    tab.run("await cluster.election('taken').campaign(1)");
    let late = [
        "cluster.election('taken').campaign(2, { timeout: 20 })",
        "cluster.election('vacant').call(1, { timeout: 20 })",
        "cluster.get('k', { wait: true, timeout: 20 })",
        "cluster.call(cluster.session, 1, { timeout: 20 })",
        "cluster.update('k', () => new Promise(() => {}), { timeout: 20 })",
        "cluster.lock('job', () => cluster.lock('job', { timeout: 20 }, Boolean))",
    ];
    expect(&tab, &late.map(|call| (call, json!("Timeout"))));
    for (call, names) in [
        ("get('k', { wait: true, timeout: 20 })", r#"the key "k""#),
        ("lock('job', () => cluster.lock('job', { timeout: 20 }, Boolean))", r#"the lock "job""#),
    ] {
        let thrown = tab.throws(&format!("await cluster.{call}"));
        assert!(thrown.message.contains(names), "{thrown}");
    }
    // This is more than a browser's timer can count.
    expect(&tab, &[("cluster.lock('job', { timeout: 2 ** 32 }, Boolean)", json!(true))]);

    tab.run(
        "const { target } = await new Promise((done) => (indexedDB.open('paxoskv-lite/demo').onsuccess = done));
         const store = target.result.transaction('keys', 'readwrite').objectStore('keys');
         (function block() { store.get(0).onsuccess = block; })();
         indexedDB.open = () => ({})",
    );
    let blocked = [
        "cluster.put('k', 1, { timeout: 20 })",
        "cluster.set('k', 1, { timeout: 20 })",
        "cluster.swap('k', '0.0', 1, { timeout: 20 })",
        "cluster.erase('k', { timeout: 20 })",
        "cluster.election('taken').leader({ timeout: 20 })",
        "lite.join('demo', { timeout: 20 })",
    ];
    expect(&tab, &blocked.map(|call| (call, json!("Timeout"))));
}

#[test]
fn nothing_is_ignored_silently() {
    let (tab, _site) = joined();
    tab.run("window.warnings = []; console.warn = (text) => warnings.push(text.split(': ')[1])");
    let warnings = tab.run(
        "await cluster.watch('k', { onQuorum() {} }).next();
         await cluster.lock('l', (held) => held.release(new Event('click'))).catch(Boolean);
         await cluster.lock('l', (held) => held.release({ force: true })).catch(Boolean);
         return warnings",
    );
    assert_eq!(warnings, json!(["options.force is ignored"]));
    for (call, named) in [
        ("put('new', 1, { erasable: 'false' })", "options.erasable"),
        ("get('k', { wait: 5000 })", "options.wait"),
        ("get('k', AbortSignal.abort())", "options"),
        ("lock('l', { ifAvailable: 1 }, Boolean)", "options.ifAvailable"),
        ("lock('l', { steal: 0 }, Boolean)", "options.steal"),
        ("lock('l', Boolean, { ifAvailable: true })", "options.ifAvailable"),
        ("election('e').leader({ local: true })", "options.local"),
        ("election('e', { ttl: 1 })", "options.ttl"),
        ("update('new', () => {})", "undefined"),
        ("put(['new', undefined], 1)", "key"),
        ("put('new', 1, { session: false })", "options.session"),
        ("put('new', 1, { session: {} })", "options.session"),
        ("put('new', 1, { until: 1 })", "options.until"),
        ("watch('k', { timeout: 1 })", "options.timeout"),
        ("watch('k', { onQuorum: true })", "options.onQuorum"),
        ("send(undefined, 1)", "to: "),
    ] {
        let thrown = tab.throws(&format!("await cluster.{call}"));
        assert!(
            thrown.code.as_deref() == Some("InvalidArgument") && thrown.message.contains(named),
            "{thrown}"
        );
    }
    expect(
        &tab,
        &[
            ("cluster.get('new')", json!(null)),
            ("cluster.election('e').leader({ signal: AbortSignal.abort('why') })", json!("why")),
            ("(await cluster.set('m', 1, { session: null, expiresIn: null })).won", json!(true)),
            (
                "cluster.lock('m', { mode: null }, ({ name, mode }) => [name, mode])",
                json!(["m", "exclusive"]),
            ),
            ("cluster.watchPrefix()", json!("Unsupported")),
        ],
    );
}

fn accepts_proxies_and_other_realms(kind: Kind) {
    let source = "export { reactive, ref } from 'vue'; export { join } from 'paxoskv/lite'";
    let (tab, _site) = tab_with(&Browser::start(kind), source);
    tab.run(
        "window.cluster = await join('demo');
         window.frame = document.body.appendChild(document.createElement('iframe')).contentWindow;
         window.state = reactive({ list: [{}], map: new Map([['a', [1]]]), set: new Set([[2]]), at: new Date(3) });
         state.self = state;
         await cluster.put(reactive(['user', 1]), { state });
         window.copy = (await cluster.get(['user', 1])).value.state",
    );
    expect(
        &tab,
        &[
            ("[copy.list, copy.map.get('a'), ...copy.set, copy.at.getTime()]", json!([[{}], [1], [2], 3])),
            ("copy.self === copy", json!(true)),
            ("ref(cluster).value.election('e').campaign(state).then(Boolean)", json!(true)),
            ("cluster.put('f', reactive({ f() {} }))", json!("InvalidArgument")),
            ("(await cluster.put(frame.Uint8Array.of(1), frame.Uint8Array.of(2))).won", json!(true)),
            ("[...(await cluster.get(Uint8Array.of(1))).value]", json!([2])),
            ("cluster.get('k', { signal: frame.AbortSignal.abort('why') })", json!("why")),
        ],
    );
}

fn await_using_cleans_up(kind: Kind) {
    let source = "import { join } from 'paxoskv/lite';
        export async function use() {
            await using cluster = await join('demo');
            const [election, states] = [cluster.election('chair'), cluster.watch('k')];
            {
                await using held = await election.campaign(1), watch = states;
            }
            return [await election.leader() ?? null, (await states.next()).done, cluster.closed.then((e) => e.code)];
        }";
    let (tab, _site) = tab_with(&Browser::start(kind), source);
    assert_eq!(tab.run("return Promise.all(await use())"), json!([null, true, "Closed"]));
}
