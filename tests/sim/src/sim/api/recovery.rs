//! The past does not slow the present: soon after faults and load end, a cluster is as fast as a new one.

use std::pin::pin;
use std::rc::Rc;
use std::time::Duration;

use futures::future::{select, try_join_all};

use super::keys::OLD_KEYS;
use super::network::Fault;
use super::progress::unless_expired;
use super::scenario::{MS, SECOND};
use super::{Checked, Run, tolerated};
use crate::sim::times::{SETTLING, Times};

/// The wait before a failover is timed. A node keeps extended session times for ten minutes after a slow reply.
const GRACE_SETTLING: u64 = 660 * SECOND;

impl Run {
    /// Ends all faults and all load, perhaps adds an episode that could leave traces, and times the operations.
    pub(super) async fn check_recovery(self: &Rc<Self>, new: &Times) -> Checked {
        self.is_idle.set(true);
        self.open_sessions.take();
        self.conditions().delays = self.scenario.delays;
        self.heal();
        self.until_linked().await?;
        let (node, episode) = (self.any_of_all(), self.below(1_000));
        match episode {
            0..10 => self.slow_disks(node).await?,
            10..20 => self.periodic_sets(node).await?,
            20..70 => self.check_writes_beside_ends().await?,
            _ => {}
        }
        let was_quiet = self.settle().await;
        self.time_operations(node, &self.used_targets()).await?;
        self.check_quiet(was_quiet).await?;
        if episode < 2 {
            self.clock.sleep_micros(GRACE_SETTLING).await;
            self.rolling_restart(node).await?;
            self.time_failover(node).await?;
        } else if episode >= 10 && self.scenario.is_calm() {
            self.time_failover(node).await?;
        }
        let (phase, has_compaction) = (self.scenario.delays.phase(), self.scenario.has_compaction);
        self.times.take().compare(new, phase, has_compaction, &mut self.measurements.borrow_mut());
        Ok(())
    }

    fn any_of_all(&self) -> usize {
        self.pick(&self.scenario.nodes().collect::<Vec<_>>())
    }

    /// Each sync takes seconds, while `owner` has a session and clients keep giving up on their writes.
    async fn slow_disks(self: &Rc<Self>, owner: usize) -> Checked {
        let _session = self.succeeds("opening a session", self.at(owner).session()).await?;
        let sync = self.pick(&[SECOND, 3 * SECOND]);
        let (timeout, end) = (Duration::from_micros(3 * sync), self.clock.micros() + 15 * sync);
        self.log(format_args!("syncs take {} ms", sync / MS));
        self.conditions().delays.sync = sync;
        let clients = (0..12).map(async |_| -> Checked {
            while self.clock.micros() < end {
                self.pause(sync).await;
                let (cluster, key) = (self.at(self.any_of_all()), self.pick(&OLD_KEYS[..2]));
                if self.chance(700) {
                    tolerated(cluster.set(key, &1).timeout(timeout).await)?;
                } else if let Some(Some(found)) = tolerated(cluster.get(key).timeout(timeout).await)? {
                    tolerated(cluster.swap(key, found.version(), &1).timeout(timeout).await)?;
                }
            }
            Ok(())
        });
        self.clients(clients).await?;
        self.conditions().delays = self.scenario.delays;
        self.clock.sleep_micros(2 * sync).await;
        self.until_linked().await
    }

    /// A node sets a few keys at once now and then, and in between another node creates one of them again.
    async fn periodic_sets(&self, node: usize) -> Checked {
        let (writer, other) = (self.at(node), self.at(node % self.scenario.seats + 1));
        let key = self.pick(&OLD_KEYS[..3]);
        for _ in 0..8 {
            self.clock.sleep_micros(SETTLING).await;
            let sets = OLD_KEYS[..3].iter().map(|key| writer.set(*key, &1).into_future());
            self.succeeds("a set", try_join_all(sets)).await?;
            self.succeeds("an erase", other.erase(key)).await?;
            self.succeeds("a set", other.set(key, &1)).await?;
        }
        Ok(())
    }

    /// In a healthy cluster, a set or update that names no session succeeds, whatever is erased or expires.
    async fn check_writes_beside_ends(&self) -> Checked {
        self.clock.sleep_micros(SETTLING).await;
        let [writer, second, eraser] = [(); 3].map(|()| self.any_of_all());
        let (phase, slower) = (self.scenario.delays.phase(), Fault::Slower(eraser, writer));
        if self.chance(500) {
            self.inject(&[slower]);
        }
        // Only a key's first entry is older than the compactions, so the race moves from key to key.
        for key in OLD_KEYS {
            let write = async |node| {
                if self.chance(500) {
                    self.succeeds("a set beside erases and expiries", self.at(node).set(key, &1)).await
                } else {
                    let update = self.at(node).update(key, |old: Option<u64>| old.unwrap_or(0) + 1);
                    self.succeeds("an update beside erases and expiries", update).await
                }
            };
            write(writer).await?;
            let writers = self.clients([writer, self.pick(&[writer, second])].map(async |node| -> Checked {
                for _ in 0..3 {
                    self.pause(4 * phase).await;
                    write(node).await?;
                }
                Ok(())
            }));
            select(pin!(writers), self.dice.fork(self.keep_ending(eraser, key))).await.factor_first().0?;
        }
        self.conditions().faults.remove(&slower);
        Ok(())
    }

    /// Erases a key, and sometimes creates it again with a deadline. Returns only if a call fails.
    async fn keep_ending<T>(&self, node: usize, key: &str) -> Checked<T> {
        let (cluster, phase) = (self.at(node), self.scenario.delays.phase());
        loop {
            self.succeeds("an erase", cluster.erase(key)).await?;
            if self.chance(500) {
                let put =
                    cluster.put(key, &0).mutable().expires_in(Duration::from_micros(self.below(6 * phase)));
                self.succeeds("a put", async { unless_expired(put.await) }).await?;
            }
            self.pause(6 * phase).await;
        }
    }

    /// Restarts every seat except `spared`.
    async fn rolling_restart(self: &Rc<Self>, spared: usize) -> Checked {
        for seat in (1..=self.scenario.seats).filter(|seat| *seat != spared) {
            self.crash(seat);
            self.heal();
            self.until_linked().await?;
        }
        Ok(())
    }
}
