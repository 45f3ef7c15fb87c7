//! Locks.

use std::future::IntoFuture;
use std::pin::pin;

use super::holders::{BUCKET, holder, sharer};
use super::holding::{Holding, Try, holding};
use super::release::release;
use super::shared::Shareable;
use super::taking::{Otherwise, request, take};
use super::tenure::{Latch, Tenure, tenure_methods};
use crate::api::call::{BoxFuture, Call, Caller, due_method, timeout_method};
use crate::api::{Cluster, IntoValue, Keys, Put};
use crate::types::{Bucket, Error, Generation, Key, KeyId, SessionId, Value};
use crate::wire::Turn;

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
    pub(super) tenure: Tenure,
}

impl Cluster {
    /// Acquires the named cluster-wide lock, waiting until it is free.
    ///
    /// The lock is exclusive unless you request it as [`shared`](Lock::shared). It is held until the [`LockGuard`] is
    /// released or dropped, or the lock is lost. It is not reentrant: a second request from the same node waits like
    /// any other.
    ///
    /// Waiters get the lock in order of arrival, whichever nodes they use. There is no polling and no thundering herd.
    /// Dropping the future leaves the queue.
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
    /// [`Error::TooLarge`] if it or the name is too large.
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
            tenure: Tenure::default(),
        }
    }

    /// Lists the held locks, with the guarantees of [`keys`](Self::keys).
    ///
    /// In each item, the key is the lock's name, the value is the holder's [description](Lock::held_by), the generation
    /// is its fencing token, and the owner is its session. A [shared](Lock::shared) lock appears once per holder. An
    /// exclusive request that is waiting for shared holders to leave also appears.
    pub fn locks(&self) -> Keys {
        self.keys("").library(BUCKET).meaning(holder)
    }

    /// Like [`locks`](Self::locks), but lists only the [shared](Lock::shared) holders.
    pub fn shared_locks(&self) -> Keys {
        self.keys("").library(BUCKET).meaning(sharer)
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
    /// Once a lock has been requested in shared mode, every later acquisition of it takes extra round trips.
    pub fn shared(mut self) -> Self {
        self.shared = true;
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
    /// A shared request succeeds unless an exclusive request holds the lock or is waiting for shared holders to leave.
    /// This still waits for a quorum, so consider setting a [`timeout`](Self::timeout).
    ///
    /// # Errors
    /// The errors of [`Cluster::lock`].
    pub async fn try_now(self) -> Result<Option<LockGuard>, Error> {
        Ok(self.run(Otherwise::GiveUp).await?.map(LockGuard))
    }

    /// Takes the lock from its current holders by ending their sessions.
    ///
    /// Waiters keep their sessions. One may get the lock briefly and lose it, and a request [within](Self::bound_to) a
    /// session may fail with [`Error::LeaseEnded`]. A request that has won counts as a holder, even if its client has
    /// yet to hear of that. A holder within the same session as this request loses only the lock. If it
    /// is [detached](LockGuard::detach) it is not notified, because the session can still be renewed.
    ///
    /// The previous holder is [notified](LockGuard::lost) only afterwards, up to 10 s later, and one that is paused
    /// continues its work when it resumes. Steal only locks whose [fencing tokens](LockGuard::token) are checked.
    ///
    /// # Errors
    /// The errors of [`Cluster::lock`], and [`Error::InvalidArgument`] if the request is [shared](Self::shared). That
    /// is also the error for a request within the holder's own [`LockGuard::session`], or within a holder's session
    /// that was opened over HTTP.
    pub async fn steal(self) -> Result<LockGuard, Error> {
        granted(self.run(Otherwise::Steal).await?)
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
        release(&self.caller.begin(), BUCKET, &self.name, session, token).await
    }

    /// Boxed to avoid duplicating the code in every caller.
    pub(super) fn run(mut self, otherwise: Otherwise) -> BoxFuture<Option<Holding>> {
        Box::pin(async move {
            if self.shared && otherwise == Otherwise::Steal {
                return Err(Error::invalid("cannot steal a lock in shared mode"));
            }
            let (call, claim) =
                (self.caller.clone().begin(), KeyId::new(Bucket::system(BUCKET), Key::new(&self.name)?));
            self.tenure.line_up(&call, &claim);
            request(&call, &self.tenure, claim, otherwise, pin!(self.take(&call, otherwise))).await
        })
    }

    async fn take(&self, call: &Call, otherwise: Otherwise) -> Result<Option<Holding>, Error> {
        let holder = self.holder.clone()?;
        let put = |holder: Value| call.cluster.put(&self.name, holder).library(BUCKET);
        let taken = if self.shared {
            self.tenure.enter(call).await;
            make_shareable(put(Value::yes()).due(call.due), otherwise).await?
        } else {
            match take(call, &self.tenure, Key::new(&self.name)?, put(holder.clone()), otherwise).await? {
                Try::Granted(holding) => return Ok(Some(holding)),
                Try::Taken(taken) => taken,
                Try::Interrupted => return Ok(None),
            }
        };
        if !taken.found().leases().is_empty() {
            return Ok(None);
        }
        self.tenure.move_to_gate();
        let first_token = taken.generation().0.saturating_add(1);
        let lock = Shareable { call, tenure: &self.tenure, name: &self.name, holder, first_token };
        if self.shared { lock.with_others(otherwise).await } else { lock.alone(otherwise).await }
    }
}

/// Writes a permanent marker to the lock's key. Exclusive requests find it there and switch to the shared protocol.
///
/// It must not end a lease instead. If the first shared holder ended a lease to which all locks of this name were
/// attached, that end could still be in flight when another client acquired the lock exclusively.
fn make_shareable(put: Put, otherwise: Otherwise) -> Put {
    if otherwise == Otherwise::GiveUp { put } else { put.in_turn(Turn::Last) }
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
    fn into_future(self) -> Self::IntoFuture {
        let lock = self.run(Otherwise::Wait);
        Box::pin(async move { granted(lock.await?) })
    }
}
