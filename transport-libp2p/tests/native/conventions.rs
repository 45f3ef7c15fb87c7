//! The behaviour and the transport's own swarm follow the conventions that libp2p applications rely on.

use std::time::Duration;

use futures::AsyncReadExt;
use libp2p::identity::Keypair;
use libp2p::multiaddr::Protocol;
use libp2p::swarm::SwarmEvent;
use libp2p::{Multiaddr, PeerId, identify};
use paxoskv_core::Transport;
use paxoskv_core::transport::CloseReason;
use paxoskv_links::testing::quick_retries;
use paxoskv_transport_libp2p::Event;
use tokio::time::timeout;

use crate::application::{AllEvent, Application, Options, member};
use crate::help::{Node, PATIENCE, TCP, assert_says, quick};
use crate::unauthenticated::raw;

async fn until_declined(application: &mut Application) {
    let is_declined =
        |event| matches!(event, SwarmEvent::Behaviour(AllEvent::Paxoskv(Event::Unsupported { .. })));
    application.until(|event| is_declined(event).then_some(())).await;
}

#[tokio::test]
async fn links_with_an_idle_timeout_of_zero() {
    let options = || Options { idle_timeout: Duration::ZERO, is_quiet: true, ..Options::default() };
    let ((mut one, mut at_one), (two, mut at_two)) = (options().member().await, options().member().await);
    one.connect(&two.address).await;
    let (link, _) = (at_one.up().await, at_two.up().await);
    at_one.transport.send(link, b"hello".to_vec());
    assert_eq!(at_two.frame().await.1, b"hello");

    drop(at_two);
    at_one.down(link).await;
    one.until(|event| matches!(event, SwarmEvent::ConnectionClosed { .. }).then_some(())).await;
}

#[tokio::test]
async fn dials_an_address_that_the_application_adds() {
    let ((one, mut at_one), (two, _at_two)) = (member("secret").await, member("secret").await);
    at_one.transport.dial(&[format!("/ip4/127.0.0.1/tcp/1/p2p/{}", two.peer)]);
    at_one.unreachable().await;
    let (peer, address) = (two.peer, two.address.clone());
    one.tell(move |swarm| swarm.add_peer_address(peer, address));
    timeout(PATIENCE, at_one.up()).await.expect("a link");
}

#[tokio::test]
async fn asks_again_when_identify_reports_the_protocol() {
    let ((mut one, _at_one), (two, stopped)) = (member("secret").await, member("secret").await);
    drop(stopped);
    one.connect(&two.address).await;
    until_declined(&mut one).await;

    // The successor has another secret, so its own attempt cannot create a link that would pre-empt the peer's retry.
    let (successor, mut at_two) = Options { secret: "another", ..Options::default() }.behaviour(two.peer);
    two.tell(|swarm| swarm.behaviour_mut().paxoskv.as_mut().unwrap().replace(successor));
    assert_eq!(at_two.refusal().await.0, "", "the attempt is an incoming one");
}

#[tokio::test]
async fn an_assigned_successor_takes_over_connections_and_addresses() {
    let ((mut one, mut at_one), (two, mut at_two)) = (member("secret").await, member("secret").await);
    one.connect(&two.address).await;
    at_one.up().await;
    for _ in 0..2 {
        let addresses = at_two.transport.addresses();
        drop(at_two);
        until_declined(&mut one).await;
        let successor;
        (successor, at_two) = Options::default().behaviour(two.peer);
        two.tell(|swarm| swarm.behaviour_mut().paxoskv = Some(successor).into());
        at_two.up().await;
        assert_eq!(at_two.transport.addresses(), addresses);
    }
}

#[tokio::test]
async fn replace_keeps_the_addresses_without_a_connection() {
    let ((mut one, _at_one), (two, before)) = (member("secret").await, member("secret").await);
    let (successor, mut after) = Options::default().behaviour(two.peer);
    two.tell(|swarm| swarm.behaviour_mut().paxoskv.as_mut().unwrap().replace(successor));
    one.connect(&two.address).await;
    after.up().await;
    assert_eq!(after.transport.addresses(), before.transport.addresses());
}

#[tokio::test]
async fn a_proven_peer_needs_no_handshake_slot() {
    let mut link = quick_retries();
    link.max_handshakes = 1;
    link.handshake_timeout = 10 * PATIENCE;
    let (two, mut at_two) = Options { link, ..Options::default() }.member().await;
    let (mut one, _at_one) = member("secret").await;
    one.connect(&two.address).await;
    let link = at_two.up().await;
    let (mut stalled, _stranger) = raw::stream(&two.address).await;
    stalled.read_exact(&mut [0]).await.unwrap();

    at_two.transport.close(link, CloseReason::Faulty("try again".into()));
    at_two.up().await;
}

#[tokio::test]
async fn names_a_wrong_peer_id_at_either_end() {
    let (behaviour, mut at_wrong) = Options::default().behaviour(PeerId::random());
    let wrong = Options::default().start(Keypair::generate_ed25519(), Some(behaviour)).await;
    let expected = format!("wrong peer ID: give the behaviour its swarm's own, which is {}", wrong.peer);

    let mut dialler = Node::dialing(quick()).await;
    dialler.transport.dial(&[wrong.address.to_string()]);
    assert_says(&dialler.refusal().await.1, &expected);
    assert_says(&at_wrong.refusal().await.1, &expected);

    let (listener, _at_listener) = member("secret").await;
    at_wrong.transport.dial(&[listener.address.to_string()]);
    loop {
        let (address, reason) = at_wrong.refusal().await;
        if !address.is_empty() {
            break assert_says(&reason, &expected);
        }
    }
}

#[tokio::test]
async fn a_strangers_refusal_counts_only_without_other_members() {
    let mut link = quick_retries();
    link.handshake_timeout = Duration::from_secs(1);
    let options = || Options { link: link.clone(), ..Options::default() };
    let ((mut lonely, mut at_lonely), (mut accepted, mut at_accepted)) =
        (options().member().await, options().member().await);
    let ((stranger, _at_stranger), (friend, _at_friend)) = (member("another").await, member("secret").await);
    accepted.connect(&friend.address).await;
    at_accepted.up().await;
    accepted.connect(&stranger.address).await;
    lonely.connect(&stranger.address).await;

    let (address, reason) = at_lonely.refusal().await;
    assert_eq!(address, stranger.peer.to_string());
    assert_says(&reason, "wrong secret");
    at_accepted.nothing_for(Duration::from_millis(200)).await;
}

#[tokio::test]
async fn the_own_swarm_answers_streams_that_precede_the_handshake() {
    let node = Node::listening(TCP, quick()).await;
    let address: Multiaddr = node.address().await.parse().unwrap();
    let (mut one, _at_one) = member("secret").await;
    one.tell(|swarm| _ = swarm.listen_on(address.with(Protocol::P2pCircuit)).unwrap());
    let (mut is_pinged, mut is_identified, mut is_reserved) = (false, false, false);
    one.until(|event| {
        match event {
            SwarmEvent::Behaviour(AllEvent::Ping(ping)) => is_pinged = ping.result.map(|_| true).unwrap(),
            SwarmEvent::Behaviour(AllEvent::Identify(identify::Event::Received { .. })) => {
                is_identified = true
            }
            SwarmEvent::NewListenAddr { .. } => is_reserved = true,
            SwarmEvent::ListenerClosed { .. } => panic!("{event:?}"),
            _ => {}
        }
        (is_pinged && is_identified && is_reserved).then_some(())
    })
    .await;
}
