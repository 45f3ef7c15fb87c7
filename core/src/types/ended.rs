//! Bitmaps of ended leases (`docs/internals/protocol.md#ended-leases`).
//!
//! Each node numbers the leases that it creates. A *page* holds one bit for each of 1,024 consecutive leases of one
//! kind: the sessions of one incarnation, latches, or deadlines.

use std::ops::RangeInclusive;

use super::{Bucket, Key, KeyId, Lease, Value};
use crate::codec::{Reader, decode, encode};

/// The bucket that holds the pages, and the receipts of swaps.
pub(super) const ENDED: &str = "$ended";

/// The highest index in a page. A lease's index is the low ten bits of its number.
const LAST: u16 = 1023;

/// The key of a lease's page, and the lease's index in it.
pub(crate) fn page_of(lease: &Lease) -> (KeyId, usize) {
    let place = match lease {
        Lease::Session { n, .. } => *n as u16,
        Lease::Deadline { nonce, .. } | Lease::Latch { nonce } => u16::from_be_bytes([nonce[14], nonce[15]]),
    };
    let key = Key::from_canonical(encode(&at(lease, 0, 0)));
    (KeyId::new(Bucket::system(ENDED), key), usize::from(place & LAST))
}

/// The range of leases that a page covers, or `None` if the key is not that of a page.
pub(crate) fn leases_on(page: &KeyId) -> Option<RangeInclusive<Lease>> {
    let first: Lease = decode(is_page(page).then(|| page.key())?).ok()?;
    (first == at(&first, 0, 0)).then(|| first.clone()..=at(&first, LAST, u64::MAX))
}

/// Whether a key is in the bucket of pages. Its rows are never proposed: each store maintains its own.
pub(crate) fn is_page(id: &KeyId) -> bool {
    id.is_in(ENDED)
}

/// The lease at index `place` of the same page. A deadline gets the time `unix_ms`.
fn at(lease: &Lease, place: u16, unix_ms: u64) -> Lease {
    let place = u64::from(place);
    let turned = |number: u64| number & !u64::from(LAST) | place;
    let numbered = |nonce: &[u8; 16]| {
        let mut nonce = u128::from_be_bytes(*nonce);
        nonce = nonce & !u128::from(u64::MAX) | u128::from(turned(nonce as u64));
        nonce.to_be_bytes()
    };
    match lease {
        Lease::Session { node, boot, n } => Lease::Session { node: *node, boot: *boot, n: turned(*n) },
        Lease::Deadline { nonce, .. } => Lease::Deadline { nonce: numbered(nonce), unix_ms },
        Lease::Latch { nonce } => Lease::Latch { nonce: numbered(nonce) },
    }
}

/// A page's bitmap, with a bit set for each ended lease.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Ended(Vec<u8>);

impl Ended {
    /// Tests one bit of an encoded page without copying it.
    pub(crate) fn has(page: &Value, place: usize) -> bool {
        let bits = Reader::new(page.cbor()).bytes().unwrap_or_default();
        bits.get(place / 8).is_some_and(|bits| bits & bit(place) != 0)
    }

    /// Decodes a page, or returns `None` if the value is not one.
    pub(crate) fn read(page: &Value) -> Option<Self> {
        let bits = Reader::new(page.cbor()).bytes().ok()?;
        (bits.len() <= usize::from(LAST) / 8 + 1).then(|| Self(bits.to_vec()))
    }

    pub(crate) fn to_value(&self) -> Value {
        Value::from_wire(&Box::<[u8]>::from(&*self.0))
    }

    pub(crate) fn insert(&mut self, place: usize) {
        if self.0.len() <= place / 8 {
            self.0.resize(place / 8 + 1, 0);
        }
        self.0[place / 8] |= bit(place);
    }

    /// Sets every bit that is set in `other`.
    pub(crate) fn add(&mut self, other: &Self) {
        if self.0.len() < other.0.len() {
            self.0.resize(other.0.len(), 0);
        }
        self.0.iter_mut().zip(&other.0).for_each(|(own, other)| *own |= other);
    }

    /// The number of ended leases.
    pub(crate) fn count(&self) -> usize {
        self.0.iter().map(|bits| bits.count_ones() as usize).sum()
    }
}

fn bit(place: usize) -> u8 {
    1 << (place % 8)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::NodeId;

    #[test]
    fn a_lease_has_a_place_of_its_own_on_a_page_of_its_kind() {
        let session = |n| Lease::Session { node: NodeId([1; 16]), boot: 2, n };
        let named = |n: u128| (n + (7 << 100)).to_be_bytes();
        let latch = |n| Lease::Latch { nonce: named(n) };
        let deadline = |n| Lease::Deadline { nonce: named(n), unix_ms: 1_700_000_000_000 + n as u64 };
        let kinds: [&dyn Fn(u16) -> Lease; 3] =
            [&|n| session(n.into()), &|n| latch(n.into()), &|n| deadline(n.into())];
        let mut pages = Vec::new();
        for of in kinds {
            let (first, place) = page_of(&of(1024));
            assert_eq!((place, page_of(&of(2047))), (0, (first.clone(), 1023)));
            let (next, place) = page_of(&of(2048));
            assert!(place == 0 && next != first);
            let leases = leases_on(&first).unwrap();
            let inside = [1023, 1024, 1500, 2047, 2048].map(|n| leases.contains(&of(n)));
            assert_eq!(inside, [false, true, true, true, false]);
            pages.extend([first, next]);
        }
        pages.sort_unstable();
        pages.dedup();
        assert_eq!(pages.len(), 6);
        assert_eq!(leases_on(&session(0).end()), None);
    }

    #[test]
    fn places_are_told_apart_and_pages_joined() {
        let (mut one, mut other) = (Ended::default(), Ended::default());
        [3, 1023].into_iter().for_each(|place| one.insert(place));
        other.insert(8);
        other.add(&one);
        let value = other.to_value();
        let ended: Vec<usize> = (0..1024).filter(|place| Ended::has(&value, *place)).collect();
        assert_eq!((ended, other.count()), (vec![3, 8, 1023], 3));
        assert_eq!(Ended::read(&value), Some(other));
        assert_eq!(Ended::read(&Value::yes()), None);
    }
}
