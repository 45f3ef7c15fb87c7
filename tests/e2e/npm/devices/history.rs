//! Concurrent puts, gets, swaps and erases stay linearizable through every kind of fault.

use paxoskv_browsers::Kind::{Chromium, Firefox};
use paxoskv_harness::history;
use serde_json::json;

use super::lab::{Device, Lab, RELAY};
use super::room::{Room, on_all};

/// How many operations each device must complete after a fault.
const OPERATIONS: usize = 20;

fn start(device: &Device) {
    device.run("window.clients = await import('/clients.js'); clients.start(cluster)");
}

#[track_caller]
fn progress(devices: &[&Device]) {
    on_all(devices, &format!("await clients.progress({OPERATIONS})"));
}

#[test]
fn the_history_is_linearizable() {
    let mut lab = Lab::new();
    let relay = lab.relay(&[]);
    let [a, b, c, d] = [Chromium, Firefox, Chromium, Chromium].map(|kind| lab.device(kind));
    let all = [&a, &b, &c, &d];
    // The clients already run while the room grows.
    let room = Room::create(&a, RELAY, json!({ "replaceAfter": false }));
    start(&a);
    for device in [&b, &c] {
        room.join(device);
        start(device);
    }
    [&a, &b, &c].iter().for_each(|device| device.votes());
    room.join(&d);
    start(&d);
    all.iter().for_each(|device| device.has_direct_peers(3));

    drop(relay);
    progress(&all);
    let _relay = lab.relay(&[]);
    lab.network.block_udp(b.machine);
    progress(&all);

    // Its clients can still record, so a stale read would show.
    lab.isolate(&c);
    c.loses_quorum();
    progress(&[&a, &b, &d]);
    lab.network.unblock(c.machine);
    progress(&all);

    room.reload(&b);
    start(&b);
    progress(&all);

    let seat = a.seat().unwrap();
    drop(a);
    progress(&[&b, &c, &d]);
    let is_lost = format!("({{ seats }}) => seats[{seat} - 1].state === 'lost'");
    on_all(&[&b, &c], &format!("await until(cluster.statuses(), {is_lost})"));
    d.run(&format!("await cluster.replace({seat})"));
    d.takes_seat(seat);
    drop(c);
    progress(&[&b, &d]);

    for device in [&b, &d] {
        device.run("await clients.stop(cluster)");
    }
    let lines = d.run("return (await fetch('/history')).text()");
    let (lines, file) = (lines.as_str().unwrap(), tempfile::NamedTempFile::new().unwrap());
    for outcome in [r#""won":true"#, r#""won":false"#, r#""erased":true"#] {
        assert!(lines.contains(outcome), "no operation had the outcome {outcome}");
    }
    std::fs::write(&file, lines).unwrap();
    println!("{} operations are linearizable", history::judge(file.path()));
}
