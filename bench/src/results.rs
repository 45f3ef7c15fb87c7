//! Results by workload, system and round.

use serde::{Deserialize, Serialize};

use crate::load::{Figures, Workload};
use crate::systems::Name;

/// A longer time without any response from PaxosKV is reported, in milliseconds.
const STALL: f64 = 400.0;

/// The figures of all systems and workloads.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Results {
    series: Vec<Series>,
    /// Errors and pauses.
    pub(crate) faults: Vec<String>,
}

/// One system's turns with one workload.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Series {
    workload: Workload,
    name: Name,
    /// One entry a round; none where the system failed in that round.
    rounds: Vec<Option<Figures>>,
}

/// The minimum, median and maximum of several rounds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Spread {
    pub(crate) min: f64,
    pub(crate) median: f64,
    pub(crate) max: f64,
}

impl Spread {
    /// The spread of some values, if there are any.
    pub(crate) fn of(values: impl IntoIterator<Item = f64>) -> Option<Self> {
        let mut values: Vec<f64> = values.into_iter().filter(|value| value.is_finite()).collect();
        values.sort_by(f64::total_cmp);
        let middle = values.len() / 2;
        let median = match values.len() {
            0 => return None,
            even if even % 2 == 0 => f64::midpoint(values[middle - 1], values[middle]),
            _ => values[middle],
        };
        Some(Self { min: values[0], median, max: values[values.len() - 1] })
    }
}

/// Extracts one metric from a turn.
pub(crate) type Measure = fn(&Figures) -> f64;

pub(crate) const RATE: Measure = |figures| figures.per_second;
pub(crate) const P50_MS: Measure = |figures| figures.p50_us / 1e3;
pub(crate) const P99_MS: Measure = |figures| figures.p99_us / 1e3;

impl Results {
    /// Adds a system's next round, and returns its error, if any.
    pub(crate) fn add(
        &mut self,
        workload: Workload,
        name: Name,
        figures: anyhow::Result<Figures>,
    ) -> Option<&String> {
        let figures =
            figures.map_err(|error| format!("{error:#}")).and_then(|figures| match &figures.error {
                Some(error) if figures.count == 0 => Err(error.clone()),
                _ => Ok(figures),
            });
        let fault = match &figures {
            Err(error) => Some(format!("failed: {error}")),
            Ok(Figures { errors, error: Some(error), .. }) => Some(format!("{errors} calls failed: {error}")),
            Ok(Figures { pause_ms, .. }) if *pause_ms > STALL && name.is_ours() => {
                Some(format!("no response for {pause_ms:.0} ms"))
            }
            Ok(_) => None,
        };
        match self.series.iter_mut().find(|series| (series.workload, series.name) == (workload, name)) {
            Some(series) => series.rounds.push(figures.ok()),
            None => self.series.push(Series { workload, name, rounds: vec![figures.ok()] }),
        }
        self.faults.push(format!("{}, {workload}: {}", name.title(), fault?));
        self.faults.last()
    }

    pub(crate) fn extend(&mut self, other: Self) {
        self.series.extend(other.series);
        self.faults.extend(other.faults);
    }

    fn rounds(&self, workload: Workload, name: Name) -> &[Option<Figures>] {
        let series = self.series.iter().find(|series| (series.workload, series.name) == (workload, name));
        series.map_or(&[], |series| &series.rounds)
    }

    /// The systems that were measured with one of these workloads, in the order of their names.
    pub(crate) fn names(&self, workloads: &[Workload]) -> Vec<Name> {
        let measured = self.series.iter().filter(|series| workloads.contains(&series.workload));
        let mut names: Vec<Name> = measured.map(|series| series.name).collect();
        names.sort_unstable();
        names.dedup();
        names
    }

    /// A measure of one system over all rounds.
    pub(crate) fn spread(&self, workload: Workload, name: Name, measure: Measure) -> Option<Spread> {
        Spread::of(self.rounds(workload, name).iter().flatten().map(measure))
    }

    /// The ratio of two systems' metrics, computed within each round.
    pub(crate) fn ratio(&self, [one, other]: [(Workload, Name); 2], measure: Measure) -> Option<Spread> {
        let pairs = self.rounds(one.0, one.1).iter().zip(self.rounds(other.0, other.1));
        Spread::of(pairs.filter_map(|(one, other)| Some(measure(one.as_ref()?) / measure(other.as_ref()?))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::Op;

    fn figures(per_second: f64) -> anyhow::Result<Figures> {
        Ok(Figures { count: 1, per_second, ..Figures::default() })
    }

    #[test]
    fn the_median_of_an_even_number_is_in_the_middle() {
        assert_eq!(Spread::of([]), None);
        assert_eq!(Spread::of([3.0, 1.0, 2.0]), Some(Spread { min: 1.0, median: 2.0, max: 3.0 }));
        assert_eq!(Spread::of([4.0, 1.0, 2.0, 3.0]), Some(Spread { min: 1.0, median: 2.5, max: 4.0 }));
    }

    #[test]
    fn ratios_are_those_of_one_round() {
        let (mut results, workload) = (Results::default(), Workload::new(Op::Put, 1));
        // The machine is slower in each round. The second round of etcd fails.
        for (ours, theirs) in [(80.0, Some(40.0)), (60.0, None), (40.0, Some(10.0)), (10.0, Some(10.0))] {
            results.add(workload, Name::Ws, figures(ours));
            results.add(workload, Name::Etcd, theirs.map_or_else(|| anyhow::bail!("no leader"), figures));
        }
        let ratio =
            results.ratio([(workload, Name::Ws), (workload, Name::Etcd)], |figures| figures.per_second);
        assert_eq!(ratio, Some(Spread { min: 1.0, median: 2.0, max: 4.0 }));
        assert_eq!(results.spread(workload, Name::Redis, |figures| figures.per_second), None);
        assert_eq!(results.names(&[workload]), [Name::Ws, Name::Etcd]);
        assert_eq!(results.faults, ["etcd, put, 1 client: failed: no leader"]);
    }

    #[test]
    fn a_turn_without_any_answer_is_a_failure() {
        let (mut results, workload) = (Results::default(), Workload::new(Op::Put, 16));
        let hung = Figures { errors: 16, error: Some("no answer".into()), ..Figures::default() };
        results.add(workload, Name::Ws, Ok(hung));
        assert_eq!(results.spread(workload, Name::Ws, |figures| figures.per_second), None);
        assert!(results.faults[0].ends_with("16 clients: failed: no answer"));
    }
}
