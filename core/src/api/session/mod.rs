//! Sessions: leases that end when their node closes them or fails, or when their TTL runs out.

pub(super) mod attached;
mod claims;
pub(super) mod open;
mod order;
mod recent;
mod releases;
pub(super) mod renewal;
mod role;
pub(super) mod ttl;

use std::fmt;
use std::future::{Future, IntoFuture, poll_fn};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;
use std::task::Poll;
use std::time::Duration;

use futures::future::select;
use futures::{FutureExt, Stream, stream};

use super::Cluster;
use super::call::{BoxFuture, Call, Caller, timeout_method};
use crate::driver::{Command, Deadline, Task, Topic, Waiting};
use crate::timer::Moment;
use crate::types::{Error, Lease, SessionId, SessionState};
use attached::release_opener;
use renewal::Renewal;
use role::{Closing, OnDrop, Role};

pub(super) use order::Order;
pub(crate) use order::{Position, Queue};
pub(super) use recent::Recent;
pub(super) use releases::Releases;

/// The first number under which TTL sessions are published. The node's other sessions use their own numbers.
const FIRST_TTL_KEY: u64 = 1 << 63;

/// A lease that ties keys to the lifetime of this node.
///
/// Create one with [`Cluster::open_session`], and attach keys to it with [`Put::bound_to`](crate::Put::bound_to). When
/// the session ends, all its keys become vacant atomically. It ends when:
///
/// * It is [closed](Self::close) or dropped. Dropping does not end the node's own [`Cluster::session`].
/// * Its node leaves the cluster.
/// * A quorum of seats has suspected the node for [`session_grace`](crate::Settings::session_grace).
/// * Any node calls [`Cluster::end_session`] on it.
///
/// A session with a [TTL](crate::OpenSession::ttl) does not depend on its node. It ends when it is closed, dropped or
/// not renewed in time.
///
/// # Suspension
///
/// A session is not a connection: it survives a disconnection that is shorter than the grace period. If no quorum
/// acknowledges the node for [`suspend_after`](crate::Settings::suspend_after), the session is *suspended*: the cluster
/// may soon end it, and the node may not be able to find out. A suspended session can resume with its keys intact, but
/// an ended one never does. Use [`states`](Self::states) to follow both.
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
/// let session = cluster.open_session().await?;
/// cluster.put("worker/1", "online").bound_to(&session).await?;
/// assert_eq!(cluster.owner("worker/1").await?, Some(session.id()));
///
/// session.close().await?;
/// assert_eq!(cluster.get("worker/1").await?, None);
/// # Ok::<(), paxoskv_core::Error>(())
/// # })?;
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[must_use = "dropping a session ends it"]
pub struct Session {
    id: SessionId,
    /// The session to which entries are attached: `id`, or a stand-in for it.
    anchor: SessionId,
    cluster: Cluster,
    role: Role,
    on_drop: OnDrop,
    closing: Closing,
    /// The number under which the state is published.
    key: u64,
    ttl: Option<Duration>,
    /// Narrow this value to one claim within the session, from the outermost to its own.
    scopes: Vec<Arc<Scope>>,
    /// Whether the ends that the replica does not report are being watched.
    is_watched: AtomicBool,
    /// Whether claims may be held within this session.
    has_views: AtomicBool,
}

/// A claim's share of a session, which a latch can end earlier.
struct Scope {
    latch: Lease,
    has_ended: AtomicBool,
}

impl Scope {
    fn new(latch: Lease) -> Arc<Self> {
        Arc::new(Self { latch, has_ended: AtomicBool::new(false) })
    }
}

fn narrowed(scopes: &[Arc<Scope>], state: SessionState) -> SessionState {
    SessionState { ended: state.ended || scopes.iter().any(|scope| scope.has_ended.load(SeqCst)), ..state }
}

impl fmt::Debug for Session {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Session").field("id", &self.id.to_string()).finish_non_exhaustive()
    }
}

impl Session {
    fn new(cluster: &Cluster, id: SessionId, role: Role, on_drop: OnDrop) -> Self {
        let (cluster, scopes, is_watched) = (cluster.clone(), Vec::new(), AtomicBool::new(false));
        Self {
            id,
            anchor: id,
            cluster,
            role,
            on_drop,
            closing: Closing::Lease,
            key: id.n,
            ttl: None,
            scopes,
            is_watched,
            has_views: AtomicBool::new(false),
        }
    }

    /// A TTL session that is suspended at `deadline`.
    fn with_ttl(cluster: &Cluster, id: SessionId, ttl: Duration, deadline: Moment) -> Self {
        let (mut session, key) =
            (Self::new(cluster, id, Role::Ttl, OnDrop::Keep), FIRST_TTL_KEY | cluster.shared.next_call().0);
        (session.key, session.ttl) = (key, Some(ttl));
        cluster.shared.published.open_ttl(key, deadline);
        session
    }

    /// A TTL session that is renewed while this value exists.
    fn renewing(cluster: &Cluster, renewal: Renewal, on_drop: OnDrop) -> Self {
        let mut session = Self::with_ttl(cluster, renewal.id, renewal.ttl(), renewal.deadline());
        session.on_drop = on_drop;
        session.spawn(Box::pin(renewal.keep_alive(cluster.clone(), session.key)));
        session
    }

    /// A TTL session whose remote client renews it and tracks its deadline.
    pub(crate) fn renewed_elsewhere(cluster: &Cluster, id: SessionId, ttl: Duration) -> Self {
        Self::with_ttl(cluster, id, ttl, Moment::default().after(Duration::MAX))
    }

    /// Another value for the same session, which neither renews nor ends it.
    pub(crate) fn view(&self) -> Self {
        self.has_views.store(true, SeqCst);
        let mut view = Self::new(&self.cluster, self.id, Role::View, OnDrop::Keep);
        (view.anchor, view.key, view.ttl, view.scopes) =
            (self.anchor, self.key, self.ttl, self.scopes.clone());
        view
    }

    /// The leases of an entry that is attached to this value.
    pub(crate) fn leases(&self) -> impl Iterator<Item = Lease> {
        self.scopes.iter().map(|scope| scope.latch.clone()).chain([self.anchor.lease()])
    }

    /// The narrowest lease of this value.
    pub(crate) fn own_lease(&self) -> Lease {
        self.scopes.last().map_or(self.id.lease(), |scope| scope.latch.clone())
    }

    /// Has the driver run `task` until this value has ended or is dropped.
    fn spawn(&self, task: Task) {
        let ended = self.until_known(|state| state.ended.then_some(()));
        self.cluster.shared.send(Command::Spawn(Box::pin(select(ended, task).map(drop)))).ok();
    }

    /// Watches for an end that another node causes. This occupies a request, so it starts only when someone waits.
    pub(crate) fn watch_ends(&self) {
        if self.is_watched.swap(true, SeqCst) {
            return;
        }
        let whole = (self.ttl.is_some() || self.anchor != self.id).then_some(None);
        for scope in self.scopes.last().cloned().map(Some).into_iter().chain(whole) {
            let (call, key, session) = (self.cluster.caller().begin(), self.key, self.anchor.lease());
            self.spawn(Box::pin(async move {
                let (shared, published) = (&call.cluster.shared, &call.cluster.shared.published);
                while call.ended(scope.as_ref().map_or(&session, |scope| &scope.latch)).await.is_err() {
                    if shared
                        .sleep_until(published.now().saturating_add(shared.settings.retry_after))
                        .await
                        .is_err()
                    {
                        return;
                    }
                }
                match scope {
                    Some(scope) => scope.has_ended.store(true, SeqCst),
                    None if key < FIRST_TTL_KEY => call.cluster.abandon_session(key),
                    None => published.forget_session(key),
                }
                published.notify_session(key);
            }));
        }
    }

    /// Returns the [TTL](crate::OpenSession::ttl), or `None` if the session is tied to its node's connection.
    pub fn ttl(&self) -> Option<Duration> {
        self.ttl
    }

    /// Returns how long a TTL session lasts without another renewal, or `None` if the session has no TTL.
    ///
    /// It is suspended at zero, just before its claims can pass on. Work that takes time to stop should stop earlier.
    pub fn time_left(&self) -> Option<Duration> {
        self.ttl.map(|_| match self.state() {
            SessionState { suspended: false, ended: false, .. } => {
                self.cluster.shared.published.ttl_left(self.key)
            }
            _ => Duration::ZERO,
        })
    }

    /// Drops this value without ending the session, and returns the session's ID.
    ///
    /// A TTL session is no longer renewed, until some node [resumes](Cluster::resume_session) it. Any other session
    /// lasts as long as this node.
    pub fn detach(mut self) -> SessionId {
        self.on_drop = OnDrop::Keep;
        self.id
    }

    /// Returns the session's ID, with which any node can attach keys to it, monitor it or send it messages.
    pub fn id(&self) -> SessionId {
        self.id
    }

    pub(crate) fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// Returns the session's state, as far as this node knows.
    pub fn state(&self) -> SessionState {
        narrowed(&self.scopes, self.role.sees(self.cluster.shared.published.session(self.key)))
    }

    /// Streams the session's current state and then each change.
    ///
    /// A slow reader skips intermediate states. The stream finishes after reporting that the session has ended.
    pub fn states(&self) -> impl Stream<Item = SessionState> + Send + Unpin + use<> {
        self.watch_ends();
        let (mut waiting, scopes) = (self.waiting(), self.scopes.clone());
        let mut seen: Option<SessionState> = None;
        stream::poll_fn(move |cx| {
            if seen.is_some_and(|seen| seen.ended) {
                return Poll::Ready(None);
            }
            let next = waiting
                .poll_session(cx, |state| Some(narrowed(&scopes, state)).filter(|now| Some(*now) != seen));
            next.map(|state| {
                seen = Some(state);
                seen
            })
        })
    }

    fn waiting(&self) -> Waiting {
        Waiting::new(self.cluster.shared.published.clone(), Topic::Session(self.key))
    }

    /// Resolves once `wanted` returns `Some` for the session's state.
    pub(crate) fn until<T, F: Fn(SessionState) -> Option<T>>(
        &self,
        wanted: F,
    ) -> impl Future<Output = T> + use<T, F> {
        self.watch_ends();
        self.until_known(wanted)
    }

    /// Like `until`, without asking the cluster.
    fn until_known<T, F: Fn(SessionState) -> Option<T>>(
        &self,
        wanted: F,
    ) -> impl Future<Output = T> + use<T, F> {
        let (mut waiting, scopes, role) = (self.waiting(), self.scopes.clone(), self.role);
        poll_fn(move |cx| waiting.poll_session(cx, |state| wanted(narrowed(&scopes, role.sees(state)))))
    }

    /// Waits until this node knows that the session has ended.
    ///
    /// A node that is cut off may learn this long after its keys have become vacant. To stop work in time, watch
    /// [`states`](Self::states) for a suspension.
    pub async fn ended(&self) {
        self.until(|state| state.ended.then_some(())).await;
    }

    /// Ends the session, and waits until the cluster has chosen that end. Its keys are then vacant.
    ///
    /// This waits for a quorum, up to any [default timeout](crate::Builder::default_timeout). After that, or if it is
    /// dropped, a session from [`Cluster::open_session`] ends in the background instead.
    ///
    /// # Errors
    /// [`Error::Closed`] if the node has left.
    pub async fn close(self) -> Result<(), Error> {
        self.close_boxed().await
    }

    fn close_boxed(self) -> BoxFuture<()> {
        let timeout = self.cluster.shared.default_timeout;
        let due = timeout.map_or(Deadline::NEVER, |timeout| Deadline::after(self.cluster.now(), timeout));
        Box::pin(self.close_until(due))
    }

    /// Ends the session within another call's deadline.
    pub(crate) async fn close_until(mut self, due: Deadline) -> Result<(), Error> {
        let call = Call { cluster: self.cluster.clone(), due };
        let stand_ins = call.cluster.shared.published.stand_ins(self.key);
        self.give_up();
        if self.closing == Closing::OpeningClaim {
            Box::pin(release_opener(&call, self.id)).await?;
            self.on_drop = OnDrop::Keep;
            return Ok(());
        }
        for stand_in in stand_ins.into_iter().filter(|_| self.scopes.is_empty()) {
            call.end(stand_in.lease()).await?;
        }
        call.end(self.closing_lease()).await?;
        if self.is_released_by_call() {
            self.on_drop = OnDrop::Keep;
        }
        Ok(())
    }

    /// Whether ending this value takes a call, because the replica does not track its lease.
    fn is_released_by_call(&self) -> bool {
        self.id.has_ttl() || self.role.keeps_state()
    }

    /// The lease that closing this value ends, unless its session may be shared.
    fn closing_lease(&self) -> Lease {
        if self.serves_all_attempts() { self.own_lease() } else { self.id.lease() }
    }

    /// Publishes the end before it is proposed, so that no claim within this session counts as held once it is free.
    fn give_up(&self) {
        let shared = &self.cluster.shared;
        match self.scopes.last().filter(|_| self.is_scope()) {
            Some(scope) => {
                scope.has_ended.store(true, SeqCst);
                shared.published.notify_session(self.key);
            }
            None if self.role.keeps_state() => shared.published.forget_session(self.key),
            // The node's own session has several values, any of which can have views.
            None if self.on_drop == OnDrop::Keep || self.has_views.load(SeqCst) => {
                self.cluster.abandon_session(self.key)
            }
            None => {}
        }
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        if self.role.keeps_state() || self.on_drop == OnDrop::End {
            self.give_up();
        }
        // If the driver has stopped, the session ends anyway, at the latest after its TTL.
        match self.on_drop {
            OnDrop::Keep => {}
            OnDrop::End if self.is_released_by_call() => self.release_in_background(),
            OnDrop::End => drop(self.cluster.shared.send(Command::CloseSession { n: self.id.n })),
        }
    }
}

/// A call that waits for a session to end. Created by [`Cluster::monitor`].
#[must_use = "this does nothing until it is awaited"]
pub struct Monitor {
    pub(super) caller: Caller,
    pub(super) session: SessionId,
}

impl Monitor {
    timeout_method!(caller);
}

impl IntoFuture for Monitor {
    type Output = Result<(), Error>;
    type IntoFuture = BoxFuture<()>;
    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move { self.caller.begin().ended(&self.session.lease()).await })
    }
}

impl Cluster {
    /// Ends a session of any node, and waits until the cluster has chosen that end.
    ///
    /// The owner finds out only afterwards, like the holder of a [stolen](crate::recipes::Lock::steal) lock, so use
    /// this for sessions that their owners have abandoned. Claims that a session without a TTL has acquired after a
    /// suspension end once its owner has found out, or has failed.
    ///
    /// # Errors
    /// [`Error::Closed`] if this node has left, or [`Error::Overloaded`] if too many requests are in flight.
    pub fn end_session(&self, session: SessionId) -> impl Future<Output = Result<(), Error>> + Send + use<> {
        let call = self.caller().begin();
        Box::pin(async move { call.end(session.lease()).await }) as BoxFuture<()>
    }

    /// Whether this session of the node was dropped or has ended.
    pub(crate) fn has_dropped(&self, n: u64) -> bool {
        self.shared.published.session(n).ended
    }

    /// Returns the [numbers](SessionId::n) of the sessions that this node has opened and not dropped, excluding [its
    /// own](Self::session).
    ///
    /// TTL sessions are left out too.
    ///
    /// Every lock has a session, including while it is being waited for. A node that is about to be paused can ask
    /// another to [end](Self::end_session) these sessions.
    pub fn open_sessions(&self) -> Vec<u64> {
        let own = self.shared.own_session.settle(None, |_| false).map(|own| own.n);
        let mut all = self.shared.published.sessions();
        all.retain(|n| Some(*n) != own);
        all
    }

    /// Gives up all [open sessions](Self::open_sessions), and returns their numbers.
    ///
    /// Their locks count as lost when this returns, even if the driver is not polled, so another node can safely
    /// [end](Self::end_session) the sessions while this one is paused. Waiting lock requests queue again.
    pub fn abandon_sessions(&self) -> Vec<u64> {
        let all = self.open_sessions();
        all.iter().for_each(|n| self.abandon_session(*n));
        all
    }

    fn abandon_session(&self, n: u64) {
        self.shared.published.forget_session(n);
        // If the driver has stopped, the session ends anyway.
        self.shared.send(Command::CloseSession { n }).ok();
    }
}
