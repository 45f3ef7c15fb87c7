//! Reads the holders of locks from their keys.

use super::gate::{gate, is_waiting_at, name_of_gate, writer_at_gate};
use super::line::entry::{self, Capacity, Queued, admitted};
use crate::api::call::Call;
use crate::api::{Found, Listed};
use crate::codec::Reader;
use crate::types::{Error, Key, KeyId};
use crate::wire::{Op, Version};

/// The requests for a claim that hold it, or may be about to.
#[derive(PartialEq, Eq)]
pub(super) struct Holders {
    /// The states of the claim's key and gate. Every grant changes one of them, or `entries`.
    states: [(Version, Option<u64>); 2],
    /// Each has its fencing token as generation, except for those that are erasable: they have no token yet.
    pub(super) entries: Vec<Found>,
}

impl Holders {
    /// Reads those of the claim `name`, whose key is `id`.
    pub(super) async fn read(call: &Call, id: &KeyId, name: &str) -> Result<Self, Error> {
        let own = call.state(Op::Get { id: id.clone() }).await?;
        let mut holders = Self { states: [own.position(), Default::default()], entries: Vec::new() };
        let Some(found) = own.found else { return Ok(holders) };
        if found.owner().is_some() {
            holders.entries.push(found);
            return Ok(holders);
        }
        if found.entry().is_permanent() {
            let gate = call.state(Op::Get { id: gate(name)? }).await?;
            holders.states[1] = gate.position();
            holders.entries.extend(gate.found.map(|found| writer_at_gate(&found).unwrap_or(found)));
        }
        let line = entry::list(call, name, false).await?;
        holders.entries.extend(admitted(&line).iter().map(Queued::as_holder));
        holders.entries.extend(line.into_iter().filter(|it| it.ticket().is_none()).map(|it| it.found));
        Ok(holders)
    }
}

/// Whether the entry of a key is a request for a lock that it does not hold.
pub(super) async fn is_waiting(call: &Call, id: &KeyId) -> Result<bool, Error> {
    let Some(name) = id.line_name() else { return is_waiting_at(call, id).await };
    let line = entry::list(call, name, false).await?;
    Ok(entry::holders(&line).iter().all(|holder| holder.key.cbor() != id.key()))
}

/// Turns the lock bucket's keys into holders, with the lock's name as key and the fencing token as generation.
pub(super) fn list_holders(keys: &mut Vec<Listed>, has_more: bool) -> Vec<Listed> {
    list(keys, has_more, true)
}

/// Like `list_holders`, without the exclusive ones.
pub(super) fn list_sharers(keys: &mut Vec<Listed>, has_more: bool) -> Vec<Listed> {
    list(keys, has_more, false)
}

fn list(keys: &mut Vec<Listed>, has_more: bool, with_exclusive: bool) -> Vec<Listed> {
    let (mut holders, mut listed) = (Vec::new(), 0);
    let is_same_line =
        |a: &Listed, b: &Listed| name_of_line(a).is_some() && name_of_line(a) == name_of_line(b);
    for group in keys.chunk_by(is_same_line) {
        let mut add =
            |name: &str, found| holders.extend(Key::new(name).ok().map(|key| Listed { key, found }));
        let first = &group[0];
        match (name_of_line(first), name_of_gate(first.key.cbor())) {
            // The line may continue on the next page.
            (Some(_), _) if has_more && listed + group.len() == keys.len() => break,
            (Some(name), _) => {
                for holder in entry::holders(&entry::in_order(group.to_vec())) {
                    if with_exclusive || holder.wish.capacity != Capacity::EXCLUSIVE {
                        add(name, holder.as_holder());
                    }
                }
            }
            _ if !with_exclusive => {}
            (None, Some(name)) => writer_at_gate(&first.found).into_iter().for_each(|found| add(name, found)),
            (None, None) => holders.extend(first.found.owner().map(|_| first.clone())),
        }
        listed += group.len();
    }
    keys.drain(..listed);
    holders
}

/// The lock in whose line or places a key is.
fn name_of_line(listed: &Listed) -> Option<&str> {
    let mut key = Reader::new(listed.key.cbor());
    key.array_of(2).and_then(|()| key.text()).ok()
}
