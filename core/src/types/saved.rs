//! The records of a backup.

use super::{Entry, Epoch, Generation, KeyId, NextRoster, SESSIONS};
use crate::codec::wire_struct;

/// A key in a backup. See [`Cluster::backup`](crate::Cluster::backup).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SavedKey {
    /// The key, with its bucket.
    pub id: KeyId,
    /// The entry's fencing token. For a vacant key, the lowest token that its next entry can have.
    pub generation: Generation,
    /// The entry, or `None` if the key is vacant. Entries attached to a session are left out, because the session will
    /// have ended by the time the backup is restored.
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

    /// The record for a key with this latest entry, or for a vacant key. `None` if there is nothing to back up.
    pub(crate) fn new(id: &KeyId, generation: Generation, entry: Option<&Entry>) -> Option<Self> {
        if id.is_system() && !id.is_library() || id.is_in(SESSIONS) || id.line_name().is_some() {
            return None;
        }
        // No lock is held after a restore, so only the next token matters.
        if let Some(last) = entry.and_then(|entry| id.last_ticket(generation, entry)) {
            return Some(Self { id: id.clone(), generation: last.next(), entry: None });
        }
        let is_bound = entry.is_some_and(|entry| entry.leases.iter().any(|lease| lease.session().is_some()));
        let (generation, entry) =
            if is_bound { (generation.next(), None) } else { (generation, entry.cloned()) };
        (generation > Generation(0) || entry.is_some()).then(|| Self { id: id.clone(), generation, entry })
    }
}
