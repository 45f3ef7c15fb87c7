//! A node that does not belong is refused with a reason, ends with status 1, and does the cluster no harm.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use paxoskv_harness::also_over_libp2p;
use paxoskv_harness::http::ask;
use paxoskv_harness::processes::{Cluster, Printed, Process, Signal, run, write_secret};

also_over_libp2p!(
    a_second_process_for_a_taken_seat,
    an_equal_copy_of_a_seats_folder,
    an_older_copy_of_a_seats_folder,
    a_snapshot_of_a_running_seat,
    another_name_or_size,
    a_wrong_secret_or_none,
    an_unauthenticated_peer_that_is_turned_away_does_not_stop_a_lone_node,
    another_cluster_on_the_usual_ports_does_not_stop_a_node_that_has_its_own_addresses,
    a_cluster_gets_a_new_secret_while_it_is_used,
);

fn secret(cluster: &Cluster, text: &str) -> PathBuf {
    let file = cluster.folder().join(text);
    write_secret(&file, text);
    file
}

fn all(cluster: &Cluster) -> String {
    cluster.joins(2, 1..=3)
}

#[track_caller]
fn reports(printed: &Printed, words: &str) {
    let error = printed.ended_by_error();
    assert!(error.contains(words), "{error:?} does not say {words:?}");
}

/// Asserts that seat 1 refuses a command with these options, with these words, however little time or much it has.
#[track_caller]
fn refused_at_once(cluster: &Cluster, options: &[&str], words: &str) {
    for timeout in ["0", "100ms", "1s", "1h"] {
        let failed = cluster.run(1, &[&["get", "k", "--timeout", timeout], options].concat());
        assert!(failed.failed(1).contains(words), "{timeout} {options:?}: {failed:?}");
    }
}

#[test]
fn a_second_process_for_a_taken_seat() {
    let cluster = Cluster::up(&[]);
    let again = cluster.arguments(2);
    reports(&again.start().end(), &format!("{} is in use", cluster.address(2)));

    let same_folder = again.clone().elsewhere();
    let in_use = format!("the store {} is in use by another process", cluster.data(2).display());
    reports(&same_folder.start().end(), &in_use);
    cluster.unharmed();

    let other_folder =
        same_folder.with("--data", cluster.folder().join("other").display()).with("--join", all(&cluster));
    reports(&other_folder.start().end(), "seat 2 is held by store");
    // With nothing but memory it is a store of its own as well.
    let mut in_memory = other_folder.list();
    let data = in_memory.iter().position(|argument| argument == "--data").expect("a folder");
    in_memory.splice(data..data + 2, ["--memory".to_owned()]);
    reports(&Process::start(&in_memory, b"").end(), "seat 2 is held by store");
    cluster.unharmed();
}

pub(crate) fn copy_folder(cluster: &Cluster, seat: u8) -> PathBuf {
    let copy = cluster.folder().join("copy");
    std::fs::create_dir(&copy).expect("a folder");
    for file in std::fs::read_dir(cluster.data(seat)).expect("a folder") {
        let file = file.expect("a file");
        std::fs::copy(file.path(), copy.join(file.file_name())).expect("a copy");
    }
    copy
}

#[test]
fn a_snapshot_of_a_running_seat() {
    let cluster = Cluster::up(&[]);
    cluster.unharmed();
    let copy = copy_folder(&cluster, 2);
    let copied =
        cluster.arguments(2).with("--data", copy.display()).elsewhere().with("--join", all(&cluster));
    reports(&copied.start().end(), "This process has not voted");
    cluster.unharmed();
}

#[test]
fn copies_that_both_voted_are_restored_without_a_quorum() {
    let mut cluster = Cluster::up(&[]);
    cluster.kill(3);
    let copy = copy_folder(&cluster, 2);
    cluster.run(1, &["put", "original", "1"]).done();
    cluster.node(2).signal(Signal::SIGSTOP);
    let copied =
        cluster.arguments(2).with("--data", copy.display()).elsewhere().with("--join", all(&cluster));
    let copied = copied.start();
    copied.seats(true, 2);
    cluster.run(1, &["put", "copy", "2"]).done();
    cluster.node(2).signal(Signal::SIGCONT);
    for ended in [copied.end(), cluster.node(2).end(), cluster.arguments(2).start().end()] {
        reports(&ended, "`paxoskv restore --from-stores`");
    }
    cluster.kill(1);
    let [one, two, copy, new] = [cluster.data(1), cluster.data(2), copy, cluster.folder().join("new")]
        .map(|path| path.display().to_string());
    run(&["restore", "--from-stores", &one, &two, &copy, "--data", &new]).done();
    cluster.start_by(&cluster.arguments(1).with("--data", new)).seats(true, 1);
    assert_eq!(cluster.run(1, &["get", "original"]).done().line(), "1");
    assert_eq!(cluster.run(1, &["get", "copy"]).done().line(), "2");
}

/// Starts a copy of seat 2's directory after the original has been opened this many more times.
fn copy_is_refused(openings: usize) {
    let mut cluster = Cluster::up(&[]);
    cluster.kill(2);
    let copy = copy_folder(&cluster, 2);
    cluster.start_all();
    for _ in 1..openings {
        cluster.kill(2);
        cluster.start_all();
    }
    let copied =
        cluster.arguments(2).with("--data", copy.display()).elsewhere().with("--join", all(&cluster));
    reports(&copied.start().end(), "its data directory was copied");
    // Restarts by a supervisor must not raise its opening above the original's.
    for _ in 0..openings {
        reports(&copied.start().end(), "another copy of it was running");
    }
    cluster.unharmed();
}

#[test]
fn an_equal_copy_of_a_seats_folder() {
    copy_is_refused(1);
}

#[test]
fn an_older_copy_of_a_seats_folder() {
    copy_is_refused(2);
}

#[test]
fn another_name_or_size() {
    let cluster = Cluster::up(&[]);
    let other = |n: u8| {
        // A store, too, knows which cluster it is of.
        let data = cluster.folder().join(format!("other-{n}")).display().to_string();
        cluster.arguments(2).with("--data", data).elsewhere().with("--join", all(&cluster))
    };
    reports(&other(1).with("--cluster", "another").start().end(), "cluster names differ");
    // A seat's size matters only at bootstrap.
    reports(&other(2).with("--cluster-size", 5).start().end(), "seat 2 is held by store");
    reports(&other(3).with("--cluster-size", 2).start().end(), "seat 2 is held by store");
    refused_at_once(&cluster, &["--cluster", "another"], "cluster names differ");
    refused_at_once(&cluster, &["--cluster-size", "5"], "cluster sizes differ");
    cluster.run(1, &["put", "k", "v", "--cluster", cluster.name(), "--cluster-size", "3"]).done();
    cluster.unharmed();
}

#[test]
fn a_wrong_secret_or_none() {
    let mut cluster = Cluster::default();
    let (right, wrong) = (secret(&cluster, "the right secret"), secret(&cluster, "the wrong secret"));
    let (right, wrong) = (right.display().to_string(), wrong.display().to_string());
    let nodes: Vec<Process> =
        (1..=3).map(|seat| cluster.arguments(seat).with("--secret-file", &right).start()).collect();
    nodes.iter().for_each(|node| node.seats(true, 3));

    let outsider = cluster
        .arguments(2)
        .with("--data", cluster.folder().join("outsider").display())
        .elsewhere()
        .with("--join", all(&cluster));
    reports(&outsider.clone().with("--secret-file", &wrong).start().end(), "secret");
    reports(&outsider.start().end(), "the other side's cluster has a secret, this node has none");
    for option in [&[] as &[_], &["--secret-file", &wrong]] {
        for command in [&["put", "k", "v"] as &[_], &["status"], &["bench", "--seconds", "1"]] {
            let failed = cluster.run(1, &[command, option].concat());
            assert!(failed.failed(1).contains("secret"), "{command:?} {option:?}: {failed:?}");
        }
        refused_at_once(&cluster, option, "secret");
    }
    let with_secret =
        |command: &[&str]| cluster.run(3, &[command, &["--secret-file", &right]].concat()).done();
    assert_eq!(with_secret(&["put", "k", "v"]).line(), "v");
    assert_eq!(with_secret(&["get", "k"]).line(), "v");
    assert!(nodes.iter().all(Process::is_running));
    drop(nodes);

    // And the other way round: a node with a secret does not talk to nodes without one.
    cluster = Cluster::up(&[]);
    let file = secret(&cluster, "the right secret").display().to_string();
    let failed = cluster.run(1, &["get", "k", "--secret-file", &file]);
    assert!(failed.failed(1).contains("secret"), "{failed:?}");
    cluster.unharmed();
}

/// Longer than a young node heeds refusals.
const YOUTH: Duration = Duration::from_millis(3500);

#[test]
fn an_unauthenticated_peer_that_is_turned_away_does_not_stop_a_lone_node() {
    let cluster = Cluster::default();
    let file = secret(&cluster, "the right secret").display().to_string();
    let node = |seat| cluster.arguments(seat).with("--secret-file", &file).start();
    let first = node(1);
    first.logs("listening on");
    let started = Instant::now();
    while started.elapsed() < YOUTH {
        assert!(cluster.run(1, &["status"]).failed(1).contains("secret"));
    }
    let others = [node(2), node(3)];
    for node in others.iter().chain([&first]) {
        node.seats(true, 3);
    }
}

#[test]
fn another_cluster_on_the_usual_ports_does_not_stop_a_node_that_has_its_own_addresses() {
    let mut cluster = Cluster::default();
    // It takes the usual ports, if nobody else has them; and it stays while its input does.
    let (_keep, demo) = Process::interactive(&["demo"]);
    demo.logs("seat 3 listens on");
    cluster.start(1).stays(YOUTH);
    cluster.start_all();
    // Nor one to which the others come by a ticket.
    let new = Cluster::default();
    let (data, at) = (new.data(1).display().to_string(), new.address(1));
    let first =
        Process::start(&["bootstrap", "--cluster", new.name(), "--data", &data, "--listen", &at], b"");
    first.ticket();
    first.stays(YOUTH);
}

/// First all nodes accept the new secret as well, then all show it, and then none accepts the old one any more.
#[test]
fn a_cluster_gets_a_new_secret_while_it_is_used() {
    let mut cluster = Cluster::default();
    let [old, new] = ["the old long secret", "the new long secret"]
        .map(|text| secret(&cluster, text).display().to_string());
    // Passes are made with a secret, too.
    let pass = |secret: &String| {
        let made = run(&["ticket", "--read-only", "--for=1h", "--secret-file", secret]).done();
        (secret.clone(), format!("Bearer {}", made.line()))
    };
    let passes = [pass(&old), pass(&new)];
    let steps = [(&old, None), (&old, Some(&new)), (&new, Some(&old)), (&new, None)];
    for (step, (own, second)) in steps.into_iter().enumerate() {
        for seat in 1..=3 {
            let mut arguments = cluster.arguments(seat).with("--secret-file", own);
            if let Some(second) = second {
                arguments = arguments.with("--second-secret-file", second);
            }
            if step > 0 {
                cluster.stop(seat, Signal::SIGTERM);
            }
            cluster.start_by(&arguments);
            if step > 0 {
                cluster.complete();
                let key = format!("{step}/{seat}");
                assert_eq!(cluster.run(seat, &["put", &key, "v", "--secret-file", own]).done().line(), "v");
            }
        }
        cluster.complete();
        for (secret, pass) in &passes {
            let answer = ask(&cluster.address(1), "GET /v1/status", &[("authorization", pass.as_str())], b"");
            let is_good = secret == own || Some(secret) == second;
            assert_eq!(answer.status, if is_good { 200 } else { 401 }, "step {step}");
        }
    }
    assert_eq!(cluster.run(2, &["get", "1/1", "--secret-file", &new]).done().line(), "v");
    assert!(cluster.run(2, &["get", "1/1", "--secret-file", &old]).failed(1).contains("secret"));
}
