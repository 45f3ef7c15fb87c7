//! The [`Cluster`] handle and its calls.
//!
//! | Directory | Calls |
//! |---|---|
//! | `keys` | Puts, gets, swaps, erases and listings |
//! | `watch` | Watches of a key or a prefix |
//! | `session` | Sessions, and the claims within them |
//! | `admin` | Status, changes of seats and backups |
//!
//! `builder` constructs a node. `call` has what all calls share: deadlines, cancellation and requests to the driver.
//! `argument` and `owned` convert their arguments, `found` has the results of reads, and `ambiguous_keys` warns about
//! keys that another language would encode differently. `admission` lets the host refuse writes. `registration` keeps a
//! key registered, in a `background` task. `lock_counters` erases what idle locks have left, and `lock_waiters` groups
//! the requests that wait in one line. `drain` lets holders stop before the node leaves. `adopted` checks sizes against
//! the seats' limits.

mod admin;
#[cfg(feature = "admission")]
mod admission;
mod adopted;
mod ambiguous_keys;
mod argument;
mod background;
mod bucket;
mod builder;
pub(crate) mod call;
mod drain;
mod found;
mod keys;
mod lock_counters;
mod lock_waiters;
mod message;
mod nonces;
mod registration;
mod session;
mod watch;
mod with_quorum;

use std::fmt;
use std::future::poll_fn;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures::channel::{mpsc, oneshot};

use crate::driver::{Command, Published, Topic, Waiting};
use crate::random::Random;
use crate::settings::Settings;
use crate::types::{Bucket, Counters, Error, RequestId, SessionId};

pub use admin::backup::Backup;
pub use admin::releases::Releases;
pub use admin::roster::ChangeSeats;
pub use admin::status::{StatusCall, Statuses};
#[cfg(feature = "admission")]
pub use admission::PendingWrite;
use ambiguous_keys::KeyWarnings;
pub use argument::{IntoKey, IntoValue};
pub(crate) use background::Background;
pub use bucket::{BucketKind, CreateBucket, DropBucket};
pub use builder::{Builder, NoTimer};
use call::{Caller, Target, User};
pub(crate) use drain::Claim;
pub use found::{Chosen, Found, State};
pub use keys::erase::Erase;
pub use keys::erase_prefix::{ErasePrefix, EraseReport, Erasure};
pub use keys::expiry::Expiry;
pub use keys::get::{Get, Owner};
pub use keys::get_or::GetOr;
use keys::known::Known;
use keys::lanes::Lanes;
pub(crate) use keys::listing::Consistency;
pub use keys::listing::{Keys, Listed};
pub use keys::put::Put;
pub use keys::swap::{Swap, Update};
pub use keys::update_if::UpdateIf;
pub(crate) use keys::write::set_from;
pub(crate) use lock_waiters::{Joined, Waiter, Waiters};
pub use message::{CallMember, Messages, Received, SendMessage};
pub use registration::{RegisterKey, Registration};
pub(crate) use session::attached::{Attached, release_opener};
pub use session::open::OpenSession;
use session::open::OwnSession;
pub(crate) use session::renewal::recent_info;
pub use session::ttl::SessionCall;
pub use session::{Monitor, Session};
pub(crate) use session::{Position, Queue};
pub use watch::key::Watch;
pub use watch::map::{PrefixMap, WatchMap};
pub use watch::prefix::{PrefixEvent, WatchPrefix};
pub use with_quorum::{Watched, WithQuorum};

/// A handle to a node, through which a program uses the cluster.
///
/// The node either holds a *seat* (a voting member's slot) or is an observer, which forwards its calls to seats. The
/// API is the same for both. Handles are cheap to clone, and all clones refer to the same node. The node runs until
/// [`leave`](Self::leave) is called or the last handle is dropped. Sessions, guards and pending calls hold handles too.
///
/// | Task | Methods |
/// |---|---|
/// | Write and read | [`put`](Self::put), [`get`](Self::get), [`erase`](Self::erase), [`keys`](Self::keys) |
/// | Change a value | [`set`](Self::set), [`swap`](Self::swap), [`update`](Self::update) |
/// | Follow changes | [`watch`](Self::watch), [`watch_prefix`](Self::watch_prefix), [`watch_map`](Self::watch_map) |
/// | Lock or elect | [`lock`](Self::lock), [`election`](Self::election), [`register`](Self::register) |
/// | Tie keys to a node's lifetime | [`register_key`](Self::register_key), [`session`](Self::session) |
/// | Shut down | [`drain`](Self::drain), [`leave`](Self::leave) |
/// | Operate the cluster | [`status`](Self::status), [`resize`](Self::resize), [`backup`](Self::backup) |
///
/// # Calls
///
/// Most methods return a builder, which does nothing until it is awaited:
/// `cluster.put("workers/anna", &address).bound_to(&session).timeout(limit).await?`. Builders implement [`IntoFuture`], so call
/// `into_future` to pass one to a function that takes a future: `tokio::spawn(cluster.put(key, 5).into_future())`.
///
/// Keys and values are any [`Serialize`](serde::Serialize) type, by value or by reference, or an already encoded
/// [`Key`](crate::Key) or [`Value`](crate::Value). Calls use the default bucket unless you select one with
/// `.bucket(name)`.
///
/// # Timeouts and cancellation
///
/// Without a quorum, a call waits indefinitely, unless it has a timeout or the node has a
/// [default timeout](Builder::default_timeout). A native node logs a warning after 10 s. A timeout covers all steps of
/// the call.
///
/// Dropping a call's future cancels it. A write that timed out or was cancelled **may still take effect**. See
/// [`Effect::Unknown`](crate::Effect::Unknown) for what is safe to retry. Streams are cancel-safe: dropping the future
/// of `next` loses no item.
///
/// # Errors
///
/// In addition to the errors listed for each method, a call can fail with:
///
/// * [`Error::NoQuorum`] or [`Error::Timeout`] if its timeout elapses.
/// * [`Error::InvalidArgument`] or [`Error::TooLarge`] if an argument is invalid. This is reported when the call is
///   awaited.
/// * [`Error::Overloaded`] if too many requests are in flight.
/// * [`Error::StoreFull`] if a write would exceed the [quota](Builder::quota).
/// * [`Error::Closed`] if the node has left the cluster.
/// * [`Error::Storage`] or [`Error::Refused`] if its storage has failed or the seats have refused it.
///
/// # Examples
///
/// ```
/// use futures::executor::LocalPool;
/// use futures::task::LocalSpawnExt;
/// use paxoskv_core::{Cluster, memory};
///
/// // A single-seat cluster with in-memory storage. `driver` runs the node, on any executor.
/// let (cluster, driver) = Cluster::builder("demo")
///     .cluster_size(1)
///     .seat(1)
///     .storage(memory::MemoryStorage::new())
///     .timer(memory::SystemTimer::new())
///     .entropy([7; 32]) // use a real random source in production
///     .build()?;
/// let mut pool = LocalPool::new();
/// pool.spawner().spawn_local(async { driver.await.expect("memory does not fail") })?;
/// pool.run_until(async {
///     let chosen = cluster.put("users/anna", "id-1").await?;
///     assert!(chosen.won());
///     assert_eq!(cluster.put("users/anna", "id-2").await?.value::<String>()?, "id-1");
///     assert_eq!(cluster.get("users/ben").await?, None);
///     cluster.leave().await;
///     Ok::<(), paxoskv_core::Error>(())
/// })?;
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone)]
pub struct Cluster {
    shared: Arc<Shared>,
    user: User,
}

pub(crate) struct Shared {
    name: String,
    commands: mpsc::UnboundedSender<Command>,
    next_call: AtomicU64,
    random: Mutex<Random>,
    nonces: nonces::Nonces,
    has_seat: bool,
    lanes: Lanes,
    watches: watch::shared::SharedWatches,
    combiner: keys::combine::Combiner,
    overwritten: keys::guess::Overwritten,
    lines: lock_waiters::Lines,
    settings: Settings,
    default_timeout: Option<Duration>,
    published: Arc<Published>,
    own_session: OwnSession,
    opened: session::renewal::Opened,
    order: session::Order,
    recent: session::Recent,
    releases: session::Releases,
    claims: drain::Claims,
    known: Known,
    key_warnings: KeyWarnings,
    partner: admin::instance::Partner,
    #[cfg(feature = "admission")]
    admission: admission::Host,
}

impl fmt::Debug for Cluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cluster").field("name", &self.shared.name).finish_non_exhaustive()
    }
}

impl Cluster {
    fn new(
        name: String,
        settings: Settings,
        default_timeout: Option<Duration>,
        mut random: Random,
        has_seat: bool,
        published: Arc<Published>,
    ) -> (Self, mpsc::UnboundedReceiver<Command>) {
        let (commands, inbox) = mpsc::unbounded();
        let nonces = nonces::Nonces::new(random.name(), has_seat);
        let shared = Shared {
            name,
            commands,
            next_call: AtomicU64::new(0),
            random: Mutex::new(random),
            nonces,
            has_seat,
            lanes: Lanes::default(),
            watches: watch::shared::SharedWatches::default(),
            combiner: keys::combine::Combiner::default(),
            overwritten: keys::guess::Overwritten::default(),
            lines: lock_waiters::Lines::default(),
            settings,
            default_timeout,
            published,
            own_session: OwnSession::default(),
            opened: session::renewal::Opened::default(),
            order: session::Order::default(),
            recent: session::Recent::default(),
            releases: session::Releases::default(),
            claims: drain::Claims::default(),
            known: Known::default(),
            key_warnings: KeyWarnings::default(),
            partner: admin::instance::Partner::default(),
            #[cfg(feature = "admission")]
            admission: admission::Host::new(),
        };
        (Self { shared: Arc::new(shared), user: User::Application }, inbox)
    }

    /// Returns the cluster name that this node was built with, which is empty after [`Builder::any_cluster`].
    pub fn name(&self) -> &str {
        &self.shared.name
    }

    /// Writes `value` to `key` if the key is vacant, and resolves to the value that was chosen.
    ///
    /// A put never overwrites. If the key already has a value, the put succeeds and returns that value; [`Chosen::won`]
    /// distinguishes the two cases. The entry is permanent unless it is given a lease: see [`Put`].
    ///
    /// # Errors
    /// * [`Error::InvalidArgument`] if the key or value cannot be encoded as CBOR.
    /// * [`Error::TooLarge`] if either exceeds its limit in [`Settings`].
    /// * [`Error::LeaseEnded`] if one of the entry's leases has ended, including that of a droppable bucket.
    pub fn put(&self, key: impl IntoKey, value: impl IntoValue) -> Put {
        Put::new(self.caller(), Target::new(key.into_key()), value.into_value())
    }

    /// Reads a key, resolving to `None` if it is vacant.
    ///
    /// The read is linearizable and may run a round of Paxos. [`Get::local`] is faster, but can be stale.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] if the key cannot be encoded as CBOR, or [`Error::TooLarge`] if it is too long.
    pub fn get(&self, key: impl IntoKey) -> Get {
        Get::new(self.caller(), Target::new(key.into_key()))
    }

    /// Erases a key's entry, so that the key can be written again. Resolves to `false` if it was already vacant.
    ///
    /// The entry must be [erasable](Put::erasable) or [mutable](Put::mutable). `true` means that the call found an
    /// entry and that this entry has now ended, so concurrent erases can all get `true`. For a single winner, and to
    /// retry without erasing a newer entry, use [`Erase::only`] or [`Erase::if_version`].
    ///
    /// # Errors
    /// The errors of [`get`](Self::get), and [`Error::InvalidArgument`] if the entry is not erasable.
    pub fn erase(&self, key: impl IntoKey) -> Erase {
        Erase {
            caller: self.caller(),
            target: Target::new(key.into_key()),
            generation: None,
            revision: None,
            identified: None,
        }
    }

    /// Looks up the session that a key is attached to. Resolves to `None` if the key is vacant or has no session.
    ///
    /// # Errors
    /// The errors of [`get`](Self::get).
    pub fn owner(&self, key: impl IntoKey) -> Owner {
        Owner { caller: self.caller(), target: Target::new(key.into_key()) }
    }

    /// Opens a new [`Session`], to which keys can be attached. Dropping the session ends it. Resolves once a quorum of
    /// seats has acknowledged this node.
    pub fn open_session(&self) -> OpenSession {
        OpenSession::new(self.caller(), false)
    }

    /// Returns the node's own [`Session`], which all its handles share.
    ///
    /// The session is opened on first use. If it has ended, the next call opens a new one. Unlike a session from
    /// [`open_session`](Self::open_session), it stays open when the returned value is dropped, and normally lasts as
    /// long as the node.
    pub fn session(&self) -> OpenSession {
        OpenSession::new(self.caller(), true)
    }

    /// Waits until a session of any node has ended. The keys that were attached to it are then vacant.
    pub fn monitor(&self, session: SessionId) -> Monitor {
        Monitor { caller: self.caller().waiting(), session }
    }

    /// Watches a key, yielding its current state and then its changes.
    ///
    /// A swap shows as the old value followed by the new one, without a vacancy.
    ///
    /// The first state comes from a linearizable read, and later ones as one seat learns them. States arrive in order:
    /// for example a value in generation 0, vacant in generation 1, then a value in generation 1. A slow reader can
    /// skip states, but never misses the latest. The stream ends only after an error.
    ///
    /// # Examples
    ///
    /// ```
    /// # use futures::executor::LocalPool;
    /// # use futures::task::LocalSpawnExt;
    /// # use paxoskv_core::{Cluster, memory};
    /// # let (cluster, driver) = Cluster::builder("demo").cluster_size(1).seat(1)
    /// #     .storage(memory::MemoryStorage::new()).timer(memory::SystemTimer::new()).entropy([7; 32]).build()?;
    /// # let mut pool = LocalPool::new();
    /// # pool.spawner().spawn_local(async { driver.await.expect("memory does not fail") })?;
    /// # pool.run_until(async {
    /// use futures::StreamExt;
    ///
    /// let mut states = cluster.watch("notice");
    /// assert_eq!(states.next().await.expect("the watch is open")?.found, None);
    ///
    /// cluster.put("notice", "open").erasable().await?;
    /// let state = states.next().await.expect("the watch is open")?;
    /// assert_eq!(state.found.expect("there is a notice").value::<String>()?, "open");
    ///
    /// cluster.erase("notice").await?;
    /// let state = states.next().await.expect("the watch is open")?;
    /// assert_eq!((state.generation.0, state.found), (1, None));
    /// # Ok::<(), paxoskv_core::Error>(())
    /// # })?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn watch(&self, key: impl IntoKey) -> Watch {
        Watch::new(self.caller().waiting(), Target::new(key.into_key()))
    }

    /// Watches the string keys that start with `prefix`, or every key in the bucket if it is empty.
    ///
    /// The stream waits for a quorum and yields the current values, then changes as one seat learns them. Each
    /// key's states arrive in order, and the latest is never missed. So a map built from the stream converges to the
    /// store and never goes backwards. [`watch_map`](Self::watch_map) keeps such a map. To keep your own for a later
    /// stream, see [`WatchPrefix::resume`].
    pub fn watch_prefix(&self, prefix: &str) -> WatchPrefix {
        WatchPrefix::new(self.caller().waiting(), prefix)
    }

    /// Not part of the API: also passes warnings about slow sessions and the disk to `warn`, for hosts without a log.
    #[doc(hidden)]
    pub fn warn_with(&self, warn: fn(&str)) {
        self.shared.published.warn_with(warn);
    }

    /// Lists the string keys that start with `prefix`, or every key in the bucket if it is empty.
    ///
    /// The listing includes every write that was acknowledged before it was first polled. Without a quorum it waits,
    /// like a get, unless it is [`local`](Keys::local). It is not a snapshot: concurrent writes may or may not appear.
    /// Strings sort by length first, then by their bytes.
    pub fn keys(&self, prefix: &str) -> Keys {
        Keys::new(self.caller(), prefix)
    }

    /// Streams a consistent snapshot of all buckets, with values and fencing tokens.
    ///
    /// Writes pause for a few round trips, whatever the size of the store. A seat serves up to eight snapshots, and may
    /// discard one whose keys change much faster than they are read.
    ///
    /// Locks and the keys of clients' sessions are saved as vacant, with a higher next token. A key with a [TTL](Put::ttl)
    /// is kept, and has a second record in the bucket `$session`.
    ///
    /// # Examples
    ///
    /// ```
    /// # use futures::executor::LocalPool;
    /// # use futures::task::LocalSpawnExt;
    /// # use paxoskv_core::{Cluster, memory};
    /// # let (cluster, driver) = Cluster::builder("demo").cluster_size(1).seat(1)
    /// #     .storage(memory::MemoryStorage::new()).timer(memory::SystemTimer::new()).entropy([7; 32]).build()?;
    /// # let mut pool = LocalPool::new();
    /// # pool.spawner().spawn_local(async { driver.await.expect("memory does not fail") })?;
    /// # pool.run_until(async {
    /// use futures::TryStreamExt;
    ///
    /// cluster.put("region", "eu").await?;
    /// let keys: Vec<_> = cluster.backup().try_collect().await?;
    /// assert_eq!(keys.len(), 1);
    /// assert_eq!(keys[0].id.to_key().decode::<String>()?, "region");
    /// # Ok::<(), paxoskv_core::Error>(())
    /// # })?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// The stream yields [`Error::Refused`] if the seat no longer has the snapshot, or runs 0.1.2 and would leave out a
    /// key with a TTL.
    pub fn backup(&self) -> Backup {
        Backup::new(self.caller())
    }

    /// Creates a bucket if it does not exist, and resolves to its actual kind, which may differ from `kind`.
    ///
    /// A put into an unknown bucket creates it as [`BucketKind::Plain`], so create a droppable one before writing to
    /// it.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] if the name is empty or starts with `$`, or [`Error::TooLarge`] if it is too long.
    pub fn create_bucket(&self, name: &str, kind: BucketKind) -> CreateBucket {
        CreateBucket { caller: self.caller(), bucket: Bucket::new(name), kind }
    }

    /// Drops a droppable bucket, atomically making all its keys vacant. Resolves to `false` if the bucket does not
    /// exist. The name can be reused.
    ///
    /// # Errors
    /// The errors of [`create_bucket`](Self::create_bucket), and [`Error::InvalidArgument`] if the bucket is plain.
    pub fn drop_bucket(&self, name: &str) -> DropBucket {
        DropBucket { caller: self.caller(), bucket: Bucket::new(name) }
    }

    /// Fetches the cluster's status as this seat sees it. An observer asks a seat for its view. An instance with `peers`
    /// asks its own seat, and marks none as its own if it has none.
    pub fn status(&self) -> StatusCall {
        StatusCall { caller: self.caller() }
    }

    /// Streams this node's view of the cluster: the current status, then each change, until the node leaves. A slow
    /// reader skips intermediate statuses.
    pub fn statuses(&self) -> Statuses {
        Statuses { waiting: self.waiting(Topic::Status), seen: 0 }
    }

    /// Returns this node's request, ballot and batch counts since it started. They can lag slightly.
    pub fn counters(&self) -> Counters {
        self.shared.published.counters()
    }

    /// Waits until this node, without ever having joined, has been refused by every seat that it could reach, and
    /// returns the reason. It also resolves if the node's [addresses](Builder::dial) lead to different clusters.
    ///
    /// For a node that is accepted, this resolves only if its store later loses its seat, with [`Error::Removed`], so
    /// race it against other work. A node that seats have refused keeps dialling, and no longer counts as refused once
    /// it has a quorum.
    pub async fn refused(&self) -> Error {
        let mut waiting = self.waiting(Topic::Refusal);
        poll_fn(|cx| waiting.poll(cx, |state| state.refused())).await
    }

    /// Shuts the node down cleanly: notifies its peers, waits until pending writes are durable, and stops the driver.
    ///
    /// This ends the node's sessions, and so releases its locks. Later calls on any handle fail with [`Error::Closed`].
    /// If a guard is still held, its work can overlap the next holder's, so the node logs a warning. Use
    /// [`drain`](Self::drain) to let holders stop first.
    ///
    /// What has a TTL outlasts the node, unless its guard or session was dropped before. The node waits up to two
    /// seconds for such releases.
    ///
    /// It does not wait for a stalled disk: the driver then fails with [`Error::Storage`].
    // See `docs/operations/monitoring.md`.
    pub async fn leave(&self) {
        self.warn_if_holding();
        self.shared.releases.finish(self).await;
        self.leave_now().await;
    }

    /// Not part of the API: leaves without waiting for releases, for a page that is about to stop running.
    #[doc(hidden)]
    pub async fn leave_now(&self) {
        self.shared.releases.abandon(self);
        let (done, left) = oneshot::channel();
        // Both fail only if the driver has already stopped.
        self.shared.send(Command::Leave { done }).ok();
        left.await.ok();
    }

    /// Not part of the API: returns a handle for a host's own calls, to which the default timeout does not apply.
    #[doc(hidden)]
    pub fn without_default_timeout(&self) -> Self {
        Self { user: User::Library, ..self.clone() }
    }

    /// Runs code that logs outside the driver, so that its lines name this node too.
    fn log(&self, log: impl FnOnce()) {
        let _entered = self.shared.published.log_name.enter();
        log();
    }

    pub(crate) fn caller(&self) -> Caller {
        Caller::new(self)
    }

    fn waiting(&self, topic: Topic) -> Waiting {
        Waiting::new(self.shared.published.clone(), topic)
    }

    /// Returns a timestamped ID for a request that no lease is named after.
    pub(crate) fn new_request(&self) -> RequestId {
        RequestId::at(self.shared.published.unix_ms(), self.random())
    }

    pub(crate) fn random(&self) -> [u8; 16] {
        self.shared.random.lock().unwrap_or_else(PoisonError::into_inner).name()
    }
}

#[cfg(test)]
mod tests;
