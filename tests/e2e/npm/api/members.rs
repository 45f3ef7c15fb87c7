//! What a page sees of its member: iframes, `await using`, the end of the page, the status and the quorum.

use paxoskv_browsers::{Browser, Kind, Site, in_both_browsers};
use paxoskv_harness::guide::scripts;
use serde_json::json;

use crate::support::entries::{expect, native_cluster, ws_tabs};
use crate::tabs::basics::cluster;

in_both_browsers!(a_page_that_ends_leaves_no_uncaught_error, the_active_tab_steals_the_leadership);

/// The page runs the README's example, holds a lock and has calls pending.
fn a_page_that_ends_leaves_no_uncaught_error(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let [other, tab] = cluster(&browser, &site);
    let example = scripts(include_str!("../../../../README.md"), "Browser tabs")[0];
    let start = "
        const note = (error) => (sessionStorage.failure = localStorage.failure = error);
        const code = given.replace('\"paxoskv/lite\"', `\"${location.origin}/pkg/paxoskv.js\"`);
        import(URL.createObjectURL(new Blob([code], { type: 'text/javascript' }))).catch(note);
        await new Promise((log) => (console.log = log));
        const untilLost = ({ signal }) => new Promise((lost) => (signal.onabort = lost));
        await new Promise((got) => cluster.lock('door', (held) => (got(), untilLost(held))).catch(note));
        cluster.lock('door', Boolean).catch(note);
        cluster.get('never', { wait: true }).catch(note)";
    let vacant =
        "await until(cluster.watch('leader'), ({ vacant }) => vacant); await cluster.lock('door', Boolean)";
    tab.run_with(start, json!(example));
    tab.reload();
    assert_eq!(tab.run("return sessionStorage.failure"), json!(null));
    other.run(vacant);
    tab.join("demo", json!({}));
    tab.run_with(start, json!(example));
    tab.close();
    other.run(vacant);
    assert_eq!(other.run("return localStorage.failure"), json!(null));
}

/// Its value and its signal come from an iframe.
fn the_active_tab_steals_the_leadership(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let [one, two] = cluster(&browser, &site);
    one.run(
        "const { signal } = await cluster.election('chair').campaign('one');
         window.lost = new Promise((resolve) => (signal.onabort = () => resolve(signal.reason.code)))",
    );
    let leader = two.run(
        "const frame = document.body.appendChild(document.createElement('iframe')).contentWindow;
         const [election, { signal }] = [cluster.election('chair'), new frame.AbortController()];
         await using held = await election.campaign(frame.Uint8Array.of(2), { steal: true, signal });
         return [...(await election.leader()).value]",
    );
    assert_eq!(leader, json!([2]));
    expect(&one, &[("lost", json!("LeaseEnded")), ("cluster.election('chair').leader()", json!(null))]);
}

#[test]
fn an_observer_calls_no_seat_its_own() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::new());
    let nodes = native_cluster(&site);
    let ([native], [among_tabs]) = (ws_tabs(&browser, &site, &nodes), cluster(&browser, &site));
    let own = "return (await cluster.status()).seats.filter(({ state }) => state === 'self').length";
    assert_eq!(native.run(own), 0);
    assert_ne!(among_tabs.run(own), 0);
    among_tabs.join("demo", json!({ "seat": [] }));
    assert_eq!(among_tabs.run(own), 0);
}

#[test]
fn watches_report_the_loss_and_return_of_the_quorum() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::new());
    let mut nodes = native_cluster(&site);
    let [tab] = ws_tabs(&browser, &site, &nodes);
    tab.up(3);
    tab.run(
        "window.reports = [[], [], [], [], []];
         const to = (at) => ({ onQuorum: (hasQuorum) => reports[at].push(hasQuorum) });
         window.watch = cluster.watch('key', to(0));
         await watch.next();
         cluster.watchPrefix('', to(1)).next();
         cluster.election('chair').observe(to(2)).next();
         console.warn = (warning) => warning.includes('a watch') && reports[3].push(!warning.includes('no quorum'));
         cluster.watch('key').next();
         await cluster.watch('key', to(4)).return()",
    );
    let reported = "
        while (reports.slice(0, 4).some((all) => all.at(-1) !== given)) await new Promise((go) => setTimeout(go, 20));
        return reports.map((all) => all.slice(-2).join())";
    nodes.kill(2);
    nodes.kill(3);
    tab.run_with(reported, json!(false));
    nodes.start(2);
    assert_eq!(
        tab.run_with(reported, json!(true)),
        json!(["false,true", "false,true", "false,true", "false,true", ""])
    );
    assert_eq!(tab.run("await cluster.put('key', 1); return (await watch.next()).value.value"), 1);
}

/// The watch starts without a quorum. Counting the tab's single link would never report one.
#[test]
fn a_watch_that_reaches_one_seat_reports_the_quorum_of_that_seat() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::new());
    let mut nodes = native_cluster(&site);
    nodes.kill(2);
    nodes.kill(3);
    let tab = browser.open(&site.ws_url());
    tab.run_with(
        "window.WebSocket = new Proxy(WebSocket, { construct(Socket, [url]) {
             if (!url.includes(given)) throw new DOMException('blocked', 'SecurityError');
             return new Socket(url);
         } })",
        json!(nodes.address(1)),
    );
    tab.join(nodes.name(), json!({ "ws": format!("ws://{}", nodes.address(1)) }));
    tab.run(
        "await new Promise((lost) => (window.back = new Promise((back) =>
             cluster.watch('key', { onQuorum: (hasQuorum) => (hasQuorum ? back() : lost()) }))))",
    );
    nodes.start(2);
    assert_eq!(tab.run("await back; return (await cluster.statuses().next()).value.quorum"), false);
}
