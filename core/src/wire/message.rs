//! The protocol's messages: link management, Paxos, catch-up, failure detection and client requests.

use super::{
    Arrival, Claim, Decision, DigestPage, EndedLeases, Hello, Op, Outcome, Quota, Reported, Terms, TtlTimer,
    Undecided,
};
use crate::paxos::{AcceptorState, QueryId};
use crate::types::{Ballot, Entry, Epoch, Generation, Incarnation, KeyId, Lease, Register, Seat, SessionId};

/// One message from one node to another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Message {
    /// Opens a link.
    Hello {
        /// The sender's identity and protocol versions.
        hello: Hello,
    },
    /// Refuses the link.
    Refuse {
        /// A human-readable reason.
        reason: String,
    },
    /// Refuses the link because the receiver's store was removed from its seat and is no longer needed for a state
    /// transfer.
    Removed {
        /// A human-readable reason.
        reason: String,
    },
    /// Announces whether the sender's seat can vote. A seat that cannot repeats this with every ping.
    Voting {
        /// False while it waits for a state transfer or a stalled disk, or is frozen for a compaction.
        votes: bool,
    },
    /// The sender is leaving.
    Goodbye {},
    /// Checks that the receiver is reachable.
    Ping {
        /// Echoed in the [`Pong`](Self::Pong).
        number: u64,
        /// The sender's latest change number.
        learned: u64,
    },
    /// Answers a ping.
    Pong {
        /// The ping's number.
        number: u64,
    },
    /// A fragment of a message that is too long for one frame.
    Part {
        /// Identifies the fragmented message among those of the sender.
        of: u64,
        /// The length of the whole message, in bytes.
        length: u64,
        /// The offset of this fragment, in bytes.
        at: u64,
        /// The fragment.
        bytes: Box<[u8]>,
    },
    /// A seat's addresses. The seat announces them, and other nodes relay them.
    Addresses {
        /// The seat, and the opening of its store that made the announcement.
        claim: Claim,
        /// Orders the announcements of one opening.
        revision: u64,
        /// All of its addresses.
        addresses: Vec<String>,
    },
    /// Phase 1a: requests a promise.
    Prepare {
        /// Echoed in the reply.
        query: QueryId,
        /// The register of the proposal.
        register: Register,
        /// The proposal number.
        ballot: Ballot,
        /// Leases that the acceptor should report if they have ended.
        asked: Vec<Lease>,
    },
    /// Phase 1b: promises to accept no lower ballot.
    Promise {
        /// The query of the Prepare.
        query: QueryId,
        /// What the acceptor has accepted.
        state: AcceptorState,
        /// The leases that have ended at the acceptor, among those requested and those of its accepted entry.
        ended: Vec<Lease>,
    },
    /// Phase 2a: requests a vote for an entry.
    Accept {
        /// Echoed in the reply.
        query: QueryId,
        /// The register of the proposal.
        register: Register,
        /// The proposal number.
        ballot: Ballot,
        /// The proposed entry.
        entry: Entry,
    },
    /// Phase 2b: a vote.
    Accepted {
        /// The query of the Accept.
        query: QueryId,
        /// Whether a lease of the entry had ended at the acceptor when it voted.
        flagged: bool,
    },
    /// Follows an Accept, and asks the receiver to send its vote to another seat as well.
    ShareVote {
        /// The register of the proposal.
        register: Register,
        /// A distant seat that has forwarded an entry.
        to: Seat,
    },
    /// A vote, for the seat that a [`ShareVote`](Self::ShareVote) has named.
    Voted {
        /// The key and its generation.
        register: Register,
        /// The revision of the accepted entry.
        revision: u64,
        /// The accepted ballot.
        ballot: Ballot,
        /// Whether a lease of the entry had ended at the acceptor.
        flagged: bool,
    },
    /// Rejects a ballot because the acceptor has promised a higher one.
    Rejected {
        /// The query of the rejected ballot.
        query: QueryId,
        /// The ballot that was promised.
        promised: Ballot,
    },
    /// Rejects a message that named an outdated generation.
    Stale {
        /// The register that the message named.
        register: Register,
        /// The key's generation at the sender.
        generation: Generation,
    },
    /// Requests an acceptor's state.
    Read {
        /// Echoed in the reply.
        query: QueryId,
        /// The epoch in which the sender votes. Only seats of that epoch reply.
        epoch: Epoch,
        /// The register to read.
        register: Register,
        /// Leases that the acceptor should report if they have ended.
        asked: Vec<Lease>,
    },
    /// Answers a read.
    ReadReply {
        /// The query of the read.
        query: QueryId,
        /// What the acceptor has accepted.
        state: AcceptorState,
        /// The leases that have ended at the acceptor, among those requested and those of its accepted entry.
        ended: Vec<Lease>,
    },
    /// Announces that the entry proposed at a ballot is chosen, without repeating the entry.
    Decided {
        /// The decided register.
        register: Register,
        /// The ballot that a quorum accepted.
        ballot: Ballot,
        /// Whether the entry was in force when it was chosen.
        in_force: bool,
    },
    /// Announces a chosen entry.
    Chosen {
        /// The decided register.
        register: Register,
        /// The chosen entry.
        entry: Entry,
    },
    /// Asks a key's home seat to propose an entry.
    Forward {
        /// The register to propose for.
        register: Register,
        /// The entry to propose.
        entry: Entry,
    },
    /// Asks seats to leave a vacant key to the sender, unless they have an older request.
    Waiting {
        /// The key.
        id: KeyId,
        /// The sender's oldest request for it, or `None` if none waits any more.
        oldest: Option<Arrival>,
    },
    /// A [`Waiting`](Self::Waiting) from a seat that has no link to the receiver.
    RelayedWaiting {
        /// The seat that has sent it.
        seat: Seat,
        /// The key.
        id: KeyId,
        /// That seat's oldest request for it, or `None` if none waits any more.
        oldest: Option<Arrival>,
    },
    /// The sender has a seat but is still catching up, so other seats answer sooner. It drops proposals that were
    /// forwarded to it.
    Copying {},
    /// Requests a [`RevisedPage`](Self::RevisedPage), to catch up with the receiver.
    Pull {
        /// The receiver's last change number that the sender has seen.
        after: u64,
    },
    /// Asks the receiver to stop accepting round-0 ballots from earlier openings of the sender's store.
    Fence {
        /// Echoed in the reply. It names the current opening.
        query: QueryId,
    },
    /// Confirms a [`Fence`](Self::Fence): the sender accepts no more such ballots, and those it did accept are decided.
    Fenced {
        /// The query of the Fence.
        query: QueryId,
        /// The sender's latest change number. Its changes up to here include the decisions for the receiver's keys.
        learned: u64,
    },
    /// Requests the chosen entries of some registers.
    Fetch {
        /// The registers.
        registers: Vec<Register>,
    },
    /// Requests the digests of entries that the sender has already pulled.
    Compare {
        /// Echoed in the reply.
        pass: u64,
        /// The receiver's last change number that the sender has compared.
        after: u64,
        /// The last change number to include.
        upto: u64,
    },
    /// Answers a [`Compare`](Self::Compare).
    Digests {
        /// The first digests of the requested range.
        page: DigestPage,
    },
    /// Requests the receiver's [`State`](Self::State), for a state transfer from the previous roster.
    AskState {},
    /// Requests the next part of a [`State`](Self::State).
    AskStatePart {
        /// The `number` of that state.
        number: u64,
        /// The index of the requested part.
        part: u32,
    },
    /// One part of a state transfer: how far the sender has learned, and its undecided entries. Each further part is
    /// requested separately.
    State {
        /// Identifies the state among those that the sender has sent.
        number: u64,
        /// The index of this part, from 0.
        part: u32,
        /// Whether more parts follow.
        more: bool,
        /// The latest epoch that the sender knows. It no longer votes in earlier ones.
        epoch: Epoch,
        /// Whether the sender already votes in that epoch.
        votes: bool,
        /// The sender's latest change number. Its changes up to here include every decision that it has learned.
        learned: u64,
        /// Entries that the sender has accepted but not learned.
        undecided: Vec<Undecided>,
    },
    /// Requests one step of a pause, for a backup or a compaction.
    Pause {
        /// Identifies the pause.
        query: QueryId,
        /// 1 to stop proposing, 2 to stop accepting, 3 to resume. 4 is like 1, but only seats that support
        /// [`Bind`](Self::Bind) acknowledge it. 6 extends the pause.
        step: u32,
    },
    /// Acknowledges a step of a pause. Except for step 3, the sender has no undecided entries.
    Paused {
        /// The query of the Pause.
        query: QueryId,
        /// The step, or 5 to acknowledge a [`Bind`](Self::Bind).
        step: u32,
        /// The sender's latest change number. Its changes up to here include every decision that it has learned.
        /// It is 0 for step 3.
        learned: u64,
    },
    /// Freezes a paused seat for compaction: for the rest of the epoch it accepts only renewals and the next roster.
    /// The receiver replies once it has caught up with the sender.
    Bind {
        /// The query of the Pause.
        query: QueryId,
        /// The sender's latest change number.
        learned: u64,
    },
    /// Keeps the sender's sessions alive. A node that has sessions sends it to every seat that it is linked to.
    Heartbeat {
        /// Echoed in the acknowledgements.
        number: u64,
        /// Seats that the sender has no link to: the receiver relays the heartbeat to them.
        relay: Vec<Seat>,
    },
    /// Acknowledges a heartbeat.
    HeartbeatAck {
        /// The heartbeat's number.
        number: u64,
        /// The seat that received it: the sender, or a seat that the sender relayed it to.
        seat: Seat,
        /// That seat's conditions for sessions.
        terms: Terms,
    },
    /// Relays the heartbeat of a node that has no link to the receiver.
    RelayedHeartbeat {
        /// The node that sent the heartbeat.
        incarnation: Incarnation,
        /// The heartbeat's number.
        number: u64,
    },
    /// Acknowledges a relayed heartbeat.
    RelayedHeartbeatAck {
        /// The node that sent the heartbeat.
        incarnation: Incarnation,
        /// The heartbeat's number.
        number: u64,
        /// The sender's conditions for sessions.
        terms: Terms,
    },
    /// Announces that an incarnation has definitely ended: it sent Goodbye, or its node has restarted.
    Left {
        /// The incarnation that has ended.
        incarnation: Incarnation,
    },
    /// Asks whether the receiver suspects a node.
    SuspicionQuery {
        /// Echoed in the reply.
        query: QueryId,
        /// The node that the sender suspects.
        incarnation: Incarnation,
    },
    /// Confirms that the sender also suspects the node.
    SuspicionReply {
        /// The query that this answers.
        query: QueryId,
        /// Milliseconds since the sender last had contact with the node, or `u64::MAX` if it has definitely left.
        lost_for: u64,
    },
    /// Requests the receiver's wall-clock time.
    ClockQuery {
        /// Echoed in the reply.
        query: QueryId,
    },
    /// Answers a [`ClockQuery`](Self::ClockQuery).
    ClockReply {
        /// The query that this answers.
        query: QueryId,
        /// The sender's time, in milliseconds since the Unix epoch.
        unix_ms: u64,
    },
    /// A new or retried operation for the receiver to execute, typically from an observer.
    Request {
        /// Identifies the request among those of the sender.
        number: u64,
        /// The operation.
        op: Op,
        /// How long the sender waits for the response, in milliseconds. `None` means no timeout.
        patience: Option<u64>,
    },
    /// Cancels a [`Request`](Self::Request).
    Cancel {
        /// The request's number.
        number: u64,
    },
    /// Tells an observer that its request waits in a key's queue, so that it stays at this seat.
    Held {
        /// The request's number.
        number: u64,
    },
    /// Answers a [`Request`](Self::Request).
    Response {
        /// The request's number.
        number: u64,
        /// The result.
        outcome: Outcome,
    },
    /// Requests a page of a seat's timers of TTL sessions.
    AskTimers {
        /// Only sessions after this one.
        after: Option<SessionId>,
    },
    /// The reply to `AskTimers`.
    Timers {
        /// The reading of the sender's TTL clock, in milliseconds.
        clock: u64,
        /// In the order of their sessions. The last page is empty.
        timers: Vec<TtlTimer>,
    },
    /// Precedes the reply to a `Pull` in a room, so that a recovery can report the age of its data.
    CopyAge {
        /// The milliseconds since the sender's store was last known to be current.
        age: u64,
    },
    /// Announces quotas, which limit all writes.
    Quotas {
        /// The highest quota of each store that the sender knows. Its own current one follows, if that is lower.
        quotas: Vec<Quota>,
        /// The size of the sender's store, in bytes.
        size: u64,
    },
    /// Follows [`Quotas`](Self::Quotas), so that any seat can name the cause of a limit.
    Limits {
        /// The sender's own limits.
        limits: Box<super::Limits>,
    },
    /// Follows [`Quotas`](Self::Quotas), so that any seat can report the links of all.
    Paths {
        /// The seats to which the sender has a direct link.
        direct: Vec<Seat>,
        /// The seats to which its link is relayed.
        relayed: Vec<Seat>,
    },
    /// Phase 1a for the revision after `base`, which the receiver learns first.
    PrepareRevision {
        /// Echoed in the reply.
        query: QueryId,
        /// The key and its generation.
        register: Register,
        /// The proposal number.
        ballot: Ballot,
        /// A chosen entry. For a tombstone, a promise only confirms that it is durable.
        base: Entry,
    },
    /// Like [`Decided`](Self::Decided), for a revision above 0.
    DecidedRevision {
        /// The key and its generation.
        register: Register,
        /// The decided revision.
        revision: u64,
        /// The ballot that a quorum accepted.
        ballot: Ballot,
        /// Whether the entry was in force when it was chosen.
        in_force: bool,
    },
    /// One page of the sender's changes, in reply to a [`Pull`](Self::Pull).
    RevisedPage {
        /// The `after` of the Pull.
        after: u64,
        /// The last change number that this page covers.
        upto: u64,
        /// Whether more pages follow.
        more: bool,
        /// Decided registers.
        items: Vec<Decision>,
        /// Changed pages of the bitmap of ended leases and receipts.
        ended: Vec<EndedLeases>,
        /// The learned revision of each item, or `u64::MAX` if its generation is over.
        revisions: Vec<u64>,
    },
    /// A client waits for its turn to swap a key.
    Queued {
        /// The key.
        id: KeyId,
        /// The client's place.
        reservation: super::reservation::Reservation,
    },
    /// A request of the sender is late, so the receiver should look for slow seats.
    Probe {},
    /// The sender's seat cannot reach a quorum, so requests should avoid it.
    Isolated {},
    /// Acknowledges a [`Part`](Self::Part), to show that a long message is making progress.
    Receiving {},
    /// Asks for a seat's last change, once the votes that it holds now are decided.
    Sync {
        /// The query.
        query: QueryId,
    },
    /// The reply to a [`Sync`](Self::Sync).
    Synced {
        /// The query.
        query: QueryId,
        /// The epoch in which the sender voted when the query arrived.
        epoch: Epoch,
        /// The number of its last change.
        learned: u64,
    },
    /// Requests a seat's recent changes and undecided votes.
    AskReport {
        /// The query.
        query: QueryId,
        /// The number of the receiver's last change that the sender has pulled.
        after: u64,
    },
    /// The reply to an [`AskReport`](Self::AskReport).
    Report {
        /// The query.
        query: QueryId,
        /// The epoch in which the sender voted when the query arrived.
        epoch: Epoch,
        /// All later decisions, and all votes that may be chosen.
        items: Vec<Reported>,
        /// The changed pages of ended leases.
        ended: Vec<EndedLeases>,
    },
    /// Requests the first keys whose accepted or learned entries name a session.
    Scan {
        /// The query.
        query: QueryId,
        /// The session.
        session: SessionId,
        /// Only keys after this one.
        after: Option<KeyId>,
    },
    /// The reply to a [`Scan`](Self::Scan).
    Scanned {
        /// The query.
        query: QueryId,
        /// The epoch in which the sender votes.
        epoch: Epoch,
        /// The first 16 keys in listing order, or all if there are fewer.
        keys: Vec<KeyId>,
    },
    /// Identifies the sender's process and those of its peers, so that seats notice a copied store.
    Runs {
        /// The nonce of the sender's own run.
        nonce: u64,
        /// The seats that it is linked to, or only a run because of which another has to stop.
        linked: Vec<super::Run>,
    },
    /// Asks an earlier run of a store whether it can still write to it.
    Challenge {
        /// The run that waits to replace it.
        successor: super::Run,
    },
    /// Announces a copied store, or confirms that announcement.
    Copied {
        /// The processes that run on the copies.
        conflict: super::Conflict,
    },
}
