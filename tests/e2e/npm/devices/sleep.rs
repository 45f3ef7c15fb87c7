//! Devices that are frozen or show a dialog for long enough to lose their sessions.

use std::thread::sleep;
use std::time::Duration;

use paxoskv_browsers::Kind::{Chromium, Firefox};
use serde_json::json;

use super::lab::{Device, Lab};
use super::room::{Room, on_all};

/// Registers, and starts loops that must last until `leave()`. The message "ask" opens a dialog.
const FOLLOW: &str = "
    const follow = async (items, take) => { for await (const item of items) take(item) };
    window.seen = { members: [] };
    window.loops = [
        follow(cluster.presence.watch(), (members) => (seen.members = members.map(({ value }) => value))),
        follow(cluster.watch('news'), ({ value }) => (seen.news = value)),
        follow(cluster.messages(), ({ data }) => (data === 'ask' ? prompt('Name?') : (seen.message = data))),
    ];
    await cluster.presence.set(me);
    await eventually(() => seen.members.length === 3)";

#[test]
fn presence_and_streams_outlast_a_freeze_and_a_prompt() {
    let mut lab = Lab::new();
    let _relay = lab.relay(&[]);
    let (_room, devices) = Room::of(&mut lab, [Chromium, Firefox, Chromium], json!({}));
    let all @ [first, second, awake] = devices.each_ref();
    on_all(&all, FOLLOW);
    let is_missed = |device: &Device, seconds| {
        sleep(Duration::from_secs(seconds));
        let script =
            "await eventually(() => !seen.members.includes(given)); await cluster.set('news', given)";
        awake.run_with(script, json!(device.machine));
    };
    let is_back = |device: &Device| {
        let news = device.machine;
        on_all(&all, &format!("await eventually(() => seen.members.length === 3 && seen.news === {news})"));
        awake.run(&format!("await eventually(async () => (await cluster.broadcast({news})) === 2)"));
        device.run(&format!("await eventually(() => seen.message === {news})"));
    };

    first.freeze(true);
    is_missed(first, 12);
    first.freeze(false);
    is_back(first);

    let session = second.run("return (await cluster.session).id");
    // The dialog can keep the device from confirming the message.
    awake.run_with("cluster.send(given, 'ask').catch(() => {})", session);
    is_missed(second, 8);
    second.close_dialog();
    is_back(second);

    on_all(&all, "await Promise.all([cluster.leave(), ...loops])");
}
