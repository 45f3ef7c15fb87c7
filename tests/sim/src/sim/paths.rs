//! Rare paths, by the messages that show that a schedule has taken them. A simulation that never takes one would not
//! find what is wrong there.

use std::ops::BitOrAssign;

use paxoskv_core::paxos::AcceptorState;
use paxoskv_core::wire::{Message, Op, Outcome, PROTOCOL, Undecided};
use paxoskv_core::{Error, Generation, Lease};

use super::disk::is_session;
use crate::previous::is_combined;

/// The boot number of the leases that stand for receipts.
const RECEIPT_BOOT: u64 = u64::MAX;

/// The rare paths, in words.
pub const PATHS: [&str; 45] = [
    "a seat is sealed while a put is under way",
    "a store votes under a new roster",
    "a store that was taken out hears that nobody needs it",
    "a seat is asked before it has copied what it needs",
    "an entry is accepted whose lease has ended",
    "an entry is decided that is not in force",
    "a message is about a generation that is over",
    "a ballot is outbid",
    "an earlier opening of a store is fenced off",
    "a node is known to have left",
    "a heartbeat is relayed",
    "a put finds that its lease has ended",
    "a request is for a generation that is over",
    "a backup pauses the seats",
    "a seat is bound, so that names can be forgotten",
    "names are forgotten while a lock passes on",
    "a node is of the release before",
    "a store has taken over while another one joins",
    "the end of a lease is handed over undecided",
    "a message is about a generation below the floor",
    "a vote for a revision is handed over undecided",
    "a read meets a vote for the next revision",
    "a revision is decided that is not in force",
    "a key below the floor is swapped",
    "a TTL session expires",
    "a conditional erase is chosen",
    "a set or update reaches a seat during an upgrade",
    "a seat hedges a put",
    "a seat hedges a swap",
    "an observer hedges a put",
    "an observer hedges a swap",
    "an observer hedges a get",
    "a vote for a put is shared",
    "a vote for a swap is shared",
    "a flagged vote is shared",
    "a turn on a busy key is reserved",
    "a lock waiter is announced",
    "a combined swap is handed over undecided",
    "a vote is shared during an upgrade",
    "a turn is reserved during an upgrade",
    "a lock waiter is announced during an upgrade",
    "an Accept is rejected in round 0",
    "swaps are combined after an upgrade",
    "a set wins a spare revision",
    "a seat asks for the receipt of a swap whose entry has ended",
];

/// What goes on while a message is sent.
pub(super) struct Meanwhile {
    /// Nobody holds the lock, and a client waits for it.
    pub(super) lock_passes_on: bool,
    /// Another node has a store that has never voted.
    pub(super) store_joins: bool,
    /// The floor in the sender's store.
    pub(super) floor: Generation,
}

/// The paths that a run has taken.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Taken(u64);

impl Taken {
    /// A node has sent this.
    pub(super) fn record(&mut self, message: &Message, meanwhile: impl Fn() -> Meanwhile) {
        let is_end = |undecided: &Undecided| Lease::of_end(&undecided.register.id).is_some();
        let path = match message {
            Message::Read { asked, .. }
                if matches!(asked[..], [Lease::Session { boot: RECEIPT_BOOT, .. }]) =>
            {
                44
            }
            Message::Rejected { promised, .. } if promised.round.0 == 0 => 41,
            Message::Queued { .. } => 35,
            Message::Waiting { .. } => 36,
            Message::State { undecided, .. } if undecided.iter().any(|vote| is_combined(&vote.entry)) => 37,
            Message::State { undecided, .. } if undecided.iter().any(|vote| vote.entry.revision() > 0) => 20,
            Message::ReadReply { state: AcceptorState::Revising { .. }, .. } => 21,
            Message::DecidedRevision { in_force: false, .. } => 22,
            Message::DecidedRevision { register, .. } if register.generation < meanwhile().floor => 23,
            Message::PrepareRevision { register, base, .. } if base.is_tombstone() => {
                if is_session(&register.id) { 24 } else { 25 }
            }
            Message::State { votes: false, undecided, .. } if undecided.iter().any(is_end) => 18,
            Message::State { votes: true, .. } if meanwhile().store_joins => 17,
            Message::Stale { generation, .. } if *generation == meanwhile().floor => 19,
            Message::State { votes: false, undecided, .. } if !undecided.is_empty() => 0,
            Message::State { votes: true, .. } => 1,
            Message::Voted { flagged: true, .. } => 34,
            Message::Voted { revision, .. } => 32 + u32::from(*revision > 0),
            Message::Removed { .. } => 2,
            Message::Copying {} => 3,
            Message::Accepted { flagged: true, .. } => 4,
            Message::Decided { in_force: false, .. } => 5,
            Message::Stale { .. } => 6,
            Message::Rejected { .. } => 7,
            Message::Fenced { .. } => 8,
            Message::SuspicionReply { lost_for: u64::MAX, .. } => 9,
            Message::RelayedHeartbeatAck { .. } => 10,
            Message::Response { outcome: Outcome::Failed { error: Error::LeaseEnded }, .. } => 11,
            Message::Response { outcome: Outcome::Moved { .. }, .. } => 12,
            Message::Paused { step: 5, .. } if meanwhile().lock_passes_on => 15,
            Message::Paused { step: 5, .. } => 14,
            Message::Paused { .. } => 13,
            Message::Hello { hello } if hello.newest < PROTOCOL => 16,
            _ => return,
        };
        self.0 |= 1 << path;
    }

    /// A node has sent this in a turn in which it hedged.
    pub(super) fn record_hedge(&mut self, message: &Message) {
        let path = match message {
            Message::Prepare { .. } => 27,
            Message::PrepareRevision { .. } => 28,
            Message::Request { op: Op::Put { .. }, .. } => 29,
            Message::Request { op: Op::Swap { .. }, .. } => 30,
            Message::Request { op: Op::Get { .. }, .. } => 31,
            _ => return,
        };
        self.0 |= 1 << path;
    }

    /// A node has sent this during or after a rolling upgrade.
    pub(super) fn record_upgrade(&mut self, message: &Message, has_older_seat: bool) {
        let path = match message {
            Message::Voted { .. } if has_older_seat => 38,
            Message::Queued { .. } if has_older_seat => 39,
            Message::Waiting { .. } if has_older_seat => 40,
            Message::Accept { entry, .. } if is_combined(entry) => 42,
            Message::Request { op: Op::Update { .. } | Op::Set { .. }, .. } if has_older_seat => 26,
            _ => return,
        };
        self.0 |= 1 << path;
    }

    pub(super) fn record_passenger(&mut self) {
        self.0 |= 1 << 43;
    }

    /// Those that were not taken.
    pub fn missing(self) -> impl Iterator<Item = &'static str> {
        PATHS.into_iter().enumerate().filter(move |(path, _)| self.0 >> path & 1 == 0).map(|(_, what)| what)
    }
}

impl BitOrAssign for Taken {
    /// Adds those of another run.
    fn bitor_assign(&mut self, others: Self) {
        self.0 |= others.0;
    }
}
