//! Stopping a node, and handling the inputs that arrive afterwards.

use crate::replica::Replica;
use crate::replica::peers::copy_advice;
use crate::replica::runtime::{Input, Output};
use crate::transport::CloseReason;
use crate::types::Error;
use crate::wire::Outcome;

impl Replica {
    /// Fails all pending local calls.
    pub(super) fn fail_all(&mut self, error: &Error) {
        let (cx, registers, watches) = (&mut self.cx, &mut self.registers, &mut self.watches);
        self.requests.fail_all(cx, registers, watches, error);
        self.remote.fail_all(cx, error);
        self.mailboxes.fail_all(cx, error);
    }

    /// Stops the node permanently: ends its sessions, fails its calls and closes its links.
    pub(super) fn stop(&mut self, error: Error) {
        let leaving = error == Error::Closed;
        // Local handles must be notified before the links close. Peers end the sessions of a node as soon as it leaves,
        // so in the opposite order another node could acquire a lock while its old holder still relies on it.
        self.sessions.end_all(&mut self.cx, &error);
        self.fail_all(&error);
        let reason = match leaving {
            true => CloseReason::Leaving,
            false => CloseReason::Refused(format!("this seat has stopped: {error}")),
        };
        self.peers.close_all(&mut self.cx.outbox, &reason);
        self.registers.attempts.clear(&mut self.registers.table.records);
        self.cx.events.clear();
        match error {
            Error::Closed => {}
            Error::Storage { .. } => self.cx.outbox.discard(),
            _ => self.cx.outbox.drop_held(),
        }
        self.stopped = Some(error);
    }

    /// Stops a node that must not join any cluster, and reports it as refused.
    pub(crate) fn stop_refused(&mut self, error: Error) {
        if self.stopped.is_none() {
            self.stop(error.clone());
            self.cx.outbox.output(Output::Refused(error));
        }
    }

    /// Makes the node stop instead of bootstrapping a new cluster. Call it before the first input.
    pub(crate) fn set_weak_secret(&mut self) -> Result<(), Error> {
        self.bootstrapper.set_weak_secret(&self.cx, &self.membership, &self.peers, self.registers.records())
    }

    /// Stops a seat because another process runs on a copy of its store.
    pub(super) fn stop_as_copy(&mut self) {
        let Some(seat) = self.cx.me.seat else { return };
        self.cx.counters.is_copied = true;
        self.stop_refused(Error::Refused { why: copy_advice(seat, self.cx.outbox.has_voted()) });
    }

    pub(in crate::replica) fn handle_stopped(&mut self, input: Input) {
        let outbox = &mut self.cx.outbox;
        let error = self.stopped.clone().unwrap_or(Error::Closed);
        match input {
            Input::Persisted => drop(outbox.persisted()),
            Input::PersistFailed { why } => {
                outbox.discard();
                self.stopped = Some(Error::Storage { why });
            }
            Input::Call { call, .. } => {
                outbox.output(Output::Reply { call, outcome: Outcome::Failed { error } });
            }
            Input::OpenSession { call, .. } => outbox.output(Output::Opened { call, result: Err(error) }),
            Input::LinkUp { link, .. } => outbox.close(link, CloseReason::Leaving),
            _ => {}
        }
    }
}
