//! Reads that one seat answers from what it has learned, without a quorum.

use std::ops::RangeInclusive;

use crate::codec::Reader;
use crate::replica::registers::{Records, Selection};
use crate::replica::runtime::{Page, Slot};
use crate::types::{Bucket, Entry, Generation, Key, KeyId};
use crate::wire::{Cutoff, Listed, Outcome};

/// The maximum number of keys on a page of a listing.
pub(super) const MAX_PAGE_KEYS: usize = 1_000;

/// The maximum number of keys that a request visits in one cycle.
pub(super) const MAX_VISITS: usize = 8_192;

/// Skipping this many keys costs about as much as visiting one.
const SKIPS_PER_VISIT: usize = 8;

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
    /// It waits for this sync.
    Syncing(u64),
    Synced,
}

/// The entry that this seat has learned for a key and does not know to have ended.
fn known_entry(records: &Records, slot: Slot) -> Option<(&Entry, Generation)> {
    let (version, entry) = records.state(slot);
    Some((entry?, version.generation))
}

/// A key's value, as far as this seat has learned.
pub(crate) fn peek(records: &Records, id: &KeyId) -> Outcome {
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
    for group in candidates(records, bucket, prefix, start, range.as_ref().map(|range| range.end().cbor())) {
        *visits += group.keys.len() + group.skipped / SKIPS_PER_VISIT;
        for (id, slot) in group.keys {
            if id.key() != first
                && !cutoff.is_some_and(|cutoff| records.additions.is_after(slot, cutoff))
                && let Some((entry, generation)) = known_entry(records, slot)
            {
                if items.len() == MAX_PAGE_KEYS || !page.add(id.key(), Some(entry)) {
                    return Some(true);
                }
                items.push(Listed { key: id.to_key(), generation, entry: entry.clone() });
            }
        }
        if let Some(bound) = group.bound.filter(|_| *visits >= MAX_VISITS) {
            *after = Some(bound.to_key());
            return None;
        }
    }
    Some(false)
}

/// Whether an encoded key is a string that starts with `prefix`. The empty prefix matches keys of any type.
pub(super) fn has_prefix(key: &[u8], prefix: &str) -> bool {
    let prefix = prefix.as_bytes();
    // Most other keys differ in their first byte, which saves a call to `memcmp`.
    let matches = |text: &[u8]| text.first() == prefix.first() && text.starts_with(prefix);
    prefix.is_empty() || Reader::new(key).text_bytes().is_some_and(matches)
}

/// The bucket's keys from `first` to `last` that have the prefix, in groups. The last group has no bound.
///
/// Groups that cannot have such a key are skipped, because a scan would pause the seat.
fn candidates<'a>(
    records: &'a Records,
    bucket: &Bucket,
    prefix: &str,
    first: &[u8],
    last: Option<&[u8]>,
) -> impl Iterator<Item = Selection<'a>> {
    let is_in_range = move |id: &KeyId| id.is_in(bucket.name()) && last.is_none_or(|last| id.key() <= last);
    let mut next = Some(KeyId::join(bucket.name(), first));
    std::iter::from_fn(move || {
        let mut group = records.select(&next.take()?, |id| has_prefix(id.key(), prefix) && is_in_range(id));
        group.bound = group.bound.filter(|bound| is_in_range(bound));
        next = group.bound.map(|bound| KeyId::join(bucket.name(), &next_possible_match(bound.key(), prefix)));
        Some(group)
    })
}

/// Bytes that sort after `key`, but not after the next key that has the prefix.
///
/// Encoded keys sort by type, and strings then by length, so the matches form one run for each length.
fn next_possible_match(key: &[u8], prefix: &str) -> Vec<u8> {
    const EMPTY_TEXT: &[u8] = &[0x60];
    // Neither a key nor UTF-8 can start with this.
    const END: &[u8] = &[0xff];
    let parts: [&[u8]; 2] = match Reader::new(key).text() {
        _ if has_prefix(key, prefix) => [key, &[0]],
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
            let groups: Vec<_> = candidates(&records, &bucket, prefix, &[], None).collect();
            let found = groups.iter().flat_map(|group| &group.keys).map(|(id, _)| *id);
            assert!(found.eq(all.iter().copied().filter(matches)), "{prefix}");
            let skipped: usize = groups.iter().map(|group| group.skipped).sum();
            assert!(skipped <= all.len() / 5, "{prefix}: {skipped}");
        }
        for (first, last) in [(0, 0), (100, 101), (300, 7_000), (19_000, 19_999)] {
            let groups = candidates(&records, &bucket, "", all[first].key(), Some(all[last].key()));
            assert!(
                groups.flat_map(|group| group.keys).map(|(id, _)| id).eq(all[first..=last].iter().copied())
            );
        }
    }
}
