//! Runs the JavaScript of the manual's recipes in tabs that close or crash in the middle of their work.

use std::collections::HashMap;
use std::net::{TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_both_browsers};
use paxoskv_harness::guide::scripts;
use paxoskv_harness::processes::{Cluster, until};
use serde_json::json;
use tokio_tungstenite::tungstenite::handshake::server::Request;
use tokio_tungstenite::tungstenite::{WebSocket, accept_hdr};

in_both_browsers!(
    a_job_is_done_once_a_day,
    a_name_is_taken_once,
    a_note_is_written_once,
    one_tab_has_the_socket,
    the_socket_is_accepted_after_eviction,
);

/// How a tab ends, and the module that the page has.
type Case = (fn(Tab), &'static str);

const CASES: [Case; 3] = [(Tab::close, "paxoskv.js"), (Tab::crash, "paxoskv.js"), (Tab::crash, "lite.js")];

const NAMES: &str = include_str!("../../../../docs/recipes/names.md");
const REFERENCE: &str = include_str!("../../../../docs/reference/javascript.md");
const TABS: &str = include_str!("../../../../docs/recipes/tabs.md");

/// Runs the first block as a module, and gives the page what that exports. A second block is its worker's.
#[track_caller]
pub(crate) fn load(tab: &Tab, module: &str, blocks: &[&str]) {
    begin(tab, module, blocks);
    tab.run("Object.assign(window, await loaded)");
}

/// The same, for a module that may never be done.
#[track_caller]
fn begin(tab: &Tab, module: &str, blocks: &[&str]) {
    tab.run_with(
        r#"const address = (code) => URL.createObjectURL(new Blob([code], { type: "text/javascript" }));
           const code = given.blocks[0]
               .replace('"paxoskv"', `"${location.origin}/pkg/${given.module}"`)
               .replace('new URL("notes-worker.js", import.meta.url)', () => `"${address(given.blocks[1])}"`);
           window.loaded = import(address(code));"#,
        json!({ "module": module, "blocks": blocks }),
    );
}

/// Stands in for the application's server, which answers with the given status, or not at all. The day changes only when a test
/// says so.
const SERVER: &str = r#"
    window.day = "2026-01-31";
    Date.prototype.toISOString = Date.prototype.toDateString = () => day;
    window.jobs = 0;
    const real = fetch;
    window.begun = new Promise((begin) => {
        window.fetch = (address, options) => {
            if (address !== "/summary") return real(address, options);
            jobs += 1;
            begin();
            return new Promise((answer) => given && answer(new Response(null, { status: given })));
        };
    });
"#;

fn a_job_is_done_once_a_day(kind: Kind) {
    let browser = Browser::start(kind);
    let code = scripts(TABS, "Run a daily job").concat();
    for (end, module) in CASES {
        let site = Site::new();
        let open = |status: Option<u16>| {
            let tab = browser.tab(&site);
            tab.run_with(SERVER, json!(status));
            load(&tab, module, &[&code]);
            tab
        };
        let jobs = |tab: &Tab| tab.run("return jobs").as_u64().unwrap();
        let witness = browser.tab(&site);
        witness.run_with(
            "const { join } = await import(`/pkg/${given}`); window.cluster = await join('app')",
            json!(module),
        );

        let first = open(None);
        first.run("await begun");
        let second = open(Some(503));
        let call = second.start("return today()");
        let is_locked = "return cluster.lock('summary', { ifAvailable: true }, (held) => held === null)";
        assert_eq!(witness.run(is_locked), true, "only one tab at a time is at work");
        end(first);
        call.end();
        assert!(jobs(&second) > 0, "the second tab has begun the work again");

        // The server has not done it, so the next tabs try.
        let (third, fourth) = (open(Some(200)), open(Some(200)));
        for call in [&third, &fourth].map(|tab| tab.start("return today()")) {
            call.end();
        }
        assert_eq!(jobs(&third) + jobs(&fourth), 1);

        let greet = [&second, &third, &fourth].map(|tab| tab.start("return greets()"));
        let greet = greet.map(|call| call.end());
        assert_eq!(greet.iter().filter(|greets| **greets == true).count(), 1, "{greet:?}");

        assert_eq!(third.run("day = '2026-02-01'; jobs = 0; await today(); return jobs"), 1);
    }
}

/// By tabs of two browsers, and by a program on a server.
fn a_name_is_taken_once(kind: Kind) {
    let site = Site::new();
    let cluster = Cluster::up(&["--allow-origin", &site.origin()]);
    let code = scripts(NAMES, "Claim a name from a browser")
        .concat()
        .replace("\"default\"", &format!("{:?}", cluster.name()))
        .replace("wss://example.org", &format!("ws://{}", cluster.address(2)))
        .replace("\"paxoskv/ws\"", "\"paxoskv\"");
    let (here, there) = (Browser::start(kind), Browser::start(Kind::Chromium));
    let [one, other] = [&here, &there].map(|browser| {
        let tab = browser.tab(&site);
        load(&tab, "ws/paxoskv.js", &[&code]);
        tab
    });
    assert_eq!(one.run("return claim('Anna')"), true);
    assert_eq!(other.run("return claim('anna')"), false);
    assert_eq!(cluster.json(1, &["put", "user/anna", "server"])["won"], false);
    assert_eq!(cluster.json(3, &["put", "user/bert", "server"])["won"], true);
    assert_eq!(other.run("return claim('Bert')"), false);
    one.reload();
    load(&one, "ws/paxoskv.js", &[&code]);
    assert_eq!(one.run("return claim('anna')"), true, "it is the same account");
}

/// The sockets of the application's server, each with the query that it was opened with.
#[allow(clippy::result_large_err, reason = "the callback's type is tungstenite's")]
pub(crate) fn sockets() -> (u16, Receiver<(String, WebSocket<TcpStream>)>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let (sender, sockets) = channel();
    std::thread::spawn(move || {
        for stream in listener.incoming().map_while(Result::ok) {
            let mut query = String::new();
            let answer = |request: &Request, response| {
                query = request.uri().query().unwrap_or_default().to_owned();
                Ok(response)
            };
            let Ok(socket) = accept_hdr(stream, answer) else { continue };
            if sender.send((query, socket)).is_err() {
                return;
            }
        }
    });
    (port, sockets)
}

/// Says when the page has the channel by which tabs hand on what they receive.
const LISTENS: &str = "
    window.listens = new Promise((done) => {
        window.BroadcastChannel = class extends BroadcastChannel {
            constructor(name) {
                super(name);
                if (name === 'news') setTimeout(done);
            }
        };
    })";

fn one_tab_has_the_socket(kind: Kind) {
    let browser = Browser::start(kind);
    let code = scripts(TABS, "Share a WebSocket").concat();
    for (end, module) in CASES {
        let (site, (port, sockets)) = (Site::new(), sockets());
        let code = code.replace("wss://example.org", &format!("ws://127.0.0.1:{port}"));
        let code = format!("window.leave = () => cluster.leave(); {code}");
        let open = || {
            let tab = browser.tab(&site);
            tab.run(LISTENS);
            begin(&tab, module, &[&code]);
            tab.run("await listens");
            tab
        };
        let next = || sockets.recv_timeout(Duration::from_secs(30)).expect("a socket");
        let first = open();
        let (before, mut socket) = next();
        let second = open();
        socket.send("one".into()).unwrap();
        [&first, &second].into_iter().for_each(|tab| tab.shows("body", "one"));
        end(first);
        let (query, mut socket) = next();
        let ((store, token), (same, earlier)) = (fence(&query), fence(&before));
        assert!(store == same && token > earlier, "{before}, then {query}");
        socket.send(", two".into()).unwrap();
        second.shows("body", "one, two");
        assert!(sockets.try_recv().is_err(), "there is one socket");
        second.run("await leave(); await loaded");
    }
}

/// Splits a socket's query into what the server counts tokens by, and the token.
fn fence(query: &str) -> (&str, u64) {
    let (store, token) = query.split_once("token=").unwrap();
    (store, token.parse().unwrap())
}

/// Deletes the origin's databases under its open tabs, and keeps its cookies, as eviction does.
pub(crate) fn evict(kind: Kind, tab: &Tab, site: &Site) {
    if kind == Kind::Chromium {
        let what = json!({ "origin": site.origin(), "storageTypes": "indexeddb" });
        tab.devtools("Storage.clearDataForOrigin", what);
    } else {
        tab.run(
            "await Promise.all((await indexedDB.databases()).map(({ name }) =>
                 new Promise((done) => (indexedDB.deleteDatabase(name).onsuccess = done))))",
        );
    }
}

fn the_socket_is_accepted_after_eviction(kind: Kind) {
    let browser = Browser::start(kind);
    let code = scripts(TABS, "Share a WebSocket").concat();
    for module in ["lite.js", "paxoskv.js"] {
        let (site, (port, sockets)) = (Site::new(), sockets());
        let tab = browser.tab(&site);
        begin(&tab, module, &[&code.replace("wss://example.org", &format!("ws://127.0.0.1:{port}"))]);
        let mut highest = HashMap::new();
        let mut accept = || {
            let (query, socket) = sockets.recv_timeout(Duration::from_secs(60)).expect(module);
            let (store, token) = fence(&query);
            assert!(highest.insert(store.to_owned(), token) < Some(token), "{module}: {query} is locked out");
            (token, socket)
        };
        drop(accept());
        let (before, _open) = accept();
        evict(kind, &tab, &site);
        let (after, mut socket) = accept();
        assert!(after < before, "{module}: tokens restart");
        socket.send("news".into()).unwrap();
        tab.shows("body", "news");
        tab.close();
    }
}

#[test]
fn the_active_tab_leads() {
    let browser = Browser::start(Kind::Chromium);
    // The driver's own switching between tabs must not count.
    let code = scripts(TABS, "Let the active tab lead").concat().replace("focus", "activate");
    for module in ["lite.js", "paxoskv.js"] {
        let site = Site::new();
        let tabs = browser.tabs::<2>(&site);
        for tab in &tabs {
            load(tab, module, &[&code]);
            tab.run("dispatchEvent(new Event('activate'))");
            tab.shows("title", "Playing");
        }
        tabs[0].shows("title", "Paused");
    }
}

fn a_note_is_written_once(kind: Kind) {
    let browser = Browser::start(kind);
    let example = include_str!("../../../../web/examples/typescript/src/database.ts");
    let (javascript, _types) = example.split_once("declare global").unwrap();
    let code: Vec<&str> = javascript.split("// notes-worker.js\n").collect();
    for (end, module) in CASES {
        let site = Site::new();
        let open = || {
            let tab = browser.tab(&site);
            load(&tab, module, &code);
            tab
        };
        let first = open();
        assert_eq!(first.run("return notes('one')"), json!(["one"]));
        let (second, third) = (open(), open());
        assert_eq!(second.run("return notes('two')"), json!(["one", "two"]));

        // The first tab ends when its worker has written the third note, and before it has answered. The page's handler
        // is kept, or the garbage collector could drop the request, which refuses it.
        first.run(
            "const { set } = Object.getOwnPropertyDescriptor(Worker.prototype, 'onmessage');
             window.written = new Promise((done) => {
                 Object.defineProperty(Worker.prototype, 'onmessage', {
                     set(handler) { window.kept = handler; set.call(this, done); },
                 });
             })",
        );
        let call = second.start("return notes('three')");
        first.run("await written");
        end(first);
        let all = json!(["one", "two", "three"]);
        assert_eq!(call.end(), all);
        assert_eq!(third.run("return notes()"), all);
    }
}

#[test]
fn tabs_share_a_counter() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::new());
    let tabs = browser.tabs::<2>(&site);
    for module in ["paxoskv.js", "lite.js"] {
        for (number, tab) in (1..).zip(&tabs) {
            load(tab, module, &scripts(TABS, "Share a counter"));
            assert_eq!(tab.run("document.title = ''; showCount(); return nextNumber()"), number);
        }
        until("the first tab's title", || (tabs[0].run("return document.title") == "2 drafts").then_some(()));
    }
}

#[test]
fn a_lock_passes_between_invocations() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::new());
    let cluster = crate::support::entries::native_cluster(&site);
    let code = scripts(REFERENCE, "Sessions with a TTL")[0].replace("paxoskv/ws", "paxoskv");
    let tab = browser.tab(&site);
    let invoke = |seat, call: &str| {
        tab.reload();
        let code = code.replace("default", cluster.name()).replace("127.0.0.1:7401", &cluster.address(seat));
        load(&tab, "ws/paxoskv.js", &[&code]);
        tab.run(call)
    };
    let id = invoke(1, "return begin()")["id"].take();
    assert_eq!(invoke(2, &format!("return proceed({id})")), 60_000);
    assert_eq!(invoke(3, &format!("await finish({id}); return begin()"))["token"], 1);
}
