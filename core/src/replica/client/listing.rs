//! Reads that one seat answers from what it has learned, without a quorum.

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::codec::Reader;
use crate::replica::registers::Records;
use crate::replica::runtime::{Page, Slot};
use crate::types::{Bucket, Entry, Generation, Key, KeyId};
use crate::wire::{Cutoff, Listed, Outcome};

/// The maximum number of keys on a page of a listing.
pub(super) const MAX_PAGE_KEYS: usize = 1_000;

/// The maximum number of keys that a request visits in one cycle.
pub(super) const MAX_VISITS: usize = 8_192;

/// A listing seeks ahead after this many keys without its prefix. A seek costs about as much as visiting them.
const SEEK_AFTER: usize = 512;

/// The progress of one page of a listing.
#[derive(Clone)]
pub(super) struct Listing {
    /// The last key that was visited.
    pub(super) after: Option<Key>,
    /// The only keys to visit, if not the whole bucket.
    pub(super) range: Option<Box<RangeInclusive<Key>>>,
    pub(super) items: Vec<Listed>,
    pub(super) freshness: Freshness,
    /// It follows the sync, so every key that existed when the listing began had a record by then.
    pub(super) cutoff: Option<Cutoff>,
}

/// Whether the seat has synced since the listing began.
#[derive(Clone, Copy)]
pub(super) enum Freshness {
    /// The client has not asked for that.
    Local,
    /// Unless it `waits`, the listing fails while there is no quorum.
    Syncing {
        request: u64,
        waits: bool,
        since: Duration,
    },
    Synced,
}

/// The entry that this seat has learned for a key and does not know to have ended.
fn known_entry(records: &Records, slot: Slot) -> Option<(&Entry, Generation)> {
    let (version, entry) = records.state(slot);
    Some((entry?, version.generation))
}

/// A key's value, as far as this seat has learned.
pub(super) fn peek(records: &Records, id: &KeyId) -> Outcome {
    let Some(slot) = records.find(id) else {
        return Outcome::Absent { generation: records.floor_of(id) };
    };
    match known_entry(records, slot) {
        Some((entry, generation)) => Outcome::Value { entry: entry.clone(), generation, won: false },
        None => Outcome::Absent { generation: records.state(slot).0.generation },
    }
}

/// Adds the bucket's keys that start with `prefix` and sort after `after` to `items`, and returns whether more follow
/// the page. If `visits` reaches its limit first, this advances `after` instead.
pub(super) fn list(
    page: &mut Page,
    records: &Records,
    bucket: &Bucket,
    prefix: &str,
    Listing { after, range, items, cutoff, .. }: &mut Listing,
    visits: &mut usize,
) -> Option<bool> {
    let first = after.take();
    let first = first.as_ref().map_or(&[][..], Key::cbor);
    let start = range.as_ref().map_or(first, |range| first.max(range.start().cbor()));
    for (id, slot) in candidates(records, bucket, prefix, start) {
        if range.as_ref().is_some_and(|range| id.key() > range.end().cbor()) {
            break;
        }
        *visits += 1;
        if id.key() != first
            && has_prefix(id.key(), prefix)
            && !cutoff.is_some_and(|cutoff| records.additions.is_after(slot, cutoff))
            && let Some((entry, generation)) = known_entry(records, slot)
        {
            if items.len() == MAX_PAGE_KEYS || !page.add(id.key(), Some(entry)) {
                return Some(true);
            }
            items.push(Listed { key: id.to_key(), generation, entry: entry.clone() });
        } else if *visits >= MAX_VISITS {
            *after = Some(id.to_key());
            return None;
        }
    }
    Some(false)
}

/// Whether an encoded key is a string that starts with `prefix`. The empty prefix matches keys of any type.
pub(super) fn has_prefix(key: &[u8], prefix: &str) -> bool {
    prefix.is_empty() || Reader::new(key).text().is_ok_and(|text| text.starts_with(prefix))
}

/// The bucket's keys from `first` onwards. Skips long runs without the prefix, because a scan would pause the seat.
fn candidates<'a>(
    records: &'a Records,
    bucket: &Bucket,
    prefix: &str,
    first: &[u8],
) -> impl Iterator<Item = (&'a KeyId, Slot)> {
    let seek = move |key: Vec<u8>| records.keys_from(KeyId::of(bucket, &Key::from_canonical(key)));
    let (mut keys, mut misses) = (seek(first.to_vec()), 0);
    std::iter::from_fn(move || {
        let (id, slot) = keys.next().filter(|(id, _)| id.is_in(bucket.name()))?;
        misses += usize::from(!has_prefix(id.key(), prefix));
        if misses == SEEK_AFTER {
            (keys, misses) = (seek(next_possible_match(id.key(), prefix)), 0);
        }
        Some((id, slot))
    })
}

/// Bytes that sort after `key`, which lacks the prefix, but not after the next key that has it.
///
/// Encoded keys sort by type, and strings then by length, so the matches form one run for each length.
fn next_possible_match(key: &[u8], prefix: &str) -> Vec<u8> {
    const EMPTY_TEXT: &[u8] = &[0x60];
    // Neither a key nor UTF-8 can start with this.
    const END: &[u8] = &[0xff];
    let parts: [&[u8]; 2] = match Reader::new(key).text() {
        Ok(text) => [&key[..key.len() - text.len()], if text < prefix { prefix.as_bytes() } else { END }],
        Err(_) => [&[], if key < EMPTY_TEXT { EMPTY_TEXT } else { END }],
    };
    parts.concat()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replica::registers::Registers;

    #[test]
    fn finds_all_keys_with_a_prefix_without_visiting_most_others() {
        let (bucket, mut records) = (Bucket::default(), Registers::new("test".into(), 3).table.records);
        records.open(&KeyId::new(Bucket::new("other").unwrap(), Key::new("25").unwrap()));
        for n in 0..5_000 {
            for key in [Key::new(&n), Key::new(&n.to_string()), Key::new(&format!("{n:<30}")), Key::new(&[n])]
            {
                records.open(&KeyId::of(&bucket, &key.unwrap()));
            }
        }
        let all: Vec<&KeyId> =
            records.iter().map(|(_, record)| record.id()).filter(|id| id.is_in("")).collect();
        for prefix in ["", "!", "0", "25", "4999", "777  ", "9", "é"] {
            let matches = |id: &&KeyId| has_prefix(id.key(), prefix);
            let visited = candidates(&records, &bucket, prefix, &[]).map(|(id, _)| id);
            let (found, others): (Vec<_>, Vec<_>) = visited.partition(matches);
            assert!(found.into_iter().eq(all.iter().copied().filter(matches)), "{prefix}");
            assert!(others.len() <= 8 * SEEK_AFTER, "{prefix}: {}", others.len());
        }
    }
}
