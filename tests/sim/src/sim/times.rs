//! The past does not slow the present: each schedule ends by timing every kind of operation against a new cluster.
//!
//! All times are in microseconds.

use std::collections::BTreeMap;

use super::rates::{Measurements, Metric};

/// The time from the end of faults and load until operations are timed.
pub(super) const SETTLING: u64 = 5_000_000;

/// A shorter time in a new cluster counts as this long, because an operation can take no time at all there.
const RESOLUTION: u64 = 10_000;

/// The longest time of each kind of operation.
#[derive(Default)]
pub(super) struct Times(BTreeMap<String, u64>);

impl Times {
    pub(super) fn record(&mut self, what: &str, time: u64) {
        self.0.entry(what.into()).and_modify(|longest| *longest = time.max(*longest)).or_insert(time);
    }

    /// Measures each operation against a multiple of its time in a `new` cluster. Compactions that never stop are a
    /// load which that cluster does not have, so they have a limit of their own.
    pub(super) fn compare(&self, new: &Self, has_compaction: bool, into: &mut Measurements) {
        let factor = if has_compaction { 10 } else { 4 };
        for (what, &time) in &self.0 {
            let usual = new.0.get(what).copied().unwrap_or_default();
            let limit = factor * usual.max(RESOLUTION);
            into.record(
                Metric::Recovery,
                time,
                limit,
                format_args!("{what} takes {time} µs, and {usual} µs in a new cluster"),
            );
        }
    }
}
