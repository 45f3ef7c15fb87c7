//! Mutable keys after crashes and restores.

use std::path::Path;

use paxoskv_harness::history::judge;
use paxoskv_harness::processes::{Cluster, Signal, run, until};

use crate::cli::swaps::cli;
use crate::faults::kill::{length, load};

/// Waits until a benchmark has added about a hundred requests to its history.
fn wait_for_requests(history: &Path) {
    let before = length(history);
    until("more requests", || (length(history) > before + 30_000).then_some(()));
}

#[test]
fn swaps_stay_linearizable_when_seats_are_killed() {
    let mut cluster = Cluster::up(&[]);
    cli(&cluster, 1, "set k 0").done();
    let file = cluster.folder().join("history");
    let load = load(&cluster, &file, "--keys 4 --swaps 60 --gets 30 --erases 4 --clients 6");
    for (n, seats) in [&[1][..], &[1, 2, 3], &[2, 3], &[1, 2, 3]].into_iter().enumerate() {
        wait_for_requests(&file);
        let swapped = cli(&cluster, 1, &format!("swap k v{n} --if-version 0.{n} --show-version")).done();
        seats.iter().for_each(|seat| cluster.node(*seat).signal(Signal::SIGKILL));
        seats.iter().for_each(|seat| cluster.kill(*seat));
        cluster.start_all();
        assert_eq!(cli(&cluster, 2, "get k --show-version").done().line(), swapped.line());
    }
    wait_for_requests(&file);
    load.signal(Signal::SIGINT);
    load.end().done();
    assert!(judge(&file) > 100);
}

#[test]
fn restored_keys_stay_mutable_and_old_versions_do_not_match() {
    let mut cluster = Cluster::up(&[]);
    for line in ["set k a", "set unswapped 1", "set erased 1", "put once 1"] {
        cli(&cluster, 3, line).done();
    }
    // This store misses the later revisions.
    cluster.stop(3, Signal::SIGTERM);
    cli(&cluster, 1, "set k b").done();
    cli(&cluster, 1, "erase erased --if-version 0.0").done();
    let backup = cluster.folder().join("backup").display().to_string();
    assert_eq!(cluster.json(2, &["backup", &backup])["keys"], 3);
    let listed = run(&["inspect", &backup, "--list", "--json"]).done().text();
    assert!(listed.contains(r#""key":"k","value":"b","generation":0,"revision":1}"#), "{listed}");
    assert!(listed.contains(r#""key":"once","value":1,"generation":0}"#), "{listed}");
    cli(&cluster, 1, "set k c").done();
    (1..=2).for_each(|seat| cluster.kill(seat));

    let [one, two, stale] = [1, 2, 3].map(|seat| cluster.data(seat).display().to_string());
    let sources = [
        (&[&*backup][..], "b"),
        (&["--from-stores", &stale, &one], "c"),
        (&["--from-stores", &two, &stale], "c"),
    ];
    let mut highest = 2;
    for (n, (source, value)) in sources.into_iter().enumerate() {
        let data = cluster.folder().join(format!("new-{n}")).display().to_string();
        let restored = run(&[&["restore", "--data", &data], source].concat());
        assert_eq!(restored.status, Some(0), "{restored:?}");
        cluster.start_by(&cluster.arguments(1).with("--data", &data)).seats(true, 1);
        let found = cluster.json(1, &["get", "k"]);
        let revision = found["revision"].as_u64().unwrap();
        assert!(found["value"] == value && revision > highest, "{source:?}: {found}");
        cli(&cluster, 1, &format!("swap k d --if-version 0.{highest}")).failed(6);
        cli(&cluster, 1, &format!("swap k d --if-version 0.{revision}")).done();
        highest = revision + 1;
        assert_eq!(cli(&cluster, 1, "get unswapped").done().line(), "1");
        cli(&cluster, 1, "erase unswapped --if-version 0").done();
        cli(&cluster, 1, "get erased").failed(3);
        cli(&cluster, 1, "set once 2").failed(1);
        cluster.kill(1);
    }
}
