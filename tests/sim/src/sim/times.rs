//! The past does not slow the present: each schedule ends by timing every kind of operation against a new cluster.
//!
//! All times are in microseconds.

use std::collections::BTreeMap;

use super::rates::{Measurements, Metric};

/// The time from the end of faults and load until operations are timed.
pub(super) const SETTLING: u64 = 5_000_000;

const BACKOFF: u64 = 50_000;
const BALLOT_PHASES: u64 = 2;
const COMPACTION_PHASES: u64 = 12;

/// The longest time of each kind of operation.
#[derive(Default)]
pub(super) struct Times(BTreeMap<String, u64>);

impl Times {
    pub(super) fn record(&mut self, what: &str, time: u64) {
        self.0.entry(what.into()).and_modify(|longest| *longest = time.max(*longest)).or_insert(time);
    }

    /// Measures each operation against twice its time in a `new` cluster, plus the work that a new cluster never has:
    /// a backoff and a ballot for a used key, and one compaction where those never stop.
    ///
    /// `phase` is the longest time of one phase of Paxos.
    pub(super) fn compare(&self, new: &Self, phase: u64, has_compaction: bool, into: &mut Measurements) {
        let phases = BALLOT_PHASES + if has_compaction { COMPACTION_PHASES } else { 0 };
        for (what, &time) in &self.0 {
            let usual = new.0.get(what).copied().unwrap_or_default();
            let limit = 2 * usual + BACKOFF + phases * phase;
            into.record(
                Metric::Recovery,
                time,
                limit,
                format_args!("{what} takes {time} µs, and {usual} µs in a new cluster"),
            );
        }
    }
}
