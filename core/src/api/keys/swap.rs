//! Changing the value of a mutable key.

use std::future::{Future, IntoFuture};
use std::pin::Pin;
use std::time::{Duration, SystemTime};

use futures::TryFutureExt;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::sliding::Sliding;
use super::sliding::swap::SlidingSwap;
use super::sliding::write::SlidingWrite;
use crate::api::call::{BoxFuture, Caller, Limit, Target, Try, bucket_method, timeout_method};
use crate::api::{Chosen, Cluster, Found, IntoKey, IntoValue, Put, Session};
use crate::types::{Bucket, Error, Key, KeyVersion, SessionId, Value};
use crate::wire::Op;

impl Cluster {
    /// Replaces the value of a [mutable](Put::mutable) key if it still has `version`: a compare-and-swap.
    ///
    /// Resolves to `None` if the key is vacant. Otherwise [`Chosen::won`] says whether the swap took effect; if not,
    /// the result has the current value and version. The entry keeps its generation and its leases.
    ///
    /// The node retries by itself, also at other seats, and the swap takes effect at most once. Without a timeout the
    /// result is exact, unless the entry ends meanwhile, or a seat is slow while the key has yet to reach the version.
    /// It is also unknown if the node has to retry, and the version was replaced longer ago than
    /// [`keep_names_for`](crate::Settings::keep_names_for).
    ///
    /// # Errors
    /// * [`Error::WriteOnce`] if the key is not mutable.
    /// * [`Error::LeaseEnded`] if the entry ended during the swap, while a seat was down or slow. The new value may have
    ///   been visible briefly.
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
    /// let first = cluster.set("limit", &10).await?.version();
    /// assert!(cluster.swap("limit", first, &20).await?.is_some_and(|chosen| chosen.won()));
    ///
    /// let late = cluster.swap("limit", first, &30).await?.expect("the key exists");
    /// assert_eq!((late.won(), late.value::<u32>()?), (false, 20));
    ///
    /// let next = cluster.update("limit", |limit: Option<u32>| limit.unwrap_or(0) + 1).await?;
    /// assert_eq!((next.value::<u32>()?, next.revision()), (21, Some(2)));
    /// # Ok::<(), paxoskv_core::Error>(())
    /// # })?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn swap(&self, key: impl IntoKey, version: KeyVersion, value: impl IntoValue) -> Swap {
        Swap {
            caller: self.caller(),
            target: Target::new(key.into_key()),
            version,
            value: value.into_value(),
            identified: None,
            sliding: None,
        }
    }

    /// Creates a [mutable](Put::mutable) key, or overwrites its value.
    ///
    /// # Errors
    /// The errors of [`put`](Self::put) and [`swap`](Self::swap). Leases cannot change, so it is an
    /// [`Error::InvalidArgument`] to request one that an existing entry does not have.
    pub fn set(&self, key: impl IntoKey, value: impl IntoValue) -> Put {
        self.put(key, value).overwriting()
    }

    /// Applies `change` to a key's value and swaps the result in, until a swap wins.
    ///
    /// For a vacant key, `change` gets `None` and the key is created as mutable. It may be called several times, and
    /// only its last result takes effect. Earlier calls can get an outdated value, or that of another call which is not
    /// written yet. See [`swap`](Self::swap) for an example.
    ///
    /// A node combines its concurrent updates and sets of a key, and nodes take turns. Keep `change` short, because the
    /// others wait for it. To leave the key unchanged in some cases, use [`update_if`](Self::update_if).
    ///
    /// The result replaces the whole value. To keep fields that `T` lacks, give it a `#[serde(flatten)]` map.
    ///
    /// # Errors
    /// The errors of [`swap`](Self::swap), and [`Error::Undecodable`] if the value is not a `T`. After a timeout the
    /// change may still take effect, so a second update could apply it twice.
    pub fn update<'a, T: Serialize + DeserializeOwned>(
        &self,
        key: impl IntoKey,
        mut change: impl FnMut(Option<T>) -> T + Send + 'a,
    ) -> Update<'a> {
        let change = move |old: Option<&Found>| {
            Value::replacing(old.map(Found::cbor), &change(old.map(Found::value).transpose()?))
        };
        Update::new(self, key.into_key(), Box::new(change))
    }
}

/// A compare-and-swap and its options. Created by [`Cluster::swap`].
#[must_use = "a swap does nothing until it is awaited"]
pub struct Swap {
    pub(in crate::api) caller: Caller,
    pub(in crate::api) target: Target,
    pub(in crate::api) version: KeyVersion,
    pub(in crate::api) value: Result<Value, Error>,
    pub(in crate::api) identified: Option<Try<Self, Option<Chosen>>>,
    pub(super) sliding: Option<Sliding>,
}

impl Swap {
    timeout_method!(caller);
    bucket_method!(target.bucket);

    /// Restarts the key's [sliding expiry](Put::ttl) if the swap wins.
    ///
    /// A swap that loses to a concurrent write may restart it too, but not one whose version was already outdated.
    pub fn ttl(self, ttl: Duration) -> Self {
        Self { sliding: Some(Sliding::fixed(ttl)), ..self }
    }

    /// Like [`ttl`](Self::ttl), and [replaces](Put::change_ttl) another TTL if the swap wins.
    pub fn change_ttl(self, ttl: Duration) -> Self {
        Self { sliding: Some(Sliding::changing(ttl)), ..self }
    }
}

impl IntoFuture for Swap {
    type Output = Result<Option<Chosen>, Error>;
    type IntoFuture = BoxFuture<Option<Chosen>>;
    fn into_future(mut self) -> Self::IntoFuture {
        let naming = self.target.naming();
        if let Some(sliding) = self.sliding.take() {
            return Box::pin(async move {
                let call = self.caller.clone().begin();
                self.caller.limit = Limit::Until(call.due);
                let (id, value) = (call.key_id(self.target.clone())?, self.value.clone()?);
                let is_retry = self.identified.as_ref().is_some_and(|attempt| attempt.is_retry);
                let swap = SlidingSwap { call, id, expected: self.version, value, sliding, is_retry };
                swap.run(self.into_future()).await.map_err(naming)
            });
        }
        if let Some(attempt) = self.identified.take() {
            return Box::pin((attempt.run)(self, attempt).map_err(naming));
        }
        Box::pin(async move {
            let call = self.caller.begin();
            call.swap(call.key_id(self.target)?, self.version, self.value?).await.map_err(naming)
        })
    }
}

type Change<'a> = Box<dyn FnMut(Option<&Found>) -> Result<Value, Error> + Send + 'a>;

/// A read-modify-write and its options. Created by [`Cluster::update`].
///
/// The lease options apply only if the update creates the key, and an existing entry keeps its leases. Give them in
/// every update of a key that can expire: otherwise the update that finds it vacant creates a permanent key.
#[must_use = "an update does nothing until it is awaited"]
pub struct Update<'a> {
    caller: Caller,
    target: Target,
    change: Change<'a>,
    /// Applied to each put, because every put needs leases that are named after its own request.
    leases: Vec<Box<dyn Fn(Put) -> Put + Send>>,
    sliding: Option<Sliding>,
}

impl<'a> Update<'a> {
    pub(super) fn new(cluster: &Cluster, key: Result<Key, Error>, change: Change<'a>) -> Self {
        let (caller, target) = (cluster.caller(), Target::new(key));
        Self { caller, target, change, leases: Vec::new(), sliding: None }
    }

    timeout_method!(caller);
    bucket_method!(target.bucket);

    /// See [`Put::bound_to`].
    pub fn bound_to(self, session: &Session) -> Self {
        let leases = Vec::from_iter(session.leases());
        self.with_lease(move |put| put.with_leases(leases.iter().cloned()))
    }

    /// See [`Put::bound_to_peer`].
    pub fn bound_to_peer(self, session: SessionId) -> Self {
        self.with_lease(move |put| put.bound_to_peer(session))
    }

    /// See [`Put::bound_to_key`].
    pub fn bound_to_key(self, key: impl IntoKey) -> Self {
        self.bound_to_key_in("", key)
    }

    /// See [`Put::bound_to_key_in`].
    pub fn bound_to_key_in(self, bucket: &str, key: impl IntoKey) -> Self {
        let parent = Target { bucket: Bucket::new(bucket), key: key.into_key() };
        self.with_lease(move |put| put.with_parent(parent.clone()))
    }

    /// See [`Put::until`].
    pub fn until(self, moment: SystemTime) -> Self {
        self.with_lease(move |put| put.until(moment))
    }

    /// See [`Put::expires_in`].
    pub fn expires_in(self, time: Duration) -> Self {
        self.with_lease(move |put| put.expires_in(time))
    }

    /// Creates the key with a [sliding expiry](Put::ttl), or restarts its time, as a set does.
    pub fn ttl(self, ttl: Duration) -> Self {
        Self { sliding: Some(Sliding::fixed(ttl)), ..self }
    }

    /// See [`Put::change_ttl`].
    pub fn change_ttl(self, ttl: Duration) -> Self {
        Self { sliding: Some(Sliding::changing(ttl)), ..self }
    }

    fn with_lease(mut self, lease: impl Fn(Put) -> Put + Send + 'static) -> Self {
        self.leases.push(Box::new(lease));
        self
    }

    async fn run(mut self) -> Result<Chosen, Error> {
        let call = self.caller.clone().begin();
        let id = call.key_id(self.target.clone())?;
        let mut change = |old: Option<&Found>| {
            (self.change)(old).and_then(|value| call.check_known_value("value", &value).map(|()| value))
        };
        if let Some(sliding) = self.sliding {
            sliding.check(self.leases.is_empty())?;
            let bucket_leases = call.leases_of_bucket(&self.target.bucket?).await?;
            let mut write = SlidingWrite::new(&call, &id, sliding, &bucket_leases);
            let result = Box::pin(write.update(&mut change)).await;
            write.finish().await;
            return result;
        }
        // `None` if the key has to be read.
        let mut guess = call.guess(&id).await?;
        // Set once the call continues alone.
        let mut lane = None;
        loop {
            let is_read = guess.is_none();
            let current = if is_read { call.state(Op::Get { id: id.clone() }).await?.found } else { guess };
            let chosen = match (current, &mut lane) {
                (Some(found), _) if found.revision().is_none() => return Err(Error::WriteOnce),
                (Some(found), None) => {
                    let combined = call.combine_update(&id, &found, |old| change(Some(old)).ok()).await;
                    lane = combined.is_none().then(|| call.cluster.lane_for_call(&id));
                    combined.transpose()?.flatten()
                }
                (Some(found), Some(lane)) => match change(Some(&found)) {
                    Ok(value) => call.revise(lane, &id, &found, value).await?,
                    Err(error) if is_read => return Err(error),
                    Err(_) => None,
                },
                (None, _) => {
                    let put = Put::new(self.caller.clone(), self.target.clone(), change(None));
                    let put = self.leases.iter().fold(put, |put, lease| lease(put));
                    Some(put.mutable().due(call.due).await?)
                }
            };
            match chosen {
                Some(chosen) if chosen.won() => return Ok(chosen),
                lost => guess = lost.map(|lost| lost.found().clone()),
            }
        }
    }
}

impl<'a> IntoFuture for Update<'a> {
    type Output = Result<Chosen, Error>;
    type IntoFuture = Pin<Box<dyn Future<Output = Self::Output> + Send + 'a>>;
    fn into_future(self) -> Self::IntoFuture {
        let naming = self.target.naming();
        Box::pin(self.run().map_err(naming))
    }
}
