//! A running native node.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
#[cfg(feature = "disk")]
use std::pin::pin;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

#[cfg(feature = "_ws")]
use axum::Router;
use paxoskv_core::Transport;
#[cfg(feature = "disk")]
use paxoskv_core::codec::Escaped;
use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::storage::{Batch, Capacity, Loaded, NoStorage, StorageError};
use paxoskv_core::transport::NoTransport;
use paxoskv_core::{Builder, Cluster, Error, NoTimer, Seat, Storage, instance};
#[cfg(feature = "libp2p-behaviour")]
use paxoskv_transport_libp2p::Fault;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
#[cfg(feature = "disk")]
use tokio::time::timeout;
use tracing::Instrument;
#[cfg(feature = "disk")]
use tracing::info;

#[cfg(feature = "disk")]
use super::attempt::Attempt;
#[cfg(feature = "_ws")]
use super::links::TlsFailures;
use super::links::{Known, Libp2pTransport, Links, boxed};
use super::loading::Loader;
use super::problems;
#[cfg(feature = "_ws")]
use super::server::{Doors, ServerParts};
use super::shutdown::Resources;
use super::start_error::StartError;
#[cfg(feature = "disk")]
use crate::storage::{Aside, LogStorage};
use crate::timer::TokioTimer;

/// A handle to a node started with [`native`](crate::native).
///
/// The node runs on the Tokio runtime, and keeps running when the handle is dropped. Call [`drain`](Self::drain) or
/// [`leave`](Self::leave) to stop it.
#[derive(Clone, Debug)]
pub struct NativeNode {
    cluster: Cluster,
    seat: Option<Seat>,
    address: Option<SocketAddr>,
    multiaddrs: Vec<String>,
    folder: Option<PathBuf>,
    known: Known,
    join_addresses: Vec<String>,
    #[cfg(feature = "_ws")]
    tls_failures: TlsFailures,
    #[cfg(feature = "_ws")]
    doors: Arc<Doors>,
    /// Further addresses for the transports to dial.
    #[cfg_attr(not(feature = "_ws"), allow(dead_code))]
    pub(super) dialler: mpsc::UnboundedSender<Vec<String>>,
    /// The routes of a node whose instance runs the server.
    #[cfg(feature = "_ws")]
    pub(super) router: Option<Router>,
    /// The state of the instance whose observer this is.
    instance: Option<watch::Receiver<instance::State>>,
    #[cfg(feature = "_ws")]
    pub(super) responder: Option<instance::Responder>,
    /// What the behaviour reports, if the node runs in an application's swarm.
    #[cfg(feature = "libp2p-behaviour")]
    pub(super) faults: Option<watch::Receiver<Option<Fault>>>,
    /// Set when the node starts to leave: to the error, if that is the reason.
    leaving: Arc<OnceLock<Result<(), Error>>>,
    /// The driver's result, once the ports and the directory are free.
    end: watch::Receiver<Option<Result<(), Error>>>,
}

/// The address and the directory that an instance has got at its start.
#[cfg(feature = "_ws")]
#[derive(Default)]
pub(super) struct Place {
    pub(super) address: Option<SocketAddr>,
    pub(super) join_addresses: Vec<String>,
    pub(super) multiaddrs: Vec<String>,
    pub(super) folder: Option<PathBuf>,
}

/// The parts of a node, besides the core's settings.
pub(crate) struct Parts {
    pub(crate) seat: Option<Seat>,
    pub(crate) kept: Kept,
    #[cfg(feature = "_ws")]
    pub(crate) server: ServerParts,
    /// Whether seats are linked over WebSocket.
    pub(crate) by_ws: bool,
    pub(crate) libp2p: Option<Libp2pTransport>,
    /// The libp2p transport of its instance, in place of `libp2p`.
    #[cfg(feature = "libp2p")]
    pub(crate) shared: Option<super::switch::Handle>,
    /// The addresses to dial at startup.
    pub(crate) join: Vec<String>,
}

impl NativeNode {
    pub(crate) fn start(
        builder: Builder<NoStorage, NoTransport, NoTimer>,
        parts: Parts,
    ) -> Result<Self, StartError> {
        let Parts { seat, kept, by_ws, libp2p, join, .. } = parts;
        #[cfg(feature = "_ws")]
        let (ws, server) = parts.server.open(cfg_select! {
            feature = "libp2p" => {
                libp2p.as_ref().map(Libp2pTransport::outstanding).or(parts.shared.as_ref().map(|it| it.outstanding()))
            }
            feature = "libp2p-behaviour" => libp2p.as_ref().map(Libp2pTransport::outstanding),
            _ => None,
        })?;
        let (ws, address, join_addresses, certificate_problems) = cfg_select! {
            feature = "_ws" => (ws, server.address, server.join_addresses.clone(), server.certificate_problems()),
            _ => (NoTransport, None, Vec::new(), Vec::new),
        };
        let folder = kept.path().map(Path::to_path_buf);
        let multiaddrs = libp2p.as_ref().map_or_else(Vec::new, Transport::addresses);
        #[cfg(feature = "libp2p")]
        let listeners =
            libp2p.iter().flat_map(Libp2pTransport::listeners).map(|way| way.to_string()).collect();
        #[cfg(not(feature = "libp2p"))]
        let listeners = Vec::new();
        let known = Known::default();
        let given = join.iter().cloned().collect();
        let libp2p = libp2p.map(boxed);
        #[cfg(feature = "libp2p")]
        let libp2p = libp2p.or(parts.shared.map(boxed));
        let (transport, dialler) = Links::new(ws, by_ws, libp2p, given, known.clone());
        #[cfg(feature = "_ws")]
        let tls_failures = transport.tls_failures.clone();
        let builder = builder.dial(join).transport(transport).timer(TokioTimer::new()).entropy(entropy()?);
        let is_full = kept.full_flag();
        let (loader, kept) = Loader::new(kept);
        let (cluster, driver) = builder.storage(kept).build()?;
        let handle = cluster.without_default_timeout();
        let monitors = seat.map(|_| monitor_seat(&handle, certificate_problems, is_full, folder.as_deref()));
        #[cfg(feature = "_ws")]
        let (doors, server, router) = server.serve(&handle);
        #[cfg(not(feature = "_ws"))]
        let server = None;
        let resources = Resources { server, multiaddrs: listeners, folder: folder.clone() };
        let end = spawn_until_freed(loader.drive(Box::pin(driver)), async move {
            drop(monitors);
            resources.free(&handle).await;
        });
        Ok(Self {
            cluster,
            seat,
            address,
            multiaddrs,
            folder,
            known,
            join_addresses,
            #[cfg(feature = "_ws")]
            tls_failures,
            #[cfg(feature = "_ws")]
            doors,
            dialler,
            #[cfg(feature = "_ws")]
            router,
            instance: None,
            #[cfg(feature = "_ws")]
            responder: None,
            #[cfg(feature = "libp2p-behaviour")]
            faults: None,
            leaving: Arc::default(),
            end,
        })
    }

    /// Makes this observer the handle of an instance, which `run` runs until the observer has left.
    #[cfg(feature = "_ws")]
    pub(super) fn of_instance(
        self,
        place: Place,
        state: watch::Receiver<instance::State>,
        responder: instance::Responder,
        run: impl Future<Output = Result<(), Error>> + Send + 'static,
        free: impl Future<Output = ()> + Send + 'static,
    ) -> Self {
        let observer = self.clone();
        let end = spawn_until_freed(run, async move {
            observer.leave().await;
            free.await;
        });
        let Place { address, join_addresses, multiaddrs, folder } = place;
        let (instance, responder) = (Some(state), Some(responder));
        Self { address, join_addresses, multiaddrs, folder, router: None, instance, responder, end, ..self }
    }

    /// Returns the [`Cluster`] handle, which provides puts, gets, locks and all other operations.
    pub fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// Waits until this node has caught up, and the cluster can lose another node. In a rolling deployment, wait for
    /// this before the next instance stops.
    ///
    /// Calls need no such wait: they block until there is a quorum.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] if the node was started without [`peers`](crate::NativeBuilder::peers). If it stops
    /// first, the error of [`stopped`](Self::stopped), or else [`Error::Closed`].
    pub async fn ready(&self) -> Result<(), Error> {
        let Some(mut state) = self.instance.clone() else {
            return Err(Error::invalid("`ready` needs a node that was started with `peers`: use `statuses`"));
        };
        let is_ready = async { state.wait_for(|state| state.is_ready).await.is_ok() };
        tokio::select! {
            biased;
            stopped = self.stopped() => stopped.and(Err(Error::Closed)),
            true = is_ready => Ok(()),
        }
    }

    /// Lets the holders of this node's locks, leaderships and names stop, for up to `limit`, and then
    /// [leaves](Self::leave). Call this on SIGTERM. See [`Cluster::drain`] for the steps.
    ///
    /// The node keeps its seat and serves HTTP until it leaves. The locks of HTTP clients have a TTL and outlast the
    /// node, so it does not wait for them.
    pub async fn drain(&self, limit: Duration) {
        self.cluster.stop_holders(limit).await;
        self.leave().await;
    }

    /// Shuts the node down gracefully: makes pending writes durable, notifies its peers and stops.
    ///
    /// This releases locks even if their holders are still working. [`drain`](Self::drain) lets them stop first.
    ///
    /// HTTP requests in flight first get up to two seconds to complete. New ones are rejected. Then this does what
    /// [`Cluster::leave`] does. When it returns, the node's ports and its data directory are free.
    ///
    /// With [`peers`](crate::NativeBuilder::peers), a seat first goes to a spare, if there is one. It stops trying
    /// after 20 s. With [`elastic`](crate::NativeBuilder::elastic), [`stopped`](Self::stopped) then returns
    /// [`Error::Storage`].
    ///
    /// If the disk is stalled, the directory stays locked until the disk responds, and [`stopped`](Self::stopped)
    /// returns [`Error::Storage`].
    pub async fn leave(&self) {
        self.leaving.get_or_init(|| Ok(()));
        #[cfg(feature = "_ws")]
        self.doors.close().await;
        self.cluster.leave().await;
        self.ended().await.ok();
    }

    /// Not part of the API: declares that this process exits once its nodes have stopped, so that none of them waits
    /// for its libp2p ports to be free. This is for the CLI.
    #[doc(hidden)]
    pub fn expect_process_exit() {
        super::shutdown::expect_exit();
    }

    /// Returns the seat that the node was started with, or `None` for an observer.
    ///
    /// A spare may since have been assigned a different seat. With [`peers`](crate::NativeBuilder::peers), this is the
    /// seat that the instance holds now.
    pub fn seat(&self) -> Option<Seat> {
        self.instance.as_ref().map_or(self.seat, |state| state.borrow().seat)
    }

    /// Returns the listen address, or `None` if the node did not listen when it started.
    pub fn address(&self) -> Option<SocketAddr> {
        self.address
    }

    /// Returns the listen address in the form that [`join`](crate::NativeBuilder::join) takes.
    ///
    /// With TLS, these are the `wss://` URLs that the node advertised at startup.
    pub fn join_addresses(&self) -> &[String] {
        &self.join_addresses
    }

    /// Returns a TLS error that this node met when it dialled, such as an untrusted certificate.
    ///
    /// The node keeps redialling, so use this only to explain why it is not connected.
    #[cfg(feature = "_ws")]
    pub fn tls_failure(&self) -> Option<String> {
        self.tls_failures.first()
    }

    /// Returns the node's libp2p addresses at startup, including its peer ID: those that it announces, those through
    /// its relays, and those on which it listens.
    ///
    /// The slice is empty if there are none, as in an application's swarm.
    pub fn multiaddrs(&self) -> &[String] {
        &self.multiaddrs
    }

    /// Returns the addresses of other members that have been announced to this node.
    pub fn known_addresses(&self) -> Vec<String> {
        self.known.all()
    }

    /// Returns the data directory, or `None` if the node stores nothing on disk.
    pub fn folder(&self) -> Option<&Path> {
        self.folder.as_deref()
    }

    /// Waits until the node has stopped, for any reason, and its ports and its data directory are free.
    ///
    /// If the node is [refused](Cluster::refused) while this waits, it leaves instead of dialling again.
    ///
    /// # Errors
    /// * [`Error::Refused`] if the cluster refused the node, or [`Error::Removed`] if its store lost its seat.
    /// * [`Error::Storage`] if its storage failed, or an elastic instance could not hand its seat over.
    /// * [`Error::InvalidArgument`] if it ran in the application's swarm, and that has been dropped.
    /// * [`Error::Closed`] if its task panicked or was cancelled.
    pub async fn stopped(&self) -> Result<(), Error> {
        let fault = cfg_select! {
            feature = "libp2p-behaviour" => self.swarm_fault(),
            _ => std::future::pending(),
        };
        tokio::select! {
            biased;
            _ = self.ended() => {}
            refusal = self.cluster.refused() => self.leave_because(refusal),
            fault = fault => self.leave_because(fault),
        }
        self.ended().await?;
        self.leaving.get().cloned().unwrap_or(Ok(()))
    }

    /// Leaves in a task, so that cancelling the caller cannot leave the node half stopped.
    pub(super) fn leave_because(&self, reason: Error) {
        self.leaving.get_or_init(|| Err(reason));
        let node = self.clone();
        tokio::spawn(async move { node.leave().await });
    }

    pub(super) async fn ended(&self) -> Result<(), Error> {
        let mut end = self.end.clone();
        let result = end.wait_for(Option::is_some).await.map(|result| (*result).clone());
        result.ok().flatten().unwrap_or(Err(Error::Closed))
    }
}

/// Spawns `run` and then `free`, and publishes the result after both. If `run` panics, the node counts as closed.
fn spawn_until_freed(
    run: impl Future<Output = Result<(), Error>> + Send + 'static,
    free: impl Future<Output = ()> + Send + 'static,
) -> watch::Receiver<Option<Result<(), Error>>> {
    let (ended, end) = watch::channel(None);
    let free = free.in_current_span();
    tokio::spawn(async move {
        let result = tokio::spawn(run).await.unwrap_or(Err(Error::Closed));
        free.await;
        ended.send_replace(Some(result));
    });
    end
}

/// Starts the tasks that watch over a seat. Dropping the result aborts them.
pub(super) fn monitor_seat(
    cluster: &Cluster,
    certificate_problems: impl Fn() -> Vec<String> + Send + 'static,
    is_full: Arc<AtomicBool>,
    _folder: Option<&Path>,
) -> JoinSet<()> {
    let mut tasks = JoinSet::new();
    tasks.spawn(problems::report(cluster.clone(), certificate_problems, is_full));
    #[cfg(feature = "disk")]
    if let Some(folder) = _folder {
        tasks.spawn(super::copied::mark_once_found(cluster.clone(), folder.to_owned()).in_current_span());
    }
    tasks
}

pub(super) fn entropy() -> Result<[u8; 32], StartError> {
    let mut entropy = [0; 32];
    getrandom::fill(&mut entropy).map_err(|e| StartError::Entropy { reason: e.to_string() })?;
    Ok(entropy)
}

/// How long opening the store may take before a progress message is logged.
#[cfg(feature = "disk")]
const SLOW: Duration = Duration::from_secs(2);

/// A node's store.
pub(crate) enum Kept {
    Nothing,
    Memory(MemoryStorage),
    #[cfg(feature = "disk")]
    Folder(LogStorage, PathBuf),
}

impl Kept {
    /// Whether an earlier store in this directory was removed from its seat. That cluster still exists, so this node
    /// must not bootstrap another.
    pub(crate) fn is_successor(&self) -> bool {
        #[cfg(feature = "disk")]
        if let Some(old) = self.path().map(|path| Aside::TakenOut.folder(path)).filter(|old| old.exists()) {
            let old = old.to_string_lossy();
            info!("this node will not bootstrap a new cluster while {} exists", Escaped(&old));
            return true;
        }
        false
    }

    /// Opens the store in a directory, on a blocking thread because it reads the disk.
    #[cfg(feature = "disk")]
    pub(super) async fn folder(path: PathBuf, attempt: &Attempt) -> Result<Self, StorageError> {
        let opened = attempt.blocking(move || {
            super::copied::check(&path)?;
            let storage = LogStorage::open(&path)?;
            Ok(Self::Folder(storage, path))
        });
        opened.await.unwrap_or_else(|| Err(StorageError::Failed("opening the store has panicked".into())))
    }

    /// A flag that is set while the store's disk is full.
    fn full_flag(&self) -> Arc<AtomicBool> {
        match self {
            #[cfg(feature = "disk")]
            Self::Folder(storage, _) => storage.full_flag(),
            _ => Arc::default(),
        }
    }

    pub(crate) fn path(&self) -> Option<&Path> {
        match self {
            #[cfg(feature = "disk")]
            Self::Folder(_, path) => Some(path),
            _ => None,
        }
    }
}

impl Storage for Kept {
    #[cfg(feature = "disk")]
    fn is_exclusive(&self) -> bool {
        matches!(self, Self::Folder(storage, _) if storage.is_exclusive())
    }

    fn default_quota(&self) -> u64 {
        match self {
            Self::Nothing => NoStorage.default_quota(),
            // The store is a second copy of all records.
            Self::Memory(_) => crate::limits::memory_quota() / 2,
            #[cfg(feature = "disk")]
            Self::Folder(storage, _) => storage.default_quota(),
        }
    }

    fn max_quota(&self) -> Option<Capacity> {
        match self {
            Self::Nothing => None,
            Self::Memory(_) => {
                crate::limits::memory_capacity().map(|bytes| Capacity::Memory { bytes: bytes / 2 })
            }
            #[cfg(feature = "disk")]
            Self::Folder(storage, _) => storage.max_quota(),
        }
    }

    #[cfg(feature = "disk")]
    fn highest_quota(&self, configured: Option<u64>) -> Option<u64> {
        let Self::Folder(storage, _) = self else { return None };
        storage.highest_quota(configured)
    }

    async fn open(&mut self) -> Result<Loaded, StorageError> {
        match self {
            Self::Nothing => NoStorage.open().await,
            Self::Memory(storage) => storage.open().await,
            #[cfg(feature = "disk")]
            Self::Folder(storage, path) => {
                let mut opening = pin!(storage.open());
                match timeout(SLOW, &mut opening).await {
                    Ok(loaded) => loaded,
                    Err(_) => {
                        let path = Escaped(&path.to_string_lossy()).to_string();
                        info!("still reading {path}: a large store takes a while to load");
                        opening.await
                    }
                }
            }
        }
    }

    async fn apply(&mut self, batch: Batch) -> Result<(), StorageError> {
        match self {
            Self::Nothing => NoStorage.apply(batch).await,
            Self::Memory(storage) => storage.apply(batch).await,
            #[cfg(feature = "disk")]
            Self::Folder(storage, _) => storage.apply(batch).await,
        }
    }
}
