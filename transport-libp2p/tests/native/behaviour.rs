//! The behaviour in an application's swarm, beside ping.

use std::time::Duration;

use paxoskv_core::Transport;
use paxoskv_core::transport::CloseReason;
use paxoskv_transport_libp2p::Event;
use paxoskv_transport_libp2p::libp2p::identity;

use crate::application::{Options, member};
use crate::help::{Node, assert_says, quick};

#[tokio::test]
async fn members_link_on_the_applications_connection_and_leave_it_open() {
    let ((mut one, mut at_one), (two, mut at_two)) = (member("secret").await, member("secret").await);
    let made = one.connect(&two.address).await;
    let (link, _) = (at_one.up().await, at_two.up().await);
    at_one.transport.send(link, b"hello".to_vec());
    assert_eq!(at_two.frame().await.1, b"hello");
    let is_linked = |event: &Event| matches!(*event, Event::Linked { peer, connection } if (peer, connection) == (two.peer, made));
    assert!(one.pings_on().await.iter().any(is_linked));

    at_one.transport.close(link, CloseReason::Leaving);
    drop(at_one);
    one.pings_on().await;
}

#[tokio::test]
async fn a_peer_without_the_protocol_is_asked_once() {
    let (mut one, mut at_one) = member("secret").await;
    let other = Options::default().start(identity::Keypair::generate_ed25519(), None).await;
    one.connect(&other.address).await;
    let events = one.pings_on().await;
    assert!(matches!(events[..], [Event::Unsupported { peer, .. }] if peer == other.peer), "{events:?}");
    at_one.nothing_for(Duration::from_millis(100)).await;
}

#[tokio::test]
async fn a_peer_with_another_secret_keeps_its_connection_but_gets_no_link() {
    let ((mut one, mut at_one), (two, _at_two)) = (member("secret").await, member("another").await);
    one.connect(&two.address).await;
    let events = one.pings_on().await;
    assert!(!events.is_empty() && events.iter().all(|event| matches!(event, Event::Released { .. })));
    at_one.nothing_for(Duration::from_millis(100)).await;
}

#[tokio::test]
async fn a_link_moves_to_another_connection_and_ends_with_the_last() {
    let ((mut one, mut at_one), (two, _at_two)) = (member("secret").await, member("secret").await);
    let first = one.connect(&two.address).await;
    let link = at_one.up().await;
    let second = one.connect(&two.address).await;
    one.tell(move |swarm| assert!(swarm.close_connection(first)));
    at_one.down(link).await;
    let link = at_one.up().await;
    one.tell(move |swarm| assert!(swarm.close_connection(second)));
    at_one.down(link).await;
}

#[tokio::test]
async fn a_node_with_its_own_swarm_links_to_an_application() {
    let ((one, mut at_one), mut node) = (member("secret").await, Node::dialing(quick()).await);
    node.transport.dial(&[one.address.to_string()]);
    let (link, _) = (node.up().await, at_one.up().await);
    node.transport.send(link, b"hello".to_vec());
    assert_eq!(at_one.frame().await.1, b"hello");

    let (_other, mut at_other) = member("another").await;
    at_other.transport.dial(&[one.address.to_string()]);
    assert_says(&at_other.refusal().await.1, "wrong secret");
}
