//! Reads that one seat answers from what it has learned, without a quorum.

use super::watches::has_prefix;
use crate::replica::registers::Records;
use crate::replica::runtime::{Page, Slot};
use crate::types::{Bucket, Entry, Generation, Key, KeyId, RequestId, Value};
use crate::wire::{Listed, Outcome};

/// The maximum number of keys on a page of a listing.
const MAX_PAGE_KEYS: usize = 1_000;

/// The entry that this seat has learned for a key and does not know to have ended.
fn known_entry(records: &Records, slot: Slot) -> Option<(&Entry, Generation)> {
    let (version, entry) = records.state(slot);
    Some((entry?, version.generation))
}

/// A key's value, as far as this seat has learned. One reserved key reports `vacant`, the number of vacant keys.
pub(super) fn peek(records: &Records, id: &KeyId, vacant: usize) -> Outcome {
    if *id == KeyId::of_vacancies() {
        let value = Value::from_wire(&(vacant as u64));
        let entry = Entry { value, leases: Vec::new(), request: RequestId([0; 16]) };
        return Outcome::Value { entry, generation: Generation(0), won: false };
    }
    let Some(slot) = records.find(id) else {
        return Outcome::Absent { generation: records.floor_of(id) };
    };
    match known_entry(records, slot) {
        Some((entry, generation)) => Outcome::Value { entry: entry.clone(), generation, won: false },
        None => Outcome::Absent { generation: records.state(slot).0.generation },
    }
}

/// One page of the bucket's keys that start with `prefix` and sort after `after`.
pub(super) fn list(
    mut page: Page,
    records: &Records,
    bucket: &Bucket,
    prefix: &str,
    after: Option<Key>,
) -> Outcome {
    let first = after.clone().unwrap_or_else(|| Key::from_canonical(Vec::new()));
    let from = KeyId::new(bucket.clone(), first);
    let mut items = Vec::new();
    // A key of another bucket ends the listing.
    let is_wanted = |id: &KeyId| has_prefix(id.key(), prefix) || !id.is_in(bucket.name());
    for (id, slot) in records.keys_from(from, &is_wanted) {
        if !id.is_in(bucket.name()) {
            break;
        }
        if after.as_ref().is_some_and(|after| after.cbor() == id.key()) {
            continue;
        }
        let Some((entry, generation)) = known_entry(records, slot) else { continue };
        if items.len() == MAX_PAGE_KEYS || !page.add(id.key(), Some(entry)) {
            return Outcome::Keys { items, more: true };
        }
        items.push(Listed { key: id.to_key(), generation, entry: entry.clone() });
    }
    Outcome::Keys { items, more: false }
}
