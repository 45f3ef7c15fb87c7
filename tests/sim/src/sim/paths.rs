//! Rare paths, by the messages that show that a schedule has taken them. A simulation that never takes one would not
//! find what is wrong there.

use std::ops::BitOrAssign;

use paxoskv_core::paxos::AcceptorState;
use paxoskv_core::wire::{Message, Op, Outcome, Undecided};
use paxoskv_core::{Entry, Error, Generation, Lease};

use super::disk::is_session;

/// The boot number of the leases that stand for receipts.
const RECEIPT_BOOT: u64 = u64::MAX;

/// The rare paths, in words.
pub const PATHS: [&str; 39] = [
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
    "a store has taken over while another one joins",
    "the end of a lease is handed over undecided",
    "a message is about a generation below the floor",
    "a vote for a revision is handed over undecided",
    "a read meets a vote for the next revision",
    "a revision is decided that is not in force",
    "a key below the floor is swapped",
    "a TTL session expires",
    "a conditional erase is chosen",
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
    "an Accept is rejected in round 0",
    "a set wins a spare revision",
    "a seat asks for the receipt of a swap whose entry has ended",
];

fn is_combined(entry: &Entry) -> bool {
    entry.first_revision() < entry.revision()
}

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
                38
            }
            Message::Rejected { promised, .. } if promised.round.0 == 0 => 36,
            Message::Queued { .. } => 33,
            Message::Waiting { .. } => 34,
            Message::State { undecided, .. } if undecided.iter().any(|vote| is_combined(&vote.entry)) => 35,
            Message::State { undecided, .. } if undecided.iter().any(|vote| vote.entry.revision() > 0) => 19,
            Message::ReadReply { state: AcceptorState::Revising { .. }, .. } => 20,
            Message::DecidedRevision { in_force: false, .. } => 21,
            Message::DecidedRevision { register, .. } if register.generation < meanwhile().floor => 22,
            Message::PrepareRevision { register, base, .. } if base.is_tombstone() => {
                if is_session(&register.id) { 23 } else { 24 }
            }
            Message::State { votes: false, undecided, .. } if undecided.iter().any(is_end) => 17,
            Message::State { votes: true, .. } if meanwhile().store_joins => 16,
            Message::Stale { generation, .. } if *generation == meanwhile().floor => 18,
            Message::State { votes: false, undecided, .. } if !undecided.is_empty() => 0,
            Message::State { votes: true, .. } => 1,
            Message::Voted { flagged: true, .. } => 32,
            Message::Voted { revision, .. } => 30 + u32::from(*revision > 0),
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
            _ => return,
        };
        self.0 |= 1 << path;
    }

    /// A node has sent this in a turn in which it hedged.
    pub(super) fn record_hedge(&mut self, message: &Message) {
        let path = match message {
            Message::Prepare { .. } => 25,
            Message::PrepareRevision { .. } => 26,
            Message::Request { op: Op::Put { .. }, .. } => 27,
            Message::Request { op: Op::Swap { .. }, .. } => 28,
            Message::Request { op: Op::Get { .. }, .. } => 29,
            _ => return,
        };
        self.0 |= 1 << path;
    }

    pub(super) fn record_passenger(&mut self) {
        self.0 |= 1 << 37;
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
