//! The network and the disk of an instance with [`peers`](NativeBuilder::peers). The core makes its decisions.
//!
//! | Module | Contents |
//! |---|---|
//! | `peers` | The list of peers |
//! | `binding` | Resolving the peers, and finding an address of its own |
//! | `network` | Requests to other instances |
//! | `home` | Where its record and its store are kept |
//! | `directory` | Choosing a data directory |
//! | `front` | The server that its nodes share |
//! | `swarm`, `switch` | Listening and asking over libp2p, and the transport that its nodes share |
//! | `recovery` | Recovering a cluster that has lost its quorum |

mod binding;
#[cfg(feature = "disk")]
mod directory;
mod front;
mod home;
mod network;
mod peers;
mod recovery;
#[cfg(feature = "libp2p")]
mod swarm;

use std::net::SocketAddr;
use std::sync::Arc;

use paxoskv_core::instance::{self, Plan, Record, State};
use paxoskv_core::{Cluster, Error, Seat, Settings, storage};
use paxoskv_links::Secret;
use paxoskv_transport_ws::peers::split;
use paxoskv_transport_ws::{Server, Tls, WsTransport};
use tokio::net::TcpListener;
use tracing::Instrument;

use super::addresses::{bind, default_to_tls, listen};
use super::attempt::Attempt;
use super::running::{Place, entropy};
use super::start::CLUSTER_SIZE;
use super::{Keep, Listen, NativeBuilder, NativeNode, StartError, native};
use crate::timer::TokioTimer;
use front::Front;
use home::Home;
use network::Network;
use peers::List;
pub use recovery::Recovery;

impl NativeBuilder {
    pub(super) async fn start_instance(mut self, attempt: &Attempt) -> Result<NativeNode, StartError> {
        let peers = self.check_peers()?;
        let plan = self.plan(&peers)?;
        let mut tls = self.load_tls().await?;
        if let Some(name) = peers.hosts.name() {
            tls = tls.with_shared_name(&name.host);
        }
        let names = peers.hosts.listed().iter().filter(|peer| !peer.is_ip()).map(|peer| peer.host.clone());
        self.links.allow_hosts.extend(names);
        #[cfg(feature = "libp2p")]
        if peers.is_libp2p() {
            self = self.libp2p_only();
        }
        let listener = match std::mem::replace(&mut self.listen, Listen::Default) {
            Listen::Listener(listener) => Some(listener),
            Listen::Address(address) => Some(bind(&address, self.secret.is_some()).await?),
            _ => None,
        };
        let home = Home::new(&self)?;
        let routes = std::mem::take(&mut self.routes);
        let client =
            NativeBuilder { default_timeout: self.default_timeout, ..self.node_of_instance(None, &tls) };
        let client = client.routes(routes).start_parts().await?.0;
        let unclaimed = attempt.guard(&client);
        let mut links = self.links.clone();
        links.max_relays = 0;
        let has_probes = cfg_select! { feature = "_http" => self.http, _ => false };
        let (transport, reports) = WsTransport::with_tls(links, tls.clone())?;
        let network =
            Network { peers: Some(peers.clone()), fetcher: transport.fetcher(), secret: self.secret.clone() };
        let front = Front::new(&client, transport, reports, has_probes);
        let server = self.budget().server(tls.clone());
        let mut host = Host {
            options: self,
            peers,
            tls,
            server,
            front,
            home,
            address: None,
            record: None,
            #[cfg(feature = "libp2p")]
            swarm: None,
        };
        host.record = host.try_open(listener).await?;
        let (place, front) = (host.place(), Arc::clone(&host.front));
        let (responder, timer) = (front.responder.clone(), TokioTimer::new());
        let run = instance::run(host, network, responder, client.clone(), timer, plan, entropy()?)
            .in_current_span();
        unclaimed.disarm();
        Ok(client.of_instance(place, front.state(), front.responder.clone(), run, async move {
            front.close().await
        }))
    }

    /// Also completes the settings.
    fn plan(&mut self, peers: &List) -> Result<Plan, Error> {
        if !self.has_settings {
            self.settings = Settings::for_peers();
        }
        warn_of_default_times(&self.settings);
        self.settings.auto_replace = self.settings.auto_replace.or(Settings::for_peers().auto_replace);
        let wanted_size = self.cluster_size.unwrap_or(CLUSTER_SIZE);
        if Seat::new(wanted_size).is_none() {
            return Err(Error::invalid(format!("a cluster has 1 to {} seats", Seat::MAX)));
        }
        Ok(Plan {
            size: peers.hosts.size(wanted_size),
            wanted_size,
            replace_after: self.settings.auto_replace.unwrap_or_default(),
            is_elastic: self.is_elastic,
            may_create: !self.no_bootstrap,
            has_weak_secret: self.secret.as_ref().is_some_and(Secret::is_weak),
            peers: peers.configured(),
        })
    }

    /// Refuses the options that an instance decides itself.
    fn check_peers(&self) -> Result<List, Error> {
        let conflicts = [
            ("seat", self.seat.is_some() || self.stands_in.is_some()),
            ("spare", self.spare),
            ("join", self.join.is_some()),
            ("any_cluster", self.cluster.is_none()),
            ("memory_in", matches!(self.keep, Keep::Memory(_))),
        ];
        if let Some((option, _)) = conflicts.iter().find(|(_, is_set)| *is_set) {
            return Err(Error::invalid(format!(
                "`peers` cannot be used with `{option}`: remove one of them"
            )));
        }
        let mut peers = split(self.peers.as_deref().unwrap_or_default());
        if self.certificate.is_some() || self.ca_file.is_some() {
            peers.iter_mut().for_each(default_to_tls);
        }
        let peers = List::parse(&peers).map_err(|why| Error::invalid(format!("peers: {why}")))?;
        #[cfg(feature = "libp2p")]
        if self.libp2p.wanted && !peers.is_libp2p() {
            return Err(Error::invalid(
                "`peers` cannot be used with `libp2p` unless they are multiaddrs, such as /ip4/10.0.0.1/tcp/7411",
            ));
        }
        Ok(peers)
    }

    /// A builder for one of the instance's two nodes. Only the one with the store may have an `address`.
    fn node_of_instance(&self, address: Option<SocketAddr>, tls: &Tls) -> Self {
        Self {
            listen: Listen::Shared(address, tls.clone()),
            secret: self.secret.clone(),
            max_open_files: self.max_open_files,
            links: self.links.clone(),
            settings: self.settings.clone(),
            by_ws: self.by_ws,
            is_in_instance: true,
            #[cfg(feature = "libp2p")]
            libp2p: self.libp2p.without_options(),
            #[cfg(feature = "_http")]
            http: self.http,
            ..native(self.cluster.clone().unwrap_or_default()).join_nobody()
        }
    }
}

/// `..Settings::default()` replaces the longer times of `peers` unnoticed.
fn warn_of_default_times(settings: &Settings) {
    let times = |settings: &Settings| (settings.session_grace, settings.suspend_after);
    if times(settings) == times(&Settings::default()) {
        tracing::warn!(
            "these settings have the session times of `Settings::default()`, so the grace is {:?} instead of {:?}, and \
             a short pause can end a lock: with `peers`, start from `Settings::for_peers()`",
            settings.session_grace,
            Settings::for_peers().session_grace,
        );
    }
}

impl instance::Node for NativeNode {
    fn cluster(&self) -> &Cluster {
        self.cluster()
    }

    fn dial(&self, addresses: &[String]) {
        self.dialler.send(addresses.to_vec()).ok();
    }

    async fn ended(&self) -> Error {
        tokio::select! {
            biased;
            refusal = self.cluster().refused() => refusal,
            result = self.ended() => result.err().unwrap_or(Error::Closed),
        }
    }

    async fn stop(&self) {
        self.leave().await;
    }
}

struct Host {
    options: NativeBuilder,
    peers: List,
    tls: Tls,
    server: Server,
    front: Arc<Front>,
    home: Home,
    address: Option<SocketAddr>,
    /// The record that `start` has found, until the core takes it.
    record: Option<Record>,
    #[cfg(feature = "libp2p")]
    swarm: Option<swarm::Swarm>,
}

impl Host {
    fn serve(&mut self, listener: TcpListener) {
        self.address = listener.local_addr().ok();
        self.front.serve(self.server.clone(), listener);
    }

    /// Listens on a listed address, unless it was given one, and opens a directory. Returns `None` without an address.
    async fn try_open(&mut self, given: Option<TcpListener>) -> Result<Option<Record>, StartError> {
        #[cfg(feature = "libp2p")]
        if self.peers.is_libp2p() {
            let record = self.try_open_swarm().await?;
            given.into_iter().for_each(|listener| self.serve(listener));
            return Ok(record);
        }
        let listener = match given {
            Some(listener) => Some(listener),
            None => binding::bind_listed(&self.peers, self.options.secret.is_some(), listen).await?,
        };
        let Some(listener) = listener else { return Ok(None) };
        let record = self.home.open(&self.options).await?;
        self.serve(listener);
        Ok(Some(record))
    }

    fn place(&self) -> Place {
        let scheme = if self.tls.has_certificate() { "wss://" } else { "" };
        let join_addresses = self.address.iter().map(|address| format!("{scheme}{address}")).collect();
        let multiaddrs = cfg_select! {
            feature = "libp2p" => self.swarm.iter().flat_map(|swarm| swarm.multiaddrs.clone()).collect(),
            _ => Vec::new(),
        };
        Place { address: self.address, join_addresses, multiaddrs, folder: self.home.path() }
    }
}

/// The error of an instance that is already running.
fn failure(error: StartError) -> Error {
    match error {
        StartError::Cluster(error) => error,
        StartError::Storage(error) => Error::Storage { why: error.to_string() },
        other => Error::invalid(other.to_string()),
    }
}

impl instance::Host for Host {
    type Node = NativeNode;

    async fn open(&mut self) -> Result<Option<Record>, Error> {
        match self.record.take() {
            Some(record) => Ok(Some(record)),
            None => self.try_open(None).await.map_err(failure),
        }
    }

    async fn save(&mut self, record: &Record) -> Result<(), Error> {
        self.home.save(record).await.map_err(failure)
    }

    async fn discard_store(&mut self) -> Result<(), Error> {
        self.home.discard_store().await.map_err(failure)
    }

    async fn start(&mut self, seat: Seat, size: Option<u8>) -> Result<NativeNode, Error> {
        let builder = self.options.node_of_instance(self.address, &self.tls).seat(seat.get());
        let builder = NativeBuilder {
            keep: self.home.keep(),
            quota: self.options.quota,
            #[cfg(feature = "libp2p")]
            libp2p: builder.libp2p.sharing(self.swarm.as_ref().map(|swarm| swarm.handle.for_node())),
            cluster_size: size,
            no_bootstrap: size.is_none(),
            ..builder
        };
        let (node, _) = builder.start_parts().await.map_err(failure)?;
        self.front.route_to(&node);
        Ok(node)
    }

    async fn read_store(&mut self) -> Result<Vec<storage::Record>, Error> {
        self.home.read_store().await.map_err(failure)
    }

    async fn replace_store(&mut self, records: Vec<storage::Record>) -> Result<(), Error> {
        self.home.replace_store(records).await.map_err(failure)
    }

    fn show(&self, state: &State) {
        self.front.show(state);
    }

    fn warn(&self, text: &str) {
        tracing::warn!("{}", paxoskv_core::codec::Escaped(text));
    }
}
