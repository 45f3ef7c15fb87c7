//! The phases of a run: faults, recovery, final reads, and the checks of liveness between them.

use paxoskv_core::replica::Replica;
use paxoskv_core::wire::Op;
use paxoskv_core::{Bootstrap, Entry, KeyId, Lease};

use super::history::id;
use super::watchers::MAX_PAUSE;
use super::{Event, Micros, World};
use crate::sim::Report;
use crate::sim::disk::{Disk, is_session};
use crate::sim::oracle::Choice;
use paxoskv_support::dice::Stream;
use paxoskv_support::linear::Kind;

const SECOND: Micros = 1_000_000;

/// How often a condition is checked while the run waits for it.
const POLL: Micros = 100_000;

impl World {
    /// The whole run. Each phase ends as soon as its condition holds, and fails at its deadline.
    pub(in crate::sim) fn run(&mut self) -> Result<Report, String> {
        self.run_with_faults()?;
        self.heal();
        let healed = self.quiet_at.max(self.now);
        self.wait(self.now + self.plan.peace(), Self::unfinished_work)?;
        self.run_until(healed)?;
        let idle_since = self.now;
        // An observer asks again up to 8 s after the last fault, or 30 s if its clock has jumped.
        let asked_again = healed + if self.plan.jump > 0 { 32 * SECOND } else { 10 * SECOND };
        // The last call may be an erase that has timed out. Seats wait for `finish_after` before they complete it.
        let finished = (self.plan.finish_after * 1_000 + 3 * SECOND).max(4 * SECOND);
        let leases_end = asked_again.max(self.now + finished);
        self.wait(leases_end, Self::lingering_lease)?;
        // Some runs stay idle for long, in case something goes wrong by itself.
        if self.dice.of(Stream::Other("idle time", 0)).chance(20) {
            self.run_until(self.now + 12 * SECOND)?;
        }
        if self.plan.swaps.is_some() {
            // The last reads would teach every seat the latest revisions.
            self.wait(leases_end.max(self.now + 11 * SECOND), Self::lagging_seat)?;
        }
        self.last_reads()?;
        self.wait(leases_end.max(self.now + 8 * SECOND), Self::unfinished_work)?;
        // An observer's watch turns to another seat after 10 s. With large values it then gets one key per page.
        let pages = if self.plan.swarm.value_bytes > 0 { self.plan.keys } else { 0 };
        self.wait(leases_end.max(self.now + 11 * SECOND + pages * MAX_PAUSE), |world| {
            world.lingering_lease().or_else(|| world.lagging_watcher()).or_else(|| world.lagging_seat())
        })?;
        self.check_history()?;
        let was_quiet = self.settle(idle_since)?;
        let measurements = self.measure_times()?;
        self.check_quiet(was_quiet)?;
        Ok(Report {
            digest: self.digest,
            steps: self.steps,
            answered: self.clients.answered(),
            operations: self.clients.operations(),
            seconds: self.now / SECOND,
            paths: self.paths,
            measurements,
        })
    }

    /// Faults go on for the planned time, but not for long after the clients are done.
    fn run_with_faults(&mut self) -> Result<(), String> {
        for client in 0..self.plan.clients {
            let at = self.dice.of(Stream::Client(client)).between(self.plan.swarm.warm_up, SECOND);
            self.after(at, Event::Client { client });
        }
        self.add_watchers();
        self.add_lister();
        self.add_tenants();
        self.after(0, Event::Fault);
        while self.now < self.plan.faulty
            && (self.clients.left > 0 || self.clients.pending(|_| true).is_some())
        {
            self.step()?;
        }
        let changes_rosters = self.plan.lose_disk + self.plan.resize + self.plan.forget > 0;
        let end = self.plan.faulty.min(self.now + if changes_rosters { 2 * SECOND } else { SECOND / 2 });
        while self.now < end {
            self.step()?;
        }
        Ok(())
    }

    fn step(&mut self) -> Result<(), String> {
        self.run_until(self.now + POLL)?;
        self.check_digests()?;
        self.check_statuses()
    }

    /// Simulated disks keep their promises, so lag, expiry and compaction must never look like a difference.
    fn check_digests(&self) -> Result<(), String> {
        let differs = |node: &Replica| node.counters().differing > 0;
        match self.hosts.iter().position(|host| host.node.as_ref().is_some_and(differs)) {
            Some(host) => Err(format!("at {}, host {host} reports that decided entries differ", self.now)),
            None => Ok(()),
        }
    }

    /// No status claims a quorum for longer than a few pings while too few seats can vote. That takes links that
    /// deliver promptly, and seats that report their vote.
    fn check_statuses(&mut self) -> Result<(), String> {
        let plan = &self.plan;
        if plan.loss + plan.late + plan.partition + plan.freeze + plan.take_over + plan.swarm.stall > 0 {
            return Ok(());
        }
        let limit = 4_000 * plan.swarm.heartbeat_ms;
        let voters = self.hosts.iter().filter(|host| host.node.as_ref().is_some_and(Replica::votes)).count();
        for (number, host) in self.hosts.iter_mut().enumerate() {
            let is_wrong = host.runs()
                && host.status.as_ref().is_some_and(|status| status.quorum && voters < status.needed());
            host.wrong_since = is_wrong.then(|| host.wrong_since.unwrap_or(self.now));
            if let Some(since) = host.wrong_since.filter(|since| self.now > since + limit) {
                return Err(format!(
                    "host {number} has reported a quorum since {since}, but {voters} seats can vote"
                ));
            }
        }
        Ok(())
    }

    /// Runs until `problem` finds nothing.
    fn wait(&mut self, deadline: Micros, problem: impl Fn(&Self) -> Option<String>) -> Result<(), String> {
        while let Some(problem) = problem(self) {
            if self.now >= deadline {
                return Err(format!("at {}, long after the last fault, {problem}", self.now));
            }
            self.step()?;
            self.follow_filled_seats();
            let removed: Vec<usize> =
                (0..self.hosts.len()).filter(|host| self.hosts[*host].removed).collect();
            removed.into_iter().for_each(|host| self.move_watchers(host));
        }
        Ok(())
    }

    fn unfinished_work(&self) -> Option<String> {
        if self.clients.left > 0 && (!self.plan.double_seat || self.now < self.plan.faulty + 10 * SECOND) {
            return Some(format!("{} operations have not begun", self.clients.left));
        }
        if let Some(change) = &self.change {
            return Some(format!("{change:?} is not done"));
        }
        self.clients.pending(|host| self.is_member(host))
    }

    /// Every host reads every key that was used, and one that was not.
    fn last_reads(&mut self) -> Result<(), String> {
        self.late_retries()?;
        let mut keys = self.clients.keys();
        keys.insert(self.plan.keys);
        for key in keys {
            for host in 0..self.hosts.len() {
                if self.is_usable(host) && self.is_member(host) {
                    let call = self.clients.ask(self.now, host, key, Kind::Get, None);
                    self.call(host, call, Op::Get { id: id(key) }, None)?;
                }
            }
            // All at once, the replies would overflow a small outbox, which is a fault.
            let limit = self.now + if self.plan.swarm.max_waiting.is_some() { SECOND } else { 0 };
            while self.now < limit && self.unfinished_work().is_some() {
                self.run_until(self.now + 2_000)?;
            }
        }
        Ok(())
    }

    /// A seat that does not vote, or has not learned something that is chosen.
    fn lagging_seat(&self) -> Option<String> {
        for (host, at) in self.hosts.iter().enumerate().filter(|(host, _)| self.is_usable(*host)) {
            let Some(disk) = at.disk.map(|disk| &self.disks[disk]) else { continue };
            let works = self.has_quorum(host) && at.node.as_ref().is_some_and(Replica::votes);
            let ledger = disk.cluster_id.and_then(|cluster_id| self.oracle.ledger(cluster_id).ok());
            let ledger = match ledger.filter(|_| works) {
                Some(ledger) => ledger,
                // Of two stores that were given one seat, one is turned away for good.
                None if self.plan.double_seat => continue,
                None => return Some(format!("host {host} does not vote, or has no quorum")),
            };
            // The last revision of an entry that has ended may be known to no seat.
            let matters = |entry: &Entry| entry.revision() == 0 || ledger.is_in_force(entry, ledger.now());
            let mut choices = ledger.newest().filter(|(_, choice)| matters(&choice.entry));
            if let Some((id, choice)) = choices.find(|(id, choice)| !self.knows(disk, id, choice)) {
                return Some(format!("host {host} has not learned {id:?} version {}", choice.version()));
            }
        }
        None
    }

    fn knows(&self, disk: &Disk, id: &KeyId, choice: &Choice) -> bool {
        let generation = choice.generation;
        disk.row(id).is_some_and(|row| row.learned(generation) == Some(&choice.entry)) || is_session(id) && choice.entry.leases.iter().any(|lease| disk.has_ended(lease))
            || disk.floor() > generation
            // Once a seat has moved on, no seat need learn what was there before.
            || self.disks.iter().any(|disk| disk.row(id).is_some_and(|row| row.generation > generation))
            // With compactions there is always another roster on its way.
            || self.plan.forget > 0 && Bootstrap::ends_epoch(id).is_some()
            || Lease::of_end(id).is_some_and(|lease| disk.has_ended(&lease))
    }

    fn check_history(&self) -> Result<(), String> {
        let sessions = self.owners.all.iter().map(|(id, since)| (self.owners.number(&id.lease(), 0), *since));
        // A deadline cannot end before the fastest clock has reached it.
        let ahead = self.hosts.iter().map(|host| host.ahead).max().unwrap_or(0);
        let deadlines =
            self.owners.deadlines.iter().map(|(lease, (_, at))| (*lease, at.saturating_sub(ahead)));
        let ends: Vec<(u64, Micros)> = sessions.chain(deadlines).collect();
        self.clients.check_effects(&self.oracle)?;
        self.clients.check(&ends, |host| self.hosts[host].disk.is_none())
    }
}
