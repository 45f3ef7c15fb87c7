//! Reads the holders of locks from their keys.

use super::gate::is_waiting_at;
use super::line::entry::{self, admitted};
use super::marked::{gate, name_of_gate, writer_at_gate};
use super::request::MaxHolders;
use crate::api::call::Call;
use crate::api::{Found, Listed};
use crate::codec::Reader;
use crate::types::{Error, Key, KeyId, RequestId, SessionId};
use crate::wire::{Op, Version};

/// A session's requests for a claim that hold it, or may be about to.
#[derive(PartialEq, Eq)]
pub(super) struct Holders {
    /// The states of the claim's key and gate. Every grant changes one of them, or `rivals`.
    states: [(Version, Option<u64>); 2],
    /// The entries of other sessions in the claim's line.
    rivals: Vec<RequestId>,
    /// Each has its fencing token as generation, except for those that are erasable: they have no token yet.
    pub(super) entries: Vec<Found>,
}

impl Holders {
    /// Reads those of the claim `name`, whose key is `id`.
    pub(super) async fn read(call: &Call, id: &KeyId, name: &str, session: SessionId) -> Result<Self, Error> {
        let own = call.state(Op::Get { id: id.clone() }).await?;
        let mut holders =
            Self { states: [own.position(), Default::default()], rivals: Vec::new(), entries: Vec::new() };
        let is_own = |found: &Found| found.owner() == Some(session);
        let Some(found) = own.found else { return Ok(holders) };
        if found.owner().is_some() {
            holders.entries.extend(Some(found).filter(is_own));
            return Ok(holders);
        }
        if found.entry().is_permanent() {
            let gate = call.state(Op::Get { id: gate(name)? }).await?;
            holders.states[1] = gate.position();
            holders
                .entries
                .extend(gate.found.filter(is_own).map(|found| writer_at_gate(&found).unwrap_or(found)));
        }
        let line = entry::list(call, name).await?;
        let admitted = admitted(&line).len();
        for (ahead, request) in line.into_iter().enumerate() {
            match request.ticket() {
                _ if !is_own(&request.found) => holders.rivals.push(request.id()),
                None => holders.entries.push(request.found),
                // Until it says that it waits, a request with a TTL is granted if its listing finds room.
                Some(_) if ahead < admitted || request.has_ttl() && request.may_be_granted() => {
                    holders.entries.push(request.as_holder())
                }
                Some(_) => {}
            }
        }
        Ok(holders)
    }
}

/// Whether the entry of a key is a request for a lock that it does not hold.
pub(super) async fn is_waiting(call: &Call, id: &KeyId) -> Result<bool, Error> {
    let Some(name) = id.line_name() else { return is_waiting_at(call, id).await };
    let line = entry::list(call, name).await?;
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
                    if with_exclusive || holder.value.max_holders != MaxHolders::EXCLUSIVE {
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
