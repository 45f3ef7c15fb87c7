//! The keys of a shared or counting lock.
//!
//! Its *counter* is a mutable entry in the lock's own key, whose value says when the lock was last shared. Each request
//! has a mutable entry in the *line*: the keys `[name, [class, node, slot]]`.
// See `docs/internals/protocol.md#shared-and-counting-locks`.

use std::time::Duration;

use super::{Entry, Generation, Key, KeyId};
use crate::codec::{Head, Reader, Writer, decode, wire_struct};

/// The bucket of locks.
pub(crate) const LOCKS: &str = "$lock";

/// Orders a line's keys, so that a shared request can list only those with a limit.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Class {
    Shared = 0,
    Limited = 1,
}

impl Key {
    /// A key in the line of the lock `name`. `node` and `slot` only keep requests apart.
    pub(crate) fn in_line(name: &str, class: Class, node: u64, slot: u64) -> Self {
        let mut key = Writer::new();
        key.array(2);
        key.text(name);
        key.array(3);
        [class as u64, node, slot].into_iter().for_each(|number| key.uint(number));
        Self::from_canonical(key.finish())
    }

    /// The next key after one in a line or in a gate's places. Both kinds end with a number.
    pub(crate) fn next_slot(&self) -> Option<Self> {
        let mut key = Reader::new(self.cbor());
        key.array_of(2).and_then(|()| key.text()).ok()?;
        if self.line_name().is_some() {
            key.array_of(3).and_then(|()| key.uint()).and_then(|_| key.uint()).ok()?;
        }
        let mut next = Writer::new();
        next.raw(&self.cbor()[..key.position()]);
        next.uint(key.uint().ok()?.checked_add(1)?);
        Some(Self::from_canonical(next.finish()))
    }

    /// The lock in whose line this key is.
    pub(crate) fn line_name(&self) -> Option<&str> {
        line_name(self.cbor())
    }
}

fn line_name(key: &[u8]) -> Option<&str> {
    let mut key = Reader::new(key);
    let name = key.eat(0x82).then(|| key.text().ok())??;
    matches!(key.peek(), Ok(Head::Array(_))).then_some(name)
}

impl KeyId {
    /// The lock in whose line this key is.
    pub(crate) fn line_name(&self) -> Option<&str> {
        line_name(self.is_in(LOCKS).then(|| self.key())?)
    }

    /// Whether the key can have revisions like a user's.
    pub(crate) fn can_be_mutable(&self) -> bool {
        !self.is_system() || self.is_in(LOCKS)
    }

    /// Whether the key is within a limit. Of a key in a line only the name counts, so that any lock can be shared.
    pub(crate) fn fits(&self, max_key: usize) -> bool {
        self.key().len() <= max_key || self.line_name().is_some_and(|name| name.len() <= max_key)
    }

    /// The last ticket that an entry of this key has given out, if that is a counter.
    pub(crate) fn last_ticket(&self, generation: Generation, entry: &Entry) -> Option<Generation> {
        let is_counter = entry.stamp().is_some() && self.is_in(LOCKS) && self.line_name().is_none();
        is_counter.then(|| Generation(generation.0.saturating_add(entry.revision())))
    }
}

/// A counter's value. A new counter has `true` instead, which release 0.1.1 also writes with each ticket.
#[derive(Clone, Copy)]
pub(crate) struct CounterUse {
    /// The time of the last shared or counting request, in milliseconds since the Unix epoch.
    pub(crate) last_shared: u64,
    /// Whether the last request was exclusive. Only those gain from an end of the counter.
    pub(crate) is_exclusive: bool,
}

wire_struct!(CounterUse { last_shared, is_exclusive });

impl CounterUse {
    pub(crate) fn of(counter: &Entry) -> Option<Self> {
        decode(counter.value.cbor()).ok()
    }

    /// Whether the counter has had no shared request for `period`. It is a hint, because clocks differ and requests
    /// race. A time far in the future counts too, or one wrong clock would keep the counter.
    pub(crate) fn is_disused(self, unix_ms: u64, period: Duration) -> bool {
        Duration::from_millis(self.last_shared.abs_diff(unix_ms)) >= period
    }
}
