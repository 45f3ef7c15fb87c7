//! Devices behind NATs, with coturn for STUN and TURN.

use paxoskv_browsers::Kind::{Chromium, Firefox};
use paxoskv_harness::network::Mapping;
use serde_json::json;

use super::lab::{Device, HOST, Lab, RELAY};
use super::room::{Room, agree, long_grace, on_all};

fn devices(lab: &mut Lab, mapping: Mapping) -> [Device; 3] {
    [Chromium, Firefox, Chromium].map(|kind| lab.device_behind_nat(kind, mapping))
}

#[test]
fn stun_links_devices_behind_home_routers() {
    let mut lab = Lab::new();
    let (relay, stun) = (lab.relay(&[]), lab.coturn("--stun-only"));
    let devices = devices(&mut lab, Mapping::KeepsPorts);
    let mut options = long_grace();
    options["iceServers"] = json!([{ "urls": format!("stun:{HOST}") }]);
    Room::form(&devices, RELAY, options);
    devices.iter().for_each(|device| device.has_direct_peers(2));
    drop((relay, stun));
    agree(&devices.each_ref(), "without any server");
}

#[test]
fn renewed_turn_passwords_link_devices_behind_symmetric_nats() {
    let mut lab = Lab::new();
    let (relay, turn) = (lab.relay(&[]), lab.coturn("-a -u user:first"));
    let devices = devices(&mut lab, Mapping::RandomPorts);
    let all = devices.each_ref();
    on_all(&all, "window.credential = 'first'");
    let servers =
        format!("async () => [{{ urls: ['stun:{HOST}', 'turn:{HOST}'], username: 'user', credential }}]");
    Room::form(&devices, RELAY, format!("{{ ...{}, iceServers: {servers} }}", long_grace()));
    all.iter().for_each(|device| device.has_direct_peers(2));

    on_all(&all, "window.credential = 'second'");
    drop(turn);
    let _turn = lab.coturn("-a -u user:second");
    all.iter().for_each(|device| device.has_direct_peers(0));
    agree(&all, "through the relay");
    all.iter().for_each(|device| device.has_direct_peers(2));
    drop(relay);
    agree(&all, "with the new password");
}

#[test]
fn the_relay_policy_uses_turn_even_on_one_network() {
    let mut lab = Lab::new();
    let (relay, turn) = (lab.relay(&[]), lab.coturn("-a -u user:password"));
    let mut options = long_grace();
    options["iceServers"] =
        json!([{ "urls": format!("turn:{HOST}"), "username": "user", "credential": "password" }]);
    options["iceTransportPolicy"] = json!("relay");
    let (_, devices) = Room::of(&mut lab, [Chromium, Firefox, Chromium], options);
    devices.iter().for_each(|device| device.has_direct_peers(2));
    drop(relay);
    agree(&devices.each_ref(), "through TURN");
    drop(turn);
    devices.iter().for_each(Device::loses_quorum);
}
