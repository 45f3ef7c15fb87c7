//! `paxoskv/lite`: tabs of one browser agree without WebAssembly.

use paxoskv_browsers::{Browser, Call, Kind, Site, Tab, in_all_browsers};
use serde_json::{Value as Json, json};

in_all_browsers!(
    a_lock_passes_on_when_its_holder_leaves,
    a_request_goes_to_whoever_is_in_office,
    a_tab_that_hangs_loses_its_lock,
    keys_have_one_value_until_that_has_ended,
    wrong_calls_are_errors,
);

/// Tabs that have joined.
#[track_caller]
pub(crate) fn tabs<const N: usize>(browser: &Browser, site: &Site) -> [Tab; N] {
    let tabs = browser.tabs::<N>(site);
    for tab in &tabs {
        tab.run("window.lite = await import('/pkg/lite.js'); window.cluster = await lite.join('demo')");
    }
    tabs
}

/// Takes a lock, and holds it until `end` is called. Resolves to its token, and later what became of it is in `fate`.
pub(crate) const HOLD: &str = "return new Promise((token) => {
    window.fate = cluster.lock('job', (held) => {
        token(held.fencingToken);
        return new Promise((end) => { window.end = end; held.signal.onabort = end; });
    }).then(() => 'done', (error) => error.code);
})";

fn keys_have_one_value_until_that_has_ended(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let [one, two, three] = tabs(&browser, &site);
    let watch = three.start(
        "const seen = [];
         for await (const { vacant, value, generation } of cluster.watch('theme')) {
             seen.push([generation, vacant ? null : value]);
             if (value === 'light') return seen;
         }",
    );
    let waiting = two.start("return cluster.get('theme', { wait: true })");
    assert_eq!(
        one.run("return cluster.put('theme', 'dark', { erasable: true })"),
        json!({ "value": "dark", "generation": 0, "won": true })
    );
    assert_eq!(waiting.end(), json!({ "value": "dark", "generation": 0 }));
    assert_eq!(two.put("theme", json!("light")), json!({ "value": "dark", "generation": 0, "won": false }));
    assert_eq!(two.run("return cluster.erase('theme')"), true);
    assert_eq!(two.run("return cluster.erase('theme')"), false);
    assert_eq!(two.put("theme", json!("light")), json!({ "value": "light", "generation": 1, "won": true }));
    let seen = watch.end();
    assert_eq!(seen.as_array().unwrap().last(), Some(&json!([1, "light"])), "{seen}");

    // A key bound to a tab ends with that tab; a key with a time ends when it is over.
    one.run("await cluster.put('here', 1, { session: cluster.session })");
    one.run("await cluster.put('brief', 1, { expiresIn: 200 })");
    let vacant = "for await (const { vacant } of cluster.watch(given)) if (vacant) return true";
    assert_eq!(two.get("here")["value"], 1);
    assert_eq!(two.run_with(vacant, json!("brief")), true);
    let gone = two.start("for await (const { vacant } of cluster.watch('here')) if (vacant) return true");
    one.close();
    assert_eq!(gone.end(), true);
    assert_eq!(two.put("here", json!(2))["generation"], 1);

    // Values outlive the tabs.
    two.close();
    three.close();
    let [later] = tabs(&browser, &site);
    assert_eq!(later.get("theme"), json!({ "value": "light", "generation": 1 }));
}

fn a_lock_passes_on_when_its_holder_leaves(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let [one, two, three] = tabs(&browser, &site);
    assert_eq!(one.run(HOLD), 0);
    let is_free = "return cluster.lock('job', { ifAvailable: true }, (held) => held !== null)";
    assert_eq!(two.run(is_free), false);
    let waiting = two.start(HOLD);
    one.close();
    assert_eq!(waiting.end(), 1);
    // It is stolen.
    assert_eq!(three.run("return cluster.lock('job', { steal: true }, (held) => held.fencingToken)"), 2);
    assert_eq!(two.run("return fate"), "LeaseEnded");
    // It is shared.
    let shared = "return new Promise((held) => cluster.lock('job', { mode: 'shared' }, () => {
        held(true);
        return new Promise((end) => { window.end = end; });
    }))";
    assert_eq!([&two, &three].map(|tab| tab.run(shared)), [true, true]);
    let alone = two.start("return cluster.lock('job', () => true)");
    assert_eq!(two.run(is_free), false);
    two.run("end()");
    three.run("end()");
    assert_eq!(alone.end(), true);
    // Waiting can be given up, and a tab that leaves has lost what it held.
    assert!(two.run(HOLD).as_u64() > Some(2));
    let given_up = "return cluster.lock('job', { signal: AbortSignal.timeout(100) }, () => {})
        .catch((error) => error.name)";
    assert_eq!(three.run(given_up), "TimeoutError");
    assert_eq!(
        two.run("await cluster.leave(); return [await fate, (await cluster.closed).code]"),
        json!(["LeaseEnded", "Closed"])
    );
    assert_eq!(three.run(is_free), true);
}

fn a_request_goes_to_whoever_is_in_office(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let [one, two, three] = tabs(&browser, &site);
    let campaign = |tab: &Tab| tab.run("window.office = await cluster.election('chief').campaign('me')");
    let ask = "return cluster.election('chief').call(2).catch((error) => error.code)";
    let answer = |tab: &Tab| {
        tab.run(
            "for await (const { data, answer } of office.messages()) { await answer(data + 1); return data }",
        )
    };
    let asked: Call<'_> = three.start(ask);
    campaign(&one);
    assert_eq!(answer(&one), 2);
    assert_eq!(asked.end(), json!({ "value": 3, "generation": 0 }));

    // Its messages end with the office.
    let ends = "const next = office.messages().next(); await office.release(); return (await next).done";
    assert_eq!(one.run(ends), true);
    campaign(&one);

    // The leader goes before it has received the request, so the next one has it.
    let asked = three.start(ask);
    let next = two.start("window.office = await cluster.election('chief').campaign('me')");
    one.close();
    next.end();
    assert_eq!(answer(&two), 2);
    assert_eq!(asked.end(), json!({ "value": 3, "generation": 2 }));

    // It goes when it has received it: nobody knows what it has done.
    let asked = three.start(ask);
    assert_eq!(two.run("for await (const { data } of office.messages()) return data"), 2);
    let vacant = three
        .start("for await (const { vacant } of cluster.election('chief').observe()) if (vacant) return true");
    two.close();
    assert_eq!(asked.end(), "Timeout");
    assert_eq!(vacant.end(), true);
}

/// The first one has the lock. The other one's minute takes a second and a half.
#[track_caller]
fn impatient(browser: &Browser, site: &Site) -> [Tab; 2] {
    let [one, two] = browser.tabs(site);
    let join = "window.lite = await import('/pkg/lite.js'); window.cluster = await lite.join('demo')";
    one.run(join);
    two.run("const real = setTimeout; window.setTimeout = (done, time) => real(done, time / 40)");
    two.run(join);
    assert_eq!(one.run(HOLD), 0);
    [one, two]
}

fn a_tab_that_hangs_loses_its_lock(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let [one, two] = impatient(&browser, &site);
    let waiting = two.start("return cluster.lock('job', (held) => [held.fencingToken, Date.now()])");
    // It answers as long as it runs.
    std::thread::sleep(std::time::Duration::from_secs(3));
    // Firefox fires the timers of a background tab once a second, so the takeover takes over 8 s.
    let hung = one.start("const end = Date.now() + 16000; while (Date.now() < end); return end");
    let taken = waiting.end();
    assert_eq!(taken[0], 1);
    assert!(taken[1].as_u64() < hung.end().as_u64(), "before it ran again");
    assert_eq!(one.run("return fate"), "LeaseEnded");
}

fn wrong_calls_are_errors(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let [tab] = tabs(&browser, &site);
    for call in [
        "lite.join(1)",
        "lite.join('demo', { ws: 'ws://127.0.0.1:7401' })",
        "cluster.put({}, 1)",
        "cluster.put('k', () => {})",
        "cluster.put('k', 1, { bucket: 'b' })",
        "cluster.put('k', 1, { expiresIn: '200' })",
        "cluster.put('k', 1, { expiresIn: NaN })",
        "cluster.lock(1, () => {})",
        "cluster.lock('l', { timeout: -1 }, () => {})",
        "cluster.lock('l', { mode: 'share' }, () => {})",
        "cluster.lock('l', { steal: true, mode: 'shared' }, () => {})",
        "cluster.lock('l', { steal: true, ifAvailable: true }, () => {})",
        "cluster.lock('l')",
        "cluster.get('k', { signal: 1 })",
        "cluster.watch('k', { signal: {} }).next()",
        "lite.join('demo', { signal: 'now' })",
    ] {
        assert_eq!(tab.throws(&format!("await {call}")).code.as_deref(), Some("InvalidArgument"), "{call}");
    }
    assert_eq!(
        tab.run("await cluster.put('k', 1); return cluster.get('k')"),
        json!({ "value": 1, "generation": 0 })
    );
    assert_eq!(tab.throws("await cluster.erase('k')").code.as_deref(), Some("InvalidArgument"));
    tab.run("await cluster.leave()");
    assert_eq!(tab.throws("await cluster.get('k')").code.as_deref(), Some("Closed"));
    let _: Json = tab.run("return (await lite.join('demo')).get('k')");
}
