//! Estimates the size of a store's live records, without an index of all keys.

use std::hash::BuildHasher;

use hashbrown::HashMap;
use paxoskv_core::storage::Record;

use super::frame::{Body, Change, put_len, read_body};

/// A sample of the live records, weighted by size.
///
/// A record of at least `grain` bytes is always in the sample. A smaller one is in it with a probability proportional
/// to its size, and counts as `grain` bytes. The key's hash decides, so a later change of that key finds the entry.
pub(super) struct Live {
    grain: u64,
    /// Weights in bytes, by the hash of the key.
    sample: HashMap<u64, u64>,
    /// The sum of the weights.
    bytes: u64,
}

impl Live {
    pub(super) fn new(grain: u64, records: &[Record]) -> Self {
        let mut live = Self { grain, sample: HashMap::new(), bytes: 0 };
        records.iter().for_each(|Record { key, value }| live.set(key, put_len(key, value)));
        live
    }

    pub(super) fn apply(&mut self, body: &Body) {
        for change in read_body(body.bytes()).into_iter().flat_map(|(_, changes)| changes) {
            match change {
                Change::Put(key, value) => self.set(key, put_len(key, value)),
                Change::Remove(key) => self.set(key, 0),
                Change::End { .. } => {}
            }
        }
    }

    /// The estimated length of a snapshot.
    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    fn set(&mut self, key: &[u8], size: usize) {
        // This hash favours speed over quality, so a second round mixes similar keys further.
        let hasher = self.sample.hasher();
        let hash = hasher.hash_one(hasher.hash_one(key));
        self.bytes -= self.sample.remove(&hash).unwrap_or(0);
        if hash % self.grain < size as u64 {
            let weight = self.grain.max(size as u64);
            self.sample.insert(hash, weight);
            self.bytes += weight;
        }
    }
}

#[cfg(test)]
mod tests {
    use paxoskv_core::Opening;
    use paxoskv_core::storage::Batch;

    use super::super::frame::EncodedBatch;
    use super::*;

    fn body(puts: Vec<Record>, removes: Vec<Vec<u8>>) -> Body {
        EncodedBatch::from(&Batch { opening: Opening(1), puts, removes }).numbered(1).unwrap()
    }

    #[test]
    fn a_small_sample_follows_puts_overwrites_and_removals() {
        let keys = || (0..40_000_u32).map(|n| n.to_be_bytes().to_vec());
        let records = |length| keys().map(|key| Record { key, value: vec![0; length] }).collect::<Vec<_>>();
        // Each bound is at least ten standard deviations from the mean.
        let mut live = Live::new(2048, &records(187));
        assert!((6_000_000..10_000_000).contains(&live.bytes()), "{}", live.bytes());
        assert!(live.sample.len() < 5000);
        live.apply(&body(records(87), Vec::new()));
        assert!((3_000_000..5_000_000).contains(&live.bytes()), "{}", live.bytes());
        let large = Record { key: b"large".to_vec(), value: vec![0; 9986] };
        live.apply(&body(vec![large], keys().collect()));
        assert_eq!(live.bytes(), 10_000);
    }
}
