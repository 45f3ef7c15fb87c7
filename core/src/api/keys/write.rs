//! Writing an entry whose leases are settled.

use crate::api::call::{Call, unexpected};
use crate::api::found::{Chosen, Found};
use crate::types::{Entry, Error, KeyId, Lease, Value};
use crate::wire::{Op, Outcome, Turn};

pub(super) async fn put(
    call: &Call,
    id: KeyId,
    entry: Entry,
    turn: Option<Turn>,
    is_unique: bool,
) -> Result<Chosen, Error> {
    let (key, own) = (id.to_key(), (is_unique && entry.is_mutable()).then(|| entry.clone()));
    match call.run(Op::Put { id, entry, within: None, turn }).await? {
        Outcome::Erased { generation } => {
            Ok(Chosen::new(key, own.ok_or(Error::LeaseEnded)?, generation, true))
        }
        Outcome::Value { entry, generation, won } => Ok(Chosen::new(key, entry, generation, won)),
        other => Err(unexpected(&other)),
    }
}

/// Puts `entry`, or swaps its value into the entry that is there, until either wins.
pub(super) async fn overwrite(
    call: &Call,
    id: KeyId,
    entry: Entry,
    is_unique: bool,
) -> Result<Chosen, Error> {
    let own_latch = Lease::own_latch(entry.request);
    loop {
        let chosen = put(call, id.clone(), entry.clone(), None, is_unique).await?;
        if chosen.won() {
            return Ok(chosen);
        }
        if chosen.revision().is_none() {
            return Err(Error::WriteOnce);
        }
        if entry.leases.iter().any(|lease| *lease != own_latch && !chosen.found().leases().contains(lease)) {
            return Err(Error::invalid(
                "this key exists with another session, parent or expiry, which set cannot change: omit that option, \
                 or erase the key first; for an expiry that each set restarts, use ttl",
            ));
        }
        if let Some(chosen) = set_from(call, &id, chosen.found().clone(), &entry.value).await? {
            return Ok(chosen);
        }
    }
}

/// Replaces `base` or a later revision. Returns `None` if the entry has ended.
pub(crate) async fn set_from(
    call: &Call,
    id: &KeyId,
    mut base: Found,
    value: &Value,
) -> Result<Option<Chosen>, Error> {
    if let Some(result) = call.combine_set(id, &base, value.clone()).await {
        return result;
    }
    let mut lane = call.cluster.lane_for_call(id);
    loop {
        match call.revise(&mut lane, id, &base, value.clone()).await? {
            Some(lost) if !lost.won() && lost.generation() == base.generation() => {
                base = lost.found().clone()
            }
            chosen => return Ok(chosen.filter(Chosen::won)),
        }
    }
}
