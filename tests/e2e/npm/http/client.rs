//! `paxoskv/http` under a browser's cache and connection limit.

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_both_browsers};
use paxoskv_harness::processes::{Cluster, run, write_secret};
use serde_json::json;
use tempfile::TempDir;

in_both_browsers!(
    back_does_not_show_an_erased_value,
    writes_with_a_timeout_outlast_a_restart,
    many_watches_leave_room_for_writes_and_renewals,
    waiting_calls_of_several_tabs_leave_room_for_writes_and_renewals,
    waiting_calls_leave_room_without_web_locks,
);

/// Browsers prefer their cache for requests that a page makes while it loads after Back.
fn back_does_not_show_an_erased_value(kind: Kind) {
    let files = TempDir::new().unwrap();
    let copy = std::process::Command::new("cp")
        .args(["-R", concat!(env!("CARGO_MANIFEST_DIR"), "/../../web/pkg")])
        .arg(files.path())
        .status();
    assert!(copy.unwrap().success());
    // The lock and the listener keep the page out of the back/forward cache, so that its script runs again.
    let page = "<!doctype html><output></output><script type=module>
        import { connect } from './pkg/http.js';
        navigator.locks.request('page', () => new Promise(() => {}));
        addEventListener('unload', () => {});
        const found = await connect(`http://${location.search.slice(1)}`).get('k');
        document.querySelector('output').textContent = found?.value ?? 'vacant';
        </script>";
    std::fs::write(files.path().join("first.html"), page).unwrap();
    std::fs::write(files.path().join("second.html"), "<!doctype html>second").unwrap();
    let (browser, site) = (Browser::start(kind), Site::of(files));
    let cluster = Cluster::up(&["--allow-origin", &site.origin()]);
    cluster.run(1, &["put", "k", "stored", "--erasable"]).done();
    let tab = browser.open(&format!("{}/second.html", site.origin()));
    tab.go(&format!("{}/first.html?{}", site.origin(), cluster.address(1)));
    tab.shows("output", "stored");
    tab.go(&format!("{}/second.html", site.origin()));
    cluster.run(1, &["erase", "k"]).done();
    tab.back();
    tab.shows("output", "vacant");
}

fn writes_with_a_timeout_outlast_a_restart(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let mut cluster = Cluster::up(&["--allow-origin", &site.origin()]);
    cluster.run(2, &["put", "old", "1", "--erasable"]).done();
    cluster.kill(1);
    let tab = browser.tab(&site);
    tab.run_with(
        "const client = (await import('/pkg/http.js')).connect(given), timed = { timeout: 120000 };
         window.writes = [client.put('a', 1, timed), client.set('b', 1, timed), client.erase('old', timed)];
         await client.get('a').catch(() => {});",
        json!(format!("http://{}", cluster.address(1))),
    );
    cluster.start(1);
    let results = tab.run("return (await Promise.all(writes)).map((result) => result.won ?? result)");
    assert_eq!(results, json!([true, true, true]));
}

fn many_watches_leave_room_for_writes_and_renewals(kind: Kind) {
    let (browser, site, directory) = (Browser::start(kind), Site::bundled(), TempDir::new().unwrap());
    let secret = directory.path().join("secret").display().to_string();
    write_secret(&secret, "a secret for the tests of watches");
    let cluster = Cluster::up(&["--allow-origin", &site.origin(), "--secret-file", &secret]);
    let pass = run(&["ticket", "--secret-file", &secret, "--for", "1h"]).done();
    let seen = browser.tab(&site).run_with(
        "const { connect } = await import('/pkg/http.js');
         const client = connect(given.url, { pass: given.pass });
         return client.lock('door', { ttl: 60000 }, async (held) => {
             const watches = Array.from({ length: 20 }, (_, key) => client.watch(key));
             const next = () => Promise.all(watches.map(async (watch) => (await watch.next()).value.value));
             await next();
             for (const key of watches.keys()) await client.put(key, key, { mutable: true });
             const values = await next();
             return [values, (await client.swap(0, '0.0', 1)).won, await client.renewSession(held.session)];
         })",
        json!({ "url": format!("http://{}", cluster.address(1)), "pass": pass.line() }),
    );
    assert_eq!(seen, json!([(0..20).collect::<Vec<_>>(), true, 60_000]));
}

fn waiting_calls_of_several_tabs_leave_room_for_writes_and_renewals(kind: Kind) {
    waiting_calls_leave_room(kind, 3, 2, "");
}

fn waiting_calls_leave_room_without_web_locks(kind: Kind) {
    waiting_calls_leave_room(kind, 1, 6, "delete Navigator.prototype.locks");
}

/// Requests a lock whose queue is never empty, while other calls have both slots. The rivals use another host.
fn passes_endless_rivals(tab: &Tab, cluster: &Cluster) {
    tab.run_with(
        "const stop = new AbortController(), { signal } = stop, url = `http://${given}/v1/locks/busy`;
         const parked = [1, 2].map(() => client.lock('door', { signal }, () => {}));
         let rivals;
         await new Promise((granted) => (rivals = [1, 2, 3].map(async () => {
             while (!signal.aborted) {
                 const { session } = await (await fetch(`${url}?wait=60s`, { method: 'POST' })).json();
                 granted(await new Promise((go) => setTimeout(go, 100)));
                 await fetch(`${url}?session=${session}`, { method: 'DELETE' });
             }
         })));
         await Promise.all([1, 2].map(() => client.lock('busy', () => {})));
         stop.abort();
         await Promise.all([...rivals, Promise.allSettled(parked)]);",
        json!(cluster.address(2).to_string()),
    );
}

/// Each of `tabs` tabs runs `prelude`, and then waits `calls` times for each of a lock, a leadership and a value.
fn waiting_calls_leave_room(kind: Kind, tabs: usize, calls: usize, prelude: &str) {
    let (browser, site) = (Browser::start(kind), Site::bundled());
    let cluster = Cluster::up(&["--allow-origin", &site.origin()]);
    let tabs: Vec<_> = (0..tabs).map(|_| browser.tab(&site)).collect();
    for tab in &tabs {
        tab.run(prelude);
        tab.run_with(
            "window.client = (await import('/pkg/http.js')).connect(given)",
            json!(format!("http://{}", cluster.address(1))),
        );
    }
    tabs[0].run(
        "window.holder = await client.openSession({ ttl: 600000 });
         await client.lock('door', { session: holder }, (held) => held.detach());
         await client.election('chair').campaign(0, { session: holder });",
    );
    passes_endless_rivals(&tabs[0], &cluster);
    for tab in &tabs {
        tab.run_with(
            "window.waiting = Array.from({ length: given }, () => Promise.all([
                 client.lock('door', (held) => held.name),
                 client.election('chair').campaign(1).then((held) => held.release()).then(() => 'led'),
                 client.get('news', { wait: true }).then((found) => found.value),
             ]));",
            json!(calls),
        );
    }
    let seen = tabs[0].run(
        "const impatient = await Promise.all([
             client.lock('door', { wait: 2000, timeout: 20000 }, () => {}).catch((error) => error.code),
             client.lock('door', { signal: AbortSignal.timeout(1000) }, () => {}).catch((error) => error.name),
             client.get('news', { wait: true, timeout: 2000 }).catch((error) => error.code),
         ]);
         const ttl = await client.renewSession(holder);
         const { won } = await client.lock('free', () => client.put('news', 'out'));
         await holder.close();
         return [impatient, ttl, won];",
    );
    assert_eq!(seen, json!([["Taken", "TimeoutError", "Timeout"], 600_000, true]));
    for tab in &tabs {
        assert_eq!(tab.run("return Promise.all(waiting)"), json!(vec![["door", "led", "out"]; calls]));
    }
}
