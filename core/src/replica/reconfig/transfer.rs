//! The state transfer that lets a store vote under a new roster.
//!
//! A seat that has learned the next roster is *sealed*: it never again replies to a query of the previous epoch. It
//! sends its store's state to the others, as does a seat that already votes under the new roster. A store starts to
//! vote once it has the state of a sealed quorum of the previous epoch, or of one store that already votes. Either
//! includes every chosen value. This is phase 1 of Paxos, for all registers at once.
//!
//! A store that has lost its seat is needed until a quorum votes under the new roster. If the cluster has shrunk, the
//! remaining stores may be too few for a quorum of the previous roster.
//!
//! A seat that cannot vote for longer than `heartbeat` reports this with Voting, and peers stop counting it in their
//! status. A new seat answers Copying while it catches up, and others route around it.
// See `docs/internals/protocol.md#reconfiguration`.

use std::time::Duration;

use tracing::info;

use crate::replica::durability::{CatchUp, Store};
use crate::replica::peers::{Membership, Peers};
use crate::replica::registers::Registers;
use crate::replica::runtime::{Context, Event, Identity};
use crate::rules::Rules;
use crate::sorted::{Gather, Map};
use crate::transport::LinkId;
use crate::types::{Epoch, Register, Roster, Seats};
use crate::wire::{Claim, Message, Undecided};

use super::snapshots::{Part, Snapshots};

/// The receiving side of the state transfer into one epoch. Each new epoch gets a new one.
#[derive(Clone)]
pub(crate) struct StateTransfer {
    epoch: Epoch,
    /// What other stores have sent, by link.
    transfers: Map<LinkId, Transfer>,
    /// Whether this store's seal is durable. Until then another process may have opened the store, and vote with it in
    /// the previous epoch.
    is_sealed: bool,
    /// Seats whose vote in this epoch is durable.
    voters: Seats,
    /// When `request_states` last sent a request on each link.
    requested: Map<LinkId, Duration>,
    /// Votes for revisions above 0. Each can be adopted only after the revision before it is learned.
    revisions: Map<Register, Vec<Undecided>>,
}

/// What one store has sent of its state.
#[derive(Clone)]
struct Transfer {
    claim: Claim,
    /// The last part of a snapshot that has arrived completely. It counts until a later snapshot is complete too.
    complete: Option<Head>,
    /// The latest part of an incomplete snapshot. All earlier parts have arrived.
    partial: Option<Head>,
}

impl Transfer {
    /// Whether a part is the next one of the snapshot in progress, or starts a newer one that adds something.
    fn wants(&self, head: Head) -> bool {
        if self.complete.is_some_and(|known| known.epoch == head.epoch && (known.votes || !head.votes)) {
            return false;
        }
        match self.partial {
            Some(last) if last.number == head.number => last.part.checked_add(1) == Some(head.part),
            Some(last) => head.part == 0 && head.number > last.number,
            None => head.part == 0,
        }
    }
}

/// The head of a [`Message::State`].
#[derive(Clone, Copy)]
pub(crate) struct Head {
    pub(crate) number: u64,
    pub(crate) part: u32,
    pub(crate) more: bool,
    pub(crate) epoch: Epoch,
    pub(crate) votes: bool,
    pub(crate) learned: u64,
}

impl StateTransfer {
    fn new(epoch: Epoch) -> Self {
        Self {
            epoch,
            transfers: Map::new(),
            is_sealed: false,
            voters: Seats::default(),
            requested: Map::new(),
            revisions: Map::new(),
        }
    }

    /// The transfer of a store that has just been opened. Whatever was loaded from it is durable.
    pub(crate) fn restored(membership: &Membership, me: &Identity) -> Self {
        let voters = me.seat.into_iter().filter(|_| !membership.is_sealed()).collect();
        Self { is_sealed: true, voters, ..Self::new(membership.epoch()) }
    }

    /// Records that this store's seal for `epoch` is durable, and also its vote if `votes`. A slow write can be
    /// confirmed after the next epoch has begun, and does not count for that one.
    pub(crate) fn persisted(&mut self, cx: &Context, epoch: Epoch, votes: bool) {
        self.is_sealed |= epoch == self.epoch;
        let is_current = epoch == self.epoch || !cx.rules.own_state_by_epoch();
        if let Some(seat) = cx.me.seat.filter(|_| votes && is_current) {
            self.voters.insert(seat);
        }
    }

    /// The seats that are known to vote in this epoch.
    pub(crate) fn voters(&self) -> Seats {
        self.voters
    }

    /// A link is down. The transfer starts again on the next one.
    pub(crate) fn link_lost(&mut self, link: LinkId) {
        self.transfers.remove(&link);
        self.requested.remove(&link);
    }

    /// Records a part of another store's state. Returns whether to adopt its undecided votes.
    fn record(
        &mut self,
        rules: Rules,
        membership: &Membership,
        link: LinkId,
        claim: Claim,
        head: Head,
    ) -> bool {
        debug_assert_eq!(self.epoch, membership.epoch());
        // A store that names this epoch has learned its roster, so it has left the previous one.
        let is_current = head.epoch == self.epoch;
        if head.votes && is_current && membership.roster().holder(claim.seat) == Some(claim.store) {
            self.voters.insert(claim.seat);
        }
        if !membership.is_sealed() || !is_current && rules.take_over_from_sealed() {
            return false;
        }
        let transfer =
            self.transfers.entry(link).or_insert(Transfer { claim, complete: None, partial: None });
        if !transfer.wants(head) {
            return false;
        }
        transfer.partial = head.more.then_some(head);
        if !head.more {
            transfer.complete = Some(head);
        }
        true
    }

    fn defer(&mut self, vote: Undecided) {
        let rank = |vote: &Undecided| (vote.entry.first_revision(), vote.ballot);
        let known = self.revisions.entry(vote.register.clone()).or_default();
        if known.iter().all(|known| rank(known) != rank(&vote)) {
            known.push(vote);
        }
    }

    /// Adopts the votes for revisions. This store has caught up with every source that counts.
    pub(crate) fn adopt_revisions(&mut self, cx: &mut Context, registers: &mut Registers) {
        for vote in std::mem::take(&mut self.revisions).into_values().flatten() {
            registers.acceptor(cx).adopt(vote);
        }
    }

    /// The request for the part that is missing on a link.
    fn next_part(&self, rules: Rules, link: LinkId) -> Option<Message> {
        let last = self.transfers.get(&link)?.partial.filter(|_| rules.pull_state_in_pages())?;
        Some(Message::AskStatePart { number: last.number, part: last.part.saturating_add(1) })
    }

    /// Requests the other seats' states, until a quorum is known to vote under the latest roster. A request that may
    /// still be in transit is not repeated, because that would make a slow link slower.
    pub(crate) fn request_states(&mut self, cx: &mut Context, membership: &Membership, peers: &Peers) {
        if membership.previous().is_none() || !membership.is_member(&cx.me) {
            return;
        }
        let interval = cx.settings.retry_after.saturating_mul(4);
        for link in peers.seat_links() {
            let is_pending = |requested: &Duration| {
                cx.now < requested.saturating_add(interval) || !cx.outbox.has_arrived(link, *requested)
            };
            if self.requested.get(&link).is_some_and(is_pending) {
                continue;
            }
            self.requested.insert(link, cx.now);
            let request = self.next_part(cx.rules, link).unwrap_or(Message::AskState {});
            cx.outbox.send(&[link], &request);
        }
    }

    /// Fetches the learned entries that the other stores' snapshots refer to.
    pub(crate) fn catch_up(&self, cx: &mut Context, catch_up: &mut CatchUp, store: &Store) {
        for (link, transfer) in &self.transfers {
            if let Some(head) = transfer.complete.or(transfer.partial) {
                catch_up.pull_if_behind(cx, store, *link, transfer.claim, head.learned);
            }
        }
    }

    /// Whether a quorum votes under the latest roster, so that the previous roster's stores are no longer needed.
    pub(crate) fn has_quorum_of_voters(&self, membership: &Membership) -> bool {
        membership.previous().is_some() && self.voters.count() >= membership.roster().quorum()
    }

    /// Whether this store knows enough to vote under the latest roster.
    pub(crate) fn is_complete(&self, cx: &Context, membership: &Membership, catch_up: &CatchUp) -> bool {
        let (Some(previous), Some(own)) = (membership.previous(), cx.me.claim()) else { return false };
        if !cx.rules.take_over_from_quorum() {
            return true;
        }
        let latest = membership.roster();
        if !self.is_sealed && cx.rules.seal_before_take_over() {
            return false;
        }
        let holds = |roster: &Roster, claim: &Claim| roster.holder(claim.seat) == Some(claim.store);
        let is_learned = |(claim, head): &(&Claim, Head)| {
            catch_up.has_caught_up(claim.store, head.learned) || !cx.rules.take_over_learned()
        };
        let complete = self.transfers.values().filter_map(|from| Some((&from.claim, from.complete?)));
        let known: Vec<(&Claim, Head)> = complete.filter(is_learned).gather();
        if known.iter().any(|(claim, head)| head.votes && holds(latest, claim))
            && cx.rules.take_over_from_voter()
        {
            return true;
        }
        // Each holder in the previous roster counts, even if it never started to vote under it. Otherwise two
        // reconfigurations in a row could leave no sealed quorum, and no seat would ever vote again.
        let own = if cx.rules.moved_stores_count() { as_held_in(previous, own) } else { own };
        let stores = known.into_iter().map(|(claim, _)| claim).chain([&own]);
        let sealed: Seats = stores.filter(|claim| holds(previous, claim)).map(|claim| claim.seat).collect();
        sealed.count() >= previous.quorum()
    }
}

/// A store that has moved to another seat counts once, for the seat in which it voted.
fn as_held_in(roster: &Roster, claim: Claim) -> Claim {
    let mut seats = crate::types::Seat::all(roster.cluster_size);
    Claim {
        seat: seats.find(|seat| roster.holder(*seat) == Some(claim.store)).unwrap_or(claim.seat),
        ..claim
    }
}

/// Sends this store's state to other seats, and adopts theirs.
pub(crate) struct TransferHandler<'a> {
    pub(crate) cx: &'a mut Context,
    pub(crate) transfer: &'a mut StateTransfer,
    pub(crate) snapshots: &'a mut Snapshots,
    pub(crate) registers: &'a mut Registers,
    pub(crate) membership: &'a Membership,
    pub(crate) peers: &'a Peers,
}

impl TransferHandler<'_> {
    /// Starts the transfer into the epoch that this seat has just learned.
    pub(crate) fn seal(&mut self) {
        let epoch = self.membership.epoch();
        debug_assert!(epoch > self.transfer.epoch, "the epoch only rises");
        *self.transfer = StateTransfer::new(epoch);
        emit_when_durable(self.cx, Event::Sealed(epoch));
        self.offer(&self.peers.seat_links());
        self.transfer.request_states(self.cx, self.membership, self.peers);
    }

    /// This store has started to vote. Seats that are too late for the previous roster's stores can use its state.
    pub(crate) fn finish(&mut self) {
        info!(epoch = self.membership.epoch().0, "this seat votes under the latest roster");
        self.transfer.transfers.clear();
        emit_when_durable(self.cx, Event::VotesIn(self.membership.epoch()));
        self.offer(&self.peers.seat_links());
        self.cx.me.seat.into_iter().for_each(|own| self.cx.emit(Event::SeatVotes(own)));
    }

    /// A seat requests this store's state, or one part of it.
    pub(crate) fn handle_request(&mut self, link: LinkId, wanted: Option<Part>) {
        if !self.snapshots.resume(self.cx, link, wanted) {
            self.offer(&[link]);
        }
    }

    /// Adopts the votes in a part of another store's state, and requests the next part.
    pub(crate) fn handle_state(&mut self, link: LinkId, head: Head, undecided: Vec<Undecided>) {
        let Some(claim) = self.peers.hello(link).and_then(|hello| hello.claim) else { return };
        let (cx, registers) = (&mut *self.cx, &mut *self.registers);
        if self.transfer.record(cx.rules, self.membership, link, claim, head) {
            for vote in undecided {
                match vote.entry.revision() {
                    0 => registers.acceptor(cx).adopt(vote),
                    _ => self.transfer.defer(vote),
                }
            }
            let next = self.transfer.next_part(cx.rules, link);
            if let Some(request) = next.filter(|_| self.membership.is_member(&cx.me)) {
                cx.outbox.send(&[link], &request);
            }
        }
        if head.votes && head.epoch == self.membership.epoch() && head.part == 0 {
            self.snapshots.forget(link);
            // That seat dropped all queries and forwarded entries until it had a vote under this roster.
            registers.attempts.resend_to(cx, registers.records(), link);
            registers.attempts.home_lost(&registers.table.records, claim.seat);
            cx.emit(Event::SeatVotes(claim.seat));
        }
    }

    fn offer(&mut self, links: &[LinkId]) {
        self.snapshots.offer(self.cx, self.membership, self.registers, links);
    }
}

fn emit_when_durable(cx: &mut Context, event: Event) {
    match cx.rules.durable_before_accept() && cx.rules.persist_before_answer() && cx.rules.seal_before_state()
    {
        true => cx.outbox.hold(event),
        false => cx.emit(event),
    }
}

#[cfg(test)]
#[cfg(feature = "broken-rules")]
mod tests {
    use super::*;
    use crate::rules::{Rule, Rules};
    use crate::types::{
        Bootstrap, Entry, Generation, NextRoster, Opening, Register, RequestId, Seat, Seated, StoreId, Value,
    };

    fn seat(n: u8) -> Seat {
        Seat::new(n).unwrap()
    }

    /// The membership of the store in seat 1, after the holder of seat 3 has been removed. If it `has_moved`, it held
    /// seat 3, and now has the only seat.
    fn sealed(has_moved: bool) -> Membership {
        let mut membership = Membership::new(Some("test".into()), Some(3));
        let learn = |membership: &mut Membership, id, value| {
            let register = Register { id, generation: Generation(0) };
            let entry = Entry { value, leases: Vec::new(), request: RequestId([0; 16]) };
            membership.apply(Rules::default(), &register, &entry).unwrap();
        };
        let store = |n| StoreId([if has_moved { 4 - n } else { n }; 16]);
        let seats = |n| (1..=n).map(|n| Seated { seat: seat(n), store: store(n) }).collect();
        let bootstrap = Bootstrap { cluster: "test".into(), cluster_size: 3, seats: seats(3) };
        learn(&mut membership, Bootstrap::register(), Value::from_wire(&bootstrap));
        let next = NextRoster {
            cluster_size: 3,
            seats: seats(2),
            removed: vec![Seated { seat: seat(3), store: StoreId([3; 16]) }],
            floor: Generation(0),
        };
        let moved = vec![Seated { seat: seat(1), store: store(3) }];
        let next = if has_moved {
            NextRoster { cluster_size: 1, seats: moved, removed: seats(2), ..next }
        } else {
            next
        };
        learn(&mut membership, NextRoster::register(Epoch(0)), next.to_value());
        membership
    }

    /// Whether the store may vote, before and after its seal is durable. If `has_peer_state`, seat 2 has sent its
    /// state.
    fn may_vote(rules: Rules, has_peer_state: bool) -> [bool; 2] {
        may_vote_in(sealed(false), rules, has_peer_state)
    }

    fn may_vote_in(membership: Membership, rules: Rules, has_peer_state: bool) -> [bool; 2] {
        let (mut cx, catch_up) = (Context::for_tests(), CatchUp::default());
        cx.rules = rules;
        let mut transfer = StateTransfer::new(Epoch(1));
        if has_peer_state {
            let claim = Claim { seat: seat(2), store: StoreId([2; 16]), opening: Opening(1) };
            let head = Head { number: 1, part: 0, more: false, epoch: Epoch(1), votes: false, learned: 0 };
            transfer.record(cx.rules, &membership, LinkId(2), claim, head);
        }
        let before = transfer.is_complete(&cx, &membership, &catch_up);
        transfer.persisted(&cx, Epoch(1), false);
        [before, transfer.is_complete(&cx, &membership, &catch_up)]
    }

    #[test]
    fn a_store_that_has_moved_counts_itself_once() {
        assert_eq!(may_vote_in(sealed(true), Rules::default(), true), [false, true]);
        assert_eq!(may_vote_in(sealed(true), Rules::default(), false), [false, false]);
        assert_eq!(may_vote_in(sealed(true), Rules::without(Rule::TakeOverFromQuorum), false), [true, true]);
        assert_eq!(may_vote_in(sealed(true), Rules::without(Rule::MovedStoresCount), true), [false, false]);
    }

    #[test]
    fn a_store_votes_once_it_knows_what_a_sealed_quorum_knows() {
        assert_eq!(may_vote(Rules::default(), true), [false, true]);
        assert_eq!(may_vote(Rules::default(), false), [false, false]);
        assert_eq!(may_vote(Rules::without(Rule::SealBeforeTakeOver), true), [true, true]);
        assert_eq!(may_vote(Rules::without(Rule::TakeOverFromQuorum), false), [true, true]);
    }
}
