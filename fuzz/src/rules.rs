//! What must hold of what one node writes and sends, whatever its peers are.
//!
//! * An acceptor's generation never falls, nor its promise within one revision; what it has accepted gives way to a
//!   higher ballot, and what it has learned only to a later revision of the same entry.
//! * Nothing leaves that is not on disk first (`tests/sim/src/sim/oracle` watches the same in whole clusters).
//! * A node has one entry for each of its ballots in each revision.
//!
//! And where the other seats tell the truth: of each register it sends that one entry was chosen, for ever.

use std::collections::BTreeMap;

use paxoskv_core::paxos::{Acceptor, AcceptorState, QueryId};
use paxoskv_core::replica::stored_acceptor;
use paxoskv_core::storage::{Batch, Record};
use paxoskv_core::transport::LinkId;
use paxoskv_core::wire::Message;
use paxoskv_core::{Ballot, Entry, Generation, KeyId, Opening, Register, RequestId, Seat};

/// What an acceptor is asked about: a register, and in both phases a revision and a ballot.
type Question = (Register, Option<(u64, Ballot)>);

/// A seat's disk, and what its owner has sent.
#[derive(Debug, Default)]
pub struct Watched {
    /// How often it was opened.
    pub opening: Opening,
    records: BTreeMap<Vec<u8>, Vec<u8>>,
    rows: BTreeMap<KeyId, Acceptor>,
    proposed: BTreeMap<(Register, u64, Ballot), RequestId>,
    chosen: BTreeMap<(Register, u64), RequestId>,
    /// What the node was asked about, by whom and in which query; nothing where a query was used twice.
    asked: BTreeMap<(LinkId, QueryId), Option<Question>>,
    /// Whether the other seats tell the truth.
    pub truthful: bool,
}

impl Watched {
    /// A disk that holds these.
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

    /// What is on disk.
    #[must_use]
    pub fn records(&self) -> Vec<Record> {
        let records = self.records.iter();
        records.map(|(key, value)| Record { key: key.clone(), value: value.clone() }).collect()
    }

    /// At which ballot something is accepted of a key, on disk.
    #[must_use]
    pub fn accepted(&self, register: &Register) -> Option<(Ballot, &Entry)> {
        let row = self.rows.get(&register.id).filter(|row| row.generation == register.generation)?;
        match &row.state {
            AcceptorState::Accepted { ballot, entry } => Some((*ballot, entry)),
            _ => None,
        }
    }

    /// A batch becomes durable.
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

    /// A message comes in.
    pub fn received(&mut self, link: LinkId, message: &Message) {
        let (query, register, ballot) = match message {
            Message::Prepare { query, register, ballot, .. } => (*query, register, Some((0, *ballot))),
            // Nothing follows a tombstone, so the promise only says that the tombstone itself is durable.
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

    /// A message leaves.
    pub fn sent(&mut self, link: LinkId, seat: Seat, message: &Message) {
        self.is_durable(link, message);
        match message {
            Message::Accept { register, ballot, entry, .. } => {
                let own = (ballot.seat, ballot.opening) == (seat, self.opening);
                assert!(own, "an entry is proposed at a ballot of another: {ballot}, {register:?}");
                let proposed = (register.clone(), entry.revision(), *ballot);
                let known = self.proposed.entry(proposed).or_insert(entry.writer());
                assert_eq!(*known, entry.writer(), "ballot {ballot} of {register:?} is used for two entries");
            }
            Message::Chosen { register, entry } => self.chosen(register, entry),
            _ => {}
        }
    }

    /// A message or an answer has that an entry was chosen.
    pub fn chosen(&mut self, register: &Register, entry: &Entry) {
        if self.truthful {
            let known = *self.chosen.entry((register.clone(), entry.revision())).or_insert(entry.writer());
            assert_eq!(known, entry.writer(), "two entries are chosen in {register:?}");
        }
    }

    /// What an acceptor replies is on its disk.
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
        // Where the sender knows the outcome it needs no promise, and a crash may take only that it knows.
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

/// Whether what an acceptor holds can come of what it held before.
fn follows(id: &KeyId, before: &Acceptor, after: &Acceptor) {
    // Nobody votes on these: each store notes there which leases have ended.
    if id.bucket() == "$ended" {
        return;
    }
    let change = format!("of {id:?}: {before:?}, and then {after:?}");
    assert!(after.generation >= before.generation, "a generation falls {change}");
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
        // Where the outcome is known no promise is needed any more.
        (None, Some(_)) => return,
        (Some(_), None) => panic!("an acceptor forgets {change}"),
        (Some(entry), Some(next)) if next.revision() > entry.revision() => {
            let may_change = entry.is_mutable() || next.is_tombstone() && !entry.is_tombstone();
            let is_same = (entry.request, &entry.leases) == (next.request, &next.leases);
            return assert!(may_change && is_same, "a revision does not follow its entry {change}");
        }
        (Some(entry), Some(same)) => {
            // An end that an older release wrote may be rewritten, but only to the one entry that ends have today.
            let is_rewritten_end = id.bucket() == "$end" && *same == Entry::of_end();
            assert!(entry == same || is_rewritten_end, "another entry is learned {change}");
            if same.is_permanent() {
                return;
            }
        }
    }
    assert!(after.promised >= before.promised, "a promise falls {change}");
    let ballot = |row: &Acceptor| row.state.vote().map(|(ballot, _)| ballot);
    assert!(ballot(after) >= ballot(before), "a vote is lost, or a lower ballot is accepted {change}");
}
