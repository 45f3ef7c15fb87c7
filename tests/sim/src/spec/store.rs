//! The state of one store, and how it changes. A method that returns `None` sends no reply.

use super::set::Set;
use super::{Id, Rule, Spec};

/// Names a register.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Version {
    pub(super) generation: u8,
    pub(super) revision: u8,
}

impl Version {
    pub(super) fn next(self) -> Self {
        Self { revision: self.revision + 1, ..self }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Entry {
    pub(super) version: Version,
    pub(super) lease: Id,
    /// The request ID, which also stands for the value.
    pub(super) writer: Id,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Ballot {
    pub(super) epoch: u8,
    pub(super) round: u8,
    pub(super) seat: Id,
    pub(super) opening: u8,
}

pub(super) type Vote = (Ballot, Entry);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) enum Mode {
    #[default]
    Voting,
    /// It accepts nothing more in this epoch, so that the next can have a floor.
    Frozen,
    /// It has learned the roster of its epoch, and has yet to complete the state transfer.
    Sealed,
}

/// The part of a store that learning changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Row {
    generation: u8,
    learned: Option<Entry>,
    promised: Option<Ballot>,
    vote: Option<Vote>,
    receipts: Set,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Store {
    pub(super) epoch: u8,
    pub(super) mode: Mode,
    /// The number of crashes so far.
    pub(super) opening: u8,
    /// The generation of a key without a row. So a row that is vacant at the floor is the same as none.
    pub(super) floor: u8,
    pub(super) generation: u8,
    /// The latest revision of that generation that it knows to be chosen.
    pub(super) learned: Option<Entry>,
    /// The promise and the vote are for the [open register](Self::open).
    promised: Option<Ballot>,
    pub(super) vote: Option<Vote>,
    /// Whether its seat has proposed in round 0 there. It is not durable.
    pub(super) has_used_round_zero: bool,
    /// The leases whose ends it has accepted.
    pub(super) flags: Set,
    /// The swaps that it knows to be chosen.
    pub(super) receipts: Set,
    /// The highest version whose receipt it may have dropped.
    pub(super) horizon: Option<Version>,
    /// What its disk still holds, if it has learned entries since and changed nothing else in the row.
    pub(super) on_disk: Option<Row>,
}

impl Store {
    /// The first register that it has not learned.
    pub(super) fn open(&self) -> Version {
        self.learned
            .map_or(Version { generation: self.generation, revision: 0 }, |entry| entry.version.next())
    }

    fn reset(&mut self, generation: u8, learned: Option<Entry>) {
        *self = Self { generation, learned, promised: None, vote: None, has_used_round_zero: false, ..*self };
    }

    /// Records that the generations before this one are over.
    pub(super) fn advance(&mut self, generation: u8) {
        if generation > self.generation {
            self.reset(generation.max(self.floor), None);
            self.on_disk = None;
        }
    }

    /// Handles the generation that a query names.
    pub(super) fn enter(&mut self, spec: &Spec, generation: u8) -> Option<()> {
        self.advance(generation);
        (generation == self.generation || !spec.keeps(Rule::StaleGenerations)).then_some(())
    }

    /// Phase 1b. Returns the vote so far.
    pub(super) fn promise(&mut self, spec: &Spec, version: Version, ballot: Ballot) -> Option<Option<Vote>> {
        self.enter(spec, version.generation)?;
        let open = self.open().revision;
        let may_skip = self.learned.is_some() && !spec.keeps(Rule::LearnBeforeNextVote);
        let is_open = version.revision == open || version.revision > open && may_skip;
        if !is_open || self.promised > Some(ballot) && spec.keeps(Rule::KeepPromises) {
            return None;
        }
        (self.promised, self.on_disk) = (self.promised.max(Some(ballot)), None);
        Some(self.vote.filter(|(_, entry)| entry.version == version))
    }

    /// Phase 2b. Returns whether the vote is flagged.
    pub(super) fn accept(&mut self, spec: &Spec, (ballot, entry): Vote) -> Option<bool> {
        self.refuse_if_frozen(spec)?;
        let is_flagged = self.flags.has(entry.lease);
        if is_flagged && entry.version.revision > 0 && spec.keeps(Rule::NoVotesAfterAnEnd) {
            return None;
        }
        self.promise(spec, entry.version, ballot)?;
        self.vote = Some((ballot, entry));
        Some(is_flagged)
    }

    /// All proposals for an end register are the same, so it needs no ballots.
    pub(super) fn accept_end(&mut self, spec: &Spec, lease: Id) -> Option<()> {
        self.refuse_if_frozen(spec)?;
        self.flags.insert(lease);
        Some(())
    }

    fn refuse_if_frozen(&self, spec: &Spec) -> Option<()> {
        (self.mode != Mode::Frozen || !spec.keeps(Rule::BoundSeatsAreSilent)).then_some(())
    }

    /// Whether its seat may propose in round 0, if it is the home seat.
    pub(super) fn may_use_round_zero(&self, spec: &Spec) -> bool {
        (self.promised.is_none() && !self.has_used_round_zero || !spec.keeps(Rule::HomeOnce))
            && (self.opening == 0 || !spec.keeps(Rule::FenceBeforeRoundZero))
    }

    /// Records a chosen entry. It may skip revisions, and then lacks their receipts.
    pub(super) fn learn(&mut self, spec: &Spec, entry: Entry) {
        if entry.version >= self.open() {
            self.reset(entry.version.generation, Some(entry));
            if entry.version.revision > 0 && spec.keeps(Rule::KeepReceipts) {
                self.receipts.insert(entry.writer);
            }
        }
    }

    /// Learns an entry without writing that yet.
    pub(super) fn learn_lazily(&mut self, spec: &Spec, entry: Entry) {
        let Self { generation, learned, promised, vote, receipts, .. } = *self;
        self.on_disk.get_or_insert(Row { generation, learned, promised, vote, receipts });
        self.learn(spec, entry);
    }

    /// Drops the receipt of an entry.
    pub(super) fn expire(&mut self, spec: &Spec, entry: Entry) {
        self.on_disk = None;
        self.receipts.remove(entry.writer);
        if spec.keeps(Rule::ReceiptsLeaveAHorizon) {
            self.horizon = self.horizon.max(Some(entry.version));
        }
    }

    /// Whether it has a vacant row that it may drop. At the floor that changes nothing, so it is not a step.
    pub(super) fn may_forget(&self, spec: &Spec) -> bool {
        self.learned.is_none() && self.promised.is_none() && !spec.keeps(Rule::ForgetAtFloor)
    }

    pub(super) fn forget(&mut self) {
        self.generation = self.floor;
    }

    pub(super) fn crash(&mut self, spec: &Spec) {
        (self.opening, self.has_used_round_zero) = (self.opening + 1, false);
        if let Some(Row { generation, learned, promised, vote, receipts }) = self.on_disk.take() {
            *self = Self { generation, learned, promised, vote, receipts, ..*self };
        }
        match spec.without {
            Some(Rule::PersistPromises) => self.promised = self.vote.map(|(ballot, _)| ballot),
            Some(Rule::PersistBeforeAnswer) => self.vote = None,
            Some(Rule::PersistEnds) => self.flags = Set::default(),
            Some(Rule::PersistBound) if self.mode == Mode::Frozen => self.mode = Mode::Voting,
            _ => {}
        }
    }

    pub(super) fn catch_up(&mut self, spec: &Spec, source: &Self) {
        match source.learned {
            Some(entry) if spec.keeps(Rule::TakeOverLearned) => self.learn(spec, entry),
            None if source.generation > source.floor => self.advance(source.generation),
            _ => {}
        }
        if spec.keeps(Rule::CatchUpWithEnds) {
            self.flags.merge(source.flags);
        }
        if spec.keeps(Rule::CatchUpWithReceipts) {
            self.receipts.merge(source.receipts);
        }
        if spec.keeps(Rule::CatchUpWithHorizons) {
            self.horizon = self.horizon.max(source.horizon);
        }
    }

    pub(super) fn freeze(&mut self) {
        (self.mode, self.on_disk) = (Mode::Frozen, None);
    }

    pub(super) fn seal(&mut self, epoch: u8) {
        (self.epoch, self.mode, self.has_used_round_zero) = (epoch, Mode::Sealed, false);
        self.on_disk = None;
    }

    /// The state transfer, which is phase 1 for every register. Afterwards it votes in its epoch.
    pub(super) fn take_over(&mut self, spec: &Spec, sources: &[Self]) {
        sources.iter().for_each(|source| self.catch_up(spec, source));
        let is_transferred = |(_, entry): &Vote| match entry.version.revision {
            0 => spec.keeps(Rule::TakeOverUndecided),
            _ => spec.keeps(Rule::RevisionVotesAreUndecided),
        };
        for vote @ (ballot, entry) in sources.iter().filter_map(|source| source.vote).filter(is_transferred) {
            self.advance(entry.version.generation);
            if entry.version == self.open() && Some(vote) > self.vote {
                (self.vote, self.promised) = (Some(vote), self.promised.max(Some(ballot)));
            }
        }
        let first = if spec.keeps(Rule::FloorNeverFalls) { 0 } else { self.epoch };
        self.floor = (first..=self.epoch).map(|epoch| spec.roster(epoch).floor).fold(self.floor, u8::max);
        let stays = match self.learned {
            Some(_) => spec.keeps(Rule::KeepEntriesInForce),
            None => self.vote.is_some() && !spec.keeps(Rule::RaiseToFloor),
        };
        if !stays {
            self.advance(self.floor);
        }
        (self.mode, self.on_disk) = (Mode::Voting, None);
    }
}
