//! Disks that suddenly stall cost no holder its lock.

use std::rc::Rc;

use futures::future::try_join;

use super::network::Fault;
use super::scenario::{MS, SECOND};
use super::{Checked, Run, tolerated};

impl Run {
    /// Every node holds a lock while some disks hang, several times.
    ///
    /// A lock must be kept if the seats that can acknowledge heartbeats are a quorum: those that run, and whose stores
    /// are exclusive or whose disks work. The stalls are chosen so that they are.
    pub(super) async fn check_disk_stalls(self: &Rc<Self>) -> Checked {
        self.heal();
        self.until_linked().await?;
        let mut seats: Vec<usize> = (1..=self.scenario.seats).collect();
        seats.rotate_left(self.below(self.scenario.seats as u64) as usize);
        let crashed = if self.scenario.has_exclusive_stores && self.chance(300) { seats.pop() } else { None };
        let mut cuts = Vec::new();
        if self.scenario.has_observer && self.chance(500) {
            // The observer's only seat is the first to stall.
            cuts.extend(seats[1..].iter().flat_map(|seat| [Fault::Cut(0, *seat), Fault::Cut(*seat, 0)]));
        }
        crashed.inspect(|seat| self.crash(*seat));
        self.inject(&cuts);
        self.clock.sleep_micros(5 * SECOND).await;

        let holders: Vec<usize> = self.scenario.nodes().filter(|node| self.is_up(*node)).collect();
        let mut guards = Vec::new();
        for node in &holders {
            guards.push(self.succeeds("a lock", self.at(*node).lock(format!("stalled/{node}"))).await?);
        }
        let most = if self.scenario.has_exclusive_stores { seats.len() } else { (seats.len() - 1) / 2 };
        for _ in 0..=self.below(3) {
            let stalled = &seats[..=self.below(most as u64) as usize];
            self.stall_disks(stalled, &holders).await?;
            if let Some((node, _)) = holders.iter().zip(&guards).find(|(_, guard)| !guard.is_held()) {
                return Err(format!("node {node} loses its lock when the disks of {stalled:?} stall"));
            }
        }
        self.heal();
        for guard in guards {
            self.succeeds("a release", guard.release()).await?;
        }
        Ok(())
    }

    /// Hangs these disks while one of `nodes` writes, and waits until that write is over.
    async fn stall_disks(&self, seats: &[usize], nodes: &[usize]) -> Checked {
        let faults: Vec<Fault> = seats.iter().copied().map(Fault::HungDisk).collect();
        self.inject(&faults);
        let time = self.pick(&[400 * MS, 1_500 * MS, 5 * SECOND, 12 * SECOND]);
        let write = self.at(self.pick(nodes)).set("stalled", &self.clock.micros());
        let write =
            async { tolerated(self.bounded("a set beside stalled disks", time, write.into_future()).await?) };
        let stall = async {
            self.clock.sleep_micros(time).await;
            self.lift(&faults);
            self.pause(SECOND).await;
            Ok(())
        };
        try_join(write, stall).await.map(drop)
    }
}
