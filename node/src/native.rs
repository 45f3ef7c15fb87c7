//! The builder for native nodes.

#[cfg(feature = "disk")]
use std::path::PathBuf;
use std::time::Duration;

use axum::Router;
use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::{Cluster, Error, Seat, Settings};
use paxoskv_links::{LinkSettings, Secret};
use paxoskv_transport_ws::WsConfig;
use tokio::net::TcpListener;

#[cfg(feature = "libp2p")]
use crate::addresses::default_multiaddr;
use crate::addresses::{bind, default_address, loopback_seats};
#[cfg(feature = "disk")]
use crate::folder::data_folder;
use crate::running::{Kept, NativeNode, Parts};
use crate::start_error::StartError;

/// The default number of seats.
const CLUSTER_SIZE: u8 = 3;

/// The default `auto_replace` for a node with in-memory storage.
const REPLACE_IN_MEMORY: Duration = Duration::from_secs(10);

/// Returns a builder for a node of the named cluster.
///
/// By default the node runs on Tokio, stores its data on disk and connects over WebSocket. Three nodes on one machine
/// that take seats (voting members' slots) 1, 2 and 3 find each other without further configuration:
///
/// ```no_run
/// # async fn example() -> Result<(), Box<dyn std::error::Error>> {
/// let node = paxoskv::native("demo").seat(1).start().await?;
/// println!("listening on {:?}", node.address());
/// node.cluster().put("leader", "me").await?; // waits until two seats form a quorum
/// # Ok(()) }
/// ```
///
/// Without a [`seat`](NativeBuilder::seat), the node is an observer: it does not vote or store data, and forwards
/// requests to the seats.
pub fn native(cluster: impl Into<String>) -> NativeBuilder {
    NativeBuilder {
        cluster: Some(cluster.into()),
        cluster_size: None,
        spare: false,
        seat: None,
        stands_in: None,
        keep: Keep::Default,
        listen: Listen::Default,
        join: None,
        secret: None,
        links: WsConfig::default(),
        by_ws: true,
        #[cfg(feature = "libp2p")]
        libp2p: Libp2p::default(),
        settings: Settings::default(),
        routes: Router::new(),
        #[cfg(feature = "http")]
        http: false,
    }
}

enum Keep {
    Default,
    #[cfg(feature = "disk")]
    Folder(PathBuf),
    Memory(MemoryStorage),
}

enum Listen {
    Default,
    Address(String),
    Listener(TcpListener),
}

/// A builder for a [`NativeNode`], created by [`native`].
#[must_use = "a node does nothing until it is started"]
pub struct NativeBuilder {
    cluster: Option<String>,
    cluster_size: Option<u8>,
    spare: bool,
    seat: Option<u8>,
    stands_in: Option<u8>,
    keep: Keep,
    listen: Listen,
    join: Option<Vec<String>>,
    secret: Option<Secret>,
    links: WsConfig,
    /// Whether seats are linked over WebSocket.
    by_ws: bool,
    #[cfg(feature = "libp2p")]
    libp2p: Libp2p,
    settings: Settings,
    routes: Router,
    #[cfg(feature = "http")]
    http: bool,
}

/// The configuration of libp2p.
#[cfg(feature = "libp2p")]
#[derive(Default)]
struct Libp2p {
    wanted: bool,
    listen: Vec<String>,
}

impl NativeBuilder {
    /// Clears the cluster's name, so that an observer joins whichever cluster it finds.
    pub fn any_cluster(mut self) -> Self {
        self.cluster = None;
        self
    }

    /// Sets the number of seats at bootstrap. Defaults to 3.
    ///
    /// All seats must use the same size. An observer does not need to set it.
    pub fn cluster_size(mut self, size: u8) -> Self {
        self.cluster_size = Some(size);
        self
    }

    /// Makes the node a spare, which joins an existing cluster of any size and never takes part in a bootstrap.
    ///
    /// If its seat does not exist yet, the node copies the data while it waits for a [`Cluster::resize`].
    pub fn spare(mut self) -> Self {
        self.spare = true;
        self
    }

    /// Sets the node's seat, from 1 to the cluster's size. Without a seat, the node is an observer.
    pub fn seat(mut self, seat: u8) -> Self {
        self.seat = Some(seat);
        self
    }

    /// Makes a [spare](Self::spare) wait for `seat`, whose store is unreachable, instead of its own seat.
    ///
    /// The spare takes over the seat once a quorum has not seen that store for [`Settings::auto_replace`]. If the store
    /// returns first, the spare is [refused](Cluster::refused).
    pub fn stand_in(mut self, seat: u8) -> Self {
        self.stands_in = Some(seat);
        self
    }

    /// Sets the data directory, which no other seat may use. Defaults to [`data_folder`].
    #[cfg(feature = "disk")]
    pub fn data(mut self, folder: impl Into<PathBuf>) -> Self {
        self.keep = Keep::Folder(folder.into());
        self
    }

    /// Keeps the seat's data in memory, for experiments and tests.
    ///
    /// The store is lost when the node stops. The next node started in this seat replaces it after
    /// [`Settings::auto_replace`], which this option defaults to 10 s.
    pub fn memory(self) -> Self {
        self.memory_in(MemoryStorage::new())
    }

    /// Like [`memory`](Self::memory), but uses a store that outlives the node.
    ///
    /// A node started later with the same store resumes where this one stopped.
    pub fn memory_in(mut self, storage: MemoryStorage) -> Self {
        self.keep = Keep::Memory(storage);
        self
    }

    /// Sets the listen address, as `host:port`.
    ///
    /// Port 0 selects a free port, which [`NativeNode::address`] reports. By default, seat 1 listens on
    /// `127.0.0.1:7401`, seat 2 on port 7402 and so on, and an observer does not listen.
    pub fn listen(mut self, address: impl Into<String>) -> Self {
        self.listen = Listen::Address(address.into());
        self
    }

    /// Listens on an already bound socket.
    pub fn listener(mut self, listener: TcpListener) -> Self {
        self.listen = Listen::Listener(listener);
        self
    }

    /// Adds the address of a node to connect to. The other members' addresses are learned from that node.
    ///
    /// The address is `host:port`, a `ws://` or `wss://` URL or, with libp2p, a multiaddr such as
    /// `/ip4/10.0.0.1/tcp/7411`. If no address is added, the node tries the default ports on this machine.
    pub fn join(mut self, address: impl Into<String>) -> Self {
        self.join.get_or_insert_default().push(address.into());
        self
    }

    /// Stops the node from trying the default ports, where another cluster may be running.
    ///
    /// Unless an address is added with [`join`](Self::join), the node waits for its peers to connect to it.
    pub fn join_nobody(mut self) -> Self {
        self.join.get_or_insert_default();
        self
    }

    /// Sets the cluster secret. The node connects only to peers that have the same secret.
    ///
    /// A secret is required to listen on an address other than loopback.
    pub fn secret(mut self, secret: Secret) -> Self {
        self.links.secret = Some(secret.clone());
        self.secret = Some(secret);
        self
    }

    /// Enables libp2p (TCP, QUIC and WebSocket) in addition to the WebSocket transport.
    ///
    /// With libp2p, nodes discover each other on the local network, and nodes that cannot connect directly are relayed
    /// by others. A cluster may mix nodes with and without libp2p.
    #[cfg(feature = "libp2p")]
    pub fn libp2p(mut self) -> Self {
        self.libp2p.wanted = true;
        self
    }

    /// Adds a libp2p listen address. Implies [`libp2p`](Self::libp2p).
    ///
    /// By default, a seat listens on `/ip4/0.0.0.0/tcp/0` if it has a secret and on a loopback port otherwise, and an
    /// observer does not listen.
    #[cfg(feature = "libp2p")]
    pub fn libp2p_listen(mut self, multiaddr: impl Into<String>) -> Self {
        self.libp2p.listen.push(multiaddr.into());
        self.libp2p()
    }

    /// Connects to other seats only over [`libp2p`](Self::libp2p).
    ///
    /// Observers can still connect to the node's listen address over WebSocket.
    #[cfg(feature = "libp2p")]
    pub fn libp2p_only(mut self) -> Self {
        self.by_ws = false;
        self.libp2p()
    }

    /// Allows web pages from an origin, such as `https://example.org`, to connect. Call it once for each origin.
    pub fn allow_origin(mut self, origin: impl Into<String>) -> Self {
        self.links.allow_origins.push(origin.into());
        self
    }

    /// Accepts requests addressed to a host name, such as `example.org`. Call it once for each name.
    ///
    /// IP addresses and `localhost` are always accepted.
    pub fn allow_host(mut self, name: impl Into<String>) -> Self {
        self.links.allow_hosts.push(name.into());
        self
    }

    /// Sets the node's limits and timeouts.
    pub fn settings(mut self, settings: Settings) -> Self {
        self.settings = settings;
        self
    }

    /// Serves the HTTP API on the node's listen address (see `docs/reference/http.md`).
    ///
    /// If the cluster has a secret, requests need a [pass](crate::pass) (access token).
    #[cfg(feature = "http")]
    pub fn http(mut self) -> Self {
        self.http = true;
        self
    }

    /// Serves additional axum 0.8 routes on the node's listen address.
    ///
    /// Requests from other origins or to unknown host names are refused, as they are for links. See
    /// [`allow_origin`](Self::allow_origin) and [`allow_host`](Self::allow_host).
    pub fn routes(mut self, routes: Router) -> Self {
        self.routes = self.routes.merge(routes);
        self
    }

    /// Starts the node on the current Tokio runtime.
    ///
    /// The node runs until it [leaves](NativeNode::leave) or its storage fails (see [`NativeNode::stopped`]). Dropping
    /// the handle does not stop it.
    ///
    /// # Errors
    /// Returns a [`StartError`] if the configuration is invalid, or the listen address or data directory cannot be
    /// used. Unreachable peers are not an error, because they may start later.
    pub async fn start(mut self) -> Result<NativeNode, StartError> {
        let size = self.cluster_size.or(self.seat.map(|_| CLUSTER_SIZE));
        let seats = if self.spare { Seat::MAX } else { size.unwrap_or(CLUSTER_SIZE) };
        let seat = self.seat.map(|n| seat_of(n, seats)).transpose()?;
        let listen = std::mem::replace(&mut self.listen, Listen::Default);
        let listener = match (listen, seat) {
            (Listen::Listener(listener), _) => Some(listener),
            (Listen::Address(address), _) => Some(bind(&address, self.secret.is_some()).await?),
            (Listen::Default, Some(seat)) => Some(bind(&default_address(seat), true).await?),
            (Listen::Default, None) => None,
        };
        let keep = std::mem::replace(&mut self.keep, Keep::Default);
        if matches!(keep, Keep::Memory(_)) {
            self.settings.auto_replace.get_or_insert(REPLACE_IN_MEMORY);
        }
        let kept = match (seat, keep) {
            (None, _) => Kept::Nothing,
            (Some(_), Keep::Memory(storage)) => Kept::Memory(storage),
            #[cfg(feature = "disk")]
            (Some(_), Keep::Folder(folder)) => Kept::folder(folder).await?,
            #[cfg(feature = "disk")]
            (Some(seat), Keep::Default) => {
                let cluster = self.cluster.as_deref().unwrap_or_default();
                Kept::folder(data_folder(cluster, seat).ok_or(StartError::NoFolder)?).await?
            }
            #[cfg(not(feature = "disk"))]
            (Some(_), Keep::Default) => return Err(StartError::NoFolder),
        };
        let size_or_usual = size.unwrap_or(CLUSTER_SIZE).max(seat.map_or(0, Seat::get));
        let join = match &self.join {
            Some(join) => join.clone(),
            None => self.usual(size_or_usual, seat.map_or(0, Seat::get)),
        };
        join.iter().try_for_each(|address| self.check_join(address))?;
        let mut builder = Cluster::builder(self.cluster.clone().unwrap_or_default());
        if self.cluster.is_none() {
            builder = builder.any_cluster();
        }
        if let Some(size) = size {
            builder = builder.cluster_size(size);
        }
        if let Some(seat) = seat {
            builder = builder.seat(self.stands_in.unwrap_or(seat.get()));
        }
        if self.spare || kept.is_successor() {
            builder = builder.spare();
        }
        #[cfg(feature = "libp2p")]
        let libp2p = self.start_libp2p(seat, kept.path()).await?;
        #[cfg(not(feature = "libp2p"))]
        let libp2p = None;
        let links = WsConfig { link: self.link_settings(), ..self.links };
        #[cfg(feature = "http")]
        let http = self.http.then_some((self.secret, self.settings.max_value));
        let builder = builder.settings(self.settings);
        let (by_ws, routes) = (self.by_ws, self.routes);
        let parts = Parts {
            seat,
            kept,
            listener,
            links,
            by_ws,
            libp2p,
            join,
            routes,
            #[cfg(feature = "http")]
            http,
        };
        NativeNode::start(builder, parts)
    }

    /// The default addresses to join.
    fn usual(&self, size: u8, except: u8) -> Vec<String> {
        let mut all = Vec::new();
        if self.by_ws {
            all.extend(loopback_seats(size, except));
        }
        // With a secret, seats listen on all interfaces and are discovered on the local network.
        #[cfg(feature = "libp2p")]
        if self.libp2p.wanted && self.secret.is_none() {
            all.extend(Seat::all(size).filter(|seat| seat.get() != except).map(default_multiaddr));
        }
        all
    }

    /// Checks that the address is valid for one of this node's transports.
    fn check_join(&self, address: &str) -> Result<(), StartError> {
        let wrong =
            |reason: &str| StartError::Join { address: address.to_owned(), reason: reason.to_owned() };
        if address.trim_start().starts_with('/') {
            #[cfg(feature = "libp2p")]
            if self.libp2p.wanted {
                if cfg!(not(feature = "quic")) && address.contains("/quic") {
                    return Err(wrong(
                        "this build does not support QUIC: build with --features quic, or join over TCP",
                    ));
                }
                let parsed = address.parse::<paxoskv_transport_libp2p::address::Address>();
                return parsed.map(drop).map_err(|error| wrong(&error.to_string()));
            }
            return Err(wrong("it is a multiaddr, but libp2p is not enabled on this node"));
        }
        if !self.by_ws {
            return Err(wrong(
                "this node uses only libp2p, so it needs a multiaddr such as /ip4/10.0.0.1/tcp/7411",
            ));
        }
        let parsed = address.parse::<paxoskv_transport_ws::address::Address>();
        parsed.map(drop).map_err(|error| wrong(&error.to_string()))
    }

    /// The link settings for every transport, derived from the core's settings.
    fn link_settings(&self) -> LinkSettings {
        let link = self.links.link.clone().with_max_frame(self.settings.max_frame);
        LinkSettings { max_links: self.settings.links_with_unauthenticated(), ..link }
    }

    #[cfg(feature = "libp2p")]
    async fn start_libp2p(
        &self,
        seat: Option<Seat>,
        folder: Option<&std::path::Path>,
    ) -> Result<Option<paxoskv_transport_libp2p::Libp2pTransport>, StartError> {
        use paxoskv_core::Transport;
        use paxoskv_transport_libp2p::{Identity, Libp2pConfig, Libp2pTransport, SetupError};

        if !self.libp2p.wanted {
            return Ok(None);
        }
        let identity = match folder {
            Some(folder) => crate::identity::kept_in(folder)?,
            None => Identity::generate(),
        };
        let kept = folder.and_then(crate::identity::port_kept_in);
        let listen = |port: u16| match seat {
            _ if !self.libp2p.listen.is_empty() => self.libp2p.listen.clone(),
            Some(_) if self.secret.is_some() => vec![format!("/ip4/0.0.0.0/tcp/{port}")],
            Some(seat) => vec![default_multiaddr(seat)],
            None => Vec::new(),
        };
        let config = |port| Libp2pConfig {
            identity: identity.clone(),
            cluster: self.cluster.clone(),
            listen: listen(port),
            secret: self.secret.clone(),
            link: self.link_settings(),
            ..Libp2pConfig::default()
        };
        let given = !self.libp2p.listen.is_empty() || self.secret.is_none();
        let transport = match Libp2pTransport::new(config(kept.unwrap_or(0))).await {
            // Another process has taken the saved port.
            Err(SetupError::InUse { .. }) if kept.is_some() && !given => {
                Libp2pTransport::new(config(0)).await?
            }
            started => started?,
        };
        if let Some(folder) = folder.filter(|_| !given) {
            crate::identity::keep_port(folder, &transport.addresses());
        }
        Ok(Some(transport))
    }
}

fn seat_of(n: u8, size: u8) -> Result<Seat, StartError> {
    let seat = Seat::new(n).filter(|seat| seat.get() <= size);
    seat.ok_or_else(|| {
        Error::invalid(format!("there is no seat {n} in a cluster of {size}: choose 1 to {size}")).into()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_port_in_use_is_named() {
        let taken = TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().map(|_| ());
        assert!(taken.is_ok());
        let holder = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = holder.local_addr().unwrap().to_string();
        let error = native("t").seat(1).memory().listen(&address).start().await.err().unwrap();
        assert!(matches!(&error, StartError::InUse { address: named } if *named == address), "{error}");
    }

    #[tokio::test]
    async fn listening_beyond_loopback_needs_a_secret() {
        let error = native("t").seat(1).memory().listen("0.0.0.0:0").start().await.err().unwrap();
        assert!(matches!(error, StartError::NeedsSecret { .. }), "{error}");
    }

    #[tokio::test]
    async fn there_is_no_seat_beyond_the_size() {
        for seat in [0, 4, 200] {
            let error = native("t").seat(seat).memory().listen("127.0.0.1:0").start().await.err().unwrap();
            assert!(matches!(error, StartError::Cluster(Error::InvalidArgument { .. })), "{error}");
        }
    }

    #[tokio::test]
    async fn a_wrong_address_is_an_error() {
        let error = native("t").seat(1).memory().listen("nowhere").start().await.err().unwrap();
        assert!(matches!(error, StartError::Listen { .. }), "{error}");
    }
}
