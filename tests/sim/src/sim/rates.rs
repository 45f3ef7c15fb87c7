//! Latency, shares and hedging, judged as rates over a sample of runs.
//!
//! An unlucky schedule can exceed any useful limit, so a run only reports its [`Measurements`]. A [`Sample`] fails if
//! too many runs are over a limit, or if any is over ten times the limit.

use std::collections::BTreeMap;
use std::fmt;
use std::io::Write;

/// No run may exceed a limit by more than this factor.
const CEILING: f64 = 10.0;

/// The highest probability that a sample fails although the true rate is the permitted one.
const FALSE_ALARMS: f64 = 0.001;

/// What is measured. The code that measures it sets the limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Metric {
    /// The latency of operations after faults and load have ended, compared with a new cluster.
    Recovery,
    /// The largest share of equal rivals for a key or a lock, compared with the smallest.
    Shares,
    /// The slowest request while a minority of seats is faulty.
    StallLatency,
    /// The throughput before such a fault, compared with that after it.
    StallThroughput,
    /// The hedged requests of a healthy cluster.
    Hedging,
    /// How long a departure from a room pauses writes, leaves a seat empty, or blocks `leave()`.
    Departure,
}

impl Metric {
    /// One run in this many may be over the limit. Keep it well above the measured rate.
    fn one_in(self) -> u32 {
        match self {
            Self::Recovery => 1_000,
            Self::StallLatency | Self::Hedging => 500,
            Self::Shares | Self::StallThroughput => 200,
            Self::Departure => 100,
        }
    }

    /// How many of `runs` may be over the limit. It is a binomial quantile, so any sample size works.
    fn allowed(self, runs: u32) -> u32 {
        let rate = 1.0 / f64::from(self.one_in());
        // In logarithms, because the first terms of a large sample underflow.
        let mut ln_probability = f64::from(runs) * (1.0 - rate).ln();
        let mut tail = 1.0;
        for count in 0..runs {
            tail -= ln_probability.exp();
            if tail < FALSE_ALARMS {
                return count;
            }
            ln_probability += (f64::from(runs - count) / f64::from(count + 1) * rate / (1.0 - rate)).ln();
        }
        runs
    }
}

#[derive(Clone, Debug, Default)]
struct Measurement {
    /// The value divided by its limit.
    ratio: f64,
    detail: String,
}

/// The worst measurement of each metric in one run.
#[derive(Clone, Debug, Default)]
pub struct Measurements(BTreeMap<Metric, Measurement>);

impl Measurements {
    /// Whether no metric is over its limit.
    pub fn are_within_limits(&self) -> bool {
        self.0.values().all(|worst| worst.ratio <= 1.0)
    }

    /// Records a value that should be at most `limit`.
    pub(super) fn record(&mut self, metric: Metric, value: u64, limit: u64, detail: fmt::Arguments<'_>) {
        let ratio = if limit == 0 { f64::INFINITY } else { value as f64 / limit as f64 };
        if self.0.get(&metric).is_none_or(|worst| ratio > worst.ratio) {
            self.0.insert(metric, Measurement { ratio, detail: detail.to_string() });
        }
    }
}

#[derive(Default)]
struct Tally {
    runs: u32,
    /// The runs that were over the limit.
    over: u32,
    worst: Measurement,
}

/// The measurements of many runs. It prints each metric's rate and worst run.
#[derive(Default)]
pub struct Sample(BTreeMap<Metric, Tally>);

impl Sample {
    /// Adds one run.
    pub fn add(&mut self, seed: u64, measurements: &Measurements) {
        for (metric, Measurement { ratio, detail }) in &measurements.0 {
            let tally = self.0.entry(*metric).or_default();
            tally.runs += 1;
            tally.over += u32::from(*ratio > 1.0);
            if *ratio >= tally.worst.ratio {
                tally.worst = Measurement { ratio: *ratio, detail: format!("seed {seed}: {detail}") };
            }
        }
    }

    /// Whether more runs are over the limit than chance explains.
    pub fn exceeds_rate(&self, metric: Metric) -> bool {
        self.0.get(&metric).is_some_and(|tally| tally.over > metric.allowed(tally.runs))
    }

    /// The metrics that exceed their rate or the ceiling.
    pub fn failures(&self) -> Vec<Metric> {
        let fails = |metric: &Metric| self.exceeds_rate(*metric) || self.0[metric].worst.ratio > CEILING;
        self.0.keys().copied().filter(fails).collect()
    }

    /// Prints the rates, bypassing the test harness's capture so that a passing test shows them too.
    ///
    /// # Panics
    /// If any metric fails, or one of `expected` was never measured.
    pub fn assert_passes(&self, title: &str, expected: &[Metric]) {
        std::io::stderr().write_all(format!("\n{title}\n{self}").as_bytes()).ok();
        assert_eq!(self.failures(), [], "{title}\n{self}");
        for metric in expected {
            assert!(self.0.contains_key(metric), "no run has measured {metric:?}");
        }
    }
}

impl fmt::Display for Sample {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let failures = self.failures();
        for (metric, Tally { runs, over, worst }) in &self.0 {
            let verdict = if failures.contains(metric) { "FAILED" } else { "ok" };
            let (allowed, one_in) = (metric.allowed(*runs), metric.one_in());
            writeln!(
                f,
                "{metric:?}: {verdict}, {over} of {runs} over the limit (1 in {one_in} allows {allowed})"
            )?;
            writeln!(f, "  worst: {:.2} times the limit, {}", worst.ratio, worst.detail)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::{Measurements, Metric, Sample};

    /// Whether 200 runs pass, of which `outliers` measure `value` and the others exactly the limit of 10.
    fn passes(outliers: u64, value: u64) -> bool {
        let mut sample = Sample::default();
        for seed in 0..200 {
            let mut run = Measurements::default();
            for value in [1, if seed < outliers { value } else { 10 }, 1] {
                run.record(Metric::Recovery, value, 10, format_args!(""));
            }
            sample.add(seed, &run);
        }
        sample.failures().is_empty()
    }

    #[test]
    fn tolerates_only_rare_outliers() {
        assert!(passes(3, 11));
        assert!(!passes(4, 11));
    }

    #[test]
    fn rejects_one_run_over_the_ceiling() {
        assert!(passes(1, 100));
        assert!(!passes(1, 101));
    }

    #[test]
    fn large_samples_approach_the_rate() {
        assert!((1_090..1_110).contains(&Metric::Recovery.allowed(1_000_000)));
    }
}
