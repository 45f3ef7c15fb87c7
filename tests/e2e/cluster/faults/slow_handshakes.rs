//! Links come up although each direction takes 2 s, and silent connections are still closed.

use std::future::poll_fn;
use std::sync::Arc;
use std::time::Duration;

use paxoskv::ws::{WsConfig, WsTransport, serve};
use paxoskv_core::Transport;
use paxoskv_core::transport::Event;
use paxoskv_harness::processes::{Cluster, free_port, run};
use paxoskv_links::LinkSettings;
use paxoskv_links::testing::{Observed, PATIENCE, quick_retries, secret};
use paxoskv_transport_libp2p::{Libp2pConfig, Libp2pTransport};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::time::{Instant, sleep_until, timeout};

/// The delay and the default handshake timeout are both divided by this.
const SPEED_UP: u32 = 4;
const DELAY: Duration = Duration::from_secs(2);

fn settings() -> LinkSettings {
    with_timeout(LinkSettings::default().handshake_timeout / SPEED_UP)
}

fn with_timeout(handshake_timeout: Duration) -> LinkSettings {
    let mut link = quick_retries();
    link.handshake_timeout = handshake_timeout;
    link
}

fn ws_config(link: LinkSettings, listen: Option<std::net::SocketAddr>) -> WsConfig {
    let mut config = WsConfig::default();
    (config.link, config.listen, config.secret) = (link, listen, secret("secret"));
    config
}

async fn forward(mut from: OwnedReadHalf, mut to: OwnedWriteHalf) {
    let (sender, mut in_transit) = tokio::sync::mpsc::unbounded_channel();
    tokio::spawn(async move {
        let mut buffer = [0; 4096];
        while let Ok(length @ 1..) = from.read(&mut buffer).await {
            sender.send((Instant::now() + DELAY / SPEED_UP, buffer[..length].to_vec())).ok();
        }
    });
    while let Some((due, bytes)) = in_transit.recv().await {
        sleep_until(due).await;
        to.write_all(&bytes).await.ok();
    }
}

/// Returns the port of a proxy that delays all traffic to and from `port`.
async fn delayed(port: u16) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let proxy = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((near, _)) = listener.accept().await {
            let far = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
            let ((from_near, to_near), (from_far, to_far)) = (near.into_split(), far.into_split());
            tokio::spawn(forward(from_near, to_far));
            tokio::spawn(forward(from_far, to_near));
        }
    });
    proxy
}

async fn link<T: Transport>(dialer: &mut Observed<T>, listener: &mut Observed<T>, address: String) {
    dialer.transport.dial(&[address]);
    let accepted = listener.until(|event| matches!(event, Event::Up { dialed: false, .. }).then_some(()));
    tokio::join!(dialer.up(), accepted);
}

#[tokio::test]
async fn websockets_link_directly_and_through_a_relay() {
    let config = |listen| ws_config(settings(), listen);
    let dialing = |config| Observed { transport: WsTransport::new(config).unwrap().0 };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let at = listener.local_addr().unwrap();
    let (transport, route) = WsTransport::new(config(Some(at))).unwrap();
    tokio::spawn(serve(listener, route));
    let mut waiting = config(None);
    waiting.wait_at_relays = true;
    let (mut relay, mut behind) = (Observed { transport }, dialing(waiting));
    link(&mut behind, &mut relay, format!("ws://127.0.0.1:{}", delayed(at.port()).await)).await;
    let relayed = behind.transport.addresses().remove(0);
    link(&mut dialing(config(None)), &mut behind, relayed).await;
}

#[tokio::test]
async fn websockets_link_although_a_round_trip_exceeds_the_handshake_timeout() {
    let config = |listen| ws_config(with_timeout(DELAY / SPEED_UP * 3 / 2), listen);
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let at = listener.local_addr().unwrap();
    let (transport, route) = WsTransport::new(config(Some(at))).unwrap();
    tokio::spawn(serve(listener, route));
    let (mut dialer, _) = WsTransport::new(config(None)).unwrap();
    dialer.dial(&[format!("ws://127.0.0.1:{}", delayed(at.port()).await)]);
    let mut listener = Observed { transport };
    let up = listener.until(|event| matches!(event, Event::Up { .. }).then_some(()));
    timeout(PATIENCE, up).await.expect("a later attempt succeeds");
}

async fn libp2p(listen: Vec<String>, link: LinkSettings) -> Observed<Libp2pTransport> {
    let (cluster, secret, wait_at_relays) = (Some("test".into()), secret("secret"), listen.is_empty());
    let mut config = Libp2pConfig::default();
    (config.listen, config.cluster, config.secret) = (listen, cluster, secret);
    (config.link, config.wait_at_relays, config.mdns) = (link, wait_at_relays, false);
    Observed { transport: Libp2pTransport::new(config).await.unwrap() }
}

#[tokio::test]
async fn libp2p_links_directly_and_through_a_relay() {
    let over = async |suffix| {
        let (port, address) = (free_port(), |port| format!("/ip4/127.0.0.1/tcp/{port}{suffix}"));
        let mut relay = libp2p(vec![address(port)], settings()).await;
        let (mut behind, mut other) = tokio::join!(libp2p(vec![], settings()), libp2p(vec![], settings()));
        let proxy = address(delayed(port).await);
        other.transport.dial(std::slice::from_ref(&proxy));
        tokio::join!(other.up(), link(&mut behind, &mut relay, proxy));
        let relayed = behind.transport.addresses().remove(0);
        link(&mut other, &mut behind, relayed).await;
    };
    tokio::join!(over(""), over("/ws"));
}

/// The limit for all steps of a connection attempt together is longer than this test waits.
#[tokio::test]
async fn libp2p_closes_a_silent_socket_after_one_handshake_timeout() {
    let port = free_port();
    let _node = libp2p(vec![format!("/ip4/127.0.0.1/tcp/{port}")], LinkSettings::default()).await;
    let mut silent = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
    timeout(PATIENCE, silent.read_to_end(&mut Vec::new())).await.expect("the node closes it").ok();
}

/// Returns the port of a proxy that delays the datagrams between one client and `port`.
async fn delayed_udp(port: u16, delay: Duration) -> u16 {
    let socket = Arc::new(UdpSocket::bind("127.0.0.1:0").await.unwrap());
    let proxy = socket.local_addr().unwrap().port();
    tokio::spawn(async move {
        let (mut buffer, mut client) = ([0; 2048], 0);
        while let Ok((length, from)) = socket.recv_from(&mut buffer).await {
            let to = if from.port() == port { client } else { port };
            if to == port {
                client = from.port();
            }
            let socket = Arc::clone(&socket);
            tokio::spawn(async move {
                tokio::time::sleep(delay).await;
                socket.send_to(&buffer[..length], ("127.0.0.1", to)).await.ok();
            });
        }
    });
    proxy
}

/// libp2p's own limit for a QUIC handshake is 5 s.
#[tokio::test]
async fn quic_links_although_a_round_trip_exceeds_five_seconds() {
    let (port, address) = (free_port(), |port| format!("/ip4/127.0.0.1/udp/{port}/quic-v1"));
    let mut listener = libp2p(vec![address(port)], quick_retries()).await;
    let patient = with_timeout(PATIENCE);
    let mut dialer = libp2p(vec![], patient).await;
    dialer.transport.dial(&[address(delayed_udp(port, Duration::from_millis(2_600)).await)]);
    let up =
        async { while !matches!(poll_fn(|cx| listener.transport.poll_event(cx)).await, Event::Up { .. }) {} };
    timeout(3 * PATIENCE, up).await.expect("the link comes up");
}

#[test]
fn a_single_try_for_a_lock_waits_for_a_distant_quorum_but_not_for_a_missing_one() {
    let (runtime, mut cluster) = (tokio::runtime::Runtime::new().unwrap(), Cluster::up(&[]));
    let near = cluster.address(1);
    let far = runtime.block_on(delayed(near.rsplit(':').next().unwrap().parse().unwrap()));
    let try_lock = |at: &str| run(&["lock", "door", "--timeout", "0", "--at", at, "--", "true"]);
    try_lock(&format!("127.0.0.1:{far}")).done();
    (2..=3).for_each(|seat| cluster.kill(seat));
    assert!(try_lock(&near).failed(4).contains("quorum"));
    cluster.kill(1);
    assert!(try_lock(&near).failed(4).contains("connection refused"));
}
