//! One ticket forms one cluster, whichever of its nodes reach each other first.

use std::time::Duration;

use paxoskv_harness::processes::{Cluster, Process, free_port, write_secret};

/// Longer than a quorum waits for the other seats before it bootstraps.
const BOOTSTRAP_TIME: Duration = Duration::from_secs(3);

fn start(cluster: &Cluster, name: u8, at: &str, words: &[&str]) -> Process {
    let data = cluster.data(name).display().to_string();
    let node =
        Process::start(&[words, &["--transport", "ws", "--data", &data, "--listen", at]].concat(), b"");
    node.logs("listening on");
    node
}

fn start_founder(cluster: &Cluster, options: &[&str]) -> Process {
    start(cluster, 1, &cluster.address(1), &[&["bootstrap", "--cluster", cluster.name()], options].concat())
}

fn assert_no_bootstrap(nodes: &[Process]) {
    nodes[0].stays(BOOTSTRAP_TIME);
    for printed in nodes.iter().map(|node| format!("{:?}", node.printed())) {
        assert!(!printed.contains("is bootstrapped"), "{printed}");
    }
}

#[test]
fn nodes_that_choose_their_seats_wait_for_the_founder() {
    let (cluster, size) = (Cluster::default(), ["--cluster-size", "5"]);
    let founder = start_founder(&cluster, &size);
    let (ticket, second_at) = (founder.ticket(), cluster.address(2));
    let second = start(&cluster, 2, &second_at, &["node", "--ticket", &ticket]);
    drop(founder);
    let join = |name| {
        let at = format!("127.0.0.1:{}", free_port());
        start(&cluster, name, &at, &["node", "--ticket", &ticket, "--join", &second_at])
    };
    let joiners = [second, join(3), join(4)];
    assert_no_bootstrap(&joiners);
    let founder = start_founder(&cluster, &size);
    joiners.iter().chain([&founder]).for_each(|node| node.seats(true, 4));
}

#[test]
fn nodes_with_a_ticket_and_a_seat_number_wait_for_the_founder() {
    let cluster = Cluster::default();
    let ticket = start_founder(&cluster, &["--allow-one"]).ticket();
    let joiners = [2, 3].map(|seat: u8| {
        let words = ["node", &seat.to_string(), "--ticket", &ticket, "--join", &cluster.address(5 - seat)];
        start(&cluster, seat, &cluster.address(seat), &words)
    });
    assert_no_bootstrap(&joiners);
    let founder = start_founder(&cluster, &["--allow-one"]);
    joiners.iter().chain([&founder]).for_each(|node| node.seats(true, 3));
}

#[test]
fn a_founder_that_restarts_with_its_own_ticket_still_bootstraps() {
    for has_secret in [false, true] {
        let cluster = Cluster::default();
        let secret = cluster.folder().join("secret").display().to_string();
        write_secret(&secret, "0123456789abcdef");
        let given = ["--secret-file", &secret];
        let founder = start_founder(&cluster, if has_secret { &given } else { &[] });
        let ticket = founder.ticket();
        founder.seats(false, 1);
        drop(founder);
        let parent = cluster.data(3);
        std::fs::create_dir(&parent).unwrap();
        std::fs::rename(cluster.data(1), parent.join("1")).unwrap();
        let join = |name, at| start(&cluster, name, &cluster.address(at), &["node", "--ticket", &ticket]);
        [join(3, 1), join(2, 2)].iter().for_each(|node| node.seats(true, 2));
    }
}
