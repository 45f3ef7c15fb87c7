//! A cluster of the last release without rosters is upgraded seat by seat.

use std::path::{Path, PathBuf};

use paxoskv_tests::history::judge;
use paxoskv_tests::processes::{
    Cluster, Holder, Process, Signal, instead, program, program_before_rosters, run, until,
};

use crate::kill::{length, load_by};

/// Clients of today reach only seats that are upgraded, and try the others again after some seconds.
const GRACE: [&str; 2] = ["--session-grace", "30s"];

const LOAD: &str = "--keys 5 --gets 40 --erases 10 --clients 4";

const UPGRADED: &str = "the cluster is upgraded";

fn of_before(before: &Path) -> Cluster {
    let mut cluster = Cluster::new(&GRACE);
    for seat in 1..=3 {
        cluster.start_program(seat, before);
    }
    cluster.complete();
    cluster
}

fn restart(cluster: &mut Cluster, seat: u8, signal: Signal, program: &Path) {
    cluster.stop(seat, signal);
    cluster.start_program(seat, program);
}

/// Runs a command of the older program at a seat, and returns its output.
fn ask_older(cluster: &Cluster, seat: u8, arguments: &[&str]) -> String {
    let at = cluster.address(seat);
    let arguments = [arguments, &["--at", &at]].concat();
    Process::start_by(&instead(&program_before_rosters()), &arguments, b"").end().done().text()
}

fn grows(history: &Path) {
    let so_far = length(history);
    until("load", || (length(history) > so_far).then_some(()));
}

/// Clients of both releases put, get and erase meanwhile, and want the same lock.
#[test]
fn seats_go_back_and_forth_under_load_until_the_last_step() {
    let before = program_before_rosters();
    let (new, old) = (program(), before.as_path());
    let mut cluster = of_before(old);
    let histories = ["older", "newer"].map(|name| cluster.folder().join(name));
    let addresses = [1, 2, 3].map(|seat| cluster.address(seat));
    let older_load = load_by(&instead(old), &addresses, &histories[0], LOAD);
    // This client has no `--session-grace`: `cargo xtask before` builds it with that of `GRACE`.
    let mut older_holder = Holder::start(&cluster, old, "door", &[]);
    grows(&histories[0]);

    let (kill, stop) = (Signal::SIGKILL, Signal::SIGTERM);
    let mut change = |steps: &[(u8, Signal, &Path)], histories: &[PathBuf]| {
        for &(seat, signal, program) in steps {
            older_holder.restart(&mut cluster, seat, signal, program);
            assert!(ask_older(&cluster, seat, &["status"]).contains("3 of 3"));
            histories.iter().for_each(|history| grows(history));
        }
    };
    change(&[(1, stop, new), (1, kill, old), (1, kill, new)], &histories[..1]);
    let newer_load = load_by(&[], &addresses[..1], &histories[1], LOAD);
    change(&[(2, kill, new), (2, stop, old), (3, stop, new), (3, kill, old), (3, kill, new)], &histories);
    let mut newer_holder = cluster.lock(&[1, 2, 3], "door");
    // The last step waits for clients, too.
    older_holder.restart(&mut cluster, 2, kill, new);
    older_holder.assert_outlasts_grace(&cluster);
    assert!((1..=3).all(|seat| !cluster.node(seat).printed().err.concat().contains(UPGRADED)));
    assert!(newer_holder.printed().out.is_empty(), "one lock has one holder");
    older_holder.release();
    assert_eq!(newer_holder.prints(0), "token 1");
    grows(&histories[0]);
    older_load.signal(Signal::SIGINT);
    older_load.end().done();

    (1..=3).for_each(|seat| drop(cluster.node(seat).logs(UPGRADED)));
    grows(&histories[1]);
    cluster.stop(3, kill);
    let ended = cluster.start_program(3, old).end();
    assert!(ended.ended_by_error().contains("format 4"), "{ended:?}");
    cluster.start(3);
    grows(&histories[1]);
    newer_load.signal(Signal::SIGINT);
    newer_load.end().done();
    assert_eq!(newer_holder.ask("still here"), "still here");
    newer_holder.close().done();
    cluster.unharmed();
    assert!(histories.iter().all(|history| judge(history) > 100));
}

/// Only upgraded seats know of it, and the older program has to find it in their stores.
#[test]
fn what_was_decided_meanwhile_stands_after_going_back() {
    let before = program_before_rosters();
    let mut cluster = of_before(&before);
    cluster.kill(3);
    (1..=2).for_each(|seat| restart(&mut cluster, seat, Signal::SIGTERM, program()));
    (1..=2).for_each(|seat| cluster.node(seat).seats(true, 2));
    // It goes in parts.
    let long = "long".repeat(10_000);
    cluster.run(1, &["put", "kept", &long]).done();
    cluster.run(1, &["put", "erased", "1", "--erasable"]).done();
    cluster.run(2, &["erase", "erased"]).done();
    cluster.kill(2);
    cluster.start_program(3, &before);
    until("catching up", || ask_older(&cluster, 3, &["keys"]).contains("kept").then_some(()));
    // Some of these ends have their home in the older seat, and need the vote of the upgraded one.
    for key in (0..8).map(|n| n.to_string()) {
        ask_older(&cluster, 3, &["put", &key, "1", "--erasable"]);
        ask_older(&cluster, 3, &["erase", &key]);
    }
    cluster.kill(1);
    cluster.start_program(2, &before);
    assert!(ask_older(&cluster, 2, &["get", "kept"]).contains(&long));
    assert!(ask_older(&cluster, 3, &["put", "erased", "2", "--json"]).contains(r#""generation":1"#));
}

#[test]
fn the_roster_changes_once_no_older_seat_is_there() {
    let before = program_before_rosters();
    let mut cluster = of_before(&before);
    ask_older(&cluster, 3, &["put", "before", "1"]);
    (1..=2).for_each(|seat| restart(&mut cluster, seat, Signal::SIGTERM, program()));
    cluster.complete();
    let file = cluster.folder().join("backup").display().to_string();
    for command in [["replace", "3"], ["resize", "1"], ["backup", &file]] {
        let refused = cluster.run(1, &command);
        assert!(refused.err.concat().contains("upgrade all seats and clients first"), "{refused:?}");
    }
    let refused = run(&["lock", "door", "--shared", "--at", &cluster.address(1), "--", "true"]);
    assert!(refused.err.concat().contains("without shared locks"), "{refused:?}");
    // Its disk is lost before it was upgraded.
    cluster.kill(3);
    std::fs::remove_dir_all(cluster.data(3)).unwrap();
    (1..=2).for_each(|seat| cluster.node(seat).seats(true, 2));
    cluster.run(1, &["replace", "3"]).done();
    cluster.start(3);
    cluster.unharmed();
    assert_eq!(cluster.json(3, &["get", "before"])["value"], 1);
}

/// A restored store has a floor, as has each store of a cluster that has compacted.
#[test]
fn the_older_binary_refuses_a_store_with_a_floor() {
    let mut cluster = Cluster::up(&[]);
    let file = cluster.folder().join("backup").display().to_string();
    cluster.run(1, &["backup", &file]).done();
    (1..=3).for_each(|seat| cluster.kill(seat));
    std::fs::remove_dir_all(cluster.data(1)).unwrap();
    run(&["restore", &file, "--data", &cluster.data(1).display().to_string()]).done();
    let ended = cluster.start_program(1, &program_before_rosters()).end();
    assert!(ended.ended_by_error().contains("format 5"), "{ended:?}");
}
