//! Throughput and latency statistics.

use std::time::Duration;

use hdrhistogram::Histogram;
use paxoskv::Error;
use paxoskv::json::ordered::{Json, Map, object};

use crate::failure::{Exit, Failure};

/// The kind of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Put,
    Get,
    Erase,
    Swap,
}

const KINDS: [(Kind, &str); 4] =
    [(Kind::Put, "puts"), (Kind::Get, "gets"), (Kind::Erase, "erases"), (Kind::Swap, "swaps")];

/// Statistics for one kind of request.
#[derive(Default)]
struct Stats {
    /// Latencies of successful requests, in microseconds. `None` until the first success.
    took: Option<Histogram<u64>>,
    failed: u64,
    error: Option<String>,
}

impl Stats {
    fn count(&self) -> u64 {
        self.took.as_ref().map_or(0, Histogram::len)
    }

    /// The latency at a quantile, in milliseconds.
    fn quantile(&self, share: f64) -> f64 {
        self.took.as_ref().map_or(0.0, |took| took.value_at_quantile(share) as f64 / 1000.0)
    }
}

/// Statistics for all clients.
#[derive(Default)]
pub(super) struct Report {
    stats: [Stats; KINDS.len()],
    /// Swaps that found another version or a vacant key. They count as successful requests.
    pub(super) lost_swaps: u64,
    /// The error that has ended the run early.
    pub(super) store_full: Option<Error>,
}

impl Report {
    pub(super) fn record(&mut self, kind: Kind, took: Duration, error: Option<&str>) {
        let stats = &mut self.stats[kind as usize];
        match error {
            Some(error) => {
                stats.failed += 1;
                stats.error = Some(error.to_owned());
            }
            None => {
                let micros = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
                if let Some(histogram) = histogram(&mut stats.took) {
                    // The histogram resizes itself, so only an unrealistic latency can fail.
                    histogram.record(micros).ok();
                }
            }
        }
    }

    /// Formats the results as one line per kind of request, or as JSON.
    pub(super) fn render(&self, took: Duration, clients: u32, as_json: bool) -> String {
        let seconds = took.as_secs_f64().max(f64::EPSILON);
        let mut lines = vec![format!("{clients} clients, {seconds:.1} s")];
        let mut object = Map::new();
        object.insert("clients".into(), clients.into());
        object.insert("seconds".into(), round(seconds).into());
        for ((kind, name), stats) in KINDS.iter().zip(&self.stats) {
            let (count, failed) = (stats.count(), stats.failed);
            if *kind == Kind::Swap && count + failed == 0 {
                continue;
            }
            let (per_second, p50, p99) = (count as f64 / seconds, stats.quantile(0.5), stats.quantile(0.99));
            object.insert(
                (*name).into(),
                object!({
                    "count": count, "per_second": round(per_second), "p50_ms": p50, "p99_ms": p99, "failed": failed,
                }),
            );
            if *kind != Kind::Erase || count + failed > 0 {
                let mut line =
                    format!("{name:6} {per_second:>9.0}/s   p50 {p50:>8.3} ms   p99 {p99:>8.3} ms");
                if *kind == Kind::Swap {
                    object[*name]["lost"] = self.lost_swaps.into();
                    line += &format!("   {} lost", self.lost_swaps);
                }
                if let Some(error) = &stats.error {
                    line += &format!("   {failed} failed: {error}");
                }
                lines.push(line);
            }
        }
        if as_json { Json::Object(object).to_string() } else { lines.join("\n") }
    }

    /// Returns a failure if the store was full, or no request succeeded.
    pub(super) fn failure(&self) -> Option<Failure> {
        if let Some(error) = self.store_full.clone() {
            let message = format!("{error}; the run has stopped, so use fewer --seconds or a pool of --keys");
            return Some(Failure { message, ..error.into() });
        }
        if self.stats.iter().any(|stats| stats.count() > 0) {
            return None;
        }
        let error = self.stats.iter().find_map(|stats| stats.error.clone());
        let why = error.unwrap_or_else(|| "the run was too short".into());
        Some(Failure::new(Exit::Unavailable, format!("no request succeeded: {why}")))
    }
}

/// Creates the histogram on first use, with three significant digits and no upper limit.
fn histogram(took: &mut Option<Histogram<u64>>) -> Option<&mut Histogram<u64>> {
    if took.is_none() {
        *took = Histogram::new(3).ok();
    }
    took.as_mut()
}

fn round(x: f64) -> f64 {
    (x * 10.0).round() / 10.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_requests_by_kind() {
        let mut all = Report::default();
        all.record(Kind::Put, Duration::from_millis(1), None);
        all.record(Kind::Put, Duration::from_millis(3), None);
        all.record(Kind::Get, Duration::from_millis(3), Some("timed out"));
        let json: serde_json::Value =
            serde_json::from_str(&all.render(Duration::from_secs(2), 2, true)).unwrap();
        assert_eq!(json["puts"]["count"], 2);
        assert_eq!(json["puts"]["per_second"], 1.0);
        assert_eq!(json["puts"]["p50_ms"], 1.0);
        assert_eq!(json["gets"]["failed"], 1);
        assert!(all.failure().is_none());
        assert!(all.render(Duration::from_secs(2), 2, false).contains("1 failed: timed out"));
    }

    #[test]
    fn run_without_successes_fails() {
        let mut report = Report::default();
        report.record(Kind::Put, Duration::from_millis(1), Some("no quorum"));
        let failure = report.failure().unwrap();
        assert_eq!(failure.exit, Exit::Unavailable);
        assert!(failure.message.contains("no quorum"));
    }
}
