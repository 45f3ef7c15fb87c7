//! An application's swarm with ping, identify and a relay client, for tests of the behaviour.

use std::time::Duration;

use futures::StreamExt;
use libp2p::identity::Keypair;
use libp2p::swarm::behaviour::toggle::Toggle;
use libp2p::swarm::{ConnectionId, NetworkBehaviour, SwarmEvent};
use libp2p::{Multiaddr, PeerId, Swarm, identify, noise, ping, relay, tcp, yamux};
use paxoskv_links::LinkSettings;
use paxoskv_links::testing::{Observed, quick_retries};
use paxoskv_transport_libp2p::{Behaviour, BehaviourConfig, Event, Libp2pTransport};
use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::help::{PATIENCE, TCP, secret};

#[derive(NetworkBehaviour)]
pub struct All {
    ping: Toggle<ping::Behaviour>,
    identify: Toggle<identify::Behaviour>,
    client: relay::client::Behaviour,
    server: Toggle<relay::Behaviour>,
    pub paxoskv: Toggle<Behaviour>,
}

type Command = Box<dyn FnOnce(&mut Swarm<All>) + Send>;

/// An application, whose swarm runs in a task.
pub struct Application {
    pub peer: PeerId,
    pub address: Multiaddr,
    commands: mpsc::UnboundedSender<Command>,
    events: mpsc::UnboundedReceiver<SwarmEvent<AllEvent>>,
}

pub struct Options {
    pub secret: &'static str,
    pub link: LinkSettings,
    pub idle_timeout: Duration,
    /// Omits ping and identify, whose streams keep a new connection alive and use up a circuit.
    pub is_quiet: bool,
    /// Makes the swarm a relay.
    pub relay: Option<relay::Config>,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            secret: "secret",
            link: quick_retries(),
            idle_timeout: 10 * PATIENCE,
            is_quiet: false,
            relay: None,
        }
    }
}

impl Options {
    pub fn behaviour(&self, peer: PeerId) -> (Behaviour, Observed<Libp2pTransport>) {
        let mut config = BehaviourConfig::new("test", secret(self.secret).unwrap());
        config.link = self.link.clone();
        let (behaviour, transport) = Behaviour::new(peer, config).unwrap();
        (behaviour, Observed { transport })
    }

    pub async fn member(self) -> (Application, Observed<Libp2pTransport>) {
        let key = Keypair::generate_ed25519();
        let (behaviour, transport) = self.behaviour(key.public().to_peer_id());
        (self.start(key, Some(behaviour)).await, transport)
    }

    pub async fn start(self, key: Keypair, paxoskv: Option<Behaviour>) -> Application {
        let peer = key.public().to_peer_id();
        let ping = ping::Behaviour::new(ping::Config::new().with_interval(Duration::from_millis(50)));
        let identify = identify::Behaviour::new(identify::Config::new("/test/1".into(), key.public()));
        let (ping, identify) = (!self.is_quiet).then_some((ping, identify)).unzip();
        let (ping, identify) = (ping.into(), identify.into());
        let (server, paxoskv) =
            (self.relay.map(|config| relay::Behaviour::new(peer, config)).into(), paxoskv.into());
        let builder = libp2p::SwarmBuilder::with_existing_identity(key).with_tokio();
        let builder = builder.with_tcp(tcp::Config::default(), noise::Config::new, yamux::Config::default);
        let builder = builder.unwrap().with_relay_client(noise::Config::new, yamux::Config::default).unwrap();
        let builder =
            builder.with_behaviour(|_, client| All { ping, identify, client, server, paxoskv }).unwrap();
        let mut swarm = builder
            .with_swarm_config(|config| config.with_idle_connection_timeout(self.idle_timeout))
            .build();
        swarm.listen_on(TCP.parse().unwrap()).unwrap();
        let Some(SwarmEvent::NewListenAddr { address, .. }) = swarm.next().await else {
            panic!("no address")
        };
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
        Application { peer, address, commands, events }
    }
}

pub async fn member(secret: &'static str) -> (Application, Observed<Libp2pTransport>) {
    Options { secret, ..Options::default() }.member().await
}

impl Application {
    pub fn tell(&self, command: impl FnOnce(&mut Swarm<All>) + Send + 'static) {
        self.commands.send(Box::new(command)).unwrap();
    }

    pub async fn until<T>(&mut self, mut wanted: impl FnMut(SwarmEvent<AllEvent>) -> Option<T>) -> T {
        let found = async {
            loop {
                if let Some(found) = wanted(self.events.recv().await.unwrap()) {
                    return found;
                }
            }
        };
        timeout(PATIENCE, found).await.expect("timed out waiting for an event of the swarm")
    }

    pub async fn connect(&mut self, address: &Multiaddr) -> ConnectionId {
        let address = address.clone();
        self.tell(|swarm| swarm.dial(address).unwrap());
        self.until(|event| match event {
            SwarmEvent::ConnectionEstablished { connection_id, .. } => Some(connection_id),
            _ => None,
        })
        .await
    }

    /// Waits for twenty pings, and returns the behaviour's events until then. Panics on a dial or a closed connection.
    pub async fn pings_on(&mut self) -> Vec<Event> {
        let (mut pings, mut events) = (0, Vec::new());
        self.until(|event| {
            match event {
                SwarmEvent::Behaviour(AllEvent::Ping(ping)) => pings += u32::from(ping.result.is_ok()),
                SwarmEvent::Behaviour(AllEvent::Paxoskv(event)) => events.push(event),
                SwarmEvent::ConnectionClosed { .. } | SwarmEvent::Dialing { .. } => panic!("{event:?}"),
                _ => {}
            }
            (pings == 20).then_some(())
        })
        .await;
        events
    }
}
