//! Today's package opens the IndexedDB databases that earlier releases wrote: see `tests/compat/fixtures`.

use paxoskv_browsers::{Browser, Kind, Site, Tab, in_both_browsers};
use serde_json::{Value as Json, json};
use xtask::run::root;

use crate::tabs::rooms::relay;

in_both_browsers!(
    opens_the_seats_of_c282ff8,
    opens_the_seats_of_32a7b04,
    opens_the_lite_database_of_32a7b04,
    opens_the_seats_of_ebff1d1,
    opens_the_lite_database_of_ebff1d1,
    opens_the_room_of_ebff1d1,
    opens_the_seats_of_25931697,
    opens_the_lite_database_of_25931697,
    opens_the_room_of_25931697,
    opens_the_shrunk_room_of_25931697,
    opens_the_seats_of_50c40b7e,
    opens_the_lite_database_of_50c40b7e,
    opens_the_room_of_50c40b7e,
    opens_the_shrunk_room_of_50c40b7e,
    opens_the_recovered_room_of_50c40b7e,
    opens_the_seats_of_9b4f515e,
    opens_the_lite_database_of_9b4f515e,
    opens_the_room_of_9b4f515e,
    opens_the_shrunk_room_of_9b4f515e,
    opens_the_recovered_room_of_9b4f515e,
    opens_the_seats_of_f597ab10,
    opens_the_lite_database_of_f597ab10,
    opens_the_room_of_f597ab10,
    opens_the_shrunk_room_of_f597ab10,
    opens_the_recovered_room_of_f597ab10,
);

const DATA: &str = include_str!("../../../web/tests/releases/data.js");

fn read(fixture: &str) -> String {
    std::fs::read_to_string(root().join("tests/compat/fixtures").join(fixture)).unwrap()
}

/// Imports `data.js` into a page, as the global variable `data`.
fn import_data(tab: &Tab) {
    tab.run_with(
        "window.data = await import(URL.createObjectURL(new Blob([given], { type: 'text/javascript' })))",
        json!(DATA),
    );
}

#[track_caller]
fn opens_whole(kind: Kind, fixture: &str, entry: &str) {
    let fixture = read(fixture);
    let (browser, site) = (Browser::start(kind), Site::new());
    let tab = browser.tab(&site);
    import_data(&tab);
    let differences: Json = tab.run_with(
        "const { databases, expected } = JSON.parse(given.fixture);
         await data.restore(databases);
         const { join } = await import(given.entry);
         return data.check(await join('bar'), expected)",
        json!({ "fixture": fixture, "entry": entry }),
    );
    assert_eq!(differences, json!([]));
}

fn opens_the_seats_of_c282ff8(kind: Kind) {
    opens_whole(kind, "c282ff8/indexed-db.json", "/pkg/paxoskv.js");
}

fn opens_the_seats_of_32a7b04(kind: Kind) {
    opens_whole(kind, "32a7b04/indexed-db.json", "/pkg/paxoskv.js");
}

fn opens_the_lite_database_of_32a7b04(kind: Kind) {
    opens_whole(kind, "32a7b04/lite.json", "/pkg/lite.js");
}

fn opens_the_seats_of_ebff1d1(kind: Kind) {
    opens_whole(kind, "ebff1d1/indexed-db.json", "/pkg/paxoskv.js");
}

fn opens_the_lite_database_of_ebff1d1(kind: Kind) {
    opens_whole(kind, "ebff1d1/lite.json", "/pkg/lite.js");
}

fn opens_the_seats_of_25931697(kind: Kind) {
    opens_whole(kind, "25931697/indexed-db.json", "/pkg/paxoskv.js");
}

fn opens_the_lite_database_of_25931697(kind: Kind) {
    opens_whole(kind, "25931697/lite.json", "/pkg/lite.js");
}

fn opens_the_seats_of_50c40b7e(kind: Kind) {
    opens_whole(kind, "50c40b7e/indexed-db.json", "/pkg/paxoskv.js");
}

fn opens_the_seats_of_9b4f515e(kind: Kind) {
    opens_whole(kind, "9b4f515e/indexed-db.json", "/pkg/paxoskv.js");
}

fn opens_the_seats_of_f597ab10(kind: Kind) {
    opens_whole(kind, "f597ab10/indexed-db.json", "/pkg/paxoskv.js");
}

fn opens_the_lite_database_of_50c40b7e(kind: Kind) {
    opens_whole(kind, "50c40b7e/lite.json", "/pkg/lite.js");
}

fn opens_the_lite_database_of_9b4f515e(kind: Kind) {
    opens_whole(kind, "9b4f515e/lite.json", "/pkg/lite.js");
}

fn opens_the_lite_database_of_f597ab10(kind: Kind) {
    opens_whole(kind, "f597ab10/lite.json", "/pkg/lite.js");
}

fn opens_the_room_of_ebff1d1(kind: Kind) {
    opens_room(kind, "ebff1d1/room.json");
}

fn opens_the_room_of_25931697(kind: Kind) {
    opens_room(kind, "25931697/room.json");
}

fn opens_the_room_of_50c40b7e(kind: Kind) {
    opens_room(kind, "50c40b7e/room.json");
}

fn opens_the_room_of_9b4f515e(kind: Kind) {
    opens_room(kind, "9b4f515e/room.json");
}

fn opens_the_room_of_f597ab10(kind: Kind) {
    opens_room(kind, "f597ab10/room.json");
}

fn opens_the_shrunk_room_of_25931697(kind: Kind) {
    opens_shrunk_room(kind, "25931697/shrunk-room.json");
}

fn opens_the_shrunk_room_of_50c40b7e(kind: Kind) {
    opens_shrunk_room(kind, "50c40b7e/shrunk-room.json");
}

fn opens_the_shrunk_room_of_9b4f515e(kind: Kind) {
    opens_shrunk_room(kind, "9b4f515e/shrunk-room.json");
}

fn opens_the_shrunk_room_of_f597ab10(kind: Kind) {
    opens_shrunk_room(kind, "f597ab10/shrunk-room.json");
}

fn opens_the_recovered_room_of_50c40b7e(kind: Kind) {
    opens_recovered_room(kind, "50c40b7e/recovered-room.json");
}

fn opens_the_recovered_room_of_9b4f515e(kind: Kind) {
    opens_recovered_room(kind, "9b4f515e/recovered-room.json");
}

fn opens_the_recovered_room_of_f597ab10(kind: Kind) {
    opens_recovered_room(kind, "f597ab10/recovered-room.json");
}

/// Both devices use the old ticket. The creator is alone at first, so only its stored bookmark can name the successor.
fn opens_recovered_room(kind: Kind, fixture: &str) {
    let text = read(fixture);
    let fixture: Json = serde_json::from_str(&text).unwrap();
    let (browser, (_relay, address)) = (Browser::start(kind), relay(&[]));
    let sites = [(); 2].map(|()| Site::new());
    let tabs = sites.each_ref().map(|site| browser.tab(site));
    for (device, tab) in tabs.iter().enumerate() {
        start_joining(tab, &text, device, &address);
        let successor = tab.run(
            "const old = await joining;
             const { ticket } = (await old.successors().next()).value;
             window.cluster = await old.follow();
             return { ticket, name: cluster.name }",
        );
        assert_eq!(successor, fixture["successor"]);
        assert_eq!(tab.run("return cluster.memberId"), fixture["devices"][device]["memberId"]);
        assert_eq!(tab.run("return (await cluster.get('inherited')).value"), "from the old room");
    }
    assert_eq!(tabs[1].run("return data.check(cluster, fixture.expected)"), json!([]));
}

/// The last device works alone. The room grows again when the others return with the stores that they left with.
fn opens_shrunk_room(kind: Kind, fixture: &str) {
    let fixture = read(fixture);
    let (browser, (_relay, address)) = (Browser::start(kind), relay(&[]));
    let sites = [(); 3].map(|()| Site::new());
    let [creator, guest, last] = sites.each_ref().map(|site| browser.tab(site));
    start_joining(&last, &fixture, 2, &address);
    assert_eq!(last.run("return data.check((window.cluster = await joining), fixture.expected)"), json!([]));
    assert_eq!(last.run("return (await cluster.status()).seats.length"), 1);
    for (device, tab) in [&creator, &guest].into_iter().enumerate() {
        start_joining(tab, &fixture, device, &address);
        assert_eq!(tab.run("return (await (await joining).get('mutable')).value"), "next");
    }
    last.up(3);
}

/// Each origin is a device. The option `relay` replaces the ticket's, where nothing listens any more.
fn start_joining(tab: &Tab, fixture: &str, device: usize, relay: &str) {
    import_data(tab);
    tab.run_with(
        "window.fixture = JSON.parse(given.fixture);
         await data.restore(fixture.devices[given.device].databases);
         Object.assign(localStorage, fixture.devices[given.device].localStorage);
         const { join } = await import('/pkg/webrtc.js');
         window.joining = join(fixture.ticket, { relay: given.relay })",
        json!({ "fixture": fixture, "device": device, "relay": relay }),
    );
}

/// The device has its recorded ID, and its new presence entry replaces the stored one.
fn assert_same_member(tab: &Tab, id: &Json) {
    let values = tab.run_with(
        "await cluster.presence.set('back');
         return (await cluster.presence.list()).filter(({ memberId }) => memberId === given).map(({ value }) => value)",
        id.clone(),
    );
    assert_eq!(values, json!(["back"]), "{id}");
}

fn opens_room(kind: Kind, fixture: &str) {
    let fixture = read(fixture);
    let (browser, (_relay, address)) = (Browser::start(kind), relay(&[]));
    let sites = [(); 3].map(|()| Site::new());
    let tabs = sites.each_ref().map(|site| browser.tab(site));
    for (device, tab) in tabs.iter().enumerate() {
        start_joining(tab, &fixture, device, &address);
    }
    let fixture: Json = serde_json::from_str(&fixture).unwrap();
    for (device, tab) in tabs.iter().enumerate() {
        assert_eq!(tab.run("return (window.cluster = await joining).name"), fixture["name"]);
        tab.sits(serde_json::from_value(fixture["devices"][device]["seat"].clone()).unwrap());
    }
    for (device, tab) in tabs.iter().enumerate() {
        if let Some(id) = fixture["devices"][device].get("memberId") {
            assert_same_member(tab, id);
        }
    }
    assert_eq!(tabs[2].run("return data.check(cluster, fixture.expected)"), json!([]));
    let too_large = tabs[0].throws("await cluster.put('large', new Uint8Array(100_001))");
    assert_eq!(too_large.code.as_deref(), Some("TooLarge"), "the ticket's `maxValue` applies");
}
