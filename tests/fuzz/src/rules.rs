//! Safety invariants on one node's writes and messages, which hold whatever its peers send.
//!
//! * An acceptor's generation never decreases, nor does its promise within one revision. A vote is replaced only at a
//!   higher ballot, and a learned entry only by a later revision of the same entry.
//! * An acceptor sends no reply until the state behind it is durable. `tests/sim/src/sim/oracle` checks the same in
//!   whole clusters.
//! * A node proposes at most one entry for each of its ballots in each revision.
//!
//! If the other seats are honest, the node also never reports two chosen entries for one revision of a register.

use std::collections::BTreeMap;

use paxoskv_core::paxos::{Acceptor, AcceptorState, QueryId};
use paxoskv_core::replica::stored_acceptor;
use paxoskv_core::storage::{Batch, Record};
use paxoskv_core::transport::LinkId;
use paxoskv_core::wire::Message;
use paxoskv_core::{Ballot, Entry, Generation, KeyId, Opening, Register, RequestId, Seat};

/// The subject of a query: a register, and for both Paxos phases also a revision and a ballot.
type Question = (Register, Option<(u64, Ballot)>);

/// A seat's disk, and the history of its messages that the invariants need.
#[derive(Debug, Default)]
pub struct Watched {
    /// The store's current opening, which increases at each start.
    pub opening: Opening,
    records: BTreeMap<Vec<u8>, Vec<u8>>,
    rows: BTreeMap<KeyId, Acceptor>,
    proposed: BTreeMap<(Register, u64, Ballot), RequestId>,
    chosen: BTreeMap<(Register, u64), RequestId>,
    /// The subject of each query that the node received, by link and query ID. `None` if the ID was reused.
    asked: BTreeMap<(LinkId, QueryId), Option<Question>>,
    /// Whether the other seats are honest, so that agreement can be checked.
    pub truthful: bool,
}

impl Watched {
    /// A disk that has these records.
    #[must_use]
    pub fn holding(records: impl IntoIterator<Item = Record>) -> Self {
        let mut watched = Self::default();
        for record in records {
            if let Some((id, row)) = stored_acceptor(&record) {
                watched.rows.insert(id, row);
            }
            watched.records.insert(record.key, record.value);
        }
        watched
    }

    /// All records on the disk.
    #[must_use]
    pub fn records(&self) -> Vec<Record> {
        let records = self.records.iter();
        records.map(|(key, value)| Record { key: key.clone(), value: value.clone() }).collect()
    }

    /// The ballot and entry of the durable vote in a register, if its outcome is not yet learned.
    #[must_use]
    pub fn accepted(&self, register: &Register) -> Option<(Ballot, &Entry)> {
        let row = self.rows.get(&register.id).filter(|row| row.generation == register.generation)?;
        match &row.state {
            AcceptorState::Accepted { ballot, entry } => Some((*ballot, entry)),
            _ => None,
        }
    }

    /// Applies a batch to the disk, and checks each change of acceptor state.
    pub fn write(&mut self, batch: &Batch) {
        for record in &batch.puts {
            self.records.insert(record.key.clone(), record.value.clone());
            let Some((id, row)) = stored_acceptor(record) else { continue };
            let register = Register { id: id.clone(), generation: row.generation };
            if let Some(entry) = row.state.learned() {
                self.chosen(&register, entry);
            }
            if let Some(before) = self.rows.insert(id, row.clone()) {
                follows(&register.id, &before, &row);
            }
        }
        for key in &batch.removes {
            self.records.remove(key);
            // The rows of ended sessions and their intents expire, and can then start again.
            let id = paxoskv_core::replica::stored_key(key);
            if let Some(id) = id.filter(|id| matches!(id.bucket(), "$session" | "$name")) {
                self.rows.remove(&id);
            }
        }
    }

    /// Records a query to the node, so that its reply can be checked.
    pub fn received(&mut self, link: LinkId, message: &Message) {
        let (query, register, ballot) = match message {
            Message::Prepare { query, register, ballot, .. } => (*query, register, Some((0, *ballot))),
            // Nothing follows a tombstone, so the promise only implies that the tombstone itself is durable.
            Message::PrepareRevision { query, register, ballot, base } => (
                *query,
                register,
                Some((base.revision().saturating_add((!base.is_tombstone()).into()), *ballot)),
            ),
            Message::Accept { query, register, ballot, entry } => {
                (*query, register, Some((entry.revision(), *ballot)))
            }
            Message::Read { query, register, .. } => (*query, register, None),
            _ => return,
        };
        let about = Some((register.clone(), ballot));
        let known = self.asked.entry((link, query)).or_insert_with(|| about.clone());
        if *known != about {
            *known = None;
        }
    }

    /// Checks a message that the node sends.
    pub fn sent(&mut self, link: LinkId, seat: Seat, message: &Message) {
        self.is_durable(link, message);
        match message {
            Message::Accept { register, ballot, entry, .. } => {
                let own = (ballot.seat, ballot.opening) == (seat, self.opening);
                assert!(own, "an entry is proposed at another node's ballot: {ballot}, {register:?}");
                let proposed = (register.clone(), entry.revision(), *ballot);
                let known = self.proposed.entry(proposed).or_insert(entry.writer());
                assert_eq!(*known, entry.writer(), "ballot {ballot} of {register:?} is used for two entries");
            }
            Message::Chosen { register, entry } => self.chosen(register, entry),
            _ => {}
        }
    }

    /// Records a claim that an entry was chosen. With honest peers, asserts that it agrees with earlier claims.
    pub fn chosen(&mut self, register: &Register, entry: &Entry) {
        if self.truthful {
            let known = *self.chosen.entry((register.clone(), entry.revision())).or_insert(entry.writer());
            assert_eq!(known, entry.writer(), "two entries are chosen in {register:?}");
        }
    }

    /// Asserts that the state behind an acceptor's reply is durable.
    fn is_durable(&self, link: LinkId, message: &Message) {
        let asked = message.replies_to().and_then(|query| self.asked.get(&(link, query)).cloned().flatten());
        let Some((register, ballot)) = asked else { return };
        let (at, promise) = match message {
            Message::Promise { state, .. } => (accepted(state), ballot),
            Message::Accepted { .. } => (ballot, ballot),
            Message::ReadReply { state, .. } => (accepted(state), None),
            _ => return,
        };
        let first = Acceptor::default();
        let row = self.rows.get(&register.id).unwrap_or(&first);
        let revision = at.or(promise).map_or(0, |(revision, _)| revision);
        let over = row.generation > register.generation
            || row.state.learned().is_some_and(|entry| entry.revision() >= revision || entry.is_tombstone());
        let holds = at.is_none_or(|at| accepted(&row.state).is_some_and(|durable| durable >= at));
        // A reply with a learned entry needs no durable promise: a crash can lose the knowledge, but not the decision.
        let learned = matches!(
            message,
            Message::Promise { state: AcceptorState::Learned { .. }, .. }
                | Message::ReadReply { state: AcceptorState::Learned { .. }, .. }
        );
        let promises = promise.is_none_or(|(_, ballot)| {
            row.promised >= Some(ballot) && learned_revision(row) == revision.checked_sub(1)
        }) || learned;
        let durable = over || learned || row.generation == register.generation && holds && promises;
        assert!(durable, "a message left before it was durable: {message:?}, on disk: {row:?}");
    }
}

/// The revision and ballot of a vote.
fn accepted(state: &AcceptorState) -> Option<(u64, Ballot)> {
    state.vote().map(|(ballot, entry)| (entry.revision(), ballot))
}

fn learned_revision(row: &Acceptor) -> Option<u64> {
    row.state.learned().map(Entry::revision)
}

/// Asserts that an acceptor's state is a legal successor of its previous state.
fn follows(id: &KeyId, before: &Acceptor, after: &Acceptor) {
    // These keys are not voted on. Each store uses them to record the leases that have ended.
    if id.bucket() == "$ended" {
        return;
    }
    let change = format!("of {id:?}: {before:?}, and then {after:?}");
    assert!(after.generation >= before.generation, "the generation decreases {change}");
    // The last generation has no successor, so a learned entry that ends leaves the key vacant in it. Only forged input
    // gets a key there.
    let is_vacated = after.generation == Generation(u64::MAX)
        && before.state.learned().is_some()
        && after.state == AcceptorState::Empty {};
    if after.generation > before.generation || is_vacated {
        return;
    }
    match (before.state.learned(), after.state.learned()) {
        (None, None) => {}
        // Once the outcome is learned, the promise is no longer needed.
        (None, Some(_)) => return,
        (Some(_), None) => panic!("a learned entry is lost {change}"),
        (Some(entry), Some(next)) if next.revision() > entry.revision() => {
            let may_change = entry.is_mutable() || next.is_tombstone() && !entry.is_tombstone();
            let is_same = (entry.request, &entry.leases) == (next.request, &next.leases);
            return assert!(may_change && is_same, "a revision does not follow its entry {change}");
        }
        (Some(entry), Some(same)) => {
            // A lease's end that an older release wrote may be rewritten, but only to the canonical entry.
            let is_rewritten_end = id.bucket() == "$end" && *same == Entry::of_end();
            assert!(entry == same || is_rewritten_end, "another entry is learned {change}");
            if same.is_permanent() {
                return;
            }
        }
    }
    assert!(after.promised >= before.promised, "the promise decreases {change}");
    let ballot = |row: &Acceptor| row.state.vote().map(|(ballot, _)| ballot);
    assert!(ballot(after) >= ballot(before), "a vote is lost, or a lower ballot is accepted {change}");
}
