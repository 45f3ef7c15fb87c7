//! A part of the suite: a build, a check or a group of tests.

use crate::tools::needs::Need;

/// The parts of a queue run one after the other, beside those of the other queues. Builds that lock the same directory
/// of Cargo's share a queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Queue {
    /// Most tests. Their output is printed as it comes.
    Tests,
    /// Tests that mostly wait, and use no fixed port.
    Waiting,
    /// Builds of the npm package and its kin, in the CPU time that tests leave idle.
    Packages,
    /// Other builds, the lints and the simulation, in the CPU time that is still idle.
    Builds,
}

/// One line of the summary.
pub(super) struct Part {
    /// `group/name`.
    pub(super) name: &'static str,
    pub(super) run: fn() -> Result<(), String>,
    pub(super) needs: Vec<Need>,
    /// The builds that it uses. They come earlier in the list.
    pub(super) after: Vec<&'static str>,
    pub(super) queue: Queue,
}

impl Part {
    pub(super) fn new(name: &'static str, run: fn() -> Result<(), String>) -> Self {
        Self { name, run, needs: Vec::new(), after: Vec::new(), queue: Queue::Tests }
    }

    pub(super) fn needs(mut self, needs: &[Need]) -> Self {
        self.needs.extend(needs);
        self
    }

    pub(super) fn after(mut self, builds: &[&'static str]) -> Self {
        self.after.extend(builds);
        self
    }

    pub(super) fn queue(self, queue: Queue) -> Self {
        Self { queue, ..self }
    }

    /// Whether `name` is its own or its group's.
    pub(super) fn is_in(&self, name: &str) -> bool {
        self.name == name || self.name.split('/').next() == Some(name)
    }
}
