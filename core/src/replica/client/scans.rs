//! Quorum scans of the keys that are attached to a session.
//!
//! A quorum has voted for every entry in force, so the keys that any quorum reports include all of those. They can also
//! include entries that were never chosen or have ended, so the client reads each key.
//!
//! The quorum must be of one epoch. Its seats list the keys whose accepted or learned entries name the session.
// See `docs/internals/protocol.md#claims-in-ttl-sessions`.

use std::time::Duration;

use crate::paxos::QueryId;
use crate::replica::peers::{Counted, Electorate, Poll};
use crate::replica::registers::{Cut, Table};
use crate::replica::runtime::{Context, Event, Origin};
use crate::replica::time::constants::scans::MAX_RESEND_INTERVAL;
use crate::sorted::{Gather, Map, Set};
use crate::types::{Epoch, KeyId, Lease, Seat, SessionId};
use crate::wire::{Message, Outcome};

/// The number of keys in a full reply.
const PAGE: usize = 16;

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
    poll: Poll<()>,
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
        let poll = Poll::start(cx, electorate.epoch());
        let number = poll.id().number;
        let mut scan =
            Scan { origin, session, after, started: cx.now, resend_at: cx.now, poll, keys: Set::new() };
        scan.send_if_due(cx, electorate);
        self.0.insert(number, scan);
        number
    }

    pub(super) fn cancel(&mut self, number: u64) {
        self.0.remove(&number);
    }

    /// Repeats the queries that may have been lost.
    pub(crate) fn tick(&mut self, cx: &mut Context, electorate: &Electorate) {
        for scan in self.0.values_mut() {
            scan.send_if_due(cx, electorate);
        }
    }

    /// A seat, which may be this one, has started to vote in the current epoch.
    pub(crate) fn ask_again(&mut self, cx: &mut Context, electorate: &Electorate, seat: Seat) {
        for scan in self.0.values_mut() {
            if !scan.send_if_due(cx, electorate) {
                scan.poll.ask_again(cx, electorate, seat, &scan.query());
            }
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
        let Some(scan) = self.0.get_mut(&query.number) else { return };
        let counted = match cx.rules.scans_of_one_epoch() {
            // The poll follows a new epoch only once a seat votes in it.
            true if epoch != electorate.epoch() => Counted::Ignored,
            true => scan.poll.record_of(epoch, from, query, ()),
            false => scan.poll.record(from, query, ()),
        };
        if counted != Counted::First {
            return;
        }
        scan.keys.extend(keys);
        if scan.poll.count() >= electorate.quorum() || !cx.rules.scans_ask_a_quorum() {
            // A full reply says nothing about the keys after its last.
            let keys = scan.keys.iter().take(PAGE).cloned().gather();
            cx.emit(Event::Answer(scan.origin, Outcome::Attached { more: keys.len() == PAGE, keys }));
        }
    }
}

impl Scan {
    /// Returns whether it has sent the query.
    fn send_if_due(&mut self, cx: &mut Context, electorate: &Electorate) -> bool {
        if self.poll.epoch() != electorate.epoch() {
            self.poll.restart(electorate.epoch());
            self.resend_at = cx.now;
        }
        if cx.now < self.resend_at || !electorate.may_vote() || !electorate.has_quorum() {
            return false;
        }
        let age = cx.now.saturating_sub(self.started);
        self.resend_at = cx.after(age.min(MAX_RESEND_INTERVAL).max(cx.settings.retry_after));
        self.poll.ask(cx, electorate, self.query());
        true
    }

    fn query(&self) -> Message {
        Message::Scan { query: self.poll.id(), session: self.session, after: self.after.clone() }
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
