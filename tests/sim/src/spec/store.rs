//! The state of one store, and how it changes. A method that returns `None` sends no reply.

use super::set::Set;
use super::{Id, Rule, Rules};

/// Names a register.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Version {
    pub(crate) generation: u8,
    pub(crate) revision: u8,
}

impl Version {
    pub(crate) fn first(generation: u8) -> Self {
        Self { generation, revision: 0 }
    }

    pub(crate) fn next(self) -> Self {
        Self { revision: self.revision + 1, ..self }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Entry {
    pub(crate) version: Version,
    pub(crate) lease: Id,
    /// The request ID, which also stands for the value.
    pub(crate) writer: Id,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Ballot {
    pub(crate) epoch: u8,
    pub(crate) round: u16,
    pub(crate) seat: Id,
    pub(crate) opening: u8,
}

pub(crate) type Vote = (Ballot, Entry);

/// Phase 2a: the entry to propose, given the highest vote among a quorum's promises.
pub(crate) fn adopt(rules: Rules, highest: Option<Vote>, own: Entry) -> Entry {
    highest.filter(|_| rules.keeps(Rule::HighestAcceptedWins)).map_or(own, |(_, entry)| entry)
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) enum Mode {
    #[default]
    Voting,
    /// It accepts nothing more in this epoch, so that the next can have a floor.
    Frozen,
    /// It has learned the roster of its epoch, and has yet to complete the state transfer.
    Sealed,
}

/// The part of a store that learning changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Row {
    generation: u8,
    learned: Option<Entry>,
    promised: Option<Ballot>,
    vote: Option<Vote>,
    receipts: Set,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Store {
    pub(crate) epoch: u8,
    pub(crate) mode: Mode,
    /// The number of crashes so far.
    pub(crate) opening: u8,
    /// The generation of a key without a row. So a row that is vacant at the floor is the same as none.
    pub(crate) floor: u8,
    pub(crate) generation: u8,
    /// The latest revision of that generation that it knows to be chosen.
    pub(crate) learned: Option<Entry>,
    /// The promise and the vote are for the [open register](Self::open).
    pub(crate) promised: Option<Ballot>,
    pub(crate) vote: Option<Vote>,
    /// Whether its seat has proposed in round 0 there. It is not durable.
    pub(crate) has_used_round_zero: bool,
    /// The leases whose ends it has accepted.
    pub(crate) flags: Set,
    /// The swaps that it knows to be chosen.
    pub(crate) receipts: Set,
    /// The highest version whose receipt it may have dropped.
    pub(crate) horizon: Option<Version>,
    /// What its disk still holds, if it has learned entries since and changed nothing else in the row.
    pub(crate) on_disk: Option<Row>,
}

impl Store {
    /// The first register that it has not learned.
    pub(crate) fn open(&self) -> Version {
        self.learned.map_or(Version::first(self.generation), |entry| entry.version.next())
    }

    fn reset(&mut self, generation: u8, learned: Option<Entry>) {
        *self = Self { generation, learned, promised: None, vote: None, has_used_round_zero: false, ..*self };
    }

    /// Records that the generations before this one are over.
    pub(crate) fn advance(&mut self, generation: u8) {
        if generation > self.generation {
            self.reset(generation.max(self.floor), None);
            self.on_disk = None;
        }
    }

    /// Handles the generation that a query names.
    pub(crate) fn enter(&mut self, rules: Rules, generation: u8) -> Option<()> {
        self.advance(generation);
        (generation == self.generation || !rules.keeps(Rule::StaleGenerations)).then_some(())
    }

    /// Phase 1b. Returns the vote so far.
    pub(crate) fn promise(&mut self, rules: Rules, version: Version, ballot: Ballot) -> Option<Option<Vote>> {
        self.enter(rules, version.generation)?;
        let open = self.open().revision;
        let may_skip = self.learned.is_some() && !rules.keeps(Rule::LearnBeforeNextVote);
        let is_open = version.revision == open || version.revision > open && may_skip;
        if !is_open || self.promised > Some(ballot) && rules.keeps(Rule::KeepPromises) {
            return None;
        }
        (self.promised, self.on_disk) = (self.promised.max(Some(ballot)), None);
        Some(self.vote.filter(|(_, entry)| entry.version == version))
    }

    /// Phase 2b. Returns whether the vote is flagged.
    pub(crate) fn accept(&mut self, rules: Rules, (ballot, entry): Vote) -> Option<bool> {
        self.refuse_if_frozen(rules)?;
        let is_flagged = self.flags.has(entry.lease);
        if is_flagged && entry.version.revision > 0 && rules.keeps(Rule::NoVotesAfterAnEnd) {
            return None;
        }
        self.promise(rules, entry.version, ballot)?;
        self.vote = Some((ballot, entry));
        Some(is_flagged)
    }

    /// All proposals for an end register are the same, so it needs no ballots.
    pub(crate) fn accept_end(&mut self, rules: Rules, lease: Id) -> Option<()> {
        self.refuse_if_frozen(rules)?;
        self.flags.insert(lease);
        Some(())
    }

    fn refuse_if_frozen(&self, rules: Rules) -> Option<()> {
        (self.mode != Mode::Frozen || !rules.keeps(Rule::BoundSeatsAreSilent)).then_some(())
    }

    /// Whether its seat may propose in round 0, if it is the home seat.
    pub(crate) fn may_use_round_zero(&self, rules: Rules) -> bool {
        (self.promised.is_none() && !self.has_used_round_zero || !rules.keeps(Rule::HomeOnce))
            && (self.opening == 0 || !rules.keeps(Rule::FenceBeforeRoundZero))
    }

    /// Records a chosen entry. It may skip revisions, and then lacks their receipts.
    pub(crate) fn learn(&mut self, rules: Rules, entry: Entry) {
        if entry.version >= self.open() {
            self.reset(entry.version.generation, Some(entry));
            if entry.version.revision > 0 && rules.keeps(Rule::KeepReceipts) {
                self.receipts.insert(entry.writer);
            }
        }
    }

    /// Learns an entry without writing that yet.
    pub(crate) fn learn_lazily(&mut self, rules: Rules, entry: Entry) {
        let Self { generation, learned, promised, vote, receipts, .. } = *self;
        self.on_disk.get_or_insert(Row { generation, learned, promised, vote, receipts });
        self.learn(rules, entry);
    }

    /// Drops the receipt of an entry.
    pub(crate) fn expire(&mut self, rules: Rules, entry: Entry) {
        self.on_disk = None;
        self.receipts.remove(entry.writer);
        if rules.keeps(Rule::ReceiptsLeaveAHorizon) {
            self.horizon = self.horizon.max(Some(entry.version));
        }
    }

    /// Whether it has a vacant row that it may drop. At the floor that changes nothing, so it is not a step.
    pub(crate) fn may_forget(&self, rules: Rules) -> bool {
        self.learned.is_none() && self.promised.is_none() && !rules.keeps(Rule::ForgetAtFloor)
    }

    pub(crate) fn forget(&mut self) {
        self.generation = self.floor;
    }

    pub(crate) fn crash(&mut self, rules: Rules) {
        (self.opening, self.has_used_round_zero) = (self.opening + 1, false);
        if let Some(Row { generation, learned, promised, vote, receipts }) = self.on_disk.take() {
            *self = Self { generation, learned, promised, vote, receipts, ..*self };
        }
        match rules.without {
            Some(Rule::PersistPromises) => self.promised = self.vote.map(|(ballot, _)| ballot),
            Some(Rule::PersistBeforeAnswer) => self.vote = None,
            Some(Rule::PersistEnds) => self.flags = Set::default(),
            Some(Rule::PersistBound) if self.mode == Mode::Frozen => self.mode = Mode::Voting,
            _ => {}
        }
    }

    pub(crate) fn catch_up(&mut self, rules: Rules, source: &Self) {
        match source.learned {
            Some(entry) if rules.keeps(Rule::TakeOverLearned) => self.learn(rules, entry),
            None if source.generation > source.floor => self.advance(source.generation),
            _ => {}
        }
        if rules.keeps(Rule::CatchUpWithEnds) {
            self.flags.merge(source.flags);
        }
        if rules.keeps(Rule::CatchUpWithReceipts) {
            self.receipts.merge(source.receipts);
        }
        if rules.keeps(Rule::CatchUpWithHorizons) {
            self.horizon = self.horizon.max(source.horizon);
        }
    }

    pub(crate) fn freeze(&mut self) {
        (self.mode, self.on_disk) = (Mode::Frozen, None);
    }

    pub(crate) fn seal(&mut self, epoch: u8) {
        (self.epoch, self.mode, self.has_used_round_zero) = (epoch, Mode::Sealed, false);
        self.on_disk = None;
    }

    /// The state transfer, which is phase 1 for every register. Afterwards it votes in its epoch.
    pub(crate) fn take_over(&mut self, rules: Rules, sources: &[Self], floor: u8) {
        sources.iter().for_each(|source| self.catch_up(rules, source));
        let is_transferred = |(_, entry): &Vote| match entry.version.revision {
            0 => rules.keeps(Rule::TakeOverUndecided),
            _ => rules.keeps(Rule::RevisionVotesAreUndecided),
        };
        for vote @ (ballot, entry) in sources.iter().filter_map(|source| source.vote).filter(is_transferred) {
            self.advance(entry.version.generation);
            if entry.version == self.open() && Some(vote) > self.vote {
                (self.vote, self.promised) = (Some(vote), self.promised.max(Some(ballot)));
            }
        }
        self.floor = self.floor.max(floor);
        let stays = match self.learned {
            Some(_) => rules.keeps(Rule::KeepEntriesInForce),
            None => self.vote.is_some() && !rules.keeps(Rule::RaiseToFloor),
        };
        if !stays {
            self.advance(self.floor);
        }
        (self.mode, self.on_disk) = (Mode::Voting, None);
    }
}
