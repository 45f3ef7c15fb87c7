//! The report of one benchmark.

use super::blocks::Blocks;
use super::markdown::Table;

pub(crate) struct Section {
    pub(super) title: &'static str,
    pub(super) text: &'static str,
    pub(super) tables: Vec<Table>,
    /// Failed requests and checks.
    pub(super) faults: Vec<String>,
}

impl Section {
    /// The text and the tables.
    pub(super) fn body(&self) -> String {
        self.tables
            .iter()
            .fold(format!("{}\n", self.text), |text, table| format!("{text}\n{}", table.render()))
    }

    /// The section as a block of the page.
    pub(super) fn block(&self, name: &'static str) -> Blocks {
        Blocks::new([(name, self.body())], &self.faults)
    }
}
