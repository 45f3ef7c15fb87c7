//! Admission of clients' writes under a quota.
//!
//! A write is checked once, before its entry first leaves this seat. Acceptors and learners never check anything.
//!
//! 1. Seats regularly announce all quotas that they know, and derive the cluster's (`dispatch::quotas`). A seat that
//!    is far behind counts a peer's size instead of its own.
//! 2. A seat's proposals in flight take at most its share of the free space, or of an eighth of the quota, plus one
//!    entry. Further writes wait in order. Seats that admit writes at the same time thus overshoot by about one entry
//!    each.
//! 3. A put that does not fit reads the key, because it may lose or may have won earlier. It is refused once a quorum
//!    has no entry and flags none of its leases.
//! 4. `StoreFull` promises that the write has no effect. So the result is a timeout if another seat may have a copy,
//!    and a repeated frame of a refused request gets Moved. A full seat also refuses a cancelled put that it has not
//!    proposed, and an observer waits `retry_after` twice for that answer.
// See `docs/internals/protocol.md#quotas`.

use std::collections::VecDeque;

use super::size::{Size, is_recipe, row_size};
use crate::replica::runtime::Slot;
use crate::types::{Entry, KeyId, SESSIONS};

/// The largest row that may use the recipes' allowance, in bytes.
const SMALL: u32 = 2_048;

pub(crate) enum Verdict {
    /// The write passes without waiting for others.
    Exempt,
    /// The write passes once at most this many bytes are in flight at all seats together.
    Fits(u64),
    Full,
}

/// Judges the write of an entry to a row that now takes `before` bytes.
pub(crate) fn judge(size: &Size, id: &KeyId, before: u32, entry: &Entry) -> Verdict {
    let (after, eighth) = (row_size(id, Some(entry)), size.quota / 8);
    // Lease ends, rosters and renewals always pass, and locks work in a store that keys have filled.
    let is_exempt = match is_recipe(id) {
        true if id.is_in(SESSIONS) && entry.is_state_of_key_session() => entry.revision() > 0,
        true => {
            id.is_in(SESSIONS) && entry.revision() > 0
                || after <= SMALL && size.recipes_like(id, entry) < size.allowance()
        }
        false => id.is_system(),
    };
    match u64::from(after.saturating_sub(before)) {
        _ if is_exempt || entry.is_tombstone() => Verdict::Exempt,
        0 => Verdict::Fits(eighth),
        growth => {
            size.free().checked_sub(growth).map_or(Verdict::Full, |left| Verdict::Fits(left.min(eighth)))
        }
    }
}

/// Limits the bytes of this seat's proposals, which other seats cannot count until they arrive.
#[derive(Clone, Default)]
pub(crate) struct InFlight {
    bytes: u64,
    /// The attempts that wait for capacity, oldest first.
    queue: VecDeque<Slot>,
    /// The attempt that has just left the queue.
    next: Option<Slot>,
    /// Whether the head of the queue needs a proposal to finish first. `bytes` is then above 0.
    is_blocked: bool,
}

/// One attempt's part in [`InFlight`].
#[derive(Clone, Copy, Default)]
pub(crate) struct Share {
    bytes: u32,
    is_queued: bool,
}

impl Share {
    pub(crate) fn dequeue(&mut self) {
        self.is_queued = false;
    }
}

impl InFlight {
    /// Returns whether an attempt may propose, and otherwise queues it.
    pub(crate) fn admits(&mut self, slot: Slot, share: &mut Share, limit: u64) -> bool {
        if share.is_queued {
            return false;
        }
        if self.next.take() != Some(slot) && !self.queue.is_empty() {
            self.queue.push_back(slot);
        } else if self.bytes > limit {
            self.queue.push_front(slot);
            self.is_blocked = true;
        } else {
            return true;
        }
        share.is_queued = true;
        false
    }

    /// Sets the size of an attempt's proposal, which is 0 if it has none.
    pub(crate) fn set(&mut self, share: &mut Share, bytes: u32) {
        self.is_blocked &= bytes >= share.bytes;
        self.bytes = self.bytes + u64::from(bytes) - u64::from(share.bytes);
        share.bytes = bytes;
        debug_assert!(!self.is_blocked || self.bytes > 0, "no proposal is left to unblock the queue");
    }

    pub(crate) fn remove(&mut self, slot: Slot, mut share: Share) {
        self.set(&mut share, 0);
        if share.is_queued {
            self.queue.retain(|other| *other != slot);
            self.is_blocked = false;
        }
    }

    pub(crate) fn has_next(&self) -> bool {
        !self.is_blocked && !self.queue.is_empty()
    }

    pub(crate) fn take_next(&mut self) -> Option<Slot> {
        self.next = if self.is_blocked { None } else { self.queue.pop_front() };
        self.next
    }
}
