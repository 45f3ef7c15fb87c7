//! Generates store records (`docs/internals/formats.md`). They are encoded without the core, so they can be invalid.

use paxoskv_core::storage::Record;

use crate::bytes::Bytes;
use crate::cbor::{Item, deterministic, plain};

/// The cluster's name in all targets.
pub const CLUSTER: &str = "demo";

/// The cluster's number of seats.
pub const SIZE: u8 = 3;

/// The seat under test.
pub const SEAT: u8 = 1;

pub(crate) fn name(name: [u8; 16]) -> Item {
    Item::Bytes(name.to_vec())
}

/// The `meta` record, which identifies a store. It usually matches the seat under test.
#[must_use]
pub fn meta(bytes: &mut Bytes<'_>) -> Record {
    let is_ours = !bytes.byte().is_multiple_of(8);
    let (format, size, seat) = if is_ours {
        let format = if bytes.picks_swaps() { 6 } else { 1 + u64::from(bytes.flag()) };
        (format, SIZE.into(), Item::Unsigned(SEAT.into()))
    } else {
        (bytes.number(), bytes.number(), [Item::NULL, Item::Unsigned(bytes.number())][bytes.below(2)].clone())
    };
    let cluster = Item::text(if is_ours || bytes.flag() { CLUSTER } else { "other" });
    // A node whose boot count is `u64::MAX` cannot start, so keep other counts well below it.
    let boot = Some(bytes.number()).map(|n| if n == u64::MAX { n } else { n / 2 });
    let (store, node, boot) = (name([1; 16]), name([11; 16]), Item::Unsigned(boot.unwrap_or_default()));
    let fields = vec![Item::Unsigned(format), cluster, Item::Unsigned(size), seat, store, node, boot];
    Record { key: plain(&Item::text("meta")), value: plain(&Item::Array(fields)) }
}

/// A record for a key or for another store, or one that is malformed.
pub fn record(bytes: &mut Bytes<'_>) -> Record {
    match bytes.below(8) {
        0 if bytes.picks_swaps() => {
            let stores = (0..bytes.below(4)).map(|_| name(bytes.name())).collect();
            Record { key: plain(&Item::text("upgraded")), value: plain(&Item::Array(stores)) }
        }
        0 => Record { key: bytes.string().to_vec(), value: bytes.string().to_vec() },
        1 => Record { key: plain(&name(bytes.name())), value: plain(&Item::Unsigned(bytes.number())) },
        2 => Record { key: plain(&key_id(bytes)), value: bytes.string().to_vec() },
        _ => Record { key: plain(&key_id(bytes)), value: plain(&row(bytes)) },
    }
}

/// One of a few key IDs, including the cluster's internal keys.
pub fn key_id(bytes: &mut Bytes<'_>) -> Item {
    if bytes.picks_swaps() {
        return mutable_key_id(bytes);
    }
    let (bucket, key) = match bytes.below(8) {
        0 => ("$founding", Item::NULL),
        1 => ("$seat", Item::Unsigned(1 + bytes.below(4) as u64)),
        2 => ("$end", lease(bytes)),
        3 => ("$bucket", Item::text("x")),
        4 => ("$lock", Item::text("a")),
        5 => ("x", Item::text("a")),
        6 => ("", Item::text("b")),
        _ => ("", Item::text("a")),
    };
    let key = deterministic(&key).unwrap_or_default();
    Item::Array(vec![Item::text(bucket), Item::Bytes(key)])
}

/// A key and one of its generations.
pub fn register(bytes: &mut Bytes<'_>) -> Item {
    Item::Array(vec![key_id(bytes), Item::Unsigned(bytes.number())])
}

/// An arbitrary lease.
pub fn lease(bytes: &mut Bytes<'_>) -> Item {
    Item::Array(match bytes.below(3) {
        0 => vec![
            Item::Unsigned(0),
            name(bytes.name()),
            Item::Unsigned(bytes.number()),
            Item::Unsigned(bytes.number()),
        ],
        1 => vec![Item::Unsigned(1), Item::Unsigned(bytes.number()), name(bytes.name())],
        _ => vec![Item::Unsigned(2), name(bytes.name())],
    })
}

/// An arbitrary ballot.
pub fn ballot(bytes: &mut Bytes<'_>) -> Item {
    let (round, seat, opening) = (bytes.number(), 1 + bytes.below(4) as u64, bytes.number());
    let epoch = if bytes.byte().is_multiple_of(8) { bytes.number() } else { 0 };
    Item::Array([epoch, round, seat, opening].map(Item::Unsigned).to_vec())
}

/// A bootstrap value, which usually matches the fuzzed cluster.
pub fn bootstrap(bytes: &mut Bytes<'_>) -> Item {
    let is_ours = !bytes.byte().is_multiple_of(4);
    let cluster = Item::text(if is_ours || bytes.flag() { CLUSTER } else { "other" });
    let size = if is_ours { SIZE.into() } else { bytes.number() };
    let seats = (0..bytes.below(5))
        .map(|n| {
            let (seat, store) =
                if is_ours { (n as u8 + 1, [n as u8 + 1; 16]) } else { (bytes.byte(), bytes.name()) };
            Item::Array(vec![Item::Unsigned(seat.into()), name(store)])
        })
        .collect();
    Item::Array(vec![cluster, Item::Unsigned(size), Item::Array(seats)])
}

/// An arbitrary entry.
pub fn entry(bytes: &mut Bytes<'_>) -> Item {
    if bytes.picks_swaps() {
        return stamped_entry(bytes);
    }
    let value = match bytes.below(5) {
        0 => plain(&bootstrap(bytes)),
        1 => plain(&name(bytes.name())),
        2 => bytes.string().to_vec(),
        _ => vec![0xf5],
    };
    let leases = (0..bytes.below(3)).map(|_| lease(bytes)).collect();
    Item::Array(vec![Item::Bytes(value), Item::Array(leases), name(bytes.name())])
}

/// An arbitrary acceptor state.
pub fn held(bytes: &mut Bytes<'_>) -> Item {
    if bytes.picks_swaps() && bytes.flag() {
        return Item::Array(vec![Item::Unsigned(3), entry(bytes), ballot(bytes), entry(bytes)]);
    }
    Item::Array(match bytes.below(3) {
        0 => vec![Item::Unsigned(0)],
        1 => vec![Item::Unsigned(1), ballot(bytes), entry(bytes)],
        _ => vec![Item::Unsigned(2), entry(bytes)],
    })
}

fn row(bytes: &mut Bytes<'_>) -> Item {
    let promised = if bytes.flag() { ballot(bytes) } else { Item::NULL };
    let acceptor = vec![Item::Unsigned(bytes.number()), promised, held(bytes)];
    Item::Array(vec![Item::Array(acceptor), Item::Unsigned(bytes.number())])
}

/// The node ID in the one TTL session, whose boot and number are 0.
const SESSION_NODE: [u8; 16] = [7; 16];

pub(crate) const ZERO: Item = Item::Unsigned(0);

/// An ordinary key, or the state of the TTL session.
fn mutable_key_id(bytes: &mut Bytes<'_>) -> Item {
    let session = Item::Array(vec![Item::Array(vec![name(SESSION_NODE), ZERO]), ZERO]);
    let (bucket, key) = match bytes.below(4) {
        0 | 1 => ("", Item::text("a")),
        2 => ("", Item::text("b")),
        _ => ("$session", session),
    };
    Item::Array(vec![Item::text(bucket), Item::Bytes(plain(&key))])
}

/// A revision or tombstone of a mutable key or of the session's state, or an erasable write-once entry.
pub(crate) fn stamped_entry(bytes: &mut Bytes<'_>) -> Item {
    let request = [bytes.one_of(&[1, 1, 1, 2]); 16];
    let latch = Item::Array(vec![Item::Unsigned(2), name(request)]);
    let session = Item::Array(vec![ZERO, name(SESSION_NODE), ZERO, ZERO]);
    let leases = match bytes.below(8) {
        0..=3 => vec![latch],
        4 => vec![session],
        5 => vec![latch, session],
        6 => vec![latch, lease(bytes)],
        _ => vec![],
    };
    let mut fields = vec![state_value(bytes), Item::Array(leases), name(request)];
    let (kind, revision) = (bytes.below(8), Item::Unsigned(bytes.number()));
    fields.extend(match kind {
        0..=2 => Some(Item::Array(vec![ZERO, name(request), boolean(false)])),
        3..=6 => Some(Item::Array(vec![revision, name(bytes.name()), boolean(kind == 6)])),
        _ => None,
    });
    Item::Array(fields)
}

/// A value that can also be a session's state, with any TTL.
pub(crate) fn state_value(bytes: &mut Bytes<'_>) -> Item {
    Item::Bytes(plain(&Item::Array(vec![Item::Unsigned(bytes.number()), Item::NULL])))
}

pub(crate) fn boolean(yes: bool) -> Item {
    Item::Simple(if yes { 21 } else { 20 })
}
