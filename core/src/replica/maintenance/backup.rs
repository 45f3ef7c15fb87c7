//! Backups: a consistent view of all keys.
//!
//! The seat that is asked for a backup [pauses](super::pause) a quorum. Once that holds and this seat has caught up
//! with it, this store knows everything that was chosen. It notes a *cut*, which copies nothing, and ends the pause.
// See `docs/internals/protocol.md#backups`.

use std::time::Duration;

use super::coordinator::{Coordinator, Verdict, View};
use super::pause::{Step, max_pause};
use super::readers::Readers;
use crate::replica::client::Requests;
use crate::replica::registers::{Records, Registers};
use crate::replica::runtime::{Context, Origin, Timer};

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Backups {
    pub(crate) readers: Readers,
    pub(crate) coordinator: Coordinator,
    /// Requests for a new backup, oldest first. Each gets its own pause.
    requests: Vec<Origin>,
    /// The number of a cut that is valid only if a quorum confirms that it held throughout.
    unconfirmed: Option<u64>,
    /// After a failed pause, writes go on until this time.
    not_before: Duration,
}

impl Backups {
    pub(crate) fn request(&mut self, origin: Origin) {
        self.requests.push(origin);
    }

    /// Forgets the pause in progress.
    pub(crate) fn abandon(&mut self, records: &mut Records) {
        self.coordinator.stop();
        if let Some(number) = self.unconfirmed.take() {
            records.drop_cut(number);
        }
    }

    pub(crate) fn tick(&mut self, cx: &mut Context, records: &mut Records) {
        self.readers.expire(cx, records);
    }

    pub(crate) fn is_wanted(&self) -> bool {
        !self.requests.is_empty()
    }

    /// Starts a pause for the oldest request, or takes its next step.
    pub(crate) fn advance(
        &mut self,
        cx: &mut Context,
        view: View<'_>,
        registers: &mut Registers,
        pending: &Requests,
    ) {
        if !self.coordinator.is_pausing() {
            self.requests.retain(|origin| pending.has(*origin));
            if !self.is_wanted() {
                self.coordinator = Coordinator::default();
            } else if cx.now >= self.not_before {
                self.coordinator.start(cx.now, Step::Drain);
            }
        }
        let electorate = view.peers.electorate();
        let needed = if cx.rules.pause_for_backup() { electorate.quorum() } else { 0 };
        match self.coordinator.advance(cx, view, registers.records(), needed) {
            Verdict::Pending => {}
            Verdict::Failed => {
                self.not_before = cx.after(max_pause(cx));
                self.abandon(&mut registers.table.records);
            }
            Verdict::Held => {
                self.unconfirmed = Some(registers.cut(cx));
                self.coordinator.request(cx, electorate, Step::Resume);
            }
            Verdict::Finished => {
                if let Some(number) = self.unconfirmed.take() {
                    self.readers.add(cx, &mut registers.table, number, self.requests.remove(0));
                }
                cx.timers.set(cx.now, Timer::Pause); // For the next request.
            }
        }
    }
}
