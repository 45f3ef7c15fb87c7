//! A cache of permanent entries (those without leases). They never change, so the cache needs no invalidation and is
//! correct even without a quorum.

use std::sync::{Mutex, PoisonError};

use crate::sorted::Table;
use crate::types::{Entry, Generation, KeyId};
use crate::wire::{Op, Outcome};

/// The capacity of each half of the cache. The most recently used entries are kept, up to twice this many.
const MOST: usize = 1_024;

/// The largest cached value, in bytes. This limits the cache to a few megabytes.
const LONGEST: usize = 4 << 10;

#[derive(Default)]
pub(in crate::api) struct Known(Mutex<Entries>);

#[derive(Default)]
struct Entries {
    recent: Table<KeyId, (Generation, Entry)>,
    /// The previous `recent` table. A hit moves the entry back to `recent`.
    older: Table<KeyId, (Generation, Entry)>,
}

impl Entries {
    fn insert(&mut self, id: KeyId, known: (Generation, Entry)) {
        if self.recent.len() >= MOST {
            std::mem::swap(&mut self.older, &mut self.recent);
            self.recent.clear();
        }
        self.recent.insert(id, known);
    }
}

impl Known {
    pub(in crate::api) fn clear(&self) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Entries::default();
    }

    /// Answers an operation from the cache, if possible.
    pub(in crate::api) fn outcome(&self, op: &Op) -> Option<Outcome> {
        let (Op::Put { id, .. } | Op::Get { id } | Op::Peek { id }) = op else { return None };
        let (generation, entry) = self.entry(id.bytes())?;
        Some(Outcome::Value { entry, generation, won: false })
    }

    /// Looks up an entry by its encoded key ID.
    pub(in crate::api) fn entry(&self, id: &[u8]) -> Option<(Generation, Entry)> {
        let mut entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = entries.recent.get(id) {
            return Some(known.clone());
        }
        let (id, known) = entries.older.remove_entry(id)?;
        entries.insert(id, known.clone());
        Some(known)
    }

    /// Caches the outcome if it is a permanent entry that is small enough.
    pub(in crate::api) fn remember(&self, id: KeyId, outcome: &Outcome) {
        if let Outcome::Value { entry, generation, .. } = outcome
            && entry.is_permanent()
            && entry.value.cbor().len() <= LONGEST
        {
            let mut entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            entries.insert(id, (*generation, entry.clone()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{Bucket, Key, Lease, RequestId, Value};

    fn id(n: usize) -> KeyId {
        KeyId::new(Bucket::default(), Key::new(&n).unwrap())
    }

    fn found(value: &[u8], leases: Vec<Lease>) -> Outcome {
        let entry = Entry { value: Value::new(value).unwrap(), leases, request: RequestId([1; 16]) };
        Outcome::Value { entry, generation: Generation(3), won: true }
    }

    fn is_known(known: &Known, n: usize) -> bool {
        known.outcome(&Op::Get { id: id(n) }).is_some()
    }

    #[test]
    fn what_can_change_is_not_remembered_and_neither_is_what_is_long() {
        let known = Known::default();
        let latch = Lease::own_latch(RequestId([1; 16]));
        known.remember(id(1), &found(b"a", vec![]));
        known.remember(id(2), &found(b"a", vec![latch]));
        known.remember(id(3), &found(&[1; LONGEST], vec![]));
        known.remember(id(4), &Outcome::Absent { generation: Generation(0) });
        assert_eq!([1, 2, 3, 4].map(|n| is_known(&known, n)), [true, false, false, false]);
    }

    #[test]
    fn what_is_asked_for_is_remembered_longest_and_room_is_bounded() {
        let known = Known::default();
        for n in 0..10 * MOST {
            known.remember(id(n), &found(b"a", vec![]));
            assert!(is_known(&known, 0) && is_known(&known, n));
        }
        let entries = known.0.lock().unwrap();
        assert!((MOST..=2 * MOST).contains(&(entries.recent.len() + entries.older.len())));
    }
}
