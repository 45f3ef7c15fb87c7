//! The result, duration and CPU time of each part.

use std::fmt;
use std::time::Duration;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Passed,
    /// With the error.
    Failed(String),
    /// With what is missing.
    Skipped(String),
}

impl Outcome {
    /// The outcome of a part that this machine cannot run.
    pub(super) fn lacking(missing: &str, is_ci: bool) -> Self {
        if is_ci {
            Self::Failed(format!("cannot be skipped in CI: {missing}"))
        } else {
            Self::Skipped(missing.into())
        }
    }
}

#[derive(Debug)]
pub(super) struct Row {
    pub(super) name: &'static str,
    pub(super) outcome: Outcome,
    pub(super) time: Duration,
    /// User and system time of all its processes. It is measured only on Linux.
    pub(super) cpu: Option<Duration>,
}

impl Row {
    pub(super) fn not_run(name: &'static str, outcome: Outcome) -> Self {
        Self { name, outcome, time: Duration::ZERO, cpu: None }
    }
}

/// The results of a run. Its last line, when displayed, is `N passed, N failed, N skipped`.
#[derive(Debug)]
pub struct Summary {
    pub(super) rows: Vec<Row>,
    pub(super) time: Duration,
    /// The seed of the long tier, if a part of it has run.
    pub(super) seed: Option<u32>,
}

impl Summary {
    /// The number of parts that have failed.
    pub fn failed(&self) -> usize {
        self.rows.iter().filter(|row| matches!(row.outcome, Outcome::Failed(_))).count()
    }
}

impl fmt::Display for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (word, details) = match &self.outcome {
            Outcome::Passed => ("passed", ""),
            Outcome::Failed(error) => ("FAILED", error.as_str()),
            Outcome::Skipped(missing) => ("skipped", missing.as_str()),
        };
        write!(f, "{:<26} {word:<7} {:>4} s", self.name, self.time.as_secs())?;
        if let Some(cpu) = self.cpu {
            write!(f, " {:>5} s CPU", cpu.as_secs())?;
        }
        details.lines().try_for_each(|line| write!(f, "\n    {line}"))
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.rows.iter().try_for_each(|row| writeln!(f, "{row}"))?;
        let cpu: Duration = self.rows.iter().filter_map(|row| row.cpu).sum();
        writeln!(f, "{:<34} {:>4} s {:>5} s CPU", "total", self.time.as_secs(), cpu.as_secs())?;
        if let Some(seed) = self.seed {
            writeln!(f, "the long tier ran with {}={seed}", super::long_tier::SEED)?;
        }
        let passed = self.rows.iter().filter(|row| row.outcome == Outcome::Passed).count();
        let failed = self.failed();
        write!(f, "{passed} passed, {failed} failed, {} skipped", self.rows.len() - passed - failed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_skip_names_its_remedy_and_fails_only_in_ci() {
        for (is_ci, counts) in
            [(false, "0 passed, 0 failed, 1 skipped"), (true, "0 passed, 1 failed, 0 skipped")]
        {
            let rows = vec![Row::not_run("network", Outcome::lacking("run `this`", is_ci))];
            let text = Summary { rows, time: Duration::ZERO, seed: None }.to_string();
            assert!(text.starts_with("network ") && text.contains("run `this`"), "{text}");
            assert_eq!(text.lines().last(), Some(counts));
        }
    }
}
