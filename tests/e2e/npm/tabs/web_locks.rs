//! `cluster.lock` does what `navigator.locks.request` does, as far as that makes sense beyond one browser: both are asked the same, and
//! answer the same. What differs is in `docs/concepts/comparison.md`.

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_all_browsers};
use serde_json::json;

in_all_browsers!(a_lock_is_like_a_web_lock, tabs_share_steal_and_see_who_waits);

/// What is asked: bodies of asynchronous functions with `request`, a `name` that nobody has used, and `hold`, which takes that lock until
/// the function is called to which it resolves.
const QUESTIONS: &[(&str, &str)] = &[
    (
        "the call resolves to what the task does",
        "return [await request(name, () => 1), await request(name, {}, async () => 2), await request(name, () => {})]",
    ),
    (
        "an error of the task is the call's, and the lock is free",
        "const thrown = await request(name, () => { throw 'at once'; }).catch((error) => error);
         const later = await request(name, () => Promise.reject('later')).catch((error) => error);
         return [thrown, later, await request(name, { ifAvailable: true }, (held) => held !== null)]",
    ),
    (
        "one task runs at a time, in the order of the calls",
        "const [end, order] = [await hold(), []];
         const others = [1, 2, 3].map((n) => request(name, async () => { order.push(n); await null; order.push(-n); }));
         order.push('held');
         end();
         await Promise.all(others);
         return order",
    ),
    (
        "who does not wait is told that another has it",
        "const end = await hold();
         const told = await request(name, { ifAvailable: true }, (held) => [held]);
         const inside = await request(`${name}/other`, () => request(name, { ifAvailable: true }, (held) => held));
         end();
         return [told, inside]",
    ),
    (
        "a signal that is aborted before",
        "let called = false;
         const call = request(name, { signal: AbortSignal.abort() }, () => { called = true; });
         return [await call.catch((error) => error.name), called]",
    ),
    (
        "a signal that is aborted while the call waits, and one that waits behind it",
        "const [end, stop, called] = [await hold(), new AbortController(), []];
         const one = request(name, { signal: stop.signal }, () => called.push(1)).catch((error) => error);
         const two = request(name, () => called.push(2));
         stop.abort('why');
         const error = await one;
         end();
         await two;
         return [error, called]",
    ),
    (
        "a signal that is aborted too late",
        "const stop = new AbortController();
         return request(name, { signal: stop.signal }, async () => { stop.abort('why'); await null; return 'done'; })",
    ),
    (
        "those who share it have it together, and others wait",
        "const order = [];
         let both;
         const first = new Promise((got) => {
             both = request(name, { mode: 'shared' }, async () => {
                 got();
                 await request(name, { mode: 'shared' }, () => order.push('together'));
                 order.push(await request(name, { ifAvailable: true }, (held) => held));
                 order.push('released');
             });
         });
         await first;
         await Promise.all([both, request(name, () => order.push('alone'))]);
         return order",
    ),
    (
        "nobody shares what another has alone",
        "const end = await hold();
         const told = await request(name, { mode: 'shared', ifAvailable: true }, (held) => held);
         end();
         return told",
    ),
    (
        "a lock that is stolen",
        "const begun = new Promise((got) => (window.got = got));
         const task = (held) => (got(), new Promise((end) => held.signal?.addEventListener('abort', end)));
         const robbed = request(name, task).then(() => 'kept', () => 'lost');
         await begun;
         return [await request(name, { steal: true }, () => 'has it'), await robbed]",
    ),
    (
        "a free lock can be stolen",
        "return request(name, { steal: true }, (held) => held !== null)",
    ),
    (
        "names are texts, whatever is in them",
        "const names = ['', '\\0', ' ', 'é', 'e\\u0301', '1', 'a'.repeat(300)].map((end) => name + end);
         const held = (names) => names.length === 0
             ? request(name, { ifAvailable: true }, (held) => held)
             : request(names[0], { ifAvailable: true }, (lock) => lock && held(names.slice(1)));
         return [new Set(names).size, await held(names)]",
    ),
    (
        "wrong calls",
        "const wrong = [[], [name], [name, {}], [name, 1], [name, { mode: 'other' }, () => {}], [name, { signal: 1 }, () => {}],
                        [name, { steal: true, ifAvailable: true }, () => {}], [name, { steal: true, mode: 'shared' }, () => {}]];
         const ends = wrong.map(async (given) => {
             try {
                 return await request(...given).then(() => 'done', () => 'rejected');
             } catch { return 'thrown'; }
         });
         return Promise.all(ends)",
    ),
];

/// Asks one question, of whichever is `given[0]`.
const ASK: &str = "
    const ask = {
        web: (...given) => navigator.locks.request(...given),
        cluster: (...given) => cluster.lock(...given),
        memory: (...given) => memory.lock(...given),
        lite: (...given) => lite.lock(...given),
    };
    const [of, question, name] = given;
    const request = ask[of];
    const hold = () => new Promise((resolve) => request(name, () => new Promise((end) => resolve(end))));
    const Asked = (async () => {}).constructor;
    const answer = new Asked('request', 'name', 'hold', question)(request, name, hold);
    const late = new Promise((end) => setTimeout(end, 10_000, 'nothing'));
    return { is: (await Promise.race([answer, late])) ?? null }";

fn a_lock_is_like_a_web_lock(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let tab = browser.tab(&site);
    tab.join("demo", json!({}));
    tab.run("window.lite = await (await import('/pkg/lite.js')).join('demo')");
    // With seats in memory the cluster grants locks, as with native nodes.
    tab.run("window.memory = await paxos.join('other', { memory: true, clusterSize: 1 })");
    let mut different = Vec::new();
    for (number, (what, question)) in QUESTIONS.iter().enumerate() {
        let [web, cluster, memory, lite] = ["web", "cluster", "memory", "lite"]
            .map(|of| tab.run_with(ASK, json!([of, question, format!("question {number}")])));
        for (of, is) in [("paxoskv", cluster), ("paxoskv in memory", memory), ("paxoskv/lite", lite)] {
            if is != web {
                different.push(format!("{what}: a web lock says {web}, {of} {is}"));
            }
        }
    }
    assert_eq!(different, [""; 0]);
}

/// Asks for the lock `door` with the given options, and holds it until `end` is called or it is lost.
const REQUEST: &str = "
    window.granted = new Promise((got) => {
        const task = (held) => new Promise((end) => {
            got([held.name, held.mode]);
            window.end = held.signal.onabort = end;
        });
        window.outcome = cluster.lock('door', given, task).then(() => 'released', ({ code }) => code);
    })";

/// Waits until so many requests are pending, and gives the modes of those that hold and that wait, and the number of their tabs.
const QUERY: &str = "
    for (;; await new Promise((later) => setTimeout(later, 20))) {
        const { held, pending } = await cluster.query();
        const tabs = new Set([...held, ...pending].map(({ clientId }) => clientId)).size;
        if (pending.length === given) return [...[held, pending].map((all) => all.map(({ name, mode }) => `${name} ${mode}`)), tabs];
    }";

fn tabs_share_steal_and_see_who_waits(kind: Kind) {
    let browser = Browser::start(kind);
    for memory in [false, true] {
        let site = Site::bundled();
        let tabs = browser.tabs::<4>(&site);
        tabs.iter().for_each(|tab| tab.join("demo", json!({ "memory": memory })));
        share_steal_and_see(tabs);
    }
}

fn share_steal_and_see([one, two, writer, thief]: [Tab; 4]) {
    for reader in [&one, &two] {
        reader.run_with(REQUEST, json!({ "mode": "shared" }));
        assert_eq!(reader.run("return granted"), json!(["door", "shared"]));
    }
    writer.run_with(REQUEST, json!({}));
    for tab in [&writer, &thief] {
        assert_eq!(
            tab.run_with(QUERY, json!(1)),
            json!([["door shared", "door shared"], ["door exclusive"], 3])
        );
    }
    for reader in [&one, &two] {
        assert_eq!(reader.run("end(); return outcome"), "released");
    }
    assert_eq!(writer.run("return granted"), json!(["door", "exclusive"]));
    thief.run_with(REQUEST, json!({ "steal": true }));
    assert_eq!(writer.run("return outcome"), "LeaseEnded");
    thief.run("await granted");
    assert_eq!(one.run_with(QUERY, json!(0)), json!([["door exclusive"], [], 1]));
}
