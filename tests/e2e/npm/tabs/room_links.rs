//! A room's link after reloads and recoveries. Each origin is a device. `web/tests/rooms/successors.test.mjs` has the
//! races.

use std::fs;

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_all_browsers};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::room_departures::count;
use super::rooms::relay;

in_all_browsers!(a_member_keeps_its_id, the_first_link_leads_to_the_latest_room,);

const GUIDE: &str = include_str!("../../../../docs/start/devices.md");
const ROOMS: &str = "(await import('/pkg/webrtc.js'))";

fn create(tab: &Tab, options: Value) -> Value {
    tab.run_with(&format!("return (window.cluster = await {ROOMS}.createRoom(given)).ticket"), options)
}

/// Returns the member's ID.
fn join(tab: &Tab, ticket: &Value) -> Value {
    tab.run(&format!("return (window.cluster = await {ROOMS}.join({ticket})).memberId"))
}

/// On a busy machine, `join` may stop waiting for this.
fn gets_a_copy(tab: &Tab) {
    tab.run(
        "const { changes, spare } = (await import('/pkg/member/cluster.js')).tabOf(cluster);
         await changes.until(() => spare.summary.hasCopy)",
    );
}

fn successor(tab: &Tab) -> Value {
    tab.run("return (await cluster.successors().next()).value.ticket")
}

fn a_member_keeps_its_id(kind: Kind) {
    let (browser, sites, (_relay, address)) =
        (Browser::start(kind), [(); 2].map(|()| Site::new()), relay(&[]));
    let tabs = sites.each_ref().map(|site| browser.tab(site));
    let ticket = create(&tabs[0], json!({ "relay": address, "sessionGrace": 600_000 }));
    join(&tabs[1], &ticket);
    let appear = |tab: &Tab| tab.run("await cluster.presence.set(1); return cluster.memberId");
    let mut ids = tabs.each_ref().map(appear);
    tabs.iter().for_each(Tab::reload);
    assert_eq!(tabs.each_ref().map(|tab| join(tab, &ticket)), ids);
    assert_eq!(tabs.each_ref().map(appear), ids);
    ids.sort_by_key(Value::to_string);
    let list = "return (await cluster.presence.list()).map(({ memberId }) => memberId).sort()";
    assert_eq!(tabs[1].run(list), json!(ids));

    // Like a duplicate of the tab, a second member in it finds the first one's `sessionStorage`.
    let second = join(&tabs[1], &ticket);
    assert!(!ids.contains(&second));
    tabs[1].reload();
    // The page is so busy that it gets the free lock only after it would have stopped waiting for a held one.
    tabs[1].run(
        "const request = navigator.locks.request.bind(navigator.locks);
         navigator.locks.request = async (name, ...rest) => {
           if (name.startsWith('paxoskv/tab-')) await new Promise((later) => setTimeout(later, 1200));
           return request(name, ...rest);
         }",
    );
    assert_eq!(join(&tabs[1], &ticket), second);
    assert!(ids.contains(&join(&browser.tab(&sites[1]), &ticket)), "a new tab gets the first ID again");
}

fn the_first_link_leads_to_the_latest_room(kind: Kind) {
    const RECOVER: &str = "return (window.cluster = await cluster.recover({ announce: true })).ticket";
    let (browser, sites, (_relay, address)) =
        (Browser::start(kind), [(); 3].map(|()| Site::new()), relay(&[]));
    let [host, anna, bert] = sites.each_ref().map(|site| browser.tab(site));
    let link = create(&host, json!({ "relay": address }));
    for guest in [&anna, &bert] {
        count(&host);
        join(guest, &link);
        gets_a_copy(guest);
        guest.run("await cluster.leave()");
    }
    host.reload();
    let ids = [&anna, &bert].map(|guest| join(guest, &link));
    for guest in [&anna, &bert] {
        guest.run("cluster.successors()");
    }
    let [second, same] = [&anna, &bert].map(|guest| guest.start(RECOVER)).map(|call| call.end());
    assert_eq!(second, same);
    assert_eq!([&anna, &bert].map(|guest| guest.get("count")["value"].clone()), [2, 2]);

    // The device that has only a copy of the second room comes back alone.
    let (founder, follower) = if anna.seat().is_some() { (&anna, &bert) } else { (&bert, &anna) };
    gets_a_copy(follower);
    founder.run("await cluster.leave()");
    follower.reload();
    assert!(ids.contains(&join(follower, &link)));
    assert_eq!(successor(follower), second);
    let third = follower.run(RECOVER);
    assert_eq!(count(follower), 3);
    follower.reload();
    assert!(ids.contains(&join(follower, &third)));

    join(&host, &link);
    assert_eq!(successor(&host), third);
    assert_eq!(host.run("return (window.cluster = await cluster.follow()).recovered.followed"), true);
    assert_eq!(count(&host), 4);
    founder.run(&format!("for (const ticket of [{link}, {second}]) await {ROOMS}.deleteRoom(ticket)"));
    assert_eq!(founder.run("return indexedDB.databases()"), json!([]));
}

/// Serves the tutorial's page, with its cursors.
fn tutorial(relay: &str) -> Site {
    const LAST_LINE: &str = "  await Promise.all([show";
    let block = |start: &str| GUIDE.split_once(start).unwrap().1.split_once("```").unwrap().0;
    let page = block("```html\n")
        .replace("wss://${location.host}", relay)
        .replace(LAST_LINE, &[block("```js\n"), LAST_LINE].concat());
    let directory = TempDir::new().unwrap();
    fs::write(directory.path().join("quiz.html"), page).unwrap();
    fs::write(directory.path().join("other.html"), "<p>Elsewhere").unwrap();
    std::os::unix::fs::symlink(xtask::package::folder().join("pkg"), directory.path().join("pkg")).unwrap();
    Site::of(directory)
}

#[test]
fn the_tutorial_page_works_or_says_why_not() {
    let (browser, (_relay, address)) = (Browser::start(Kind::Chromium), relay(&[]));
    let sites = [(); 2].map(|()| tutorial(&address));
    let [host, guest] = sites.each_ref().map(|site| browser.open(&format!("{}/other.html", site.origin())));
    for (tab, site) in [&host, &guest].into_iter().zip(&sites) {
        tab.go(&format!("{}/quiz.html", site.origin()));
        tab.shows("#winner", "Ready");
    }
    guest.run_with("location.hash = given", host.run("return location.hash"));
    host.shows("#players", "Guest, Guest");
    guest.run("onpointermove({ pageX: 1, pageY: 1 }); onpointermove({ pageX: 12, pageY: 34 })");
    host.shows("mark[style*='left: 12px']", "");

    guest.go(&format!("{}/other.html", sites[1].origin()));
    host.shows("body:not(:has(mark))", "");
    guest.back();
    host.shows("#players", "Guest, Guest");
    guest.shows("#winner", "Ready");
    guest.click("#buzz");
    host.shows("#winner", "Guest wins");

    let link = host.run("return location.href");
    host.go(&format!("{}/other.html", sites[0].origin()));
    guest.shows("#stopped:not([hidden])", "Players are missing");
    guest.click("#recover");
    guest.shows("#game:not([hidden]) #winner", "");
    host.go(link.as_str().unwrap());
    host.shows("#moved:not([hidden])", "The game goes on");
    host.click("#follow");
    guest.shows("#players", "Guest, Guest");
}

#[test]
fn the_demo_page_offers_the_new_room() {
    let (browser, (_relay, address)) = (Browser::start(Kind::Chromium), relay(&[]));
    let sites = [(); 2].map(|()| Site::new());
    let [host, guest] = sites.each_ref().map(|site| browser.tab(site));
    let ticket = create(&host, json!({ "relay": address }));
    join(&guest, &ticket);
    gets_a_copy(&guest);
    host.reload();
    guest.run("window.cluster = await cluster.recover({ announce: true })");
    host.go(&format!("{}/www/?room#{}", sites[0].origin(), ticket.as_str().unwrap()));
    host.shows("#room-title", "This room has moved");
    host.click("#follow");
    guest.run("await until(cluster.presence.watch(), (members) => members.length === 1)");
    host.shows("#recovery-notice", "This room continues from the data of");
}
