//! HTTP/1.1 connections are reused, unless that could keep other clients out or repeat a write.
#![cfg(target_os = "linux")]

use paxoskv_harness::http::{Connection, ask};
use paxoskv_harness::processes::{Cluster, Process, run, write_secret};

use crate::untrusted::overload::limited;

fn start(cluster: &Cluster, options: &[&str]) -> Process {
    let arguments = cluster.arguments(1).with("--transport", "ws").without("--libp2p-listen");
    let node = limited(256, &arguments.with("--cluster-size", 1).and(options));
    node.seats(true, 1);
    node
}

fn survives_a_request(connection: &mut Connection) -> bool {
    connection.ask("GET /healthz", &[], b"").is(200).header("connection").is_none()
}

#[test]
fn requests_share_a_connection_but_no_rights() {
    let cluster = Cluster::default();
    let secret = cluster.folder().join("secret").display().to_string();
    write_secret(&secret, "a secret for the tests of keep-alive");
    let _node = start(&cluster, &["--secret-file", &secret]);
    let pass = run(&["ticket", "--secret-file", &secret, "--for", "1h"]).done();
    let (pass, mut connection) = (format!("Bearer {}", pass.line()), Connection::to(&cluster.address(1)));
    let authorized = [("authorization", pass.as_str())];
    connection.ask("PUT /v1/kv/k", &authorized, b"1").is(200);
    connection.ask("GET /v1/kv/k", &[], b"").is(401);
    connection.ask("GET /v1/kv/k", &authorized, b"").is(200);
    // The idle connection times out.
    connection.closed();
}

#[test]
fn announces_the_last_response_of_a_connection() {
    let cluster = Cluster::default();
    let _node = start(&cluster, &[]);
    let mut connection = Connection::to(&cluster.address(1));
    assert_eq!((1..2000).find(|_| !survives_a_request(&mut connection)), Some(1000));
    for (request, header) in
        [("GET /healthz", ("user-agent", "Mozilla/5.0")), ("PUT /nowhere", ("content-length", "9"))]
    {
        let answer = Connection::to(&cluster.address(1)).ask(request, &[header], b"");
        assert_eq!(answer.header("connection"), Some("close"), "{header:?}");
    }
}

#[test]
fn kept_connections_leave_room_for_new_clients() {
    let cluster = Cluster::default();
    let node = start(&cluster, &[]);
    let keep = |_| {
        let mut connection = Connection::to(&cluster.address(1));
        survives_a_request(&mut connection).then_some(connection)
    };
    let kept: Vec<_> = (0..300).map_while(keep).collect();
    assert!((100..200).contains(&kept.len()), "{} connections were kept", kept.len());
    ask(&cluster.address(1), "PUT /v1/kv/k", &[], b"1").is(200);
    assert!(!node.printed().err.concat().contains("overloaded"));
}
