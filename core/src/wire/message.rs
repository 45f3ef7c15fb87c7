//! Messages, by what they are about: links, Paxos, catching up, failure detection, requests.

use super::{Claim, Hello, Op, Outcome};
use crate::codec::{wire_enum, wire_struct};
use crate::paxos::{AcceptorState, QueryId};
use crate::types::{
    Ballot, Ended, Entry, Epoch, Generation, Incarnation, KeyId, Lease, Register, Seat, Value, page_of,
};

/// A register that is decided, in a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decision {
    /// The register.
    pub register: Register,
    /// How many bytes its value has.
    pub bytes: u32,
}

wire_struct!(Decision { register, bytes });

/// Which leases of a page have ended: see `docs/internals/protocol.md#ended-leases`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EndedLeases {
    /// The key of the page.
    pub page: KeyId,
    /// A byte string with a bit for each place on the page.
    pub places: Value,
}

wire_struct!(EndedLeases { page, places });

impl EndedLeases {
    /// Whether a lease is among them.
    pub fn has(&self, lease: &Lease) -> bool {
        let (page, place) = page_of(lease);
        page == self.page && Ended::has(&self.places, place)
    }

    /// How many they are.
    pub fn count(&self) -> usize {
        Ended::read(&self.places).unwrap_or_default().count()
    }
}

/// An entry that an acceptor has accepted, and that is not known there to be chosen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Undecided {
    /// Where it was accepted.
    pub register: Register,
    /// At which ballot.
    pub ballot: Ballot,
    /// What was accepted.
    pub entry: Entry,
}

wire_struct!(Undecided { register, ballot, entry });

/// How a seat counts whether sessions live.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Terms {
    /// The epoch in which the seat votes.
    pub epoch: Epoch,
    /// So many seats of that epoch have to acknowledge a heartbeat.
    pub quorum: u64,
    /// After so many milliseconds without that a session has to be taken for suspended.
    pub suspend_after: u64,
}

wire_struct!(Terms { epoch, quorum, suspend_after });

/// One message from one node to another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Message {
    /// The sender introduces itself.
    Hello {
        /// What the sender says of itself.
        hello: Hello,
    },
    /// The sender will not talk to the receiver.
    Refuse {
        /// Why, for people.
        reason: String,
    },
    /// The sender will not talk to the receiver, whose store was taken out of its seat: nobody has to take over from it any more. Since
    /// version 7; older nodes get a [`Refuse`](Self::Refuse).
    Removed {
        /// Why, for people.
        reason: String,
    },
    /// Whether the sender's seat can vote. A seat that cannot repeats this with every ping. Since version 8.
    Voting {
        /// False while it waits for a state transfer, or is frozen for a compaction.
        votes: bool,
    },
    /// The sender leaves.
    Goodbye {},
    /// Asks whether the receiver is there.
    Ping {
        /// Repeated in the answer.
        number: u64,
        /// The number of what the sender learned last.
        learned: u64,
    },
    /// Answers a ping.
    Pong {
        /// The ping's number.
        number: u64,
    },
    /// A part of a message that is too long for one frame.
    Part {
        /// Tells the sender's long messages apart.
        of: u64,
        /// How many bytes the message has.
        length: u64,
        /// How many of them come before these.
        at: u64,
        /// Some bytes of the message.
        bytes: Box<[u8]>,
    },
    /// Where a seat can be reached: the seat says so, and all others pass it on.
    Addresses {
        /// The seat, and the opening of its store in which it said so.
        claim: Claim,
        /// Counts what it has said of itself in that opening.
        revision: u64,
        /// All of its addresses.
        addresses: Vec<String>,
    },
    /// Phase 1a: asks for a promise.
    Prepare {
        /// Repeated in the reply.
        query: QueryId,
        /// The register that is proposed for.
        register: Register,
        /// The proposal number.
        ballot: Ballot,
        /// Leases of which the proposer wants to know whether they have ended.
        asked: Vec<Lease>,
    },
    /// Phase 1b: promises to accept no lower ballot.
    Promise {
        /// The query of the Prepare.
        query: QueryId,
        /// What the acceptor has accepted.
        state: AcceptorState,
        /// Which leases have ended at the acceptor, of those that were asked for and of those of what it has accepted.
        ended: Vec<Lease>,
    },
    /// Phase 2a: asks to accept an entry.
    Accept {
        /// Repeated in the reply.
        query: QueryId,
        /// The register that is proposed for.
        register: Register,
        /// The proposal number.
        ballot: Ballot,
        /// The proposal's value.
        entry: Entry,
    },
    /// Phase 2b: a vote.
    Accepted {
        /// The query of the Accept.
        query: QueryId,
        /// Whether a lease of the entry had ended at the acceptor by then.
        flagged: bool,
    },
    /// A higher ballot was promised to another proposer.
    Rejected {
        /// The query of the ballot that came too late.
        query: QueryId,
        /// The ballot that was promised.
        promised: Ballot,
    },
    /// The generation of a message is over.
    Stale {
        /// The register that the message named.
        register: Register,
        /// The generation that the sender is in.
        generation: Generation,
    },
    /// Asks an acceptor what it has accepted.
    Read {
        /// Repeated in the reply.
        query: QueryId,
        /// The epoch in which the sender votes: only seats of that reply.
        epoch: Epoch,
        /// The register that is read.
        register: Register,
        /// Leases of which the reader wants to know whether they have ended.
        asked: Vec<Lease>,
    },
    /// Answers a read.
    ReadReply {
        /// The query of the read.
        query: QueryId,
        /// What the acceptor has accepted.
        state: AcceptorState,
        /// Which leases have ended at the acceptor, of those that were asked for and of those of what it has accepted.
        ended: Vec<Lease>,
    },
    /// What a quorum has accepted at a ballot is chosen.
    Decided {
        /// The register that is decided.
        register: Register,
        /// The ballot.
        ballot: Ballot,
        /// Whether the entry was in force then.
        in_force: bool,
    },
    /// An entry was chosen.
    Chosen {
        /// The register that is decided.
        register: Register,
        /// The entry that was chosen.
        entry: Entry,
    },
    /// Asks a key's home seat to propose an entry.
    Forward {
        /// The register to propose for.
        register: Register,
        /// The entry to propose.
        entry: Entry,
    },
    /// The sender has got its seat, and has yet to copy what the others know: they are quicker to ask. It drops what was forwarded to it.
    /// Since version 7.
    Copying {},
    /// Asks what the receiver has learned.
    Pull {
        /// The last number that the sender has seen.
        after: u64,
    },
    /// The sender asks that no ballot of round 0 be accepted any more that it made before this opening of its store.
    Fence {
        /// Repeated in the reply. It names the opening.
        query: QueryId,
    },
    /// No such ballot is accepted any more, and nothing that was is still undecided here.
    Fenced {
        /// The query of the Fence.
        query: QueryId,
        /// The number of the sender's last change: what was decided of the receiver's keys is among its changes up to there.
        learned: u64,
    },
    /// Lists what the sender has learned.
    LearnedPage {
        /// The number in the pull.
        after: u64,
        /// The list goes up to this number.
        upto: u64,
        /// Whether there is more after it.
        more: bool,
        /// Registers that are decided.
        items: Vec<Decision>,
        /// Pages on which leases have ended.
        ended: Vec<EndedLeases>,
    },
    /// Asks what was chosen in some registers.
    Fetch {
        /// The registers.
        registers: Vec<Register>,
    },
    /// The sender takes over from the roster before, and asks for what the receiver's store knows.
    AskState {},
    /// Requests the next part of a [`State`](Self::State). Since version 8.
    AskStatePart {
        /// The number of that state.
        number: u64,
        /// The part that is wanted.
        part: u32,
    },
    /// What the sender's store knows: all that it has learned, and what it has accepted besides. It comes in parts: one
    /// for each request since version 8, and all at once for older receivers.
    State {
        /// Tells the sender's answers apart.
        number: u64,
        /// Which part this is, from 0 on.
        part: u32,
        /// Whether there are more parts.
        more: bool,
        /// The latest epoch that the sender knows of. It will not vote in an earlier one any more.
        epoch: Epoch,
        /// Whether it votes in that epoch already.
        votes: bool,
        /// The number of the sender's last change: what was decided is among its changes up to there.
        learned: u64,
        /// What the sender has accepted and not learned.
        undecided: Vec<Undecided>,
    },
    /// Asks the receiver to take a step of a pause: 1 to propose nothing, 2 to accept nothing, 3 to go on. 4 is the same as 1, if the
    /// receiver can be bound.
    Pause {
        /// Names the pause.
        query: QueryId,
        /// The step.
        step: u32,
    },
    /// The sender has taken a step of a pause, and nothing is undecided there.
    Paused {
        /// The query of the Pause.
        query: QueryId,
        /// The step.
        step: u32,
        /// The number of the sender's last change: what was decided is among its changes up to there.
        learned: u64,
    },
    /// Asks a receiver that accepts nothing to stay like that, but for the next roster, until this epoch is over. It replies once it
    /// knows what the sender has learned.
    Bind {
        /// The query of the Pause.
        query: QueryId,
        /// The number of the sender's last change.
        learned: u64,
    },
    /// The sender's sessions live: sent by a node that has any, to every seat that it is linked to.
    Heartbeat {
        /// Repeated in the acknowledgements.
        number: u64,
        /// Seats that the sender has no link to: the receiver relays the heartbeat to them.
        relay: Vec<Seat>,
    },
    /// A seat has heard a heartbeat.
    HeartbeatAck {
        /// The heartbeat's number.
        number: u64,
        /// The seat that heard it: the sender, or a seat that the sender relayed it to.
        seat: Seat,
        /// How that seat counts.
        terms: Terms,
    },
    /// A node to which the receiver has no link has sent a heartbeat to the sender.
    RelayedHeartbeat {
        /// The node that lives.
        incarnation: Incarnation,
        /// The heartbeat's number.
        number: u64,
    },
    /// Answers a relayed heartbeat.
    RelayedHeartbeatAck {
        /// The node that lives.
        incarnation: Incarnation,
        /// The heartbeat's number.
        number: u64,
        /// How the sender counts.
        terms: Terms,
    },
    /// A node has ended, for certain: it said goodbye, or was started anew.
    Left {
        /// The node that has ended.
        incarnation: Incarnation,
    },
    /// Asks whether the receiver suspects a node.
    SuspicionQuery {
        /// Repeated in the reply.
        query: QueryId,
        /// The node that the sender suspects.
        incarnation: Incarnation,
    },
    /// The sender suspects the node.
    SuspicionReply {
        /// The query that this answers.
        query: QueryId,
        /// For how many milliseconds the sender has not heard of it; the largest number if it has left for certain.
        lost_for: u64,
    },
    /// Asks for the time.
    ClockQuery {
        /// Repeated in the reply.
        query: QueryId,
    },
    /// Tells the time.
    ClockReply {
        /// The query that this answers.
        query: QueryId,
        /// By the sender's clock, in milliseconds since 1970.
        unix_ms: u64,
    },
    /// An observer's request, or the repetition of one.
    Request {
        /// Counted by the observer.
        number: u64,
        /// What to do.
        op: Op,
        /// How long the observer waits for the response, in milliseconds; for ever where this is left open.
        patience: Option<u64>,
    },
    /// An observer's request is not wanted any more.
    Cancel {
        /// The request's number.
        number: u64,
    },
    /// Answers an observer's request.
    Response {
        /// The request's number.
        number: u64,
        /// What came of it.
        outcome: Outcome,
    },
}

impl Message {
    /// The register that a message between seats is about, if it is about one.
    pub fn register(&self) -> Option<&Register> {
        match self {
            Self::Prepare { register, .. }
            | Self::Accept { register, .. }
            | Self::Stale { register, .. }
            | Self::Read { register, .. }
            | Self::Decided { register, .. }
            | Self::Chosen { register, .. }
            | Self::Forward { register, .. } => Some(register),
            _ => None,
        }
    }

    /// Whether only a seat of the sender's epoch may reply to it.
    pub fn is_query(&self) -> bool {
        matches!(
            self,
            Self::Prepare { .. }
                | Self::Accept { .. }
                | Self::Read { .. }
                | Self::Fence { .. }
                | Self::Pause { .. }
                | Self::Bind { .. }
                | Self::SuspicionQuery { .. }
                | Self::ClockQuery { .. }
        )
    }

    /// The query that an acceptor's reply belongs to, if it is one.
    pub fn replies_to(&self) -> Option<QueryId> {
        match self {
            Self::Promise { query, .. }
            | Self::Accepted { query, .. }
            | Self::Rejected { query, .. }
            | Self::ReadReply { query, .. } => Some(*query),
            _ => None,
        }
    }
}

wire_enum!(Message, "a message" {
    0 => Hello { hello },
    1 => Refuse { reason },
    2 => Goodbye {},
    3 => Ping { number, learned },
    4 => Pong { number },
    5 => Addresses { claim, revision, addresses },
    6 => Part { of, length, at, bytes },
    7 => Removed { reason },
    8 => Voting { votes },
    10 => Prepare { query, register, ballot, asked },
    11 => Promise { query, state, ended },
    12 => Accept { query, register, ballot, entry },
    13 => Accepted { query, flagged },
    14 => Rejected { query, promised },
    15 => Stale { register, generation },
    16 => Read { query, epoch, register, asked },
    17 => ReadReply { query, state, ended },
    18 => Chosen { register, entry },
    19 => Forward { register, entry },
    20 => Pull { after },
    21 => LearnedPage { after, upto, more, items, ended },
    22 => Fetch { registers },
    23 => Decided { register, ballot, in_force },
    24 => Fence { query },
    25 => Fenced { query, learned },
    26 => AskState {},
    27 => State { number, part, more, epoch, votes, learned, undecided },
    28 => Copying {},
    29 => AskStatePart { number, part },
    50 => Pause { query, step },
    51 => Paused { query, step, learned },
    52 => Bind { query, learned },
    40 => Heartbeat { number, relay },
    41 => HeartbeatAck { number, seat, terms },
    42 => RelayedHeartbeat { incarnation, number },
    43 => RelayedHeartbeatAck { incarnation, number, terms },
    44 => Left { incarnation },
    45 => SuspicionQuery { query, incarnation },
    46 => SuspicionReply { query, lost_for },
    47 => ClockQuery { query },
    48 => ClockReply { query, unix_ms },
    30 => Request { number, op, patience },
    31 => Cancel { number },
    32 => Response { number, outcome },
});
