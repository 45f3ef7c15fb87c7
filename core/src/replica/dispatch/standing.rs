//! The report on which a room's seating relies.

use std::time::Duration;

use crate::codec::decode;
use crate::replica::Replica;
use crate::replica::client::{self, status};
use crate::replica::runtime::Origin;
use crate::settings::millis;
use crate::types::{CallId, Entry, Generation, Standing, Status, Value};
use crate::wire::{Message, Op, Outcome};

impl Replica {
    /// Answers the call and returns true if it requests the [`Standing`].
    pub(super) fn report_standing(&mut self, call: CallId, op: &Op) -> bool {
        let Op::Peek { id } = op else { return false };
        let Some(seat) = self.cx.me.seat.filter(|_| id.is_in(Standing::BUCKET)) else { return false };
        let status = status::current(&self.cx, &self.membership, &self.peers);
        let standing = Standing {
            responsive: self.check_responsive(&status, decode(id.key()).unwrap_or(0)),
            status,
            store: self.cx.me.store,
            seat,
            is_removed: self.membership.roster().has_removed(self.cx.me.store),
            is_settled: self.membership.previous().is_none(),
            has_copy: self.store.has_copy(),
        };
        let entry = Entry { value: Value::from_wire(&standing), ..Entry::of_end() };
        let outcome = Outcome::Value { entry, generation: Generation(0), won: false };
        client::respond(&mut self.cx, Origin::Own(call), outcome);
        true
    }

    /// Returns [`Standing::responsive`], and pings the other stores.
    fn check_responsive(&mut self, status: &Status, within: u64) -> u32 {
        let (cx, mut responsive) = (&mut self.cx, 0);
        for link in self.peers.seat_links().into_iter().filter(|_| within > 0) {
            let store = self.peers.hello(link).and_then(|hello| Some(hello.claim?.store));
            let since = cx.now.saturating_sub(Duration::from_millis(within));
            if !cx.outbox.has_arrived(link, since) && cx.rules.successors_must_answer() {
                cx.outbox.send(&[link], &Message::Ping { number: millis(cx.now), learned: 0 });
            } else if let Some(of) = status.seats.iter().find(|of| of.store == store) {
                responsive |= 1 << of.seat.get();
            }
        }
        responsive
    }
}
