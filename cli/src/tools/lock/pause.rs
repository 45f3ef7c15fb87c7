//! The keeper stops the command's processes while `paxoskv` is stopped, because the lock can then pass on.
//!
//! Ctrl-Z misses processes that ignore it or have a group of their own, and SIGSTOP cannot be caught and forwarded.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, getppid};

use super::descendants::{Descendants, table};

/// The time without a heartbeat after which the keeper checks whether `paxoskv` is stopped.
pub(super) const SILENCE: Duration = Duration::from_millis(200);

/// The interval of further checks while it is.
const RECHECK: Duration = Duration::from_secs(1);

/// The processes that the keeper has stopped. Others that are stopped are not the keeper's to continue.
#[derive(Default)]
pub(super) struct Paused(BTreeSet<(Pid, String)>);

impl Paused {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Stops all descendants if `paxoskv` is stopped, and not just slow. Returns the time until the next check.
    pub(super) fn follow_parent(&mut self, descendants: &mut Descendants) -> io::Result<Duration> {
        let parent = getppid();
        if !table()?.iter().any(|process| process.id == parent && process.is_stopped()) {
            return Ok(SILENCE);
        }
        // A process can start another between the scan and its signal.
        loop {
            let before = self.0.len();
            for process in descendants.scan()? {
                if !process.is_stopped() && kill(process.id, Signal::SIGSTOP).is_ok() {
                    self.0.insert(process.identity());
                }
            }
            if self.0.len() == before {
                return Ok(RECHECK);
            }
        }
    }

    /// Continues children first, so that a shell among their parents does not find its job stopped.
    pub(super) fn resume(&mut self, descendants: &mut Descendants) -> io::Result<()> {
        if self.is_empty() {
            return Ok(());
        }
        for process in descendants.scan()?.iter().rev().filter(|process| self.0.contains(&process.identity()))
        {
            kill(process.id, Signal::SIGCONT).ok();
        }
        self.0.clear();
        Ok(())
    }
}
