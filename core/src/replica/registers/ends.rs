//! Attempts that wait for the end of leases.

use std::time::Duration;

use super::Registers;
use super::attempt::{Goal, Pending, Stage};
use crate::replica::runtime::{Context, Event, Origin, Slot, own_session};
use crate::sorted::Map;
use crate::types::{Entry, KeyId, Lease};

/// How long those that wait for an entry's end leave it at what they know.
const CHECK_AGAIN: Duration = Duration::from_secs(10);

impl Registers {
    /// Has the end of a lease decided, unless that is known.
    pub(crate) fn propose_end(&mut self, cx: &mut Context, lease: &Lease) {
        if !self.has_ended(lease) {
            self.want_end(cx, &lease.end());
        }
    }

    fn want_end(&mut self, cx: &Context, end: &KeyId) {
        self.want(cx, end, Origin::Cluster, Goal::End(Entry::of_end()));
    }

    /// The attempt does not wait for ends any more.
    pub(super) fn forget_ends(&mut self, slot: Slot) {
        let ends = self.attempt_mut(slot).map(|attempt| std::mem::take(&mut attempt.ends));
        for end in ends.unwrap_or_default() {
            self.forget_end(slot, end);
        }
    }

    fn forget_end(&mut self, slot: Slot, end: Slot) {
        if let Some(interest) = self.interest_mut(end) {
            interest.dependents.retain(|dependent| *dependent != slot);
        }
        self.close(end);
    }

    /// The attempt does not wait for the ends of these leases any more, except of those that others name as well.
    pub(super) fn forget_leases(&mut self, slot: Slot, leases: &[Lease]) {
        for lease in leases {
            let Some(end) = self.find(&lease.end()) else { continue };
            let held = self.record(slot).and_then(|record| record.held.entry()).cloned();
            let Some(attempt) = self.running_mut(slot) else { return };
            let all = attempt.pending.iter().chain(&attempt.queued).filter_map(Pending::entry).chain(&held);
            if !all.into_iter().any(|entry| entry.leases.contains(lease)) {
                attempt.ends.retain(|other| *other != end);
                self.forget_end(slot, end);
            }
        }
    }

    /// Has the end registers of these leases decided; until then the attempt waits.
    pub(super) fn end_leases(&mut self, cx: &mut Context, slot: Slot, leases: Vec<Lease>) {
        let patience = self.patience(cx, slot);
        self.start(cx, slot, Stage::Ending, patience);
        for lease in leases {
            let end = lease.end();
            self.await_end(slot, &end);
            self.want_end(cx, &end);
        }
    }

    pub(super) fn await_end(&mut self, slot: Slot, end: &KeyId) {
        let end = self.open(end);
        let Some(attempt) = self.running_mut(slot).filter(|attempt| !attempt.ends.contains(&end)) else {
            return self.close(end);
        };
        attempt.ends.push(end);
        if let Some(record) = self.opened_mut(end) {
            record.interest.get_or_insert_default().dependents.push(slot);
        }
    }

    /// Waits until the entry in force has ended, and checks again from time to time, should that be missed.
    pub(super) fn wait_for_end(&mut self, cx: &mut Context, slot: Slot, entry: &Entry) {
        let Some(leases) = self.running(slot).map(|attempt| attempt.leases_with(entry)) else { return };
        self.start(cx, slot, Stage::Waiting, CHECK_AGAIN);
        for lease in leases {
            if !self.has_ended(&lease) {
                self.await_end(slot, &lease.end());
            }
        }
    }

    /// A lease has ended for good: the attempts that it makes a difference to go on. These are attempts that waited for it,
    /// or have it in an entry that they want to put; and those at keys that are bound to it.
    pub(super) fn end_learned(&mut self, cx: &mut Context, end: Slot, lease: &Lease) {
        cx.counters.ended += 1;
        if let Some(n) = own_session(&cx.me, lease) {
            cx.emit(Event::SessionEnded(n));
        }
        let dependents = self.interest_mut(end).map(|interest| std::mem::take(&mut interest.dependents));
        // In the order of keys, whichever came first.
        let mut slots = Map::new();
        for slot in dependents.unwrap_or_default().into_iter().chain(self.leases.keys(lease)) {
            if let Some(id) = self.id(slot) {
                slots.insert(id.clone(), slot);
            }
        }
        for slot in slots.into_values() {
            let Some(attempt) = self.attempt_mut(slot) else { continue };
            attempt.ends.retain(|other| *other != end);
            attempt.take_queued(|queued| queued.leases.contains(lease));
            if matches!(attempt.stage, Stage::Ending | Stage::Waiting) {
                attempt.stage = Stage::Idle;
            }
            if !cx.rules.read_after_end() {
                self.answer_absent(cx, slot, u64::MAX);
            }
            self.ready.push_back(slot);
        }
    }
}
