//! Disks that are lost for good, seats that move, clusters that grow and shrink, and what an operator does about that.

use std::time::Duration;

use paxoskv_core::replica::Replica;
use paxoskv_core::wire::{Op, Outcome};
use paxoskv_core::{
    CallId, Entry, Epoch, Generation, NextRoster, RequestId, Seat, SeatState, SeatStatus, Status, StoreId,
    quorum,
};

use super::{Event, Host, World};
use crate::sim::disk::Disk;
use paxoskv_support::dice::Stream;

const OPERATOR: Stream = Stream::Other("operator", 0);

/// A change of the roster that the operator wants.
#[derive(Clone, Copy, Debug)]
pub(super) struct Change {
    goal: Goal,
    /// The epoch that is to end with it.
    epoch: Epoch,
    /// What was asked last.
    call: Option<CallId>,
}

#[derive(Clone, Copy, Debug)]
enum Goal {
    /// This store is to leave its seat. The node that waits for a new seat may be its heir.
    Replace(StoreId, Option<Seat>),
    /// The cluster is to have so many seats.
    Resize(u8),
}

impl Goal {
    /// The roster that is to follow, if enough of its seats would be up.
    fn next(self, status: &Status) -> Option<NextRoster> {
        let next = match self {
            // Like the CLI, the operator removes only a store that the status lists.
            Self::Replace(..) if self.is_done(status) => return None,
            Self::Replace(store, None) => return Some(NextRoster::without(status, store)),
            Self::Replace(store, Some(seat)) => {
                let waits = |other: &&SeatStatus| other.state == SeatState::Waiting && other.seat == seat;
                let heir = status.seats.iter().find(waits)?.store?;
                return Some(NextRoster::exchanged(status, store, heir));
            }
            Self::Resize(size) => NextRoster::resized(status, size),
        };
        let alone = status.cluster_size == 1;
        let up = status.seats.iter().filter(|seat| {
            let is_there = match seat.state {
                SeatState::Lost | SeatState::Empty => false,
                SeatState::Waiting => alone,
                SeatState::Own | SeatState::Connected => true,
            };
            is_there && next.seats.iter().any(|of| seat.store == Some(of.store))
        });
        (up.count() >= quorum(u8::try_from(next.cluster_size).ok()?)).then_some(next)
    }

    /// Whether the roster in force is the one, or a later one.
    fn is_done(self, status: &Status) -> bool {
        match self {
            Self::Replace(store, _) => {
                let sits = |seat: &SeatStatus| seat.state != SeatState::Waiting && seat.store == Some(store);
                !status.seats.iter().any(sits)
            }
            Self::Resize(size) => status.cluster_size == u32::from(size),
        }
    }

    /// Whether that roster is the one.
    fn is_reached(self, next: &NextRoster) -> bool {
        match self {
            Self::Replace(store, _) => next.removed.iter().any(|of| of.store == store),
            Self::Resize(size) => next.cluster_size == u32::from(size),
        }
    }
}

fn seated(status: &Status) -> Vec<(Seat, StoreId)> {
    let seated = status.seats.iter().filter(|seat| seat.state != SeatState::Waiting);
    seated.filter_map(|of| Some((of.seat, of.store?))).collect()
}

impl World {
    /// The latest roster, if all seats vote and know it.
    fn agreed(&self) -> Option<Status> {
        let seated = self.hosts.iter().filter(|host| host.seat.is_some() && !host.removed);
        let all_vote = seated.clone().all(|host| host.node.as_ref().is_some_and(Replica::votes));
        let mut statuses = seated.map(|host| host.status.as_ref());
        let first = statuses.next().flatten()?;
        let one_epoch = statuses.all(|status| status.is_some_and(|status| status.epoch == first.epoch));
        // A store that forgets its bootstrap might take part in another one, with the new store.
        let is_safe = self.disks.iter().all(|disk| disk.cluster_id.is_some());
        // Seats that have crashed may have forgotten the roster that follows, though the operator was told of it.
        let following = NextRoster::register(first.epoch);
        let is_latest = self.oracle.ledgers().all(|(_, ledger)| ledger.newest_of(&following).is_none());
        (all_vote && one_epoch && is_latest && is_safe && self.change.is_none()).then(|| first.clone())
    }

    /// The cluster is to get another size.
    pub(super) fn resize(&mut self) {
        let Some(Status { epoch, cluster_size, .. }) = self.agreed() else { return };
        let size = self.dice.of(Stream::Fault(self.faults.len())).pick(&[1, 2, 3, 3, 4, 5, 5]).unwrap_or(3);
        let can_grow = cluster_size == 1 || quorum(size) <= cluster_size as usize;
        if u32::from(size) == cluster_size || !can_grow || self.hosts.len() > 14 {
            return;
        }
        if self.trace {
            println!("{:>9} from {cluster_size} seats to {size}", self.now);
        }
        for host in self.hosts.iter_mut().filter(|host| host.seat.is_some_and(|seat| seat > size)) {
            host.removed = true;
        }
        for seat in (1..=size).filter(|seat| u32::from(*seat) > cluster_size) {
            let host = self.add_seat(seat);
            self.hosts[host].size = None;
        }
        self.begin_change(Goal::Resize(size), epoch);
    }

    fn begin_change(&mut self, goal: Goal, epoch: Epoch) {
        let longest = self.dice.of(Stream::Fault(self.faults.len())).one_of([30_000, 600_000]);
        let asked = self.dice.of(Stream::Fault(self.faults.len())).below(longest);
        self.after(asked, Event::ChangeRoster);
        self.change = Some(Change { goal, epoch, call: None });
    }

    /// A seat loses its disk, and comes back with an empty one. The lost one may turn up all the same, or was never
    /// lost: the seat is to move.
    pub(super) fn lose_disk(&mut self, host: usize) -> Result<(), String> {
        let (Some(seat), Some(old)) = (self.hosts[host].seat.and_then(Seat::new), self.hosts[host].disk)
        else {
            return Ok(());
        };
        // One at a time: with two a quorum may be gone. So all others have to know what the last one knew.
        if self.agreed().is_none() || self.hosts[host].removed || self.hosts[host].retired {
            return Ok(());
        }
        // It votes, so it knows best which store that is.
        let Some(status) = &self.hosts[host].status else { return Ok(()) };
        let (epoch, held) = (status.epoch, status.seats.iter().find(|held| held.seat == seat));
        let Some(store) = held.and_then(|held| held.store) else { return Ok(()) };
        if status.cluster_size < 3 {
            return Ok(()); // The others are no quorum.
        }
        if self.trace {
            println!("{:>9} host {host} loses disk {old}", self.now);
        }
        let moves = self.dice.of(Stream::Fault(self.faults.len())).chance(400) && self.hosts.len() < 12;
        self.disks.push(Disk::default());
        let started = self.dice.of(Stream::Fault(self.faults.len())).below(1_500_000);
        let is_shared = self.hosts.iter().filter(|other| other.disk == Some(old)).count() > 1;
        if self.plan.auto_replace
            && !moves
            && !is_shared
            && self.dice.of(Stream::Fault(self.faults.len())).chance(700)
        {
            // Nobody has to do anything.
            self.crash(host)?;
            self.hosts[host].disk = Some(self.disks.len() - 1);
            if self.plan.resize > 0 {
                self.hosts[host].size = None;
            }
            self.after(started, Event::Start { host });
            return Ok(());
        }
        // One that waits for a new seat has copied what there is when it gets this one.
        let waits_for = Seat::new(u8::try_from(status.cluster_size).unwrap_or(Seat::MAX) + 1);
        let waits_for = waits_for.filter(|_| {
            moves && self.plan.resize == 0 && self.dice.of(Stream::Fault(self.faults.len())).chance(500)
        });
        self.begin_change(Goal::Replace(store, waits_for), epoch);
        // Other processes may have it open, too.
        let others = self.hosts.iter_mut().enumerate().filter(|(at, _)| *at != host || moves);
        others.filter(|(_, host)| host.disk == Some(old)).for_each(|(_, host)| host.removed = true);
        if moves {
            let heir = self.add_host(Some(waits_for.unwrap_or(seat).get()), Some(self.disks.len() - 1));
            self.hosts[heir].size = None;
            return Ok(());
        }
        self.crash(host)?;
        self.hosts[host].disk = Some(self.disks.len() - 1);
        self.hosts[host].size = None;
        self.after(started, Event::Start { host });
        if self.dice.of(Stream::Fault(self.faults.len())).chance(300) && self.hosts.len() < 12 {
            let zombie = self.add_host(Some(seat.get()), Some(old));
            self.hosts[zombie].removed = true;
        }
        Ok(())
    }

    /// A node has ended because its store lost its seat. The binary then sets the store aside for good, unless it
    /// crashes first. So a quorum must durably vote without that store.
    pub(super) fn removed(&mut self, host: usize) -> Result<(), String> {
        let Host { disk: Some(disk), start, removed, .. } = self.hosts[host] else { return Ok(()) };
        let Some(cluster_id) = self.disks[disk].cluster_id else { return Ok(()) };
        if self.oracle.ledger(cluster_id)?.is_needed(&self.disks, &self.disks[disk]) {
            return Err(format!(
                "host {host} ends as removed at {}, before a quorum votes without it",
                self.now
            ));
        }
        if removed && self.dice.of(Stream::Host(host)).chance(700) {
            self.after(1_000, Event::SetAside { host, start });
        }
        Ok(())
    }

    /// A node that was given another seat than the one that it waits for restarts, as the binary does.
    pub(super) fn check_given(&mut self, host: usize, status: &Status) {
        let own = |seat: &&SeatStatus| {
            seat.state == SeatState::Waiting && Some(seat.seat.get()) == self.hosts[host].seat
        };
        // Once it sits, another node may wait for that seat.
        if self.hosts[host].node.as_ref().is_some_and(Replica::votes) {
            return;
        }
        let Some(store) = status.seats.iter().find(own).and_then(|seat| seat.store) else { return };
        if status.seats.iter().any(|seat| seat.state != SeatState::Waiting && seat.store == Some(store)) {
            let (start, at) = (self.hosts[host].start, self.dice.of(Stream::Host(host)).below(200_000));
            self.after(at, Event::Restart { host, start });
        }
    }

    /// The operator asks a node for the change, again and again until it is done.
    pub(super) fn change_roster(&mut self) -> Result<(), String> {
        let Some(Change { goal, epoch, .. }) = self.change else { return Ok(()) };
        // Compactions can have the same period, and then win every time. `Cluster::resize` retries at once instead.
        let is_overdue = self.now > self.plan.faulty + 10_000_000;
        let pause = if is_overdue { self.dice.of(OPERATOR).between(200_000, 400_000) } else { 400_000 };
        self.after(pause, Event::ChangeRoster);
        // An observer does not know which stores there are, unless it asks.
        let knows = |host: &usize| self.hosts[*host].seat.is_some() && self.has_quorum(*host);
        let up: Vec<usize> = (0..self.hosts.len()).filter(knows).collect();
        let Some(host) = self.dice.of(OPERATOR).pick(&up) else { return Ok(()) };
        let Some(status) = self.hosts[host].status.clone() else { return Ok(()) };
        if status.epoch < epoch {
            return Ok(()); // This node has yet to hear of the last change.
        }
        // In the epoch that was to end, a node may only have missed who got an empty seat.
        if status.epoch > epoch && goal.is_done(&status) {
            self.follow_roster(goal, &seated(&status));
            self.change = None;
            return Ok(());
        }
        let Some(next) = goal.next(&status) else { return Ok(()) };
        let call = self.clients.next_call();
        // Names may have been forgotten meanwhile, which takes a roster, too.
        self.change = Some(Change { goal, epoch: status.epoch, call: Some(call) });
        let value = next.to_value();
        let entry = Entry { value, leases: Vec::new(), request: RequestId(self.dice.of(OPERATOR).bytes()) };
        let (id, within) = (NextRoster::register(status.epoch), Some(Generation(0)));
        self.call(host, call, Op::Put { id, entry, within, turn: None }, Some(Duration::from_secs(1)))
    }

    /// Takes in an answer, if it is one to the operator.
    pub(super) fn record_changed(&mut self, call: CallId, outcome: &Outcome) {
        let Some(Change { goal, call: Some(asked), .. }) = self.change else { return };
        let Outcome::Value { entry, .. } = outcome else { return };
        let next = NextRoster::from_value(&entry.value).filter(|next| asked == call && goal.is_reached(next));
        if let Some(next) = next {
            self.follow_roster(goal, &next.seats.iter().map(|of| (of.seat, of.store)).collect::<Vec<_>>());
            self.change = None;
        }
    }

    /// A store that was meant to be removed may also claim an empty seat after the cluster has grown.
    pub(super) fn follow_filled_seats(&mut self) {
        let is_latest = |status: &&Status| {
            let following = NextRoster::register(status.epoch);
            self.oracle.ledgers().all(|(_, ledger)| ledger.newest_of(&following).is_none())
        };
        let is_back =
            |host: &&Host| host.removed && !host.retired && host.node.as_ref().is_some_and(Replica::votes);
        let status =
            self.hosts.iter().filter(is_back).filter_map(|host| host.status.as_ref()).find(is_latest);
        if let Some(status) = status.filter(|_| self.change.is_none() && self.plan.resize > 0) {
            let size = u8::try_from(status.cluster_size).unwrap_or(Seat::MAX);
            self.follow_roster(Goal::Resize(size), &seated(status));
        }
    }

    /// A shrinking roster removes only the stores that its proposer knew of. Any other waits like a spare, and may get
    /// a seat when the cluster grows. The cluster then refuses the node that was started for that seat.
    fn follow_roster(&mut self, goal: Goal, roster: &[(Seat, StoreId)]) {
        let is_seated = |host: &Host| {
            let own = host.disk.and_then(|disk| self.disks[disk].store);
            roster.iter().any(|(_, store)| own == Some(*store))
        };
        let is_back = |host: &Host| is_seated(host) && host.removed && !host.retired;
        if !matches!(goal, Goal::Resize(_)) || !self.hosts.iter().any(is_back) {
            return;
        }
        for host in &mut self.hosts {
            let is_seat_held = roster.iter().any(|(seat, _)| host.seat == Some(seat.get()));
            host.removed = !is_seated(host) && (host.removed || is_seat_held);
        }
    }
}

#[cfg(test)]
mod tests {
    use paxoskv_core::{Epoch, Rules, replica::Replica};

    use super::{Goal, World};
    use crate::sim::plan::Plan;

    #[test]
    fn no_change_begins_where_the_last_one_is_forgotten() {
        let plan = Plan {
            seats: 3,
            observers: 0,
            double_seat: false,
            loss: 0,
            late: 0,
            slow_write: 0,
            ..Plan::basic(0)
        };
        let mut world = World::new(plan, Rules::default());
        let epoch = |world: &World| world.agreed().map(|status| status.epoch);
        world.run_until(5_000_000).unwrap();
        assert_eq!(epoch(&world), Some(Epoch(0)));
        let before = world.disks[0].clone();
        world.hosts[1..].iter_mut().for_each(|host| host.removed = true);
        world.begin_change(Goal::Resize(1), Epoch(0));
        world.run_until(10_000_000).unwrap();
        assert_eq!(epoch(&world), Some(Epoch(1)));
        world.crash(0).unwrap();
        world.disks[0] = before;
        world.start(0).unwrap();
        let host = &world.hosts[0];
        assert!(host.status.is_some() && host.node.as_ref().is_some_and(Replica::votes));
        assert_eq!(epoch(&world), None);
    }
}
