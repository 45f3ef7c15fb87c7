//! Reads the holders of locks from their keys.

use super::line::entry::{self, admitted};
use super::marked::{gate, writer_at_gate};
use crate::api::Found;
use crate::api::call::Call;
use crate::types::{Error, KeyId, RequestId, SessionId};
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

/// Whether the entry of a key is a request in a lock's line that does not hold the lock.
pub(super) async fn is_waiting(call: &Call, id: &KeyId) -> Result<bool, Error> {
    let Some(name) = id.line_name() else { return Ok(false) };
    let line = entry::list(call, name).await?;
    Ok(entry::holders(&line).iter().all(|holder| holder.key.cbor() != id.key()))
}
