//! The seats' peer IDs and addresses, and which connections stay.

use std::time::Duration;

use libp2p::swarm::SwarmEvent;
use libp2p::{Multiaddr, PeerId};
use paxoskv::libp2p::Event;
use paxoskv::memory::MemoryStorage;
use tokio::time::sleep;

use crate::peer::{ANY_PORT, BothEvent, Peer, eventually, observer, seat};

/// Waits until `holder` is seated in seat 1, and returns the peers that were unseated from it before.
async fn until_seated(at: &mut Peer, holder: PeerId) -> Vec<PeerId> {
    let mut unseated = Vec::new();
    let is_seated = |event| match event {
        SwarmEvent::Behaviour(BothEvent::Paxoskv(Event::Seated { seat, peer })) => {
            (seat.get(), peer) == (1, holder)
        }
        SwarmEvent::Behaviour(BothEvent::Paxoskv(Event::Unseated { seat, peer })) if seat.get() == 1 => {
            unseated.push(peer);
            false
        }
        _ => false,
    };
    at.until("the holder of seat 1", is_seated).await;
    unseated
}

#[tokio::test]
async fn a_seat_rejoins_with_a_new_peer_id_and_the_old_one_is_forgotten() {
    let store = MemoryStorage::new();
    let first = Peer::start(seat(1, 2).memory_in(store.clone()), ANY_PORT, &[]).await;
    let mut others = [
        Peer::start(seat(2, 2), ANY_PORT, &[&first]).await,
        Peer::start(observer(), ANY_PORT, &[&first]).await,
    ];
    let (old, address) = (first.id, first.address.to_string());
    for other in &mut others {
        other.put("before").await;
        assert_eq!(until_seated(other, old).await, []);
    }

    first.stop().await;
    let first = Peer::start(seat(1, 2).memory_in(store), &address, &[]).await;
    first.put("after").await;
    for other in &mut others {
        assert_eq!(until_seated(other, first.id).await, [old]);
        while other.events.try_recv().is_ok() {}
    }
    // Longer than the longest backoff.
    sleep(Duration::from_secs(4)).await;
    for other in &mut others {
        assert!(!other.node.known_addresses().concat().contains(&old.to_string()));
        while let Ok(event) = other.events.try_recv() {
            assert!(
                !matches!(event, SwarmEvent::Dialing { peer_id, .. } if peer_id == Some(old)),
                "{event:?}"
            );
        }
    }
}

#[tokio::test]
async fn an_expired_address_is_withdrawn() {
    let first = Peer::start(seat(1, 1), ANY_PORT, &[]).await;
    let other = Peer::start(observer(), ANY_PORT, &[&first]).await;
    first.put("ready").await;
    let store = first.node.cluster().status().await.unwrap().seats[0].store.unwrap();
    let announced = async || other.node.cluster().addresses(store).await;
    let external: Multiaddr = "/ip4/127.0.0.1/tcp/1".parse().unwrap();
    let expired = external.clone();

    first.tell(|swarm| swarm.add_external_address(external));
    eventually("both addresses", async || announced().await.len() == 2).await;
    first.tell(move |swarm| swarm.remove_external_address(&expired));
    let listening = [format!("{}/p2p/{}", first.address, first.id)];
    eventually("the withdrawal", async || announced().await == listening).await;
}

#[tokio::test]
async fn dials_an_address_that_only_kademlia_has() {
    let first = Peer::start(seat(1, 1), ANY_PORT, &[]).await;
    let mut other =
        Peer::start(observer().join(format!("/ip4/127.0.0.1/tcp/1/p2p/{}", first.id)), ANY_PORT, &[]).await;
    let (id, address) = (first.id, first.address.clone());
    other.tell(move |swarm| {
        swarm.behaviour_mut().kad.add_address(&id, address);
        // Kademlia's own dials must not give the connection.
        swarm.behaviour_mut().kad.bootstrap().unwrap();
        swarm.behaviour_mut().kad.iter_queries_mut().for_each(|mut query| query.finish());
    });
    until_seated(&mut other, id).await;
}

#[tokio::test]
async fn observers_let_their_connection_become_idle() {
    let first = Peer::start(seat(1, 1), ANY_PORT, &[]).await;
    let one = Peer::start(observer(), ANY_PORT, &[&first]).await;
    let mut two = Peer::start(observer(), ANY_PORT, &[&one]).await;
    let closed = |event| match event {
        SwarmEvent::ConnectionClosed { peer_id, .. } => {
            assert_eq!(peer_id, one.id);
            true
        }
        _ => false,
    };
    two.until("the end of the connection", closed).await;
    two.put("it has learned the seat's address").await;
}
