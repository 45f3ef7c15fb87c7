//! A cluster gets more seats, and fewer, while it is used.

use paxoskv_harness::http::ask;
use paxoskv_harness::processes::{Cluster, Process, until};

/// Waits until nodes wait for so many seats.
fn waiting(cluster: &Cluster, wanted: usize) {
    until("nodes that wait for seats", || {
        let status = cluster.json(1, &["status"]);
        let waiting = status["seats"].as_array()?.iter().filter(|seat| seat["state"] == "waiting");
        (waiting.count() == wanted).then_some(())
    });
}

#[test]
fn three_seats_become_five_and_three_again() {
    let mut cluster = Cluster::up_on_tmpfs(&[]);
    cluster.run(1, &["put", "before", "1"]).done();
    let mut lock = cluster.lock(&[1, 2, 3], "held");
    lock.prints(0);
    assert!(cluster.run(1, &["resize", "7"]).failed(1).contains("4 of the existing seats"));
    assert!(cluster.run(1, &["resize", "5", "--timeout=4s"]).failed(1).contains("`paxoskv node 5 --spare`"));

    for seat in 4..=5 {
        cluster.start_spare(seat);
    }
    waiting(&cluster, 2);
    // A node that waits for its seat answers all the same.
    let put = ask(&cluster.address(4), "PUT /v1/kv/colour", &[], b"blue").is(200).json();
    assert_eq!(put["won"], true);
    assert_eq!(ask(&cluster.address(5), "GET /v1/kv/colour", &[], b"").is(200).json()["value"], "blue");
    let load = cluster.command(3, &["bench", "--seconds", "8", "--clients", "8"]);
    assert_eq!(cluster.run(1, &["resize", "5", "--json"]).done().line(), r#"{"cluster_size":5}"#);
    cluster.node(5).seats(true, 5);
    // Two of the old seats are no longer needed.
    [1, 2].into_iter().for_each(|seat| cluster.kill(seat));
    assert_eq!(cluster.run(4, &["put", "of five", "2"]).done().line(), "2");
    // They were started for a cluster of three, and come back to one of five.
    for seat in [1, 2] {
        cluster.start(seat);
    }
    cluster.node(1).seats(true, 5);

    cluster.run(2, &["resize", "3"]).done();
    for seat in [4, 5] {
        let ended = cluster.node(seat).end();
        assert!(ended.ended_by_error().contains(&format!("was taken out of seat {seat}")), "{ended:?}");
    }
    let load = load.end().done();
    assert!(load.text().contains("put"), "{load:?}");
    cluster.unharmed();
    for (key, value) in [("before", "1"), ("of five", "2")] {
        assert_eq!(cluster.run(3, &["get", key]).done().line(), value);
    }
    assert_eq!(lock.close().status, Some(0), "the lock was held all the time");
}

#[test]
fn a_node_for_which_there_is_no_seat_is_a_spare() {
    let cluster = Cluster::default();
    let join = (1..=5).map(|n| cluster.address(n)).collect::<Vec<_>>().join(",");
    let data = cluster.folder().display().to_string();
    let start = |n, seat| {
        let at = cluster.address(n);
        let options = ["--cluster", cluster.name(), "--data", &data, "--join", &join, "--listen", &at];
        Process::start(&[&["node", seat][..], &options].concat(), b"")
    };
    let nodes = [1, 2, 3].map(|n| start(n, "_"));
    nodes.iter().for_each(|node| node.seats(true, 3));
    let spares = [start(4, "_"), start(5, "--spare")];
    waiting(&cluster, 2);
    cluster.run(1, &["resize", "5"]).done();
    nodes.iter().chain(&spares).for_each(|node| node.seats(true, 5));
}

#[test]
fn a_cluster_begins_with_one_seat() {
    let mut cluster = Cluster::default();
    cluster.start_by(&cluster.arguments(1).with("--cluster-size", 1));
    assert_eq!(cluster.run(1, &["put", "before", "1"]).done().line(), "1");
    assert!(
        cluster
            .run(1, &["resize", "3", "--timeout=4s"])
            .failed(1)
            .contains("have to be up (currently up: 1)")
    );
    for seat in 2..=3 {
        cluster.start_spare(seat);
    }
    waiting(&cluster, 2);
    cluster.run(1, &["resize", "3"]).done();
    cluster.complete();
    cluster.kill(1);
    assert_eq!(cluster.run(3, &["get", "before"]).done().line(), "1");
    assert_eq!(cluster.run(2, &["put", "after", "2"]).done().line(), "2");
}

/// Counterexample: a removed first node, restarted with the same command, bootstraps a second cluster.
#[test]
fn the_first_node_begins_no_second_cluster_once_it_was_taken_out() {
    let mut cluster = Cluster::default();
    let alone = cluster.arguments(1).with("--cluster-size", 1);
    cluster.start_by(&alone);
    cluster.run(1, &["put", "key", "1"]).done();
    for seat in 2..=3 {
        cluster.start_spare(seat);
    }
    waiting(&cluster, 2);
    cluster.run(1, &["resize", "3"]).done();
    cluster.complete();
    cluster.run(2, &["replace", "1"]).done();
    cluster.node(1).end().ended_by_error();
    // A service manager starts it by the same command.
    cluster.start_by(&alone);
    assert_eq!(cluster.run(1, &["put", "key", "2"]).done().line(), "1");
    cluster.complete();
}
