//! The stores of fixed seats.

use super::content::{
    assert_keys_and_tokens, assert_revisions_and_ttl_lock, assert_values, call, stored, tokens,
};
use super::unpack;

/// The cluster continues where it stopped, and what it writes then opens too.
fn assert_opens(commit: &str, archive: &str) {
    let (mut cluster, expected) = unpack(commit, archive);
    cluster.start_all();
    assert_keys_and_tokens(&cluster, 3, &expected);

    (1..=3).for_each(|seat| cluster.kill(seat));
    assert!((1..=3).all(|seat| !cluster.data(seat).join("store.redb").exists()));
    cluster.start_all();
    assert_values(&cluster, 3, &expected);
    let (last, next) = tokens(&cluster, &expected);
    assert_eq!(next, last + 2);
}

#[test]
fn converts_the_redb_stores_of_c282ff8() {
    assert_opens("c282ff8", "cluster.tar.gz");
}

#[test]
fn opens_stores_from_before_rosters() {
    assert_opens("27bc930", "cluster.tar.gz");
}

#[test]
fn opens_the_stores_of_32a7b04() {
    assert_opens("32a7b04", "cluster.tar.gz");
}

#[test]
fn opens_the_compacted_stores_of_32a7b04() {
    assert_opens("32a7b04", "compacted.tar.gz");
}

#[test]
fn opens_the_stores_of_ebff1d1() {
    assert_opens("ebff1d1", "cluster.tar.gz");
}

#[test]
fn opens_the_stores_of_25931697() {
    assert_opens("25931697", "cluster.tar.gz");
}

#[test]
fn opens_the_stores_of_50c40b7e() {
    assert_opens("50c40b7e", "cluster.tar.gz");
}

#[test]
fn opens_the_stores_of_9b4f515e() {
    assert_record_format("9b4f515e", "cluster.tar.gz", 8);
    assert_opens("9b4f515e", "cluster.tar.gz");
}

#[test]
fn opens_the_stores_of_f597ab10() {
    assert_record_format("f597ab10", "cluster.tar.gz", 8);
    assert_opens("f597ab10", "cluster.tar.gz");
    assert_continues("f597ab10", "cluster.tar.gz");
    assert_sliding_expiry("f597ab10", "cluster.tar.gz");
}

#[test]
fn opens_the_marked_stores_of_f597ab10() {
    assert_record_format("f597ab10", "marked.tar.gz", 7);
    assert_opens("f597ab10", "marked.tar.gz");
    assert_continues("f597ab10", "marked.tar.gz");
    assert_sliding_expiry("f597ab10", "marked.tar.gz");
}

/// Time counts only while the cluster runs, so the key is alive however old the fixture is.
#[test]
fn a_released_key_keeps_its_sliding_expiry() {
    assert_sliding_expiry("50c40b7e", "cluster.tar.gz");
    assert_sliding_expiry("9b4f515e", "cluster.tar.gz");
}

fn assert_sliding_expiry(commit: &str, archive: &str) {
    let (mut cluster, expected) = unpack(commit, archive);
    cluster.start_all();
    let key = &expected["sliding"];
    let found = call(&cluster, 1, "get", key, &["--show-expiry"]);
    for field in ["value", "generation", "revision"] {
        assert_eq!(found[field], key[field], "{field}");
    }
    assert_eq!(found["ttl_ms"], 24 * 3_600_000);

    let renewed = call(&cluster, 2, "set", key, &["2", "--ttl", key["ttl"].as_str().unwrap()]);
    assert_eq!(renewed["generation"], key["generation"]);
    assert_eq!(renewed["revision"], key["revision"].as_u64().unwrap() + 1);
}

fn assert_record_format(commit: &str, archive: &str, format: u32) {
    let (cluster, _) = unpack(commit, archive);
    (1..=3).for_each(|seat| assert_eq!(stored(&cluster.data(seat), "meta")[0], format));
}

#[test]
fn opens_stores_of_record_format_7() {
    assert_record_format("25931697", "expired.tar.gz", 7);
    assert_opens("25931697", "expired.tar.gz");
}

#[test]
fn released_revisions_and_ttl_locks_continue() {
    assert_continues("ebff1d1", "cluster.tar.gz");
    assert_continues("25931697", "cluster.tar.gz");
    assert_continues("25931697", "expired.tar.gz");
    assert_continues("50c40b7e", "cluster.tar.gz");
    assert_continues("9b4f515e", "cluster.tar.gz");
}

fn assert_continues(commit: &str, archive: &str) {
    let (mut cluster, expected) = unpack(commit, archive);
    cluster.start_all();
    assert_revisions_and_ttl_lock(&cluster, &expected);
}
