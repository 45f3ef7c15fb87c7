//! Models the other two seats of the cluster as honest acceptors. The fuzzer drops, repeats and reorders their
//! messages.
//!
//! Together they are a quorum, so they can also choose a value without the node under test.

use std::collections::{BTreeMap, VecDeque};

use paxoskv_core::paxos::{AcceptorState, QueryId};
use paxoskv_core::transport::LinkId;
use paxoskv_core::wire::{Decision, Message, Terms};
use paxoskv_core::{
    Ballot, Bootstrap, ClusterId, Entry, Epoch, Generation, KeyId, Lease, Opening, Register, RequestId,
    Round, Seat, Value,
};

use crate::wire::hello;

/// The terms of session liveness that the peers report in their heartbeat acknowledgements.
const TERMS: Terms = Terms { epoch: Epoch(0), quorum: 2, suspend_after: 500 };

/// An honest acceptor's state for the newest generation of a key.
#[derive(Clone, Debug, Default)]
struct Acceptor {
    generation: Generation,
    promised: Option<Ballot>,
    held: Option<(Option<Ballot>, Entry)>,
    /// The vote for the revision after the learned one.
    next: Option<(Ballot, Entry)>,
}

impl Acceptor {
    fn learned(&self) -> Option<&Entry> {
        self.held.as_ref().filter(|(ballot, _)| ballot.is_none()).map(|(_, entry)| entry)
    }

    fn state(&self) -> AcceptorState {
        match self.held.clone() {
            None => AcceptorState::Empty {},
            Some((Some(ballot), entry)) => AcceptorState::Accepted { ballot, entry },
            Some((None, entry)) => match self.next.clone() {
                Some((ballot, next)) => {
                    AcceptorState::Revising { entry: Box::new(entry), ballot, next: Box::new(next) }
                }
                None => AcceptorState::Learned { entry },
            },
        }
    }

    fn enter(&mut self, generation: Generation) -> bool {
        if generation > self.generation {
            *self = Self { generation, ..Self::default() };
        }
        generation == self.generation
    }
}

/// Seat 2 or 3.
#[derive(Debug)]
pub struct Peer {
    seat: u8,
    boot: u64,
    /// Its link to the node.
    pub link: Option<LinkId>,
    /// Messages in flight from the node to this peer.
    pub inbox: VecDeque<Message>,
    /// Messages in flight from this peer to the node.
    pub outbox: VecDeque<Message>,
    cluster_id: Option<ClusterId>,
    rows: BTreeMap<KeyId, Acceptor>,
    log: Vec<Register>,
    /// The lowest opening whose round-0 ballots this peer still accepts.
    fence: Opening,
    queries: u64,
}

impl Peer {
    /// A peer with an empty store.
    #[must_use]
    pub fn new(seat: u8) -> Self {
        Self {
            seat,
            boot: 1,
            link: None,
            inbox: VecDeque::new(),
            outbox: VecDeque::new(),
            cluster_id: None,
            rows: BTreeMap::new(),
            log: Vec::new(),
            fence: Opening(0),
            queries: 0,
        }
    }

    /// Attaches a new link to the node, drops the messages in flight, and sends Hello.
    pub fn linked(&mut self, link: LinkId) {
        self.link = Some(link);
        self.inbox.clear();
        self.outbox.clear();
        self.greet();
    }

    /// Whether the peer has learned the cluster's ID.
    #[must_use]
    pub fn is_bootstrapped(&self) -> bool {
        self.cluster_id.is_some()
    }

    /// Restarts the peer with its store intact.
    pub fn restart(&mut self) {
        self.boot += 1;
    }

    fn greet(&mut self) {
        let hello = hello(self.seat, self.boot, self.cluster_id);
        self.outbox.push_back(Message::Hello { hello });
    }

    /// Handles the next message from the node.
    pub fn handle(&mut self, unix_ms: u64) {
        let Some(message) = self.inbox.pop_front() else { return };
        let answer = match message {
            Message::Hello { hello } => {
                if self.cluster_id.is_none() && hello.cluster_id.is_some() {
                    self.cluster_id = hello.cluster_id;
                    self.greet();
                }
                return;
            }
            Message::Ping { number, .. } => Message::Pong { number },
            Message::Prepare { query, register, ballot, asked } if self.votes_on(&register) => {
                self.prepare(query, register, ballot, &asked)
            }
            Message::PrepareRevision { query, register, ballot, base } if self.votes_on(&register) => {
                self.prepare_revision(query, register, ballot, &base)
            }
            Message::Accept { query, register, ballot, entry } if self.votes_on(&register) => {
                if ballot.round == Round(0) && ballot.opening < self.fence {
                    return;
                }
                self.accept(query, register, ballot, &entry)
            }
            Message::Fence { query } => {
                self.fence = self.fence.max(query.opening);
                if self.rows.values().any(|row| row.state().vote().is_some()) {
                    return;
                }
                Message::Fenced { query, learned: self.log.len() as u64 }
            }
            Message::Read { query, register, asked, .. } if self.votes_on(&register) => {
                let row = self.rows.entry(register.id.clone()).or_default();
                if row.enter(register.generation) {
                    let state = row.state();
                    let ended = self.ended(&state, &asked);
                    Message::ReadReply { query, state, ended }
                } else {
                    Message::Stale { generation: row.generation, register }
                }
            }
            Message::Chosen { register, entry } => return self.learn(&register, &entry),
            Message::Decided { register, ballot, .. } => return self.decided(register, 0, ballot),
            Message::DecidedRevision { register, revision, ballot, .. } => {
                return self.decided(register, revision, ballot);
            }
            Message::Pull { after } => self.learned(after),
            Message::Fetch { registers } => {
                let wanted = self.log.iter().filter(|register| registers.contains(register));
                let chosen = wanted.filter_map(|register| {
                    let row = self.rows.get(&register.id).filter(|row| row.generation == register.generation);
                    let entry = row?.held.as_ref()?.1.clone();
                    Some(Message::Chosen { register: register.clone(), entry })
                });
                let chosen: Vec<_> = chosen.collect();
                return self.outbox.extend(chosen);
            }
            Message::Heartbeat { number, .. } => {
                let Some(seat) = Seat::new(self.seat) else { return };
                Message::HeartbeatAck { number, seat, terms: TERMS }
            }
            Message::RelayedHeartbeat { incarnation, number } => {
                Message::RelayedHeartbeatAck { incarnation, number, terms: TERMS }
            }
            Message::SuspicionQuery { query, .. } => Message::SuspicionReply { query, lost_for: 2_000 },
            Message::ClockQuery { query } => Message::ClockReply { query, unix_ms },
            _ => return,
        };
        self.outbox.push_back(answer);
    }

    fn decided(&mut self, register: Register, revision: u64, ballot: Ballot) {
        let state = self
            .rows
            .get(&register.id)
            .filter(|row| row.generation == register.generation)
            .map(Acceptor::state);
        match state.as_ref().and_then(AcceptorState::vote) {
            Some((at, entry)) if (at, entry.revision()) == (ballot, revision) => self.learn(&register, entry),
            _ => self.outbox.push_back(Message::Fetch { registers: vec![register] }),
        }
    }

    /// Until it has learned the cluster's ID, a seat votes only on the bootstrap.
    fn votes_on(&self, register: &Register) -> bool {
        self.cluster_id.is_some() || register.id.bucket() == "$founding"
    }

    fn ended(&self, held: &AcceptorState, asked: &[Lease]) -> Vec<Lease> {
        let own = held.entry().map(|entry| entry.leases.as_slice()).unwrap_or_default();
        let is_over = |lease: &&Lease| self.rows.get(&lease.end()).is_some_and(|row| row.held.is_some());
        let mut ended: Vec<Lease> = own.iter().chain(asked).filter(is_over).cloned().collect();
        ended.dedup();
        ended
    }

    fn prepare(&mut self, query: QueryId, register: Register, ballot: Ballot, asked: &[Lease]) -> Message {
        let row = self.rows.entry(register.id.clone()).or_default();
        if !row.enter(register.generation) {
            return Message::Stale { generation: row.generation, register };
        }
        let learned = matches!(row.held, Some((None, _)));
        match row.promised {
            Some(promised) if promised > ballot && !learned => Message::Rejected { query, promised },
            _ => {
                row.promised = row.promised.max(Some(ballot));
                let state = row.state();
                let ended = self.ended(&state, asked);
                Message::Promise { query, state, ended }
            }
        }
    }

    fn prepare_revision(
        &mut self,
        query: QueryId,
        register: Register,
        ballot: Ballot,
        base: &Entry,
    ) -> Message {
        self.learn(&register, base);
        match self.prepare(query, register.clone(), ballot, &[]) {
            Message::Promise { .. } => {}
            stale => return stale,
        }
        let row = self.rows.entry(register.id.clone()).or_default();
        if let Some(entry) = row.learned().filter(|entry| entry.revision() > base.revision()).cloned() {
            return Message::Chosen { register, entry };
        }
        if let Some(promised) = row.promised.filter(|promised| *promised > ballot) {
            return Message::Rejected { query, promised };
        }
        let state = row
            .next
            .clone()
            .map_or(AcceptorState::Empty {}, |(ballot, entry)| AcceptorState::Accepted { ballot, entry });
        Message::Promise { query, state, ended: Vec::new() }
    }

    fn accept(&mut self, query: QueryId, register: Register, ballot: Ballot, entry: &Entry) -> Message {
        let row = self.rows.entry(register.id.clone()).or_default();
        if !row.enter(register.generation) {
            return Message::Stale { generation: row.generation, register };
        }
        if let Some(entry) = row.learned().filter(|known| known.revision() >= entry.revision()).cloned() {
            return Message::Chosen { register, entry };
        }
        if row.learned().map(Entry::revision) != entry.revision().checked_sub(1) {
            return Message::Fetch { registers: vec![register] };
        }
        match row.promised {
            Some(promised) if promised > ballot => Message::Rejected { query, promised },
            _ => {
                row.promised = Some(ballot);
                match entry.revision() {
                    0 => row.held = Some((Some(ballot), entry.clone())),
                    _ => row.next = Some((ballot, entry.clone())),
                }
                let state = row.state();
                Message::Accepted { query, flagged: !self.ended(&state, &[]).is_empty() }
            }
        }
    }

    /// Records that an entry was chosen.
    pub fn learn(&mut self, register: &Register, entry: &Entry) {
        let row = self.rows.entry(register.id.clone()).or_default();
        if row.enter(register.generation)
            && row.learned().is_none_or(|known| known.revision() < entry.revision())
        {
            (row.promised, row.next) = (None, None);
            row.held = Some((None, entry.clone()));
            self.log.push(register.clone());
        }
        if register.id.bucket() == "$founding" && self.cluster_id.is_none() {
            self.cluster_id = Bootstrap::from_value(&entry.value).map(|bootstrap| bootstrap.id());
            self.greet();
        }
    }

    fn learned(&self, after: u64) -> Message {
        let upto = self.log.len() as u64;
        let new = self.log.iter().skip(usize::try_from(after).unwrap_or(usize::MAX));
        let (items, revisions): (_, Vec<u64>) = new
            .filter_map(|register| {
                let (_, entry) = self.rows.get(&register.id)?.held.as_ref()?;
                let bytes = entry.value.cbor().len() as u32;
                Some((Decision { register: register.clone(), bytes }, entry.revision()))
            })
            .collect();
        let (upto, more, ended) = (upto.max(after), false, Vec::new());
        Message::RevisedPage { after, upto, more, items, ended, revisions }
    }

    /// Sends a ping with the number of decisions that the peer has learned.
    pub fn ping(&mut self) {
        self.outbox.push_back(Message::Ping { number: 0, learned: self.log.len() as u64 });
    }

    /// Notifies the node that an entry was chosen.
    pub fn notify(&mut self, register: &Register, entry: &Entry) {
        self.outbox.push_back(Message::Chosen { register: register.clone(), entry: entry.clone() });
    }
}

/// How far the peers take a proposal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Far {
    /// The node receives only the Prepare.
    Prepare,
    /// Only the proposer accepts, and it sends the node an Accept.
    Accept,
    /// Both peers accept, so the entry is chosen. The node receives an Accept.
    Choose,
    /// Both peers accept, and the node receives a Chosen instead of an Accept.
    Notify,
}

impl Far {
    /// Every variant.
    pub const ALL: [Self; 4] = [Self::Prepare, Self::Accept, Self::Choose, Self::Notify];
}

/// Has the peer `first` propose a value at its own ballot, with the other peer's promise. The node's replies are
/// ignored. Returns the chosen entry, if both peers accepted it.
pub fn propose(
    peers: &mut [Peer; 2],
    first: usize,
    id: KeyId,
    value: Value,
    leases: Vec<Lease>,
    far: Far,
) -> Option<(Register, Entry)> {
    let proposal = Proposal::new(peers, first, id)?;
    // A learned entry, or else the vote with the highest ballot, overrides the new value.
    let held = proposal.rows.iter().filter_map(|row| row.held.clone());
    let held = held.max_by_key(|(ballot, _)| (ballot.is_none(), *ballot));
    let entry = held.map_or(Entry { value, leases, request: proposal.request() }, |(_, entry)| entry);
    proposal.run(peers, None, entry, far)
}

/// Like [`propose`], for the revision after the newest that the two have learned. No value means a tombstone.
pub fn revise(
    peers: &mut [Peer; 2],
    first: usize,
    id: KeyId,
    value: Option<Value>,
    far: Far,
) -> Option<(Register, Entry)> {
    let proposal = Proposal::new(peers, first, id)?;
    let base = proposal.rows.iter().filter_map(Acceptor::learned).max_by_key(|entry| entry.revision());
    let base = base.filter(|base| base.is_mutable())?.clone();
    let votes = proposal.rows.iter().filter_map(|row| row.next.clone());
    let vote = votes.filter(|(_, next)| next.revision() > base.revision()).max_by_key(|(ballot, _)| *ballot);
    let entry = vote.map_or(base.successor(proposal.request(), value), |(_, next)| next);
    proposal.run(peers, Some(base), entry, far)
}

/// A ballot of one peer that is above the promises of both.
struct Proposal {
    first: usize,
    register: Register,
    ballot: Ballot,
    /// The peers' acceptor states for the register.
    rows: Vec<Acceptor>,
}

impl Proposal {
    fn new(peers: &[Peer; 2], first: usize, id: KeyId) -> Option<Self> {
        let mut rows: Vec<Acceptor> = peers.iter().filter_map(|peer| peer.rows.get(&id).cloned()).collect();
        let generation = rows.iter().map(|row| row.generation).max().unwrap_or_default();
        let round = rows.iter().filter_map(|row| row.promised).map(|ballot| ballot.round).max();
        let round = round.unwrap_or(Round(0)).next();
        // Rounds saturate, and none may be used twice.
        if round.0 > 1 << 62 || !peers.iter().all(Peer::is_bootstrapped) {
            return None;
        }
        rows.retain(|row| row.generation == generation);
        let ballot =
            Ballot { epoch: Epoch(0), round, seat: Seat::new(peers[first].seat)?, opening: Opening(1) };
        Some(Self { first, register: Register { id, generation }, ballot, rows })
    }

    fn request(&self) -> RequestId {
        RequestId([self.ballot.seat.get() + 0x10 * (self.ballot.round.0 % 15) as u8; 16])
    }

    fn run(
        self,
        peers: &mut [Peer; 2],
        base: Option<Entry>,
        entry: Entry,
        far: Far,
    ) -> Option<(Register, Entry)> {
        let Self { first, register, ballot, .. } = self;
        peers[first].queries += 1;
        let query = QueryId { opening: Opening(peers[first].boot), number: peers[first].queries };
        for peer in peers.iter_mut() {
            match &base {
                Some(base) => peer.prepare_revision(query, register.clone(), ballot, base),
                None => peer.prepare(query, register.clone(), ballot, &[]),
            };
        }
        let message = match (far, base, register.clone()) {
            (Far::Prepare, Some(base), register) => {
                Message::PrepareRevision { query, register, ballot, base }
            }
            (Far::Prepare, None, register) => Message::Prepare { query, register, ballot, asked: Vec::new() },
            (_, _, register) => Message::Accept { query, register, ballot, entry: entry.clone() },
        };
        if far != Far::Notify {
            peers[first].outbox.push_back(message);
        }
        if far == Far::Prepare {
            return None;
        }
        let voters = if far == Far::Accept { 1 } else { 2 };
        for n in 0..voters {
            let peer = &mut peers[(first + n) % 2];
            let answer = peer.accept(query, register.clone(), ballot, &entry);
            peer.outbox.push_back(answer);
        }
        if far == Far::Notify {
            peers[first].learn(&register, &entry);
            peers[first].notify(&register, &entry);
        }
        (voters == 2).then_some((register, entry))
    }
}
