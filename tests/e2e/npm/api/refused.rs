//! A page that cannot join a cluster gets the reason.

use std::net::{IpAddr, UdpSocket};

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_all_browsers};
use serde_json::json;

in_all_browsers!(
    a_browser_that_lacks_something_is_named,
    a_missing_file_is_named,
    an_insecure_page_is_refused,
    each_method_refuses_options_that_it_does_not_have,
    loading_can_be_aborted,
    wrong_calls_are_errors_that_say_why,
);

/// An address of this machine that is not loopback, as a phone in the same network would use. Nothing is sent.
fn outer_address() -> IpAddr {
    let socket = UdpSocket::bind(("0.0.0.0", 0)).unwrap();
    socket.connect(("192.0.2.1", 9)).expect("this machine has a network, or at least a route");
    socket.local_addr().unwrap().ip()
}

fn an_insecure_page_is_refused(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::at(outer_address()));
    let tab = browser.tab(&site);
    assert_eq!(tab.run("return isSecureContext"), json!(false));
    let refused = tab.throws("await enter('demo', {})");
    assert_eq!(refused.code.as_deref(), Some("Refused"), "{refused}");
    assert!(refused.message.contains("secure context"), "{refused}");
    // A cluster of one in memory needs nothing that the page lacks.
    assert_eq!(tab.run("return paxos.PaxosError.name"), json!("PaxosError"));
}

fn a_browser_that_lacks_something_is_named(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let tab = browser.tab(&site);
    let refused = tab.throws("delete window.BroadcastChannel; await paxos.join('demo')");
    assert_eq!(refused.code.as_deref(), Some("Refused"), "{refused}");
    assert!(refused.message.contains("BroadcastChannel"), "{refused}");
}

fn loading_can_be_aborted(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let tab = browser.tab(&site);
    // The network does not answer.
    let tired = "
        const controller = new AbortController();
        window.fetch = () => new Promise(() => setTimeout(() => controller.abort(new Error('tired'))));
        await paxos.join('demo', { signal: controller.signal })";
    assert_eq!(tab.throws(tired).message, "Error: tired");
}

/// Some bundlers leave the WebAssembly out.
fn a_missing_file_is_named(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let tab = browser.tab(&site);
    let missing = "
        window.fetch = async () => new Response('not found', { status: 404 });
        await paxos.join('demo')";
    let refused = tab.throws(missing);
    assert_eq!(refused.code.as_deref(), Some("Refused"));
    assert!(refused.message.contains("/pkg/paxoskv_bg.wasm"), "{refused}");
    assert_eq!(
        tab.run("return paxos.join('demo').catch((error) => error instanceof paxos.PaxosError)"),
        true
    );
}

fn each_method_refuses_options_that_it_does_not_have(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let tab = browser.tab(&site);
    let joining = tab.throws("await paxos.join('demo', { mode: 'shared' })");
    assert_eq!(joining.code.as_deref(), Some("InvalidArgument"));
    tab.join("demo", json!({ "clusterSize": 1 }));
    tab.run("window.election = cluster.election('chief'); window.held = await election.campaign(1)");
    let calls = [
        "cluster.put('k', 1, wrong)",
        "cluster.get('k', wrong)",
        "cluster.erase('k', wrong)",
        "cluster.owner('k', wrong)",
        "cluster.keys('', wrong)",
        "cluster.watch('k', wrong)",
        "cluster.watchPrefix('', wrong)",
        "cluster.createBucket('b', wrong)",
        "cluster.dropBucket('b', wrong)",
        "cluster.lock('l', wrong, () => {})",
        "cluster.locks(wrong)",
        "cluster.barrier('b', 2, wrong)",
        "cluster.register('n', 1, wrong)",
        "cluster.whereis('n', wrong)",
        "cluster.openSession(wrong)",
        "cluster.monitor(held.session, wrong)",
        "cluster.send(held.session, 1, wrong)",
        "cluster.call(held.session, 1, wrong)",
        "cluster.messages(wrong)",
        "cluster.replace(1, wrong)",
        "cluster.resize(1, wrong)",
        "cluster.status(wrong)",
        "cluster.statuses(wrong)",
        "election.campaign(1, wrong)",
        "election.leader(wrong)",
        "election.call(1, wrong)",
        "election.observe(wrong)",
        "held.messages(wrong)",
        "(await cluster.session).states(wrong)",
    ];
    for call in calls {
        // Every method has a `signal`, and `join` alone a `persist`.
        let refused = tab.throws(&format!(
            "const wrong = {{ signal: undefined, mode: undefined, persist: true }}; await {call}"
        ));
        assert_eq!(refused.code.as_deref(), Some("InvalidArgument"), "{call}: {refused}");
        let names = ["options.persist", "signal"];
        assert!(names.iter().all(|name| refused.message.contains(name)), "{call}: {refused}");
    }
    assert_eq!(
        tab.throws("await cluster.get('k', { mode: 'shared' })").code.as_deref(),
        Some("InvalidArgument")
    );
    // It is a promise that is rejected, and no error at once.
    assert_eq!(tab.run("return cluster.get('k', { mode: 1 }).catch(({ code }) => code)"), "InvalidArgument");
}

fn wrong_calls_are_errors_that_say_why(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let tab = browser.tab(&site);
    #[track_caller]
    fn fails(tab: &Tab, body: &str, code: &str) {
        let thrown = tab.throws(body);
        assert_eq!(thrown.code.as_deref(), Some(code), "{body}: {thrown}");
    }
    fails(&tab, "await enter('demo', { clusterSize: 0 })", "InvalidArgument");
    fails(&tab, "await enter('demo', { clustersize: 3 })", "InvalidArgument");
    tab.join("demo", json!({ "clusterSize": 1 }));
    fails(&tab, "await cluster.put('f', () => 1)", "InvalidArgument");
    fails(&tab, "await cluster.put('k'.repeat(5000), 1)", "TooLarge");
    fails(&tab, "await cluster.lock('\\ud800', () => {})", "InvalidArgument");
    fails(&tab, "await cluster.put('k', new Uint8Array(2 << 20))", "TooLarge");
    tab.run("await cluster.leave()");
    fails(&tab, "await cluster.get('k')", "Closed");
}
