//! The entry of a key, and its state, as calls find them.

use std::time::Duration;

use serde::de::DeserializeOwned;

use crate::types::{Entry, Error, Generation, Lease, SessionId, Value};
use crate::wire::Version;

/// A value that a get found, with its generation.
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

    /// The same with what its owner has answered.
    pub(crate) fn with_answer(&self, value: Value) -> Self {
        Self::new(Entry { value, ..self.entry.clone() }, self.generation)
    }

    /// The same with a fencing token that is not its generation.
    pub(crate) fn with_token(self, token: Generation) -> Self {
        Self { generation: token, ..self }
    }

    /// The value.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] where it is of another type.
    pub fn value<T: DeserializeOwned>(&self) -> Result<T, Error> {
        self.entry.value.decode()
    }

    /// The value, as CBOR.
    pub fn cbor(&self) -> &[u8] {
        self.entry.value.cbor()
    }

    /// The fencing token: higher for each new owner of the key.
    pub fn generation(&self) -> Generation {
        self.generation
    }

    /// The leases that the entry is bound to: it is in force until the first of them ends, and for ever where there is
    /// none.
    pub fn leases(&self) -> &[Lease] {
        &self.entry.leases
    }

    /// The session that the entry is bound to, if any.
    pub fn owner(&self) -> Option<SessionId> {
        self.entry.leases.iter().find_map(Lease::session)
    }

    /// When it was put, since 1970, by the clock of whoever put it: where it is bound to a session and to nothing else, as locks
    /// and offices are.
    pub fn held_since(&self) -> Option<Duration> {
        // Where a lease is named after the request, that has a number and no time.
        let is_alone = matches!(*self.entry.leases, [Lease::Session { .. }]);
        is_alone.then(|| Duration::from_millis(self.entry.request.unix_ms()))
    }
}

/// A key's state, as a watcher sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct State {
    /// The key's generation: that of its entry, or of the next one.
    pub generation: Generation,
    /// The key's value; `None` where the key is vacant.
    pub found: Option<Found>,
}

impl State {
    pub(crate) fn version(&self) -> Version {
        Version { generation: self.generation, valued: self.found.is_some() }
    }
}
