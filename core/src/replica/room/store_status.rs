//! The report on which a room's seating relies.

use std::time::Duration;

use super::RoomHandler;
use crate::replica::client::{self, status};
use crate::replica::runtime::Origin;
use crate::settings::millis;
use crate::transport::LinkId;
use crate::types::{CallId, Generation, Status, StoreId, StoreStatus};
use crate::wire::{Message, Op, Outcome};

/// How many received notices are kept at most. A missing one only makes a device wait longer when it leaves.
const MAX_NOTICES: usize = 32;

/// The announcements of devices that leave for good. Goodbye is also sent for a reload or a restart.
#[derive(Clone, Default)]
pub(crate) struct Notices {
    sent: Vec<LinkId>,
    received: Vec<(LinkId, StoreId)>,
}

impl RoomHandler<'_> {
    /// Answers [`Op::StoreStatus`].
    pub(crate) fn report_store_status(&mut self, call: CallId, within: u64, is_recovering: bool) {
        let Some(seat) = self.cx.me.seat else {
            return client::respond(
                &mut self.cx.outbox,
                Origin::Own(call),
                Outcome::Absent { generation: Generation(0) },
            );
        };
        let status = status::current(self.cx, self.membership, self.peers);
        if within > 0 {
            self.send_notices();
        }
        self.check_freshness();
        self.find_standbys();
        let gathered = self.gather(is_recovering);
        let store_status = StoreStatus {
            gathered,
            current_at: self.current_at(),
            leaving: self.notices.received.iter().map(|(_, store)| *store).collect(),
            responsive: self.check_responsive(&status, within),
            status,
            store: self.cx.me.store,
            seat,
            is_removed: self.membership.roster().has_removed(self.cx.me.store),
            is_settled: self.membership.previous().is_none(),
            has_copy: self.store.has_copy(),
        };
        self.notices.received.retain(|(link, _)| self.peers.has(*link));
        client::respond(&mut self.cx.outbox, Origin::Own(call), Outcome::report(&store_status));
    }

    fn find_standbys(&mut self) {
        let mut links = self.peers.seat_links();
        links.retain(|link| {
            self.peers.claimed_seat_in_cluster(self.membership, *link).is_some()
                && !self.peers.electorate().voter_links().contains(link)
        });
        self.registers.standbys.0 = links;
    }

    fn send_notices(&mut self) {
        let links = self.peers.seat_links();
        for link in links.iter().filter(|link| !self.notices.sent.contains(link)) {
            let op = Op::LeaveNotice {};
            self.cx.outbox.send(&[*link], &Message::Request { number: u64::MAX, op, patience: None });
        }
        self.notices.sent = links;
    }

    pub(crate) fn record_notice(&mut self, link: LinkId) {
        if let Some(claim) = self.peers.hello(link).and_then(|hello| hello.claim)
            && self.notices.received.len() < MAX_NOTICES
        {
            self.notices.received.push((link, claim.store));
        }
    }

    /// Returns [`StoreStatus::responsive`], and pings the other stores.
    fn check_responsive(&mut self, status: &Status, within: u64) -> u32 {
        let (cx, mut responsive) = (&mut *self.cx, 0);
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
