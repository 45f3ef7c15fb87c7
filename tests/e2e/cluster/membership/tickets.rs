//! A ticket is all that a node needs to come in, and to come back.

use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;

use paxoskv_core::wire::{Claim, Message, read_frame, write_frame};
use paxoskv_core::{NodeId, Opening, Seat, StoreId};
use paxoskv_harness::also_over_libp2p;
use paxoskv_harness::processes::{Cluster, Process, free_port, run, write_secret};
use paxoskv_links::ticket::Ticket;
use paxoskv_support::messages::greeting;

also_over_libp2p!(
    a_node_comes_in_by_a_ticket_and_back_into_its_seat,
    commands_need_nothing_but_a_ticket,
    a_ticket_wins_over_a_file_that_says_where_another_cluster_is,
    what_is_no_ticket_is_a_usage_error,
    machines_that_nobody_configured_become_a_cluster,
    a_node_that_may_be_alone_gets_company,
    nodes_that_come_at_the_same_moment_get_a_seat_each,
    nodes_that_come_begin_no_second_cluster_with_one_whose_store_was_taken_out,
    a_node_that_has_voted_on_the_bootstrap_keeps_its_store_though_another_one_is_in_its_seat,
);

/// Seats 1 and 2 of a cluster with a secret, and the secret's file.
fn two_of_three() -> (Cluster, [Process; 2], String) {
    let cluster = Cluster::default();
    let file = cluster.folder().join("secret");
    write_secret(&file, "what nobody else knows\n");
    let file = file.display().to_string();
    let nodes = [1, 2].map(|seat| cluster.arguments(seat).with("--secret-file", &file).start());
    nodes.iter().for_each(|node| node.seats(true, 2));
    (cluster, nodes, file)
}

/// Starts a node that is given nothing but a ticket; the address is another only because tests share a machine.
fn newcomer(cluster: &Cluster, ticket: &str, home: &str) -> Process {
    let home = format!("XDG_DATA_HOME={}", cluster.folder().join(home).display());
    let at = format!("127.0.0.1:{}", free_port());
    Process::start_by(&["env".into(), home], &["node", "--ticket", ticket, "--listen", &at], b"")
}

#[test]
fn a_node_comes_in_by_a_ticket_and_back_into_its_seat() {
    let (cluster, nodes, file) = two_of_three();
    let printed = cluster.run(1, &["ticket", "--secret-file", &file]).done();
    let ticket = printed.line();
    let third = newcomer(&cluster, ticket, "home");
    third.logs("seat 3 in cluster");
    nodes.iter().chain([&third]).for_each(|node| node.seats(true, 3));
    assert_eq!(cluster.run(1, &["put", "k", "v", "--secret-file", &file]).done().line(), "v");
    // Each node says how the seat was filled.
    nodes.iter().for_each(|node| drop(node.logs("a seat that was empty is filled")));
    drop(third);
    nodes[0].seats(true, 2);

    // All seats are held now: another machine gets none, and is a spare. Its own machine gets its own.
    let late = newcomer(&cluster, &ticket.to_lowercase(), "elsewhere");
    late.logs("all 3 seats of cluster");
    let back = newcomer(&cluster, ticket, "home");
    back.logs("3 of 3 in cluster");
    nodes.iter().chain([&back]).for_each(|node| node.seats(true, 3));
}

#[test]
fn commands_need_nothing_but_a_ticket() {
    let (cluster, _nodes, secret) = two_of_three();
    let file = cluster.folder().join("ticket");
    write_secret(&file, cluster.run(1, &["ticket", "--secret-file", &secret]).done().line());
    let ticket = format!("--ticket=@{}", file.display());
    assert_eq!(run(&["put", "k", "v", &ticket]).done().line(), "v");
    assert_eq!(run(&["lock", "door", &ticket, "--", "echo", "held"]).done().line(), "held");
    run(&["bench", "--seconds", "1", "--clients", "4", "--connections", "2", &ticket]).done();
    assert!(run(&["ticket", &ticket]).done().line().starts_with("PAXOSKV:"));
    // Addresses that are typed take the place of the ticket's, whose nodes may be gone.
    assert_eq!(cluster.run(2, &["get", "k", &ticket]).done().line(), "v");
    run(&["get", "k", &ticket, "--at", "127.0.0.1:1", "--timeout", "1s"]).failed(4);
    run(&["get", "k", &ticket, "--secret-file", &secret]).failed(2);
}

#[test]
fn a_ticket_wins_over_a_file_that_says_where_another_cluster_is() {
    let (cluster, nodes, secret) = two_of_three();
    let ticket = cluster.run(1, &["ticket", "--secret-file", &secret]).done();
    let [file, data] = ["options", "third"].map(|name| cluster.folder().join(name).display().to_string());
    std::fs::write(&file, "cluster = 'shop'\ncluster-size = 5\nsecret-file = 'none'\n").unwrap();
    let third = cluster.address(3);
    let node = ["node", "--ticket", ticket.line(), "--data", &data, "--listen", &third, "--config", &file];
    let third = Process::start(&node, b"");
    nodes.iter().chain([&third]).for_each(|node| node.seats(true, 3));
}

#[test]
fn what_is_no_ticket_is_a_usage_error() {
    let (cluster, _nodes, file) = two_of_three();
    let printed = cluster.run(1, &["ticket", "--secret-file", &file]).done();
    let ticket = printed.line();
    for wrong in ["", "hello", &ticket[..ticket.len() - 1], &ticket.replacen(':', ":A", 1)] {
        let failed = run(&["node", "--ticket", wrong]);
        assert!(failed.failed(2).contains("copy the whole line"), "{failed:?}");
    }
    let both = run(&["node", "--ticket", ticket, "--cluster", "other"]);
    both.failed(2);
    // Who has not the secret gets no ticket.
    let refused = cluster.run(1, &["ticket"]);
    assert!(refused.failed(1).contains("secret"), "{refused:?}");
    let nobody = run(&["ticket", "--at", "127.0.0.1:1", "--timeout", "1s"]);
    assert!(nobody.failed(4).contains("no node answered"), "{nobody:?}");
}

/// Runs the first node of a new cluster; gives its ticket, too.
fn bootstrap(cluster: &Cluster, options: &[&str]) -> (Process, String) {
    let (data, at) = (cluster.data(1).display().to_string(), cluster.address(1));
    let name = ["bootstrap", "--cluster", cluster.name(), "--data", &data, "--listen", &at];
    let libp2p = ["--libp2p-listen", "/ip4/127.0.0.1/tcp/0"];
    let first = Process::start(&[&name[..], &libp2p, options].concat(), b"");
    let ticket = first.ticket();
    let mode = std::fs::metadata(cluster.data(1).join("ticket")).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    // The ticket contains the secret, and both streams may go to a log.
    assert!(!format!("{:?}", first.printed()).contains("PAXOSKV:"));
    (first, ticket)
}

#[test]
fn a_short_secret_creates_no_cluster_but_resumes_one() {
    let cluster = Cluster::default();
    let [short, data] = ["short", "data"].map(|name| cluster.folder().join(name).display().to_string());
    write_secret(&short, "fifteen letters");
    let at = cluster.address(1);
    let seat = ["node", "1", "--cluster-size", "1", "--listen", &at, "--data", &data];
    let secret = ["--secret-file", &short];
    let founder = ["bootstrap", "--listen", &at, "--memory"];
    for command in [&seat[..], &founder, &["node", "--peers", &at, "--memory"]] {
        let refused = run(&[command, &secret].concat());
        assert_eq!((refused.status, refused.out.len()), (Some(2), 0), "{refused:?}");
        assert!(refused.err.concat().contains("head -c 32 /dev/urandom"), "{refused:?}");
    }
    // A store does not record its secret, so this stands for a cluster that was created with the short one.
    let node = Process::start(&seat, b"");
    node.seats(true, 1);
    cluster.run(1, &["put", "k", "v"]).done();
    drop(node);
    let node = Process::start(&[&seat[..], &secret].concat(), b"");
    node.seats(true, 1);
    assert_eq!(cluster.run(1, &["get", "k", "--secret-file", &short]).line(), "v");
    let ticket = cluster.run(1, &["ticket", "--secret-file", &short]);
    let checked = run(&["check", "--ticket", ticket.line(), "--data", &data, "--listen", &at]);
    assert!(checked.text().contains("wrong  secret: the ticket's secret is shorter"), "{checked:?}");
    assert_eq!(checked.status, Some(1));
}

#[test]
fn a_pass_needs_an_expiry_and_no_empty_scope() {
    let cluster = Cluster::default();
    let file = cluster.folder().join("secret").display().to_string();
    write_secret(&file, "what nobody else knows");
    let ticket = |options: &[&str]| run(&[&["ticket", "--secret-file", &file], options].concat());
    for (options, words) in [
        (&["--read-only"][..], "add --for"),
        (&["--metrics"], "add --for"),
        (&["--for=1d", "--prefix=a/", "--prefix="], "a prefix is empty"),
        (&["--for=1d", "--bucket="], "--bucket is empty"),
    ] {
        assert!(ticket(options).failed(2).contains(words), "{options:?}");
    }
    write_secret(&file, &"x".repeat(2 << 20));
    assert!(ticket(&["--for=1d"]).failed(1).contains("larger than 1 MiB"));
}

#[test]
fn machines_that_nobody_configured_become_a_cluster() {
    let cluster = Cluster::default();
    let (first, ticket) = bootstrap(&cluster, &[]);
    let secret = cluster.data(1).join("secret").display().to_string();
    let alone = cluster.run(1, &["put", "k", "1", "--secret-file", &secret, "--timeout", "1s"]);
    assert!(alone.failed(4).contains("1 of 3 seats are up"), "{alone:?}");
    let second = newcomer(&cluster, &ticket, "second");
    second.seats(true, 2);
    assert_eq!(cluster.run(1, &["put", "k", "2", "--secret-file", &secret]).done().line(), "2");
    let third = newcomer(&cluster, &ticket, "third");
    [&first, &second, &third].into_iter().for_each(|node| node.seats(true, 3));
    // The same command goes on with the same cluster, and the ticket is good for ever.
    drop(first);
    second.seats(true, 2);
    let (first, _) = bootstrap(&cluster, &[]);
    [&first, &second, &third].into_iter().for_each(|node| node.seats(true, 3));
}

#[test]
fn a_node_that_may_be_alone_gets_company() {
    let cluster = Cluster::default();
    let (first, ticket) = bootstrap(&cluster, &["--allow-one"]);
    let secret = cluster.data(1).join("secret").display().to_string();
    assert_eq!(cluster.run(1, &["put", "k", "1", "--secret-file", &secret]).done().line(), "1");
    let second = newcomer(&cluster, &ticket, "second");
    second.logs("waits for seat 2");
    let third = newcomer(&cluster, &ticket, "third");
    first.logs("resized the cluster to 3 seats");
    [&second, &third].into_iter().for_each(|node| node.seats(true, 3));
    drop(first);
    let at = second
        .logs("listening on")
        .split("listening on ")
        .nth(1)
        .unwrap()
        .split(' ')
        .next()
        .unwrap()
        .to_owned();
    assert_eq!(run(&["get", "k", "--at", &at, "--secret-file", &secret]).done().line(), "1");
}

#[test]
fn nodes_that_come_at_the_same_moment_get_a_seat_each() {
    for (size, options) in [(5, vec![]), (3, vec!["--allow-one"])] {
        let cluster = Cluster::default();
        let text = size.to_string();
        let options = [&options[..], &["--cluster-size", &text]].concat();
        let (first, ticket) = bootstrap(&cluster, &options);
        let others = (2..=size).map(|n| newcomer(&cluster, &ticket, &n.to_string()));
        let all: Vec<Process> = others.chain([first]).collect();
        all.iter().for_each(|node| node.seats(true, size));
    }
}

#[test]
fn nodes_that_come_begin_no_second_cluster_with_one_whose_store_was_taken_out() {
    let cluster = Cluster::default();
    std::fs::create_dir_all(cluster.data(1).join("taken-out")).unwrap();
    let (_first, ticket) = bootstrap(&cluster, &[]);
    let second = newcomer(&cluster, &ticket, "second");
    assert!(second.logs("listening on").contains("a spare for seat 2"));
}

/// The bootstrap may have been chosen with its store, and would have no quorum without it.
#[test]
fn a_node_that_has_voted_on_the_bootstrap_keeps_its_store_though_another_one_is_in_its_seat() {
    let cluster = Cluster::default();
    let (name, data) = (cluster.name(), cluster.folder().display().to_string());
    let start = |arguments: &[&str], at| {
        let options = ["--listen", &cluster.address(at), "--peer-timeout", "60s"];
        let node = Process::start(&[&["node"], arguments, &options].concat(), b"");
        node.logs("listening on");
        node
    };
    let first = ["2", "--cluster", name, "--cluster-size", "5", "--memory", "--join", &cluster.address(1)];
    let _first = start(&first, 2);
    let ticket =
        Ticket { cluster: name.into(), cluster_size: 5, addresses: vec![cluster.address(2)], secret: None };
    let node = start(&["--ticket", &ticket.to_string(), "--data", &data], 1);
    // A peer that says Hello, and nothing more. Its store is the lower one.
    let claim = |seat: u8, at| {
        let claim = Claim {
            seat: Seat::new(seat).unwrap(),
            store: StoreId(u128::from(seat).to_be_bytes()),
            opening: Opening(1),
        };
        let mut messages = read_frame(&greeting(name, NodeId([seat; 16]), Some(claim))).unwrap();
        let [Message::Hello { hello }] = &mut messages[..] else { unreachable!() };
        hello.cluster_size = Some(5);
        let mut link = crate::untrusted::hostile::link_over(TcpStream::connect(cluster.address(at)).unwrap());
        link.send(write_frame(&messages).into()).unwrap();
        link
    };
    // With it the founder sees a quorum, and asks for promises.
    let mut fourth = claim(4, 2);
    let is_prepare = |message: &Message| matches!(message, Message::Prepare { .. });
    while !read_frame(&fourth.read().unwrap().into_data()).unwrap_or_default().iter().any(is_prepare) {}
    let _rival = claim(3, 1);
    node.logs("this node stays in seat 3");
    assert!(!cluster.folder().join("3/unused").exists());
}
