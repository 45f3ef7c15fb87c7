//! Learning that an entry is chosen, a generation is over, or a lease has ended.

use crate::replica::registers::in_flight::answers::answer_absent;
use crate::replica::registers::in_flight::attempt::Stage;
use crate::replica::registers::in_flight::attempts::Attempts;
use crate::replica::registers::stored::table::{KEYS_PER_BATCH, Table};
use crate::replica::runtime::{Context, Event, Sender, Slot, own_session};
use crate::sorted::Gather;
use crate::types::{
    Ballot, Bucket, ENDS, Ended, Entry, Generation, Key, KeyId, Lease, Register, Retired, Span, page_on,
};
use crate::wire::{EndedLeases, Message};

/// See the [module](self).
pub(crate) struct LearnerHandler<'a> {
    pub(in super::super) cx: &'a mut Context,
    pub(in super::super) table: &'a mut Table,
    pub(in super::super) attempts: &'a mut Attempts,
}

impl LearnerHandler<'_> {
    /// Records a chosen entry, and wakes the attempts that it affects.
    pub(crate) fn learn(&mut self, slot: Slot, generation: Generation, entry: Entry) {
        let (request, is_awaited) = (entry.request, entry.is_awaited());
        if !self.table.record_chosen(self.cx, slot, generation, entry) {
            return;
        }
        if let Some(attempt) = self.attempts.get_mut(slot) {
            if let Some(entry) = self.table.records.learned(slot, attempt.generation) {
                attempt.record_learned(entry);
            }
            // A queued put may also have been sent to another seat, and have won there.
            attempt.take_queued(|queued| !is_awaited || queued.request == request);
            self.attempts.wake(slot);
        }
        if let Some(lease) = self.table.records.lease_of_end(slot) {
            self.handle_end(slot, &lease);
        }
        self.cx.emit(Event::Learned(slot, generation));
    }

    /// A proposer announces that a quorum has accepted its ballot. `in_force` says that no vote was flagged.
    pub(crate) fn handle_decided(
        &mut self,
        from: Sender,
        slot: Slot,
        register: Register,
        revision: u64,
        ballot: Ballot,
        in_force: bool,
    ) {
        let Some(held) = self.table.records.opened(slot).map(|record| record.held()) else { return };
        let generation = register.generation;
        let revision = match held.voted_version() {
            Some(voted) if !self.cx.rules.decided_by_revision() => voted.revision,
            _ => revision,
        };
        if held.knows(generation, revision) {
            return;
        }
        match held.accepted() {
            // A ballot has only one entry in each revision.
            Some((voted, entry))
                if (held.generation(), entry.first_revision(), voted) == (generation, revision, ballot) =>
            {
                let entry = entry.clone();
                if in_force && let Some(attempt) = self.attempts.get_mut(slot) {
                    attempt.record_win(generation, entry.writer());
                }
                self.learn(slot, generation, entry);
            }
            // The Accept was lost, or a later ballot has replaced the vote.
            _ => from.reply(self.cx, Message::Fetch { registers: vec![register] }),
        }
    }

    /// A seat replies that the generation `named` is over, and that the key is in `newest`.
    pub(crate) fn handle_stale(&mut self, slot: Slot, named: Generation, newest: Generation) {
        let rules = self.cx.rules;
        self.table.enter(rules, slot, newest);
        let newest = self.table.records.lifted(slot, newest);
        let attempt = self.attempts.get_mut(slot);
        let Some(attempt) = attempt.filter(|attempt| attempt.generation == named || !rules.match_queries())
        else {
            return;
        };
        if newest > attempt.generation {
            attempt.move_to(newest);
        }
        self.attempts.wake(slot);
    }

    /// Merges another store's receipts and pages of ended leases into this store's. Returns false if it has stopped
    /// early, because they end too many leases for one cycle.
    pub(crate) fn merge_ended(&mut self, pages: &[EndedLeases]) -> bool {
        let (mut open_ends, ended_before) = (None, self.cx.counters.ended);
        for EndedLeases { page, places } in pages {
            if self.cx.rules.catch_up_with_receipts() {
                self.table.merge_receipt(self.cx, page, places);
            }
            let (Some(span), Some(mut ended)) = (Span::of(page), Ended::read(places)) else { continue };
            let known = self.table.ended_on(page);
            ended.add(&known);
            if ended == known || self.table.records.is_retired(&span) {
                continue;
            }
            if self.cx.counters.ended - ended_before >= KEYS_PER_BATCH as u64 {
                return false;
            }
            let open_ends = open_ends.get_or_insert_with(|| self.open_ends());
            let (leases, value) = (span.leases(), ended.to_value());
            let has_ended =
                |lease: &&Lease| leases.contains(lease) && Ended::has(&value, page_on(span.level, lease).1);
            let mut affected = open_ends.iter().filter(has_ended).cloned().gather();
            for place in ended.beyond(&known) {
                self.table
                    .leases
                    .among(&span.leases_at(place))
                    .for_each(|lease| affected.push(lease.clone()));
            }
            for lease in affected {
                let end = self.table.records.open(&lease.end());
                self.learn(end, Generation(0), Entry::of_end());
                self.table.records.close(end);
            }
            self.table.records.include_level(&span);
            self.table.write_page(page, value);
            self.table.journal.write_soon(self.cx.now);
        }
        true
    }

    /// Applies the last field of a learned roster. This must share a batch with that roster.
    pub(crate) fn retire(&mut self, retired: &Retired) {
        let mut bits = Vec::new();
        for span in retired.pages.iter().filter_map(Span::of) {
            let ((page, place), mut ended) = (page_on(span.level + 1, &span.first), Ended::default());
            ended.insert(place);
            bits.push(EndedLeases { page, places: ended.to_value() });
        }
        while !self.merge_ended(&bits) {}
        self.table.spent.clear();
        self.table.drop_skipped_rosters(self.cx, retired.since);
    }

    /// The leases whose end registers have a record.
    fn open_ends(&self) -> Vec<Lease> {
        let first = KeyId::new(Bucket::system(ENDS), Key::from_canonical(Vec::new()));
        let ends = self.table.records.keys_from(first).take_while(|(id, _)| id.is_in(ENDS));
        ends.filter_map(|(id, _)| Lease::of_end(id)).gather()
    }

    /// Wakes the attempts that wait for the end of a lease, and those of the keys that are attached to it.
    fn handle_end(&mut self, end: Slot, lease: &Lease) {
        self.cx.counters.ended += 1;
        // The owner is notified now, because the end register's record may be freed before it could look.
        if let Some(n) = own_session(&self.cx.me, lease) {
            self.cx.emit(Event::SessionEnded(n));
        }
        let attached = self.table.leases.keys_including(lease, self.attempts.slots());
        for slot in self.table.leases.keys(lease) {
            self.table.end_latch_of_intent(self.cx, slot);
        }
        for slot in self.attempts.take_affected(&mut self.table.records, end, attached) {
            let Some(attempt) = self.attempts.running_mut(slot) else { continue };
            attempt.indexed.ends.retain(|other| *other != end);
            attempt.take_queued(|queued| queued.leases.contains(lease));
            if matches!(attempt.stage, Stage::Ending | Stage::Waiting) {
                attempt.stage = Stage::Idle;
            }
            if !self.cx.rules.read_after_end() {
                answer_absent(self.cx, attempt, u64::MAX);
            }
            self.attempts.wake(slot);
        }
    }
}
