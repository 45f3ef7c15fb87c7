//! Sessions: leases that end when their node closes them or fails.

use std::fmt;
use std::future::{Future, IntoFuture, poll_fn};
use std::sync::{Mutex, PoisonError};
use std::task::Poll;

use futures::channel::oneshot;
use futures::{Stream, stream};

use super::call::{BoxFuture, Call, Caller, due_method, timeout_method};
use super::{Cluster, Shared};
use crate::driver::{Command, Deadline, Topic, Waiting};
use crate::types::{Effect, Error, SessionId, SessionState};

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
    cluster: Cluster,
    /// Whether dropping this value ends the session. False for the node's own session.
    owned: bool,
}

impl fmt::Debug for Session {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Session").field("id", &self.id.to_string()).finish_non_exhaustive()
    }
}

impl Session {
    /// Returns the session's ID, with which any node can attach keys to it, monitor it or send it messages.
    pub fn id(&self) -> SessionId {
        self.id
    }

    pub(super) fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// Returns the session's state, as far as this node knows.
    pub fn state(&self) -> SessionState {
        self.cluster.shared.published.session(self.id.n)
    }

    /// Streams the session's current state and then each change.
    ///
    /// A slow reader skips intermediate states. The stream finishes after reporting that the session has ended.
    pub fn states(&self) -> impl Stream<Item = SessionState> + Send + Unpin + use<> {
        let mut waiting = self.waiting();
        let mut seen: Option<SessionState> = None;
        stream::poll_fn(move |cx| {
            if seen.is_some_and(|seen| seen.ended) {
                return Poll::Ready(None);
            }
            let next = waiting.poll_session(cx, |state| Some(state).filter(|now| Some(*now) != seen));
            next.map(|state| {
                seen = Some(state);
                seen
            })
        })
    }

    fn waiting(&self) -> Waiting {
        Waiting::new(self.cluster.shared.published.clone(), Topic::Session(self.id.n))
    }

    /// Resolves once `wanted` returns `Some` for the session's state.
    pub(crate) fn until<T, F: Fn(SessionState) -> Option<T>>(
        &self,
        wanted: F,
    ) -> impl Future<Output = T> + use<T, F> {
        let mut waiting = self.waiting();
        poll_fn(move |cx| waiting.poll_session(cx, &wanted))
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
    /// This waits indefinitely for a quorum. Dropping a session from [`Cluster::open_session`] ends it in the
    /// background instead.
    ///
    /// # Errors
    /// [`Error::Closed`] if the node has left.
    pub async fn close(self) -> Result<(), Error> {
        self.close_until(Deadline::NEVER).await
    }

    /// Ends the session within another call's deadline.
    pub(crate) async fn close_until(self, due: Deadline) -> Result<(), Error> {
        Call { cluster: self.cluster.clone(), due }.end(self.id.lease()).await
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        if self.owned {
            // If the driver has stopped, the session ends anyway.
            self.cluster.shared.send(Command::CloseSession { n: self.id.n }).ok();
        }
    }
}

/// The node's own session, opened on first use.
#[derive(Default)]
pub(super) struct OwnSession(Mutex<Option<SessionId>>);

impl OwnSession {
    /// Returns the current session, first replacing it with `opened` if it is missing or has ended. This is atomic, so
    /// concurrent callers get the same session.
    pub(super) fn settle(
        &self,
        opened: Option<SessionId>,
        has_ended: impl FnOnce(SessionId) -> bool,
    ) -> Option<SessionId> {
        let mut own = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if own.is_none_or(has_ended) {
            *own = opened;
        }
        *own
    }
}

/// A call that opens a session. Created by [`Cluster::open_session`] and [`Cluster::session`].
#[must_use = "a session is not opened until this is awaited"]
pub struct OpenSession {
    pub(super) caller: Caller,
    /// Whether to return the node's own session instead of a new one.
    pub(super) own: bool,
}

impl OpenSession {
    timeout_method!(caller);
    due_method!(caller);

    async fn run(self) -> Result<Session, Error> {
        let call = self.caller.begin();
        let shared = &call.cluster.shared;
        let session = |id, owned| Session { id, cluster: call.cluster.clone(), owned };
        let settle = |opened| shared.own_session.settle(opened, |id| shared.published.session(id.n).ended);
        if let Some(id) = self.own.then(|| settle(None)).flatten() {
            return Ok(session(id, false));
        }
        let (id, (reply, answer)) = (shared.next_call(), oneshot::channel());
        shared.send(Command::OpenSession { call: id, due: call.due, reply })?;
        let mut answer = Opening { shared, answer };
        let opened =
            shared.answer(id, &mut answer.answer).await?.map_err(|error| error.with_effect(Effect::None))?;
        let mut opened = session(opened, true);
        if !self.own {
            return Ok(opened);
        }
        match settle(Some(opened.id)) {
            // Another call was faster; this call's session is dropped.
            Some(id) if id != opened.id => Ok(session(id, false)),
            _ => {
                opened.owned = false;
                Ok(opened)
            }
        }
    }
}

/// Closes the new session if the call's future is dropped before it receives the reply.
struct Opening<'a> {
    shared: &'a Shared,
    answer: oneshot::Receiver<Result<SessionId, Error>>,
}

impl Drop for Opening<'_> {
    fn drop(&mut self) {
        // From here on the driver fails to send the answer, and closes the session itself.
        self.answer.close();
        if let Ok(Some(Ok(session))) = self.answer.try_recv() {
            self.shared.send(Command::CloseSession { n: session.n }).ok();
        }
    }
}

impl IntoFuture for OpenSession {
    type Output = Result<Session, Error>;
    type IntoFuture = BoxFuture<Session>;
    fn into_future(self) -> Self::IntoFuture {
        Box::pin(self.run())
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
    /// this for sessions that their owners have abandoned.
    ///
    /// # Errors
    /// [`Error::Closed`] if this node has left, or [`Error::Overloaded`] if too many requests are in flight.
    pub fn end_session(&self, session: SessionId) -> impl Future<Output = Result<(), Error>> + Send + use<> {
        let call = self.caller().begin();
        async move { call.end(session.lease()).await }
    }

    /// Whether this session of the node was dropped or has ended.
    pub(crate) fn has_dropped(&self, n: u64) -> bool {
        self.shared.published.session(n).ended
    }

    /// Returns the [numbers](SessionId::n) of the sessions that this node has opened and not dropped, excluding [its
    /// own](Self::session).
    ///
    /// Every lock has a session, including while it is being waited for. A node that is about to be paused can ask
    /// another to [end](Self::end_session) these sessions.
    pub fn open_sessions(&self) -> Vec<u64> {
        let own = self.shared.own_session.settle(None, |_| false).map(|own| own.n);
        let mut all = self.shared.published.sessions();
        all.retain(|n| Some(*n) != own);
        all
    }
}
