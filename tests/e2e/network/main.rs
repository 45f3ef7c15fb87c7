//! Nodes on machines of their own, which are given nothing but the secret: they find each other, and cables are pulled.
#![allow(clippy::unwrap_used, clippy::expect_used)] // a test that cannot go on has failed
#![cfg(target_os = "linux")]

mod addresses;
mod counters;
mod dead_waiters;
mod deployment;
mod foreign_relay;
mod full_disk;
mod nemesis;
mod paths;

use std::process::Command;
use std::time::Instant;

use paxoskv_harness::guide;
use paxoskv_harness::network::Network;
use paxoskv_harness::processes::{PATIENCE, Printed, Process, Shell, Signal, until, write_secret};
use serde_json::{Value as Json, json};
use tempfile::TempDir;

/// A seat for each of three machines. Processes end before their machines go.
struct Lab {
    nodes: Vec<Process>,
    network: Network,
    folder: TempDir,
}

impl Lab {
    /// Machines that are plugged into these bridges.
    fn new(machines: [&[u8]; 3]) -> Self {
        let mut network = Network::new(*machines.concat().iter().max().unwrap());
        for bridges in machines {
            network.machine(bridges);
        }
        let folder = TempDir::new().unwrap();
        write_secret(folder.path().join("secret"), "what nobody else knows");
        Self { nodes: Vec::new(), network, folder }
    }

    /// All seats, once each has seen all.
    fn up(machines: [&[u8]; 3], options: &[&str]) -> Self {
        let mut lab = Self::new(machines);
        for seat in 1..=3 {
            let node = Process::start_by(&lab.at_home(seat), &lab.node(seat, options), b"");
            lab.nodes.push(node);
        }
        lab.nodes.iter().for_each(|node| node.seats(true, 3));
        lab
    }

    /// How a program is started on a machine, with a folder of its own for its data.
    fn at_home(&self, machine: u8) -> Vec<String> {
        let home = format!("XDG_DATA_HOME={}/{machine}", self.folder.path().display());
        [self.network.on(machine), vec!["env".into(), home]].concat()
    }

    fn secret(&self) -> [String; 2] {
        ["--secret-file".into(), self.folder.path().join("secret").display().to_string()]
    }

    fn node(&self, seat: u8, options: &[&str]) -> Vec<String> {
        let mut all = vec!["node".to_owned(), seat.to_string(), "--transport".into(), "libp2p".into()];
        all.extend(self.secret());
        all.extend(options.iter().map(ToString::to_string));
        all
    }

    fn seat(&self, seat: u8) -> &Process {
        &self.nodes[usize::from(seat) - 1]
    }

    /// Runs a command on a seat's machine.
    #[track_caller]
    fn run(&self, seat: u8, arguments: &[&str]) -> Printed {
        let mut all: Vec<String> = arguments.iter().map(ToString::to_string).collect();
        all.extend(self.secret());
        self.network.start(seat, &all).end()
    }

    #[track_caller]
    fn json(&self, seat: u8, arguments: &[&str]) -> Json {
        self.run(seat, &[arguments, &["--json"]].concat()).done().json()
    }
}

const ONE_BRIDGE: [&[u8]; 3] = [&[1], &[1], &[1]];

#[test]
fn three_machines_find_each_other_with_the_commands_of_the_manual() {
    let page = std::fs::read_to_string(guide::folder().join("operations/fixed-seats.md")).unwrap();
    let block = page.split("```").find(|block| block.contains("--secret-file secret  # machine 1")).unwrap();
    let mut commands = block.lines().skip(1).filter_map(|line| line.split('#').next());

    let mut lab = Lab::new(ONE_BRIDGE);
    std::fs::remove_file(lab.folder.path().join("secret")).unwrap();
    let created = Command::new("sh").args(["-c", commands.next().unwrap()]).current_dir(&lab.folder).status();
    assert!(created.unwrap().success());
    for (machine, command) in (1..).zip(commands) {
        let mut by = lab.at_home(machine);
        by.extend(["env".into(), format!("--chdir={}", lab.folder.path().display())]);
        let arguments: Vec<_> = command.strip_prefix("paxoskv ").unwrap().split_whitespace().collect();
        lab.nodes.push(Process::start_by(&by, &arguments, b""));
    }
    lab.nodes.iter().for_each(|node| node.seats(true, 3));
    assert_eq!(lab.json(1, &["put", "leader", "anna"])["won"], true);
    for seat in 1..=3 {
        assert_eq!(lab.json(seat, &["put", "leader", "bert"])["value"], "anna");
    }
}

#[test]
fn a_node_with_another_secret_or_cluster_name_stays_outside_and_does_no_harm() {
    let lab = Lab::up(ONE_BRIDGE, &[]);
    std::fs::write(lab.folder.path().join("wrong"), "something else").unwrap();
    let wrong = lab.folder.path().join("wrong").display().to_string();
    let right = lab.secret()[1].clone();
    for (secret, cluster, words) in
        [(&wrong, "default", "wrong secret"), (&right, "another", "cluster names differ")]
    {
        let node = ["node", "3", "--transport", "libp2p", "--memory", "--listen", "127.0.0.1:7409"];
        let its_own = ["--secret-file", secret, "--cluster", cluster];
        let outsider = lab.network.start(3, &[&node[..], &its_own].concat());
        // The nodes that it finds on the local network refuse it with a reason. It goes on: they may be of another cluster.
        outsider.logs(words);
        outsider.seats(false, 1);
        assert!(outsider.is_running());
        outsider.signal(Signal::SIGKILL);
        outsider.end();
    }
    assert_eq!(lab.json(3, &["put", "unharmed", "yes"])["won"], true);
}

#[test]
fn a_ticket_is_all_that_a_machine_needs() {
    let mut lab = Lab::new(ONE_BRIDGE);
    for seat in 1..=2 {
        let node = Process::start_by(&lab.at_home(seat), &lab.node(seat, &[]), b"");
        lab.nodes.push(node);
    }
    lab.nodes.iter().for_each(|node| node.seats(true, 2));
    let ticket = lab.run(1, &["ticket"]).done();
    let third = Process::start_by(&lab.at_home(3), &["node", "--ticket", ticket.line()], b"");
    lab.nodes.push(third);
    lab.nodes.iter().for_each(|node| node.seats(true, 3));
    assert_eq!(lab.json(3, &["put", "from", "afar"])["won"], true);
}

#[test]
fn a_node_that_is_started_again_has_its_address_and_identity() {
    let mut lab = Lab::up(ONE_BRIDGE, &["--peer-timeout", "1s"]);
    let place = |node: &Process| {
        let line = node.logs("listening on");
        line.split_once("listening on").map(|(_, place)| place.to_owned()).unwrap()
    };
    let before = place(lab.seat(1));
    assert!(before.contains("/ip4/10.77.1.1/tcp/"), "{before}");
    lab.seat(1).signal(Signal::SIGKILL);
    lab.seat(1).end();
    lab.seat(2).seats(true, 2);
    lab.nodes[0] = Process::start_by(&lab.at_home(1), &lab.node(1, &[]), b"");
    lab.nodes.iter().for_each(|node| node.seats(true, 3));
    assert_eq!(place(lab.seat(1)), before);
}

#[test]
fn a_pulled_cable_is_noticed_within_the_peer_timeout_and_put_back_it_was_nothing() {
    let mut lab = Lab::new(ONE_BRIDGE);
    let options = ["--peer-timeout", "1s", "--session-grace", "10m", "--log", "info,paxoskv_core=debug"];
    for seat in 1..=2 {
        let node = Process::start_by(&lab.at_home(seat), &lab.node(seat, &options), b"");
        lab.nodes.push(node);
    }
    let mut shell = Shell::start_by(&lab.at_home(3), &lab.node(3, &[&options[..], &["--shell"]].concat()));
    lab.nodes.iter().for_each(|node| node.seats(true, 3));
    assert_eq!(shell.json("put here me --ephemeral")["won"], true);
    let session = shell.json("session");

    lab.network.pull(3, 1);
    for seat in 1..=2 {
        lab.seat(seat).seats(true, 2);
        // The replica's own timeout closed the link, not one of TCP or libp2p. Slow round trips can triple it.
        let line = lab.seat(seat).logs("received nothing for ");
        let waited = line.rsplit("for ").next().and_then(|rest| rest.split(' ').next()?.parse::<u64>().ok());
        assert!(waited.is_some_and(|ms| (1_000..=3_000).contains(&ms)), "{line}");
    }
    // Two are a quorum, one is none.
    assert_eq!(lab.json(1, &["put", "meanwhile", "1"])["won"], true);
    let alone = lab.run(3, &["put", "alone", "1", "--timeout", "2s"]);
    assert!(alone.failed(4).contains("no quorum"), "{alone:?}");

    lab.network.plug(3, 1);
    lab.nodes.iter().for_each(|node| node.seats(true, 3));
    assert_eq!(shell.json("get meanwhile")["value"], json!(1));
    // It is the same start of the same node, so its session has lasted.
    assert_eq!(shell.json("session"), session);
    assert_eq!(shell.json("owner here"), session);
    assert_eq!(lab.json(2, &["get", "here"]), json!({ "value": "me", "generation": 0 }));
    shell.close();
}

#[test]
fn leases_of_a_machine_that_is_cut_off_end() {
    let mut lab = Lab::new(ONE_BRIDGE);
    let options = ["--peer-timeout", "1s", "--session-grace", "1s"];
    for seat in 1..=2 {
        let node = Process::start_by(&lab.at_home(seat), &lab.node(seat, &options), b"");
        lab.nodes.push(node);
    }
    let mut shell = Shell::start_by(&lab.at_home(3), &lab.node(3, &[&options[..], &["--shell"]].concat()));
    lab.nodes.iter().for_each(|node| node.seats(true, 3));
    assert_eq!(shell.json("put here me --ephemeral")["won"], true);
    let watch: Vec<String> = ["watch", "here"].map(str::to_owned).into_iter().chain(lab.secret()).collect();
    let watch = lab.network.start(1, &watch);
    assert_eq!(watch.prints(0), r#"{"generation":0,"value":"me"}"#);
    lab.network.pull(3, 1);
    assert_eq!(watch.prints(1), r#"{"generation":1,"vacant":true}"#);
    assert_eq!(lab.json(2, &["put", "here", "you"])["generation"], 1);
    lab.network.plug(3, 1);
    until("the cut-off owner finds out", || (shell.json("get here")["value"] == "you").then_some(()));
}

#[test]
fn partitions_come_and_go_and_nothing_is_lost() {
    let lab = Lab::up(ONE_BRIDGE, &["--peer-timeout", "1s"]);
    for round in 0..3 {
        for cut in 1..=3 {
            let others: Vec<u8> = (1..=3).filter(|seat| *seat != cut).collect();
            lab.network.pull(cut, 1);
            others.iter().for_each(|seat| lab.seat(*seat).seats(true, 2));
            let key = format!("{round}-{cut}");
            assert_eq!(lab.json(others[0], &["put", &key, "kept", "--timeout", "30s"])["won"], true);
            lab.network.plug(cut, 1);
            (1..=3).for_each(|seat| lab.seat(seat).seats(true, 3));
            assert_eq!(lab.json(cut, &["get", &key, "--timeout", "30s"])["value"], "kept");
        }
    }
}

#[test]
fn a_slow_link_takes_its_time_and_is_not_lost_by_a_long_value() {
    // At a megabit a second, 50 kB take 0.4 s, and the longest value takes 8 s: longer than any peer may be silent.
    let lab = Lab::up(ONE_BRIDGE, &[]);
    // Each node logs how many seats it sees whenever that changes.
    let changes = || {
        let of = |node: &Process| node.printed().err.iter().filter(|line| line.contains("[quorum:")).count();
        lab.nodes.iter().map(of).collect::<Vec<_>>()
    };
    lab.network.throttle(3, 1, 1_000);
    let start = |machine: u8, key: &str, length: usize| {
        let put = ["put", key, "-", "--json", "--timeout", "55s", "--secret-file", &lab.secret()[1]];
        Process::start_by(&lab.network.on(machine), &put, "v".repeat(length).as_bytes())
    };
    let puts: Vec<Process> = (0..20).map(|n| start(3, &format!("key {n}"), 50_000)).collect();
    puts.iter().for_each(|put| assert_eq!(put.end().done().json()["won"], true));
    // While twenty other programs fill the cable, links may have been lost.
    lab.nodes.iter().for_each(|node| node.seats(true, 3));
    let before = changes();
    // From here on only the links of the third seat use the cable. The encoding of this value has as many bytes as it may have.
    for key in ["a", "b"] {
        assert_eq!(start(1, key, (1 << 20) - 5).end().done().json()["won"], true);
        assert_eq!(start(1, "last", 1).end().done().json()["value"], "v");
    }
    assert_eq!(changes(), before, "a link was lost");
}

#[test]
fn two_machines_that_cannot_reach_one_another_meet_at_the_third() {
    // The second is plugged into both networks, and passes on nothing by itself.
    let lab = Lab::up([&[1], &[1, 2], &[2]], &[]);
    assert_eq!(lab.json(1, &["put", "leader", "anna"])["won"], true);
    assert_eq!(lab.json(3, &["put", "leader", "bert"])["value"], "anna");
    let status = lab.json(3, &["status"]);
    assert_eq!(
        status["seats"][0],
        json!({ "seat": 1, "state": "connected", "version": env!("CARGO_PKG_VERSION") })
    );
    // A link through a relay lasts: what it may carry has no end, as the usual limit of 128 KiB would be.
    let started = Instant::now();
    for n in 0..60 {
        let value = "x".repeat(10_000);
        assert_eq!(lab.json(1, &["put", &format!("big-{n}"), &value])["won"], true);
        assert!(started.elapsed() < PATIENCE);
    }
    lab.seat(3).seats(true, 3);
}

#[test]
fn two_machines_behind_two_nats_find_a_straight_way() {
    let mut lab = Lab::new([&[2], &[1], &[3]]);
    for (machine, inner) in [(1, 2), (3, 3)] {
        let router = lab.network.router(1, inner);
        lab.network.route(machine, inner, router);
    }
    let log = "warn,paxoskv=info,paxoskv_transport_libp2p=debug";
    let on = "/ip4/0.0.0.0/tcp/7411,/ip4/0.0.0.0/udp/7411/quic-v1";
    for seat in [2, 1, 3] {
        let join: &[&str] = if seat == 2 { &[] } else { &["--join", "/ip4/10.77.1.2/udp/7411/quic-v1"] };
        let options = [&["--log", log, "--libp2p-listen", on], join].concat();
        let node = Process::start_by(&lab.at_home(seat), &lab.node(seat, &options), b"");
        lab.nodes.push(node);
    }
    // In the order in which they were started.
    let [relay, one, three] = &lab.nodes[..] else { panic!("there are three") };
    [relay, one, three].iter().for_each(|node| node.seats(true, 3));
    // Whichever finds it first closes the old link for both.
    until("a straight link", || {
        let words = "replacing a relayed link with a direct one";
        let found = |node: &&Process| node.printed().err.iter().any(|line| line.contains(words));
        [one, three].iter().any(found).then_some(())
    });
    [relay, one, three].iter().for_each(|node| node.seats(true, 3));
    assert_eq!(lab.json(1, &["put", "leader", "anna"])["won"], true);
    assert_eq!(lab.json(3, &["put", "leader", "bert"])["value"], "anna");
}
