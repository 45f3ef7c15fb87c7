//! A key that exists while its node does, and is put again after a lost session.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::TryStreamExt;
use tracing::{info, warn};

use super::background::Background;
use super::call::{BoxFuture, Caller, Limit, Target, bucket_method, timeout_method};
use super::{Cluster, Found, IntoKey, IntoValue, OpenSession, Put, Session, Watch};
use crate::codec::display;
use crate::types::{Error, Generation, Value};

impl Cluster {
    /// Puts a key that lasts as long as this node and the returned [`Registration`], for service discovery.
    ///
    /// The entry is attached to a session of its own. If that ends, as it does in a long partition, the key becomes
    /// vacant, and the node puts it again as soon as it can. To follow such keys, use [`watch_map`](Self::watch_map).
    ///
    /// While another entry has the key, such as that of a crashed run of this program, the call waits for it to end.
    /// The key can pass to another node between two sessions, so use a [`lock`](Self::lock) for exclusive access.
    ///
    /// # Examples
    ///
    /// ```
    /// # async fn example(cluster: paxoskv_core::Cluster, name: &str) -> Result<(), paxoskv_core::Error> {
    /// let registration = cluster.register_key(format!("workers/{name}"), "10.0.0.7:9000").await?;
    /// // Serve requests.
    /// registration.release().await
    /// # }
    /// ```
    ///
    /// # Errors
    /// The errors of [`put`](Self::put), and [`Error::InvalidArgument`] if the key has a permanent value.
    pub fn register_key(&self, key: impl IntoKey, value: impl IntoValue) -> RegisterKey {
        RegisterKey {
            caller: self.caller().waiting(),
            target: Target::new(key.into_key()),
            value: value.into_value(),
            ttl: None,
        }
    }
}

/// A call that registers a key, and its options. Created by [`Cluster::register_key`].
#[must_use = "a key is not registered until this is awaited"]
pub struct RegisterKey {
    caller: Caller,
    target: Target,
    value: Result<Value, Error>,
    ttl: Option<Duration>,
}

impl RegisterKey {
    timeout_method!(caller);
    bucket_method!(target.bucket);

    /// Uses sessions with a [TTL](OpenSession::ttl), so that the key outlasts shorter disconnections.
    pub fn ttl(self, ttl: Duration) -> Self {
        Self { ttl: Some(ttl), ..self }
    }
}

impl IntoFuture for RegisterKey {
    type Output = Result<Registration, Error>;
    type IntoFuture = BoxFuture<Registration>;
    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move {
            let call = self.caller.begin();
            let key = display(call.key_id(self.target.clone())?.key());
            let (caller, slot) =
                (Caller { cluster: call.cluster, limit: Limit::Until(call.due) }, Slot::new());
            let mut renewer = Renewer {
                caller,
                target: self.target,
                key,
                value: self.value?,
                ttl: self.ttl,
                slot: slot.clone(),
            };
            let generation = renewer.register().await?;
            renewer.caller.limit = Limit::None;
            let cluster = renewer.caller.cluster.clone();
            Ok(Registration {
                slot,
                _renewer: Background::spawn(&cluster, Box::pin(renewer.run(generation)))?,
            })
        })
    }
}

/// A key that its node keeps registered until this is released or dropped. Created by [`Cluster::register_key`].
///
/// The node logs a warning when the key is lost, and when it cannot put it again.
#[must_use = "dropping a registration ends it"]
pub struct Registration {
    slot: Slot,
    _renewer: Background,
}

impl Registration {
    /// Returns whether the key has this registration's entry, as far as the node knows.
    ///
    /// It is `false` while the session is [suspended](Session#suspension), and until a lost key has been put again.
    pub fn is_registered(&self) -> bool {
        let Tenure::Holding(session) = &*self.slot.lock() else { return false };
        let state = session.state();
        !state.suspended && !state.ended
    }

    /// Ends the registration, and waits until its entry has ended. Dropping it ends it in the background instead.
    ///
    /// # Errors
    /// [`Error::Closed`] if the node has left.
    pub async fn release(self) -> Result<(), Error> {
        match self.slot.release() {
            Some(session) => session.close().await,
            None => Ok(()),
        }
    }
}

impl Drop for Registration {
    /// Ends the session at once, so that a node that leaves next releases a TTL too.
    fn drop(&mut self) {
        self.slot.release();
    }
}

impl fmt::Debug for Registration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Registration").field("is_registered", &self.is_registered()).finish_non_exhaustive()
    }
}

enum Tenure {
    /// The key has no entry of this registration, and no put can still take effect.
    Vacant,
    /// A put in this session may have taken effect.
    Putting(Session),
    Holding(Session),
    /// Final.
    Released,
}

#[derive(Clone)]
struct Slot(Arc<Mutex<Tenure>>);

impl Slot {
    fn new() -> Self {
        Self(Arc::new(Mutex::new(Tenure::Vacant)))
    }

    fn lock(&self) -> MutexGuard<'_, Tenure> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn change(&self, change: impl FnOnce(Tenure) -> Tenure) {
        let mut tenure = self.lock();
        match std::mem::replace(&mut *tenure, Tenure::Released) {
            Tenure::Released => {}
            before => *tenure = change(before),
        }
    }

    fn release(&self) -> Option<Session> {
        match std::mem::replace(&mut *self.lock(), Tenure::Released) {
            Tenure::Putting(session) | Tenure::Holding(session) => Some(session),
            Tenure::Vacant | Tenure::Released => None,
        }
    }
}

struct Renewer {
    caller: Caller,
    target: Target,
    /// For messages.
    key: String,
    value: Value,
    ttl: Option<Duration>,
    slot: Slot,
}

impl Renewer {
    /// Registers the key again each time that its entry ends, until the node stops.
    async fn run(self, mut generation: Generation) {
        while self.retry("watch", || self.wait_for_end(generation)).await.is_some() {
            self.slot.change(|_| Tenure::Vacant);
            warn!("the registration of {} has ended, and is being renewed", self.key);
            let Some(renewed) = self.retry("renew", || self.register()).await else { return };
            info!("{} is registered again", self.key);
            generation = renewed;
        }
    }

    /// Repeats a step until it succeeds. Returns `None` if the node stops.
    async fn retry<T, F: Future<Output = Result<T, Error>>>(
        &self,
        verb: &str,
        step: impl Fn() -> F,
    ) -> Option<T> {
        let mut logged = None;
        loop {
            match step().await {
                Ok(done) => return Some(done),
                Err(Error::Closed) => return None,
                Err(error) if logged.replace(error.code()) != Some(error.code()) => {
                    warn!("cannot {verb} the registration of {} yet: {error}", self.key);
                }
                Err(_) => {}
            }
            self.caller.cluster.pause_before_retry().await.ok()?;
        }
    }

    /// Waits for the key, and returns the generation of this registration's entry.
    async fn register(&self) -> Result<Generation, Error> {
        loop {
            let (found, is_own) = match self.put().await {
                Err(Error::LeaseEnded) => {
                    self.slot.change(|_| Tenure::Vacant);
                    self.caller.cluster.pause_before_retry().await?;
                    continue;
                }
                result => result?,
            };
            self.slot.change(|tenure| match tenure {
                Tenure::Putting(session) if is_own => Tenure::Holding(session),
                _ => Tenure::Vacant,
            });
            if is_own {
                return Ok(found.generation());
            }
            if found.leases().is_empty() {
                return Err(Error::invalid(format!(
                    "{} has a permanent value: register another key",
                    self.key
                )));
            }
            self.caller.cluster.log(|| info!("waiting to register {}, which has another entry", self.key));
            self.wait_for_end(found.generation()).await?;
        }
    }

    /// Returns the key's entry, and whether this put or a failed one before it has written that.
    async fn put(&self) -> Result<(Found, bool), Error> {
        if !matches!(&*self.slot.lock(), Tenure::Putting(session) if !session.state().ended) {
            let open = OpenSession::new(self.caller.clone(), false);
            let session = self.ttl.into_iter().fold(open, OpenSession::ttl).await?;
            self.slot.change(|_| Tenure::Putting(session));
        }
        let put = Put::new(self.caller.clone(), self.target.clone(), Ok(self.value.clone()));
        let (put, session) = match &*self.slot.lock() {
            Tenure::Putting(session) => (put.bound_to(session), session.id()),
            _ => return Err(Error::Closed),
        };
        let found = put.await?.found().clone();
        let is_own = found.owner() == Some(session);
        Ok((found, is_own))
    }

    /// Watches the key instead of the session, because an entry also ends with its bucket.
    async fn wait_for_end(&self, generation: Generation) -> Result<(), Error> {
        let mut later = Watch::new(self.caller.clone(), self.target.clone()).from(generation.next());
        later.try_next().await.map(drop)
    }
}
