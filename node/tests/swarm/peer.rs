//! An application with Kademlia, whose swarm runs in a task.

use std::time::Duration;

use futures::StreamExt;
use libp2p::identity::Keypair;
use libp2p::kad::store::MemoryStore;
use libp2p::swarm::{NetworkBehaviour, SwarmEvent};
use libp2p::{Multiaddr, PeerId, Swarm, SwarmBuilder, kad, noise, tcp, yamux};
use paxoskv::{NativeBuilder, NativeNode, Secret};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

/// Turns a hang into a failure.
pub(crate) const LIMIT: Duration = Duration::from_secs(60);

pub(crate) const ANY_PORT: &str = "/ip4/127.0.0.1/tcp/0";

const IDLE_TIMEOUT: Duration = Duration::from_millis(500);

#[derive(NetworkBehaviour)]
pub(crate) struct Both {
    pub(crate) kad: kad::Behaviour<MemoryStore>,
    pub(crate) paxoskv: paxoskv::libp2p::Behaviour,
}

type Command = Box<dyn FnOnce(&mut Swarm<Both>) + Send>;

/// Dropping it drops the swarm.
pub(crate) struct Peer {
    pub(crate) node: NativeNode,
    pub(crate) id: PeerId,
    pub(crate) address: Multiaddr,
    commands: mpsc::UnboundedSender<Command>,
    pub(crate) events: mpsc::UnboundedReceiver<SwarmEvent<BothEvent>>,
}

pub(crate) fn observer() -> NativeBuilder {
    paxoskv::native("swarm").secret(Secret::new(b"the secret of this test").unwrap())
}

pub(crate) fn seat(seat: u8, size: u8) -> NativeBuilder {
    observer().cluster_size(size).seat(seat).memory()
}

pub(crate) async fn eventually(what: &str, is_true: impl AsyncFn() -> bool) {
    let polling = async {
        while !is_true().await {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(LIMIT, polling).await.unwrap_or_else(|_| panic!("timed out waiting for {what}"));
}

impl Peer {
    /// Starts with a new key, and dials `others` once.
    pub(crate) async fn start(builder: NativeBuilder, listen: &str, others: &[&Peer]) -> Self {
        let key = Keypair::generate_ed25519();
        let id = key.public().to_peer_id();
        let (node, paxoskv) = builder.start_in_swarm(id).await.unwrap();
        let mut config = kad::Config::new(kad::PROTOCOL_NAME);
        config.set_kbucket_inserts(kad::BucketInserts::Manual).set_periodic_bootstrap_interval(None);
        let kad = kad::Behaviour::with_config(id, MemoryStore::new(id), config);
        let builder = SwarmBuilder::with_existing_identity(key).with_tokio();
        let builder = builder.with_tcp(tcp::Config::default(), noise::Config::new, yamux::Config::default);
        let builder = builder.unwrap().with_behaviour(|_| Both { kad, paxoskv }).unwrap();
        let mut swarm =
            builder.with_swarm_config(|config| config.with_idle_connection_timeout(IDLE_TIMEOUT)).build();
        swarm.listen_on(listen.parse().unwrap()).unwrap();
        let address = loop {
            if let SwarmEvent::NewListenAddr { address, .. } = swarm.select_next_some().await {
                break address;
            }
        };
        others.iter().for_each(|other| swarm.dial(other.address.clone()).unwrap());
        let ((commands, mut given), (report, events)) =
            (mpsc::unbounded_channel::<Command>(), mpsc::unbounded_channel());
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
        Self { node, id, address, commands, events }
    }

    pub(crate) fn tell(&self, command: impl FnOnce(&mut Swarm<Both>) + Send + 'static) {
        self.commands.send(Box::new(command)).unwrap();
    }

    pub(crate) async fn until(
        &mut self,
        what: &str,
        mut is_wanted: impl FnMut(SwarmEvent<BothEvent>) -> bool,
    ) {
        let waiting = async { while !is_wanted(self.events.recv().await.unwrap()) {} };
        timeout(LIMIT, waiting).await.unwrap_or_else(|_| panic!("timed out waiting for {what}"));
    }

    pub(crate) async fn put(&self, key: &str) {
        self.node.cluster().put(key, &true).timeout(LIMIT).await.unwrap();
    }

    /// Leaves, and waits until the swarm is gone.
    pub(crate) async fn stop(self) {
        let Self { node, commands, mut events, .. } = self;
        node.leave().await;
        drop(commands);
        while events.recv().await.is_some() {}
    }
}
