//! The past does not slow the present: each schedule ends by timing every kind of operation against a new cluster.
//!
//! All times are in microseconds.

use std::collections::BTreeMap;
use std::time::Duration;

/// The time from the end of faults and load until operations are timed.
pub(super) const SETTLING: u64 = 5_000_000;

/// The phases of Paxos by which a compaction may delay an operation.
pub(super) const COMPACTION_PHASES: u64 = 12;

/// The longest time of each kind of operation.
#[derive(Default)]
pub(super) struct Times(BTreeMap<String, u64>);

impl Times {
    pub(super) fn record(&mut self, what: &str, time: u64) {
        self.0.entry(what.into()).and_modify(|longest| *longest = time.max(*longest)).or_insert(time);
    }

    /// No operation has taken much longer than in a `new` cluster. A used key may need ballots and a backoff where a
    /// new one takes the fast path. Where compactions never stop, an operation may also wait for one.
    ///
    /// `phase` is the longest time of one phase of Paxos.
    pub(super) fn compare(&self, new: &Self, phase: u64, has_compaction: bool) -> Result<(), String> {
        let allowance = 50_000 + phase * if has_compaction { 2 + COMPACTION_PHASES } else { 2 };
        for (what, &time) in &self.0 {
            let usual = new.0.get(what).copied().unwrap_or_default();
            if time > 2 * usual + allowance {
                let [time, usual] = [time, usual].map(Duration::from_micros);
                return Err(format!("the past slows {what}: {time:?}, but {usual:?} in a new cluster"));
            }
        }
        Ok(())
    }
}
