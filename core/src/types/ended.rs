//! Bitmaps of ended leases.
//!
//! Each node numbers the leases that it creates. A *page* holds one bit for each of 1,024 consecutive leases of one
//! kind: the sessions of one incarnation, latches, or deadlines.
//! On the levels above, one bit stands for a whole page of the level below.
// See `docs/internals/protocol.md#ended-leases`.

use std::ops::RangeInclusive;
use std::time::Duration;

use super::{KeyId, Lease, SessionId, Value};
use crate::codec::{Reader, decode, encode};

/// The bucket that holds the pages, and the receipts of swaps.
pub(crate) const ENDED: &str = "$ended";

/// The bits of a lease's number that give its index in a page.
const BITS: u32 = 10;

/// The highest index in a page.
const LAST: usize = (1 << BITS) - 1;

/// The start of every *perishable* nonce: one whose lease a compaction may end if no entry has it.
pub(super) const PERISHABLE: [u8; 3] = *b"pkv";

/// The shortest time for which a perishable nonce can wait for its first entry.
pub(crate) const NONCES_LAST: Duration = Duration::from_secs(60);

/// The first of an issuer's perishable nonces. The low 32 bits count. A node's own are above those for observers.
pub(crate) fn first_perishable(mut random: [u8; 16], is_own: bool) -> u128 {
    random[..3].copy_from_slice(&PERISHABLE);
    random[3] = random[3] >> 1 | u8::from(is_own) << 7;
    u128::from_be_bytes(random) & !u128::from(u32::MAX)
}

/// The key of a lease's page on level 0, and the lease's index in it.
pub(crate) fn page_of(lease: &Lease) -> (KeyId, usize) {
    page_on(0, lease)
}

/// The same on any level. The key is the page's first lease, with the level added to its number.
pub(crate) fn page_on(level: u32, lease: &Lease) -> (KeyId, usize) {
    let (key, place) = page_key(level, lease);
    (KeyId::join(ENDED, &key), place)
}

/// Like [`page_on`], but returns the key without its bucket.
pub(crate) fn page_key(level: u32, lease: &Lease) -> (Vec<u8>, usize) {
    (encode(&at(lease, BITS * (level + 1), level.into())), (number(lease) >> (BITS * level)) as usize & LAST)
}

/// Whether a key is in the bucket of pages. Its rows are never proposed: each store maintains its own.
pub(crate) fn is_page(id: &KeyId) -> bool {
    id.is_in(ENDED)
}

fn number(lease: &Lease) -> u64 {
    match lease {
        Lease::Session { n, .. } => *n,
        Lease::Deadline { nonce, .. } | Lease::Latch { nonce } => u128::from_be_bytes(*nonce) as u64,
    }
}

/// Replaces the low `bits` of a lease's number with those of `low`. Of all deadlines with that number, the result is
/// the last if `low` is `u64::MAX`, and else the first.
fn at(lease: &Lease, bits: u32, low: u64) -> Lease {
    let (mut lease, mask) = (lease.clone(), (1 << bits) - 1);
    let number = number(&lease) & !mask | low & mask;
    match &mut lease {
        Lease::Session { n, .. } => *n = number,
        Lease::Deadline { nonce, .. } | Lease::Latch { nonce } => {
            nonce[8..].copy_from_slice(&number.to_be_bytes())
        }
    }
    if let Lease::Deadline { unix_ms, .. } = &mut lease {
        *unix_ms = if low == u64::MAX { low } else { 0 };
    }
    lease
}

/// The leases that a page covers.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Span {
    pub(crate) first: Lease,
    pub(crate) level: u32,
}

impl Span {
    /// The highest level. Four of its pages cover all nonces of an issuer.
    pub(crate) const TOP: u32 = 2;

    /// Returns `None` if the key is not that of a page.
    pub(crate) fn of(page: &KeyId) -> Option<Self> {
        let named: Lease = decode(is_page(page).then(|| page.key())?).ok()?;
        let level = (number(&named) as u32 & LAST as u32).min(Self::TOP);
        (named == at(&named, BITS * (level + 1), level.into()))
            .then(|| Self { first: at(&named, BITS, 0), level })
    }

    pub(crate) fn leases(&self) -> RangeInclusive<Lease> {
        self.first.clone()..=at(&self.first, BITS * (self.level + 1), u64::MAX)
    }

    /// The leases for which one bit stands.
    pub(crate) fn leases_at(&self, place: usize) -> RangeInclusive<Lease> {
        let below = BITS * self.level;
        let first = at(&self.first, below + BITS, (place as u64) << below);
        let last = at(&first, below, u64::MAX);
        first..=last
    }

    /// Whether the leases of both are of one kind, and were numbered by one counter.
    pub(crate) fn has_issuer_of(&self, other: &Self) -> bool {
        at(&self.first, u32::BITS, 0) == at(&other.first, u32::BITS, 0)
    }

    pub(crate) fn is_perishable(&self) -> bool {
        match &self.first {
            Lease::Session { node, boot, .. } => {
                *boot == SessionId::TTL_BOOT && node.0.starts_with(&PERISHABLE)
            }
            Lease::Deadline { nonce, .. } | Lease::Latch { nonce } => nonce.starts_with(&PERISHABLE),
        }
    }

    /// For latches, the TTL sessions whose first claims have them.
    pub(crate) fn openers(&self) -> Option<Self> {
        let Lease::Latch { nonce } = self.first else { return None };
        Some(Self { first: SessionId::of_nonce(nonce, true).lease(), level: self.level })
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
        (bits.len() <= LAST / 8 + 1).then(|| Self(bits.to_vec()))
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

    /// The bits that `other` lacks.
    pub(crate) fn beyond<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = usize> {
        (0..self.0.len() * 8).filter(|at| self.0[at / 8] & !other.0.get(at / 8).unwrap_or(&0) & bit(*at) != 0)
    }

    pub(crate) fn is_full(&self) -> bool {
        self.count() > LAST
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
            let leases = Span::of(&first).unwrap().leases();
            let inside = [1023, 1024, 1500, 2047, 2048].map(|n| leases.contains(&of(n)));
            assert_eq!(inside, [false, true, true, true, false]);
            let (above, place) = page_on(1, &of(1500));
            assert_eq!(Span::of(&above).unwrap().leases_at(place), leases);
            pages.extend([first, next]);
        }
        pages.sort_unstable();
        pages.dedup();
        assert_eq!(pages.len(), 6);
        assert_eq!(Span::of(&session(0).end()), None);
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
