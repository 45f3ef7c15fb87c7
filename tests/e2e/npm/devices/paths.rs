//! The ways between devices: data channels, the relay, and TURN.

use paxoskv_browsers::Kind::{Chromium, Firefox};
use serde_json::json;

use super::lab::{HOST, Lab, RELAY};
use super::room::{MIB, Room, agree, exchange_large_values, long_grace};

#[test]
fn linked_devices_outlive_the_relay_and_a_new_one_joins_after_its_restart() {
    let mut lab = Lab::new();
    let relay = lab.relay(&[]);
    let (room, [a, b, c]) = Room::of(&mut lab, [Chromium, Firefox, Chromium], long_grace());
    let all = [&a, &b, &c];
    let value = agree(&all, "with the relay");
    all.iter().for_each(|device| device.has_direct_peers(2));
    b.lock("kept");

    drop(relay);
    agree(&all, "without the relay");
    exchange_large_values(&all);

    let _relay = lab.relay(&[]);
    let d = lab.device(Firefox);
    room.join(&d);
    assert_eq!(d.get("with the relay")["value"], value);
    agree(&[&a, &b, &c, &d], "with a new relay");
    assert_eq!(d.seat(), None);
    assert!(b.holds("kept") && !d.can_lock("kept"));
}

#[test]
fn without_udp_the_relay_carries_only_ciphertext() {
    let mut lab = Lab::new();
    let _relay = lab.relay(&[]);
    let devices = [Firefox, Chromium, Chromium].map(|kind| lab.device(kind));
    devices.iter().for_each(|device| lab.network.block_udp(device.machine));
    // The web server records WebSockets on their way to the relay.
    let wiretap = format!("wss://{HOST}");
    let room = Room::form(&devices, &wiretap, long_grace());
    let all @ [a, ..] = devices.each_ref();
    agree(&all, "confidential");
    exchange_large_values(&all);
    for device in all {
        assert_eq!(
            device.run("return cluster.network.peers.map(({ direct }) => direct)"),
            json!([false, false])
        );
    }

    let seen = a.run_with(
        "return (await import('/wiretap.js')).search(given)",
        json!({ "wiretap": wiretap, "ticket": room.ticket, "texts": ["confidential", "large value", "a=fingerprint"] }),
    );
    // Each value has entered and left the relay once for each other device.
    assert!(seen["bytes"].as_u64().unwrap() > 3 * 4 * MIB, "{seen}");
    assert_eq!(seen["found"], json!(["sent in the clear"]));
}

#[test]
fn traffic_moves_to_the_relay_when_udp_stops_and_back_when_it_returns() {
    let mut lab = Lab::new();
    let relay = lab.relay(&[]);
    let (_, devices) = Room::of(&mut lab, [Chromium, Chromium, Firefox], long_grace());
    let all @ [a, _, c] = devices.each_ref();
    all.iter().for_each(|device| device.has_direct_peers(2));
    c.lock("kept");

    all.iter().for_each(|device| lab.network.block_udp(device.machine));
    agree(&all, "as UDP stops");
    all.iter().for_each(|device| device.has_direct_peers(0));
    agree(&all, "through the relay");

    all.iter().for_each(|device| lab.network.unblock(device.machine));
    all.iter().for_each(|device| device.has_direct_peers(2));
    drop(relay);
    agree(&all, "direct again");
    assert!(c.holds("kept") && !a.can_lock("kept"));
}

#[test]
fn a_configured_turn_server_links_devices_that_cannot_reach_each_other() {
    let mut lab = Lab::new();
    let (relay, turn) = (lab.relay(&[]), lab.coturn("-a -u user:password"));
    let devices = [Chromium, Firefox, Chromium].map(|kind| lab.device(kind));
    let all @ [a, ..] = devices.each_ref();
    for device in all {
        lab.network.block(device.machine, &format!("ip saddr != {HOST} ip daddr != {HOST}"));
    }
    let mut options = long_grace();
    options["iceServers"] =
        json!([{ "urls": format!("turn:{HOST}"), "username": "user", "credential": "password" }]);
    Room::form(&devices, RELAY, options);
    all.iter().for_each(|device| device.has_direct_peers(2));

    drop(relay);
    agree(&all, "through TURN");
    drop(turn);
    a.loses_quorum();
}
