//! "Invite a device" on the demo page: how it looks, and what it says when something is wrong.

use std::fs;

use paxoskv_browsers::{Kind, Tab};
use serde_json::{Value as Json, json};

use super::lab::{HOST, Lab, RELAY, SERVER, SITE};
use crate::demo::buzzer::assert_one_winner;
use crate::demo::page::{cell, put, unfold_all};

/// Loads a library of `web/package.json` into the page.
fn load(tab: &Tab, file: &str) {
    let source = fs::read_to_string(xtask::package::folder().join("node_modules").join(file));
    let source = source.expect("`npm --prefix web ci` installs this library");
    tab.run_with("(0, eval)(given)", json!(source));
}

pub(super) fn address(tab: &Tab) -> String {
    tab.run("return location.href").as_str().unwrap().to_owned()
}

/// The store and epoch of the device's seat in a full room. A replacement changes them.
pub(super) fn own_seat(tab: &Tab) -> Json {
    tab.shows("#quorum-text", "quorum: 3 of 3");
    tab.shows("#seats [data-state=self][title^=Store] .how", "this device");
    // After a slow reload, the device can lose its seat and take it again.
    tab.run(
        "const own = () => document.querySelector('#seats [data-state=self][title^=Store]');
         while (!own()) await new Promise((later) => setTimeout(later, 30));
         return own().title",
    )
}

/// Makes Chromium's screen that of a small phone.
pub(super) fn use_phone(tab: &Tab, scheme: &str) {
    let screen = json!({ "width": 360, "height": 740, "deviceScaleFactor": 2, "mobile": false });
    tab.devtools("Emulation.setDeviceMetricsOverride", screen);
    let features = [("prefers-color-scheme", scheme), ("prefers-reduced-motion", "reduce")]
        .map(|(name, value)| json!({ "name": name, "value": value }));
    tab.devtools("Emulation.setEmulatedMedia", json!({ "features": features }));
}

/// Decodes the QR code in a screenshot of Chromium, with a library that shares no code with the encoder.
pub(super) fn scan(tab: &Tab) -> String {
    tab.shows("#invite-code svg", "QR code");
    load(tab, "jsqr/dist/jsQR.js");
    let script = "const image = Object.assign(new Image(), { src: `data:image/png;base64,${given.data}` });
        await image.decode();
        const { width, height } = image;
        const canvas = new OffscreenCanvas(width, height).getContext('2d');
        canvas.drawImage(image, 0, 0);
        const { data } = canvas.getImageData(0, 0, width, height);
        return jsQR(data, width, height, { inversionAttempts: 'dontInvert' })?.data";
    let text = tab.run_with(script, tab.devtools("Page.captureScreenshot", json!({})));
    text.as_str().expect("the screen shows no readable QR code").to_owned()
}

/// Checks axe's rules and the page's width on a phone, in both colour schemes. Leaves all panels unfolded.
#[track_caller]
fn assert_accessible(tab: &Tab) {
    unfold_all(tab);
    load(tab, "axe-core/axe.min.js");
    for scheme in ["dark", "light"] {
        use_phone(tab, scheme);
        let script = "const { violations } = await axe.run({ resultTypes: ['violations'] });
            return violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html}`))";
        assert_eq!(tab.run(script), json!([]), "{scheme}");
    }
    assert_eq!(
        tab.run("const page = document.documentElement; return page.scrollWidth - page.clientWidth"),
        0
    );
}

fn is_visible(tab: &Tab, what: &str) -> bool {
    tab.run_with("return document.querySelector(given).checkVisibility()", json!(what)) == true
}

fn invite(tab: &Tab, page: &str) -> String {
    tab.go(page);
    tab.click("#invite");
    tab.shows("#room-title", "Invite two more devices");
    address(tab)
}

#[test]
fn an_observer_replaces_a_device_and_the_rest_start_again_without_a_majority() {
    let mut lab = Lab::new();
    let _relay = lab.relay(&[]);
    let [first, second, third, observer] =
        [Kind::Chromium, Kind::Chromium, Kind::Firefox, Kind::Chromium].map(|kind| lab.device(kind));
    lab.network.block_udp(observer.machine);
    let link = invite(&first, &format!("{SITE}www/?relay={RELAY}&replace=manual"));
    assert!(!is_visible(&first, "#invite-local"));
    assert_accessible(&first);
    put(&first, "early", "<b>text</b>");
    first.shows("#result", "Won");
    second.go(&link);
    second.shows("#room-title", "Invite one more device");
    third.go(&link);
    for device in [&first, &second, &third] {
        device.shows("#room-title", "The room is ready");
    }
    let before = own_seat(&third);
    third.reload();
    assert_eq!(own_seat(&third), before);
    observer.go(&link);
    observer.shows("#room-text", "This device plays like the others");
    observer.shows("#seats [data-seat='1'] .how", "relayed");
    first.shows("#advice", "Connections: 2 direct, 1 relayed");
    assert_eq!(first.run(r"return document.body.innerText.match(/.*this tab.*/i)"), Json::Null);

    drop(first);
    observer.shows("#take-seat", "Take seat 1");
    second.shows("#room-title", "A device is away");
    assert!(!is_visible(&second, "#take-seat"));
    assert_accessible(&observer);
    observer.click("#take-seat");
    observer.shows("#own-seats", "This device has seat 1");
    observer.shows("#quorum-text", "quorum: 3 of 3");
    third.shows("#quorum-text", "quorum: 3 of 3");
    drop(second);
    observer.click("#lock-acquire");
    observer.shows("#lock-state", "This device holds printer");
    observer.shows(&cell("early", ".shown"), "<b>text</b>");

    third.go(SITE);
    observer.shows("#room-title", "No majority");
    observer.shows("#lock-state", "Lost the lock");
    assert_accessible(&observer);
    assert!(is_visible(&observer, "#new-room"));
    observer.click("#recover");
    observer.shows("#room-title", "Invite two more devices");
    observer.shows("#recovery-notice", "This room continues from the data of");
    third.go(&link);
    third.shows("#room-title", "This room has moved");
    // This changes only the fragment.
    third.go(&address(&observer));
    // A script fails if its page unloads, so wait at the other device first.
    observer.shows("#room-title", "Invite one more device");
    third.shows("#room-title", "Invite one more device");
    third.shows(&cell("early", ".shown"), "<b>text</b>");
    put(&third, "late", "again");
    observer.shows(&cell("late", ".shown"), "again");
}

#[test]
fn a_device_that_has_slept_is_listed_again() {
    let mut lab = Lab::new();
    let _relay = lab.relay(&[]);
    let [host, phone] = [Kind::Chromium; 2].map(|kind| lab.device(kind));
    phone.go(&invite(&host, &format!("{SITE}www/?relay={RELAY}")));
    host.shows("#players-count", "2");
    phone.freeze(true);
    host.shows("#players-count", "1");
    host.click("#buzz");
    phone.freeze(false);
    for device in [&host, &phone] {
        device.shows("#players-count", "2");
    }
    assert_one_winner(&[&host, &phone], 1);
}

#[test]
fn a_second_tab_is_not_a_device() {
    let mut lab = Lab::new();
    let _relay = lab.relay(&[]);
    let (_, browser) = lab.browser(Kind::Chromium);
    let first = browser.open(SITE);
    let link = invite(&first, &format!("{SITE}www/?relay={RELAY}"));
    let second = browser.open(SITE);
    second.go(&link);
    second.shows("#room-title", "This room is open in another tab");
    first.shows("#advice", "Connections:");
    first.shows("#room-title", "Invite two more devices");
    first.close();
    second.shows("#room-title", "Invite two more devices");
}

#[test]
fn explains_bad_links_and_missing_servers() {
    let mut lab = Lab::new();
    let device = lab.device(Kind::Chromium);
    device.go(&format!("{SITE}www/?room=new"));
    device.shows("#room-title", "No room was created");
    let relay = lab.relay(&[]);
    device.click("#room-retry");
    device.shows("#room-title", "Invite two more devices");
    let link = address(&device);
    let (page, ticket) = link.split_once('#').unwrap();

    device.run("document.querySelector('.skip').focus()");
    device.press("\u{e007}");
    assert_eq!(device.run("return [document.activeElement.id, location.href]"), json!(["keys-panel", link]));

    let requests = "return performance.getEntriesByType('resource').map(({ name }) => name)";
    for url in device.run(requests).as_array().unwrap().iter().filter_map(Json::as_str) {
        assert!(url.starts_with(SITE) && !url.contains(ticket), "{url}");
    }

    drop(relay);
    device.shows("#relay-notice", "No relay");
    let relay = lab.relay(&[]);
    device.shows("#relay-notice:empty", "");
    drop(relay);
    device.reload();
    device.shows("#room-text", "Check the network, and that the room’s relay is running");
    let _relay = lab.relay(&[]);
    device.click("#room-retry");
    device.shows("#own-seats", "This device has seat 1");

    device.go(&format!("{page}%23{ticket})."));
    device.shows("#own-seats", "This device has seat 1");

    for bad in [page, &link[..link.len() - 4], &format!("{page}#<img src=x>%")] {
        device.go(SITE);
        device.go(bad);
        device.shows("#room-title", "This invitation is not valid");
    }
    assert_accessible(&device);

    let web = xtask::package::folder();
    let plain = ["relay", "--listen", "0.0.0.0:8000", "--web", web.to_str().unwrap()];
    let servers = [SERVER, device.machine].map(|machine| lab.network.start(machine, &plain));
    for server in &servers {
        server.prints(0);
    }
    device.go(&format!("http://{HOST}:8000/"));
    device.click("#invite");
    device.shows("#room-title", "Rooms need https");

    invite(&device, "http://localhost:8000/");
    assert!(is_visible(&device, "#invite-local"));
    assert_accessible(&device);

    // At another origin the browser has no seat, so it is a newcomer to a room whose creator has left.
    device.go(&format!("http://localhost:8000/www/?room#{ticket}"));
    device.shows("#room-title", "Nobody is here");
}
