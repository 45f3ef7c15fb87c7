//! Follows `docs/start/devices.md` with three browsers on separate hosts.

use std::fs;
use std::process::Command;
use std::time::{Duration, Instant};

use paxoskv_browsers::{Kind, Process, Tab};
use paxoskv_harness::processes::program;
use serde_json::json;
use tempfile::TempDir;

use super::lab::{Lab, SERVER};
use super::page::{address, own_seat, scan, use_phone};
use crate::demo::buzzer::{assert_one_winner, text};
use crate::demo::page::{cell, unfold};

const GUIDE: &str = include_str!("../../../../docs/start/devices.md");

/// How long a room without a standby keeps an absent device's seat by default.
const SHRINK_AFTER: Duration = Duration::from_secs(5);

fn between(start: &str, end: &str) -> &'static str {
    GUIDE.split_once(start).unwrap().1.split_once(end).unwrap().0
}

/// Waits for a text that the guide has in bold.
#[track_caller]
fn see(tab: &Tab, what: &str, text: &str) {
    assert!(GUIDE.contains(&format!("**{text}**")), "the guide does not mention {text:?}");
    tab.shows(what, text);
}

#[track_caller]
fn choose(tab: &Tab, button: &str, label: &str) {
    see(tab, button, label);
    tab.click(button);
}

/// Runs the guide's command without its builds, and returns the address that it prints.
///
/// The command sees the copy `www` in place of `web/www`, so that the test saves nothing in the repository.
fn serve(lab: &Lab, www: &TempDir) -> (Process, String) {
    let arguments = between("```sh\ncargo xtask ", "\n```");
    let script = format!(
        r#"cp -r web/www/. "$0" && mount --bind "$0" web/www && exec "$1" {arguments} --prebuilt "$2""#
    );
    let mut command = Command::new("unshare");
    command.arg("--mount").args(lab.network.on(SERVER)).args(["sh", "-c", &script]);
    command.arg(www.path()).arg(xtask::run::target().join("debug/xtask")).arg(program());
    command.current_dir(xtask::run::root());
    let announcement = between("```text\n", "https://");
    Process::start(command, |line| line.strip_prefix(announcement).map(str::to_owned))
}

#[test]
fn three_devices_use_the_demo_page_and_then_their_own() {
    let (mut lab, www) = (Lab::new(), TempDir::new().unwrap());
    let (_server, page) = serve(&lab, &www);
    let devices = [Kind::Chromium, Kind::Firefox, Kind::Chromium].map(|kind| lab.device(kind));
    let tabs = devices.each_ref().map(|device| &**device);
    create_a_room(tabs, &page);
    buzz(tabs);
    agree(tabs);

    let name = between("<!-- web/www/", " -->");
    fs::write(www.path().join(name), between("```html\n", "```")).unwrap();
    play_own_page(tabs, format!("{page}{name}"));
}

fn play_own_page(tabs @ [first, second, third]: [&Tab; 3], mut link: String) {
    for (tab, name) in tabs.into_iter().zip(["A", "B", "C"]) {
        tab.go(&link);
        tab.shows("#winner", "Ready");
        tab.run(
            "window.uncaught = []; onerror = onunhandledrejection = (e) => uncaught.push(`${e.reason ?? e}`)",
        );
        tab.fill("#name", name);
        link = address(tab);
    }
    third.run("window.pressLate = buzz.onclick");
    choose(second, "#buzz", "Buzz");
    for tab in tabs {
        tab.shows("#players", "A, B, C");
        tab.shows("#winner", "B wins");
    }
    choose(first, "#next", "Next round");
    third.shows("#winner", "Ready");
    assert_eq!(third.run("return (await pressLate()).won"), false);
    for (tab, rest) in [(first, "B, C"), (second, "C")] {
        tab.run(
            "const calls = [buzz.onclick, document.getElementById('name').oninput];
             leave.addEventListener('click', () => calls.forEach((call) => call()))",
        );
        choose(tab, "#leave", "Leave");
        tab.shows("body", "You have left");
        third.shows("#players", rest);
        assert_eq!(tab.run("return uncaught"), json!([]));
    }
    third.click("#buzz");
    third.shows("#winner", "C wins");
}

fn buzz(tabs @ [_, _, guest]: [&Tab; 3]) {
    for tab in tabs {
        tab.shows("#players-count", "3");
        tab.shows("#winner", "Round 1: press first!");
        see(tab, "#buzz", "Buzz");
        assert!(!text(tab, "#timeline").contains("no quorum: 3 of 3"));
    }
    use_phone(guest, "light");
    let fits =
        "return scrollY + document.querySelector('#buzzer').getBoundingClientRect().bottom < innerHeight";
    assert_eq!(guest.run(fits), true, "the buzzer is on a phone's first screen");
    for tab in tabs {
        tab.click("#buzz");
    }
    assert_one_winner(&tabs, 1);
}

fn create_a_room(tabs @ [first, second, third]: [&Tab; 3], page: &str) {
    use_phone(first, "dark");
    first.go(page);
    choose(first, "#invite", "Invite a device");
    first.shows("#room-title", "Invite two more devices");
    let link = scan(first);
    second.go(&link);
    choose(first, "#invite-copy", "Copy link");
    first.shows("#invite-copied", "Copied");
    first.devtools("Browser.grantPermissions", json!({ "permissions": ["clipboardReadWrite"] }));
    assert_eq!(first.run("return navigator.clipboard.readText()"), link);
    assert!(link.starts_with(&format!("{page}?room#")), "{link}");
    third.go(&link);
    for tab in tabs {
        see(tab, "#quorum-text", "quorum: 3 of 3");
        see(tab, "#seats [data-state=connected] .how", "direct");
        tab.shows("#advice", "Connections: 2 direct, 0 relayed");
    }
}

fn agree(tabs @ [first, second, third]: [&Tab; 3]) {
    first.fill("#value", "anna");
    choose(first, "#put", "Put");
    for tab in tabs {
        tab.shows(&cell("hello", ".shown"), "anna");
    }
    second.fill("#value", "bert");
    second.click("#put");
    see(second, "#result", "Already set: anna");

    let (before, start) = (own_seat(second), Instant::now());
    second.reload();
    let after = own_seat(second);
    // A slower reload may cost the seat. `page.rs` checks this without a time limit, in a room whose seats stay.
    if start.elapsed() < SHRINK_AFTER {
        assert_eq!(after, before);
    }
    second.shows(&cell("hello", ".shown"), "anna");
    // It campaigns under this name.
    second.shows("#me-is:not([hidden])", "");

    let granted = ["This device holds printer", "This device is the leader"];
    for (tab, [lock, election]) in [(first, granted), (second, ["Waiting", "Campaigning"])] {
        unfold(tab, "#locks-panel");
        choose(tab, "#lock-acquire", "Acquire");
        choose(tab, "#election-campaign", "Campaign");
        tab.shows("#lock-state", lock);
        tab.shows("#election-state", election);
    }
    first.go("about:blank");
    second.shows("#lock-state", granted[0]);
    second.shows("#election-state", granted[1]);
    third.shows("#election-leader", &text(second, "#me"));
    see(second, "#quorum-text", "quorum: 1 of 1");

    choose(second, "#leave-room", "Leave the room");
    second.shows("#cluster-name", "demo");
    third.shows("#players-count", "1");
    third.shows("#next-round[aria-disabled=false]", "");
    third.click("#next-round");
    third.shows("#winner", "Round 2");
}
