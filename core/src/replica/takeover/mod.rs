//! How a store comes to vote under a new roster (`docs/protocol.md`, "Changes of the roster").
//!
//! A seat that has learned of the next roster is *sealed*: it never again replies to anything of the epoch before. It tells the
//! others what its store knows. So does a seat that votes under the new roster already. A store votes there once it knows as
//! much as a quorum of the epoch before, all of it sealed, or as one that votes there already: whatever was chosen is among
//! that. This is phase 1 of Paxos, for all registers at once.
//!
//! A store that has lost its seat is needed until a quorum votes under the new roster. If the cluster has fewer seats now, those
//! that are left may be too few to take over from.

use std::time::Duration;

use tracing::info;

use super::Replica;
use super::catch_up::CatchUp;
use super::context::{Context, Identity};
use super::membership::Membership;
use super::outbox::PAGE_BYTES;
use super::registers::Registers;
use super::store::Store;
use crate::sorted::Gather;
use crate::transport::LinkId;
use crate::types::{Epoch, Generation, Roster, Seats};
use crate::wire::{Claim, Message, Undecided};

/// See the [module](self).
#[derive(Clone, Default)]
pub(super) struct Takeover {
    /// What other stores know, as far as they have said.
    known: Vec<Known>,
    /// The latest epoch for which it is durable that this store is sealed. Until then another process may have opened it,
    /// and vote with it in the epoch before.
    sealed: Epoch,
    /// Seats that are known to vote under the latest roster, whatever happens to them.
    voters: Seats,
    /// When other seats were asked last.
    asked: Duration,
}

/// How far a store has come to say what it knows.
#[derive(Clone)]
struct Known {
    link: LinkId,
    claim: Claim,
    /// The head of the last part that has come.
    head: Head,
}

/// The head of a [`Message::State`].
#[derive(Clone, Copy)]
pub(super) struct Head {
    pub(super) number: u64,
    pub(super) part: u32,
    pub(super) more: bool,
    pub(super) epoch: Epoch,
    pub(super) votes: bool,
    pub(super) learned: u64,
}

impl Takeover {
    /// Of a store that has been opened: what it remembers is durable.
    pub(super) fn recalled(membership: &Membership, me: &Identity) -> Self {
        let voters = me.seat.into_iter().filter(|_| !membership.is_sealed()).collect();
        Self { sealed: membership.epoch(), voters, ..Self::default() }
    }

    /// It is durable that this store has learned of an epoch, and whether it votes there.
    pub(super) fn persisted(&mut self, cx: &Context, epoch: Epoch, votes: bool) {
        self.sealed = epoch;
        if let Some(seat) = cx.me.seat.filter(|_| votes) {
            self.voters.insert(seat);
        }
    }

    /// A link is down. What was said on it is asked for anew.
    pub(super) fn link_lost(&mut self, link: LinkId) {
        self.known.retain(|known| known.link != link);
    }

    /// Takes in a part of what another store knows. What it has accepted is known here from now on, and is no vote of this
    /// store's.
    pub(super) fn record(
        &mut self,
        cx: &mut Context,
        membership: &Membership,
        registers: &mut Registers,
        (link, claim): (LinkId, Claim),
        (head, undecided): (Head, Vec<Undecided>),
    ) {
        let latest = membership.roster();
        if head.votes && head.epoch == latest.epoch && latest.holder(claim.seat) == Some(claim.store) {
            self.voters.insert(claim.seat);
        }
        if !membership.is_sealed() {
            return;
        }
        let before = self.known.iter().find(|known| (known.claim, known.link) == (claim, link));
        let before = before.map(|known| known.head);
        let follows = |before: Head| before.number == head.number && before.part + 1 == head.part;
        if head.part != 0 && !before.is_some_and(follows) {
            return; // A part was lost: all of them are asked for anew.
        }
        self.known.retain(|known| known.claim.store != claim.store);
        self.known.push(Known { link, claim, head });
        for undecided in undecided {
            registers.take_over(cx, undecided);
        }
    }

    /// Asks the other seats what they know, while a quorum is not known to vote under the latest roster. On a slow link the answer
    /// takes its time, and to ask again would make it slower.
    pub(super) fn ask(&mut self, cx: &mut Context, membership: &Membership, links: &[LinkId]) {
        let is_due = cx.now >= self.asked.saturating_add(cx.settings.retry_after.saturating_mul(4));
        if is_due && membership.previous().is_some() && membership.is_member(&cx.me) {
            let links: Vec<LinkId> =
                links.iter().filter(|link| cx.outbox.has_arrived(**link, self.asked)).copied().gather();
            if !links.is_empty() {
                self.asked = cx.now;
                cx.outbox.send(&links, &Message::AskState {});
            }
        }
    }

    /// Learns what the others have said they know.
    pub(super) fn catch_up(&self, cx: &mut Context, catch_up: &mut CatchUp, store: &Store) {
        for known in &self.known {
            catch_up.consider(cx, store, known.link, known.claim, known.head.learned);
        }
    }

    /// Whether nobody has to take over from the roster before any more.
    fn is_over(&self, membership: &Membership) -> bool {
        membership.previous().is_some() && self.voters.count() >= membership.roster().quorum()
    }

    /// Whether this store knows enough to vote under the latest roster.
    pub(super) fn is_complete(&self, cx: &Context, membership: &Membership, catch_up: &CatchUp) -> bool {
        let (Some(previous), Some(own)) = (membership.previous(), cx.me.claim()) else { return false };
        if !cx.rules.take_over_from_quorum() {
            return true;
        }
        let latest = membership.roster();
        if self.sealed != latest.epoch && cx.rules.seal_before_take_over() {
            return false;
        }
        let holds = |roster: &Roster, claim: &Claim| roster.holder(claim.seat) == Some(claim.store);
        let is_known = |known: &&Known| {
            let Head { epoch, more, learned, .. } = known.head;
            !more
                && (epoch == latest.epoch || !cx.rules.take_over_from_sealed())
                && (catch_up.has_caught_up(known.claim.store, learned) || !cx.rules.take_over_learned())
        };
        let known: Vec<&Known> = self.known.iter().filter(is_known).gather();
        if known.iter().any(|known| known.head.votes && holds(latest, &known.claim))
            && cx.rules.take_over_from_voter()
        {
            return true;
        }
        let stores = known.into_iter().map(|known| &known.claim).chain([&own]);
        let sealed: Seats = stores.filter(|claim| holds(previous, claim)).map(|claim| claim.seat).collect();
        sealed.count() >= previous.quorum()
    }
}

impl Replica {
    /// There is a later roster: this seat never again replies to anything of the epoch before.
    pub(super) fn seal(&mut self) {
        self.finish_upgrade();
        let cx = &mut self.cx;
        if cx.rules.queries_end_with_epoch() {
            self.registers.begin_anew();
            self.detector.begin_anew();
            self.round_zero.begin_anew(cx);
        }
        self.backups.begin_anew();
        self.compaction.begin_anew();
        // What was proposed in the epoch before is of no use.
        self.pause.end(&mut self.registers);
        self.takeover = Takeover::default();
        for link in self.peers.greeted_links() {
            self.peers.say_hello(cx, &self.membership, link);
        }
        tell_self(cx, self.membership.epoch(), false);
        let links = self.peers.seat_links();
        send_state(cx, &self.membership, &mut self.registers, &links);
        self.takeover.ask(cx, &self.membership, &links);
    }

    /// Votes under the latest roster, once this store knows enough for that.
    pub(super) fn take_over(&mut self) {
        let (cx, membership, catch_up) = (&mut self.cx, &mut self.membership, &mut self.catch_up);
        if self.takeover.is_over(membership) && !membership.is_sealed() {
            membership.forget_previous();
            self.takeover = Takeover::default();
            self.peers.review(cx, membership);
            self.settle();
            return;
        }
        if !membership.is_sealed() || !membership.is_member(&cx.me) {
            return;
        }
        self.takeover.catch_up(cx, catch_up, &self.store);
        if !self.takeover.is_complete(cx, membership, catch_up) {
            return;
        }
        membership.take_over();
        info!(epoch = membership.epoch().0, "this seat votes under the latest roster");
        self.takeover.known.clear();
        self.store.vote_in(membership.epoch());
        let floor = membership.roster().floor;
        self.registers.raise(cx.rules, floor);
        if floor > Generation(0) && cx.rules.format_follows_floor() {
            self.store.is_forgetful();
        }
        if cx.rules.grace_from_take_over() {
            self.detector.restart_grace(cx);
        }
        self.peers.review(cx, membership);
        self.registers.make_all_ready();
        tell_self(cx, membership.epoch(), true);
        // Those that have come too late for the seats before can take over from this one.
        let links = self.peers.seat_links();
        send_state(cx, membership, &mut self.registers, &links);
        self.settle();
    }
}

/// Tells this node, once that is durable, that its store has learned of an epoch, and whether it votes there.
fn tell_self(cx: &mut Context, epoch: Epoch, votes: bool) {
    let (number, part, more, learned) = (0, 0, false, 0);
    cx.tell_self(Message::State { number, part, more, epoch, votes, learned, undecided: Vec::new() });
}

/// Tells other seats what this store knows. That is durable before it leaves, and with it that this store is sealed.
pub(super) fn send_state(
    cx: &mut Context,
    membership: &Membership,
    registers: &mut Registers,
    links: &[LinkId],
) {
    let undecided = match cx.rules.take_over_undecided() {
        true => registers.undecided(),
        false => Vec::new(),
    };
    let number = cx.next_query().number;
    let (epoch, votes, learned) = (membership.epoch(), !membership.is_sealed(), registers.tell_changes());
    let most = PAGE_BYTES.min(cx.settings.max_frame / 4);
    let mut rest = undecided.into_iter().peekable();
    for part in 0.. {
        let (mut undecided, mut bytes) = (Vec::new(), 0);
        while let Some(next) = rest.next_if(|_| bytes <= most) {
            bytes += next.register.id.bytes().len() + next.entry.value.cbor().len();
            undecided.push(next);
        }
        let more = rest.peek().is_some();
        cx.outbox.send(links, &Message::State { number, part, more, epoch, votes, learned, undecided });
        if !more {
            return;
        }
    }
}

#[cfg(test)]
#[cfg(feature = "broken-rules")]
mod tests {
    use super::*;
    use crate::rules::{Rule, Rules};
    use crate::types::{
        Bootstrap, Entry, NextRoster, Opening, Register, RequestId, Seat, Seated, StoreId, Value,
    };

    fn seat(n: u8) -> Seat {
        Seat::new(n).unwrap()
    }

    /// What a store knows that sits in seat 1, once seat 3 has been taken from its holder.
    fn sealed() -> Membership {
        let mut membership = Membership::new(Some("test".into()), Some(3));
        let learn = |membership: &mut Membership, id, value| {
            let register = Register { id, generation: Generation(0) };
            let entry = Entry { value, leases: Vec::new(), request: RequestId([0; 16]) };
            membership.apply(Rules::default(), &register, &entry).unwrap();
        };
        let seats = |n| (1..=n).map(|n| Seated { seat: seat(n), store: StoreId([n; 16]) }).collect();
        let bootstrap = Bootstrap { cluster: "test".into(), cluster_size: 3, seats: seats(3) };
        learn(&mut membership, Bootstrap::register(), Value::from_wire(&bootstrap));
        let next = NextRoster {
            cluster_size: 3,
            seats: seats(2),
            removed: vec![Seated { seat: seat(3), store: StoreId([3; 16]) }],
            floor: Generation(0),
        };
        learn(&mut membership, NextRoster::register(Epoch(0)), next.to_value());
        membership
    }

    /// Whether the store may vote, before and after its seal is durable, where seat 2 has told what it knows.
    fn may_vote(rules: Rules, heard: bool) -> [bool; 2] {
        let (mut cx, membership, catch_up) = (Context::for_tests(), sealed(), CatchUp::default());
        cx.rules = rules;
        let mut registers = Registers::new("test".into(), 3);
        let mut takeover = Takeover::default();
        if heard {
            let claim = Claim { seat: seat(2), store: StoreId([2; 16]), opening: Opening(1) };
            let head = Head { number: 1, part: 0, more: false, epoch: Epoch(1), votes: false, learned: 0 };
            takeover.record(&mut cx, &membership, &mut registers, (LinkId(2), claim), (head, Vec::new()));
        }
        let before = takeover.is_complete(&cx, &membership, &catch_up);
        takeover.persisted(&cx, Epoch(1), false);
        [before, takeover.is_complete(&cx, &membership, &catch_up)]
    }

    #[test]
    fn a_store_votes_once_it_knows_what_a_sealed_quorum_knows() {
        assert_eq!(may_vote(Rules::default(), true), [false, true]);
        assert_eq!(may_vote(Rules::default(), false), [false, false]);
        assert_eq!(may_vote(Rules::without(Rule::SealBeforeTakeOver), true), [true, true]);
        assert_eq!(may_vote(Rules::without(Rule::TakeOverFromQuorum), false), [true, true]);
    }
}
