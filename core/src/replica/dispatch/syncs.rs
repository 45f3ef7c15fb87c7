//! The syncs that listings and prefix watches wait for.

use std::mem::take;

use crate::replica::Replica;
use crate::replica::durability::reports;
use crate::replica::runtime::{Event, Sender};
use crate::wire::Message;

impl Replica {
    pub(super) fn handle_sync(&mut self, from: Sender, message: &mut Message) {
        let (may_vote, own_epoch) = (self.peers.electorate().may_vote(), self.peers.electorate().epoch());
        match *message {
            Message::Sync { query } if may_vote => {
                self.watches.walks.syncs.handle_query(
                    &mut self.cx,
                    &mut self.registers,
                    from,
                    query,
                    own_epoch,
                );
            }
            Message::Synced { query, epoch, learned } => {
                if let Some(progress) = self.catch_up_with(from, learned) {
                    self.watches.walks.syncs.handle_reply(from.seat, query, epoch, progress);
                }
            }
            Message::AskReport { query, after } if may_vote => {
                if let Some(report) = reports::report(&self.cx, &self.registers, query, own_epoch, after) {
                    from.reply(&mut self.cx, report);
                }
            }
            Message::Report { query, epoch, ref mut items, ref ended } if self.merge_ended(ended) => {
                self.watches.walks.syncs.reports.record(from.seat, query, epoch, take(items));
            }
            _ => {}
        }
    }

    /// Requests the reports and decisions that this seat's sync needs.
    pub(super) fn drive_sync(&mut self) {
        let (cx, electorate, walks) = (&mut self.cx, self.peers.electorate(), &mut self.watches.walks);
        if !walks.syncs.is_wanted() {
            return;
        }
        if !self.peers.has_voting_quorum(cx, &self.membership) {
            walks.decline_listings(cx, electorate);
        }
        let query = walks.syncs.next_report_query(cx, electorate);
        if let Some(query) = query {
            cx.emit(Event::ToSelf(Message::AskReport {
                query,
                after: self.registers.table.journal.last_change(),
            }));
        }
        for &(seat, link) in electorate.voters() {
            let Some(claim) = self.peers.hello(link).and_then(|hello| hello.claim) else { continue };
            if let Some(query) = query {
                cx.outbox.send(&[link], &Message::AskReport { query, after: self.store.seen(claim.store) });
            }
            // A pull that was in progress when the reply arrived can end short of it.
            if let Some(reply) = walks.syncs.reply_of(seat).filter(|reply| reply.store == claim.store) {
                self.catch_up.pull_if_behind(cx, &self.store, link, claim, reply.learned);
            }
        }
    }
}
