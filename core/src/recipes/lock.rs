//! Locks.

use std::future::IntoFuture;
use std::pin::pin;

use super::draining::unless_draining;
use super::holding::{Holding, holding};
use super::lock_listing::{list_holders, list_sharers};
use super::release::release;
use super::request::{MaxHolders, Request};
use super::rivals::name_on_timeout;
use super::taking::{Otherwise, request};
use super::tenure::{Latch, Tenure, tenure_methods};
use crate::api::call::{BoxFuture, Caller, due_method, timeout_method};
use crate::api::{Cluster, IntoValue, Keys};
use crate::types::{Bucket, Error, Generation, Key, KeyId, LOCKS, SessionId, Value};

holding! {
    /// A held lock. Created by awaiting [`Cluster::lock`].
    ///
    /// Dropping the guard releases the lock. Unlike a local mutex, the lock can also be lost while the guard exists:
    /// run the protected work concurrently with [`lost`](Self::lost), and pass the [`token`](Self::token) to the
    /// resource.
    LockGuard, "the lock"
}

/// A lock request and its options. Created by [`Cluster::lock`].
///
/// Await it to wait for the lock, or call [`try_now`](Self::try_now) or [`steal`](Self::steal).
#[must_use = "a lock is not taken until it is awaited"]
pub struct Lock {
    caller: Caller,
    name: String,
    holder: Result<Value, Error>,
    shared: bool,
    limit: Option<u32>,
    pub(super) tenure: Tenure,
}

impl Cluster {
    /// Acquires the named cluster-wide lock, waiting until it is free.
    ///
    /// The lock is exclusive unless you request it as [`shared`](Lock::shared) or with a [`limit`](Lock::limit). It is
    /// held until the [`LockGuard`] is released or dropped, or the lock is lost. It is not reentrant: a second request
    /// from the same node waits like any other.
    ///
    /// Waiters get the lock in order of arrival, whichever nodes they use. There is no polling and no thundering herd.
    /// Dropping the future leaves the queue.
    ///
    /// # Order of waiters
    ///
    /// Shared, counting and exclusive requests form one queue. A request that does not wait cannot jump it, but one
    /// that steals goes first. After a steal, the waiters of a recently shared or counted lock queue again.
    ///
    /// Requests that arrive close together can change places:
    ///
    /// * Other seats learn of a waiter about a round trip after it arrives. Until then, their requests can overtake it.
    /// * If requests reach different seats while one client holds the lock, those seats' clocks decide their order.
    /// * One node's requests queue in the order of their calls, unless an earlier one takes over 2 s longer to arrive.
    ///
    /// A waiter goes to the back of the queue when its session is suspended, when the seat that has its request fails,
    /// or when the lock is requested as shared for the first time. Those behind a stored writer of a lock with a marker
    /// lose their order once. If the next waiter's seat stalls, a later waiter gets the lock, and the stalled seat's
    /// waiters go next. While the link between two seats is down, their waiters can overtake each other.
    ///
    /// # Losing the lock
    ///
    /// If the node loses contact with a quorum, [`LockGuard::lost`] resolves before the cluster can grant the lock to
    /// anyone else. This assumes that clocks run at about the same rate, the process is not paused, and nobody
    /// [steals](Lock::steal) the lock. To be safe without these assumptions, have the protected resource check the
    /// [fencing token](LockGuard::token).
    ///
    /// # Errors
    /// When awaited, [`Error::InvalidArgument`] if the [`held_by`](Lock::held_by) value cannot be encoded as CBOR, or
    /// [`Error::TooLarge`] if it or the name is too large. [`Error::Closed`] if the node is [draining](Self::drain).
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
    /// let guard = cluster.lock("printer").await?;
    /// assert!(guard.is_held());
    /// assert!(cluster.lock("printer").try_now().await?.is_none());
    /// let first = guard.token();
    /// guard.release().await?;
    ///
    /// let again = cluster.lock("printer").await?;
    /// assert!(again.token() > first); // the fencing token
    /// # Ok::<(), paxoskv_core::Error>(())
    /// # })?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn lock(&self, name: impl Into<String>) -> Lock {
        Lock {
            caller: self.caller(),
            name: name.into(),
            holder: Value::new(&true),
            shared: false,
            limit: None,
            tenure: Tenure::default(),
        }
    }

    /// Lists the held locks, with the guarantees of [`keys`](Self::keys).
    ///
    /// In each item, the key is the lock's name, the value is the holder's [description](Lock::held_by), the generation
    /// is its fencing token, and the owner is its session. A shared or counting lock appears once per holder.
    /// [`Listed::lock_status`](crate::Listed::lock_status) has its mode, its limit and the number of waiters.
    pub fn locks(&self) -> Keys {
        self.keys("").library(LOCKS).meaning(list_holders)
    }

    /// Like [`locks`](Self::locks), but lists only the holders of [shared](Lock::shared) and [counting](Lock::limit)
    /// locks.
    pub fn shared_locks(&self) -> Keys {
        self.keys("").library(LOCKS).meaning(list_sharers)
    }
}

impl Lock {
    timeout_method!(caller);
    due_method!(caller);
    tenure_methods!();

    /// Sets the description of the holder that [`Cluster::locks`] shows. The default is the value `true`.
    pub fn held_by(mut self, holder: impl IntoValue) -> Self {
        self.holder = holder.into_value();
        self
    }

    /// Requests the lock in shared mode, in which any number of readers can hold it at once.
    ///
    /// An exclusive request waits until all shared holders have left, and later shared requests wait behind it.
    ///
    /// A shared holder's fencing token is higher than that of every earlier holder, shared or exclusive. Since shared
    /// holders overlap, a resource should reject a reader's token only if an *exclusive* holder has presented a higher
    /// one.
    ///
    /// Every request for a lock that was recently shared takes four round trips instead of one.
    pub fn shared(mut self) -> Self {
        self.shared = true;
        self
    }

    /// Makes this a counting lock, or semaphore: at most `holders` hold it at once, each with its own fencing token.
    ///
    /// Requests are granted in order of arrival. If they name different limits, a request waits until it fits the
    /// lowest among its own and those of all earlier requests that remain. So no holder's limit is ever exceeded. An
    /// exclusive request has the limit 1, and a [shared](Self::shared) one has none.
    ///
    /// A limit of 0, or one on a shared request, is an [`Error::InvalidArgument`].
    pub fn limit(mut self, holders: u32) -> Self {
        self.limit = Some(holders);
        self
    }

    /// Not part of the API: for a node that leaves after this lock. A release then leaves the session to end with the
    /// node, and the cluster keeps no record of it. The request can fail with [`Error::LeaseEnded`].
    #[doc(hidden)]
    pub fn before_leaving(mut self) -> Self {
        self.tenure.latch = Latch::InsteadOfSession;
        self
    }

    /// Acquires the lock if it is available, and returns `None` instead of waiting for the holder.
    ///
    /// A shared or counting request succeeds if there is room for it, and no earlier request is waiting.
    /// This still waits for a quorum, so consider setting a [`timeout`](Self::timeout).
    ///
    /// # Errors
    /// The errors of [`Cluster::lock`].
    pub async fn try_now(self) -> Result<Option<LockGuard>, Error> {
        Ok(self.run_for_guard(Otherwise::GiveUp).await?.map(LockGuard))
    }

    /// Takes the lock from its current holders by ending their sessions.
    ///
    /// Waiters keep their sessions, but those of a recently shared lock queue again. One may get the lock briefly and
    /// lose it, and a request [within](Self::bound_to) a session may fail with [`Error::LeaseEnded`]. A request that
    /// has won counts as a holder, even if its client has yet to hear of that. A holder within the same session as this
    /// request loses only the lock. If it is [detached](LockGuard::detach) it is not notified, because the session can
    /// still be renewed.
    ///
    /// The previous holder is [notified](LockGuard::lost) only afterwards, up to 10 s later, and one that is paused
    /// continues its work when it resumes. Steal only locks whose [fencing tokens](LockGuard::token) are checked.
    ///
    /// # Errors
    /// The errors of [`Cluster::lock`], and [`Error::InvalidArgument`] if the request is shared or counting. That
    /// is also the error for a request within the holder's own [`LockGuard::session`], or within a holder's session
    /// that was opened over HTTP.
    pub async fn steal(self) -> Result<LockGuard, Error> {
        granted(self.run_for_guard(Otherwise::Steal).await?)
    }

    /// Releases the lock on behalf of `session`, from any node. Returns `false` if that session does not hold it.
    ///
    /// This is for a guard that was [detached](LockGuard::detach). Pass its fencing token, so that a delayed call
    /// cannot release a later acquisition by the same session. A session that was opened for this lock ends with it,
    /// unless it has a TTL and further claims.
    ///
    /// If a node fails while it requests a lock [within](Self::bound_to) a TTL session, the session may hold the lock,
    /// or get it later. Release it without a token: if the session does not hold the lock, that withdraws its pending
    /// requests for it, which fail with [`Error::LeaseEnded`].
    ///
    /// # Errors
    /// The errors of [`Cluster::lock`].
    pub async fn release_for(self, session: SessionId, token: Option<Generation>) -> Result<bool, Error> {
        release(&self.caller.begin(), LOCKS, &self.name, session, token).await
    }

    fn run_for_guard(self, otherwise: Otherwise) -> BoxFuture<Option<Holding>> {
        unless_draining(self.caller.cluster.clone(), self.name.clone(), self.run(otherwise))
    }

    /// Boxed to avoid duplicating the code in every caller.
    pub(super) fn run(mut self, otherwise: Otherwise) -> BoxFuture<Option<Holding>> {
        Box::pin(async move {
            let (max_holders, holder) = (self.max_holders(otherwise)?, self.holder.clone()?);
            let (call, claim) =
                (self.caller.clone().begin(), KeyId::new(Bucket::system(LOCKS), Key::new(&self.name)?));
            self.tenure.line_up(&call, &claim);
            let (call, tenure) = (&call, &self.tenure);
            let own = Request { call, tenure, name: &self.name, holder, max_holders, otherwise };
            let attempts = pin!(own.acquire());
            let request = pin!(request(call, tenure, &claim, otherwise, attempts));
            name_on_timeout(
                call,
                (LOCKS, &self.name),
                otherwise == Otherwise::Wait && !tenure.is_delegated,
                request,
            )
            .await
        })
    }

    fn max_holders(&self, otherwise: Otherwise) -> Result<MaxHolders, Error> {
        let why = match (self.shared, self.limit) {
            (false, None | Some(1)) => return Ok(MaxHolders::EXCLUSIVE),
            (true, Some(_)) => "a lock cannot be both shared and limited: choose one",
            (false, Some(0)) => "a lock's limit must be at least 1",
            (true, None) if otherwise == Otherwise::Steal => "cannot steal a lock in shared mode",
            (true, None) => return Ok(MaxHolders::Unlimited),
            (false, Some(_)) if otherwise == Otherwise::Steal => {
                "cannot steal a lock with a limit: omit the limit"
            }
            (false, Some(holders)) => return Ok(MaxHolders::AtMost { holders }),
        };
        Err(Error::invalid(why))
    }
}

/// Unwraps the result of a wait, which is `None` only if the lock can never be released.
fn granted(holding: Option<Holding>) -> Result<LockGuard, Error> {
    holding
        .map(LockGuard)
        .ok_or_else(|| Error::invalid("this lock is held permanently and cannot be acquired"))
}

impl IntoFuture for Lock {
    type Output = Result<LockGuard, Error>;
    type IntoFuture = BoxFuture<LockGuard>;
    fn into_future(mut self) -> Self::IntoFuture {
        self.caller = self.caller.waiting();
        let lock = self.run_for_guard(Otherwise::Wait);
        Box::pin(async move { granted(lock.await?) })
    }
}
