//! Proposals and choices, and the specification's names for entries and ballots.

use std::collections::{BTreeMap, BTreeSet};

use paxoskv_core::wire::Message;
use paxoskv_core::{self as real, Generation, Lease, Opening, RequestId};

use super::{Checked, Omission, RULES, Replay, Step, Stop, require, small};
use crate::sim::oracle::Roster;
use crate::spec::Id;
use crate::spec::store::{Ballot, Entry, Store, Version, Vote, adopt};

/// All leases of an entry count as this one. A store's flags are set for the entry of each step.
pub(super) const LEASE: Id = 0;

#[derive(Default)]
pub(super) struct Registers {
    /// The number of each write in the specification.
    writers: BTreeMap<RequestId, Id>,
    /// By that number.
    leases: Vec<Vec<Lease>>,
    /// The register of each revision that follows a chosen one. A combined swap skips revisions, but no register.
    successors: BTreeMap<(u8, u64), Version>,
    /// The vote that each store reported with its promise.
    promises: BTreeMap<(Version, Ballot), BTreeMap<usize, Option<Vote>>>,
    proposals: BTreeMap<(Version, Ballot), Proposal>,
    /// Each with the time of its choice.
    chosen: BTreeMap<Version, (Entry, usize)>,
    /// The seat that has used round 0 in each epoch.
    homes: BTreeMap<u8, Id>,
    /// The writes that a store has learned.
    pub(super) learned: BTreeSet<Id>,
}

struct Proposal {
    entry: Entry,
    real: real::Entry,
    /// Whether each store's vote was flagged.
    votes: BTreeMap<usize, bool>,
}

impl Registers {
    pub(super) fn leases(&self, entry: Entry) -> &[Lease] {
        &self.leases[usize::from(entry.writer)]
    }

    pub(super) fn writer(&self, request: RequestId) -> Option<Id> {
        self.writers.get(&request).copied()
    }

    pub(super) fn writes(&self) -> impl Iterator<Item = RequestId> {
        self.writers.keys().copied()
    }

    pub(super) fn chosen_in(&self, version: Version) -> Option<Entry> {
        Some(self.chosen.get(&version)?.0)
    }

    /// The entry that a write has put into a generation, and since when it is chosen.
    pub(super) fn choice_of(&self, generation: u8, request: RequestId) -> Option<(Entry, usize)> {
        let writer = self.writer(request)?;
        let mut all = self.chosen.range(Version::first(generation)..Version::first(generation + 1));
        all.find(|(_, (entry, _))| entry.writer == writer).map(|(_, choice)| *choice)
    }

    /// The chosen entry that a register follows, if that is a later revision.
    pub(super) fn base(&self, version: Version) -> Option<Entry> {
        let revision = version.revision.checked_sub(1)?;
        Some(self.chosen.get(&Version { revision, ..version })?.0)
    }

    pub(super) fn proposed(&self, version: Version, ballot: Ballot) -> Option<&real::Entry> {
        Some(&self.proposals.get(&(version, ballot))?.real)
    }

    pub(super) fn real(&self, entry: Entry) -> Option<&real::Entry> {
        self.proposals.values().rfind(|proposal| proposal.entry == entry).map(|proposal| &proposal.real)
    }

    pub(super) fn record_promise(
        &mut self,
        store: usize,
        version: Version,
        ballot: Ballot,
        vote: Option<Vote>,
    ) {
        self.promises.entry((version, ballot)).or_default().entry(store).or_insert(vote);
    }

    /// The epoch and the number of unflagged votes of each ballot that has proposed an entry.
    pub(super) fn unflagged_votes(&self, entry: Entry) -> impl Iterator<Item = (u8, usize)> {
        let own = self.proposals.iter().filter(move |(_, proposal)| proposal.entry == entry);
        own.map(|((_, ballot), proposal)| {
            (ballot.epoch, proposal.votes.values().filter(|is_flagged| !**is_flagged).count())
        })
    }
}

impl<'a> Replay<'a> {
    pub(super) fn roster(&self, epoch: u8) -> Checked<&'a Roster> {
        match self.trace.rosters.get(usize::from(epoch)) {
            None => Err(Stop::Objection(format!("epoch {epoch} has no chosen roster"))),
            Some(roster) if roster.quorum == 1 => Err(Stop::Omitted(Omission::OneSeat)),
            Some(roster) => Ok(roster),
        }
    }

    pub(super) fn ballot(&self, ballot: real::Ballot) -> Checked<Ballot> {
        let round = self.index.rank(ballot.round).try_into().or(Err(Stop::Omitted(Omission::Overflow)))?;
        let (epoch, opening) = (small(ballot.epoch.0)?, small(ballot.opening.0)?);
        Ok(Ballot { epoch, round, seat: ballot.seat.get(), opening })
    }

    pub(super) fn version(&self, generation: Generation, first_revision: u64) -> Checked<Version> {
        let generation = small(generation.0)?;
        if first_revision == 0 {
            return Ok(Version::first(generation));
        }
        let version = self.registers.successors.get(&(generation, first_revision)).ok_or_else(|| {
            Stop::Objection(format!("revision {first_revision} of {generation} follows no chosen entry"))
        })?;
        small(version.revision.into()).and(Ok(*version))
    }

    pub(super) fn entry(&mut self, generation: Generation, entry: &real::Entry) -> Checked<Entry> {
        let version = self.version(generation, entry.first_revision())?;
        let Registers { writers, leases, .. } = &mut self.registers;
        let next = small(leases.len() as u64)?;
        let writer = *writers.entry(entry.writer()).or_insert(next);
        if writer == next {
            leases.push(entry.leases.clone());
        }
        Ok(Entry { version, lease: LEASE, writer })
    }

    /// The name of an entry that a store takes to be chosen.
    pub(super) fn chosen(&mut self, generation: Generation, real: &real::Entry) -> Checked<Entry> {
        let entry = self.entry(generation, real)?;
        let chosen = self.registers.chosen.get(&entry.version).map(|(chosen, _)| *chosen);
        require(chosen == Some(entry), || format!("{entry:?} is learned, but {chosen:?} is chosen"))?;
        self.check_contents(entry, real).and(Ok(entry))
    }

    /// In the specification a writer stands for its value and leases, so those have to be the proposed ones.
    pub(super) fn check_contents(&self, entry: Entry, real: &real::Entry) -> Checked {
        let proposed = self.registers.real(entry);
        let is_same =
            |own: &real::Entry| (own.value.cbor(), &own.leases) == (real.value.cbor(), &real.leases);
        require(proposed.is_some_and(is_same), || format!("{real:?} was proposed as {proposed:?}"))
    }

    pub(super) fn check_sent(&mut self, store: usize, message: &Message) -> Checked {
        let Some(register) = message.register().filter(|register| register.id == *self.id) else {
            return Ok(());
        };
        match *message {
            Message::Accept { ballot, ref entry, .. } => {
                self.propose(Some(store), register.generation, ballot, entry).map(drop)
            }
            Message::Chosen { ref entry, .. } | Message::PrepareRevision { base: ref entry, .. } => {
                self.chosen(register.generation, entry).map(drop)
            }
            Message::Decided { ballot, .. } => self.check_decided(register.generation, 0, ballot),
            Message::DecidedRevision { revision, ballot, .. } => {
                self.check_decided(register.generation, revision, ballot)
            }
            // Its register can be a generation that the key has skipped.
            Message::Stale { generation, .. } => self.check_begun(small(generation.0)?),
            _ => self.check_begun(small(register.generation.0)?),
        }
    }

    fn check_decided(&self, generation: Generation, revision: u64, ballot: real::Ballot) -> Checked {
        let (version, ballot) = (self.version(generation, revision)?, self.ballot(ballot)?);
        let votes =
            self.registers.proposals.get(&(version, ballot)).map_or(0, |proposal| proposal.votes.len());
        require(votes >= self.roster(ballot.epoch)?.quorum, || {
            format!("{ballot:?} is decided by {votes} votes")
        })
    }

    /// A key enters a generation only after the end of its previous entry, and skips generations only to a floor.
    pub(super) fn check_begun(&self, generation: u8) -> Checked {
        let previous = self.registers.chosen.range(..Version::first(generation)).next_back();
        let previous = previous.map(|(_, (entry, _))| *entry);
        let is_next = generation == previous.map_or(0, |entry| entry.version.generation + 1);
        let is_floor = || self.trace.rosters.iter().any(|roster| roster.floor.0 == u64::from(generation));
        require((is_next || is_floor()) && previous.is_none_or(|entry| self.has_ended(entry)), || {
            format!("generation {generation} is used, but the latest entry is {previous:?}")
        })
    }

    fn has_ended(&self, entry: Entry) -> bool {
        self.registers.leases(entry).iter().any(|lease| {
            let flags = |store: &&usize| self.index.was_flagged(**store, lease, self.now + 1);
            self.trace
                .rosters
                .iter()
                .any(|roster| roster.stores.iter().filter(flags).count() >= roster.quorum)
        })
    }

    /// The name of a vote. The first time, it checks the proposal. `proposer` is the store that may have made it.
    pub(super) fn propose(
        &mut self,
        proposer: Option<usize>,
        generation: Generation,
        real_ballot: real::Ballot,
        real: &real::Entry,
    ) -> Checked<Vote> {
        let (ballot, entry) = (self.ballot(real_ballot)?, self.entry(generation, real)?);
        if let Some(known) = self.registers.proposals.get(&(entry.version, ballot)) {
            require(known.entry == entry, || format!("{ballot:?} proposes {:?} and {entry:?}", known.entry))?;
            return Ok((ballot, entry));
        }
        let proposer = proposer.ok_or_else(|| Stop::Objection(format!("{ballot:?} was never proposed")))?;
        self.check_begun(entry.version.generation)?;
        self.calls.check_expected(generation, real)?;
        match ballot.round {
            0 => self.check_round_zero(proposer, real_ballot.opening, (ballot, entry))?,
            _ => self.check_promises(ballot, entry)?,
        }
        let proposal = Proposal { entry, real: real.clone(), votes: BTreeMap::new() };
        self.registers.proposals.insert((entry.version, ballot), proposal);
        self.record_proposal(real.writer(), (ballot, entry), proposer)?;
        self.coverage.count(Step::Propose);
        Ok((ballot, entry))
    }

    fn check_round_zero(&mut self, proposer: usize, opening: Opening, (ballot, entry): Vote) -> Checked {
        let quorum = self.roster(ballot.epoch)?.quorum;
        let home = *self.registers.homes.entry(ballot.epoch).or_insert(ballot.seat);
        require(home == ballot.seat, || format!("{ballot:?} uses round 0, but so has seat {home}"))?;
        let seat = &self.stores[proposer];
        let has_lost_store = opening < seat.standing.opening;
        let has_restarted = opening > seat.joined_in;
        if has_restarted || has_lost_store {
            self.coverage.omit(Omission::RoundZeroAfterRestart);
        }
        // A fence lasts for the whole opening, so it may be from a smaller cluster.
        let earlier = self.trace.rosters.iter().take(usize::from(ballot.epoch));
        let quorum = earlier.map(|roster| roster.quorum).fold(quorum, usize::min);
        let is_fenced = !has_restarted || 1 + self.index.fences(proposer, opening, self.now) >= quorum;
        // The seat may have entered this register without having written that yet.
        let state = if seat.state.open() < entry.version { Store::default() } else { seat.state };
        let is_open = state.open() <= entry.version;
        let state = Store { opening: (!is_fenced).into(), ..state };
        require(has_lost_store || is_open && state.may_use_round_zero(RULES), || {
            format!("{ballot:?} proposes {entry:?} in round 0, from {state:?}")
        })
    }

    fn check_promises(&self, ballot: Ballot, entry: Entry) -> Checked {
        let quorum = self.roster(ballot.epoch)?.quorum;
        let promises = self.registers.promises.get(&(entry.version, ballot));
        let mut votes: Vec<Option<Vote>> = promises.into_iter().flat_map(BTreeMap::values).copied().collect();
        votes.sort_unstable();
        // Each of these is the highest vote of some quorum.
        let mut highest = votes.iter().skip(quorum - 1);
        require(highest.any(|highest| adopt(RULES, *highest, entry) == entry), || {
            format!("{ballot:?} proposes {entry:?} after the promises {promises:?}")
        })
    }

    /// Counts a store's vote in the ballot's own epoch.
    pub(super) fn count_vote(&mut self, store: usize, (ballot, entry): Vote, is_flagged: bool) -> Checked {
        let (quorum, version) = (self.roster(ballot.epoch)?.quorum, entry.version);
        let Registers { proposals, chosen, successors, .. } = &mut self.registers;
        let Some(proposal) = proposals.get_mut(&(version, ballot)) else { return Ok(()) };
        *proposal.votes.entry(store).or_insert(is_flagged) &= is_flagged;
        if proposal.votes.len() < quorum {
            return Ok(());
        }
        // Late votes can still choose a revision of an entry that has ended.
        let is_overtaken = version.revision == 0
            && !chosen.contains_key(&version)
            && chosen.last_key_value().is_some_and(|(latest, _)| *latest > version);
        require(!is_overtaken, || format!("{entry:?} is chosen after a later generation"))?;
        let (first, _) = *chosen.entry(version).or_insert((entry, self.now));
        successors.insert((version.generation, proposal.real.revision() + 1), version.next());
        require(first == entry, || format!("{first:?} and {entry:?} are both chosen"))
    }
}
