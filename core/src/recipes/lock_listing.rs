//! Turns the keys of the lock bucket into a listing of holders.

use super::line::entry;
use super::marked::{name_of_gate, writer_at_gate};
use super::request::MaxHolders;
use crate::api::{Found, Listed};
use crate::codec::Reader;
use crate::types::{Key, LockMode, LockStatus};

/// A holder in a lock's own key or gate. The requests behind it are puts that wait at their seats.
const ALONE: LockStatus = LockStatus { mode: LockMode::Exclusive, waiters: None };

/// Lists each holder with the lock's name as key and its fencing token as generation.
pub(super) fn list_holders(keys: &mut Vec<Listed>, has_more: bool) -> Vec<Listed> {
    let (mut holders, mut listed) = (Vec::new(), 0);
    let is_same_line =
        |a: &Listed, b: &Listed| name_of_line(a).is_some() && name_of_line(a) == name_of_line(b);
    for group in keys.chunk_by(is_same_line) {
        let first = &group[0];
        match (name_of_line(first), name_of_gate(first.key.cbor())) {
            // The line may continue on the next page.
            (Some(_), _) if has_more && listed + group.len() == keys.len() => break,
            (Some(name), _) => add_line(&mut holders, name, group),
            (None, Some(name)) => {
                let writer = Key::new(name).ok().zip(writer_at_gate(&first.found));
                holders.extend(writer.map(|(name, found)| holder(name, found, ALONE)));
            }
            (None, None) => {
                holders.extend(
                    first.found.owner().map(|_| holder(first.key.clone(), first.found.clone(), ALONE)),
                );
            }
        }
        listed += group.len();
    }
    keys.drain(..listed);
    holders
}

/// Like `list_holders`, without the exclusive ones.
pub(super) fn list_sharers(keys: &mut Vec<Listed>, has_more: bool) -> Vec<Listed> {
    let mut holders = list_holders(keys, has_more);
    holders.retain(|holder| holder.lock_status().is_some_and(|status| status.mode != LockMode::Exclusive));
    holders
}

/// Adds the holders among all keys of one lock's places and line.
fn add_line(holders: &mut Vec<Listed>, name: &str, keys: &[Listed]) {
    let Ok(name) = Key::new(name) else { return };
    let line = entry::in_order(keys.to_vec());
    let held = entry::holders(&line);
    // With only places, the requests wait for the gate.
    let has_line = keys.iter().any(|listed| listed.key.line_name().is_some());
    let waiters = u32::try_from(line.len() - held.len()).ok().filter(|_| has_line);
    for request in held {
        let status = LockStatus { mode: mode(request.value.max_holders), waiters };
        holders.push(holder(name.clone(), request.as_holder(), status));
    }
}

fn mode(max_holders: MaxHolders) -> LockMode {
    match max_holders {
        MaxHolders::EXCLUSIVE => LockMode::Exclusive,
        MaxHolders::AtMost { holders } => LockMode::Counting { limit: holders },
        MaxHolders::Unlimited => LockMode::Shared,
    }
}

fn holder(name: Key, found: Found, status: LockStatus) -> Listed {
    Listed { found: found.of_holder(name.clone(), status), key: name }
}

/// The lock in whose line or places a key is.
fn name_of_line(listed: &Listed) -> Option<&str> {
    let mut key = Reader::new(listed.key.cbor());
    key.array_of(2).and_then(|()| key.text()).ok()
}
