//! The result of one measurement, and the arithmetic behind it.

use std::collections::BTreeMap;
use std::ops::Range;

use anyhow::{Result, ensure};
use embedded_app::protocol::{Call, Outcome};
use serde::Serialize;

#[derive(Debug, Default, Serialize)]
pub(crate) struct Figures {
    /// By name, which ends with the unit.
    pub(crate) figures: BTreeMap<&'static str, f64>,
    /// What went wrong. Any figures are then those of a run in which it did.
    pub(crate) error: Option<String>,
}

impl Figures {
    /// Starts with the clients' retries and failures.
    pub(crate) fn of(outcome: &Outcome) -> Self {
        let error = outcome.errors.first().map(|first| format!("{} clients: {first}", outcome.errors.len()));
        Self { figures: [("retries", outcome.retries as f64)].into(), error }
    }

    /// Leaves out a figure that does not exist, such as the median of no calls.
    pub(crate) fn add(&mut self, name: &'static str, figure: impl Into<Option<f64>>) {
        self.figures.extend(figure.into().filter(|figure| figure.is_finite()).map(|figure| (name, figure)));
    }
}

pub(crate) fn millis(time: &Range<u64>) -> f64 {
    time.end.saturating_sub(time.start) as f64 / 1e3
}

/// Calls per second that ended in the window.
pub(crate) fn rate(calls: &[Call], window: &Range<u64>) -> f64 {
    calls.iter().filter(|call| window.contains(&call.time.end)).count() as f64 * 1e3 / millis(window)
}

/// A quantile of the duration in ms, of the calls that ended at or after `from`.
pub(crate) fn latency(calls: &[Call], from: u64, quantile: f64) -> Option<f64> {
    let mut all: Vec<_> =
        calls.iter().filter(|call| call.time.end >= from).map(|call| millis(&call.time)).collect();
    all.sort_by(f64::total_cmp);
    all.get((all.len().checked_sub(1)? as f64 * quantile).round() as usize).copied()
}

/// The holds of a lock that follow another client's hold. Fails if two overlap.
pub(crate) fn hand_overs(mut holds: Vec<Call>) -> Result<Vec<Call>> {
    holds.sort_by_key(|hold| (hold.time.start, hold.time.end));
    let pairs = || holds.iter().zip(holds.iter().skip(1));
    ensure!(
        pairs().all(|(first, next)| first.time.end <= next.time.start),
        "two clients held the lock at once"
    );
    Ok(pairs().filter(|(first, next)| first.client != next.client).map(|(_, next)| next.clone()).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn calls<const N: usize>(calls: [(u32, Range<u64>); N]) -> Vec<Call> {
        calls.map(|(client, time)| Call { client, time }).into()
    }

    #[test]
    fn rejects_two_holders() {
        assert!(hand_overs(calls([(1, 0..10), (2, 20..30), (3, 9..12)])).is_err());
    }

    #[test]
    fn retaking_is_no_hand_over() {
        assert_eq!(hand_overs(calls([(2, 4..5), (1, 0..1), (1, 2..3)])).unwrap().len(), 1);
    }

    #[test]
    fn skips_the_warm_up() {
        let calls = calls([(1, 0..900_000), (1, 999_000..1_002_000), (1, 1_002_000..1_003_000)]);
        assert_eq!(rate(&calls, &(1_000_000..1_500_000)), 4.0);
        assert_eq!(latency(&calls, 1_000_000, 1.0), Some(3.0));
        assert_eq!(latency(&calls, 2_000_000, 0.5), None);
    }
}
