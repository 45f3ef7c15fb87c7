//! The options that JavaScript passes to `start`.

use js_sys::Reflect;
use paxoskv_core::storage::NoStorage;
use paxoskv_core::transport::NoTransport;
use paxoskv_core::{Builder, Cluster, Incarnation, Manager, NoTimer, SessionId, Settings};
use wasm_bindgen::JsValue;

use crate::ports::duration;

/// A JavaScript object of options.
pub(crate) struct Setup(pub(crate) JsValue);

impl Setup {
    pub(crate) fn get(&self, name: &str) -> JsValue {
        Reflect::get(&self.0, &name.into()).unwrap_or_default()
    }

    pub(crate) fn number(&self, name: &str) -> Option<f64> {
        self.get(name).as_f64()
    }

    pub(crate) fn flag(&self, name: &str) -> bool {
        self.get(name).as_bool() == Some(true)
    }

    /// A builder that has the node's place in the cluster. `entropy` must be 32 random bytes.
    pub(crate) fn builder(&self, name: String, entropy: &[u8]) -> Builder<NoStorage, NoTransport, NoTimer> {
        let mut builder = Cluster::builder(name);
        if let Ok(entropy) = entropy.try_into() {
            builder = builder.entropy(entropy);
        }
        if let Some(size) = self.number("clusterSize") {
            builder = builder.cluster_size(size as u8);
        }
        if let Some(seat) = self.number("seat") {
            builder = builder.seat(seat as u8);
        }
        if let Some(bytes) = self.number("quota") {
            builder = builder.quota(bytes as u64);
        }
        if self.flag("spare") {
            builder = builder.spare();
        }
        if self.number("sessionGrace").or(self.number("suspendAfter")).is_some() {
            builder = builder.keep_session_times();
        }
        if cfg!(feature = "node") {
            builder = builder.managed_by(Manager::Instance);
        } else if self.number("seat").is_some() && !self.get("webrtc").is_undefined() {
            builder = builder.managed_by(Manager::Room);
        }
        builder
    }

    pub(crate) fn settings(&self) -> Settings {
        let defaults = match cfg!(feature = "node") {
            true => Settings::for_peers(),
            false => Settings { yields_to_newer: true, ..Settings::default() },
        };
        let mut settings = Settings {
            auto_replace: self.number("autoReplace").map(duration).or(defaults.auto_replace),
            first_seat_founds: self.flag("firstSeatFounds"),
            ..defaults
        };
        for (name, setting) in [
            ("sessionGrace", &mut settings.session_grace),
            ("suspendAfter", &mut settings.suspend_after),
            ("peerTimeout", &mut settings.peer_timeout),
            ("heartbeat", &mut settings.heartbeat),
        ] {
            *setting = self.number(name).map_or(*setting, duration);
        }
        for (name, setting) in [("maxKey", &mut settings.max_key), ("maxValue", &mut settings.max_value)] {
            *setting = self.number(name).map_or(*setting, |size| size as usize);
        }
        // A frame must fit at least one key and one value.
        let least = settings.max_key.saturating_add(settings.max_value).saturating_add(4096);
        settings.max_frame = settings.max_frame.max(least);
        settings
    }
}

/// The incarnation of an observer started with `entropy`, in the form of a session ID.
pub(crate) fn observer_id(entropy: &[u8]) -> Option<SessionId> {
    let incarnation = entropy.try_into().ok().map(Incarnation::of_observer);
    incarnation.map(|incarnation| SessionId { incarnation, n: 0 })
}
