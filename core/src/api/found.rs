//! The results of reads and writes.

use std::time::Duration;

use serde::de::DeserializeOwned;

use crate::codec::{Form, deserialize, display};
use crate::rules::Rules;
use crate::types::{
    Entry, Error, Generation, Key, KeyVersion, Lease, LockStatus, RequestId, SessionId, Value,
};
use crate::wire::Version;

/// A key's value, with its generation and leases.
#[derive(Clone, Debug, Eq)]
pub struct Found {
    /// Named in decoding errors.
    key: Key,
    entry: Entry,
    generation: Generation,
    /// Set only in a listing of locks. It is here because users can build a `Listed`.
    pub(super) lock: Option<LockStatus>,
}

impl PartialEq for Found {
    fn eq(&self, other: &Self) -> bool {
        self.entry == other.entry && self.generation == other.generation
    }
}

impl Found {
    pub(super) fn new(key: Key, entry: Entry, generation: Generation) -> Self {
        Self { key, entry, generation, lock: None }
    }

    /// Presents the entry as that of a holder of the lock `name`.
    pub(crate) fn of_holder(self, name: Key, status: LockStatus) -> Self {
        Self { key: name, lock: Some(status), ..self }
    }

    pub(crate) fn entry(&self) -> &Entry {
        &self.entry
    }

    /// Returns a copy with the value replaced.
    pub(crate) fn with_answer(&self, value: Value) -> Self {
        Self::new(self.key.clone(), Entry { value, ..self.entry.clone() }, self.generation)
    }

    /// Presents a mutable entry as the write-once entry of a claim, which was put at `unix_ms`.
    pub(crate) fn as_claim(&self, value: Value, unix_ms: u64) -> Self {
        let Entry { mut leases, request, .. } = self.entry.clone();
        leases.retain(|lease| *lease != Lease::own_latch(request));
        let entry = Entry { value, leases, request: RequestId::at(unix_ms, request.0) };
        Self::new(self.key.clone(), entry, self.generation)
    }

    /// Replaces the generation with a derived fencing token.
    pub(crate) fn with_token(self, token: Generation) -> Self {
        Self { generation: token, ..self }
    }

    /// Decodes the value, as [`Value::decode`] does.
    ///
    /// # Errors
    /// [`Error::Undecodable`] if the value is not a `T`.
    pub fn value<T: DeserializeOwned>(&self) -> Result<T, Error> {
        deserialize(self.cbor(), Form::Readable)
            .map_err(|e| Error::undecodable(format_args!("value of {} as {e}", display(self.key.cbor()))))
    }

    /// Returns the value as CBOR.
    pub fn cbor(&self) -> &[u8] {
        self.entry.value.cbor()
    }

    /// Returns the entry's generation. It increases with each new entry of the key, so it serves as a fencing token.
    pub fn generation(&self) -> Generation {
        self.generation
    }

    /// Returns the revision of a [mutable](crate::Put::mutable) entry, and `None` for a write-once entry.
    pub fn revision(&self) -> Option<u64> {
        self.entry.stamp().map(|stamp| stamp.revision)
    }

    /// Returns the version to name in a [swap](crate::Cluster::swap) or a conditional erase. A write-once entry has
    /// revision 0.
    pub fn version(&self) -> KeyVersion {
        self.entry.version_in(self.generation)
    }

    /// Returns the entry's leases. The entry lasts until the first of them ends, and is permanent if there are none.
    pub fn leases(&self) -> &[Lease] {
        &self.entry.leases
    }

    /// Returns the session that the entry is attached to, if any.
    pub fn owner(&self) -> Option<SessionId> {
        self.entry.leases.iter().find_map(Lease::session).map(SessionId::principal)
    }

    /// The latch that ends the claim to which this entry belongs, if it has one.
    pub(crate) fn claim_latch(&self) -> Option<Lease> {
        // The entry's own latch would end only this entry. Of nested claims' latches, the innermost was named last.
        let own =
            Rules::of_thread().releases_end_whole_claims().then(|| Lease::own_latch(self.entry.request));
        let latches = self.leases().iter().filter(|lease| matches!(lease, Lease::Latch { .. }));
        latches.filter(|latch| Some(*latch) != own.as_ref()).max().cloned()
    }

    /// Returns when the entry was put, as time since the Unix epoch by the writer's clock.
    ///
    /// Returns `None` unless the entry's only lease is a session, as is the case for locks and leaderships, or it is
    /// such a claim within a session.
    pub fn held_since(&self) -> Option<Duration> {
        // If a lease is named after the request, the request ID holds a counter instead of a timestamp.
        let is_alone = match *self.entry.leases {
            [Lease::Session { .. }] => true,
            [Lease::Session { .. }, Lease::Latch { .. }, ..] => !self.entry.is_erasable(),
            _ => false,
        };
        is_alone.then(|| Duration::from_millis(self.entry.request.unix_ms()))
    }
}

/// The state of a key, as reported by a watch.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct State {
    /// The generation of the current entry or, if the key is vacant, of the next one.
    pub generation: Generation,
    /// The current entry, or `None` if the key is vacant.
    pub found: Option<Found>,
}

impl State {
    /// Orders the states of one key.
    pub(crate) fn position(&self) -> (Version, Option<u64>) {
        (self.version(), self.found.as_ref().and_then(Found::revision))
    }

    pub(crate) fn version(&self) -> Version {
        Version { generation: self.generation, valued: self.found.is_some() }
    }
}

/// The result of a put or a swap: the key's value, which another call may have written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Chosen {
    found: Found,
    won: bool,
}

impl Chosen {
    pub(super) fn new(key: Key, entry: Entry, generation: Generation, won: bool) -> Self {
        Self { found: Found::new(key, entry, generation), won }
    }

    pub(super) fn lost(found: Found) -> Self {
        Self { found, won: false }
    }

    /// Decodes the chosen value.
    ///
    /// # Errors
    /// [`Error::Undecodable`] if the value is not a `T`.
    pub fn value<T: DeserializeOwned>(&self) -> Result<T, Error> {
        self.found.value()
    }

    /// Returns the chosen value as CBOR.
    pub fn cbor(&self) -> &[u8] {
        self.found.cbor()
    }

    /// Returns the entry's generation. It increases with each new entry of the key, so it serves as a fencing token.
    pub fn generation(&self) -> Generation {
        self.found.generation()
    }

    /// See [`Found::revision`].
    pub fn revision(&self) -> Option<u64> {
        self.found.revision()
    }

    /// See [`Found::version`].
    pub fn version(&self) -> KeyVersion {
        self.found.version()
    }

    /// Returns `true` if this call's entry was chosen.
    ///
    /// A retry is a new call, so it returns `false` if the earlier attempt took effect. After a timeout, compare the
    /// value instead.
    pub fn won(&self) -> bool {
        self.won
    }

    /// Returns the chosen entry, as a get would.
    pub fn found(&self) -> &Found {
        &self.found
    }
}
