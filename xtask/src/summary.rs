//! Runs named parts to the end, whatever fails, and reports how each one went.

use std::fmt;
use std::time::Instant;

/// The result of one part.
#[derive(Debug)]
enum Outcome {
    Passed,
    /// With the error.
    Failed(String),
    /// With what is missing and the command that provides it.
    Skipped(String),
}

#[derive(Debug)]
struct Row {
    name: String,
    outcome: Outcome,
    seconds: u64,
}

/// The results of the parts so far. Its last line, when displayed, is `N passed, N failed, N skipped`.
#[derive(Debug)]
pub struct Summary {
    rows: Vec<Row>,
    skips_fail: bool,
    started: Instant,
}

impl Summary {
    /// An empty summary, in which a skip is a failure if the environment has `CI=true`.
    pub fn from_env() -> Self {
        Self::new(std::env::var("CI").is_ok_and(|ci| ci.eq_ignore_ascii_case("true") || ci == "1"))
    }

    fn new(skips_fail: bool) -> Self {
        Self { rows: Vec::new(), skips_fail, started: Instant::now() }
    }

    /// Runs a part, or skips it if `ready` says what it lacks.
    pub fn run(&mut self, name: &str, ready: Result<(), String>, part: impl FnOnce() -> Result<(), String>) {
        println!("\n=== {name} (at {} s)", self.started.elapsed().as_secs());
        let started = Instant::now();
        let outcome = match ready {
            Ok(()) => part().map_or_else(Outcome::Failed, |()| Outcome::Passed),
            Err(missing) if self.skips_fail => Outcome::Failed(format!("cannot be skipped in CI: {missing}")),
            Err(missing) => Outcome::Skipped(missing),
        };
        let row = Row { name: name.to_owned(), outcome, seconds: started.elapsed().as_secs() };
        println!("=== {row}");
        self.rows.push(row);
    }

    /// Whether no part has failed.
    pub fn is_success(&self) -> bool {
        self.count(|outcome| matches!(outcome, Outcome::Failed(_))) == 0
    }

    /// The summary as an error, if a part has failed.
    pub(crate) fn into_result(self) -> Result<(), String> {
        if self.is_success() { Ok(()) } else { Err(self.to_string()) }
    }

    fn count(&self, is: fn(&Outcome) -> bool) -> usize {
        self.rows.iter().filter(|row| is(&row.outcome)).count()
    }
}

impl fmt::Display for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (word, details) = match &self.outcome {
            Outcome::Passed => ("passed", ""),
            Outcome::Failed(error) => ("FAILED", error.as_str()),
            Outcome::Skipped(missing) => ("skipped", missing.as_str()),
        };
        write!(f, "{:<24} {word:<7} {:>4} s", self.name, self.seconds)?;
        details.lines().try_for_each(|line| write!(f, "\n    {line}"))
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "Summary after {} s:", self.started.elapsed().as_secs())?;
        self.rows.iter().try_for_each(|row| writeln!(f, "{row}"))?;
        let passed = self.count(|outcome| matches!(outcome, Outcome::Passed));
        let failed = self.count(|outcome| matches!(outcome, Outcome::Failed(_)));
        let skipped = self.count(|outcome| matches!(outcome, Outcome::Skipped(_)));
        write!(f, "{passed} passed, {failed} failed, {skipped} skipped")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_run_after_a_failure() {
        let (mut summary, mut ran) = (Summary::new(false), false);
        summary.run("first", Ok(()), || Err("it broke".into()));
        summary.run("second", Ok(()), || {
            ran = true;
            Ok(())
        });
        let text = summary.to_string();
        assert!(ran && !summary.is_success());
        assert!(text.contains("\n    it broke\nsecond "), "{text}");
        assert_eq!(text.lines().last(), Some("1 passed, 1 failed, 0 skipped"));
        assert_eq!(summary.into_result(), Err(text));
    }

    #[test]
    fn a_skip_names_its_remedy_and_fails_only_in_ci() {
        for (ci, counts) in
            [(false, "0 passed, 0 failed, 1 skipped"), (true, "0 passed, 1 failed, 0 skipped")]
        {
            let mut summary = Summary::new(ci);
            summary.run("network", Err("run `this`".into()), || unreachable!("it is not ready"));
            let text = summary.to_string();
            assert_eq!(summary.is_success(), !ci);
            assert!(text.contains("\nnetwork ") && text.contains("run `this`"), "{text}");
            assert_eq!(text.lines().last(), Some(counts));
        }
    }
}
