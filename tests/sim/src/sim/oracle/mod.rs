//! Safety invariants, checked from outside at every write and every message.
//!
//! An entry is **chosen** when a quorum of the stores of one epoch has durably voted for it at one ballot of that
//! epoch. The oracle counts those votes itself, so it knows of each choice before any node does.
//!
//! | module | invariants |
//! |---|---|
//! | `ledger` | agreement; one entry per ballot; the order of generations and revisions; no swap is chosen twice |
//! | `rosters` | which stores vote in which epoch |
//! | `replies` | no reply leaves before it is durable; no `Fenced` leaves over an undecided round-0 vote |

mod ledger;
mod replies;
mod rosters;

use std::collections::{BTreeMap, BTreeSet};

use paxoskv_core::paxos::{Acceptor, AcceptorState, QueryId};
use paxoskv_core::storage::Batch;
use paxoskv_core::wire::Message;
use paxoskv_core::{Ballot, ClusterId, Epoch, KeyId, Lease, Opening, Register};

use super::disk::{Disk, ended_page, is_bootstrap};
pub use ledger::{Choice, Ledger};
pub(crate) use rosters::Roster;

/// A Prepare, Accept or Read that a store has sent.
#[derive(Clone)]
struct Question {
    register: Register,
    /// The revision that the ballot is for.
    revision: u64,
    epoch: Epoch,
    /// `None` for a Read, and after a tombstone, where nothing is promised.
    ballot: Option<Ballot>,
    is_accept: bool,
    /// Whether it is an inquiry that was repeated in a later generation, so that a reply can be about either.
    spans_generations: bool,
    /// The opening of each disk when the query was first sent.
    openings: Vec<Opening>,
}

/// The two ends of a message from a seat.
#[derive(Clone, Copy)]
pub struct Route {
    /// The sender's disk.
    pub from: usize,
    /// The opening of that disk by the sending process.
    pub opening: Opening,
    /// The receiver's disk, if it has one.
    pub to: Option<usize>,
}

/// Everything that the oracle has seen of a run.
#[derive(Default)]
pub struct Oracle {
    /// One for each bootstrap. A seat that is given to two stores can lead to two.
    ledgers: BTreeMap<ClusterId, Ledger>,
    /// The disk of the store that has used each ballot of the bootstrap, which no ledger covers.
    bootstrap_ballots: BTreeMap<Ballot, usize>,
    /// By the disk of the store that asked.
    questions: BTreeMap<(usize, QueryId), Question>,
    /// A seat's replies to its own queries that no link has carried yet.
    unmatched: BTreeMap<(usize, QueryId), Vec<Message>>,
    /// Pages of ended leases that have been checked. Every store writes the same ones.
    checked_pages: BTreeSet<(ClusterId, KeyId, Vec<u8>)>,
}

impl Oracle {
    /// The choices of one cluster.
    ///
    /// # Errors
    /// If no disk holds the cluster's bootstrap.
    pub fn ledger(&self, cluster_id: ClusterId) -> Result<&Ledger, String> {
        self.ledgers.get(&cluster_id).ok_or_else(|| "a node uses a bootstrap that is on no disk".into())
    }

    /// The choices of all clusters.
    pub fn ledgers(&self) -> impl Iterator<Item = (ClusterId, &Ledger)> {
        self.ledgers.iter().map(|(cluster_id, ledger)| (*cluster_id, ledger))
    }

    /// The rosters of the only cluster, by epoch.
    pub(crate) fn rosters(&self, disks: &[Disk]) -> Vec<Roster> {
        self.ledgers.values().next().map(|ledger| ledger.rosters.by_disks(disks)).unwrap_or_default()
    }

    /// The number of choices in all clusters.
    pub fn choices(&self) -> u64 {
        self.ledgers.values().map(Ledger::now).sum()
    }

    /// Makes a batch durable on disk `number`, with the seat's replies to itself that waited for it.
    ///
    /// # Errors
    /// The invariant that the batch violates.
    pub fn write(
        &mut self,
        disks: &mut [Disk],
        number: usize,
        batch: Batch,
        own_replies: Vec<Message>,
    ) -> Result<(), String> {
        let voted_in = disks[number].voted_in;
        let mut changed = disks[number].write(batch);
        let disk = &disks[number];
        let Some(cluster_id) = disk.cluster_id else { return Ok(()) };
        if !self.ledgers.contains_key(&cluster_id) {
            let row = changed.iter().find(|(id, _)| is_bootstrap(id));
            let ledger = row.and_then(|(_, row)| Ledger::of_bootstrap(&row.state.entry()?.value));
            self.ledgers.extend(ledger.map(|ledger| (cluster_id, ledger)));
        }
        if disk.voted_in != voted_in {
            // An entry taken over from a store that already votes in this epoch becomes this store's own vote.
            let undecided = disk.rows().filter(|(_, row)| row.is_unlearned());
            changed.extend(undecided.map(|(id, row)| (id.clone(), row.clone())));
        }
        for reply in own_replies {
            self.record_own_reply(disk, number, reply)?;
        }
        changed.into_iter().try_for_each(|(id, row)| {
            let checked = self.record_row(disk, cluster_id, id.clone(), row);
            self.unless_retired(Some(&id), checked)
        })
    }

    /// Stores forget their votes on the state of a session that has ended. No client may see the entries that follow,
    /// which is checked with their replies.
    fn unless_retired(&self, id: Option<&KeyId>, checked: Result<(), String>) -> Result<(), String> {
        let mut ended = self.ledgers.values().flat_map(Ledger::ended).filter_map(Lease::session);
        if checked.is_err() && ended.any(|session| Some(&session.state_key()) == id) {
            Ok(())
        } else {
            checked
        }
    }

    fn record_row(
        &mut self,
        disk: &Disk,
        cluster: ClusterId,
        id: KeyId,
        row: Acceptor,
    ) -> Result<(), String> {
        let Some(ledger) = self.ledgers.get_mut(&cluster).filter(|_| !is_bootstrap(&id)) else {
            return Ok(());
        };
        if let Some(page) = ended_page(&id, &row) {
            if let Some(swap) = page.receipt().filter(|swap| ledger.written_by((*swap).into()).is_none()) {
                return Err(format!("swap {swap} has a receipt, but was not chosen"));
            }
            let is_new = self.checked_pages.insert((cluster, id, page.places.cbor().to_vec()));
            if is_new && ledger.ended().filter(|lease| page.has(lease)).count() != page.count() {
                return Err(format!("a lease counts as ended whose end was not chosen: {:?}", page.page));
            }
            return Ok(());
        }
        let register = Register { id, generation: row.generation };
        let (learned, vote) = (row.state.learned(), row.state.vote());
        learned.map_or(Ok(()), |entry| ledger.check_chosen(&register, entry))?;
        let Some((ballot, entry)) = vote else { return Ok(()) };
        if entry.first_revision() != replies::open_revision(&row) {
            return Err(format!("a store votes before it has learned the previous revision: {row:?}"));
        }
        ledger.propose(&register, ballot, entry)?;
        // Any other entry may have been taken over. If it is a vote after all, the reply shows that.
        let is_vote = ballot.epoch == disk.voted_in && !disk.is_sealed(ballot.epoch);
        if is_vote { ledger.vote(&register, entry.first_revision(), ballot, disk) } else { Ok(()) }
    }

    /// A seat sends a message.
    ///
    /// # Errors
    /// The invariant that the message violates.
    pub fn record_sent(&mut self, disks: &[Disk], route: Route, message: &Message) -> Result<(), String> {
        let checked = self.check_sent(disks, route, message);
        let question = || self.questions.get(&route.to.zip(message.replies_to())?);
        let register = message.register().or_else(|| Some(&question()?.register));
        self.unless_retired(register.map(|register| &register.id), checked)
    }

    fn check_sent(&mut self, disks: &[Disk], route: Route, message: &Message) -> Result<(), String> {
        let disk = &disks[route.from];
        if let Some((question, vote)) = replies::as_accepted(message) {
            replies::check_durable(&vote, &question, disk)?;
            return count_reply(&mut self.ledgers, disk, &question, &vote);
        }
        if let Some(query) = message.replies_to() {
            let Some(question) = route.to.and_then(|to| self.questions.get(&(to, query))) else {
                return Ok(());
            };
            replies::check_current(message, question, route)?;
            replies::check_durable(message, question, disk)?;
            return count_reply(&mut self.ledgers, disk, question, message);
        }
        let ledger = disk.cluster_id.and_then(|cluster_id| self.ledgers.get_mut(&cluster_id));
        let is_counted = message.register().is_none_or(|register| !is_bootstrap(&register.id));
        match (message, ledger.filter(|_| is_counted)) {
            (Message::Accept { register, ballot, entry, .. }, Some(ledger)) => {
                ledger.propose(register, *ballot, entry)?;
            }
            (Message::Decided { register, ballot, .. }, Some(ledger)) => {
                ledger.check_decided(register, 0, *ballot)?;
            }
            (Message::DecidedRevision { register, revision, ballot, .. }, Some(ledger)) => {
                ledger.check_decided(register, *revision, *ballot)?;
            }
            (Message::PrepareRevision { register, base, .. }, Some(ledger)) => {
                ledger.check_chosen(register, base)?;
            }
            (Message::Chosen { register, entry }, Some(ledger)) => ledger.check_chosen(register, entry)?,
            (Message::Fenced { query, .. }, Some(ledger)) => {
                replies::check_fenced(ledger, disks, route, query.opening)?;
            }
            _ => {}
        }
        self.record_question(disks, route.from, message)
    }

    fn record_question(&mut self, disks: &[Disk], from: usize, message: &Message) -> Result<(), String> {
        let (query, register, revision, epoch, ballot) = match message {
            Message::Prepare { query, register, ballot, .. } => {
                (*query, register, 0, ballot.epoch, Some(*ballot))
            }
            Message::PrepareRevision { query, register, ballot, base } => (
                *query,
                register,
                base.revision() + 1,
                ballot.epoch,
                (!base.is_tombstone()).then_some(*ballot),
            ),
            Message::Accept { query, register, ballot, entry } => {
                (*query, register, entry.first_revision(), ballot.epoch, Some(*ballot))
            }
            Message::Read { query, register, epoch, .. } => (*query, register, 0, *epoch, None),
            _ => return Ok(()),
        };
        if let Some(ballot) = ballot.filter(|_| is_bootstrap(&register.id))
            && *self.bootstrap_ballots.entry(ballot).or_insert(from) != from
        {
            return Err(format!("two stores use the ballot {ballot} for the bootstrap"));
        }
        let question = self.questions.entry((from, query)).or_insert_with(|| {
            let openings = disks.iter().map(|disk| disk.opening).collect();
            Question {
                register: register.clone(),
                revision,
                epoch,
                ballot,
                is_accept: false,
                spans_generations: false,
                openings,
            }
        });
        question.spans_generations |= question.register != *register;
        question.is_accept |= matches!(message, Message::Accept { .. });
        let unmatched = self.unmatched.remove(&(from, query)).unwrap_or_default();
        unmatched.into_iter().try_for_each(|reply| self.record_own_reply(&disks[from], from, reply))
    }

    fn record_own_reply(&mut self, disk: &Disk, number: usize, reply: Message) -> Result<(), String> {
        if let Some((question, vote)) = replies::as_accepted(&reply) {
            let checked = count_reply(&mut self.ledgers, disk, &question, &vote);
            return self.unless_retired(Some(&question.register.id), checked);
        }
        let Some(query) = reply.replies_to() else { return Ok(()) };
        let is_vote = matches!(reply, Message::Accepted { .. });
        match self.questions.get(&(number, query)).filter(|question| question.is_accept || !is_vote) {
            Some(question) => {
                let checked = count_reply(&mut self.ledgers, disk, question, &reply);
                self.unless_retired(Some(&question.register.id), checked)
            }
            None => {
                self.unmatched.entry((number, query)).or_default().push(reply);
                Ok(())
            }
        }
    }
}

/// Counts the vote that a durable reply shows. The disk alone would miss a vote that a later ballot, or the learned
/// entry, overwrites before the next batch.
fn count_reply(
    ledgers: &mut BTreeMap<ClusterId, Ledger>,
    disk: &Disk,
    question: &Question,
    reply: &Message,
) -> Result<(), String> {
    let ledger = disk.cluster_id.and_then(|cluster_id| ledgers.get_mut(&cluster_id));
    let Some(ledger) = ledger.filter(|_| !is_bootstrap(&question.register.id)) else { return Ok(()) };
    match (reply, question.ballot) {
        (Message::Accepted { .. }, Some(ballot)) => {
            ledger.vote(&question.register, question.revision, ballot, disk)
        }
        (Message::ReadReply { state: AcceptorState::Accepted { ballot, entry }, .. }, _)
            if ballot.epoch == question.epoch && !question.spans_generations =>
        {
            ledger.propose(&question.register, *ballot, entry)?;
            ledger.vote(&question.register, 0, *ballot, disk)
        }
        _ => Ok(()),
    }
}
