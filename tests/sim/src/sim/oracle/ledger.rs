//! The proposals, votes and choices of one cluster.

use std::cell::Cell;
use std::collections::BTreeMap;

use paxoskv_core::codec::Reader;
use paxoskv_core::{
    Ballot, Bootstrap, Entry, Generation, KeyId, KeyVersion, Lease, Register, RequestId, StoreId, Value,
};

use super::rosters::Rosters;
use crate::sim::disk::{Disk, is_session};

/// One ballot that has reached phase 2.
pub(super) struct Proposal {
    pub(super) ballot: Ballot,
    entry: Entry,
    /// Members of the ballot's epoch whose vote is durable.
    pub(super) voters: Vec<StoreId>,
    has_quorum: bool,
    /// The logical time at which it was first seen.
    since: u64,
}

/// A chosen entry.
pub struct Choice {
    /// The register's generation.
    pub generation: Generation,
    /// The entry.
    pub entry: Entry,
    /// Its position among all choices of the cluster, from 1.
    number: u64,
    /// Whether any node has stored or reported it as chosen.
    is_learned: Cell<bool>,
}

impl Choice {
    /// Whether this is its entry, as seats hold it or as clients get it.
    pub fn is(&self, entry: &Entry) -> bool {
        self.entry == *entry || self.entry.clone().with_stamp(self.entry.stamp()) == *entry
    }

    /// The generation and the revision.
    pub fn version(&self) -> KeyVersion {
        KeyVersion { generation: self.generation, revision: self.entry.revision() }
    }
}

/// The proposals, votes and choices of one cluster.
pub struct Ledger {
    pub(super) rosters: Rosters,
    /// By register and revision. Each revision is an instance of Paxos.
    proposals: BTreeMap<(Register, u64), Vec<Proposal>>,
    /// Each key's choices, by rising version.
    chosen: BTreeMap<KeyId, Vec<Choice>>,
    /// Leases whose end is chosen, with the number of that choice.
    ended: BTreeMap<Lease, u64>,
    /// The version that each mutable put or swap has written, by its own latch. TTL sessions are left out.
    written: BTreeMap<Lease, KeyVersion>,
    choices: u64,
    /// Whether the bootstrap names an upgrade key. Stores then derive that, without any vote.
    starts_finished: bool,
}

impl Ledger {
    pub(super) fn of_bootstrap(value: &Value) -> Option<Self> {
        let starts_finished = Reader::new(value.cbor()).array() == Ok(4);
        Some(Self { starts_finished, ..Self::new(&Bootstrap::from_value(value)?) })
    }

    fn new(bootstrap: &Bootstrap) -> Self {
        let (proposals, chosen, ended, written) = Default::default();
        Self {
            rosters: Rosters::new(bootstrap),
            proposals,
            chosen,
            ended,
            written,
            choices: 0,
            starts_finished: false,
        }
    }

    /// The number of choices so far. It serves as the cluster's logical time.
    pub fn now(&self) -> u64 {
        self.choices
    }

    /// Each key's newest choice at logical time `at`.
    pub fn newest_at(&self, at: u64) -> impl Iterator<Item = (&KeyId, &Choice)> {
        self.chosen.iter().filter_map(move |(id, all)| Some((id, all.iter().rfind(|one| one.number <= at)?)))
    }

    /// Each key's newest choice.
    pub fn newest(&self) -> impl Iterator<Item = (&KeyId, &Choice)> {
        self.newest_at(self.choices)
    }

    /// One key's newest choice.
    pub fn newest_of(&self, id: &KeyId) -> Option<&Choice> {
        self.chosen.get(id)?.last()
    }

    /// One key's choices, by rising version.
    pub fn choices_of(&self, id: &KeyId) -> &[Choice] {
        self.chosen.get(id).map_or(&[], Vec::as_slice)
    }

    /// The leases whose end is chosen.
    pub fn ended(&self) -> impl Iterator<Item = &Lease> {
        self.ended.keys()
    }

    /// The version that a mutable put or a swap has written.
    pub fn written_by(&self, request: RequestId) -> Option<KeyVersion> {
        self.written.get(&Lease::own_latch(request)).copied()
    }

    /// Whether a version was chosen, but its entry has ended and no node has ever learned it. Then it has had no effect.
    pub fn is_void(&self, id: &KeyId, version: KeyVersion) -> bool {
        let mut choices = self.choices_of(id).iter().filter(|choice| choice.version() == version);
        choices.any(|choice| !choice.is_learned.get() && !self.is_in_force(&choice.entry, self.now()))
    }

    /// Whether the end of a lease is chosen.
    pub fn has_ended(&self, lease: &Lease) -> bool {
        self.ended.contains_key(lease)
    }

    /// Whether none of an entry's leases had ended at logical time `at`.
    pub fn is_in_force(&self, entry: &Entry, at: u64) -> bool {
        entry.leases.iter().all(|lease| self.ended.get(lease).is_none_or(|ended| *ended > at))
    }

    /// Whether the disks that satisfy `test` are a quorum of any one roster.
    pub fn is_any_quorum(&self, disks: &[Disk], test: impl Fn(&Disk) -> bool) -> bool {
        self.rosters.all().any(|(_, members)| members.is_quorum(disks, &test))
    }

    /// Whether a store is a member of the latest roster under which a quorum durably votes.
    pub fn is_needed(&self, disks: &[Disk], disk: &Disk) -> bool {
        let mut rosters = self.rosters.all();
        let working = rosters.find(|(epoch, members)| members.is_quorum(disks, |one| one.voted_in >= *epoch));
        working.is_some_and(|(_, members)| members.seat_of(disk).is_some())
    }

    pub(super) fn proposals(&self, register: &Register, revision: u64) -> &[Proposal] {
        self.proposals.get(&(register.clone(), revision)).map_or(&[], Vec::as_slice)
    }

    /// The choice for one revision of a register.
    pub fn choice(&self, register: &Register, revision: u64) -> Option<&Choice> {
        let covers = |entry: &Entry| (entry.first_revision()..=entry.revision()).contains(&revision);
        self.chosen
            .get(&register.id)?
            .iter()
            .rfind(|choice| choice.generation == register.generation && covers(&choice.entry))
    }

    /// Checks a node's claim that an entry is chosen.
    ///
    /// # Errors
    /// If another entry is chosen, or none.
    pub fn check_chosen(&self, register: &Register, entry: &Entry) -> Result<(), String> {
        match self.choice(register, entry.revision()) {
            Some(choice) if choice.is(entry) => {
                choice.is_learned.set(true);
                Ok(())
            }
            Some(_) => Err(format!("a node reports another entry than the chosen one in {register:?}")),
            None if self.starts_finished && register.id.bucket() == "$upgrade" => Ok(()),
            None => Err(format!("a node reports an entry as chosen that has no quorum in {register:?}")),
        }
    }

    /// Whether none of an entry's leases had ended when it was first proposed. Otherwise it was never in force.
    pub fn was_proposed_in_force(&self, register: &Register, entry: &Entry) -> bool {
        let entry = self
            .choice(register, entry.revision())
            .filter(|choice| choice.is(entry))
            .map_or(entry, |choice| &choice.entry);
        let mut proposals = self.proposals(register, entry.first_revision()).iter();
        proposals.any(|one| one.entry == *entry && self.is_in_force(entry, one.since))
    }

    /// Checks that a key has reached a generation: the previous entry has ended, and no generation is skipped except up
    /// to a floor.
    ///
    /// # Errors
    /// If it has not.
    pub fn check_begun(&self, register: &Register) -> Result<(), String> {
        let all = self.choices_of(&register.id);
        let previous = all.iter().rfind(|choice| choice.generation < register.generation);
        if previous.is_some_and(|choice| self.is_in_force(&choice.entry, self.choices)) {
            return Err(format!("{register:?} is used while the previous entry is in force"));
        }
        let next = previous.map_or(Generation(0), |choice| choice.generation.next());
        if register.generation != next && !self.rosters.is_floor(register.generation) {
            return Err(format!("{register:?} is used, but the key has only reached generation {next}"));
        }
        Ok(())
    }

    /// A revision is proposed only after the previous one is chosen, and keeps its leases. Only a tombstone follows a
    /// write-once entry, and nothing follows a tombstone.
    fn check_successor(&self, register: &Register, next: &Entry) -> Result<(), String> {
        let Some(previous) = next.first_revision().checked_sub(1) else { return self.check_begun(register) };
        let base = self.choice(register, previous).map(|choice| &choice.entry);
        let may_follow = base.is_some_and(|base| {
            let is_erasable = base.stamp().is_none() && base.leases.contains(&Lease::own_latch(base.request));
            (base.is_mutable() || is_erasable && next.is_tombstone())
                && base.revision() == previous
                && (base.request, &base.leases) == (next.request, &next.leases)
        });
        if may_follow { Ok(()) } else { Err(format!("{next:?} is proposed after {base:?} in {register:?}")) }
    }

    pub(super) fn check_decided(
        &self,
        register: &Register,
        revision: u64,
        ballot: Ballot,
    ) -> Result<(), String> {
        match self.proposals(register, revision).iter().any(|one| one.ballot == ballot && one.has_quorum) {
            true => Ok(()),
            false => Err(format!("ballot {ballot} of {register:?} is announced as decided without a quorum")),
        }
    }

    /// Records that a ballot carries an entry.
    pub(super) fn propose(
        &mut self,
        register: &Register,
        ballot: Ballot,
        entry: &Entry,
    ) -> Result<(), String> {
        if let Some(known) =
            self.proposals(register, entry.first_revision()).iter().find(|one| one.ballot == ballot)
        {
            return match known.entry == *entry {
                true => Ok(()),
                false => Err(format!("ballot {ballot} of {register:?} was used for two entries")),
            };
        }
        self.check_successor(register, entry)?;
        let proposals = self.proposals.entry((register.clone(), entry.first_revision())).or_default();
        proposals.push(Proposal {
            ballot,
            entry: entry.clone(),
            voters: Vec::new(),
            has_quorum: false,
            since: self.choices,
        });
        check_higher_ballots(register, proposals)
    }

    /// Counts a durable vote. Only a member of the ballot's epoch has one.
    pub(super) fn vote(
        &mut self,
        register: &Register,
        revision: u64,
        ballot: Ballot,
        disk: &Disk,
    ) -> Result<(), String> {
        let members = self.rosters.of(ballot.epoch).filter(|members| members.seat_of(disk).is_some());
        let (Some(members), Some(store)) = (members, disk.store) else {
            return Err(format!("a store without a seat in that epoch votes at {ballot} in {register:?}"));
        };
        let proposals =
            self.proposals.get_mut(&(register.clone(), revision)).map_or(&mut [][..], Vec::as_mut_slice);
        let Some(proposal) = proposals.iter_mut().find(|one| one.ballot == ballot) else {
            return Err(format!(
                "a store votes at {ballot} in {register:?}, which its cluster never proposed"
            ));
        };
        if !proposal.voters.contains(&store) {
            proposal.voters.push(store);
        }
        if proposal.has_quorum || proposal.voters.len() < members.quorum() {
            return Ok(());
        }
        proposal.has_quorum = true;
        let entry = proposal.entry.clone();
        check_higher_ballots(register, proposals)?;
        self.choose(register, entry)
    }

    fn choose(&mut self, register: &Register, entry: Entry) -> Result<(), String> {
        if self.choice(register, entry.first_revision()).is_some() {
            return Ok(()); // The same entry, by `check_higher_ballots`.
        }
        // Late votes can still choose a revision of an entry that has ended.
        if entry.revision() == 0
            && self.newest_of(&register.id).is_some_and(|newest| newest.generation > register.generation)
        {
            return Err(format!("{register:?} is chosen after a later generation"));
        }
        self.check_successor(register, &entry)?;
        self.choices += 1;
        self.rosters.record(&register.id, &entry)?;
        self.ended.extend(Lease::of_end(&register.id).map(|lease| (lease, self.choices)));
        let choice = Choice {
            generation: register.generation,
            entry,
            number: self.choices,
            is_learned: Cell::new(false),
        };
        if let Some(stamp) = choice.entry.stamp().filter(|_| !is_session(&register.id)) {
            let earlier = self.written.insert(Lease::own_latch(stamp.writer), choice.version());
            if let Some(earlier) = earlier.filter(|_| stamp.revision > 0) {
                return Err(format!(
                    "one swap has written {earlier} and {} of {:?}",
                    choice.version(),
                    register.id
                ));
            }
        }
        let all = self.chosen.entry(register.id.clone()).or_default();
        all.insert(all.partition_point(|other| other.version() < choice.version()), choice);
        Ok(())
    }
}

/// Invariant P2b of *Paxos Made Simple*, which implies agreement: every ballot above one with a quorum carries its
/// entry.
fn check_higher_ballots(register: &Register, proposals: &[Proposal]) -> Result<(), String> {
    let Some(first) = proposals.iter().filter(|one| one.has_quorum).min_by_key(|one| one.ballot) else {
        return Ok(());
    };
    match proposals.iter().find(|other| other.ballot > first.ballot && other.entry != first.entry) {
        Some(other) => Err(format!(
            "an entry is chosen at {} in {register:?}, and another is proposed at {}",
            first.ballot, other.ballot
        )),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use paxoskv_core::{Bucket, Epoch, Key, NextRoster, Opening, Round, Seat, Seated, Value};

    use super::*;

    fn seats(count: u8) -> Vec<Seated> {
        Seat::all(count).map(|seat| Seated { seat, store: StoreId([seat.get(); 16]) }).collect()
    }

    fn ledger() -> Ledger {
        Ledger::new(&Bootstrap { cluster: "test".into(), cluster_size: 3, seats: seats(3) })
    }

    fn entry(value: Value) -> Entry {
        Entry { value, leases: Vec::new(), request: RequestId([1; 16]) }
    }

    fn key() -> (Register, Entry) {
        let id = KeyId::new(Bucket::default(), Key::new("key").unwrap());
        (Register { id, generation: Generation(0) }, entry(Value::new(&1).unwrap()))
    }

    fn vote(
        ledger: &mut Ledger,
        put: &(Register, Entry),
        epoch: u64,
        round: u64,
        store: u8,
    ) -> Result<(), String> {
        let seat = Seat::new(1).unwrap();
        let ballot = Ballot { epoch: Epoch(epoch), round: Round(round), seat, opening: Opening(1) };
        let mut disk = Disk::default();
        disk.store = Some(StoreId([store; 16]));
        ledger.propose(&put.0, ballot, &put.1)?;
        ledger.vote(&put.0, put.1.revision(), ballot, &disk)
    }

    #[test]
    fn each_revision_is_decided_separately_and_in_order() {
        let (mut ledger, (register, entry)) = (ledger(), key());
        let after = |(_, base): &(Register, Entry), writer| {
            (register.clone(), base.successor(RequestId([writer; 16]), Some(base.value.clone())))
        };
        let put = (register.clone(), entry.into_mutable());
        let swap = after(&put, 2);
        vote(&mut ledger, &put, 0, 0, 1).unwrap();
        assert!(vote(&mut ledger, &swap, 0, 0, 1).is_err(), "revision 0 is not chosen");
        vote(&mut ledger, &put, 0, 0, 2).unwrap();
        vote(&mut ledger, &swap, 0, 0, 1).unwrap();
        assert!(ledger.check_chosen(&swap.0, &swap.1).is_err(), "votes for revision 0 do not count");
        assert!(vote(&mut ledger, &after(&put, 3), 0, 0, 2).is_err(), "one ballot has two entries");
        vote(&mut ledger, &swap, 0, 0, 2).unwrap();
        assert!(vote(&mut ledger, &after(&put, 3), 0, 1, 2).is_err(), "revision 1 is chosen");
        vote(&mut ledger, &after(&swap, 2), 0, 0, 1).unwrap();
        assert!(vote(&mut ledger, &after(&swap, 2), 0, 0, 2).is_err(), "one swap is chosen twice");
    }

    #[test]
    fn votes_at_different_ballots_do_not_add_up() {
        let (mut ledger, put) = (ledger(), key());
        vote(&mut ledger, &put, 0, 1, 1).unwrap();
        vote(&mut ledger, &put, 0, 2, 2).unwrap();
        assert!(ledger.check_chosen(&put.0, &put.1).is_err());
        vote(&mut ledger, &put, 0, 2, 3).unwrap();
        assert_eq!(ledger.check_chosen(&put.0, &put.1), Ok(()));
    }

    #[test]
    fn a_ballot_needs_the_quorum_and_the_stores_of_its_own_epoch() {
        let (mut ledger, put) = (ledger(), key());
        let next = NextRoster { cluster_size: 1, seats: seats(1), removed: Vec::new(), floor: Generation(0) };
        let register = Register { id: NextRoster::register(Epoch(0)), generation: Generation(0) };
        let shrink = (register, entry(next.to_value()));
        vote(&mut ledger, &shrink, 0, 1, 1).unwrap();
        vote(&mut ledger, &shrink, 0, 1, 2).unwrap();
        vote(&mut ledger, &put, 0, 1, 1).unwrap();
        assert!(vote(&mut ledger, &put, 1, 1, 2).is_err(), "store 2 has no seat in epoch 1");
        assert!(ledger.check_chosen(&put.0, &put.1).is_err(), "one vote is no quorum in epoch 0");
        vote(&mut ledger, &put, 1, 1, 1).unwrap();
        assert_eq!(ledger.check_chosen(&put.0, &put.1), Ok(()));
    }
}
