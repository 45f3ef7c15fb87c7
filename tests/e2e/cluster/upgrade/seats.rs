//! Nodes of two releases form one cluster.

use std::path::Path;

use paxoskv_harness::history::judge;
use paxoskv_harness::processes::{Cluster, Holder, Process, Signal, instead, program, until};
use xtask::history;

use crate::faults::kill::{length, load};

/// A holder gives its lock up after half of this without an answer. A busy machine can stall for the default's half.
pub(super) const GRACE: [&str; 2] = ["--session-grace", "20s"];

/// Three seats that run the binary of the previous release.
pub(crate) fn of_before(before: &Path) -> Cluster {
    let mut cluster = Cluster::new(&GRACE);
    for seat in 1..=3 {
        cluster.start_program(seat, before);
    }
    cluster.complete();
    cluster
}

/// Restarts a seat with this binary, and waits until all seats are linked again.
pub(super) fn restart(cluster: &mut Cluster, seat: u8, program: &Path) {
    cluster.stop(seat, Signal::SIGTERM);
    cluster.start_program(seat, program);
    cluster.complete();
}

#[test]
fn seats_are_upgraded_one_by_one_and_one_goes_back() {
    let before = &*history::program();
    let mut cluster = of_before(before);
    let file = cluster.folder().join("history");
    let load = load(&cluster, &file, "--keys 5 --gets 40 --erases 10 --clients 8");
    let grown = || {
        let so_far = length(&file);
        until("load", || (length(&file) > so_far).then_some(()));
    };
    let mut held = Holder::start(&cluster, program(), "upgraded", &GRACE);
    let older_client = Holder::start(&cluster, before, "older client", &GRACE);
    let (new, old) = (program(), before);
    for (seat, program) in [(1, new), (2, new), (2, old), (3, new), (2, new)] {
        grown();
        held.restart(&mut cluster, seat, Signal::SIGTERM, program);
        older_client.linked_to_all();
        assert_eq!(cluster.json(seat, &["put", "same", "1"])["value"], 1);
    }
    grown();
    load.signal(Signal::SIGINT);
    load.end().done();
    assert!(judge(&file) > 100);
    // Sessions also last in a cluster that stays mixed.
    held.restart(&mut cluster, 2, Signal::SIGTERM, old);
    held.assert_outlasts_grace(&cluster);
    // Both locks were held all the time.
    held.release();
    older_client.release();
    cluster.unharmed();
}

#[test]
fn the_previous_release_restores_a_backup_of_this_one() {
    let before = &*history::program();
    let mut cluster = Cluster::up(&[]);
    cluster.run(1, &["put", "kept", "1"]).done();
    cluster.run(1, &["set", "beat", "1", "--ttl", "24h"]).done();
    let (file, at) = (cluster.folder().join("backup").display().to_string(), cluster.address(1));
    let by_old_client =
        Process::start_by(&instead(before), &["backup", &file, "--at", &at], b"").end().done();
    assert!(by_old_client.line().starts_with("2 keys, "), "{by_old_client:?}");
    cluster.run(1, &["backup", &file]).done();
    (1..=3).for_each(|seat| cluster.kill(seat));
    std::fs::remove_dir_all(cluster.data(1)).unwrap();
    let restore = ["restore", &file, "--data", &cluster.data(1).display().to_string()];
    Process::start_by(&instead(before), &restore, b"").end().done();
    cluster.start_program(1, before).seats(true, 1);
    assert_eq!(cluster.json(1, &["get", "kept"])["value"], 1);
    assert_eq!(cluster.json(1, &["get", "beat", "--show-expiry"])["ttl_ms"], 24 * 3_600_000);

    // That seat leaves keys with a TTL out of a backup.
    assert!(cluster.run(1, &["backup", &file]).failed(1).contains(r#"the key "beat""#));
    cluster.run(1, &["erase", "beat"]).done();
    cluster.run(1, &["backup", &file]).done();
}

#[test]
fn a_store_that_is_taken_out_ends_its_node_whatever_the_others_speak() {
    let before = &*history::program();
    for (seats, others) in [(program(), before), (before, program())] {
        let mut cluster = of_before(before);
        for (seat, program) in [(1, others), (2, others), (3, seats)] {
            restart(&mut cluster, seat, program);
        }
        cluster.run(1, &["replace", "3"]).done();
        let ended = cluster.node(3).end();
        assert!(ended.ended_by_error().contains("was taken out of seat 3"), "{ended:?}");
    }
}
