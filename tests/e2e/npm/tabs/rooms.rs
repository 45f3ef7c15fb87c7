//! `paxoskv/webrtc` in one browser, where each origin is a device. `web/tests/rooms/seats.test.mjs` has the races.

use std::process::Command;

use paxoskv_browsers::{Browser, Kind, Process, Site, Tab, in_all_browsers};
use paxoskv_harness::processes::{free_port, program};
use serde_json::{Value, json};

in_all_browsers!(
    tabs_share_one_seat_until_the_room_is_deleted,
    a_leaked_connection_does_not_block_a_deletion,
);

pub(crate) const PAGE: &str = include_str!("../../../../web/examples/bundlers/room/page.js");
const AGAIN: &str = include_str!("../../../../web/examples/bundlers/room/again.js");
const SIGNALLING: &str = include_str!("../../../../web/examples/bundlers/room/signalling.js");

/// Starts a relay, and returns it with its address.
pub(crate) fn relay(arguments: &[&str]) -> (Process, String) {
    relay_at("127.0.0.1:0", arguments)
}

fn relay_at(address: &str, arguments: &[&str]) -> (Process, String) {
    let mut command = Command::new(program());
    command.args(["relay", "--listen", address]).args(arguments);
    Process::start(command, |line| line.strip_prefix("relay listening on ").map(String::from))
}

/// Opens a tab in which the entry's exports are `rooms`, and those of the manual's examples are global.
fn open(browser: &Browser, site: &Site) -> Tab {
    let tab = browser.tab(site);
    tab.run_with(
        "const entry = `${location.origin}/pkg/webrtc.js`;
         window.rooms = await import(entry);
         const source = encodeURIComponent(given.replace('paxoskv/webrtc', entry));
         Object.assign(window, await import(`data:text/javascript,${source}`))",
        json!(format!("{AGAIN}{SIGNALLING}")),
    );
    tab
}

/// Creates a room in which `k` is 1, and returns its ticket.
fn create(tab: &Tab, relay: &str) -> Value {
    let script = "window.cluster = await rooms.createRoom({ relay: given });
         await cluster.set('k', 1);
         return cluster.ticket";
    tab.run_with(script, json!(relay))
}

fn join(tab: &Tab, ticket: &Value) {
    tab.run_with("window.cluster = await rooms.join({ ticket: given })", ticket.clone());
}

#[track_caller]
fn fails(tab: &Tab, script: &str, code: &str, text: &str) {
    let thrown = tab.throws(script);
    assert!(thrown.code.as_deref() == Some(code) && thrown.message.contains(text), "{thrown}");
}

fn databases(tab: &Tab) -> Value {
    tab.run("return indexedDB.databases()")
}

fn tabs_share_one_seat_until_the_room_is_deleted(kind: Kind) {
    let (browser, site) = (Browser::start(kind), Site::new());
    let [first, second] = [(); 2].map(|()| open(&browser, &site));
    let options = "{ signalling: signallingOver(new BroadcastChannel('bus')) }";
    let ticket = first.run(&format!("return (window.cluster = await rooms.createRoom({options})).ticket"));
    let join = format!("window.cluster = await rooms.join({ticket}, {options})");
    second.run(&join);
    second.put("k", json!(1));
    assert_eq!(second.run("return (await cluster.status()).seats.length"), 1);
    second.run("await until(cluster.networks(), ({ peers }) => peers[0]?.seat === 1)");
    first.close();
    second.sits(1);
    assert_eq!(second.get("k")["value"], 1);

    fails(&second, "await rooms.deleteRoom(cluster.ticket)", "Refused", "leave it in every tab");
    second.run("await cluster.leave(); await rooms.deleteRoom(cluster.ticket)");
    // If WebKit has leaked the first tab's connection, it still lists the emptied store.
    let may_remain = if kind == Kind::WebKit { "`paxoskv/${cluster.name}/1`" } else { "null" };
    let others =
        format!("return (await indexedDB.databases()).filter(({{ name }}) => name !== {may_remain})");
    assert_eq!(second.run(&others), json!([]));
    second.run(&join);
    fails(&second, "await cluster.put('k', 2, { timeout: 1500 })", "NoQuorum", "No other device");
}

/// The connection stands for one that WebKit keeps after its tab has closed during a commit.
fn a_leaked_connection_does_not_block_a_deletion(kind: Kind) {
    let (browser, site, (_relay, address)) = (Browser::start(kind), Site::new(), relay(&[]));
    let tab = open(&browser, &site);
    let ticket = create(&tab, &address);
    let script = "const { result } = await import('/pkg/browser/database.js');
         window.leaked = await result(indexedDB.open(`paxoskv/${cluster.name}/1`));
         const hasData = async () => (await result(leaked.transaction('log').objectStore('log').count())) > 0;
         await cluster.leave();
         const before = await hasData();
         await rooms.deleteRoom(cluster.ticket);
         return [before, await hasData()]";
    assert_eq!(tab.run(script), json!([true, false]));
    join(&tab, &ticket);
    fails(&tab, "await cluster.get('k', { timeout: 100 })", "NoQuorum", "No other device");
    tab.run("await cluster.leave(); leaked.close(); await rooms.deleteRoom(cluster.ticket)");
    assert_eq!(databases(&tab), json!([]));
}

#[test]
fn a_frozen_or_silent_tab_passes_the_seat_on() {
    let (browser, site, (_relay, address)) = (Browser::start(Kind::Chromium), Site::new(), relay(&[]));
    let [first, second] = [(); 2].map(|()| open(&browser, &site));
    let ticket = create(&first, &address);
    join(&second, &ticket);
    first.freeze(true);
    second.sits(1);
    second.put("frozen", json!(2));
    first.freeze(false);
    assert_eq!(first.get("frozen")["value"], 2);

    second.run("BroadcastChannel.prototype.postMessage = () => {}");
    first.sits(1);
    assert_eq!(second.put("silent", json!(3))["won"], true);

    first.devtools("Storage.clearDataForOrigin", json!({ "origin": site.origin(), "storageTypes": "all" }));
    for tab in [&first, &second] {
        fails(tab, "throw await cluster.closed", "Storage", "join again");
    }
}

/// From now on, `opened` counts the page's openings of the device's store.
const COUNT_OPENINGS: &str = "
    const open = indexedDB.open.bind(indexedDB);
    window.opened = 0;
    indexedDB.open = (name, version) => ((opened += name.endsWith('/1')), open(name, version))";

/// Chromium may cut a page off from IndexedDB if it runs during the clearing. Only a frozen page can surely join again.
#[track_caller]
pub(super) fn closes_for_logout(tab: &Tab, script: &str) {
    let thrown = tab.throws(script);
    let reasons = ["this site's data was deleted", "cut this page off from IndexedDB"];
    assert!(reasons.iter().any(|reason| thrown.message.contains(reason)), "{thrown}");
}

/// After a logout, old pages have other Web Locks than new ones: see `docs/internals/web-locks.md`.
#[test]
fn a_logout_leaves_the_store_and_locks_to_new_pages() {
    let (browser, (_relay, address)) = (Browser::start(Kind::Chromium), relay(&[]));
    let sites = [(); 2].map(|()| Site::new());
    let [host, holder, older] = [0, 1, 1].map(|site| open(&browser, &sites[site]));
    let ticket = create(&host, &address);
    let hold = "await new Promise((got, failed) =>
         cluster.lock('door', (held) => new Promise(() => got((window.held = held)))).catch(failed))";
    join(&holder, &ticket);
    holder.run(hold);
    join(&older, &ticket);
    older.run(COUNT_OPENINGS);
    older.freeze(true);
    holder.run("await fetch('/logout')");
    closes_for_logout(&holder, "throw await cluster.closed");
    assert_eq!(holder.run("return held.signal.aborted"), true);

    let newer = open(&browser, &sites[1]);
    join(&newer, &ticket);
    newer.run(hold);
    newer.run("await until(cluster.statuses(), () => cluster.hasStore)");
    older.freeze(false);
    fails(&older, "throw await cluster.closed", "Storage", "this site's data was deleted");
    assert_eq!(older.run("return opened"), 0);

    join(&older, &ticket);
    assert_eq!(older.run("return cluster.lock('door', { ifAvailable: true }, Boolean)"), false);
    assert_eq!(older.run("return cluster.hasStore"), false);
    assert_ne!(older.run("return cluster.memberId"), newer.run("return cluster.memberId"));
}

#[test]
fn a_logout_ends_a_hand_over() {
    let (browser, (running, address)) = (Browser::start(Kind::Chromium), relay(&[]));
    let sites = [(); 2].map(|()| Site::new());
    let [host, guest] = sites.each_ref().map(|site| open(&browser, site));
    let create = "return (window.cluster = await rooms.createRoom({ relay: given, shrink: true })).ticket";
    join(&guest, &host.run_with(create, json!(address)));
    // Without a relay, the hand-over waits.
    drop(running);
    host.run("await until(cluster.networks(), ({ signalling }) => signalling === 'unreachable')");
    host.run(COUNT_OPENINGS);
    host.run("await Promise.all([cluster.leave(), fetch('/logout'), cluster.closed])");
    assert_eq!(host.run("return opened"), 0);
}

#[test]
fn the_rest_start_again_with_the_keys_of_the_last_seat() {
    let (browser, (_relay, address)) = (Browser::start(Kind::Chromium), relay(&[]));
    let sites = [(); 3].map(|()| Site::new());
    let [a, b, c] = sites.each_ref().map(|site| open(&browser, site));
    let ticket = create(&a, &address);
    join(&b, &ticket);
    join(&c, &ticket);
    c.gets_a_seat();
    for tab in [&a, &b] {
        tab.run("await cluster.leave(); await rooms.deleteRoom(cluster.ticket)");
    }
    c.up(1);
    fails(&c, "await cluster.set('other', 2, { timeout: 500 })", "NoQuorum", "start again with createRoom");
    join(&b, &c.run("return (await startAgain(cluster)).ticket"));
    assert_eq!(b.run("return (await cluster.update('k', (k) => k + 10)).value"), 11);
}

#[test]
fn a_seat_moves_only_when_the_last_tab_of_its_device_leaves() {
    let (browser, (_relay, address)) = (Browser::start(Kind::Chromium), relay(&[]));
    let sites = [(); 2].map(|()| Site::new());
    let [first, second, guest] = [0, 0, 1].map(|site| open(&browser, &sites[site]));
    let create = "return (window.cluster = await rooms.createRoom({ relay: given, shrink: true })).ticket";
    let ticket = first.run_with(create, json!(address));
    join(&second, &ticket);
    join(&guest, &ticket);
    first.run("await cluster.leave()");
    second.sits(1);
    guest.put("k", json!(1));
    second.run("await cluster.leave()");
    guest.sits(1);
    assert_eq!(guest.get("k")["value"], 1);
}

#[test]
fn a_hand_over_waits_for_the_relay() {
    let (browser, at) = (Browser::start(Kind::Chromium), format!("127.0.0.1:{}", free_port()));
    let (sites, (running, address)) = ([(); 2].map(|()| Site::new()), relay_at(&at, &[]));
    let [host, guest] = sites.each_ref().map(|site| open(&browser, site));
    let create = "return (window.cluster = await rooms.createRoom({ relay: given, shrink: true })).ticket";
    join(&guest, &host.run_with(create, json!(address)));
    drop(running);
    host.run(
        "await until(cluster.networks(), ({ signalling }) => signalling === 'unreachable'); cluster.leave()",
    );
    let _relay = relay_at(&at, &[]);
    guest.sits(1);
}

#[test]
fn relay_failures_are_reported_and_leave_no_data() {
    let (browser, site) = (Browser::start(Kind::Chromium), Site::new());
    let (running, address) = relay(&["--max-rooms", "1", "--max-peers", "2"]);
    let tab = open(&browser, &site);
    let create_at = |relay: &str| format!("await rooms.createRoom({{ relay: '{relay}' }})");
    fails(&tab, &create_at(&site.origin().replace("http", "ws")), "Refused", "relay");
    assert_eq!(databases(&tab), json!([]));
    create(&tab, &address);
    fails(&tab, &create_at(&address), "Refused", "rooms");
    fails(&tab, "await rooms.join(cluster.ticket)", "Refused", "peers");
    drop(running);
    tab.run("await until(cluster.networks(), ({ signalling }) => signalling === 'unreachable')");
    assert_eq!(tab.put("alone", json!(1))["won"], true);
}

#[test]
fn a_seat_returns_to_a_room_that_is_full_of_waiting_tabs() {
    let (browser, (_relay, address)) = (Browser::start(Kind::Chromium), relay(&["--max-peers", "2"]));
    let sites = [(); 2].map(|()| Site::new());
    let [host, guests] = sites.each_ref().map(|site| open(&browser, site));
    let ticket = create(&host, &address);
    host.run("await cluster.leave()");
    let wait = format!("rooms.join({ticket}, {{ timeout: 600_000 }})");
    guests.run(&format!("[window.cluster] = await Promise.all([{wait}, {wait}])"));
    fails(&guests, &format!("await rooms.join({ticket})"), "Refused", "the room is full");
    join(&host, &ticket);
    assert_eq!(guests.get("k")["value"], 1);
}

#[test]
fn a_call_with_a_timeout_waits_for_a_relay_that_is_down_or_full() {
    let (browser, site, at) =
        (Browser::start(Kind::Chromium), Site::new(), format!("127.0.0.1:{}", free_port()));
    let (running, address) = relay_at(&at, &["--max-rooms", "1"]);
    let tab = open(&browser, &site);
    let ticket = create(&tab, &address);
    // Starts a call, and returns once one of its sockets has failed.
    let start = |call: &str| {
        tab.run(&format!(
            "await new Promise((failed) => {{
               window.WebSocket = class extends WebSocket {{ close() {{ super.close(); failed(); }} }};
               window.pending = rooms.{call};
             }})"
        ))
    };
    start(&format!("createRoom({{ relay: '{address}', timeout: 600_000 }})"));
    tab.run("await cluster.leave(); await (await pending).leave()");

    drop(running);
    start(&format!("join({ticket}, {{ timeout: 600_000 }})"));
    let _relay = relay_at(&at, &[]);
    assert_eq!(tab.run("return (await (await pending).get('k')).value"), 1);
}

#[test]
fn an_insecure_page_is_told_to_use_https() {
    let browser = Browser::with(Kind::Chromium, &["--host-resolver-rules=MAP phone.test 127.0.0.1"]);
    let site = Site::new();
    let tab = browser.open(&site.url().replace("127.0.0.1", "phone.test").replace("localhost", "phone.test"));
    for function in ["createRoom", "join", "deleteRoom"] {
        let script = format!("await (await import(`${{location.origin}}/pkg/webrtc.js`)).{function}()");
        fails(&tab, &script, "Refused", "https");
    }
}

#[test]
fn the_cli_recognises_a_room_ticket() {
    let output = Command::new(program()).args(["status", "--ticket", "room1.abc"]).output().unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("only browsers can join"), "{output:?}");
}
