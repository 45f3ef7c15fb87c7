//! Nodes of two versions of the program, whose protocols differ, are one cluster.

use std::path::Path;

use paxoskv_tests::history::judge;
use paxoskv_tests::processes::{Cluster, Signal, program, program_before, run, until};

use crate::kill::{length, load};

/// Three seats that run the program as it was before.
fn of_before(before: &Path) -> Cluster {
    let mut cluster = Cluster::default();
    for seat in 1..=3 {
        cluster.start_program(seat, before);
    }
    cluster.complete();
    cluster
}

#[test]
fn seats_are_upgraded_one_by_one_and_one_goes_back() {
    let before = program_before();
    let mut cluster = of_before(&before);
    let file = cluster.folder().join("history");
    let load = load(&cluster, &file, "--keys 5 --gets 40 --erases 10 --clients 8");
    let grown = || {
        let so_far = length(&file);
        until("load", || (length(&file) > so_far).then_some(()));
    };
    let mut held = cluster.lock(&[1, 2, 3], "upgraded");
    assert_eq!(held.prints(0), "token 0");
    let (new, old) = (program(), before.as_path());
    for (seat, program) in [(1, new), (2, new), (2, old), (3, new), (2, new)] {
        grown();
        cluster.stop(seat, Signal::SIGTERM);
        cluster.start_program(seat, program);
        cluster.complete();
        assert_eq!(cluster.json(seat, &["put", "same", "1"])["value"], 1);
    }
    grown();
    load.signal(Signal::SIGINT);
    load.end().done();
    assert!(judge(&file) > 100);
    // The lock was held all the time.
    assert_eq!(held.ask("still here"), "still here");
    held.close().done();
    cluster.unharmed();
}

/// A restored store has a floor, as has each store of a cluster that has forgotten names.
#[test]
fn the_program_before_refuses_a_store_of_the_new_format() {
    let mut cluster = Cluster::up(&[]);
    let file = cluster.folder().join("backup").display().to_string();
    cluster.run(1, &["backup", &file]).done();
    (1..=3).for_each(|seat| cluster.kill(seat));
    std::fs::remove_dir_all(cluster.data(1)).unwrap();
    run(&["restore", &file, "--data", &cluster.data(1).display().to_string()]).done();
    let ended = cluster.start_program(1, &program_before()).end();
    assert!(ended.ended_by_error().contains("use the program that wrote it"), "{ended:?}");
}

#[test]
fn a_store_that_is_taken_out_ends_its_node_whatever_the_others_speak() {
    let before = program_before();
    for (seats, others) in [(program(), before.as_path()), (&before, program())] {
        let mut cluster = of_before(others);
        cluster.stop(3, Signal::SIGTERM);
        cluster.start_program(3, seats);
        cluster.complete();
        cluster.run(1, &["replace", "3"]).done();
        let ended = cluster.node(3).end();
        assert!(ended.ended_by_error().contains("was taken out of seat 3"), "{ended:?}");
    }
}
