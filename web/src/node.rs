//! The calls of a node. Each is that of [`Cluster`] by the same name. Keys and values are bytes of CBOR, and times are milliseconds, where
//! `Infinity` is for ever.

use std::time::UNIX_EPOCH;

use futures::future::LocalBoxFuture;
use futures::{FutureExt, StreamExt, TryFutureExt};
use paxoskv_core::{BucketKind, Cluster, Effect, Error, Generation, Key, Value};
use wasm_bindgen::prelude::*;

use crate::answer::{Answer, Thrown, bytes};
use crate::call::{Call, Items};
use crate::owned::Granted;
use crate::ports::duration;

/// A node that is put together.
#[wasm_bindgen]
pub struct Node {
    cluster: Cluster,
    driver: Option<LocalBoxFuture<'static, Result<(), Error>>>,
}

impl Node {
    pub(crate) fn new(cluster: Cluster, driver: LocalBoxFuture<'static, Result<(), Error>>) -> Self {
        Self { cluster, driver: Some(driver) }
    }
}

impl Answer for Node {
    fn into_js(self) -> JsValue {
        self.into()
    }
}

/// How the node itself is.
#[wasm_bindgen]
impl Node {
    /// Runs the node until it has ended. To cancel this stops it where it is, like a crash.
    pub fn run(&mut self) -> Result<Call, Thrown> {
        Ok(Call::new(self.driver.take().ok_or(Error::Closed)?))
    }

    /// Rejected once every seat has refused this node.
    pub fn refused(&self) -> Call {
        let cluster = self.cluster.clone();
        Call::new(async move { Err::<(), _>(cluster.refused().await) })
    }

    /// Says goodbye.
    pub fn leave(&self) -> Call {
        let cluster = self.cluster.clone();
        Call::new(async move { cluster.leave().map(Ok).await })
    }

    /// The state of the cluster.
    pub fn status(&self, timeout: f64) -> Call {
        Call::new(self.cluster.status().timeout(duration(timeout)))
    }

    /// The states of the cluster, as this node sees them.
    pub fn statuses(&self) -> Items {
        Items::new(self.cluster.statuses().map(Ok))
    }

    /// The error of a call whose time is over now.
    #[wasm_bindgen(js_name = timedOut)]
    pub fn timed_out(&self) -> JsValue {
        let status = self.cluster.statuses().next().now_or_never().flatten();
        bytes(&status.map_or(Error::Timeout { effect: Effect::None }, |status| status.timed_out()))
    }

    /// Takes a store out of its seat, perhaps for the node that waits for seat `with`.
    pub fn replace(&self, seat: u8, with: Option<u8>, timeout: f64) -> Call {
        let change = with.map_or(self.cluster.replace(seat), |with| self.cluster.replace_with(seat, with));
        Call::new(change.timeout(duration(timeout)))
    }

    /// Gives the cluster another number of seats.
    pub fn resize(&self, seats: u8, needs_spares: bool, timeout: f64) -> Call {
        let change = self.cluster.resize(seats).timeout(duration(timeout));
        Call::new(if needs_spares { change } else { change.without_spares() })
    }
}

#[wasm_bindgen]
extern "C" {
    /// What the life of an entry is bound to.
    pub type Leases;

    #[wasm_bindgen(method, getter)]
    fn erasable(this: &Leases) -> Option<bool>;
    #[wasm_bindgen(method, getter, js_name = expiresIn)]
    fn expires_in(this: &Leases) -> Option<f64>;
    #[wasm_bindgen(method, getter)]
    fn until(this: &Leases) -> Option<f64>;
    #[wasm_bindgen(method, getter)]
    fn session(this: &Leases) -> Option<String>;
    #[wasm_bindgen(method, getter, js_name = boundTo)]
    fn bound_to(this: &Leases) -> Option<Vec<u8>>;
    #[wasm_bindgen(method, getter, js_name = boundToBucket)]
    fn bound_to_bucket(this: &Leases) -> Option<String>;
}

/// Keys.
#[wasm_bindgen]
impl Node {
    /// Associates a key with a value, once.
    pub fn put(
        &self,
        bucket: &str,
        key: &[u8],
        value: Vec<u8>,
        #[wasm_bindgen(unchecked_param_type = "object")] leases: &Leases,
        timeout: f64,
    ) -> Result<Call, Thrown> {
        let mut put = self.cluster.put(Key::from_cbor(key)?, Value::from_cbor(value)?).bucket(bucket);
        if leases.erasable() == Some(true) {
            put = put.erasable();
        }
        if let Some(time) = leases.expires_in() {
            put = put.expires_in(duration(time));
        }
        if let Some(moment) = leases.until().and_then(|since| UNIX_EPOCH.checked_add(duration(since))) {
            put = put.until(moment);
        }
        if let Some(parent) = leases.bound_to() {
            put =
                put.bound_to_key_in(&leases.bound_to_bucket().unwrap_or_default(), Key::from_cbor(&parent)?);
        }
        if let Some(session) = leases.session() {
            put = put.bound_to_peer(session.parse()?);
        }
        Ok(Call::new(put.timeout(duration(timeout))))
    }

    /// The value of a key.
    pub fn get(
        &self,
        bucket: &str,
        key: &[u8],
        local: bool,
        wait: bool,
        timeout: f64,
    ) -> Result<Call, Thrown> {
        let get = self.cluster.get(Key::from_cbor(key)?).bucket(bucket).timeout(duration(timeout));
        let get = if local { get.local() } else { get };
        Ok(Call::new(if wait { get.wait() } else { get }))
    }

    /// Ends the entry of a key.
    pub fn erase(&self, bucket: &str, key: &[u8], timeout: f64) -> Result<Call, Thrown> {
        Ok(Call::new(self.cluster.erase(Key::from_cbor(key)?).bucket(bucket).timeout(duration(timeout))))
    }

    /// The session that a key is bound to.
    pub fn owner(&self, bucket: &str, key: &[u8], timeout: f64) -> Result<Call, Thrown> {
        Ok(Call::new(self.cluster.owner(Key::from_cbor(key)?).bucket(bucket).timeout(duration(timeout))))
    }

    /// The keys that begin with a prefix.
    pub fn keys(&self, bucket: &str, prefix: &str, timeout: f64) -> Items {
        Items::new(self.cluster.keys(prefix).bucket(bucket).timeout(duration(timeout)))
    }

    /// The states of a key, from a generation on.
    pub fn watch(&self, bucket: &str, key: &[u8], from: Option<f64>) -> Result<Items, Thrown> {
        let watch = self.cluster.watch(Key::from_cbor(key)?).bucket(bucket);
        Ok(Items::new(match from {
            Some(from) => watch.from(Generation(from as u64)),
            None => watch,
        }))
    }

    /// The states of all keys that begin with a prefix.
    #[wasm_bindgen(js_name = watchPrefix)]
    pub fn watch_prefix(&self, bucket: &str, prefix: &str) -> Items {
        Items::new(self.cluster.watch_prefix(prefix).bucket(bucket))
    }

    /// Decides what a bucket is.
    #[wasm_bindgen(js_name = createBucket)]
    pub fn create_bucket(&self, name: &str, droppable: bool, timeout: f64) -> Call {
        let kind = if droppable { BucketKind::Droppable } else { BucketKind::Plain };
        Call::new(self.cluster.create_bucket(name, kind).timeout(duration(timeout)))
    }

    /// Drops a bucket with all its keys.
    #[wasm_bindgen(js_name = dropBucket)]
    pub fn drop_bucket(&self, name: &str, timeout: f64) -> Call {
        Call::new(self.cluster.drop_bucket(name).timeout(duration(timeout)))
    }
}

/// Sessions and messages.
#[wasm_bindgen]
impl Node {
    /// Opens a session, or gives the node's own.
    pub fn session(&self, own: bool, timeout: f64) -> Call {
        let session = if own { self.cluster.session() } else { self.cluster.open_session() };
        Call::new(session.timeout(duration(timeout)))
    }

    /// Resolves when a session has ended.
    pub fn monitor(&self, session: &str, timeout: f64) -> Result<Call, Thrown> {
        Ok(Call::new(self.cluster.monitor(session.parse()?).timeout(duration(timeout))))
    }

    /// Ends a session of any node.
    #[wasm_bindgen(js_name = endSession)]
    pub fn end_session(&self, session: &str) -> Result<Call, Thrown> {
        Ok(Call::new(self.cluster.end_session(session.parse()?)))
    }

    /// The numbers of its sessions, but for its own.
    #[wasm_bindgen(js_name = openSessions)]
    pub fn open_sessions(&self) -> JsValue {
        bytes(&self.cluster.open_sessions())
    }

    /// Sends a message.
    pub fn send(&self, to: &str, message: Vec<u8>, timeout: f64) -> Result<Call, Thrown> {
        Ok(Call::new(self.cluster.send(to.parse()?, Value::from_cbor(message)?).timeout(duration(timeout))))
    }

    /// Sends a request, and resolves to the answer.
    pub fn call(&self, to: &str, request: Vec<u8>, timeout: f64) -> Result<Call, Thrown> {
        Ok(Call::new(self.cluster.call(to.parse()?, Value::from_cbor(request)?).timeout(duration(timeout))))
    }
}

/// What to do where another has a lock.
#[wasm_bindgen]
#[derive(Clone, Copy)]
pub enum Otherwise {
    /// Wait for it.
    Wait,
    /// Resolve to `undefined`.
    GiveUp,
    /// Take it.
    Steal,
}

/// Locks, elections, barriers and names.
#[wasm_bindgen]
impl Node {
    /// Takes a lock, for a holder that says this of itself.
    pub fn lock(
        &self,
        name: String,
        by: Vec<u8>,
        shared: bool,
        otherwise: Otherwise,
        timeout: f64,
    ) -> Result<Call, Thrown> {
        let lock = self.cluster.lock(name).held_by(Value::from_cbor(by)?).timeout(duration(timeout));
        let lock = if shared { lock.shared() } else { lock };
        Ok(Call::new(async move {
            let guard = match otherwise {
                Otherwise::Wait => Some(lock.await?),
                Otherwise::GiveUp => lock.try_now().await?,
                Otherwise::Steal => Some(lock.steal().await?),
            };
            Ok(Granted(guard.map(Into::into)))
        }))
    }

    /// The holders of locks: all, or those that share them.
    pub fn locks(&self, shared: bool, timeout: f64) -> Items {
        let holders = if shared { self.cluster.shared_locks() } else { self.cluster.locks() };
        Items::new(holders.timeout(duration(timeout)))
    }

    /// Waits until elected.
    pub fn campaign(&self, election: String, value: Vec<u8>, timeout: f64) -> Result<Call, Thrown> {
        let campaign = self.cluster.election(election).campaign(Value::from_cbor(value)?);
        let office = campaign.timeout(duration(timeout)).into_future();
        Ok(Call::new(office.map_ok(|office| Granted(Some(office.into())))))
    }

    /// The leader's value.
    pub fn leader(&self, election: String, timeout: f64) -> Call {
        Call::new(self.cluster.election(election).leader().timeout(duration(timeout)))
    }

    /// Asks whoever is in office.
    #[wasm_bindgen(js_name = callLeader)]
    pub fn call_leader(&self, election: String, request: Vec<u8>, timeout: f64) -> Result<Call, Thrown> {
        let call = self.cluster.election(election).call(Value::from_cbor(request)?);
        Ok(Call::new(call.timeout(duration(timeout))))
    }

    /// The leader's value, now and as it changes.
    pub fn observe(&self, election: String) -> Items {
        Items::new(self.cluster.election(election).observe())
    }

    /// Waits at a barrier.
    pub fn barrier(&self, name: String, parties: u32, timeout: f64) -> Call {
        Call::new(self.cluster.barrier(name, parties).wait().timeout(duration(timeout)))
    }

    /// Registers a name, if it is free.
    pub fn register(&self, name: String, value: Vec<u8>, timeout: f64) -> Result<Call, Thrown> {
        let register = self.cluster.register(name, Value::from_cbor(value)?).timeout(duration(timeout));
        Ok(Call::new(register.try_now().map_ok(|name| Granted(name.map(Into::into)))))
    }

    /// The value that a name was registered with.
    pub fn whereis(&self, name: &str, timeout: f64) -> Call {
        Call::new(self.cluster.whereis(name).timeout(duration(timeout)))
    }
}
