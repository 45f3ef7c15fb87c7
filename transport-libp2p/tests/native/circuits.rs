//! Links between applications through rust-libp2p's relay, which limits their circuits.

use libp2p::identity::Keypair;
use libp2p::multiaddr::Protocol;
use libp2p::relay;
use libp2p::swarm::SwarmEvent;
use paxoskv_core::Transport;
use paxoskv_core::transport::{CloseReason, Event, LinkId};
use paxoskv_links::testing::Observed;
use paxoskv_transport_libp2p::Libp2pTransport;

use crate::application::{AllEvent, Application, Options};
use crate::help::assert_says;

/// Two linked members. The first has dialled.
struct Relayed {
    relay: Application,
    applications: [Application; 2],
    ends: [(Observed<Libp2pTransport>, LinkId); 2],
}

/// The members get no events from their relay client, so they assume the default limits. Rate limiting is off.
async fn relayed(max_circuit_bytes: u64) -> Relayed {
    let config =
        relay::Config { max_circuit_bytes, circuit_src_rate_limiters: Vec::new(), ..Default::default() };
    let relay = Options { relay: Some(config), ..Options::default() };
    let relay = relay.start(Keypair::generate_ed25519(), None).await;
    let address = relay.address.clone();
    relay.tell(|swarm| swarm.add_external_address(address));
    let member = || Options { is_quiet: true, ..Options::default() }.member();
    let ((one, mut at_one), (mut two, mut at_two)) = (member().await, member().await);
    let circuit = relay.address.clone().with(Protocol::P2p(relay.peer)).with(Protocol::P2pCircuit);
    two.tell(|swarm| _ = swarm.listen_on(circuit).unwrap());
    let address = two.until(|event| match event {
        SwarmEvent::NewListenAddr { address, .. } => Some(address),
        _ => None,
    });
    at_one.transport.dial(&[address.await.to_string()]);
    let (first, second) = (at_one.up().await, at_two.up().await);
    Relayed { relay, applications: [one, two], ends: [(at_one, first), (at_two, second)] }
}

impl Relayed {
    /// Sends a frame that spans several circuits, in both directions at once.
    async fn exchange(&mut self) {
        let frame: Vec<u8> = (0..100_000_u32).flat_map(u32::to_be_bytes).collect();
        self.ends.iter_mut().for_each(|(end, link)| end.transport.send(*link, frame.clone()));
        for (end, _) in &mut self.ends {
            match end.event().await {
                Event::Frame { bytes, .. } => assert!(bytes == frame, "the frame is corrupt"),
                other => panic!("{other:?}"),
            }
        }
    }
}

#[tokio::test]
async fn closes_every_circuit_that_it_has_used() {
    let mut relayed = relayed(128 << 10).await;
    relayed.exchange().await;
    let [(at_one, first), (at_two, second)] = &mut relayed.ends;
    at_one.transport.close(*first, CloseReason::Leaving);
    assert_says(&at_two.down(*second).await, "closed by the other side");

    let (mut accepted, mut closed) = (0, 0);
    let all_closed = relayed.relay.until(|event| {
        match event {
            SwarmEvent::Behaviour(AllEvent::Server(relay::Event::CircuitReqAccepted { .. })) => accepted += 1,
            SwarmEvent::Behaviour(AllEvent::Server(relay::Event::CircuitClosed { .. })) => closed += 1,
            _ => {}
        }
        (accepted > 1 && closed == accepted).then_some(())
    });
    all_closed.await;
}

/// A relay's limits alone would need no new circuit within the test's patience.
#[tokio::test]
async fn an_idle_link_soon_gets_a_second_circuit_to_punch_a_hole() {
    let mut relayed = relayed(128 << 10).await;
    for _ in 0..2 {
        let accepted = relayed.relay.until(|event| match event {
            SwarmEvent::Behaviour(AllEvent::Server(relay::Event::CircuitReqAccepted { .. })) => Some(()),
            _ => None,
        });
        accepted.await;
    }
    relayed.exchange().await;
}

/// To the behaviour, that is the same as other protocols using two thirds of each circuit.
#[tokio::test]
async fn a_link_survives_circuits_that_end_early() {
    relayed(40 << 10).await.exchange().await;
}

#[tokio::test]
async fn a_link_ends_when_its_peer_is_gone() {
    let Relayed { relay: _relay, applications: [_one, two], ends: [(mut at_one, link), _at_two] } =
        relayed(128 << 10).await;
    drop(two);
    at_one.down(link).await;
}
