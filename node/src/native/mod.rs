//! Native nodes: their builder, and what starts, runs and stops them.

#[cfg(feature = "_ws")]
mod addresses;
mod attempt;
pub(crate) mod budget;
#[cfg(feature = "disk")]
mod copied;
mod folder;
#[cfg(feature = "libp2p")]
mod identity;
#[cfg(feature = "_ws")]
mod instance;
#[cfg(feature = "libp2p")]
mod libp2p;
mod links;
mod loading;
mod problems;
mod running;
#[cfg(feature = "_ws")]
mod server;
mod shutdown;
mod start;
mod start_error;
#[cfg(feature = "libp2p-behaviour")]
mod swarm;
#[cfg(feature = "libp2p")]
mod switch;
mod unclaimed;
#[cfg(feature = "_ws")]
mod ws;

#[cfg(feature = "_ws")]
use std::net::SocketAddr;
#[cfg(any(feature = "_ws", feature = "disk"))]
use std::path::PathBuf;
use std::time::Duration;

#[cfg(feature = "_ws")]
use axum::Router;
use paxoskv_core::Settings;
use paxoskv_core::memory::MemoryStorage;
use paxoskv_links::Secret;
#[cfg(feature = "_ws")]
use paxoskv_transport_ws::{Tls, WsConfig};
#[cfg(feature = "_ws")]
use tokio::net::TcpListener;

#[cfg(feature = "libp2p")]
pub use self::addresses::FIRST_LIBP2P_PORT;
#[cfg(feature = "_ws")]
pub use self::addresses::{FIRST_PORT, bind_public, loopback_seats};
#[cfg(feature = "_ws")]
pub use self::budget::open_file_limit;
pub use self::folder::data_folder;
#[cfg(feature = "_ws")]
pub use self::instance::Recovery;
pub use self::running::NativeNode;
pub use self::start_error::StartError;
#[cfg(doc)]
use crate::Cluster;

/// Returns a builder for a node of the named cluster.
///
/// By default the node runs on Tokio, stores its data on disk and connects over WebSocket. Give every instance of your
/// program the same [`peers`](NativeBuilder::peers), or give each a seat (a voting member's slot). Start this program
/// three times on one machine, and the instances form a cluster:
///
/// ```no_run
/// # async fn example() -> Result<(), Box<dyn std::error::Error>> {
/// let node = paxoskv::native("demo").peers(["localhost:7401", "localhost:7402", "localhost:7403"]).start().await?;
/// let guard = node.cluster().lock("report").await?; // waits until the cluster has formed
/// println!("locked with fencing token {}", guard.token());
/// # Ok(()) }
/// ```
///
/// With neither, the node is an observer: it does not vote or store data, and forwards requests to the seats.
pub fn native(cluster: impl Into<String>) -> NativeBuilder {
    NativeBuilder {
        cluster: Some(cluster.into()),
        cluster_size: None,
        spare: false,
        no_bootstrap: false,
        #[cfg(feature = "_ws")]
        peers: None,
        #[cfg(feature = "_ws")]
        is_elastic: false,
        seat: None,
        stands_in: None,
        keep: Keep::Default,
        quota: None,
        #[cfg(feature = "_ws")]
        listen: Listen::Default,
        join: None,
        secret: None,
        #[cfg(feature = "_ws")]
        certificate: None,
        #[cfg(feature = "_ws")]
        ca_file: None,
        #[cfg(feature = "_ws")]
        shared_name: None,
        max_open_files: usize::MAX,
        #[cfg(feature = "_ws")]
        links: WsConfig::default(),
        by_ws: true,
        #[cfg(feature = "libp2p")]
        libp2p: libp2p::Libp2p::default(),
        #[cfg(feature = "libp2p-behaviour")]
        swarm: None,
        settings: Settings::default(),
        has_settings: false,
        default_timeout: None,
        keeps_session_times: false,
        is_in_instance: false,
        #[cfg(feature = "_ws")]
        routes: Router::new(),
        #[cfg(feature = "_http")]
        http: false,
    }
}

enum Keep {
    Default,
    #[cfg(feature = "disk")]
    Folder(PathBuf),
    NewMemory,
    Memory(MemoryStorage),
}

#[cfg(feature = "_ws")]
enum Listen {
    Default,
    Address(String),
    Listener(TcpListener),
    /// The node's instance runs the server. Only a node with an address accepts links.
    Shared(Option<SocketAddr>, Tls),
    #[cfg(feature = "libp2p-behaviour")]
    Nowhere,
}

/// A builder for a [`NativeNode`], created by [`native`].
#[must_use = "a node does nothing until it is started"]
pub struct NativeBuilder {
    cluster: Option<String>,
    cluster_size: Option<u8>,
    spare: bool,
    no_bootstrap: bool,
    #[cfg(feature = "_ws")]
    peers: Option<Vec<String>>,
    #[cfg(feature = "_ws")]
    is_elastic: bool,
    seat: Option<u8>,
    stands_in: Option<u8>,
    keep: Keep,
    quota: Option<u64>,
    #[cfg(feature = "_ws")]
    listen: Listen,
    join: Option<Vec<String>>,
    secret: Option<Secret>,
    /// The files with the certificate chain and its key.
    #[cfg(feature = "_ws")]
    certificate: Option<(PathBuf, PathBuf)>,
    #[cfg(feature = "_ws")]
    ca_file: Option<PathBuf>,
    #[cfg(feature = "_ws")]
    shared_name: Option<String>,
    max_open_files: usize,
    #[cfg(feature = "_ws")]
    links: WsConfig,
    /// Whether seats are linked over WebSocket.
    by_ws: bool,
    #[cfg(feature = "libp2p")]
    libp2p: libp2p::Libp2p,
    /// The peer ID of the application's swarm, if the node runs there.
    #[cfg(feature = "libp2p-behaviour")]
    swarm: Option<paxoskv_transport_libp2p::libp2p::PeerId>,
    settings: Settings,
    /// Whether the application has chosen them.
    has_settings: bool,
    default_timeout: Option<Duration>,
    keeps_session_times: bool,
    is_in_instance: bool,
    #[cfg(feature = "_ws")]
    routes: Router,
    #[cfg(feature = "_http")]
    http: bool,
}

impl NativeBuilder {
    /// Clears the cluster's name, so that an observer joins whichever cluster it finds.
    pub fn any_cluster(mut self) -> Self {
        self.cluster = None;
        self
    }

    /// Sets the number of seats at bootstrap. Defaults to 3.
    ///
    /// Seats that bootstrap together must use the same size. An observer does not need to set it.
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

    /// Forbids the node to bootstrap a cluster, so that with an empty store it waits for an existing one, of any size.
    ///
    /// Set it once the cluster exists, so that a volume that is not mounted cannot lead to an empty cluster. It also
    /// applies to instances with [`peers`](Self::peers).
    pub fn no_bootstrap(mut self) -> Self {
        self.no_bootstrap = true;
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
    ///
    /// With [`peers`](Self::peers), each instance takes a numbered directory within it.
    #[cfg(feature = "disk")]
    pub fn data(mut self, folder: impl Into<PathBuf>) -> Self {
        self.keep = Keep::Folder(folder.into());
        self
    }

    /// Keeps the seat's data in memory, for experiments and tests.
    ///
    /// The store is lost when the node stops. The next node started in this seat replaces it after
    /// [`Settings::auto_replace`], which this option defaults to 10 s.
    pub fn memory(mut self) -> Self {
        self.keep = Keep::NewMemory;
        self
    }

    /// Like [`memory`](Self::memory), but uses a store that outlives the node.
    ///
    /// A node started later with the same store resumes where this one stopped.
    pub fn memory_in(mut self, storage: MemoryStorage) -> Self {
        self.keep = Keep::Memory(storage);
        self
    }

    /// Sets the seat's [quota](crate::host::Builder::quota) in bytes.
    ///
    /// Defaults to about a fifth of its disk space or its memory limit, whichever is less. A higher quota is capped at
    /// that share of the disk, and at twice that share of the memory.
    pub fn quota(mut self, bytes: u64) -> Self {
        self.quota = Some(bytes);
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
    /// A secret is required to listen on an address other than loopback. With fewer than 16 bytes, the node joins an
    /// existing cluster but creates none: [`start`](Self::start), [`NativeNode::ready`] or [`NativeNode::stopped`] then
    /// fails with [`Error::InvalidArgument`](crate::Error::InvalidArgument).
    pub fn secret(mut self, secret: Secret) -> Self {
        #[cfg(feature = "_ws")]
        self.links.secret.replace(secret.clone());
        self.secret = Some(secret);
        self
    }

    /// Sets how many file descriptors the node may use, from 128 up to the process's limit, which is the default.
    ///
    /// The node derives its connection limits from this. Lower it if the application, or another node in the same
    /// process, needs many descriptors too.
    pub fn max_open_files(mut self, files: usize) -> Self {
        self.max_open_files = files;
        self
    }

    /// Sets a timeout for every call that names none, except waits for locks and watches. See
    /// [`Builder::default_timeout`](crate::host::Builder::default_timeout). The HTTP API keeps its own timeouts.
    pub fn default_timeout(mut self, timeout: Duration) -> Self {
        self.default_timeout = Some(timeout);
        self
    }

    /// Sets the node's limits and timeouts. With [`peers`](Self::peers), start from [`Settings::for_peers`]:
    /// `..Settings::default()` would cut the session grace from 8 s to 1 s, and the node would log a warning.
    ///
    /// ```
    /// use paxoskv::Settings;
    ///
    /// let settings = Settings { max_value: 64 << 10, ..Settings::for_peers() };
    /// let builder = paxoskv::native("jobs").peers(["app1:7401", "app2:7401", "app3:7401"]).settings(settings);
    /// ```
    pub fn settings(mut self, settings: Settings) -> Self {
        (self.settings, self.has_settings) = (settings, true);
        self
    }

    /// Not part of the API: an observer keeps its session times even if they equal the defaults. This is for the CLI.
    #[doc(hidden)]
    pub fn keep_session_times(mut self) -> Self {
        self.keeps_session_times = true;
        self
    }
}
