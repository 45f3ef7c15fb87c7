//! Operations on a node, most of which wrap the [`Cluster`] method of the same name.
//!
//! Keys and values are CBOR bytes. Times are in milliseconds, and `Infinity` means no limit.

use std::cell::RefCell;
use std::time::{Duration, UNIX_EPOCH};

use futures::future::LocalBoxFuture;
use futures::{FutureExt, StreamExt};
use paxoskv_core::{BucketKind, Cluster, Effect, Error, Generation, Key, KeyVersion, Keys, Value};
use wasm_bindgen::prelude::*;

use crate::answer::{Answer, Thrown, bytes};
use crate::call::{Call, Items};
use crate::claim::{Claim, Otherwise, Wanted};
use crate::owned::Holding;
use crate::ports::duration;

#[wasm_bindgen]
extern "C" {
    #[wasm_bindgen(js_namespace = console)]
    fn warn(text: &str);
}

/// The package is built without logs, so its warnings go to the console.
fn warn_once(text: &str) {
    thread_local!(static WARNED: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) });
    if !WARNED.with_borrow(|warned| warned.iter().any(|earlier| earlier == text)) {
        WARNED.with_borrow_mut(|warned| warned.push(text.to_owned()));
        warn(&format!("paxoskv: {text}"));
    }
}

/// A node, as created by [`start`](crate::start()).
#[wasm_bindgen]
pub struct Node {
    pub(crate) cluster: Cluster,
    driver: Option<LocalBoxFuture<'static, Result<(), Error>>>,
    #[cfg(feature = "node")]
    pub(crate) remote: Option<paxoskv_transport_ws::Remote>,
}

impl Node {
    pub(crate) fn new(cluster: Cluster, driver: LocalBoxFuture<'static, Result<(), Error>>) -> Self {
        cluster.warn_with(warn_once);
        Self {
            cluster,
            driver: Some(driver),
            #[cfg(feature = "node")]
            remote: None,
        }
    }

    #[cfg(feature = "node")]
    pub(crate) fn with_remote(self, remote: Option<paxoskv_transport_ws::Remote>) -> Self {
        Self { remote, ..self }
    }
}

impl Answer for Node {
    fn into_js(self) -> JsValue {
        self.into()
    }
}

/// Lifecycle, status and reconfiguration.
#[wasm_bindgen]
impl Node {
    /// Runs the node until it stops. Cancelling the call stops it abruptly, like a crash. A second call throws
    /// `Closed`.
    pub fn run(&mut self) -> Result<Call, Thrown> {
        Ok(Call::new(self.driver.take().ok_or(Error::Closed)?))
    }

    /// Rejects once every reachable seat has refused this node, if it was never a member. Never resolves.
    pub fn refused(&self) -> Call {
        let cluster = self.cluster.clone();
        Call::new(async move { Err::<(), _>(cluster.refused().await) })
    }

    /// Notifies the peers and stops the node gracefully.
    pub fn leave(&self) -> Call {
        let cluster = self.cluster.clone();
        Call::new(async move { cluster.leave().map(Ok).await })
    }

    /// Like `leave`, but does not wait for pending releases.
    #[wasm_bindgen(js_name = leaveNow)]
    pub fn leave_now(&self) -> Call {
        let cluster = self.cluster.clone();
        Call::new(async move { cluster.leave_now().map(Ok).await })
    }

    /// Resolves to the cluster's status.
    pub fn status(&self, timeout: f64) -> Call {
        Call::new(self.cluster.status().timeout(duration(timeout)))
    }

    /// Resolves to the store's size, its quota and any warnings.
    pub fn usage(&self) -> Call {
        let cluster = self.cluster.clone();
        Call::new(async move {
            let (usage, warnings) = futures::future::join(cluster.usage(), cluster.warnings()).await;
            Ok((usage?, warnings?))
        })
    }

    /// Resolves to an error's message, followed by any seats whose limits can cause it.
    pub fn explain(&self, code: String, message: String) -> Call {
        let cluster = self.cluster.clone();
        Call::new(async move { Ok(cluster.explain_code(&code, message).await) })
    }

    /// Streams the cluster's status as this node sees it.
    pub fn statuses(&self) -> Items {
        Items::new(self.cluster.statuses().map(Ok))
    }

    /// Returns the CBOR-encoded error for a call that times out now: `NoQuorum` or `Timeout`.
    #[wasm_bindgen(js_name = timedOut)]
    pub fn timed_out(&self) -> JsValue {
        let status = self.cluster.statuses().next().now_or_never().flatten();
        bytes(&status.map_or(Error::timeout(Effect::None), |status| status.timed_out()))
    }

    /// Removes the store in `seat`. If `with` is set, the spare waiting for that seat number replaces it.
    pub fn replace(&self, seat: u8, with: Option<u8>, timeout: f64) -> Call {
        let change = with.map_or(self.cluster.replace(seat), |with| self.cluster.replace_with(seat, with));
        Call::new(change.timeout(duration(timeout)))
    }

    /// Changes the number of seats. Unless `needs_spares` is set, the cluster can grow without spares for the new
    /// seats.
    pub fn resize(&self, seats: u8, needs_spares: bool, timeout: f64) -> Call {
        let change = self.cluster.resize(seats).timeout(duration(timeout));
        Call::new(if needs_spares { change } else { change.without_spares() })
    }

    /// Resolves to the release of each seat and spare.
    pub fn releases(&self, timeout: f64) -> Call {
        Call::new(self.cluster.releases().timeout(duration(timeout)))
    }
}

#[wasm_bindgen]
extern "C" {
    /// The leases and the mode of a put.
    pub type Leases;

    #[wasm_bindgen(method, getter)]
    fn mutable(this: &Leases) -> Option<bool>;
    #[wasm_bindgen(method, getter)]
    fn overwrites(this: &Leases) -> Option<bool>;
    #[wasm_bindgen(method, getter)]
    fn erasable(this: &Leases) -> Option<bool>;
    #[wasm_bindgen(method, getter, js_name = expiresIn)]
    fn expires_in(this: &Leases) -> Option<f64>;
    #[wasm_bindgen(method, getter)]
    fn until(this: &Leases) -> Option<f64>;
    #[wasm_bindgen(method, getter)]
    fn ttl(this: &Leases) -> Option<f64>;
    #[wasm_bindgen(method, getter, js_name = changeTtl)]
    fn change_ttl(this: &Leases) -> Option<bool>;
    #[wasm_bindgen(method, getter)]
    fn session(this: &Leases) -> Option<String>;
    #[wasm_bindgen(method, getter, js_name = boundTo)]
    fn bound_to(this: &Leases) -> Option<Vec<u8>>;
    #[wasm_bindgen(method, getter, js_name = boundToBucket)]
    fn bound_to_bucket(this: &Leases) -> Option<String>;
}

fn listing(keys: Keys, timeout: f64, local: bool) -> Items {
    Items::new(if local { keys.local() } else { keys }.timeout(duration(timeout)))
}

fn version(generation: f64, revision: f64) -> KeyVersion {
    KeyVersion { generation: Generation(generation as u64), revision: revision as u64 }
}

/// Keys.
#[wasm_bindgen]
impl Node {
    /// Puts or sets `value`. Resolves to the chosen value, its version and whether this put won.
    pub fn put(
        &self,
        bucket: &str,
        key: &[u8],
        value: Vec<u8>,
        #[wasm_bindgen(unchecked_param_type = "object")] leases: &Leases,
        timeout: f64,
    ) -> Result<Call, Thrown> {
        self.put_in(None, bucket, key, value, leases, timeout)
    }

    /// Like [`put`](Self::put), but the entry ends with `holding` instead of the session in `leases`.
    #[wasm_bindgen(js_name = putHeld)]
    pub fn put_held(
        &self,
        holding: &Holding,
        bucket: &str,
        key: &[u8],
        value: Vec<u8>,
        #[wasm_bindgen(unchecked_param_type = "object")] leases: &Leases,
        timeout: f64,
    ) -> Result<Call, Thrown> {
        self.put_in(Some(holding), bucket, key, value, leases, timeout)
    }

    fn put_in(
        &self,
        holding: Option<&Holding>,
        bucket: &str,
        key: &[u8],
        value: Vec<u8>,
        leases: &Leases,
        timeout: f64,
    ) -> Result<Call, Thrown> {
        let (key, value) = (Key::from_cbor(key)?, Value::from_cbor(value)?);
        let put = match leases.overwrites() {
            Some(true) => self.cluster.set(key, value),
            _ => self.cluster.put(key, value),
        };
        let mut put = put.bucket(bucket);
        if leases.mutable() == Some(true) {
            put = put.mutable();
        }
        if leases.erasable() == Some(true) {
            put = put.erasable();
        }
        if let Some(time) = leases.expires_in() {
            put = put.expires_in(duration(time));
        }
        if let Some(ttl) = leases.ttl().map(duration) {
            put = if leases.change_ttl() == Some(true) { put.change_ttl(ttl) } else { put.ttl(ttl) };
        }
        if let Some(moment) = leases.until().and_then(|since| UNIX_EPOCH.checked_add(duration(since))) {
            put = put.until(moment);
        }
        if let Some(parent) = leases.bound_to() {
            put =
                put.bound_to_key_in(&leases.bound_to_bucket().unwrap_or_default(), Key::from_cbor(&parent)?);
        }
        if let Some(holding) = holding {
            put = put.bound_to(holding.0.session());
        } else if let Some(session) = leases.session() {
            put = put.bound_to_peer(session.parse()?);
        }
        Ok(Call::new(put.timeout(duration(timeout))))
    }

    /// Resolves to a key's value and generation, or to `undefined` if it is vacant. `local` reads only what has already
    /// been learned, and `wait` waits for a value. With `guess`, it resolves to an entry that an update can try to
    /// replace without a read, if there is one.
    pub fn get(
        &self,
        bucket: &str,
        key: &[u8],
        local: bool,
        wait: bool,
        timeout: f64,
        guess: Option<bool>,
    ) -> Result<Call, Thrown> {
        let get = self.cluster.get(Key::from_cbor(key)?).bucket(bucket).timeout(duration(timeout));
        if guess == Some(true) {
            return Ok(Call::new(get.guess()));
        }
        let get = if local { get.local() } else { get };
        Ok(Call::new(if wait { get.wait() } else { get }))
    }

    /// Erases a key's entry.
    pub fn erase(&self, bucket: &str, key: &[u8], timeout: f64) -> Result<Call, Thrown> {
        Ok(Call::new(self.cluster.erase(Key::from_cbor(key)?).bucket(bucket).timeout(duration(timeout))))
    }

    /// Erases a key's entry if it has this version.
    #[wasm_bindgen(js_name = eraseVersion)]
    pub fn erase_version(
        &self,
        bucket: &str,
        key: &[u8],
        generation: f64,
        revision: f64,
        timeout: f64,
    ) -> Result<Call, Thrown> {
        let erase = self.cluster.erase(Key::from_cbor(key)?).if_version(version(generation, revision));
        Ok(Call::new(erase.bucket(bucket).timeout(duration(timeout))))
    }

    /// Replaces the value of a mutable key if it has this version. Resolves to `undefined` if the key is vacant.
    #[allow(clippy::too_many_arguments)] // numbers cross the boundary without a call into JavaScript
    pub fn swap(
        &self,
        bucket: &str,
        key: &[u8],
        generation: f64,
        revision: f64,
        value: Vec<u8>,
        #[wasm_bindgen(unchecked_param_type = "object")] leases: &Leases,
        timeout: f64,
    ) -> Result<Call, Thrown> {
        let (key, value) = (Key::from_cbor(key)?, Value::from_cbor(value)?);
        let mut swap = self.cluster.swap(key, version(generation, revision), value);
        if let Some(ttl) = leases.ttl().map(duration) {
            swap = if leases.change_ttl() == Some(true) { swap.change_ttl(ttl) } else { swap.ttl(ttl) };
        }
        Ok(Call::new(swap.bucket(bucket).timeout(duration(timeout))))
    }

    /// Resolves to the ID of the session that a key is attached to, if any.
    pub fn owner(&self, bucket: &str, key: &[u8], timeout: f64) -> Result<Call, Thrown> {
        Ok(Call::new(self.cluster.owner(Key::from_cbor(key)?).bucket(bucket).timeout(duration(timeout))))
    }

    /// Resolves to a key's deadline and TTL, or to `undefined` if it is vacant. JavaScript limits the time of both reads.
    pub fn expiry(&self, bucket: &str, key: &[u8]) -> Result<Call, Thrown> {
        let cluster = self.cluster.clone();
        let get = cluster.get(Key::from_cbor(key)?).bucket(bucket).timeout(Duration::MAX).into_future();
        Ok(Call::new(async move {
            let Some(found) = get.await? else { return Ok(None) };
            cluster.expiry(&found).timeout(Duration::MAX).await.map(Some)
        }))
    }

    /// Streams the keys that start with `prefix`.
    pub fn keys(&self, bucket: &str, prefix: &str, timeout: f64, local: bool) -> Items {
        listing(self.cluster.keys(prefix).bucket(bucket), timeout, local)
    }

    /// Erases the keys that start with `prefix`, and resolves to their names.
    #[wasm_bindgen(js_name = erasePrefix)]
    pub fn erase_prefix(&self, bucket: &str, prefix: &str, timeout: f64) -> Call {
        Call::new(self.cluster.erase_prefix(prefix).bucket(bucket).timeout(duration(timeout)))
    }

    /// Streams a key's states, skipping generations before `from`.
    pub fn watch(&self, bucket: &str, key: &[u8], from: Option<f64>) -> Result<Items, Thrown> {
        let watch = self.cluster.watch(Key::from_cbor(key)?).bucket(bucket);
        Ok(Items::new(match from {
            Some(from) => watch.from(Generation(from as u64)),
            None => watch,
        }))
    }

    /// Streams the states of all keys that start with `prefix`.
    #[wasm_bindgen(js_name = watchPrefix)]
    pub fn watch_prefix(&self, bucket: &str, prefix: &str, resumes: bool) -> Items {
        let watch = self.cluster.watch_prefix(prefix).bucket(bucket);
        if resumes { Items::new(watch.resume()) } else { Items::new(watch) }
    }

    /// Creates a bucket. Resolves to its kind, which an earlier call may already have set.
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
    /// Resolves to the node's own session if `own` is set, and otherwise opens a new one.
    pub fn session(&self, own: bool, timeout: f64) -> Call {
        let session = if own { self.cluster.session() } else { self.cluster.open_session() };
        Call::new(session.timeout(duration(timeout)))
    }

    /// Opens a TTL session.
    #[wasm_bindgen(js_name = ttlSession)]
    pub fn ttl_session(&self, ttl: f64, timeout: f64) -> Call {
        Call::new(self.cluster.open_session().ttl(duration(ttl)).timeout(duration(timeout)))
    }

    /// Renews a TTL session, and resolves to a handle that keeps renewing it.
    #[wasm_bindgen(js_name = resumeSession)]
    pub fn resume_session(&self, session: &str, timeout: f64) -> Result<Call, Thrown> {
        Ok(Call::new(self.cluster.resume_session(session.parse()?).timeout(duration(timeout))))
    }

    /// Renews a TTL session once, and resolves to its TTL.
    #[wasm_bindgen(js_name = renewSession)]
    pub fn renew_session(&self, session: &str, timeout: f64) -> Result<Call, Thrown> {
        Ok(Call::new(self.cluster.renew_session(session.parse()?).timeout(duration(timeout))))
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

    /// Returns the numbers of this node's open sessions as CBOR, excluding the node's own session.
    #[wasm_bindgen(js_name = openSessions)]
    pub fn open_sessions(&self) -> JsValue {
        bytes(&self.cluster.open_sessions())
    }

    /// Sends a message to the session `to`.
    pub fn send(&self, to: &str, message: Vec<u8>, timeout: f64) -> Result<Call, Thrown> {
        Ok(Call::new(self.cluster.send(to.parse()?, Value::from_cbor(message)?).timeout(duration(timeout))))
    }

    /// Sends a request to the session `to`, and resolves to the answer.
    pub fn call(&self, to: &str, request: Vec<u8>, timeout: f64) -> Result<Call, Thrown> {
        Ok(Call::new(self.cluster.call(to.parse()?, Value::from_cbor(request)?).timeout(duration(timeout))))
    }
}

/// Locks, elections, barriers and names.
#[wasm_bindgen]
impl Node {
    /// Prepares a request for a lock. `by` describes the holder in [`locks`](Self::locks).
    pub fn lock(
        &self,
        name: String,
        by: Vec<u8>,
        shared: bool,
        otherwise: Otherwise,
        timeout: f64,
        limit: Option<u32>,
    ) -> Result<Claim, Thrown> {
        let lock = self.cluster.lock(name).held_by(Value::from_cbor(by)?).timeout(duration(timeout));
        let lock = if shared { lock.shared() } else { lock };
        let lock = if let Some(holders) = limit { lock.limit(holders) } else { lock };
        Ok(Claim(Wanted::Lock(lock, otherwise)))
    }

    /// Streams the current lock holders, or only the holders of shared and counting locks if `shared` is set.
    pub fn locks(&self, shared: bool, timeout: f64, local: bool) -> Items {
        let holders = if shared { self.cluster.shared_locks() } else { self.cluster.locks() };
        listing(holders, timeout, local)
    }

    /// Prepares a campaign with `value`, which deposes the leader if `steal` is set. One that `serves` accepts calls.
    pub fn campaign(
        &self,
        election: String,
        value: Vec<u8>,
        timeout: f64,
        steal: bool,
        serves: bool,
    ) -> Result<Claim, Thrown> {
        let campaign = self.cluster.election(election).campaign(Value::from_cbor(value)?);
        let campaign = if serves { campaign.accept_calls() } else { campaign };
        let otherwise = if steal { Otherwise::Steal } else { Otherwise::Wait };
        Ok(Claim(Wanted::Leadership(campaign.timeout(duration(timeout)), otherwise)))
    }

    /// Ends the leadership of `session`, and resolves to whether it was the leader.
    #[wasm_bindgen(js_name = resignFor)]
    pub fn resign_for(&self, election: String, session: &str) -> Result<Call, Thrown> {
        Ok(Call::new(
            self.cluster.election(election).resign_for(session.parse()?, None).timeout(Duration::MAX),
        ))
    }

    /// Resolves to the current leader's value, or to `undefined` if there is no leader.
    pub fn leader(&self, election: String, timeout: f64) -> Call {
        Call::new(self.cluster.election(election).leader().timeout(duration(timeout)))
    }

    /// Sends a request to the leader, and resolves to the answer.
    #[wasm_bindgen(js_name = callLeader)]
    pub fn call_leader(&self, election: String, request: Vec<u8>, timeout: f64) -> Result<Call, Thrown> {
        let call = self.cluster.election(election).call(Value::from_cbor(request)?);
        Ok(Call::new(call.timeout(duration(timeout))))
    }

    /// Streams the leader's value, starting with the current state.
    pub fn observe(&self, election: String) -> Items {
        Items::new(self.cluster.election(election).observe())
    }

    /// Resolves once `parties` participants have reached the barrier.
    pub fn barrier(&self, name: String, parties: u32, timeout: f64, expires_in: Option<f64>) -> Call {
        let barrier = self.cluster.barrier(name, parties);
        let barrier = if let Some(time) = expires_in { barrier.expires_in(duration(time)) } else { barrier };
        Call::new(barrier.wait().timeout(duration(timeout)))
    }

    /// Prepares the registration of a name.
    pub fn register(&self, name: String, value: Vec<u8>, timeout: f64) -> Result<Claim, Thrown> {
        let register = self.cluster.register(name, Value::from_cbor(value)?).timeout(duration(timeout));
        Ok(Claim(Wanted::Name(register)))
    }

    /// Resolves to the value registered under `name`, if any.
    pub fn whereis(&self, name: &str, timeout: f64) -> Call {
        Call::new(self.cluster.whereis(name).timeout(duration(timeout)))
    }
}
