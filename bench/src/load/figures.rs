//! Latency, throughput and CPU time of a turn.

use std::time::Duration;

use hdrhistogram::Histogram;
use serde::{Deserialize, Serialize};

/// Cumulative CPU time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Cpu {
    /// Of all servers; `None` for an in-process system.
    pub(crate) servers: Option<Duration>,
    /// Of this process, if it runs the clients.
    pub(crate) client: Option<Duration>,
}

/// Latencies and errors of one or more clients. It uses a histogram, because growing a list would pause them.
#[derive(Clone, Debug)]
pub(crate) struct Tally {
    /// Latencies of the measured requests, in nanoseconds.
    took: Option<Histogram<u32>>,
    /// Whether any of them ended in each [`SLOT`].
    ended: Vec<bool>,
    errors: u64,
    error: Option<String>,
}

/// Shorter pauses are not seen.
const SLOT: Duration = Duration::from_millis(10);

/// Longer calls count as this long, in nanoseconds.
const LONGEST: u64 = 60_000_000_000;

impl Default for Tally {
    fn default() -> Self {
        // Three significant digits. These bounds are never refused.
        let took = Histogram::new_with_bounds(1, LONGEST, 3).ok();
        Self { took, ended: Vec::new(), errors: 0, error: None }
    }
}

impl Tally {
    /// Records a success at time `at` since measurement started.
    pub(crate) fn record(&mut self, at: Duration, took: Duration) {
        if let Some(all) = &mut self.took {
            all.saturating_record(took.as_nanos() as u64);
        }
        let slot = slots(at);
        if self.ended.len() <= slot {
            self.ended.resize(slot + 1, false);
        }
        self.ended[slot] = true;
    }

    pub(crate) fn fail(&mut self, error: impl ToString) {
        self.errors += 1;
        self.error.get_or_insert_with(|| error.to_string());
    }

    pub(crate) fn add(&mut self, other: Self) {
        if let (Some(all), Some(its)) = (&mut self.took, &other.took) {
            // All have the same bounds, so they can be added.
            all.add(its).ok();
        }
        self.ended.resize(self.ended.len().max(other.ended.len()), false);
        self.ended.iter_mut().zip(other.ended).for_each(|(any, its)| *any |= its);
        self.errors += other.errors;
        self.error = self.error.take().or(other.error);
    }

    /// Summarises a turn of length `time`.
    pub(crate) fn figures(self, time: Duration, before: Cpu, after: Cpu) -> Figures {
        let count = self.took.as_ref().map_or(0, Histogram::len) as usize;
        let percentile =
            |part: f64| self.took.as_ref().map_or(0.0, |took| took.value_at_quantile(part) as f64 / 1e3);
        let each = |used: Duration| used.as_secs_f64() * 1e6 / count.max(1) as f64;
        let used =
            |part: fn(&Cpu) -> Option<Duration>| Some(each(part(&after)?.saturating_sub(part(&before)?)));
        Figures {
            count,
            per_second: count as f64 / time.as_secs_f64(),
            p50_us: percentile(0.5),
            p99_us: percentile(0.99),
            pause_ms: longest_pause(&self.ended, time).as_secs_f64() * 1e3,
            servers_cpu_us: used(|cpu| cpu.servers),
            client_cpu_us: used(|cpu| cpu.client),
            hedged: None,
            errors: self.errors,
            error: self.error,
        }
    }
}

/// The figures of one turn.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Figures {
    /// How many calls succeeded.
    pub(crate) count: usize,
    pub(crate) per_second: f64,
    /// Latencies in microseconds.
    pub(crate) p50_us: f64,
    pub(crate) p99_us: f64,
    /// The longest time without a response, with a resolution of 10 ms.
    pub(crate) pause_ms: f64,
    /// CPU time per request in microseconds, of all servers and of the clients' process.
    pub(crate) servers_cpu_us: Option<f64>,
    pub(crate) client_cpu_us: Option<f64>,
    /// Requests that PaxosKV hedged, including those of the ramp-up.
    pub(crate) hedged: Option<u64>,
    /// The number of failed requests, and the first error.
    pub(crate) errors: u64,
    pub(crate) error: Option<String>,
}

/// How many whole slots there are in a time.
fn slots(time: Duration) -> usize {
    time.as_millis() as usize / SLOT.as_millis() as usize
}

/// The longest time in which no call ended.
fn longest_pause(ended: &[bool], time: Duration) -> Duration {
    let after = slots(time).saturating_sub(ended.len());
    let all: Vec<bool> = ended.iter().copied().chain(std::iter::repeat_n(false, after)).collect();
    let longest = all.split(|ended| *ended).map(<[bool]>::len).max().unwrap_or(0);
    SLOT * longest as u32
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    #[test]
    fn figures_are_those_of_all_callers() {
        let (mut one, mut two) = (Tally::default(), Tally::default());
        (1..=50).for_each(|n| one.record(2 * n * MS, n * MS));
        (51..=101).for_each(|n| two.record(9 * n * MS, n * MS));
        two.fail("no quorum");
        two.fail("timed out");
        one.add(two);
        let before = Cpu { servers: Some(MS), client: Some(2 * MS) };
        let after = Cpu { servers: Some(102 * MS), client: Some(2 * MS) };
        let figures = one.figures(Duration::from_secs(2), before, after);
        assert_eq!((figures.count, figures.per_second), (101, 50.5));
        for (measured, exact) in [(figures.p50_us, 51_000.0), (figures.p99_us, 100_000.0)] {
            assert!((measured / exact - 1.0_f64).abs() < 0.001, "{figures:?}");
        }
        assert_eq!(figures.pause_ms, 1090.0);
        assert_eq!((figures.servers_cpu_us, figures.client_cpu_us), (Some(1000.0), Some(0.0)));
        assert_eq!((figures.errors, figures.error.as_deref()), (2, Some("no quorum")));
    }

    #[test]
    fn a_turn_without_any_answer_has_figures_too() {
        let figures = Tally::default().figures(MS, Cpu::default(), Cpu::default());
        assert_eq!((figures.count, figures.per_second, figures.p50_us), (0, 0.0, 0.0));
        assert_eq!(figures.servers_cpu_us, None);
    }
}
