//! Batches on their way to the disks.

use paxoskv_core::replica::{Input, Replica};
use paxoskv_core::storage::{Batch, StorageError};
use paxoskv_core::wire::Message;

use super::{Event, Host, World};
use crate::sim::trace;
use paxoskv_support::dice::Stream;

/// A batch on its way to the disk, and the seat's replies to itself that wait for it.
pub(in crate::sim) struct Write {
    batch: Batch,
    own_replies: Vec<Message>,
}

impl World {
    pub(super) fn persist(&mut self, host: usize, batch: Batch) {
        assert!(self.hosts[host].writing.is_none(), "host {host} starts a batch while one is in flight");
        let delay = match self.faulty {
            true if self.now < self.hosts[host].slow_until => {
                self.dice.of(Stream::Disk(host)).between(100_000, self.plan.swarm.slowest_write)
            }
            true if self.dice.of(Stream::Disk(host)).chance(self.plan.slow_write) => {
                self.dice.of(Stream::Disk(host)).between(1_000, 400_000)
            }
            _ => self.usual_time(Stream::Disk(host), 20, self.plan.write),
        };
        if self.trace {
            println!("{:>9} host {host} writes {} records in {delay}", self.now, batch.puts.len());
        }
        let Host { start, node, .. } = &self.hosts[host];
        let write = Write { batch, own_replies: node.as_ref().map(Replica::own_replies).unwrap_or_default() };
        self.hosts[host].writing = Some(self.after(delay, Event::Written { host, start: *start, write }));
    }

    /// A write has reached the disk.
    pub(super) fn written(&mut self, host: usize, start: u64, write: Write) -> Result<(), String> {
        self.hosts[host].writing = None;
        let input = match self.write(host, write)? {
            Ok(()) => Input::Persisted,
            Err(why) => Input::PersistFailed { why: why.to_string() },
        };
        match &mut self.hosts[host].frozen {
            Some(waiting) => {
                waiting.push(Event::Input { host, start, input });
                Ok(())
            }
            None => {
                let failed = matches!(input, Input::PersistFailed { .. });
                self.input(host, input)?;
                self.check_deadlines()?;
                if failed {
                    self.crash(host)?;
                }
                Ok(())
            }
        }
    }

    pub(super) fn write(&mut self, host: usize, write: Write) -> Result<Result<(), StorageError>, String> {
        let Write { batch, own_replies } = write;
        let Some(disk) = self.hosts[host].disk else { return Ok(Ok(())) };
        let found = self.disks[disk].opening;
        if found != batch.opening && self.rules.check_opening() {
            return Ok(Err(StorageError::TakenOver { found, expected: batch.opening }));
        }
        let choices = self.oracle.choices();
        let opening = batch.opening;
        let seen = self.recording.as_ref().map(|_| trace::Write::new(disk, &batch, &own_replies));
        let checked = self.oracle.write(&mut self.disks, disk, batch, own_replies);
        if let Some((recording, seen)) = self.recording.as_mut().zip(seen) {
            recording.record_write(self.now, seen, opening, &self.disks[disk]);
        }
        checked?;
        if self.oracle.choices() > choices {
            self.check_receipts()?;
        }
        self.check_ttls()?;
        Ok(Ok(()))
    }
}
