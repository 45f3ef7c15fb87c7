//! Quorum scans of the keys that are attached to a session (`docs/internals/protocol.md#claims-in-ttl-sessions`).
//!
//! A quorum has voted for every entry in force, so the keys that any quorum reports include all of those. They can also
//! include entries that were never chosen or have ended, so the client reads each key.
//!
//! The quorum must be of one epoch. Its seats list the keys whose accepted or learned entries name the session.

use std::time::Duration;

use crate::paxos::QueryId;
use crate::replica::peers::Electorate;
use crate::replica::registers::{Cut, Table};
use crate::replica::runtime::{Context, Event, Origin};
use crate::sorted::{Gather, Map, Set};
use crate::types::{Epoch, KeyId, Lease, Seat, Seats, SessionId};
use crate::wire::{Message, Outcome};

/// The number of keys in a full reply.
const PAGE: usize = 16;

/// The longest interval between two copies of a query. Replies to earlier copies still count.
const MAX_RESEND_INTERVAL: Duration = Duration::from_secs(8);

/// The scans in progress, by the numbers of their queries.
#[derive(Clone, Default)]
pub(crate) struct Scans(Map<u64, Scan>);

#[derive(Clone)]
struct Scan {
    origin: Origin,
    session: SessionId,
    after: Option<KeyId>,
    started: Duration,
    resend_at: Duration,
    /// The seats that have replied in `epoch`. Seats of different rosters do not form a quorum.
    replied: Seats,
    epoch: Epoch,
    keys: Set<KeyId>,
}

impl Scans {
    /// Returns the number by which to [`cancel`](Self::cancel) the scan.
    pub(super) fn start(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        origin: Origin,
        session: SessionId,
        after: Option<KeyId>,
    ) -> u64 {
        let (number, epoch, (replied, keys)) =
            (cx.next_query().number, electorate.epoch(), Default::default());
        let mut scan =
            Scan { origin, session, after, started: cx.now, resend_at: cx.now, replied, epoch, keys };
        scan.send_if_due(cx, electorate, number);
        self.0.insert(number, scan);
        number
    }

    pub(super) fn cancel(&mut self, number: u64) {
        self.0.remove(&number);
    }

    /// Repeats the queries that may have been lost.
    pub(crate) fn tick(&mut self, cx: &mut Context, electorate: &Electorate) {
        for (number, scan) in &mut self.0 {
            scan.send_if_due(cx, electorate, *number);
        }
    }

    pub(crate) fn handle_reply(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        from: Seat,
        query: QueryId,
        epoch: Epoch,
        keys: Vec<KeyId>,
    ) {
        let Some(scan) = self.0.get_mut(&query.number).filter(|_| query.opening == cx.me.opening) else {
            return;
        };
        let is_of_other_epoch = epoch != scan.epoch || epoch != electorate.epoch();
        if is_of_other_epoch && cx.rules.scans_of_one_epoch() || !scan.replied.insert(from) {
            return;
        }
        scan.keys.extend(keys);
        if scan.replied.count() >= electorate.quorum() || !cx.rules.scans_ask_a_quorum() {
            // A full reply says nothing about the keys after its last.
            let keys = scan.keys.iter().take(PAGE).cloned().gather();
            cx.emit(Event::Answer(scan.origin, Outcome::Attached { more: keys.len() == PAGE, keys }));
        }
    }
}

impl Scan {
    fn send_if_due(&mut self, cx: &mut Context, electorate: &Electorate, number: u64) {
        if self.epoch != electorate.epoch() {
            (self.epoch, self.replied, self.resend_at) = (electorate.epoch(), Seats::default(), cx.now);
        }
        if cx.now < self.resend_at || !electorate.may_vote() || !electorate.has_quorum() {
            return;
        }
        let age = cx.now.saturating_sub(self.started);
        self.resend_at = cx.after(age.min(MAX_RESEND_INTERVAL).max(cx.settings.retry_after));
        let links = electorate
            .voters()
            .iter()
            .filter(|(seat, _)| !self.replied.contains(*seat))
            .map(|(_, link)| *link)
            .gather();
        let query = QueryId { opening: cx.me.opening, number };
        let message = Message::Scan { query, session: self.session, after: self.after.clone() };
        cx.outbox.send(&links, &message);
        cx.emit(Event::ToSelf(message));
    }
}

/// The first keys after `after` whose accepted or learned entry names the session. Entries that are known to have ended
/// are left out, unless the session is large: skipping them could then take long.
pub(crate) fn attached(table: &Table, session: SessionId, after: Option<&KeyId>) -> Vec<KeyId> {
    if let Some(keys) =
        table.leases.keys_from(&table.records, &session.lease(), after.unwrap_or(&Cut::start()))
    {
        return keys.filter(|id| Some(*id) > after).take(PAGE).cloned().gather();
    }
    let records = table.leases.keys(&session.lease()).into_iter().filter_map(|slot| table.records.get(slot));
    let mut first: Vec<KeyId> = Vec::new();
    for record in records {
        let id = record.id();
        let is_on_page = first.get(PAGE - 1).is_none_or(|last| id < last) && Some(id) > after;
        if is_on_page && !record.held().entry().is_some_and(|entry| table.records.is_expired(entry)) {
            first.insert(first.iter().filter(|other| *other < id).count(), id.clone());
            first.truncate(PAGE);
        }
    }
    first
}

/// The content of [`Report::Claims`](crate::wire::Report::Claims).
pub(super) fn claims(table: &Table, nonce: [u8; 16]) -> Vec<KeyId> {
    let keys =
        table.leases.keys(&Lease::Latch { nonce }).into_iter().filter_map(|slot| table.records.id(slot));
    keys.filter(|id| id.is_claim()).take(PAGE).cloned().gather()
}
