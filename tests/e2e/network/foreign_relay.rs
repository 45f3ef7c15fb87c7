//! Seats behind NATs that meet through a relay of js-libp2p, which is no member and has no secret.

use std::thread::sleep;
use std::time::Duration;

use paxoskv_harness::network::Mapping;
use paxoskv_harness::processes::{Process, Signal, instead};

use crate::Lab;

const RELAY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/network/js-libp2p/relay.mjs");

/// Starts a relay with `options`, and three seats. The others know only seat 1's address at the relay.
fn meet(mapping: Mapping, options: &[&str]) -> (Process, Lab) {
    let mut lab = Lab::new([&[2], &[3], &[4]]);
    for machine in 1..=3 {
        let router = lab.network.router_with(1, machine + 1, mapping);
        lab.network.route(machine, machine + 1, router);
    }
    let public = lab.network.machine(&[1]);
    let by = [lab.network.on(public), instead("node".as_ref()).to_vec()].concat();
    let listen = format!("/ip4/10.77.1.{public}/tcp/4001");
    let relay = Process::start_by(&by, &[&[RELAY, &listen], options].concat(), b"");
    let address = relay.prints(0);

    let start = |lab: &mut Lab, seat, more: &[&str]| {
        let arguments = lab.node(seat, &[&["--libp2p-relay", &address], more].concat());
        lab.nodes.push(Process::start_by(&lab.at_home(seat), &arguments, b""));
    };
    start(&mut lab, 1, &[]);
    let line = lab.seat(1).logs("reachable through a relay at");
    let first = line.rsplit(' ').next().unwrap();
    (2..=3).for_each(|seat| start(&mut lab, seat, &["--join", first]));
    lab.nodes.iter().for_each(|node| node.seats(true, 3));
    (relay, lab)
}

#[test]
fn seats_punch_holes_and_then_need_no_relay() {
    let (relay, lab) = meet(Mapping::KeepsPorts, &[]);
    lab.until_all_links_are_direct();
    relay.signal(Signal::SIGKILL);
    relay.end();
    assert_eq!(lab.json(1, &["put", "leader", "anna"])["won"], true);
    assert_eq!(lab.json(3, &["put", "leader", "bert"])["value"], "anna");
}

#[test]
fn a_link_outlasts_the_limits_of_its_circuits() {
    let (_relay, lab) = meet(Mapping::RandomPorts, &["8000"]);
    lab.until_status_has("losing the relay would end the quorum");
    lab.seat(2).logs("depends on a relay");
    let changes = || {
        let of = |node: &Process| node.printed().err.iter().filter(|line| line.contains("[quorum:")).count();
        lab.nodes.iter().map(of).collect::<Vec<_>>()
    };
    let before = changes();
    // Twice the time of a circuit, and then several times its bytes.
    sleep(Duration::from_secs(16));
    for n in 0..5 {
        let (key, value) = (format!("key {n}"), "x".repeat(100_000));
        assert_eq!(lab.json(1, &["put", &key, &value])["won"], true);
        assert_eq!(lab.json(3, &["get", &key])["value"], value);
    }
    assert_eq!(changes(), before, "a link was lost");
}
