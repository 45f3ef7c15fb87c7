//! A copy-on-write view of all keys at one moment, for a backup.
//!
//! Records that have not changed since the cut are read from the table. The old state of the others is kept until the
//! reader has passed them. New keys cost nothing.
// See `docs/internals/protocol.md#backups`.

use std::collections::{BTreeMap, BTreeSet};

use super::held::Held;
use crate::rules::Rules;
use crate::sorted::Set;
use crate::types::{Bucket, Entry, Generation, Key, KeyId, Lease, SavedKey};

/// An estimate of the memory of a kept key, in bytes, without its name and value.
const PER_ITEM: usize = 160;

/// A key's generation and learned entry.
type State = (Generation, Option<Entry>);

/// See the [module](self).
#[derive(Clone)]
pub(crate) struct Cut {
    pub(crate) number: u64,
    /// The memory that it takes.
    pub(crate) bytes: usize,
    /// The number of the last change that it includes.
    change: u64,
    floor: Generation,
    /// The leases that tombstones were about to end.
    erased: Set<Lease>,
    /// The leases that were in force, and may have ended since.
    ended_later: BTreeSet<Lease>,
    /// The reader has all keys up to this one.
    position: KeyId,
    kept: BTreeMap<KeyId, State>,
}

fn state_of(held: &Held) -> State {
    (held.generation(), held.newest_learned().cloned())
}

fn size(id: &KeyId, (_, entry): &State) -> usize {
    PER_ITEM + id.bytes().len() + entry.as_ref().map_or(0, |entry| entry.value.cbor().len())
}

impl Cut {
    pub(crate) fn new(number: u64, change: u64, floor: Generation, erased: Set<Lease>) -> Self {
        let (ended_later, position, kept) = (BTreeSet::new(), Self::start(), BTreeMap::new());
        Self { number, bytes: 0, change, floor, erased, ended_later, position, kept }
    }

    /// A position before all keys.
    pub(crate) fn start() -> KeyId {
        KeyId::new(Bucket::default(), Key::from_canonical(Vec::new()))
    }

    /// Keeps the state of a record that is about to be modified. `change` is the number of its last change.
    #[cold]
    pub(super) fn keep(&mut self, id: &KeyId, held: &Held, change: u64) {
        if (1..=self.change).contains(&change) && *id > self.position && !self.kept.contains_key(id) {
            let state = state_of(held);
            self.bytes += size(id, &state);
            self.kept.insert(id.clone(), state);
        }
    }

    pub(super) fn keep_in_force(&mut self, lease: &Lease) {
        if self.ended_later.insert(lease.clone()) {
            self.bytes += size_of::<Lease>() * 2;
        }
    }

    /// Frees the keys up to `after`. Returns false if later ones are already freed.
    pub(crate) fn advance(&mut self, after: &KeyId) -> bool {
        if *after < self.position {
            return false;
        }
        self.position = after.clone();
        while let Some(id) = self.kept.first_key_value().map(|(id, _)| id.clone()).filter(|id| id <= after) {
            self.bytes -= self.kept.remove(&id).map_or(0, |state| size(&id, &state));
        }
        true
    }

    /// The keys above `after` in listing order, each with its record in the backup, if it has one. `current` yields the
    /// table's keys above `after`, with the numbers of their last changes.
    pub(super) fn merge<'a>(
        &'a self,
        after: &'a KeyId,
        current: impl Iterator<Item = (&'a KeyId, &'a Held, u64)>,
        is_in_use: impl Fn(&Lease) -> bool,
        has_ended: impl Fn(&Lease) -> bool,
    ) -> impl Iterator<Item = (&'a KeyId, Option<SavedKey>)> {
        let mut kept = self.kept.range(after.clone()..).filter(move |(id, _)| *id != after).peekable();
        let mut current = current.peekable();
        std::iter::from_fn(move || {
            let (id, state) = match kept.next_if(|(id, _)| current.peek().is_none_or(|next| *id <= next.0)) {
                Some((id, state)) => {
                    current.next_if(|next| next.0 == id);
                    (id, Some(state.clone()))
                }
                None => {
                    let (id, held, change) = current.next()?;
                    (id, (change <= self.change).then(|| state_of(held)))
                }
            };
            Some((id, state.and_then(|state| self.saved(id, state, &is_in_use, &has_ended))))
        })
    }

    fn saved(
        &self,
        id: &KeyId,
        (generation, entry): State,
        is_in_use: impl Fn(&Lease) -> bool,
        has_ended: impl Fn(&Lease) -> bool,
    ) -> Option<SavedKey> {
        if id.is_system() && *id == SavedKey::floor_id() {
            return SavedKey::floor(self.floor);
        }
        let was_over = |lease: &Lease| {
            self.erased.contains(lease) || has_ended(lease) && !self.ended_later.contains(lease)
        };
        // A lease that an entry has lost since the cut is in `ended_later`.
        let was_in_use = |lease: &Lease| self.ended_later.contains(lease) || is_in_use(lease);
        let is_omitted =
            |lease: &Lease| lease.session().is_some() && !Rules::of_thread().backups_keep_ttl_keys();
        let vacant = match &entry {
            Some(entry) if entry.leases.iter().any(|lease| was_over(lease) || is_omitted(lease)) => {
                generation.next()
            }
            Some(entry) if !entry.is_tombstone() => return SavedKey::new(id, generation, entry, &was_in_use),
            _ => generation,
        };
        SavedKey::vacant(id, if id.is_forgettable() { vacant.max(self.floor) } else { vacant })
    }
}
