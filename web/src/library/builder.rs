//! The options of a tab.

use std::pin::pin;
use std::rc::Rc;
use std::time::Duration;

use futures::future::{Either, select};
use js_sys::{Array, Object, Reflect};
use paxoskv_core::{Effect, Error, Seat};
use wasm_bindgen::JsValue;

use super::bindings::{Observer, PaxosKvBindings};
use super::script::{self, Tab};
use super::tab_node::TabNode;
use super::timer::BrowserTimer;

/// Returns a builder for this tab's part in the cluster `name`, which all tabs of the origin can join.
///
/// The *seats* (voting members' slots) store their data in IndexedDB. A single tab holds all of them, hands some over
/// when other tabs open, and takes them back when those close, crash or freeze. Use the same options in all tabs.
pub fn tabs(name: impl Into<String>) -> TabsBuilder {
    TabsBuilder {
        name: name.into(),
        cluster_size: 3,
        seats: None,
        persist: true,
        session_silence: None,
        max_key: None,
        max_value: None,
        quota: None,
        default_timeout: None,
        timeout: Duration::MAX,
    }
}

/// Configures and starts a [`TabNode`]. Created by [`tabs`].
#[derive(Clone, Debug)]
#[must_use = "a builder does nothing until `start` is called"]
pub struct TabsBuilder {
    name: String,
    cluster_size: u8,
    /// The seats that this tab may take, or `None` for all.
    seats: Option<Vec<u8>>,
    persist: bool,
    session_silence: Option<Duration>,
    max_key: Option<usize>,
    max_value: Option<usize>,
    quota: Option<u64>,
    default_timeout: Option<Duration>,
    timeout: Duration,
}

impl TabsBuilder {
    /// Sets the number of seats at bootstrap, from 1 to 31. The default is 3.
    pub fn cluster_size(self, cluster_size: u8) -> Self {
        Self { cluster_size, ..self }
    }

    /// Restricts this tab to one seat, which it takes when that is free. It then needs other tabs for a quorum.
    pub fn seat(self, seat: u8) -> Self {
        Self { seats: Some(vec![seat]), ..self }
    }

    /// Keeps this tab out of all seats. It then needs other tabs for a quorum.
    pub fn observer(self) -> Self {
        Self { seats: Some(Vec::new()), ..self }
    }

    /// Sets whether to ask the browser not to evict the site's data, which may prompt the user. The default is `true`.
    pub fn persist(self, persist: bool) -> Self {
        Self { persist, ..self }
    }

    /// Sets how long a busy or hung tab keeps its locks, from 1 second to 12 hours. The default is 60 seconds.
    ///
    /// The locks of a tab that closes, crashes or is frozen pass on without this delay.
    pub fn session_silence(self, time: Duration) -> Self {
        Self { session_silence: Some(time), ..self }
    }

    /// Sets [`Settings::max_key`](paxoskv_core::Settings::max_key).
    pub fn max_key(self, bytes: usize) -> Self {
        Self { max_key: Some(bytes), ..self }
    }

    /// Sets [`Settings::max_value`](paxoskv_core::Settings::max_value).
    pub fn max_value(self, bytes: usize) -> Self {
        Self { max_value: Some(bytes), ..self }
    }

    /// Sets the [quota](paxoskv_core::Builder::quota) of each of this tab's seats.
    pub fn quota(self, bytes: u64) -> Self {
        Self { quota: Some(bytes), ..self }
    }

    /// Sets a timeout for every call that names none, except waits for locks and watches. See
    /// [`Builder::default_timeout`](paxoskv_core::Builder::default_timeout).
    pub fn default_timeout(self, timeout: Duration) -> Self {
        Self { default_timeout: Some(timeout), ..self }
    }

    /// Limits how long [`start`](Self::start) takes. By default there is no limit.
    pub fn timeout(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }

    /// Joins the cluster, without waiting for a quorum. Dropping the future cancels this, and frees any seat taken.
    ///
    /// # Errors
    /// * [`Error::InvalidArgument`] if an option is out of range.
    /// * [`Error::Refused`] if the page is not a secure context (https or localhost), or if JavaScript tabs are in
    ///   this cluster or have used its locks.
    /// * [`Error::Storage`] if no seat's store can be opened.
    /// * [`Error::Timeout`] if the [timeout](Self::timeout) elapses.
    pub async fn start(self) -> Result<TabNode, Error> {
        self.check()?;
        let observer = Rc::new(Observer::new(self.default_timeout));
        let tab = script::new_tab(PaxosKvBindings(Rc::clone(&observer)).into(), &self.name, &self.options())
            .map_err(|thrown| script::to_error(&thrown))?;
        let (mut joining, timer) = (CancelOnDrop(Some(tab.clone())), BrowserTimer::new());
        match select(pin!(script::settle(tab.join())), pin!(timer.sleep(self.timeout))).await {
            Either::Left((joined, _)) => joined?,
            Either::Right(_) => return Err(Error::timeout(Effect::None)),
        };
        let cluster = observer.cluster.get().ok_or(Error::Closed)?;
        joining.0 = None;
        Ok(TabNode::new(cluster.clone(), tab))
    }

    fn check(&self) -> Result<(), Error> {
        let size = self.cluster_size;
        if Seat::new(size).is_none() {
            return Err(Error::invalid(format!("cluster_size must be from 1 to {}", Seat::MAX)));
        }
        if self.seats.iter().flatten().any(|seat| !(1..=size).contains(seat)) {
            return Err(Error::invalid(format!("seat must be from 1 to the cluster size, {size}")));
        }
        let silences = Duration::from_secs(1)..=Duration::from_hours(12);
        if self.session_silence.is_some_and(|time| !silences.contains(&time)) {
            return Err(Error::invalid("session_silence must be from 1 second to 12 hours"));
        }
        if self.default_timeout == Some(Duration::ZERO) {
            return Err(Error::invalid(
                "a default_timeout of zero would fail every call: raise it, or omit it",
            ));
        }
        Ok(())
    }

    /// The corresponding options of JavaScript's `join`.
    fn options(&self) -> Object {
        let seats =
            self.seats.as_ref().map(|seats| seats.iter().copied().map(JsValue::from).collect::<Array>());
        let options = Object::new();
        for (name, value) in [
            ("clusterSize", JsValue::from(self.cluster_size)),
            ("seat", seats.into()),
            ("persist", self.persist.into()),
            ("sessionSilence", self.session_silence.map(|time| time.as_secs_f64() * 1000.0).into()),
            ("maxKey", self.max_key.into()),
            ("maxValue", self.max_value.into()),
            ("quota", self.quota.map(|bytes| bytes.min(1 << 52) as f64).into()),
        ] {
            // This cannot fail on a plain object.
            Reflect::set(&options, &name.into(), &value).ok();
        }
        options
    }
}

/// A tab that nobody has a handle to must not keep its seats.
struct CancelOnDrop(Option<Tab>);

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.0.iter().for_each(Tab::cancel_join);
    }
}
