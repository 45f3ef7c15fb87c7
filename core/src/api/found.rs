//! The results of reads.

use std::time::Duration;

use serde::de::DeserializeOwned;

use crate::types::{Entry, Error, Generation, Lease, SessionId, Value};
use crate::wire::Version;

/// A key's value, with its generation and leases.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Found {
    entry: Entry,
    generation: Generation,
}

impl Found {
    pub(super) fn new(entry: Entry, generation: Generation) -> Self {
        Self { entry, generation }
    }

    pub(crate) fn entry(&self) -> &Entry {
        &self.entry
    }

    /// Returns a copy with the value replaced.
    pub(crate) fn with_answer(&self, value: Value) -> Self {
        Self::new(Entry { value, ..self.entry.clone() }, self.generation)
    }

    /// Replaces the generation with a derived fencing token.
    pub(crate) fn with_token(self, token: Generation) -> Self {
        Self { generation: token, ..self }
    }

    /// Decodes the value.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] if the value cannot be decoded as `T`.
    pub fn value<T: DeserializeOwned>(&self) -> Result<T, Error> {
        self.entry.value.decode()
    }

    /// Returns the value as CBOR.
    pub fn cbor(&self) -> &[u8] {
        self.entry.value.cbor()
    }

    /// Returns the entry's generation. It increases with each new entry of the key, so it serves as a fencing token.
    pub fn generation(&self) -> Generation {
        self.generation
    }

    /// Returns the entry's leases. The entry lasts until the first of them ends, and is permanent if there are none.
    pub fn leases(&self) -> &[Lease] {
        &self.entry.leases
    }

    /// Returns the session that the entry is attached to, if any.
    pub fn owner(&self) -> Option<SessionId> {
        self.entry.leases.iter().find_map(Lease::session)
    }

    /// Returns when the entry was put, as time since the Unix epoch by the writer's clock.
    ///
    /// Returns `None` unless the entry's only lease is a session, as is the case for locks and leaderships.
    pub fn held_since(&self) -> Option<Duration> {
        // If a lease is named after the request, the request ID holds a counter instead of a timestamp.
        let is_alone = matches!(*self.entry.leases, [Lease::Session { .. }]);
        is_alone.then(|| Duration::from_millis(self.entry.request.unix_ms()))
    }
}

/// The state of a key, as reported by a watch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct State {
    /// The generation of the current entry or, if the key is vacant, of the next one.
    pub generation: Generation,
    /// The current entry, or `None` if the key is vacant.
    pub found: Option<Found>,
}

impl State {
    pub(crate) fn version(&self) -> Version {
        Version { generation: self.generation, valued: self.found.is_some() }
    }
}
