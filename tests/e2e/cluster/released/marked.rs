//! Stored locks that have a permanent marker.
//!
//! In the fixture, `vacant` has only its marker, `read` has two readers with a TTL, and `written` a writer in its gate.

use paxoskv_harness::processes::Cluster;
use serde_json::{Value as Json, json};

use super::backups::{assert_inspected, assert_restores};
use super::unpack;
use crate::http::sessions::{at, session_of};

/// The stored holders of a lock.
fn holders<'a>(expected: &'a Json, lock: &str) -> &'a [Json] {
    match &expected["marked"][lock] {
        Json::Array(readers) => readers,
        writer => std::slice::from_ref(writer),
    }
}

fn last_token(expected: &Json, lock: &str) -> u64 {
    let vacant = expected["marked"][lock]["last_token"].as_u64();
    vacant
        .or_else(|| holders(expected, lock).iter().filter_map(|holder| holder["token"].as_u64()).max())
        .unwrap()
}

/// At this seat, the stored holders have their locks, tokens and sessions, and keep others out.
pub(crate) fn assert_held(cluster: &Cluster, seat: u8, expected: &Json) {
    let listing = at(cluster, seat, "GET /v1/locks?consistent").is(200).json();
    let identity = |holder: &Json| json!([holder["token"], holder["session"]]);
    for lock in ["read", "written"] {
        let listed = listing["locks"].as_array().unwrap().iter().filter(|holder| holder["name"] == lock);
        let stored = holders(expected, lock);
        assert_eq!(listed.map(identity).collect::<Json>(), stored.iter().map(identity).collect::<Json>());
        for holder in stored {
            let renew = format!("PUT /v1/sessions/{}", holder["session"].as_str().unwrap());
            assert_eq!(at(cluster, seat, &renew).is(200).json()["ttl_ms"], holder["ttl_ms"]);
        }
        at(cluster, seat, &format!("POST /v1/locks/{lock}?wait=0s")).is(409);
    }
    at(cluster, seat, "POST /v1/locks/written?shared=true&wait=0s").is(409);
}

/// Each lock stays taken until its last stored holder has released it.
pub(crate) fn release_holders(cluster: &Cluster, expected: &Json) {
    for lock in ["read", "written"] {
        for holder in holders(expected, lock) {
            at(cluster, 1, &format!("POST /v1/locks/{lock}?wait=0s")).is(409);
            let (session, token) = (holder["session"].as_str().unwrap(), &holder["token"]);
            at(cluster, 2, &format!("DELETE /v1/locks/{lock}?session={session}&token={token}")).is(204);
        }
    }
}

/// Writers and readers get each lock in turn, with tokens that rise from the stored ones.
pub(crate) fn assert_tokens_rise(cluster: &Cluster, expected: &Json) {
    for lock in ["vacant", "read", "written"] {
        let mut last = last_token(expected, lock);
        for shared in [false, true, false] {
            let held =
                at(cluster, 1, &format!("POST /v1/locks/{lock}?shared={shared}&ttl=10m&wait=30s")).is(200);
            let token = held.json()["token"].as_u64().unwrap();
            assert!(token > last, "{lock}: {token} after {last}");
            last = token;
            at(cluster, 1, &format!("DELETE /v1/locks/{lock}?session={}", session_of(&held))).is(204);
        }
    }
}

#[test]
fn marked_locks_continue() {
    let (mut cluster, expected) = unpack("f597ab10", "marked.tar.gz");
    cluster.start_all();
    (1..=3).for_each(|seat| assert_held(&cluster, seat, &expected));
    let reader = at(&cluster, 3, "POST /v1/locks/read?shared=true&ttl=10m&wait=30s").is(200);
    assert!(reader.json()["token"].as_u64().unwrap() > last_token(&expected, "read"));
    at(&cluster, 1, &format!("DELETE /v1/locks/read?session={}", session_of(&reader))).is(204);
    release_holders(&cluster, &expected);
    assert_tokens_rise(&cluster, &expected);
}

#[test]
fn marked_locks_can_be_stolen() {
    let (mut cluster, expected) = unpack("f597ab10", "marked.tar.gz");
    cluster.start_all();
    for lock in ["vacant", "read", "written"] {
        let thief =
            at(&cluster, 1, &format!("POST /v1/locks/{lock}?steal=true&ttl=10m&wait=30s")).is(200).json();
        assert!(thief["token"].as_u64().unwrap() > last_token(&expected, lock), "{lock}");
        let listing = at(&cluster, 2, "GET /v1/locks?consistent").is(200).json();
        let listed = listing["locks"].as_array().unwrap().iter().filter(|holder| holder["name"] == lock);
        assert_eq!(listed.map(|holder| &holder["token"]).collect::<Vec<_>>(), [&thief["token"]]);
    }
    for holder in ["read", "written"].iter().flat_map(|lock| holders(&expected, lock)) {
        at(&cluster, 3, &format!("PUT /v1/sessions/{}", holder["session"].as_str().unwrap())).is(404);
    }
}

/// A backup has the markers, but not the holders.
#[test]
fn marked_locks_reuse_no_token_after_a_restore() {
    let (mut cluster, expected) = unpack("f597ab10", "marked.tar.gz");
    let backup = cluster.folder().join("backup");
    assert_inspected(&backup, &expected);
    assert_restores(&mut cluster, &[backup.to_str().unwrap()], &expected);
    assert_tokens_rise(&cluster, &expected);
}
