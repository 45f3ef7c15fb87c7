//! Stored counting locks, shared locks, and locks without a TTL.

use paxoskv::storage::LogStorage;
use paxoskv_harness::processes::Cluster;

use super::content::{assert_counting_lock, stored};
use super::fixtures::{unpack, unpack_with};
use crate::http::sessions::{at, session_of};

#[test]
fn a_released_counting_lock_stays_full() {
    for commit in ["9b4f515e", "f597ab10"] {
        let (mut cluster, expected) = unpack(commit, "cluster.tar.gz");
        cluster.start_all();
        assert_counting_lock(&cluster, &expected);
    }
}

#[test]
fn a_released_shared_lock_continues() {
    for (commit, has_time) in [("9b4f515e", false), ("f597ab10", true)] {
        let (mut cluster, _) = unpack(commit, "cluster.tar.gz");
        assert_eq!(has_counter_with_time(&cluster), has_time);
        cluster.start_all();
        assert_shared_lock(&cluster);
    }
}

/// Whether a record of seat 1 contains the CBOR of `[unix_ms, bool]`, the value of a counter with a time.
fn has_counter_with_time(cluster: &Cluster) -> bool {
    let is_counter = |bytes: &[u8]| matches!(bytes, [0x82, 0x1b, 0, 0, .., 0xf4 | 0xf5]);
    LogStorage::read(&cluster.data(1)).unwrap().iter().any(|record| record.value.windows(11).any(is_counter))
}

fn assert_shared_lock(cluster: &Cluster) {
    /// `expected.json` does not list this lock.
    const LOCK: &str = "/v1/locks/once-shared";
    /// The token that the release itself grants next.
    const NEXT_TOKEN: u64 = 3;
    let take = |seat, options: &str| at(cluster, seat, &format!("POST {LOCK}?ttl=10m&{options}"));
    let release = |holder| at(cluster, 3, &format!("DELETE {LOCK}?session={}", session_of(holder))).is(204);
    let writer = take(1, "wait=30s").is(200);
    assert_eq!(writer.json()["token"], NEXT_TOKEN);
    take(2, "shared=true&wait=0s").is(409);
    release(&writer);
    for seat in [1, 2] {
        let reader = take(seat, "shared=true&wait=30s").is(200);
        assert!(reader.json()["token"].as_u64() > Some(NEXT_TOKEN));
    }
    take(3, "wait=0s").is(409);
}

/// The holder was killed with the seats. It might only be cut off, so they wait for the grace that it relies on.
#[test]
fn a_released_grace_outlasts_a_shorter_setting() {
    let (mut cluster, expected) = unpack_with(&["--session-grace", "1s"], "f597ab10", "grace.tar.gz");
    (1..=3).for_each(|seat| assert_eq!(stored(&cluster.data(seat), "grace"), expected["grace_ms"]));
    cluster.start_all();
    at(&cluster, 1, "POST /v1/locks/held?wait=4s").is(409);
    let held = &expected["held"];
    at(&cluster, 2, &format!("DELETE /v1/sessions/{}", held["session"].as_str().unwrap())).is(204);
    let next = at(&cluster, 3, "POST /v1/locks/held?wait=30s").is(200).json();
    assert_eq!(next["token"], held["token"].as_u64().unwrap() + 1);
}
