//! Reads a lock's holders from its keys. The module `shared` explains gates and places.

use crate::api::call::Call;
use crate::api::{Found, Listed, State};
use crate::codec::{Reader, Writer};
use crate::types::{Bucket, Error, Generation, Key, KeyId, Value};
use crate::wire::{Op, Version};

/// The system bucket for locks.
pub(super) const BUCKET: &str = "$lock";

pub(super) fn gate(name: &str) -> Result<KeyId, Error> {
    Ok(KeyId::new(Bucket::system(BUCKET), Key::new(&(name,))?))
}

/// Returns the entry in a lock's gate, whose `state` is given, and reads those in its places from a quorum. Each has
/// its fencing token as generation, except for a shared request at the gate.
pub(super) async fn holders(call: &Call, name: &str, mut state: State) -> Result<Vec<Found>, Error> {
    let (mut holders, mut key) = (Vec::new(), Key::new(&(name,))?);
    for place in 0_usize.. {
        if state.version() == Version::default() {
            break;
        }
        let with_token =
            |found: Found| holder(Listed { key, found: found.clone() }).map_or(found, |held| held.found);
        holders.extend(state.found.map(with_token));
        key = Key::new(&(name, place))?;
        state = call.state(Op::Get { id: KeyId::new(Bucket::system(BUCKET), key.clone()) }).await?;
    }
    Ok(holders)
}

/// Reads the entries in a lock's places.
pub(super) async fn sharers(call: &Call, name: &str) -> Result<Vec<Found>, Error> {
    let gate = call.state(Op::Get { id: gate(name)? }).await?;
    let at_gate = usize::from(gate.found.is_some());
    Ok(holders(call, name, gate).await?.split_off(at_gate))
}

/// Whether a key is the gate of a lock that nobody holds exclusively, so that its entry is only a request.
pub(super) async fn is_waiting_at_gate(call: &Call, id: &KeyId) -> Result<bool, Error> {
    let mut key = Reader::new(id.key());
    let Some(name) = key.array_of(1).and_then(|()| key.text()).ok().filter(|_| id.is_in(BUCKET)) else {
        return Ok(false);
    };
    let holders = holders(call, name, call.state(Op::Get { id: id.clone() }).await?).await?;
    Ok(!matches!(&holders[..], [only] if !only.entry().is_erasable()))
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
