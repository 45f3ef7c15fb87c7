//! The keys, entries, operations and messages of swaps. Most are valid, so that inputs get past the first checks.

use crate::bytes::Bytes;
use crate::cbor::{Item, plain};
use crate::records::{self, ballot, name, register};
use crate::wire::{boolean, decision, query};

/// The node ID in the one TTL session, whose boot and number are 0.
const SESSION_NODE: [u8; 16] = [7; 16];

const ZERO: Item = Item::Unsigned(0);

/// An ordinary key, or the state of the TTL session.
pub(crate) fn key_id(bytes: &mut Bytes<'_>) -> Item {
    let session = Item::Array(vec![Item::Array(vec![name(SESSION_NODE), ZERO]), ZERO]);
    let (bucket, key) = match bytes.below(4) {
        0 | 1 => ("", Item::text("a")),
        2 => ("", Item::text("b")),
        _ => ("$session", session),
    };
    Item::Array(vec![Item::text(bucket), Item::Bytes(plain(&key))])
}

/// A revision or tombstone of a mutable key or of the session's state, or an erasable write-once entry.
pub(crate) fn entry(bytes: &mut Bytes<'_>) -> Item {
    let request = [bytes.one_of(&[1, 1, 1, 2]); 16];
    let latch = Item::Array(vec![Item::Unsigned(2), name(request)]);
    let session = Item::Array(vec![ZERO, name(SESSION_NODE), ZERO, ZERO]);
    let leases = match bytes.below(8) {
        0..=3 => vec![latch],
        4 => vec![session],
        5 => vec![latch, session],
        6 => vec![latch, records::lease(bytes)],
        _ => vec![],
    };
    let mut fields = vec![value(bytes), Item::Array(leases), name(request)];
    let (kind, revision) = (bytes.below(8), Item::Unsigned(bytes.number()));
    fields.extend(match kind {
        0..=2 => Some(Item::Array(vec![ZERO, name(request), boolean(false)])),
        3..=6 => Some(Item::Array(vec![revision, name(bytes.name()), boolean(kind == 6)])),
        _ => None,
    });
    Item::Array(fields)
}

/// A value that can also be a session's state, with any TTL.
fn value(bytes: &mut Bytes<'_>) -> Item {
    Item::Bytes(plain(&Item::Array(vec![Item::Unsigned(bytes.number()), Item::NULL])))
}

/// A put, swap, conditional erase, get or watch.
pub(crate) fn op(bytes: &mut Bytes<'_>) -> Item {
    let (kind, id) = (bytes.below(8), records::key_id(bytes));
    let version = Item::Array(vec![Item::Unsigned(bytes.number()), Item::Unsigned(bytes.number())]);
    Item::Array(match kind {
        0 | 1 => vec![ZERO, id, entry(bytes), Item::NULL, Item::NULL],
        2..=5 => {
            let value = if kind == 5 { Item::NULL } else { value(bytes) };
            vec![Item::Unsigned(13), id, version, value, name(bytes.name()), boolean(bytes.flag())]
        }
        6 => vec![Item::Unsigned(1), id],
        _ => vec![Item::Unsigned(14), id, version],
    })
}

/// The number and fields of a message between seats that names a revision.
pub(crate) fn message(bytes: &mut Bytes<'_>) -> (u64, Vec<Item>) {
    let number = |bytes: &mut Bytes<'_>| Item::Unsigned(bytes.number());
    match bytes.below(9) {
        0 => (60, vec![]),
        1 => (61, vec![query(bytes), register(bytes), ballot(bytes), records::entry(bytes)]),
        2 => (62, vec![register(bytes), number(bytes), ballot(bytes), boolean(bytes.flag())]),
        3 => {
            // The two lists need not have the same length.
            let items = Item::Array((0..bytes.below(4)).map(|_| decision(bytes)).collect());
            let revisions = Item::Array((0..bytes.below(4)).map(|_| number(bytes)).collect());
            (
                63,
                vec![
                    number(bytes),
                    number(bytes),
                    boolean(bytes.flag()),
                    items,
                    Item::Array(vec![]),
                    revisions,
                ],
            )
        }
        4 | 5 => (12, vec![query(bytes), register(bytes), ballot(bytes), entry(bytes)]),
        6 => (18, vec![register(bytes), entry(bytes)]),
        7 => (64, vec![records::key_id(bytes), number(bytes)]),
        _ => (19, vec![register(bytes), entry(bytes)]),
    }
}
