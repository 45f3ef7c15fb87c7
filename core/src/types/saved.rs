//! The records of a backup.
// See `docs/internals/protocol.md#backups`.

use super::{Entry, Epoch, Generation, KeyId, Lease, NextRoster, SESSIONS, SessionId};
use crate::codec::wire_struct;

/// The upper half of the number of every backup that has the keys with a TTL. A seat of 0.1.2 leaves those out, and
/// draws all 64 bits at random.
const HAS_TTL_KEYS: u64 = 0x7474_6c73;

/// A key in a backup. See [`Cluster::backup`](crate::Cluster::backup).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SavedKey {
    /// The key, with its bucket.
    pub id: KeyId,
    /// The entry's fencing token. For a vacant key, the lowest token that its next entry can have.
    pub generation: Generation,
    /// The entry, or `None` if the key is vacant. Entries that a client's session holds are left out, because that
    /// session will have ended by the time the backup is restored. A key with a [TTL](crate::Put::ttl) of its own has
    /// a second record, in the bucket `$session`, without which it expires at once.
    pub entry: Option<Entry>,
}

wire_struct!(SavedKey { id, generation, entry });

impl SavedKey {
    /// The record that carries the floor: the generation of all keys that the backup does not list. It borrows the key
    /// of the first `$roster` register, which backups do not otherwise contain.
    pub(crate) fn floor(floor: Generation) -> Option<Self> {
        (floor > Generation(0)).then(|| Self { id: Self::floor_id(), generation: floor, entry: None })
    }

    /// The key of the floor record.
    pub(crate) fn floor_id() -> KeyId {
        NextRoster::register(Epoch(0))
    }

    /// Returns `true` if this record is not a real key but the floor: the generation of all keys that the backup does
    /// not list.
    pub fn is_floor(&self) -> bool {
        self.id == Self::floor_id()
    }

    /// The number by which a seat names a new backup.
    pub(crate) fn backup_number(random: u64) -> u64 {
        HAS_TTL_KEYS << 32 | random >> 32
    }

    /// Whether the backup with this number has the keys with a TTL.
    pub(crate) fn has_ttl_keys(backup: u64) -> bool {
        backup >> 32 == HAS_TTL_KEYS
    }

    /// Whether a backup has this entry of a key, unless the entry has ended.
    pub(crate) fn keeps(id: &KeyId, entry: &Entry) -> bool {
        let has_session = entry.leases.iter().any(|lease| lease.session().is_some());
        !has_session || !id.is_system() && entry.holders().next().is_none()
    }

    /// The record for a key that is vacant. `None` if there is nothing to back up.
    pub(crate) fn vacant(id: &KeyId, generation: Generation) -> Option<Self> {
        let is_needed = !is_internal(id) && !id.is_in(SESSIONS) && generation > Generation(0);
        is_needed.then(|| Self { id: id.clone(), generation, entry: None })
    }

    /// The record for a key whose entry is in force. `is_in_use` says whether any entry has a lease.
    pub(crate) fn new(
        id: &KeyId,
        generation: Generation,
        entry: &Entry,
        is_in_use: &dyn Fn(&Lease) -> bool,
    ) -> Option<Self> {
        if is_internal(id) {
            return None;
        }
        // No lock is held after a restore, so only the next token matters.
        if let Some(last) = id.last_ticket(generation, entry) {
            return Self::vacant(id, last.next());
        }
        let is_kept = match SessionId::of_state(id) {
            Some(session) => session.is_of_key(entry, is_in_use),
            None => Self::keeps(id, entry),
        };
        match is_kept {
            true => Some(Self { id: id.clone(), generation, entry: Some(entry.clone()) }),
            false => Self::vacant(id, generation.next()),
        }
    }
}

/// Whether a key means nothing in another cluster.
fn is_internal(id: &KeyId) -> bool {
    id.is_system() && !id.is_library() || id.line_name().is_some()
}
