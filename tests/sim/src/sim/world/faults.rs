//! Faults and their repair.

use paxoskv_core::replica::Input;

use super::{Event, Host, Repair, World};
use crate::sim::disk::Disk;
use paxoskv_support::dice::Stream;

impl World {
    /// Stops all faults: everything is repaired and started.
    pub(super) fn heal(&mut self) {
        self.release(|_| true);
        self.faulty = false;
        self.cut.clear();
        for host in 0..self.hosts.len() {
            self.after(0, Event::Repair { what: Repair::Thaw(host) });
            if self.hosts[host].node.is_none() {
                self.after(1_000, Event::Start { host });
            }
        }
    }

    /// Injects a fault, and schedules the next.
    pub(super) fn fault(&mut self) -> Result<(), String> {
        if !self.faulty {
            return Ok(());
        }
        let next = self.dice.of(Stream::FaultPlan).between(1, 2 * self.plan.fault_every);
        self.after(next, Event::Fault);
        let plan = &self.plan;
        let weights = [
            plan.crash,
            plan.partition,
            plan.freeze,
            plan.take_over,
            plan.swap_disk,
            plan.jump,
            plan.blackout,
            plan.restart,
            plan.restart_one,
            plan.lose_disk,
            plan.resize,
            plan.backup,
            plan.swarm.stall,
            plan.swarm.slow_disk,
        ];
        let mut at = self.dice.of(Stream::FaultPlan).below(weights.iter().sum());
        let kind = weights.iter().position(|weight| {
            let here = at < *weight;
            at = at.saturating_sub(*weight);
            here
        });
        let host = self.dice.of(Stream::FaultPlan).index(self.hosts.len());
        self.faults.push((self.now, kind));
        match kind {
            Some(0) => self.crash_for_a_while(host)?,
            Some(1) => self.partition(host),
            Some(2) => self.freeze(host),
            Some(3) => self.take_over(host),
            Some(4) => self.swap_disk(host)?,
            Some(5) => {
                let by = self.dice.of(Stream::Fault(self.faults.len())).between(10_000, 120_000_000);
                self.move_clock(host, by);
            }
            Some(6) => (0..self.hosts.len()).try_for_each(|host| self.crash_for_a_while(host))?,
            Some(7) => self.restart(&[host, host + 1])?,
            Some(8) => self.restart(&[host])?,
            Some(9) => self.lose_disk(host)?,
            Some(10) => self.resize(),
            Some(11) => self.back_up(host)?,
            Some(12) => self.stall(host),
            Some(13) => self.slow_down_disk(host),
            _ => {}
        }
        Ok(())
    }

    /// Holds back one direction between two hosts, while everything else runs. One at a time.
    fn stall(&mut self, from: usize) {
        self.stalls.retain(|_, until| *until > self.now);
        if self.stalls.is_empty() {
            let to = self.dice.of(Stream::Fault(self.faults.len())).index(self.hosts.len());
            self.stalls.insert(
                (from, to),
                self.now + self.dice.of(Stream::Fault(self.faults.len())).between(200_000, 4_000_000),
            );
        }
    }

    /// Makes one host's writes very slow for a while. One at a time, so that a quorum can run ahead of it.
    fn slow_down_disk(&mut self, host: usize) {
        // Seat 1 matters most: it stays through every resize, and leads compactions.
        let host = if self.hosts[host].removed || self.dice.of(Stream::Fault(self.faults.len())).chance(300) {
            0
        } else {
            host
        };
        if self.hosts.iter().all(|host| host.slow_until <= self.now || host.removed) {
            self.hosts[host].slow_until =
                self.now + self.dice.of(Stream::Fault(self.faults.len())).between(200_000, 5_000_000);
        }
    }

    /// A host has just sent a message of the class that crashes are aimed at. It may crash before its write is done.
    pub(super) fn aim_crash(&mut self, host: usize) {
        let Host { start, writing, .. } = self.hosts[host];
        if let (Some((done, _)), Some((_, chance))) = (writing, self.plan.swarm.aimed_crash)
            && self.faulty
            && self.dice.of(Stream::Other("aimed crash", host)).chance(chance)
        {
            let at = self.dice.of(Stream::Other("aimed crash", host)).below(done - self.now);
            self.after(at, Event::Crash { host, start });
        }
    }

    /// Crashes a host and starts it again within milliseconds.
    pub(super) fn restart_soon(&mut self, host: usize) -> Result<(), String> {
        self.crash(host)?;
        let down = self.dice.of(Stream::Host(host)).between(1_000, 40_000);
        self.after(down, Event::Start { host });
        Ok(())
    }

    fn crash_for_a_while(&mut self, host: usize) -> Result<(), String> {
        if self.hosts[host].retired {
            return Ok(());
        }
        self.crash(host)?;
        let down = self.dice.of(Stream::Fault(self.faults.len())).between(1_000, 800_000);
        self.after(down, Event::Start { host });
        Ok(())
    }

    fn restart(&mut self, hosts: &[usize]) -> Result<(), String> {
        let seats = usize::from(self.plan.seats);
        hosts.iter().try_for_each(|host| self.restart_soon(host % seats))
    }

    /// Cuts one host off from some of the others, in one direction or both.
    fn partition(&mut self, host: usize) {
        let one_way = self.dice.of(Stream::Fault(self.faults.len())).chance(350);
        let length = self.dice.of(Stream::Fault(self.faults.len())).between(5_000, 2_000_000);
        for other in 0..self.hosts.len() {
            if other == host || self.dice.of(Stream::Fault(self.faults.len())).chance(300) {
                continue;
            }
            let mut ways = vec![(host, other), (other, host)];
            if one_way {
                let skip = usize::from(self.dice.of(Stream::Fault(self.faults.len())).chance(500));
                ways.remove(skip);
            }
            for (from, to) in ways {
                self.cut.insert((from, to));
                self.after(length, Event::Repair { what: Repair::Cut(from, to) });
            }
        }
    }

    fn freeze(&mut self, host: usize) {
        if self.hosts[host].node.is_some() && self.hosts[host].frozen.is_none() {
            self.hosts[host].frozen = Some(Vec::new());
            let length = self.dice.of(Stream::Fault(self.faults.len())).between(10_000, 2_500_000);
            self.after(length, Event::Repair { what: Repair::Thaw(host) });
        }
    }

    /// A second process opens the store of a paused one, which later resumes.
    fn take_over(&mut self, host: usize) {
        let at = &self.hosts[host];
        if at.node.is_none()
            || at.frozen.is_some()
            || at.disk.is_none_or(|disk| disk >= self.seats())
            || self.disks.len() > self.seats()
            || at.retired
            || self.hosts.len() > 12
        {
            return;
        }
        self.freeze(host);
        let (seat, disk) = (self.hosts[host].seat, self.hosts[host].disk);
        self.hosts[host].retired = true;
        self.host_lost(host);
        self.owners_lost(host);
        let heir = self.add_host(seat, disk);
        // It has the same store, which may have lost its seat.
        self.hosts[heir].removed = self.hosts[host].removed;
        // A host that was cut off from the one need not be cut off from the other: that makes this dangerous.
        self.clients.move_on(host, heir);
        for other in 0..heir {
            if other != host && self.dice.of(Stream::Fault(self.faults.len())).chance(400) {
                let length = self.dice.of(Stream::Fault(self.faults.len())).between(100_000, 2_000_000);
                for (from, to) in [(heir, other), (other, heir)] {
                    self.cut.insert((from, to));
                    self.after(length, Event::Repair { what: Repair::Cut(from, to) });
                }
            }
        }
    }

    /// How many disks there were in the beginning.
    fn seats(&self) -> usize {
        usize::from(self.plan.seats) + usize::from(self.plan.double_seat)
    }

    /// A seat comes back with an empty disk, and some time later with its own.
    fn swap_disk(&mut self, host: usize) -> Result<(), String> {
        let Some(own) = self.hosts[host].disk else { return Ok(()) };
        // One at a time: a quorum of empty disks would bootstrap a cluster of its own, as it should.
        let swapped = self.hosts.iter().any(|host| host.disk.is_some_and(|disk| disk >= self.seats()));
        let shared = self.hosts.iter().filter(|other| other.disk == Some(own)).count() > 1;
        // Before a store is seated, an empty disk is as good as the other; and with a seat that has not learned
        // of the bootstrap, an empty disk would bootstrap another cluster, as it should.
        let bootstrapped = self.disks[..self.seats()].iter().all(|disk| disk.cluster_id.is_some());
        let known = bootstrapped && self.disks[own].has_voted() && self.disks.len() <= 12;
        // The empty disk must get no seat, since it is gone for good afterwards. Nor must it be a quorum by itself.
        let may_get_seat = self.plan.auto_replace || self.change.is_some() || self.hosts[host].removed;
        if swapped || shared || self.hosts[host].retired || !known || may_get_seat || self.plan.seats == 1 {
            return Ok(());
        }
        self.crash(host)?;
        self.disks.push(Disk::default());
        self.hosts[host].disk = Some(self.disks.len() - 1);
        self.after(1_000, Event::Start { host });
        let length = self.dice.of(Stream::Fault(self.faults.len())).between(100_000, 2_500_000);
        self.after(length, Event::Repair { what: Repair::Disk(host, own) });
        Ok(())
    }

    pub(super) fn repair(&mut self, what: Repair) -> Result<(), String> {
        match what {
            Repair::Cut(from, to) => {
                self.cut.remove(&(from, to));
                Ok(())
            }
            Repair::Thaw(host) => {
                let waiting = self.hosts[host].frozen.take().unwrap_or_default();
                // It sees the time before all else.
                self.input(host, Input::Tick)?;
                for event in waiting {
                    let delay = self.dice.of(Stream::Other("thaw", host)).below(2_000);
                    self.after(delay, event);
                }
                Ok(())
            }
            Repair::Disk(host, own) => {
                self.crash(host)?;
                self.hosts[host].disk = Some(own);
                self.after(1_000, Event::Start { host });
                Ok(())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use paxoskv_core::Rules;

    use super::{Event, World};
    use crate::sim::plan::Plan;

    #[test]
    fn more_frames_do_not_change_the_faults() {
        let run = |repeat| {
            let plan = Plan {
                repeat,
                fault_every: 100_000,
                crash: 1,
                partition: 1,
                jump: 1,
                take_over: 0,
                ..Plan::new(0)
            };
            let mut world = World::new(plan, Rules::default());
            world.after(0, Event::Fault);
            world.run_until(3_000_000).unwrap();
            let clock_jumps: Vec<_> = world.hosts.iter().map(|host| host.ahead).collect();
            (world.steps, (world.faults, world.cut, clock_jumps))
        };
        let ((steps, faults), (more_steps, same_faults)) = (run(0), run(500));
        assert!(more_steps > steps && faults.0.len() > 10);
        assert_eq!(faults, same_faults);
    }

    #[test]
    fn heir_of_a_removed_store_is_removed() {
        let mut world = World::new(Plan::new(0), Rules::default());
        world.start(0).unwrap();
        world.hosts[0].removed = true;
        let before = world.hosts.len();
        world.take_over(0);
        assert_eq!(world.hosts.len(), before + 1);
        assert!(world.hosts[before].removed);
    }
}
