//! A map of decoded values that follows a prefix.

use std::collections::BTreeMap;
use std::fmt;
use std::marker::PhantomData;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures::future::{Either, select};
use serde::de::DeserializeOwned;

use super::feed::{Feed, Follower};
use crate::api::Cluster;
use crate::api::background::Background;
use crate::api::call::{BoxFuture, Caller, bucket_method, timeout_method};
use crate::codec::Quoted;
use crate::types::{Bucket, Effect, Error};

impl Cluster {
    /// Keeps a local map of the string keys that start with `prefix`, with their values decoded as `V`.
    ///
    /// Resolves once the map has every write that was acknowledged before the call, which takes a quorum. The node then
    /// keeps it up to date in the background.
    ///
    /// # Examples
    ///
    /// ```
    /// # async fn example(cluster: paxoskv_core::Cluster) -> Result<(), paxoskv_core::Error> {
    /// let mut workers = cluster.watch_map::<std::net::SocketAddr>("workers/").await?;
    /// loop {
    ///     for (key, address) in workers.snapshot().iter() {
    ///         println!("{key} is at {address}");
    ///     }
    ///     workers.changed().await?;
    /// }
    /// # }
    /// ```
    pub fn watch_map<V: DeserializeOwned + Clone>(&self, prefix: impl Into<String>) -> WatchMap<V> {
        WatchMap {
            caller: self.caller(),
            bucket: Ok(Bucket::default()),
            prefix: prefix.into(),
            value: PhantomData,
        }
    }
}

/// A call that lists a prefix for a [`PrefixMap`]. Created by [`Cluster::watch_map`].
#[must_use = "a map is not filled until this is awaited"]
pub struct WatchMap<V> {
    caller: Caller,
    bucket: Result<Bucket, Error>,
    prefix: String,
    value: PhantomData<fn() -> V>,
}

impl<V> WatchMap<V> {
    timeout_method!(caller);
    bucket_method!(bucket);
}

impl<V: 'static> IntoFuture for WatchMap<V> {
    type Output = Result<PrefixMap<V>, Error>;
    type IntoFuture = BoxFuture<PrefixMap<V>>;
    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move {
            let source = Source::start(self.caller, self.bucket?, self.prefix).await?;
            let decoded = Mutex::new(Decoded { values: Arc::default(), errors: BTreeMap::new() });
            Ok(PrefixMap { seen: source.feed.version(), shared: Arc::new((source, decoded)) })
        })
    }
}

/// The part of a map that does not depend on the type of its values.
struct Source {
    cluster: Cluster,
    feed: Feed,
    _follower: Background,
}

impl Source {
    fn start(caller: Caller, bucket: Bucket, prefix: String) -> BoxFuture<Self> {
        Box::pin(async move {
            let (call, feed) = (caller.begin(), Feed::default());
            let cluster = call.cluster;
            let follower = Follower { cluster: cluster.clone(), bucket, prefix, feed: feed.clone() };
            // The deadline must not apply to the watch, which outlasts this call.
            let events = match select(pin!(follower.list()), pin!(cluster.shared.time_out(call.due))).await {
                Either::Left((events, _)) => events?,
                Either::Right((error, _)) => return Err(error.with_effect(Effect::None)),
            };
            Ok(Self {
                _follower: Background::spawn(&cluster, Box::pin(follower.run(events)))?,
                cluster,
                feed,
            })
        })
    }

    /// The error could quote the value, which may be confidential.
    fn warn_undecodable(&self, key: &str) {
        self.cluster.log(|| {
            tracing::warn!("a map omits {}, whose value it cannot decode: see `undecodable`", Quoted(key));
        });
    }
}

struct Decoded<V> {
    values: Arc<BTreeMap<String, V>>,
    /// No key is also in `values`.
    errors: BTreeMap<String, Error>,
}

/// A local map of the keys with a prefix, which the node keeps up to date. Created by [`Cluster::watch_map`].
///
/// Its keys are whole, including the prefix. Reads do not wait, and lag behind writes as a
/// [prefix watch](Cluster::watch_prefix) does, even behind those of this node: no key goes backwards, but keys change
/// one by one. Without a quorum, and after the node has stopped, the map keeps its last contents.
///
/// Clones share the contents. The watch ends when the last one is dropped.
pub struct PrefixMap<V> {
    shared: Arc<(Source, Mutex<Decoded<V>>)>,
    /// The version of the feed that `changed` has reported last.
    seen: u64,
}

impl<V> Clone for PrefixMap<V> {
    fn clone(&self) -> Self {
        Self { shared: self.shared.clone(), seen: self.seen }
    }
}

impl<V> fmt::Debug for PrefixMap<V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PrefixMap").finish_non_exhaustive()
    }
}

impl<V: DeserializeOwned + Clone> PrefixMap<V> {
    /// Returns a key's value, or `None` if it is vacant or [undecodable](Self::undecodable).
    pub fn get(&self, key: impl AsRef<str>) -> Option<V> {
        self.decoded().values.get(key.as_ref()).cloned()
    }

    /// Returns the current contents. The values are copied only if the map changes while the result is kept.
    pub fn snapshot(&self) -> Arc<BTreeMap<String, V>> {
        self.decoded().values.clone()
    }

    /// Returns the keys that the map omits because their values cannot be decoded as `V`, with the errors.
    ///
    /// A key that becomes undecodable also logs a warning.
    pub fn undecodable(&self) -> BTreeMap<String, Error> {
        self.decoded().errors.clone()
    }

    /// Waits until the map has changed since this handle was created, or since this method last returned.
    ///
    /// It is cancel-safe. Several changes can be reported as one, and the contents may be equal to the earlier ones.
    ///
    /// # Errors
    /// [`Error::Closed`], or another reason why the node has stopped. The map then never changes again.
    pub async fn changed(&mut self) -> Result<(), Error> {
        self.seen = self.shared.0.feed.changed(self.seen).await?;
        Ok(())
    }

    fn decoded(&self) -> MutexGuard<'_, Decoded<V>> {
        let (source, decoded) = &*self.shared;
        let mut decoded = decoded.lock().unwrap_or_else(PoisonError::into_inner);
        for (key, found) in source.feed.take_changes() {
            let was_undecodable = decoded.errors.remove(&key).is_some();
            let values = Arc::make_mut(&mut decoded.values);
            match found.map(|found| found.value()) {
                Some(Ok(value)) => drop(values.insert(key, value)),
                None => drop(values.remove(&key)),
                Some(Err(error)) => {
                    values.remove(&key);
                    if !was_undecodable {
                        source.warn_undecodable(&key);
                    }
                    decoded.errors.insert(key, error);
                }
            }
        }
        decoded
    }
}
