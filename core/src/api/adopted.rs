//! The limits that depend on the seats: an observer whose own are the defaults adopts theirs.

use std::time::Duration;

use super::Cluster;
use super::call::{Call, check_size};
use crate::settings::Settings;
use crate::types::{Error, KeyId, MAX_KEY, MAX_VALUE, Value};
use crate::wire::Op;

impl Call {
    /// A key that only the seats may allow is left to them, until their limit is known.
    pub(crate) fn check_key(&self, id: &KeyId) -> Result<(), Error> {
        let shared = &self.cluster.shared;
        let own = shared.settings.max_key;
        if id.fits(own) {
            return Ok(());
        }
        let is_unset = !shared.has_seat && own == Settings::default().max_key;
        let limit = match shared.published.adopted() {
            Some(adopted) => adopted.max_key,
            None if is_unset && id.fits(MAX_KEY) => MAX_KEY,
            None => own,
        };
        if id.fits(limit) { Ok(()) } else { check_size("key", id.key().len(), limit) }
    }

    /// A value cannot be left to the seats, because one that runs 0.1.1 closes a link that carries too large a message.
    /// So the call first waits for a reply, which a seat's announcement precedes.
    pub(super) async fn check_value(&self, what: &str, value: &Value) -> Result<(), Error> {
        let shared = &self.cluster.shared;
        let (size, own) = (value.cbor().len(), shared.settings.max_value);
        if (own + 1..=MAX_VALUE).contains(&size)
            && !shared.has_seat
            && own == Settings::default().max_value
            && shared.published.adopted().is_none()
        {
            self.clone().run_boxed(Op::Status {}).await?;
        }
        self.check_known_value(what, value)
    }

    /// For a call that a seat has already answered.
    pub(super) fn check_known_value(&self, what: &str, value: &Value) -> Result<(), Error> {
        let shared = &self.cluster.shared;
        let (size, own) = (value.cbor().len(), shared.settings.max_value);
        if size <= own {
            return Ok(());
        }
        check_size(what, size, shared.published.adopted().map_or(own, |adopted| adopted.max_value))
    }
}

impl Cluster {
    /// Not part of the API: how long after a suspension the seats can end this node's sessions. `paxoskv lock` stops
    /// its command within that time.
    #[doc(hidden)]
    pub fn suspension_notice(&self) -> Duration {
        self.shared.published.adopted().map_or(self.shared.settings.overlap(), |adopted| adopted.notice)
    }
}
