//! The syncs that listings and prefix watches wait for.

use crate::replica::Replica;
use crate::replica::runtime::Event;
use crate::wire::Message;

impl Replica {
    /// Requests the reports and decisions that this seat's sync needs.
    pub(super) fn drive_sync(&mut self) {
        let (cx, electorate, walks) = (&mut self.cx, self.peers.electorate(), &mut self.watches.walks);
        if !walks.syncs.is_wanted() {
            return;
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
