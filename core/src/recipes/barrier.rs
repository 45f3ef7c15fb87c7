//! Barriers.
//!
//! Each waiting party holds a *slot*, attached to its session. Whoever sees enough of them at once puts the key that
//! opens the barrier. Slots are names, which compaction frees. So is an opening that expires.

use std::future::{IntoFuture, pending};
use std::pin::{Pin, pin};
use std::time::Duration;

use futures::TryStreamExt;
use futures::future::{Either, select, select_all};
use sha2::{Digest, Sha256};

use crate::api::call::{BoxFuture, Call, Caller, timeout_method};
use crate::api::{Cluster, Put, Session};
use crate::codec::{Hex, Quoted};
use crate::sorted::Set;
use crate::types::{BARRIER_OPEN, BARRIERS, Effect, Error, Generation, SessionId, Subject, Value};

/// The maximum number of parties.
const PARTIES: u32 = 4_096;

const MIN_EXPIRY: Duration = Duration::from_secs(1);

/// The bucket of the slots, and the start of their keys. A hash of the barrier's name follows.
const NAMES: &str = "$name";
const PREFIX: &str = "\0barrier/";

/// A handle to a named, single-use barrier. Created by [`Cluster::barrier`].
#[derive(Clone, Debug)]
pub struct Barrier {
    cluster: Cluster,
    name: String,
    parties: u32,
    expiry: Option<Duration>,
}

impl Cluster {
    /// Returns a handle to the named barrier, which opens when `parties` callers are waiting at the same time.
    ///
    /// Once open, the barrier stays open, unless it has an [expiry](Barrier::expires_in). `parties` must be from 1 to
    /// 4,096, and the same for all callers.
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
        Barrier { cluster: self.clone(), name: name.into(), parties, expiry: None }
    }
}

impl Barrier {
    /// Closes the barrier this long after it has opened, so that it leaves no record and its name can be used again.
    ///
    /// Give all parties the same expiry, of at least a second: that of the one that opens the barrier applies. A party
    /// that arrives later than that, or is cut off for that long, waits for the next opening.
    #[must_use]
    pub fn expires_in(mut self, time: Duration) -> Self {
        self.expiry = Some(time);
        self
    }

    /// Waits until all parties have arrived.
    ///
    /// A party whose session is suspended or ends gives up its slot, and arrives again once it reconnects. Resolves to
    /// the fencing token of the slot that this party took, or to 0 if all slots were taken. Once the barrier is open,
    /// a late party can get the same number as an earlier one.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] if the number of parties is not from 1 to 4,096, or the expiry is too short.
    pub fn wait(&self) -> BarrierWait {
        BarrierWait { caller: self.cluster.caller().waiting(), barrier: self.clone() }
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
            let Barrier { name, parties, expiry, .. } = self.barrier;
            if !(1..=PARTIES).contains(&parties) {
                return Err(Error::invalid(format!("a barrier must have 1 to {PARTIES} parties")));
            }
            if expiry.is_some_and(|time| time < MIN_EXPIRY) {
                return Err(Error::invalid(
                    "a barrier's expiry must be at least 1 s, or its parties could miss it",
                ));
            }
            let prefix = format!("{PREFIX}{}/", Hex(&Sha256::digest(&name)[..16]));
            let subject = format!("barrier {}", Quoted(&name));
            let party = Party {
                call: self.caller.begin(),
                permanent: opening(&(name + "/")),
                prefix,
                parties,
                expiry,
            };
            party.run().await.map_err(|error| error.with_effect(Effect::None).about(|| Subject::new(subject)))
        })
    }
}

type Step<'a> = Pin<Box<dyn Future<Output = Result<(), Error>> + Send + 'a>>;

/// One waiting party.
struct Party {
    call: Call,
    /// The start of the barrier's keys in [`NAMES`].
    prefix: String,
    /// The key in [`BARRIERS`] that opens it for good.
    permanent: String,
    parties: u32,
    expiry: Option<Duration>,
}

impl Party {
    async fn run(self) -> Result<Generation, Error> {
        loop {
            let session = self.call.cluster.open_session().due(self.call.due).await?;
            let Some(grant) = session.grant() else { continue };
            {
                let lost = pin!(session.until(move |state| grant.loss(state)));
                match select(pin!(self.wait_with(&session)), lost).await {
                    Either::Left((Err(Error::LeaseEnded), _)) | Either::Right(_) => {}
                    Either::Left((token, _)) => return token,
                }
            }
            // Vacate the old slot before taking another, or this party would count twice.
            session.close_until(self.call.due).await?;
        }
    }

    /// Returns the slot's fencing token once the barrier opens.
    async fn wait_with(&self, session: &Session) -> Result<Generation, Error> {
        let token = self.take_slot(session).await?;
        let steps: [Step<'_>; 5] = [
            Box::pin(self.open_when_complete()),
            Box::pin(self.until_set(BARRIERS, self.permanent.clone())),
            Box::pin(self.until_set(NAMES, opening(&self.prefix))),
            Box::pin(self.poll_opening()),
            Box::pin(async { Err(self.call.timed_out().await) }),
        ];
        select_all(steps).await.0.map(|()| token)
    }

    /// A watch can wait for seconds at a seat that is cut off, and so miss an opening that expires.
    async fn poll_opening(&self) -> Result<(), Error> {
        let (cluster, Some(expiry)) = (&self.call.cluster, self.expiry) else { return pending().await };
        loop {
            cluster.sleep_until(cluster.now().saturating_add(expiry / 3)).await?;
            if cluster.get(&opening(&self.prefix)).library(NAMES).await?.is_some() {
                return Ok(());
            }
        }
    }

    async fn until_set(&self, bucket: &'static str, key: String) -> Result<(), Error> {
        let mut states = self.call.cluster.watch(&key).library(bucket);
        while states.try_next().await?.ok_or(Error::Closed)?.found.is_none() {}
        Ok(())
    }

    async fn take_slot(&self, session: &Session) -> Result<Generation, Error> {
        let mut slot = 0;
        loop {
            let chosen = self.put(NAMES, &format!("{}{slot}", self.prefix)).bound_to(session).await?;
            if chosen.won() {
                return Ok(if slot < self.parties { chosen.generation() } else { Generation(0) });
            }
            match chosen.found().owner().filter(|owner| self.was_dropped_here(*owner, session)) {
                // A wait that timed out and is repeated must not count as two parties.
                Some(dropped) => self.call.end(dropped.lease()).await?,
                None => slot += 1,
            }
        }
    }

    /// Whether `owner` is a dropped session of the same node as `own`. Its end may not have been chosen yet.
    fn was_dropped_here(&self, owner: SessionId, own: &Session) -> bool {
        owner.incarnation == own.id().incarnation && self.call.cluster.has_dropped(owner.n)
    }

    /// Returns only if this party opens the barrier. The last party to take a slot sees all the others.
    async fn open_when_complete(&self) -> Result<(), Error> {
        // Parties that two consecutive listings show were there at the same time.
        let first = self.present().await?;
        if first.len() < self.parties as usize
            || self.present().await?.iter().filter(|party| first.contains(party)).count()
                < self.parties as usize
        {
            return pending().await;
        }
        match self.expiry {
            Some(time) => self.put(NAMES, &opening(&self.prefix)).expires_in(time).await.map(drop),
            None => self.put(BARRIERS, &self.permanent).await.map(drop),
        }
    }

    /// The sessions that have slots. A late copy of a put can give a session a second slot.
    async fn present(&self) -> Result<Set<SessionId>, Error> {
        let mut sessions = Set::new();
        let mut keys = self.call.cluster.keys(&self.prefix).library(NAMES).due(self.call.due);
        while let Some(slot) = keys.try_next().await? {
            if let Some(owner) = slot.found.owner() {
                sessions.insert(owner);
            }
        }
        Ok(sessions)
    }

    fn put(&self, bucket: &'static str, key: &str) -> Put {
        self.call.cluster.put(key, Value::yes()).library(bucket).due(self.call.due)
    }
}

fn opening(prefix: &str) -> String {
    format!("{prefix}{BARRIER_OPEN}")
}
