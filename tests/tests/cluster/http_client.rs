//! `paxoskv/http` under Node, against real nodes. The scenarios are in `http_client.mjs`.

use std::process::Command;

use paxoskv_tests::processes::Cluster;
use serde_json::json;

pub(crate) fn play(scenario: &str, cluster: &Cluster) {
    let node =
        |seat| json!({ "url": format!("http://{}", cluster.address(seat)), "pid": cluster.node(seat).id() });
    let output = Command::new("node")
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/cluster/http_client.mjs"))
        .args([scenario, &json!([1, 2, 3].map(node)).to_string()])
        .output()
        .unwrap_or_else(|e| panic!("cannot start node: {e}; `cargo xtask setup` installs it"));
    assert!(output.status.success(), "{}: {}", output.status, String::from_utf8_lossy(&output.stderr));
}

#[test]
fn changes_keys() {
    play("keys", &Cluster::up(&[]));
}

#[test]
fn holds_locks_and_leaderships_through_sessions() {
    play("sessions", &Cluster::up(&[]));
}

#[test]
fn never_repeats_a_write_whose_response_was_lost() {
    play("lostWrites", &Cluster::up(&[]));
}

#[test]
fn never_relies_on_a_lost_or_delayed_grant() {
    play("lostGrants", &Cluster::up(&[]));
}

#[test]
fn fails_over_from_a_frozen_and_a_dead_node() {
    play("failover", &Cluster::up(&[]));
}
