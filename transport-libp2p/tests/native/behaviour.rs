//! The behaviour in an application's swarm, beside ping.

use std::time::Duration;

use futures::StreamExt;
use paxoskv_core::Transport;
use paxoskv_core::transport::CloseReason;
use paxoskv_links::testing::{Observed, quick_retries};
use paxoskv_transport_libp2p::libp2p::swarm::behaviour::toggle::Toggle;
use paxoskv_transport_libp2p::libp2p::swarm::{ConnectionId, NetworkBehaviour, SwarmEvent};
use paxoskv_transport_libp2p::libp2p::{self, Multiaddr, PeerId, Swarm, identity, noise, ping, tcp, yamux};
use paxoskv_transport_libp2p::{Behaviour, BehaviourConfig, Event, Libp2pTransport};
use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::help::{Node, PATIENCE, TCP, assert_says, quick, secret};

#[derive(NetworkBehaviour)]
#[behaviour(prelude = "libp2p::swarm::derive_prelude")]
struct Both {
    ping: ping::Behaviour,
    paxoskv: Toggle<Behaviour>,
}

type Command = Box<dyn FnOnce(&mut Swarm<Both>) + Send>;

/// An application, whose swarm runs in a task.
struct Application {
    peer: PeerId,
    address: Multiaddr,
    commands: mpsc::UnboundedSender<Command>,
    events: mpsc::UnboundedReceiver<SwarmEvent<BothEvent>>,
}

async fn member(text: &str) -> (Application, Observed<Libp2pTransport>) {
    let key = identity::Keypair::generate_ed25519();
    let mut config = BehaviourConfig::new("test", secret(text).unwrap());
    config.link = quick_retries();
    let (behaviour, transport) = Behaviour::new(key.public().to_peer_id(), config).unwrap();
    (Application::start(key, Some(behaviour)).await, Observed { transport })
}

impl Application {
    async fn start(key: identity::Keypair, paxoskv: Option<Behaviour>) -> Self {
        let ping = ping::Behaviour::new(ping::Config::new().with_interval(Duration::from_millis(50)));
        let builder = libp2p::SwarmBuilder::with_existing_identity(key).with_tokio();
        let builder = builder.with_tcp(tcp::Config::default(), noise::Config::new, yamux::Config::default);
        let builder = builder.unwrap().with_behaviour(|_| Both { ping, paxoskv: paxoskv.into() }).unwrap();
        let mut swarm =
            builder.with_swarm_config(|config| config.with_idle_connection_timeout(PATIENCE)).build();
        swarm.listen_on(TCP.parse().unwrap()).unwrap();
        let Some(SwarmEvent::NewListenAddr { address, .. }) = swarm.next().await else {
            panic!("no address")
        };
        let peer = *swarm.local_peer_id();
        let (commands, mut given) = mpsc::unbounded_channel::<Command>();
        let (report, events) = mpsc::unbounded_channel();
        tokio::spawn(async move {
            loop {
                tokio::select! {
                    event = swarm.select_next_some() => drop(report.send(event)),
                    command = given.recv() => match command {
                        Some(command) => command(&mut swarm),
                        None => return,
                    },
                }
            }
        });
        Self { peer, address, commands, events }
    }

    fn tell(&self, command: impl FnOnce(&mut Swarm<Both>) + Send + 'static) {
        self.commands.send(Box::new(command)).unwrap();
    }

    async fn until<T>(&mut self, mut wanted: impl FnMut(SwarmEvent<BothEvent>) -> Option<T>) -> T {
        loop {
            if let Some(found) = wanted(timeout(PATIENCE, self.events.recv()).await.unwrap().unwrap()) {
                return found;
            }
        }
    }

    async fn connect(&mut self, address: &Multiaddr) -> ConnectionId {
        let address = address.clone();
        self.tell(|swarm| swarm.dial(address).unwrap());
        self.until(|event| match event {
            SwarmEvent::ConnectionEstablished { connection_id, .. } => Some(connection_id),
            _ => None,
        })
        .await
    }

    /// Waits for twenty pings, and returns the behaviour's events until then. No connection may come or go.
    async fn pings_on(&mut self) -> Vec<Event> {
        let (mut pings, mut events) = (0, Vec::new());
        self.until(|event| {
            match event {
                SwarmEvent::Behaviour(BothEvent::Ping(ping)) => pings += u32::from(ping.result.is_ok()),
                SwarmEvent::Behaviour(BothEvent::Paxoskv(event)) => events.push(event),
                SwarmEvent::ConnectionClosed { .. } | SwarmEvent::Dialing { .. } => panic!("{event:?}"),
                _ => {}
            }
            (pings == 20).then_some(())
        })
        .await;
        events
    }
}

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
    let other = Application::start(identity::Keypair::generate_ed25519(), None).await;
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
