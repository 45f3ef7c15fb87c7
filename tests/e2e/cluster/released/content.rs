//! Compares a cluster with a fixture's `expected.json`.

use std::path::Path;

use paxoskv::json::from_cbor;
use paxoskv::storage::LogStorage;
use paxoskv_harness::processes::{Cluster, run};
use serde_json::Value as Json;

use super::fixtures::GRACE;
use crate::http::sessions::at;

/// The value of a record, such as `"meta"`, in the store of a stopped node.
pub(super) fn stored(directory: &Path, key: &str) -> Json {
    let records = LogStorage::read(directory).unwrap();
    from_cbor(&records.iter().find(|record| from_cbor(&record.key) == key).expect(key).value)
}

/// The expected keys that have a value, or those that are vacant.
pub(super) fn keys(expected: &Json, vacant: bool) -> impl Iterator<Item = &Json> {
    expected["keys"].as_array().unwrap().iter().filter(move |key| (key["vacant"] == true) == vacant)
}

pub(super) fn call(cluster: &Cluster, seat: u8, command: &str, key: &Json, rest: &[&str]) -> Json {
    let (name, bucket) = (key["key"].as_str().unwrap(), key["bucket"].as_str().unwrap_or_default());
    cluster.json(seat, &[&[command, name, "--bucket", bucket], rest].concat())
}

/// Reads every value, at each of the first `seats` seats in turn.
pub(super) fn assert_values(cluster: &Cluster, seats: u8, expected: &Json) {
    for (key, seat) in keys(expected, false).zip((1..=seats).cycle()) {
        let found = call(cluster, seat, "get", key, &[]);
        assert_eq!(
            (&found["value"], &found["generation"]),
            (&key["value"], &key["generation"]),
            "{}",
            key["key"]
        );
    }
}

/// Puts each vacant key. Returns the expected generation and the one that the put got.
pub(super) fn fill_vacant(cluster: &Cluster, expected: &Json) -> Vec<(u64, u64)> {
    let fill = |key: &Json| {
        let chosen = call(cluster, 1, "put", key, &["new"]);
        assert_eq!(chosen["won"], true, "{key}");
        (key["generation"].as_u64().unwrap(), chosen["generation"].as_u64().unwrap())
    };
    keys(expected, true).map(fill).collect()
}

/// Takes the fixture's lock once. Returns its last token in the fixture and the new one.
pub(super) fn tokens(cluster: &Cluster, expected: &Json) -> (u64, u64) {
    let (name, at) = (expected["lock"]["name"].as_str().unwrap(), cluster.address(1));
    let command = ["--", "sh", "-c", "echo $PAXOSKV_FENCING_TOKEN"];
    let printed = run(&[&["lock", name, "--at", &at], &GRACE[..], &command].concat()).done();
    (expected["lock"]["last_token"].as_u64().unwrap(), printed.line().parse().unwrap())
}

/// Every key has its value and generation, and the lock grants its next token.
pub(super) fn assert_keys_and_tokens(cluster: &Cluster, seats: u8, expected: &Json) {
    assert_values(cluster, seats, expected);
    for (wanted, found) in fill_vacant(cluster, expected) {
        assert_eq!(found, wanted);
    }
    let (last, next) = tokens(cluster, expected);
    assert_eq!(next, last + 1);
}

pub(super) fn assert_revisions_and_ttl_lock(cluster: &Cluster, expected: &Json) {
    for key in keys(expected, false) {
        assert_eq!(call(cluster, 1, "get", key, &[])["revision"], key["revision"], "{}", key["key"]);
        if let Some(revision) = key["revision"].as_u64() {
            let version = format!("{}.{revision}", key["generation"]);
            assert_eq!(
                call(cluster, 2, "swap", key, &["1", "--if-version", &version])["revision"],
                revision + 1
            );
        }
    }
    let held = &expected["held"];
    let (session, token) = (held["session"].as_str().unwrap(), held["token"].as_u64().unwrap());
    assert_eq!(
        at(cluster, 1, &format!("PUT /v1/sessions/{session}")).is(200).json()["ttl_ms"],
        held["ttl_ms"]
    );
    at(cluster, 2, "POST /v1/locks/held?wait=0s").is(409);
    at(cluster, 3, &format!("DELETE /v1/locks/held?session={session}&token={token}")).is(204);
    assert_eq!(at(cluster, 2, "POST /v1/locks/held?wait=30s").is(200).json()["token"], token + 1);
}

/// Both places of the counting lock are taken, and each passes on when its holder releases it.
pub(super) fn assert_counting_lock(cluster: &Cluster, expected: &Json) {
    let counted = &expected["counted"];
    let (name, holders) = (counted["name"].as_str().unwrap(), counted["holders"].as_array().unwrap());
    let take = format!("POST /v1/locks/{name}?limit={}&ttl=10m", counted["limit"]);
    let mut last = holders.iter().map(|holder| holder["token"].as_u64()).max().unwrap();
    for holder in holders {
        let (session, token) = (holder["session"].as_str().unwrap(), &holder["token"]);
        let renewed = at(cluster, 1, &format!("PUT /v1/sessions/{session}")).is(200).json();
        assert_eq!(renewed["ttl_ms"], holder["ttl_ms"]);
        at(cluster, 2, &format!("{take}&wait=0s")).is(409);
        at(cluster, 3, &format!("DELETE /v1/locks/{name}?session={session}&token={token}")).is(204);
        let next = at(cluster, 2, &format!("{take}&wait=30s")).is(200).json()["token"].as_u64();
        assert!(next > last, "{next:?} after {last:?}");
        last = next;
    }
    at(cluster, 1, &format!("{take}&wait=0s")).is(409);
}
