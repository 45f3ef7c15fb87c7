//! A reconfiguration while more undecided values are in the stores than a link's queue holds.

use paxoskv_harness::http::ask;
use paxoskv_harness::processes::Cluster;

use crate::released::unpack;

const VALUE_BYTES: usize = 1_000_000;

fn assert_kept(cluster: &Cluster, key: &str) {
    let answer = ask(&cluster.address(1), &format!("GET /v1/kv/{key}?timeout=50s"), &[], b"").is(200).json();
    let value = answer["value"].as_str().unwrap();
    assert!(value.len() == VALUE_BYTES && value.bytes().all(|byte| byte == b'x'), "{key} has changed");
}

/// The stores are those of seats 1 and 2, which chose `replace 3` and never voted again.
#[test]
fn a_cluster_that_hung_under_32a7b04_recovers_after_the_upgrade() {
    let (mut cluster, expected) = unpack("32a7b04", "stuck.tar.gz");
    for seat in 1..=2 {
        cluster.start(seat);
    }
    (1..=2).for_each(|seat| drop(cluster.node(seat).logs("2 of 3 seats")));
    (1..=2).for_each(|seat| cluster.node(seat).seats(true, 2));
    assert_eq!(cluster.json(2, &["put", "after", "1", "--timeout", "50s"])["won"], true);
    assert_eq!(cluster.json(1, &["get", "old", "--timeout", "50s"])["value"], "kept");
    // Both seats had accepted these, so they were chosen.
    for key in expected["chosen"].as_array().unwrap() {
        assert_kept(&cluster, key.as_str().unwrap());
    }
    // Seat 3 is vacant, so an empty store gets the seat.
    cluster.start(3);
    cluster.unharmed();
}
