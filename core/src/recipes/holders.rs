//! Reads a lock's holders from its keys. The module `shared` explains gates and places.

use crate::api::call::Call;
use crate::api::{Consistency, Found, Listed, State};
use crate::codec::{Reader, Writer};
use crate::types::{Bucket, Error, Generation, Key, KeyId, Value};
use crate::wire::Version;

/// The system bucket for locks.
pub(super) const BUCKET: &str = "$lock";

pub(super) fn gate(name: &str) -> Result<KeyId, Error> {
    Ok(KeyId::new(Bucket::system(BUCKET), Key::new(&(name,))?))
}

/// A place of a shareable lock, and its holder's entry.
pub(super) struct Place {
    pub(super) number: u64,
    pub(super) found: Found,
}

pub(super) fn place(name: &str, number: u64) -> Result<KeyId, Error> {
    Ok(KeyId::new(Bucket::system(BUCKET), Key::new(&(name, number))?))
}

/// Reads the places that are taken, in order.
pub(super) async fn places(call: &Call, name: &str, consistency: Consistency) -> Result<Vec<Place>, Error> {
    let mut places: Vec<Place> = Vec::new();
    loop {
        let next = places.last().map_or(0, |last| last.number.saturating_add(1));
        let range = (place(name, next)?.to_key(), place(name, u64::MAX)?.to_key());
        let (page, more) = call.range(Bucket::system(BUCKET), range, consistency).await?;
        for Listed { key, found } in page {
            let mut key = Reader::new(key.cbor());
            let number = key.array_of(2).and_then(|()| key.text()).and_then(|_| key.uint());
            places.extend(number.ok().map(|number| Place { number, found }));
        }
        if !more {
            return Ok(places);
        }
    }
}

/// Returns the entry in a lock's gate, whose `state` is given, and reads those in its places from a quorum. Each has
/// its fencing token as generation, except for a shared request at the gate.
pub(super) async fn holders(call: &Call, name: &str, state: State) -> Result<Vec<Found>, Error> {
    if state.version() == Version::default() {
        return Ok(Vec::new());
    }
    let at_gate = gate(name)?.to_key();
    let at_gate = state.found.map(|found| with_token(at_gate, found));
    Ok(at_gate.into_iter().chain(sharers(call, name).await?).collect())
}

/// Reads the entries in a lock's places.
pub(super) async fn sharers(call: &Call, name: &str) -> Result<Vec<Found>, Error> {
    let places = places(call, name, Consistency::Quorum).await?.into_iter();
    places.map(|Place { number, found }| Ok(with_token(place(name, number)?.to_key(), found))).collect()
}

fn with_token(key: Key, found: Found) -> Found {
    holder(Listed { key, found: found.clone() }).map_or(found, |held| held.found)
}

/// Encodes `[number, holder]`. The holder's fencing token is derived from `number`.
pub(super) fn with_number(number: u64, holder: &Value) -> Result<Value, Error> {
    let mut both = Writer::new();
    both.array(2);
    both.uint(number);
    both.raw(holder.cbor());
    Value::from_cbor(both.finish())
}

/// Converts an entry of the lock bucket to a holder, with the lock's name as key and the fencing token as generation.
pub(super) fn holder(listed: Listed) -> Option<Listed> {
    let mut key = Reader::new(listed.key.cbor());
    let is_gate = match key.array() {
        Ok(1) => true,
        Ok(2) => false,
        // The lock's own key: either an exclusive holder, or the permanent marker of a shareable lock.
        _ => return listed.found.owner().is_some().then_some(listed),
    };
    let mut both = Reader::new(listed.found.cbor());
    both.array_of(2).ok()?;
    let number = both.uint().ok()?;
    let token = if is_gate { number.saturating_add(listed.found.generation().0) } else { number };
    let holder = Value::from_cbor(listed.found.cbor().get(both.position()..)?).ok()?;
    let is_entering = listed.found.entry().is_erasable();
    let found = listed.found.with_answer(holder).with_token(Generation(token));
    (!is_entering).then_some(Listed { key: Key::new(key.text().ok()?).ok()?, found })
}

/// Like `holder`, but only for shared holders.
pub(super) fn sharer(listed: Listed) -> Option<Listed> {
    Reader::new(listed.key.cbor()).array_of(2).ok().and_then(|()| holder(listed))
}
