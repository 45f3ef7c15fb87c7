//! Size limit of one page of a long transfer: a listing, a backup, catch-up or a state transfer.
//!
//! A page must fit in the receiver's frame limit and in the queues on the way. One that does not is dropped every time
//! it is sent, so the transfer would never finish.

use crate::settings::Settings;
use crate::types::Entry;

/// The largest page, in bytes. Heartbeats and votes wait behind at most this much.
pub(crate) const PAGE_BYTES: usize = 256 << 10;

/// Upper bound, in bytes, of an item's generation, ballot, request id and CBOR heads.
const PER_ITEM: usize = 80;

/// Upper bound, in bytes, of an encoded lease.
const PER_LEASE: usize = 40;

/// Upper bound, in bytes, of an encoded stamp.
const PER_STAMP: usize = 28;

/// How many leases a query may name. Its reply can repeat them all beside the largest entry. At least 51.
pub(crate) fn leases_per_query(settings: &Settings) -> usize {
    settings.max_frame.saturating_sub(settings.max_key + settings.max_value + 2_048) / PER_LEASE
}

/// The remaining capacity of a page.
#[derive(Clone)]
pub(crate) struct Page {
    /// In bytes.
    remaining: usize,
    is_empty: bool,
}

impl Page {
    pub(crate) fn new(settings: &Settings) -> Self {
        Self { remaining: PAGE_BYTES.min(settings.max_frame / 4), is_empty: true }
    }

    /// The bytes reserved so far, up to the page's capacity.
    pub(crate) fn used(&self, settings: &Settings) -> usize {
        Self::new(settings).remaining - self.remaining
    }

    /// Reserves space for a key and its entry, or returns false if they belong on the next page.
    pub(crate) fn add(&mut self, key: &[u8], entry: Option<&Entry>) -> bool {
        let entry = entry.map_or(0, |entry| {
            entry.value.cbor().len() + PER_LEASE * entry.leases.len() + entry.stamp().map_or(0, |_| PER_STAMP)
        });
        self.add_bytes(key.len() + entry + PER_ITEM)
    }

    /// The first item always fits, because a store's message may be as long as any stored key and value.
    pub(crate) fn add_bytes(&mut self, bytes: usize) -> bool {
        let fits = std::mem::take(&mut self.is_empty) || bytes <= self.remaining;
        if fits {
            self.remaining = self.remaining.saturating_sub(bytes);
        }
        fits
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::encode;
    use crate::types::{
        Ballot, Bucket, Epoch, Generation, Key, KeyId, Lease, NodeId, Opening, Register, Round, Seat,
    };
    use crate::wire::Undecided;

    #[test]
    fn the_estimate_covers_the_largest_encoding() {
        let id = KeyId::new(Bucket::default(), Key::new("key").unwrap());
        let (max, seat) = (u64::MAX, Seat::new(Seat::MAX).unwrap());
        let leases = vec![Lease::Session { node: NodeId([1; 16]), boot: max, n: max }; 16];
        let item = Undecided {
            register: Register { id: id.clone(), generation: Generation(max) },
            ballot: Ballot { epoch: Epoch(max), round: Round(max), seat, opening: Opening(max) },
            entry: Entry { leases, ..Entry::of_end() },
        };
        let mut page = Page::new(&Settings::default());
        assert!(page.add(id.bytes(), Some(&item.entry)));
        assert!(PAGE_BYTES - page.remaining >= encode(&item).len());
    }
}
