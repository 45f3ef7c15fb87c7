//! Revisions of mutable entries.
// See `docs/internals/protocol.md#swaps`.

use std::fmt;
use std::str::FromStr;

use super::{Entry, Error, Generation, Lease, RequestId, Stamp, Value};
use crate::codec::{Quoted, wire_struct};

/// Identifies one value of a key. A [swap](crate::Cluster::swap) names the version that it replaces.
///
/// Versions of a key only increase. The text form is `GENERATION.REVISION`:
///
/// ```
/// use paxoskv_core::{Generation, KeyVersion};
/// let version: KeyVersion = "3.10".parse()?;
/// assert_eq!(version, KeyVersion { generation: Generation(3), revision: 10 });
/// assert!("3".parse::<KeyVersion>().is_err());
/// # Ok::<(), paxoskv_core::Error>(())
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct KeyVersion {
    /// The entry's generation, which is its fencing token. Swaps do not change it.
    pub generation: Generation,
    /// 0 after the put, and one more after each swap, set or update. It jumps ahead in a restore.
    /// A set that was cancelled or retried can leave a gap.
    pub revision: u64,
}

wire_struct!(KeyVersion { generation, revision });

impl KeyVersion {
    /// The version that a swap of this one creates.
    pub(crate) fn next(self) -> Self {
        Self { revision: self.revision.saturating_add(1), ..self }
    }
}

impl fmt::Display for KeyVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.generation, self.revision)
    }
}

impl FromStr for KeyVersion {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let number = |digits: &str| digits.parse().ok().filter(|_| !digits.starts_with('+'));
        let version = text.split_once('.').and_then(|(generation, revision)| {
            Some(Self { generation: Generation(number(generation)?), revision: number(revision)? })
        });
        version.ok_or_else(|| {
            Error::invalid(format!(
                "invalid version {}: expected GENERATION.REVISION, as in 0.3",
                Quoted(text)
            ))
        })
    }
}

impl Entry {
    /// Makes this the first revision of a mutable entry. It must have its [own latch](Lease::own_latch).
    #[must_use]
    pub fn into_mutable(self) -> Self {
        let stamp = Stamp { revision: 0, writer: self.request, is_tombstone: false };
        self.with_stamp(Some(stamp))
    }

    /// Returns the revision, which is 0 for a write-once entry.
    pub fn revision(&self) -> u64 {
        self.stamp().map_or(0, |stamp| stamp.revision)
    }

    /// Returns the revision that names the entry's register: the one after that which it replaces.
    ///
    /// It is below [`revision`](Self::revision) only for a combined swap, and only among seats.
    pub fn first_revision(&self) -> u64 {
        self.revision().saturating_sub(self.skipped().into())
    }

    /// Returns the ID of the put or swap that wrote this revision.
    pub fn writer(&self) -> RequestId {
        self.stamp().map_or(self.request, |stamp| stamp.writer)
    }

    /// Returns whether a swap can replace the value.
    pub fn is_mutable(&self) -> bool {
        self.stamp().is_some_and(|stamp| !stamp.is_tombstone)
    }

    /// Returns whether this is the last revision of an entry that is being erased.
    pub fn is_tombstone(&self) -> bool {
        self.stamp().is_some_and(|stamp| stamp.is_tombstone)
    }

    /// Returns the next revision, which is a tombstone if it has no value.
    #[must_use]
    pub fn successor(&self, writer: RequestId, value: Option<Value>) -> Self {
        let stamp =
            Stamp { revision: self.revision().saturating_add(1), writer, is_tombstone: value.is_none() };
        Self { value: value.unwrap_or_else(Value::yes), leases: self.leases.clone(), request: self.request }
            .with_stamp(Some(stamp))
    }

    /// The version that names the entry's register.
    pub(crate) fn first_version_in(&self, generation: Generation) -> KeyVersion {
        KeyVersion { generation, revision: self.first_revision() }
    }

    pub(crate) fn version_in(&self, generation: Generation) -> KeyVersion {
        KeyVersion { generation, revision: self.revision() }
    }

    /// Whether the entry has its own latch. One inherited from a parent key or a bucket would end other entries too.
    pub(crate) fn is_erasable(&self) -> bool {
        self.leases.contains(&Lease::own_latch(self.request))
    }

    /// Whether `next` may replace this entry. Only a tombstone can follow a write-once entry, and nothing a tombstone.
    pub(crate) fn admits(&self, next: &Self) -> bool {
        let may_change =
            self.is_mutable() || next.is_tombstone() && self.is_erasable() && !self.is_tombstone();
        may_change
            && next.revision() > self.revision()
            && (next.request, &next.leases) == (self.request, &self.leases)
    }

    /// The lease that a tombstone ends: the entry's own latch, or the TTL session whose state it is.
    pub(crate) fn erased_lease(&self) -> Option<Lease> {
        match self.is_tombstone() {
            true if self.is_erasable() => Some(Lease::own_latch(self.request)),
            true => self.leases.first().cloned(),
            false => None,
        }
    }
}
