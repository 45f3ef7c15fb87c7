//! The operations and messages of swaps. Most are valid, so that inputs get past the first checks.

use crate::bytes::Bytes;
use crate::cbor::Item;
use crate::records::{self, ZERO, ballot, name, register, stamped_entry, state_value};
use crate::wire::{boolean, decision, query};

/// A put, swap, conditional erase, get or watch.
pub(crate) fn op(bytes: &mut Bytes<'_>) -> Item {
    let (kind, id) = (bytes.below(8), records::key_id(bytes));
    let version = Item::Array(vec![Item::Unsigned(bytes.number()), Item::Unsigned(bytes.number())]);
    Item::Array(match kind {
        0 | 1 => vec![ZERO, id, stamped_entry(bytes), Item::NULL, Item::NULL],
        2..=5 => {
            let value = if kind == 5 { Item::NULL } else { state_value(bytes) };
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
        4 | 5 => (12, vec![query(bytes), register(bytes), ballot(bytes), stamped_entry(bytes)]),
        6 => (18, vec![register(bytes), stamped_entry(bytes)]),
        7 => (64, vec![records::key_id(bytes), number(bytes)]),
        _ => (19, vec![register(bytes), stamped_entry(bytes)]),
    }
}
