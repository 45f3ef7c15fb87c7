//! Results by row and round. A failure is recorded, and the other rows continue.

use anyhow::Result;
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize)]
pub(crate) struct Rows<T> {
    /// Each row's title and its successful rounds.
    pub(crate) rows: Vec<(String, Vec<T>)>,
    pub(crate) faults: Vec<String>,
}

impl<T> Default for Rows<T> {
    fn default() -> Self {
        Self { rows: Vec::new(), faults: Vec::new() }
    }
}

impl<T> Rows<T> {
    /// Adds a round to a row.
    pub(super) fn add(&mut self, title: &str, round: Result<T>) {
        let Some(round) = self.ok(title, round) else { return };
        match self.rows.iter_mut().find(|(known, _)| known == title) {
            Some((_, rounds)) => rounds.push(round),
            None => self.rows.push((title.to_owned(), vec![round])),
        }
    }

    /// Like [`Result::ok`], but records the error.
    pub(super) fn ok<U>(&mut self, title: &str, result: Result<U>) -> Option<U> {
        result.inspect_err(|error| self.fail(title, &format!("{error:#}"))).ok()
    }

    pub(super) fn fail(&mut self, title: &str, error: &str) {
        eprintln!("  FAILED: {title}: {error}");
        self.faults.push(format!("{title}: {error}"));
    }
}
