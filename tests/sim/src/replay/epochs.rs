//! A store's way through the epochs: voting, freezing, sealing and the state transfer.

use std::collections::BTreeMap;

use paxoskv_core::Opening;
use paxoskv_core::paxos::Acceptor;

use super::batches::{Reply, flags, raised_to_floor};
use super::registers::LEASE;
use super::{Checked, Omission, RULES, Replay, Step, require, small};
use crate::sim::trace::{Standing, Write};
use crate::spec::store::{Mode, Store};

/// One store, in the specification and on its disk.
#[derive(Clone, Default)]
pub(super) struct Replayed {
    pub(super) state: Store,
    pub(super) standing: Standing,
    /// The first opening in which it knew its cluster. No earlier one can have proposed anything.
    pub(super) joined_in: Opening,
    row: Option<Acceptor>,
    /// By epoch: its state when it was sealed, and when it began to vote. A state transfer from it has at least that.
    sealed: BTreeMap<u8, Snapshot>,
    voting: BTreeMap<u8, Snapshot>,
    /// The epochs in which it was frozen.
    frozen_in: Vec<u8>,
}

#[derive(Clone, Copy)]
struct Snapshot {
    store: usize,
    state: Store,
    time: usize,
}

impl<'a> Replay<'a> {
    pub(super) fn replay_write(&mut self, write: &'a Write) -> Checked {
        let (store, after) = (write.store, write.standing);
        let before = std::mem::replace(&mut self.stores[store].standing, after);
        self.roster(small(after.newest.0)?)?;
        if !before.knows_cluster {
            self.stores[store].joined_in = after.opening;
        }
        if after.opening > before.opening {
            small(after.opening.0)?;
            self.stores[store].state.crash(RULES);
        }
        if let Some(row) = write.rows.get(self.id) {
            self.stores[store].row = row.clone();
        }
        let mut old = self.replies(write)?;
        let mut new = old.split_off(old.partition_point(|reply| reply.epoch <= before.voted_in));
        self.deliver_all(store, before, &old)?;
        self.snapshot_at_seal(store, small(after.newest.0)?);
        let takes_over = after.voted_in > before.voted_in;
        if takes_over {
            new.extract_if(.., |reply| reply.omits_vote()).for_each(|_| self.coverage.omit(Omission::Reply));
            self.snapshot_at_seal(store, small(after.voted_in.0)?);
            self.take_over(store, new.first())?;
        }
        self.deliver_all(store, Standing { is_sealed: !takes_over, ..after }, &new)?;
        if write.rows.contains_key(self.id) {
            self.check_row(store)?;
        } else if !old.is_empty() || !new.is_empty() {
            self.check_unwritten(store)?;
        }
        if after.is_frozen && (takes_over || !before.is_frozen) {
            let replayed = &mut self.stores[store];
            replayed.state.freeze();
            replayed.frozen_in.push(replayed.state.epoch);
            self.coverage.count(Step::Freeze);
        }
        Ok(())
    }

    fn votes(&self, store: usize, standing: Standing) -> Checked<bool> {
        Ok(!standing.is_sealed && self.roster(small(standing.voted_in.0)?)?.stores.contains(&store))
    }

    fn deliver_all(&mut self, store: usize, standing: Standing, replies: &[Reply<'a>]) -> Checked {
        for reply in replies {
            require(reply.epoch == standing.voted_in && self.votes(store, standing)?, || {
                format!("store {store} replies in {:?}, in which it does not vote", reply.epoch)
            })?;
            self.deliver(store, reply)?;
        }
        Ok(())
    }

    /// The row of a store that does not vote is checked by its next state transfer.
    fn check_row(&mut self, store: usize) -> Checked {
        let Replayed { state, standing, ref row, .. } = self.stores[store];
        let target = self.store_of_row(store, &raised_to_floor(row.as_ref(), state.floor))?;
        if self.votes(store, standing)? {
            return self.reach_row(store, &target);
        }
        if (target.open(), target.vote) > (state.open(), state.vote) {
            self.stores[store].state = Store { epoch: state.epoch, floor: state.floor, ..target };
        }
        Ok(())
    }

    /// Replies without a write may show no change other than learning.
    fn check_unwritten(&mut self, store: usize) -> Checked {
        let Replayed { mut state, ref row, .. } = self.stores[store];
        let durable = self.store_of_row(store, &raised_to_floor(row.as_ref(), state.floor))?;
        state.crash(RULES);
        let is_durable = (state.open(), state.vote) == (durable.open(), durable.vote);
        require(is_durable && state.promised <= durable.promised, || {
            format!("store {store} replies from {state:?}, but its disk has {durable:?}")
        })
    }

    /// Leaves out the rest of this batch, which may hold what the store has taken over since it listed its state.
    fn snapshot_at_seal(&mut self, store: usize, epoch: u8) {
        let Replayed { state, sealed, .. } = &mut self.stores[store];
        sealed.entry(epoch).or_insert(Snapshot { store, state: *state, time: self.now.saturating_sub(1) });
    }

    /// A store starts to vote. Its first reply, or else its row, must cover the states of a sealed quorum or a voter.
    fn take_over(&mut self, store: usize, first: Option<&Reply>) -> Checked {
        let epoch = small(self.stores[store].standing.voted_in.0)?;
        let floor = self.floor(epoch)?;
        let row = first.map_or_else(
            || raised_to_floor(self.stores[store].row.as_ref(), floor),
            |reply| reply.row.clone(),
        );
        let shown = self.store_of_row(store, &row)?;
        self.check_begun(shown.generation)?;
        let is_enough = |source: &Snapshot| self.has_taken_over(store, &shown, source, floor);
        let (previous, current) = (self.roster(epoch - 1)?, self.roster(epoch)?);
        let sealed = previous.stores.iter().filter_map(|source| self.stores[*source].sealed.get(&epoch));
        let mut voting = current.stores.iter().filter_map(|source| self.stores[*source].voting.get(&epoch));
        let has_sources = sealed.filter(|source| is_enough(source)).count() >= previous.quorum;
        let own = Snapshot { store, state: self.stores[store].state, time: self.now };
        require(is_enough(&own) && (has_sources || voting.any(is_enough)), || {
            format!("store {store} votes in epoch {epoch} with {shown:?}, which no state transfer gives it")
        })?;
        let promised = shown.vote.map(|(ballot, _)| ballot);
        let state = Store { epoch, floor, mode: Mode::Voting, promised, ..shown };
        self.stores[store].state = state;
        self.stores[store].voting.insert(epoch, Snapshot { store, state, time: self.now });
        self.coverage.count(Step::TakeOver);
        // What it has from a store that already votes in this epoch becomes its own vote.
        let own_vote = shown.vote.filter(|(ballot, _)| ballot.epoch == epoch);
        own_vote.map_or(Ok(()), |vote| self.count_vote(store, vote, true))
    }

    /// Whether a state transfer from `source` would add nothing to what a store has shown.
    fn has_taken_over(&self, store: usize, shown: &Store, source: &Snapshot, floor: u8) -> bool {
        let held = shown.learned.or(shown.vote.map(|(_, entry)| entry));
        let leases = held.map_or(&[][..], |entry| self.registers.leases(entry));
        let flags_of = |store, time: usize| {
            flags(leases.iter().any(|lease| self.index.was_flagged(store, lease, time + 1)))
        };
        let own = Store { flags: flags_of(store, self.now), ..*shown };
        let mut merged = own;
        merged.take_over(
            RULES,
            &[Store { flags: flags_of(source.store, source.time), ..source.state }],
            floor,
        );
        let has_receipt =
            |write| self.index.receipts.has_caught_up(write, (store, self.now), (source.store, source.time));
        (merged.open(), merged.vote, merged.flags.has(LEASE)) == (own.open(), own.vote, own.flags.has(LEASE))
            && self.registers.writes().all(has_receipt)
    }

    /// The highest floor up to an epoch. Each rise needs a quorum that was frozen in the epoch before.
    fn floor(&self, epoch: u8) -> Checked<u8> {
        let mut floor = 0;
        for before in 0..epoch {
            let (previous, named) = (self.roster(before)?, small(self.roster(before + 1)?.floor.0)?);
            let frozen =
                previous.stores.iter().filter(|store| self.stores[**store].frozen_in.contains(&before));
            require(named <= floor || frozen.count() >= previous.quorum, || {
                format!("floor {named} follows epoch {before}, in which no quorum froze")
            })?;
            floor = floor.max(named);
        }
        Ok(floor)
    }
}
