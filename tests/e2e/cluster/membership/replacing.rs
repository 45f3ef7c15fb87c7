//! A seat whose disk is lost gets a new store, and a seat moves to another folder.

use std::time::Duration;

use nix::sys::signal::Signal;
use paxoskv_harness::processes::{Arguments, Cluster, until};

#[test]
fn every_store_can_be_lost_one_after_the_other() {
    let mut cluster = Cluster::up(&[]);
    cluster.run(1, &["put", "before", "1"]).done();
    for lost in 1..=3 {
        let other = lost % 3 + 1;
        cluster.kill(lost);
        std::fs::remove_dir_all(cluster.data(lost)).unwrap();
        // The new store must not vote as if it were the old one.
        cluster.start(lost);
        let refused = cluster.node(lost).end();
        assert!(refused.ended_by_error().contains(&format!("`paxoskv replace {lost}`")), "{refused:?}");

        cluster.run(other, &["replace", &lost.to_string()]).done();
        cluster.run(other, &["put", &format!("without {lost}"), "2"]).done();
        cluster.start(lost);
        cluster.complete();
        assert_eq!(cluster.json(lost, &["status"])["epoch"], lost);
    }
    // None of the stores is left that all of this was put into.
    for seat in 1..=3 {
        assert_eq!(cluster.run(seat, &["get", "before"]).done().line(), "1");
        assert_eq!(cluster.run(seat, &["get", &format!("without {seat}")]).done().line(), "2");
    }
    let seats = cluster.run(1, &["seats"]).done().text();
    assert_eq!(seats.lines().count(), 3, "{seats}");
    cluster.unharmed();
}

#[test]
fn a_spare_gets_the_seat_of_a_lost_disk() {
    let mut cluster = Cluster::up(&[]);
    cluster.run(1, &["put", "before", "1"]).done();
    assert!(cluster.run(1, &["replace", "3", "--with", "4"]).failed(1).contains("`paxoskv node 4 --spare`"));
    cluster.start_spare(4);
    until("a spare", || cluster.run(1, &["seats"]).done().text().contains("waiting").then_some(()));
    cluster.kill(3);
    cluster.run(1, &["replace", "3", "--with", "4"]).done();
    // The same process goes on, and listens where it did.
    until("the seat", || (cluster.json(4, &["status"])["seats"][2]["state"] == "self").then_some(()));
    cluster.kill(1);
    assert_eq!(cluster.run(4, &["put", "after", "2"]).done().line(), "2");
    assert_eq!(cluster.run(4, &["get", "before"]).done().line(), "1");
    // It finds its seat again, by the command that it was started with.
    cluster.kill(4);
    cluster.start_spare(4);
    assert_eq!(cluster.run(2, &["get", "after"]).done().line(), "2");
    cluster.start(1);
    cluster.node(1).seats(true, 3);
}

#[test]
fn a_spare_gets_the_seat_of_a_node_that_stays_away() {
    let mut cluster = Cluster::default();
    let replaces = |arguments: Arguments| arguments.and(&["--auto-replace", "4s"]);
    for seat in 1..=3 {
        cluster.start_by(&replaces(cluster.arguments(seat)));
    }
    cluster.complete();
    cluster.run(1, &["put", "before", "1"]).done();
    let spare = replaces(cluster.arguments(4).without("--cluster-size").and(&["--spare"]));
    cluster.start_by(&spare);
    cluster.node(4).logs("this node waits for seat 4");
    // A node that comes back in time keeps the seat, and the spare waits on.
    cluster.kill(3);
    cluster.node(4).logs("this node waits for seat 3");
    cluster.start_by(&replaces(cluster.arguments(3)));
    cluster.node(4).logs("this node is a spare again");
    cluster.node(1).seats(true, 3);
    assert_eq!(cluster.json(1, &["status"])["epoch"], 0);

    cluster.kill(3);
    until("the seat", || (cluster.json(4, &["status"])["seats"][2]["state"] == "self").then_some(()));
    cluster.kill(1);
    assert_eq!(cluster.run(4, &["put", "after", "2"]).done().line(), "2");
    assert_eq!(cluster.run(4, &["get", "before"]).done().line(), "1");
    // It finds its seat again, by the command that it was started with.
    cluster.kill(4);
    cluster.start_by(&spare);
    assert_eq!(cluster.run(2, &["get", "after"]).done().line(), "2");
}

#[test]
fn a_node_that_hangs_keeps_its_seat_until_it_is_gone() {
    let mut cluster = Cluster::default();
    let replaces = |arguments: Arguments| arguments.and(&["--auto-replace", "1s"]);
    for seat in 1..=3 {
        cluster.start_by(&replaces(cluster.arguments(seat)));
    }
    cluster.complete();
    cluster.start_by(&replaces(cluster.arguments(4).without("--cluster-size").and(&["--spare"])));
    until("a copy", || cluster.run(1, &["seats"]).done().text().contains("waiting").then_some(()));
    cluster.node(3).signal(Signal::SIGSTOP);
    cluster.node(4).logs("the node in seat 3 is hung");
    cluster.node(4).stays(Duration::from_secs(4));
    assert_eq!(cluster.json(1, &["status"])["epoch"], 0);
    cluster.kill(3);
    until("the seat", || (cluster.json(4, &["status"])["seats"][2]["state"] == "self").then_some(()));
}

#[test]
fn a_node_whose_store_was_taken_out_ends() {
    let mut cluster = Cluster::up(&[]);
    assert_eq!(cluster.run(1, &["replace", "3", "--json"]).done().line(), r#"{"replaced":true}"#);
    let ended = cluster.node(3).end();
    assert!(ended.ended_by_error().contains("was taken out of seat 3"), "{ended:?}");
    // Its seat is empty, and two others have to be up to take out one more.
    assert!(cluster.run(1, &["replace", "3"]).failed(1).contains("seat 3 is empty"));
    assert!(cluster.run(1, &["replace", "2"]).failed(1).contains("2 other seats have to be up"));
    cluster.run(1, &["replace", "4"]).failed(1);
    // The same command gives the seat a new store.
    cluster.start(3);
    cluster.complete();
    cluster.stop(2, Signal::SIGTERM);
}

#[test]
fn nodes_without_disks_come_back_by_themselves() {
    let mut cluster = Cluster::default();
    let in_memory = |cluster: &Cluster, seat| {
        cluster.arguments(seat).without("--data").and(&["--memory", "--auto-replace", "1s"])
    };
    for seat in 1..=3 {
        cluster.start_by(&in_memory(&cluster, seat));
    }
    cluster.complete();
    cluster.run(1, &["put", "before", "1"]).done();
    for lost in 1..=3 {
        cluster.kill(lost);
        cluster.start_by(&in_memory(&cluster, lost));
        cluster.complete();
    }
    assert_eq!(cluster.run(3, &["get", "before"]).done().line(), "1");
    cluster.unharmed();
}
