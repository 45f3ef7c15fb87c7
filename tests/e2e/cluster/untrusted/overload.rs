//! Clients cannot starve a node of the capacity for its store, its seats, health checks, renewals and writes.
#![cfg(target_os = "linux")]

use std::collections::HashSet;
use std::fs::read_dir;
use std::io::Write;
use std::net::TcpStream;
use std::time::Duration;

use nix::sys::resource::{Resource, getrlimit, setrlimit};
use paxoskv_core::transport::{Event, Transport};
use paxoskv_harness::http::{Connection, Pending, ask, watch};
use paxoskv_harness::processes::{Arguments, Cluster, Process, until};
use paxoskv_links::Preface;
use paxoskv_links::testing::{Observed, PATIENCE, quick_retries};
use paxoskv_transport_libp2p::{Libp2pConfig, Libp2pTransport};
use tokio_tungstenite::tungstenite;

const UPGRADE: &str = "GET /ws HTTP/1.1\r\nhost: localhost\r\nconnection: upgrade\r\nupgrade: websocket\r\n\
                       sec-websocket-version: 13\r\nsec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n";

/// Starts a node under `ulimit -n`, and lifts the test's own limit.
pub(crate) fn limited(files: usize, arguments: &Arguments) -> Process {
    let (_, most) = getrlimit(Resource::RLIMIT_NOFILE).unwrap();
    setrlimit(Resource::RLIMIT_NOFILE, most, most).unwrap();
    let shell = ["sh".into(), "-c".into(), format!("ulimit -n {files} && exec \"$0\" \"$@\"")];
    Process::start_by(&shell, &arguments.list(), b"")
}

/// Opens connections that send `start` and then stall.
pub(crate) fn stalled(address: &str, count: usize, start: &[u8]) -> Vec<TcpStream> {
    let open = |_| {
        let mut stream = TcpStream::connect(address).unwrap();
        // The node may have closed the connection already.
        stream.write_all(start).ok();
        stream
    };
    (0..count).map(open).collect()
}

/// A single-seat cluster in which a client holds the lock `door`.
struct Node {
    process: Process,
    address: String,
    session: String,
    cluster: Cluster,
}

impl Node {
    fn start(files: usize, ttl: &str) -> Self {
        Self::with(files, ttl, |cluster| cluster.arguments(1))
    }

    fn with(files: usize, ttl: &str, arguments: impl Fn(&Cluster) -> Arguments) -> Self {
        let cluster = Cluster::default();
        let process = limited(files, &arguments(&cluster).with("--cluster-size", 1));
        process.seats(true, 1);
        let address = cluster.address(1);
        let held = ask(&address, &format!("POST /v1/locks/door?ttl={ttl}"), &[], b"").is(200).json();
        Self { process, address, session: held["session"].as_str().unwrap().into(), cluster }
    }

    fn status(&self, request: &str, body: &[u8]) -> u16 {
        ask(&self.address, request, &[("content-type", "text/plain")], body).status
    }

    fn waiting(&self, count: usize, request: &str) -> Vec<Pending> {
        (0..count).map(|_| Connection::to(&self.address).send(request, &[], b"")).collect()
    }

    #[track_caller]
    fn assert_serves(&self) {
        let renew = format!("PUT /v1/sessions/{}", self.session);
        for request in ["GET /healthz", &renew, "GET /readyz", "GET /metrics", "POST /v1/locks/free"] {
            assert_eq!(self.status(request, b""), 200, "{request}");
        }
        // Enough to make the store open new files.
        for n in 0..4 {
            assert_eq!(self.status(&format!("PUT /v1/kv/large-{n}"), &vec![b'x'; 600_000]), 200);
        }
        assert_eq!(self.status("GET /v1/kv/large-0?wait=1m", b""), 200);
        assert_eq!(self.cluster.run(1, &["put", "over", "a link"]).done().line(), "a link");
        assert!(!self.process.printed().err.concat().contains("Too many open files"));
    }

    /// Checks that hundreds of refusals left only a few lines in the log.
    #[track_caller]
    fn assert_logs_sparingly(&self, words: &str) {
        self.process.logs(words);
        assert!(self.process.printed().err.iter().filter(|line| line.contains(words)).count() < 20);
    }
}

#[test]
fn idle_connections_do_not_cost_a_lock() {
    // The lock expires before the idle connections time out.
    let node = Node::start(4096, "9s");
    let _idle = stalled(&node.address, 520, b"");
    node.assert_serves();
}

#[test]
fn stalled_connections_give_way_to_new_ones() {
    let upload = "PUT /v1/kv/slow HTTP/1.1\r\nhost: localhost\r\ncontent-length: 9\r\n\r\n1";
    for (start, logged) in [
        (upload, "limit of 384 unfinished uploads"),
        ("", "closed an idle or slow connection"),
        ("GET /healthz HTTP/1.1\r\nho", "closed an idle or slow connection"),
        (UPGRADE, "overloaded: "),
    ] {
        let node = Node::start(1024, "5m");
        let _stalled = stalled(&node.address, 1500, start.as_bytes());
        node.assert_serves();
        node.assert_logs_sparingly(logged);
    }
}

#[test]
fn the_store_opens_files_while_clients_hold_all_that_they_can() {
    let node = Node::start(1024, "5m");
    // The writer connects first, so that it needs no descriptor later and frees none.
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let writer = runtime.block_on(paxoskv::native(node.cluster.name()).join(&node.address).start()).unwrap();
    let put = |key: u32, value: &str| {
        runtime.block_on(writer.cluster().put(&key, value).timeout(PATIENCE).into_future())
    };
    put(0, "connected").unwrap();
    let clients =
        [(256, "GET /v1/watch?prefix=p"), (512, "GET /v1/watch/k"), (300, "GET /v1/kv/absent?wait=5m")];
    let _clients = clients.map(|(count, request)| node.waiting(count, request));
    let log = || node.process.printed().err.join("\n");
    let mut idle = Vec::new();
    until("the node has no connection left", || {
        idle.extend(stalled(&node.address, 20, b""));
        let open = read_dir(format!("/proc/{}/fd", node.process.id())).unwrap().count();
        (open == 1024 || log().contains("closed an idle or slow connection")).then_some(())
    });
    let files = || read_dir(node.cluster.data(1)).unwrap().map(|file| file.unwrap().file_name());
    let (before, value): (HashSet<_>, _) = (files().collect(), "x".repeat(500_000));
    // One new file could have been opened before the clients came.
    let has_new_files = (1..200).any(|n| {
        put(n, &value).unwrap_or_else(|error| panic!("{error}: {}", log()));
        files().filter(|file| !before.contains(file)).count() >= 2
    });
    assert!(has_new_files && !log().contains("Too many open files"), "{}", log());
}

#[test]
fn watchers_and_waiting_gets_beyond_their_shares_are_refused() {
    let node = Node::start(1024, "5m");
    let watchers = [(256, "GET /v1/watch?prefix=p"), (512, "GET /v1/watch/k")];
    let watchers = watchers.map(|(count, request)| node.waiting(count, request));
    // A get reads before it waits, so a single burst could be refused at the limit on reads instead.
    let waiters = [(); 10].map(|()| {
        let batch = node.waiting(38, "GET /v1/kv/absent?wait=5m");
        assert_eq!(node.status("GET /v1/kv/absent", b""), 404);
        batch
    });
    node.assert_logs_sparingly("limit of 280 watch connections");
    node.assert_logs_sparingly("limit of 112 waiting requests");
    let _idle = stalled(&node.address, 1000, b"");
    node.assert_serves();
    for request in ["GET /v1/watch/k", "GET /v1/kv/absent?wait=5m", "POST /v1/locks/door?wait=5m"] {
        let refused = ask(&node.address, request, &[], b"").is(429);
        assert_eq!(
            (refused.json()["code"].as_str(), refused.header("retry-after")),
            (Some("Overloaded"), Some("1"))
        );
    }
    drop((watchers, waiters));
    until("room for a waiter", || (node.status("GET /v1/kv/absent?wait=1ms", b"") == 404).then_some(()));
    until("room for a watch", || {
        (watch(&node.address, "GET /v1/watch/k", &[]).head.status == 200).then_some(())
    });
}

#[test]
fn lock_waiters_do_not_block_writes_or_the_release() {
    let node = Node::start(1024, "5m");
    let _waiters = node.waiting(400, "POST /v1/locks/door?wait=5m&ttl=5m");
    // Refused waiters try the lock once, which counts as a write.
    until("all waiters queued or refused", || {
        let metrics = String::from_utf8(ask(&node.address, "GET /metrics", &[], b"").body).unwrap();
        metrics.contains("status=\"429\"} 288\n").then_some(())
    });
    node.assert_serves();
    assert_eq!(node.status(&format!("DELETE /v1/locks/door?session={}", node.session), b""), 204);
}

#[test]
fn libp2p_connections_stay_within_their_share() {
    let node = Node::with(256, "5m", |cluster| {
        cluster.arguments(1).with("--transport", "ws,libp2p").with("--libp2p-listen", cluster.multiaddr(1))
    });
    let port = node.cluster.multiaddr(1).replace("/ip4/127.0.0.1/tcp/", "127.0.0.1:");
    let _idle = [&port, &node.address].map(|address| stalled(address, 300, b""));
    node.assert_serves();
}

#[test]
fn a_seat_joins_a_node_that_observers_have_filled() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    for transport in ["ws", "ws,libp2p"] {
        let mut cluster = Cluster::new(&["--peer-timeout", "1m"]);
        // Seat 1 does not know where seat 2 listens, so it has to accept the link.
        let mut arguments =
            cluster.arguments(1).with("--join", cluster.address(3)).with("--transport", transport);
        if transport != "ws" {
            arguments = arguments.with("--libp2p-listen", cluster.multiaddr(1));
        }
        let node = limited(256, &arguments);
        node.logs("listening on");
        let observe = |_| {
            let settings = paxoskv::Settings { peer_timeout: Duration::from_secs(60), ..Default::default() };
            let builder = paxoskv::native(cluster.name()).settings(settings).join(cluster.address(1));
            runtime.block_on(builder.start()).unwrap()
        };
        let observers: Vec<_> = (0..60).map(observe).collect();
        node.logs("including those reserved for seats");
        let _idle = stalled(&cluster.address(1), 300, b"");
        cluster.start(2);
        node.seats(true, 2);
        ask(&cluster.address(1), "PUT /v1/kv/k", &[], b"1").is(200);
        runtime.block_on(futures::future::join_all(observers.iter().map(paxoskv::NativeNode::leave)));
    }
}

#[test]
fn a_seat_joins_a_node_filled_by_peers_that_never_send_hello() {
    let mut cluster = Cluster::new(&["--peer-timeout", "1h"]);
    let by_ws = |seat, join| {
        let arguments = cluster.arguments(seat).with("--transport", "ws").without("--libp2p-listen");
        arguments.with("--join", cluster.address(join))
    };
    let (node, second) = (limited(256, &by_ws(1, 3)), by_ws(2, 1));
    node.logs("listening on");
    let greet = |nonce| {
        let tcp = TcpStream::connect(cluster.address(1)).unwrap();
        let (mut socket, _) = tungstenite::client("ws://localhost/ws", tcp).ok()?;
        socket.send(Preface::new(false, false, [nonce; 32]).encode().to_vec().into()).ok()?;
        // The node's preface and its Hello.
        socket.read().and_then(|_| socket.read()).ok()?;
        Some(socket)
    };
    let silent: Vec<_> = (0..60).filter_map(greet).collect();
    assert!(silent.len() >= 39, "256 files allow 39 links, but only {} came up", silent.len());
    cluster.start_by(&second);
    node.seats(true, 2);
}

#[tokio::test]
async fn a_node_dials_out_while_stalled_handshakes_fill_its_libp2p_listener() {
    let cluster = Cluster::default();
    let start = async |seat| {
        let mut config = Libp2pConfig::default();
        (config.listen, config.mdns, config.link) = (vec![cluster.multiaddr(seat)], false, quick_retries());
        (config.link.max_handshakes, config.link.handshake_timeout) = (4, 10 * PATIENCE);
        Observed { transport: Libp2pTransport::new(config).await.unwrap() }
    };
    let (mut full, mut seat) = (start(1).await, start(2).await);
    let _stalled = stalled(&cluster.multiaddr(1).replace("/ip4/127.0.0.1/tcp/", "127.0.0.1:"), 8, b"");
    seat.transport.dial(&[cluster.multiaddr(1)]);
    assert!(matches!(seat.event().await, Event::Unreachable { .. }));
    full.transport.dial(&[cluster.multiaddr(2)]);
    tokio::join!(full.up(), seat.up());
}
