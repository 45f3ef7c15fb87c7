//! This node's cluster, its roster, and whether this store may vote.
//!
//! `reconfig::bootstrap` decides the first roster. `reconfig::transfer` prepares a store to vote under a new one.

use std::time::Duration;

use crate::rules::Rules;
use crate::types::{
    Bootstrap, ClusterId, Entry, Epoch, Error, Generation, NextRoster, Register, RetiringRoster, Roster,
    Seat, StoreId,
};
use crate::wire::{Claim, Hello};

use crate::replica::runtime::Identity;

/// Whether a learned bootstrap is on disk. The cluster ID is not sent to peers until it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Durability {
    /// Not in a batch yet.
    InMemory,
    /// In the batch that is being written.
    InFlight,
    /// On disk, or there is no bootstrap to write.
    Durable,
}

/// The short time after its seal in which a store still acknowledges heartbeats for the epoch in which it has voted.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Overlap {
    pub(crate) epoch: Epoch,
    pub(crate) quorum: usize,
    pub(crate) until: Duration,
    /// The store's last change before its seal. Later voters may not inherit an extension that it learns afterwards.
    pub(crate) last_change: u64,
}

#[derive(Clone)]
pub(crate) struct Membership {
    /// The cluster's name. An observer may not know it yet.
    name: Option<String>,
    /// The number of seats with which this node would bootstrap. With `None`, it only joins an existing cluster.
    configured: Option<u8>,
    /// Whether this node has met a seat of an existing cluster of this name. If so, it must not bootstrap another.
    has_met_cluster: bool,
    /// The ID of the last such cluster that had one.
    met_cluster: Option<ClusterId>,
    /// The latest known roster.
    roster: Roster,
    /// The previous roster, until a quorum is known to vote under the latest.
    previous: Option<Roster>,
    /// The last epoch in which this store could vote.
    voted_in: Epoch,
    durability: Durability,
    pub(crate) overlap: Option<Overlap>,
}

impl Membership {
    pub(crate) fn new(name: Option<String>, size: Option<u8>) -> Self {
        Self {
            name,
            configured: size,
            has_met_cluster: false,
            met_cluster: None,
            roster: Roster::empty(size.unwrap_or(1)),
            previous: None,
            voted_in: Epoch(0),
            durability: Durability::Durable,
            overlap: None,
        }
    }

    /// The membership of an observer that accepts only the seats of this cluster.
    pub(crate) fn expecting(name: Option<String>, cluster: ClusterId) -> Self {
        let mut membership = Self::new(name, None);
        membership.roster.cluster_id = Some(cluster);
        membership
    }

    pub(crate) fn name(&self) -> Option<&String> {
        self.name.as_ref()
    }

    /// The cluster's size: that of the latest roster, or the configured one of a node that is in no cluster yet.
    pub(crate) fn size(&self) -> Option<u8> {
        if self.cluster_id().is_some() { Some(self.seats()) } else { self.configured }
    }

    /// The number of seats in the latest known roster.
    pub(crate) fn seats(&self) -> u8 {
        self.roster.cluster_size
    }

    pub(crate) fn epoch(&self) -> Epoch {
        self.roster.epoch
    }

    pub(crate) fn roster(&self) -> &Roster {
        &self.roster
    }

    /// The roster before the latest, until a quorum is known to vote under the latest.
    pub(crate) fn previous(&self) -> Option<&Roster> {
        self.previous.as_ref()
    }

    /// Whether the latest roster is newer than the last one under which this store could vote.
    pub(crate) fn is_sealed(&self) -> bool {
        self.voted_in != self.roster.epoch
    }

    /// Whether this sealed store voted under the previous roster, and that had the same stores, as in a compaction.
    pub(crate) fn keeps_its_quorums(&self) -> bool {
        self.previous_with_same_stores().is_some_and(|previous| previous.epoch == self.voted_in)
    }

    fn previous_with_same_stores(&self) -> Option<&Roster> {
        self.previous.as_ref().filter(|previous| {
            previous.cluster_size == self.seats()
                && Seat::all(self.seats()).all(|seat| previous.holder(seat) == self.roster.holder(seat))
        })
    }

    /// Whether this store votes or has voted in one of the last two epochs, and they certainly have the same stores.
    /// An empty seat may have been filled unnoticed, unless the roster ends a compaction.
    pub(crate) fn bridges_epochs(&self) -> bool {
        self.previous_with_same_stores().is_some_and(|previous| {
            let is_full = Seat::all(self.seats()).all(|seat| previous.holder(seat).is_some());
            previous.epoch <= self.voted_in && (is_full || self.roster.floor > previous.floor)
        })
    }

    /// For a sealed store that is in both rosters: how many such stores meet every quorum of either.
    pub(crate) fn joint_quorum(&self, me: &Identity) -> Option<usize> {
        let previous = self.previous.as_ref().filter(|previous| {
            self.is_member(me) && me.seat.is_some_and(|seat| previous.holder(seat) == Some(me.store))
        })?;
        Some(self.roster.quorum().max(usize::from(previous.cluster_size) + 1 - previous.quorum()))
    }

    /// Unseals this store, so that it votes under the latest roster.
    pub(crate) fn start_voting(&mut self) {
        debug_assert!(self.is_sealed(), "a store starts voting once in each epoch");
        self.voted_in = self.roster.epoch;
    }

    /// Called once a quorum votes under the latest roster, so that no state transfer needs the previous one.
    pub(crate) fn forget_previous(&mut self) {
        self.previous = None;
    }

    /// Whether a store held a seat in the previous roster, and may still be needed for a state transfer.
    pub(crate) fn held_previously(&self, seat: Seat, store: StoreId) -> bool {
        self.previous.as_ref().is_some_and(|previous| previous.holder(seat) == Some(store))
    }

    /// `None` until the cluster is known to be bootstrapped.
    pub(crate) fn cluster_id(&self) -> Option<ClusterId> {
        self.roster.cluster_id
    }

    /// The cluster ID, once it is durable here and may be sent to peers.
    pub(crate) fn durable_cluster_id(&self) -> Option<ClusterId> {
        self.roster.cluster_id.filter(|_| self.durability == Durability::Durable)
    }

    pub(crate) fn holds(&self, rules: Rules, seat: Seat, store: StoreId) -> bool {
        match self.roster.holder(seat) {
            Some(holder) => holder == store || !rules.one_store_a_seat(),
            None => false,
        }
    }

    /// Whether this store has learned that it holds its seat, and has finished any state transfer into this epoch.
    pub(crate) fn may_vote(&self, rules: Rules, me: &Identity) -> bool {
        (!self.is_sealed() || !rules.sealed_seats_are_silent())
            && me.seat.is_some_and(|seat| self.holds(rules, seat, me.store))
    }

    pub(crate) fn may_bootstrap(&self) -> bool {
        self.cluster_id().is_none() && self.configured.is_some() && !self.has_met_cluster
    }

    /// Records whether a `Hello` reveals an existing cluster of this name, even if the peer is then refused.
    pub(crate) fn meet(&mut self, hello: &Hello) {
        let has_same_name = self.name.is_some() && self.name == hello.cluster;
        // A single-seat cluster is about to bootstrap, even if it has no ID yet.
        let is_alone = hello.cluster_size == Some(1) && self.configured != Some(1);
        let has_cluster = hello.cluster_id.is_some() || is_alone;
        if has_same_name && hello.claim.is_some() && has_cluster {
            self.has_met_cluster = true;
            self.met_cluster = hello.cluster_id.or(self.met_cluster);
        }
    }

    pub(crate) fn met_cluster(&self) -> Option<ClusterId> {
        self.met_cluster
    }

    /// Whether a cluster of this name exists, and this node is not in it.
    pub(crate) fn is_left_out(&self) -> bool {
        self.has_met_cluster && self.cluster_id().is_none()
    }

    /// Whether this node waits for its seat.
    pub(crate) fn waits(&self, rules: Rules, me: &Identity) -> bool {
        me.claim().is_some_and(|claim| self.waits_for(rules, &claim))
    }

    /// Whether a store waits for a seat: the seat does not exist yet, another store holds it, or the store was assigned
    /// a different seat and its node has yet to restart there.
    pub(crate) fn waits_for(&self, rules: Rules, claim: &Claim) -> bool {
        self.cluster_id().is_some()
            && !self.roster.has_removed(claim.store)
            && (claim.seat.get() > self.seats()
                || self.is_held_by_another(rules, claim)
                || self.roster.has_elsewhere(claim.seat, claim.store))
    }

    /// Whether this store is new in its seat, and has yet to finish the state transfer that lets it vote.
    pub(crate) fn is_catching_up(&self, me: &Identity) -> bool {
        let held_previously = me.seat.is_some_and(|seat| self.held_previously(seat, me.store));
        self.is_sealed() && self.is_member(me) && !held_previously
    }

    pub(crate) fn is_held_by_another(&self, rules: Rules, claim: &Claim) -> bool {
        self.roster.holder(claim.seat).is_some() && !self.holds(rules, claim.seat, claim.store)
    }

    /// Whether the claimed seat exists, and the store holds it or may get it.
    pub(crate) fn may_hold(&self, rules: Rules, claim: &Claim) -> bool {
        claim.seat.get() <= self.seats()
            && !self.roster.has_removed(claim.store)
            && !self.is_held_by_another(rules, claim)
            && !self.roster.has_elsewhere(claim.seat, claim.store)
    }

    /// Whether the latest roster assigns this store its seat. It may not be able to vote yet.
    pub(crate) fn is_member(&self, me: &Identity) -> bool {
        me.seat.is_some_and(|seat| self.roster.holder(seat) == Some(me.store))
    }

    /// For observers, which have no roster: takes the cluster's name and ID from the first seat that knows them, and
    /// the size and epoch from the most recent roster that a seat reports.
    pub(crate) fn adopt(&mut self, hello: &Hello) {
        if hello.claim.is_none() {
            return;
        }
        if self.name.is_none() {
            self.name = hello.cluster.clone();
        }
        let is_newer = match (self.roster.cluster_id, hello.cluster_id) {
            (None, Some(_)) => true,
            (None, None) => self.configured.is_none(),
            (ours, theirs) => ours == theirs && hello.epoch > self.roster.epoch,
        };
        let size = hello.cluster_size.and_then(|size| u8::try_from(size).ok());
        if let Some(size) = size.filter(|size| is_newer && Seat::new(*size).is_some()) {
            self.roster = Roster::empty(size);
            (self.roster.cluster_id, self.roster.epoch) = (hello.cluster_id, hello.epoch);
        }
    }

    /// Replays the stored roster decisions. Returns the floor of the last roster under which this store could vote.
    ///
    /// # Errors
    /// [`Error::Storage`] if a stored decision is invalid.
    pub(crate) fn restore(
        &mut self,
        rules: Rules,
        decided: Vec<(Register, Entry)>,
        voted_in: Epoch,
    ) -> Result<Generation, Error> {
        let mut floor = Generation(0);
        for (register, entry) in decided {
            self.apply(rules, &register, &entry).map_err(|why| Error::Storage { why })?;
            if self.roster.epoch <= voted_in {
                floor = self.roster.floor;
            }
        }
        self.voted_in = voted_in;
        Ok(floor)
    }

    /// Applies a decision about the roster: the bootstrap, a reconfiguration, or the filling of a seat.
    ///
    /// # Errors
    /// The reason, if the decision is invalid or belongs to another cluster.
    pub(crate) fn apply(&mut self, rules: Rules, register: &Register, entry: &Entry) -> Result<(), String> {
        let name = self.name.clone().unwrap_or_default();
        if Bootstrap::decides(&register.id) {
            let bootstrap = Bootstrap::read(&name, &entry.value)?;
            if self.roster.epoch == Epoch(0) {
                self.roster.bootstrap(&bootstrap);
            }
        } else if self.cluster_id().is_none() {
            // The decision is meaningless without the bootstrap, and arrives again with it.
        } else if let Some(epoch) = Bootstrap::ends_epoch(&register.id) {
            let next = NextRoster::read(&entry.value)?;
            let since =
                RetiringRoster::of(&register.id, &entry.value).map_or(epoch, |next| next.retired.since);
            if (since.min(epoch)..=epoch).contains(&self.roster.epoch) {
                // These stores also held their seats in the old roster, which this node may not have learned. The
                // removed stores come first, because a replacement did not hold its seat before.
                let held = next.removed.iter().chain(&next.seats);
                held.for_each(|held| self.roster.fill(held.seat, held.store));
                if !rules.floor_never_falls() {
                    self.roster.floor = Generation(0);
                }
                if self.roster.epoch < epoch {
                    self.roster = self.roster.then(&next);
                    self.roster.epoch = epoch;
                }
                let next = self.roster.then(&next);
                self.previous = Some(std::mem::replace(&mut self.roster, next));
            }
        } else {
            let (epoch, seat, store) = Bootstrap::read_seat(&register.id, &entry.value)?;
            let rosters = [Some(&mut self.roster), self.previous.as_mut()].into_iter().flatten();
            rosters
                .filter(|roster| roster.epoch == epoch || !rules.fill_seats_by_epoch())
                .for_each(|roster| roster.fill(seat, store));
        }
        Ok(())
    }

    /// Withholds the cluster ID from peers until the next batch is durable.
    pub(crate) fn bootstrap_learned(&mut self) {
        self.durability = Durability::InMemory;
    }

    /// Called when a batch starts.
    pub(crate) fn persisting(&mut self) {
        if self.durability == Durability::InMemory {
            self.durability = Durability::InFlight;
        }
    }

    /// Called when a batch is durable. Returns whether it contained the bootstrap.
    pub(crate) fn persisted(&mut self) -> bool {
        let durable = self.durability == Durability::InFlight;
        if durable {
            self.durability = Durability::Durable;
        }
        durable
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{Generation, NodeId, Opening, RequestId, Seated, Value};

    fn decided(seats: &[(u8, u8)]) -> (Register, Entry) {
        let seats = seats
            .iter()
            .map(|(seat, store)| Seated { seat: Seat::new(*seat).unwrap(), store: StoreId([*store; 16]) });
        let bootstrap = Bootstrap { cluster: "test".into(), cluster_size: 3, seats: seats.collect() };
        let register = Register { id: Bootstrap::register(), generation: Generation(0) };
        let value = Value::from_wire(&bootstrap);
        (register, Entry { value, leases: vec![], request: RequestId([1; 16]) })
    }

    #[test]
    fn a_store_votes_once_it_has_learned_that_it_holds_its_seat() {
        let me = Identity {
            seat: Seat::new(1),
            node: NodeId([1; 16]),
            boot: 1,
            store: StoreId([1; 16]),
            opening: Opening(1),
        };
        let mut membership = Membership::new(Some("test".into()), Some(3));
        assert!(!membership.may_vote(Rules::default(), &me));
        let (register, entry) = decided(&[(1, 1), (2, 2)]);
        membership.apply(Rules::default(), &register, &entry).unwrap();
        assert!(membership.may_vote(Rules::default(), &me));
        let other = Identity { store: StoreId([7; 16]), ..me };
        assert!(!membership.may_vote(Rules::default(), &other), "another store in the same seat");
    }

    #[test]
    fn a_replacement_is_not_the_previous_holder_of_its_seat() {
        let mut membership = Membership::new(Some("test".into()), Some(3));
        // This store has not learned yet that seat 3 was filled.
        let (register, entry) = decided(&[(1, 1), (2, 2)]);
        membership.apply(Rules::default(), &register, &entry).unwrap();
        let at = |seat, store| Seated { seat: Seat::new(seat).unwrap(), store: StoreId([store; 16]) };
        let next = NextRoster {
            cluster_size: 3,
            seats: vec![at(1, 1), at(2, 2), at(3, 4)],
            removed: vec![at(3, 3)],
            floor: Generation(0),
        };
        let register = Register { id: NextRoster::register(Epoch(0)), generation: Generation(0) };
        membership.apply(Rules::default(), &register, &Entry { value: next.to_value(), ..entry }).unwrap();
        let [removed, replacement] = [at(3, 3), at(3, 4)];
        assert_eq!(membership.roster().holder(replacement.seat), Some(replacement.store));
        assert!(
            membership.held_previously(removed.seat, removed.store)
                && !membership.held_previously(replacement.seat, replacement.store)
        );
    }

    #[test]
    fn the_cluster_id_is_withheld_until_the_bootstrap_is_durable() {
        let mut membership = Membership::new(Some("test".into()), Some(3));
        let (register, entry) = decided(&[(1, 1), (2, 2)]);
        membership.apply(Rules::default(), &register, &entry).unwrap();
        membership.bootstrap_learned();
        assert!(membership.cluster_id().is_some() && membership.durable_cluster_id().is_none());
        assert!(!membership.persisted(), "no batch has it yet");
        membership.persisting();
        assert!(membership.persisted());
        assert_eq!(membership.durable_cluster_id(), membership.cluster_id());
    }

    #[test]
    fn rejects_a_bootstrap_of_a_minority_or_another_cluster() {
        let mut membership = Membership::new(Some("test".into()), Some(3));
        let (register, entry) = decided(&[(1, 1)]);
        assert!(membership.apply(Rules::default(), &register, &entry).is_err());
        let mut another = Membership::new(Some("another".into()), Some(3));
        let (register, entry) = decided(&[(1, 1), (2, 2)]);
        assert!(another.apply(Rules::default(), &register, &entry).is_err());
    }
}
