//! Barriers.

use std::future::IntoFuture;
use std::pin::pin;

use futures::StreamExt;
use futures::future::{Either, select};

use crate::api::call::{BoxFuture, Call, Caller, timeout_method};
use crate::api::{Cluster, Get, Put, Session};
use crate::driver::Deadline;
use crate::types::{BARRIER_OPEN, BARRIERS as BUCKET, Effect, Error, Generation, Key, SessionId};

/// The maximum number of parties.
const PARTIES: u32 = 4_096;

/// A handle to a named, single-use barrier. Created by [`Cluster::barrier`].
#[derive(Clone, Debug)]
pub struct Barrier {
    cluster: Cluster,
    name: String,
    parties: u32,
}

impl Cluster {
    /// Returns a handle to the named barrier, which opens when `parties` callers are waiting at the same time.
    ///
    /// Once open, the barrier stays open permanently. `parties` must be from 1 to 4,096, and the same for all callers.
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
    /// use std::future::IntoFuture;
    /// use std::time::Duration;
    ///
    /// let barrier = cluster.barrier("start", 2);
    /// let alone = barrier.wait().timeout(Duration::from_millis(20)).await;
    /// assert_eq!(alone.unwrap_err().code(), "Timeout");
    /// let (one, other) = futures::join!(barrier.wait().into_future(), barrier.wait().into_future());
    /// assert!(one.is_ok() && other.is_ok());
    /// # Ok::<(), paxoskv_core::Error>(())
    /// # })?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn barrier(&self, name: impl Into<String>, parties: u32) -> Barrier {
        Barrier { cluster: self.clone(), name: name.into(), parties }
    }
}

impl Barrier {
    /// Waits until all parties have arrived.
    ///
    /// A party whose session is suspended or ends gives up its slot, and arrives again once it reconnects. Resolves to
    /// the fencing token of the slot that this party took, or to 0 if all slots were taken. Once the barrier is open,
    /// a late party can get the same number as an earlier one.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] if the number of parties is not from 1 to 4,096.
    pub fn wait(&self) -> BarrierWait {
        BarrierWait { caller: self.cluster.caller(), barrier: self.clone() }
    }
}

/// A call that waits at a barrier. Created by [`Barrier::wait`].
#[must_use = "a barrier wait does nothing until it is awaited"]
pub struct BarrierWait {
    caller: Caller,
    barrier: Barrier,
}

impl BarrierWait {
    timeout_method!(caller);
}

impl IntoFuture for BarrierWait {
    type Output = Result<Generation, Error>;
    type IntoFuture = BoxFuture<Generation>;
    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move {
            let Barrier { name, parties, .. } = self.barrier;
            if !(1..=PARTIES).contains(&parties) {
                return Err(Error::invalid(format!("a barrier must have 1 to {PARTIES} parties")));
            }
            let call = self.caller.begin();
            let party = Party { cluster: call.cluster, due: call.due, name, parties };
            party.run().await.map_err(|error| error.with_effect(Effect::None))
        })
    }
}

/// One waiting party.
struct Party {
    cluster: Cluster,
    due: Deadline,
    name: String,
    parties: u32,
}

impl Party {
    async fn run(self) -> Result<Generation, Error> {
        loop {
            let session = self.cluster.open_session().due(self.due).await?;
            let Some(grant) = session.grant() else { continue };
            let passed = {
                let lost = pin!(session.until(move |state| grant.loss(state)));
                match select(pin!(self.wait_with(&session)), lost).await {
                    Either::Left((Err(Error::LeaseEnded), _)) | Either::Right(_) => None,
                    Either::Left((passed, _)) => passed?,
                }
            };
            if let Some(token) = passed {
                return Ok(token);
            }
            // Vacate the old place before taking another, or this party would count twice.
            session.close_until(self.due).await?;
        }
    }

    /// Returns the place's fencing token once the barrier opens, or `None` to retry because a place may have become
    /// free.
    async fn wait_with(&self, session: &Session) -> Result<Option<Generation>, Error> {
        let open = self.key(BARRIER_OPEN);
        let mut taken = Vec::new();
        for place in 0..self.parties {
            let place = self.key(place);
            let chosen = self.put(&place).bound_to(session).await?;
            if chosen.won() {
                // The last party to take a place sees all the others.
                if self.all_are_there().await? {
                    self.put(&open).await?;
                }
                self.get(&open).wait().await?;
                return Ok(Some(chosen.generation()));
            }
            if let Some(dropped) =
                chosen.found().owner().filter(|owner| self.was_dropped_here(*owner, session))
            {
                // A wait that timed out and is repeated must not count as two parties.
                Call { cluster: self.cluster.clone(), due: self.due }.end(dropped.lease()).await?;
                return Ok(None);
            }
            taken.push((Key::new(&place)?, chosen.generation()));
        }
        // All places are taken. Wait for the barrier to open, or for a place to become vacant, which may already have
        // happened since it was read.
        let opened = pin!(self.get(&open).wait().into_future());
        let mut changes = self.cluster.watch_prefix(&self.key("")).library(BUCKET).with_vacant();
        let vacant = pin!(async {
            while let Some(Ok((key, state))) = changes.next().await {
                let since = |(place, found): &(Key, Generation)| *place == key && state.generation > *found;
                if state.found.is_none() && taken.iter().any(since) {
                    return;
                }
            }
        });
        match select(opened, vacant).await {
            Either::Left((opened, _)) => opened.map(|_| Some(Generation(0))),
            Either::Right(_) => Ok(None),
        }
    }

    /// Whether `owner` is a dropped session of the same node as `own`. Its end may not have been chosen yet.
    fn was_dropped_here(&self, owner: SessionId, own: &Session) -> bool {
        owner.incarnation == own.id().incarnation && self.cluster.has_dropped(owner.n)
    }

    fn key(&self, of: impl std::fmt::Display) -> String {
        format!("{}/{of}", self.name)
    }

    fn put(&self, key: &str) -> Put {
        self.cluster.put(key, &true).library(BUCKET).due(self.due)
    }

    fn get(&self, key: &str) -> Get {
        self.cluster.get(key).library(BUCKET).due(self.due)
    }

    /// Whether all places were taken at the same time, shown by two consecutive scans with equal generations.
    async fn all_are_there(&self) -> Result<bool, Error> {
        let first = self.generations().await?;
        Ok(first.is_some() && first == self.generations().await?)
    }

    async fn generations(&self) -> Result<Option<Vec<Generation>>, Error> {
        let mut generations = Vec::new();
        for place in 0..self.parties {
            match self.get(&self.key(place)).await? {
                Some(found) => generations.push(found.generation()),
                None => return Ok(None),
            }
        }
        Ok(Some(generations))
    }
}
