//! Three servers with a leader: what etcd and ZooKeeper have in common.

use std::marker::PhantomData;
use std::sync::Arc;

use anyhow::{Result, bail};

use super::startup::until_up;
use crate::load::{Client, Keys, Op};
use crate::servers::{Process, Site, free_ports};
use crate::systems::{Name, Served};

/// How to start the servers.
pub(crate) struct Layout {
    /// The name of the data directory.
    pub(crate) directory: String,
    /// The port on which each server replicates.
    pub(crate) peer_ports: Vec<u16>,
    /// Whether to detect a silent leader after 1 s. That is etcd's default, whereas ZooKeeper's sample waits 10 s.
    pub(crate) quick_election: bool,
    /// Whether etcd's clients and peers use TLS.
    pub(crate) tls: bool,
}

impl Layout {
    pub(crate) fn new() -> Result<Self> {
        let peer_ports = free_ports(3)?;
        Ok(Self {
            directory: format!("ensemble-{}", peer_ports[0]),
            peer_ports,
            quick_election: false,
            tls: false,
        })
    }
}

/// The client of a system with a leader.
pub(crate) trait LeaderBased: Client {
    /// The system's name with clients spread over all servers, and with all at the leader.
    const SPREAD: Name;
    const AT_LEADER: Name;

    /// Starts three servers, and returns them with their client addresses.
    fn launch(site: &Site, layout: &Layout) -> Result<(Vec<Process>, Vec<String>)>;

    /// Connects to one server, once it answers.
    async fn connect_to(servers: &[Process], address: &str) -> Result<Self>;

    async fn is_leader(address: &str) -> Result<bool>;
}

/// Running servers.
pub(crate) struct Ensemble<C> {
    pub(crate) servers: Arc<Vec<Process>>,
    pub(crate) addresses: Vec<String>,
    keys: Arc<Keys>,
    client: PhantomData<C>,
}

impl<C: LeaderBased> Ensemble<C> {
    pub(crate) fn start(site: &Site, layout: &Layout) -> Result<Self> {
        let (servers, addresses) = C::launch(site, layout)?;
        Ok(Self { servers: Arc::new(servers), addresses, keys: Arc::default(), client: PhantomData })
    }

    /// Waits until all servers answer and exactly one leads. Returns their indices, the leader first.
    pub(crate) async fn roles(&self) -> Result<[usize; 3]> {
        let find = async || {
            let mut leaders = Vec::new();
            for (n, address) in self.addresses.iter().enumerate() {
                leaders.extend(C::is_leader(address).await?.then_some(n));
            }
            let [leader] = leaders[..] else { bail!("there are {} leaders", leaders.len()) };
            Ok([0, 1, 2].map(|n| (leader + n) % 3))
        };
        until_up(&self.servers, find).await
    }

    /// A system with one connection to each of these servers.
    pub(crate) async fn system(&self, name: Name, at: &[usize]) -> Result<Served<C>> {
        let mut clients = Vec::new();
        for server in at {
            clients.push(C::connect_to(&self.servers, &self.addresses[*server]).await?);
        }
        Ok(Served { keys: self.keys.clone(), ..Served::new(name, self.servers.clone(), clients, Op::ALL) })
    }
}
