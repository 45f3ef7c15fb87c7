//! Locks.

use std::future::IntoFuture;

use super::holding::{Try, holding};
use super::shared::{Shareable, holder, sharer};
use super::taking::{BUCKET, Otherwise, take};
use crate::api::call::{BoxFuture, Caller, timeout_method};
use crate::api::{Chosen, Cluster, IntoValue, Keys, Put};
use crate::types::{Effect, Error, Key, Value};
use crate::wire::Turn;

holding! {
    /// A lock that is held until it is released, dropped or lost: see [`Cluster::lock`].
    LockGuard, "the lock"
}

/// A lock to be awaited: see [`Cluster::lock`].
#[must_use = "a lock is not taken until it is awaited"]
pub struct Lock {
    caller: Caller,
    name: String,
    holder: Result<Value, Error>,
    shared: bool,
}

impl Cluster {
    /// The lock of that name, to be awaited: one holder at a time, in the whole cluster.
    ///
    /// Those who wait stand in a queue at one seat each, and one of them goes on when the holder releases the lock or
    /// is lost; nobody polls, and there is no stampede.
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
        Lock { caller: self.caller(), name: name.into(), holder: (&true).into_value(), shared: false }
    }

    /// The locks that are held, as far as one seat has learned: the keys are their names, the values what their holders say of
    /// [themselves](Lock::held_by), the generations their fencing tokens, and the owners their sessions. A lock that is held
    /// [shared](Lock::shared) is there once for each holder. A caller that waits for them to leave is there as well.
    pub fn locks(&self) -> Keys {
        self.keys("").library(BUCKET).meaning(holder)
    }

    /// Those of the [holders](Self::locks) that have their locks [shared](Lock::shared).
    pub fn shared_locks(&self) -> Keys {
        self.keys("").library(BUCKET).meaning(sharer)
    }
}

impl Lock {
    timeout_method!(caller);

    /// Names the holder for others, who find it in [`Cluster::locks`]. `true` unless set.
    pub fn held_by(mut self, holder: impl IntoValue) -> Self {
        self.holder = holder.into_value();
        self
    }

    /// Has the lock together with all others who want it shared: for those who only read. A caller that wants it alone waits until all
    /// of them have left, and those that come later wait behind that one.
    ///
    /// The fencing token is higher than that of each earlier holder, alone or not. So whatever is read has to refuse only
    /// tokens that are lower than the highest of a holder that was *alone*.
    ///
    /// From the first time on that a lock is wanted shared, everybody who takes it needs some round trips more.
    pub fn shared(mut self) -> Self {
        self.shared = true;
        self
    }

    /// Takes the lock if nobody has it, or if it is wanted shared and nobody has it alone.
    ///
    /// # Errors
    /// As to await the lock.
    pub async fn try_now(self) -> Result<Option<LockGuard>, Error> {
        self.run(Otherwise::GiveUp).await.map_err(|error| error.with_effect(Effect::None))
    }

    /// Takes the lock from whoever has it. Those that wait go on waiting, but one that waits at another seat may get the lock for a
    /// moment, and lose it.
    ///
    /// The holder [learns of it](LockGuard::lost), up to 10 s later, and one that hangs goes on when it wakes up. So what is done under a
    /// lock that can be stolen has to be safe by its [fencing token](LockGuard::token).
    ///
    /// # Errors
    /// As to await the lock. [`Error::InvalidArgument`] where it is wanted [shared](Self::shared).
    pub async fn steal(self) -> Result<LockGuard, Error> {
        if self.shared {
            return Err(Error::invalid("a lock is stolen to have it alone, not shared"));
        }
        granted(self.run(Otherwise::Steal).await.map_err(|error| error.with_effect(Effect::Unknown))?)
    }

    /// Boxed, so that the code is there once.
    fn run(self, otherwise: Otherwise) -> BoxFuture<Option<LockGuard>> {
        Box::pin(self.take(otherwise))
    }

    async fn take(self, otherwise: Otherwise) -> Result<Option<LockGuard>, Error> {
        let (holder, call) = (self.holder?, self.caller.begin());
        let put = |holder: Value| call.cluster.put(&self.name, holder).library(BUCKET);
        let taken = if self.shared {
            make_shareable(put(Value::yes()).due(call.due), otherwise).await?
        } else {
            match take(&call, Key::new(&self.name)?, put(holder.clone()), otherwise).await? {
                Try::Granted(holding) => return Ok(Some(LockGuard(holding))),
                Try::Taken(taken) => taken,
                Try::Interrupted => return Ok(None),
            }
        };
        if !taken.found().leases().is_empty() {
            return Ok(None);
        }
        let first_token = taken.generation().0.saturating_add(1);
        let lock = Shareable { call: &call, name: &self.name, holder, first_token };
        let holding =
            if self.shared { lock.with_others(otherwise).await } else { lock.alone(otherwise).await };
        Ok(holding?.map(LockGuard))
    }
}

/// Puts what stays for ever where those who want the lock alone put themselves. So they know that it can be shared.
async fn make_shareable(put: Put, otherwise: Otherwise) -> Result<Chosen, Error> {
    let chosen = put.clone().await?;
    match chosen.found().leases() {
        [] => Ok(chosen),
        _ if otherwise == Otherwise::GiveUp => Ok(chosen),
        _ => put.in_turn(Turn::Last).await,
    }
}

/// A caller that waits for a lock gets it, unless there is an error.
fn granted(guard: Option<LockGuard>) -> Result<LockGuard, Error> {
    guard.ok_or_else(|| Error::invalid("somebody has this lock for ever"))
}

impl IntoFuture for Lock {
    type Output = Result<LockGuard, Error>;
    type IntoFuture = BoxFuture<LockGuard>;
    fn into_future(self) -> Self::IntoFuture {
        let lock = self.run(Otherwise::Wait);
        Box::pin(async move { granted(lock.await.map_err(|error| error.with_effect(Effect::None))?) })
    }
}
