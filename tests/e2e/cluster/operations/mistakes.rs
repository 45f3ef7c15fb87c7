//! Operator mistakes are caught, or do no harm.

use std::time::Duration;

use paxoskv_harness::http::ask;
use paxoskv_harness::processes::{Cluster, Process, Signal, run, write_secret};

/// Longer than a bootstrap, or a command that does not wait, takes.
const A_WHILE: Duration = Duration::from_secs(2);

/// Seat 1 runs a restored cluster. Seats 2 and 3 are stopped, and still have the old cluster's directories.
fn restored() -> Cluster {
    let mut cluster = Cluster::up(&[]);
    let [file, data] = ["backup", "new"].map(|name| cluster.folder().join(name).display().to_string());
    cluster.run(1, &["backup", &file]).done();
    cluster.run(1, &["put", "key", "old"]).done();
    (1..=3).for_each(|seat| cluster.kill(seat));
    run(&["restore", &file, "--data", &data]).done();
    cluster.start_by(&cluster.arguments(1).with("--data", data));
    cluster.run(1, &["put", "key", "new"]).done();
    cluster
}

fn wipe(cluster: &mut Cluster, seat: u8) {
    cluster.kill(seat);
    std::fs::remove_dir_all(cluster.data(seat)).unwrap();
}

#[test]
fn a_spare_does_not_revive_the_cluster_from_before_a_restore() {
    let mut cluster = restored();
    for seat in 2..=3 {
        let ended = cluster.start_spare(seat).end();
        assert!(ended.ended_by_error().contains("use an empty data directory"), "{ended:?}");
    }
    assert_eq!(cluster.run(1, &["get", "key"]).done().line(), "new");
    // Without the new cluster, this looks like the restart of a spare that was given a seat.
    cluster.kill(1);
    assert!(cluster.start_spare(2).logs("already belongs to cluster").contains("WARN"));
}

#[test]
fn clients_refuse_addresses_of_different_clusters() {
    let mut cluster = restored();
    cluster.start(2);
    cluster.start(3).seats(true, 2);
    let at = format!("--at={}", [1, 2, 3].map(|seat| cluster.address(seat)).join(","));
    for command in [
        &["get", "key", &at][..],
        &["put", "other", "1", &at],
        &["watch", "key", &at],
        &["status", &at],
        &["lock", "door", &at, "--", "echo", "held"],
    ] {
        let printed = run(command);
        assert!(printed.failed(1).contains("different clusters") && printed.out.is_empty(), "{printed:?}");
    }
    let check =
        run(&["check", &at, "--data", &cluster.data(4).display().to_string(), "--listen=127.0.0.1:0"]);
    assert!(check.status == Some(1) && check.text().contains("different clusters"), "{check:?}");
    for seat in 1..=2 {
        cluster.run(seat, &["get", "other"]).failed(3);
    }
}

#[test]
fn a_client_warns_of_a_cluster_that_answers_late() {
    let mut cluster = restored();
    cluster.start(2);
    cluster.start(3).seats(true, 2);
    cluster.node(1).signal(Signal::SIGSTOP);
    let watch = Process::start(&["watch", "key", "--at", &cluster.joins(1, 1..=3)], b"");
    assert!(watch.prints(0).contains("old"));
    cluster.node(1).signal(Signal::SIGCONT);
    assert!(watch.logs("different clusters with the same name").contains("WARN"));
    cluster.run(2, &["put", "other", "1"]).done();
    assert!(watch.is_running());
}

#[test]
fn the_size_matters_only_at_bootstrap() {
    let mut cluster = Cluster::up(&[]);
    for seat in 4..=5 {
        cluster.start_spare(seat).logs("this node waits for seat");
    }
    cluster.run(1, &["resize", "5", "--timeout=1m"]).done();
    (1..=5).for_each(|seat| cluster.node(seat).seats(true, 5));
    wipe(&mut cluster, 2);
    cluster.run(1, &["replace", "2"]).done();
    // All of these have `--cluster-size 3`.
    cluster.start(2).seats(true, 5);
    cluster.stop(5, Signal::SIGTERM);
    cluster.start(5).seats(true, 5);
    let put = cluster.run(2, &["put", "key", "1", "--cluster-size=3"]);
    assert_eq!(put.done().line(), "1");
}

#[test]
fn resize_and_replace_wait_for_spares() {
    let mut cluster = Cluster::default();
    cluster.start_by(&cluster.arguments(1).with("--cluster-size", 1)).seats(true, 1);
    let resize = cluster.command(1, &["resize", "3", "--timeout=2m"]);
    resize.stays(A_WHILE);
    cluster.start_spare(2);
    cluster.start_spare(3);
    resize.end().done();
    cluster.complete();

    cluster.kill(3);
    let replace = cluster.command(1, &["replace", "3", "--with=4", "--timeout=2m"]);
    replace.stays(A_WHILE);
    cluster.start_spare(4);
    replace.end().done();
    cluster.node(4).seats(true, 3);
}

#[test]
fn wiped_seats_bootstrap_with_a_warning_unless_that_is_forbidden() {
    let mut cluster = Cluster::up(&[]);
    cluster.kill(3);
    (1..=2).for_each(|seat| wipe(&mut cluster, seat));
    cluster.start(1);
    assert!(cluster.start(2).logs("--no-bootstrap").contains("WARN"));

    (1..=2).for_each(|seat| wipe(&mut cluster, seat));
    for seat in 1..=2 {
        cluster.start_by(&cluster.arguments(seat).and(&["--no-bootstrap"])).logs("may not bootstrap");
    }
    cluster.node(1).stays(A_WHILE);
    ask(&cluster.address(1), "GET /readyz", &[], b"").is(503);
}

#[test]
fn bootstrap_takes_the_options_of_a_node_from_the_file_and_the_environment() {
    let cluster = Cluster::default();
    let [file, second] =
        ["paxoskv.toml", "second"].map(|name| cluster.folder().join(name).display().to_string());
    write_secret(&second, "the second long secret");
    let (at, data) = (cluster.address(1), cluster.data(1).display().to_string());
    let options = format!(
        "cluster-size = 1\nlisten = '{at}'\ndata = '{data}'\nallow-origin = ['https://app.example']\n\
         second-secret-file = '{second}'\ntransport = ['ws']\n"
    );
    std::fs::write(&file, options).unwrap();
    let start =
        |variable: &str| Process::start_by(&[variable.into()], &["bootstrap", "--config", &file], b"");
    assert!(start("PAXOSKV_SESSION_GRACE=1ms").end().failed(2).contains("at least 20ms"));
    assert!(start("PAXOSKV_NO_BOOTSTRAP=true").end().failed(2).contains("--no-bootstrap"));
    for variable in ["PAXOSKV_SESSION_GRACE=2s", "PAXOSKV_NO_BOOTSTRAP=true"] {
        let node = start(variable);
        node.seats(true, 1);
        ask(&at, "GET /healthz", &[("origin", "https://app.example")], b"").is(200);
        cluster.run(1, &["put", "key", "1", "--secret-file", &second]).done();
        node.signal(Signal::SIGTERM);
        node.end();
    }
}

#[test]
fn inspect_and_restore_give_advice_that_works() {
    let mut cluster = Cluster::default();
    cluster.start_by(&cluster.arguments(1).with("--cluster-size", 1)).seats(true, 1);
    let [file, data] = ["backup", "new data"].map(|name| cluster.folder().join(name).display().to_string());
    let store = cluster.data(1).display().to_string();
    assert!(run(&["inspect", &store]).failed(1).contains("paxoskv backup"));
    assert!(run(&["restore", &store, "--data", &data]).failed(1).contains("--from-stores"));
    cluster.run(1, &["backup", &file]).done();
    assert!(run(&["restore", &file, "--data", &data]).done().line().ends_with(&format!("--data '{data}'")));
}
