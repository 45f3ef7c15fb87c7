//! Devices that reload, die or stay away.

use paxoskv_browsers::Kind::{Chromium, Firefox};
use serde_json::{Value as Json, json};

use super::lab::{Device, Lab, RELAY};
use super::room::{Room, agree, long_grace, on_all};

/// A grace that a test can wait for, and that still covers the pauses of a busy machine.
fn short_grace() -> Json {
    json!({ "suspendAfter": 5000, "sessionGrace": 7000, "replaceAfter": 8000 })
}

#[test]
fn the_rest_continue_without_the_creator_and_start_again_without_a_majority() {
    let mut lab = Lab::new();
    let _relay = lab.relay(&[]);
    let (room, [a, b, c]) = Room::of(&mut lab, [Chromium, Firefox, Chromium], short_grace());
    a.run("await cluster.set('kept', 1); await cluster.election('chair').campaign('a')");
    let token = a.lock("door");
    let (lock, campaign) =
        (b.start("return acquire('door')"), c.start("await cluster.election('chair').campaign('c')"));
    assert!(!c.can_lock("door") && !b.holds("door"));

    drop(a);
    let next = lock.end().as_u64().unwrap();
    assert!(next > token);
    campaign.end();
    assert_eq!(b.run("return cluster.election('chair').leader()")["value"], "c");
    assert_eq!(b.get("kept")["value"], 1);
    agree(&[&b, &c], "two of three");

    drop(c);
    b.loses_quorum();
    b.run("await eventually(() => held.door.signal.aborted)");
    // A newcomer cannot make up the majority, even after `replaceAfter`.
    let d = lab.device(Chromium);
    room.join(&d);
    let attempts = "const options = { timeout: 10000 };
        const calls = [cluster.get('kept', options), cluster.put(me, 1, options), cluster.lock('new', options, Boolean)];
        return Promise.all(calls.map((call) => call.catch(({ code }) => code)))";
    assert_eq!(json!(on_all(&[&b, &d], attempts)), json!(vec![["NoQuorum"; 3]; 2]));
    assert_eq!(d.seat(), None);
    assert_eq!(b.run("return cluster.get('kept', { local: true })")["value"], 1);

    on_all(&[&b, &d], "await cluster.leave()");
    Room::create(&b, RELAY, long_grace()).join(&d);
    assert_eq!(d.get("kept"), Json::Null);
    agree(&[&b, &d], "in a new room");
}

#[test]
fn seats_and_data_survive_reloads() {
    let mut lab = Lab::new();
    let _relay = lab.relay(&[]);
    let (room, devices) = Room::of(&mut lab, [Firefox, Chromium, Chromium], long_grace());
    let all @ [a, b, c] = devices.each_ref();
    let rosters = || {
        devices.iter().for_each(Device::votes);
        on_all(&all, "return [cluster.seat, (await cluster.status()).seats.map(({ store }) => store)]")
    };
    let before = rosters();
    for device in all {
        device.run("await cluster.update('count', (count = 0) => count + 1)");
        room.reload(device);
        assert_eq!(rosters(), before);
    }

    // Now the data is only in IndexedDB. The devices return in the opposite order.
    for device in all {
        device.reload();
        device.prepare();
    }
    room.join(c);
    assert_eq!(c.throws("await cluster.get('count', { timeout: 1000 })").code.unwrap(), "NoQuorum");
    let waiting = c.start("return cluster.get('count')");
    room.join(b);
    assert_eq!(waiting.end()["value"], 3);
    room.join(a);
    assert_eq!(rosters(), before);
    agree(&all, "after reloads");
}

#[test]
fn an_observer_replaces_a_device_that_stays_away() {
    let mut lab = Lab::new();
    let _relay = lab.relay(&[]);
    let (room, [a, b, c]) = Room::of(&mut lab, [Chromium, Chromium, Firefox], short_grace());
    let d = lab.device(Firefox);
    room.join(&d);
    let value = agree(&[&a, &b, &c, &d], "kept");
    assert_eq!(d.seat(), None);
    let [seat_b, seat_c] = [&b, &c].map(|device| device.seat().unwrap());
    let token = b.lock("door");

    lab.isolate(&b);
    assert!(d.lock("door") > token);
    b.run("await eventually(() => held.door.signal.aborted)");
    d.takes_seat(seat_b);
    assert!(d.holds("door") && !a.can_lock("door"), "taking a seat keeps a device's locks");
    d.run("await cluster.set('missed', 1)");

    lab.network.unblock(b.machine);
    b.run("await eventually(() => cluster.seat === undefined)");
    assert_eq!(b.get("missed")["value"], 1);
    drop(c);
    b.takes_seat(seat_c);

    // None of the first three stores is left.
    drop(a);
    room.reload(&d);
    assert_eq!(d.get("kept")["value"], value);
    d.sits(seat_b);
    agree(&[&b, &d], "on new seats");
}
