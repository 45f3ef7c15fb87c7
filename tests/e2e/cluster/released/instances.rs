//! The directories of instances. They resume their stores, although all have new addresses.

use paxoskv::json::from_cbor;
use paxoskv_harness::processes::{Cluster, Process, program, until};
use serde_json::{Value as Json, json};

use super::content::{assert_counting_lock, assert_keys_and_tokens, assert_revisions_and_ttl_lock};
use super::fixtures::extract;
use crate::upgrade::instances::{start_with, stores, wait_until_ready};

/// Starts the first `running` of `listed` instances.
fn start(cluster: &Cluster, running: u8, listed: u8, options: &[&str]) -> Vec<Process> {
    (1..=running).map(|number| start_with(cluster, listed, number, program(), options)).collect()
}

fn record_format(cluster: &Cluster, directory: &str) -> Json {
    from_cbor(&std::fs::read(cluster.folder().join(directory).join("instance")).unwrap())[0].take()
}

#[track_caller]
fn wait_for_seats(cluster: &Cluster, count: u8) {
    let words = format!("{count} of {count}");
    until(&words, || cluster.run(1, &["status"]).text().contains(&words).then_some(()));
}

fn assert_content(cluster: &Cluster, count: u8, expected: &Json) {
    let spare_directory = cluster.folder().join((count + 1).to_string());
    assert!(!spare_directory.exists(), "an instance has rejected its directory");
    assert_keys_and_tokens(cluster, count, expected);
    assert_revisions_and_ttl_lock(cluster, expected);
    if expected.get("counted").is_some() {
        assert_counting_lock(cluster, expected);
    }
}

fn assert_three_seats_and_a_spare(commit: &str) {
    let (cluster, expected) = extract(&[], commit, "instances.tar.gz");
    let _instances = start(&cluster, 4, 4, &[]);
    wait_until_ready(&cluster, 4);
    assert_eq!(json!(stores(&cluster)), expected["stores"]);
    assert_content(&cluster, 4, &expected);
}

#[test]
fn opens_the_instance_directories_of_9b4f515e() {
    assert_three_seats_and_a_spare("9b4f515e");
}

#[test]
fn opens_the_instance_directories_of_f597ab10() {
    assert_three_seats_and_a_spare("f597ab10");
}

/// The cluster had shrunk to one seat and a spare. It grows again with a third instance.
#[test]
fn opens_the_elastic_instances_of_f597ab10() {
    let (cluster, expected) = extract(&[], "f597ab10", "elastic.tar.gz");
    assert!(["1", "2"].iter().any(|directory| record_format(&cluster, directory) == 2));
    let _instances = start(&cluster, 2, 3, &["--elastic"]);
    wait_until_ready(&cluster, 2);
    assert_eq!(stores(&cluster)[0], expected["stores"][0]);
    let _third = start_with(&cluster, 3, 3, program(), &["--elastic"]);
    wait_for_seats(&cluster, 3);
    wait_until_ready(&cluster, 3);
    assert_content(&cluster, 3, &expected);
}

/// Directory 1 has the recovered cluster, which has yet to grow. Directory 2 has a seat of the cluster that it
/// replaces, and the third instance is new.
#[test]
fn opens_the_recovered_instances_of_f597ab10() {
    let (cluster, expected) = extract(&[], "f597ab10", "recovered.tar.gz");
    assert_eq!(record_format(&cluster, "1"), 2);
    let _instances = start(&cluster, 3, 3, &[]);
    wait_until_ready(&cluster, 3);
    wait_for_seats(&cluster, 3);
    assert_eq!(stores(&cluster)[0], expected["stores"][0]);
    assert_content(&cluster, 3, &expected);
}

/// The cluster was never resized after the restore, so it has one seat and two spares.
#[test]
fn opens_the_restored_instances_of_f597ab10() {
    let (cluster, expected) = extract(&[], "f597ab10", "restored.tar.gz");
    let _instances = start(&cluster, 3, 3, &[]);
    wait_until_ready(&cluster, 3);
    assert_eq!(stores(&cluster)[0], expected["stores"][0]);
    assert_content(&cluster, 3, &expected);
    cluster.run(1, &["resize", "3", "--timeout", "50s"]).done();
    wait_for_seats(&cluster, 3);
}
