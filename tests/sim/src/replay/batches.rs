//! The steps of a voting store within one batch.
//!
//! A batch shows the replies that waited for it, and the row at its end. Each of these reveals a state of the store.
//! Steps without a visible reply are filled in where they lead to such a state.

use paxoskv_core::paxos::{Acceptor, AcceptorState};
use paxoskv_core::wire::Message;
use paxoskv_core::{self as real, Generation, Lease, Register};

use super::index::{Phase, QueryName};
use super::registers::LEASE;
use super::{Checked, Omission, RULES, Replay, Step, Stop, require, small};
use crate::sim::trace::Write;
use crate::spec::read::ReadReply;
use crate::spec::set::Set;
use crate::spec::store::{Store, Vote};

/// An acceptor's reply, with what its query said.
pub(super) struct Reply<'a> {
    /// `None` for a shared vote.
    pub(super) query: Option<QueryName>,
    pub(super) epoch: real::Epoch,
    /// The state of the key just after the reply. `promised` is the query's ballot, if it is promised.
    pub(super) row: Acceptor,
    phase: Phase,
    /// The leases that the query names, and those that the reply flags.
    pub(super) asked: &'a [Lease],
    pub(super) flagged: Vec<Lease>,
}

impl Reply<'_> {
    /// A store that has learned the entry sends that instead of a promise, without its vote for the next revision.
    pub(super) fn omits_vote(&self) -> bool {
        self.phase == Phase::Prepare && self.row.promised.is_none()
    }

    /// A store's register, promise and vote only rise, and so give the order of its replies.
    fn order(&self) -> impl Ord + use<> {
        let Acceptor { generation, promised, state } = &self.row;
        let (learned, vote) =
            (state.learned().map(real::Entry::revision), state.vote().map(|(ballot, _)| ballot));
        (self.epoch, *generation, learned, vote, self.phase != Phase::Accept, *promised)
    }
}

/// The state after a vote. `base` is the entry before a revision.
fn voted(base: Option<real::Entry>, ballot: real::Ballot, entry: real::Entry) -> AcceptorState {
    match base {
        Some(base) => AcceptorState::Revising { entry: Box::new(base), ballot, next: Box::new(entry) },
        None => AcceptorState::Accepted { ballot, entry },
    }
}

impl<'a> Replay<'a> {
    /// The batch's replies about this key, in the order of their steps.
    pub(super) fn replies(&mut self, write: &'a Write) -> Checked<Vec<Reply<'a>>> {
        let mut replies = Vec::new();
        for (asker, message) in &write.replies {
            replies.extend(self.reply(write.store, *asker, message)?);
        }
        replies.sort_by_key(Reply::order);
        Ok(replies)
    }

    fn reply(&mut self, store: usize, asker: usize, message: &'a Message) -> Checked<Option<Reply<'a>>> {
        let name = match *message {
            Message::Promise { query, .. } => (asker, query, Phase::Prepare),
            Message::Accepted { query, .. } => (asker, query, Phase::Accept),
            Message::ReadReply { query, .. } => (asker, query, Phase::Read),
            Message::Voted { ref register, revision, ballot, flagged } if register.id == *self.id => {
                let name = (self.version(register.generation, revision)?, self.ballot(ballot)?);
                let entry = self.registers.proposed(name.0, name.1).cloned();
                let entry = entry.ok_or_else(|| Stop::Objection(format!("{name:?} was never proposed")))?;
                return self.vote(None, register, ballot, entry, flagged).map(Some);
            }
            _ => return Ok(None),
        };
        let query = self.index.queries.get(&name);
        let Some(query) =
            query.filter(|query| query.message.register().is_some_and(|own| own.id == *self.id))
        else {
            return Ok(None);
        };
        if query.is_ambiguous {
            self.coverage.omit(Omission::Reply);
            return Ok(None);
        }
        let (register, epoch, promised, asked, state, flagged) = match (query.message, message) {
            (Message::Accept { register, ballot, entry, .. }, Message::Accepted { flagged, .. }) => {
                self.propose((store == asker).then_some(store), register.generation, *ballot, entry)?;
                return self.vote(Some(name), register, *ballot, entry.clone(), *flagged).map(Some);
            }
            (Message::Read { register, epoch, asked, .. }, Message::ReadReply { state, ended, .. }) => {
                (register, *epoch, None, asked, state.clone(), ended)
            }
            (Message::Prepare { register, ballot, asked, .. }, Message::Promise { state, ended, .. }) => {
                // A store that has learned the entry promises nothing.
                let promised = state.learned().is_none().then_some(*ballot);
                (register, ballot.epoch, promised, asked, state.clone(), ended)
            }
            (
                Message::PrepareRevision { register, ballot, base, .. },
                Message::Promise { state, ended, .. },
            ) => {
                let state = match state.vote() {
                    Some((ballot, next)) => voted(Some(base.clone()), ballot, next.clone()),
                    None => AcceptorState::Learned { entry: base.clone() },
                };
                let promised = (!base.is_tombstone()).then_some(*ballot);
                (register, ballot.epoch, promised, &base.leases, state, ended)
            }
            _ => return Ok(None),
        };
        let row = Acceptor { generation: register.generation, promised, state };
        Ok(Some(Reply { query: Some(name), epoch, row, phase: name.2, asked, flagged: flagged.clone() }))
    }

    fn vote(
        &self,
        query: Option<QueryName>,
        register: &Register,
        ballot: real::Ballot,
        entry: real::Entry,
        is_flagged: bool,
    ) -> Checked<Reply<'a>> {
        let base = self.registers.base(self.version(register.generation, entry.first_revision())?);
        let flagged = if is_flagged { entry.leases.clone() } else { Vec::new() };
        let state = voted(base.and_then(|base| self.registers.real(base)).cloned(), ballot, entry);
        let row = Acceptor { generation: register.generation, promised: Some(ballot), state };
        Ok(Reply { query, epoch: ballot.epoch, row, phase: Phase::Accept, asked: &[], flagged })
    }

    /// The specification's store for a row. Only `store` can have proposed a vote that no link has shown.
    pub(super) fn store_of_row(&mut self, store: usize, row: &Acceptor) -> Checked<Store> {
        let generation = row.generation;
        let learned = row.state.learned().map(|entry| self.chosen(generation, entry)).transpose()?;
        learned.into_iter().try_for_each(|entry| self.record_learned(entry))?;
        let vote =
            row.state.vote().map(|(ballot, entry)| self.propose(Some(store), generation, ballot, entry));
        Ok(Store {
            generation: small(generation.0)?,
            learned,
            vote: vote.transpose()?,
            promised: row.promised.map(|ballot| self.ballot(ballot)).transpose()?,
            ..Store::default()
        })
    }

    /// Delivers a query, and compares the replies.
    pub(super) fn deliver(&mut self, store: usize, reply: &Reply<'a>) -> Checked {
        let target = self.store_of_row(store, &reply.row)?;
        self.reach_register(store, &target)?;
        let is_repeated = self.stores[store].state.vote == target.vote;
        match target.vote {
            Some(vote) if reply.phase == Phase::Accept && (reply.query.is_some() || !is_repeated) => {
                self.accept(store, vote, !reply.flagged.is_empty())?;
            }
            _ if reply.omits_vote() => {}
            _ => self.reach_vote(store, &target)?,
        }
        if let Some(ballot) = target.promised.filter(|_| reply.phase == Phase::Prepare) {
            let state = &mut self.stores[store].state;
            let promise = state.promise(RULES, state.open(), ballot);
            require(promise == Some(target.vote), || {
                format!("store {store} promises {ballot:?} in {state:?}")
            })?;
            self.registers.record_promise(store, target.open(), ballot, target.vote);
            self.coverage.count(Step::Promise);
        }
        if reply.phase == Phase::Read {
            self.coverage.count(Step::Read);
        }
        self.check_flags(store, reply)?;
        let read = ReadReply::of(RULES, &mut self.stores[store].state, target.generation, None);
        read.into_iter().for_each(|read| self.calls.record_reply(store, reply, read));
        Ok(())
    }

    /// A reply flags the ends that its store has accepted. Those of this batch may have come later.
    fn check_flags(&self, store: usize, reply: &Reply) -> Checked {
        let held = reply.row.state.entry();
        if held.is_some_and(real::Entry::is_tombstone) {
            return Ok(());
        }
        let mut named = reply.asked.iter().chain(held.into_iter().flat_map(|entry| &entry.leases));
        let is_hidden =
            |lease: &&Lease| self.index.was_flagged(store, lease, self.now) && !reply.flagged.contains(lease);
        let hidden = named.find(is_hidden);
        require(hidden.is_none(), || format!("store {store} does not flag {hidden:?}"))
    }

    /// Takes the steps that lead to the row at the end of a batch.
    pub(super) fn reach_row(&mut self, store: usize, target: &Store) -> Checked {
        self.reach_register(store, target)?;
        self.reach_vote(store, target)?;
        let state = &mut self.stores[store].state;
        state.on_disk = None;
        if let Some(ballot) = target.promised.filter(|_| target.promised > state.promised) {
            state.promise(RULES, state.open(), ballot);
            self.coverage.count(Step::Promise);
        }
        require(state.promised == target.promised, || format!("store {store} writes {target:?} in {state:?}"))
    }

    fn reach_register(&mut self, store: usize, target: &Store) -> Checked {
        if target.generation > self.stores[store].state.generation {
            self.check_begun(target.generation)?;
            self.coverage.count(Step::Vacate);
        }
        let state = &mut self.stores[store].state;
        match target.learned {
            Some(entry) if entry.version >= state.open() => {
                state.learn_lazily(RULES, entry);
                self.coverage.count(Step::Learn);
            }
            _ => state.advance(target.generation),
        }
        require(state.open() == target.open(), || format!("store {store} shows {target:?} in {state:?}"))
    }

    fn reach_vote(&mut self, store: usize, target: &Store) -> Checked {
        let state = self.stores[store].state;
        match target.vote {
            Some(vote) if state.vote != target.vote => self.accept(store, vote, false),
            _ => require(state.vote == target.vote, || format!("store {store} shows no vote in {state:?}")),
        }
    }

    /// `is_reported` is whether the reply has a flag, which may be for an end in this batch.
    fn accept(&mut self, store: usize, vote @ (ballot, entry): Vote, is_reported: bool) -> Checked {
        let is_tombstone =
            self.registers.proposed(entry.version, ballot).is_some_and(real::Entry::is_tombstone);
        if is_tombstone {
            self.coverage.omit(Omission::Tombstone);
        }
        let leases = self.registers.leases(entry);
        let was_flagged = leases.iter().any(|lease| self.index.was_flagged(store, lease, self.now));
        let state = &mut self.stores[store].state;
        state.flags = flags(!is_tombstone && (was_flagged || is_reported));
        let accepted = state.accept(RULES, vote).filter(|_| ballot.epoch == state.epoch);
        let is_flagged = accepted
            .ok_or_else(|| Stop::Objection(format!("store {store} votes for {vote:?} in {state:?}")))?;
        self.coverage.count(Step::Vote);
        self.count_vote(store, vote, is_flagged)
    }
}

pub(super) fn flags(is_flagged: bool) -> Set {
    is_flagged.then_some(LEASE).into_iter().collect()
}

/// A store ignores an undecided row below its floor.
pub(super) fn raised_to_floor(row: Option<&Acceptor>, floor: u8) -> Acceptor {
    let floor = Generation(floor.into());
    let counts = |row: &&Acceptor| row.generation >= floor || row.state.learned().is_some();
    row.filter(counts).cloned().unwrap_or(Acceptor { generation: floor, ..Acceptor::default() })
}
