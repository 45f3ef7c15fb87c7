//! Workers are members, too: dedicated, shared and service workers.

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_all_browsers};
use serde_json::json;

in_all_browsers!(a_dedicated_worker_is_a_member, a_service_worker_is_a_member, a_shared_worker_is_a_member,);

/// Gives the tab a function `ask`, which has the worker perform something.
const ASK: &str = r#"
    globalThis.ask = (body) => new Promise((resolve, reject) => {
        const { port1, port2 } = new MessageChannel();
        port1.onmessage = ({ data }) => "error" in data ? reject(new Error(data.error)) : resolve(data.value);
        target.postMessage(body, [port2]);
    });
"#;

/// The tab and its worker agree, and a lock has one holder among them.
#[track_caller]
fn is_a_member(kind: Kind, worker: &str) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let tab: Tab = browser.tab(&site);
    tab.join("demo", json!({}));
    tab.run(&format!("{worker} {ASK}"));
    let asked = |body: &str| tab.run_with("return ask(given)", json!(body));

    let put =
        asked("const { won, value } = await cluster.put('leader', 'the worker'); return { won, value };");
    assert_eq!(put, json!({ "won": true, "value": "the worker" }));
    assert_eq!(tab.put("leader", json!("the tab"))["value"], json!("the worker"));

    let is_free = "return cluster.lock('job', { ifAvailable: true }, (held) => held !== null)";
    asked(
        "return new Promise((held) => cluster.lock('job', () => { held(); return new Promise((end) => globalThis.end = end); }))",
    );
    assert_eq!(tab.run(is_free), json!(false));
    asked("globalThis.end()");
    assert_eq!(tab.run("return cluster.lock('job', () => true)"), json!(true));
}

fn a_dedicated_worker_is_a_member(kind: Kind) {
    is_a_member(kind, "const target = new Worker('/worker.js', { type: 'module' });");
}

fn a_shared_worker_is_a_member(kind: Kind) {
    is_a_member(kind, "const target = new SharedWorker('/worker.js', { type: 'module' }).port;");
}

fn a_service_worker_is_a_member(kind: Kind) {
    is_a_member(
        kind,
        "await navigator.serviceWorker.register('/worker.js', { type: 'module' });
         const target = (await navigator.serviceWorker.ready).active;",
    );
}
