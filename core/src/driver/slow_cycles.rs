//! Logs the cycles that keep a node from its inputs for long. Together with the storage's log of slow batches, this
//! shows whether a pause came from the node or from its disk.

use std::time::Duration;

use tracing::{Level, debug, enabled};

use crate::timer::Timer;

const TARGET: &str = "paxoskv::slow";

/// Shorter cycles are not logged.
const SLOW: Duration = Duration::from_millis(5);

/// Reads the clock only while the log is enabled.
#[derive(Default)]
pub(super) struct SlowCycles {
    /// When the cycle in progress started.
    since: Option<Duration>,
}

impl SlowCycles {
    /// Does nothing during a cycle.
    pub(super) fn start(&mut self, timer: &impl Timer) {
        if enabled!(target: TARGET, Level::DEBUG) && self.since.is_none() {
            self.since = Some(timer.now());
        }
    }

    pub(super) fn end(&mut self, timer: &impl Timer) {
        let took = self.since.take().map(|since| timer.now().saturating_sub(since));
        if let Some(took) = took.filter(|took| *took >= SLOW) {
            debug!(target: TARGET, "slow cycle: {} µs", took.as_micros());
        }
    }
}
