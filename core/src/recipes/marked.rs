//! The keys of a *marked* lock: one that a release up to 0.1.2 has shared without a line.
//!
//! Its own key has a permanent *marker*, which stays because running clients cache it. Its *gate*, the key `[name]`,
//! stands in for that key, and gets the counter for good. Until then it can have a request of such a release. Their
//! readers hold *places*, the keys `[name, 0]`, `[name, 1]` and so on.
// See `docs/internals/protocol.md#marked-locks`.

use crate::api::Found;
use crate::codec::Reader;
use crate::types::{Bucket, Error, Generation, Key, KeyId, LOCKS, Value};

/// Is added to the tokens of the gate, so that they exceed those of the lock's own key.
pub(super) fn first_token(marker: &Found) -> u64 {
    marker.generation().0.saturating_add(1)
}

pub(super) fn gate(name: &str) -> Result<KeyId, Error> {
    Ok(KeyId::new(Bucket::system(LOCKS), Key::new(&(name,))?))
}

pub(super) fn name_of_gate(key: &[u8]) -> Option<&str> {
    let mut key = Reader::new(key);
    key.array_of(1).and_then(|()| key.text()).ok()
}

/// An exclusive request at a gate, with its description as value and its fencing token as generation.
pub(super) fn writer_at_gate(found: &Found) -> Option<Found> {
    let (first_token, holder) = split_number(found).filter(|_| !found.entry().is_erasable())?;
    Some(found.with_answer(holder).with_token(Generation(first_token.saturating_add(found.generation().0))))
}

pub(super) fn place(name: &str, number: u64) -> Result<Key, Error> {
    Key::new(&(name, number))
}

/// Decodes `[number, holder]`. In a place, the number is the holder's fencing token.
pub(super) fn split_number(found: &Found) -> Option<(u64, Value)> {
    let mut both = Reader::new(found.cbor());
    let number = both.array_of(2).and_then(|()| both.uint()).ok()?;
    Some((number, Value::from_cbor(found.cbor().get(both.position()..)?).ok()?))
}
