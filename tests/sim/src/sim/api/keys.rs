//! Clients that increment a counter or set a key, and that compete to put and erase a voucher.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::try_join_all;
use paxoskv_core::{Error, Generation, KeyVersion};

use super::{Checked, Run, tolerated};

/// Mutable keys that an aged cluster has had since before its first compaction.
pub(super) const OLD_KEYS: [&str; 5] = ["old/0", "old/1", "old/2", "old/3", "old/4"];

/// What those clients were told.
#[derive(Default)]
pub(super) struct Keys {
    /// The number of increments that have started.
    increments: u64,
    /// The results of the acknowledged increments.
    counts: BTreeSet<u64>,
    /// The versions that sets have returned.
    versions: BTreeSet<KeyVersion>,
    /// The same for the key with a TTL.
    pub(super) sliding_versions: BTreeSet<KeyVersion>,
    vouchers: BTreeMap<Generation, u64>,
    erased: BTreeSet<Generation>,
}

impl Run {
    /// Also uses faulty nodes, whose proposals must not starve the working ones.
    pub(super) async fn key_client(&self) -> Checked {
        let nodes: Vec<usize> = self.scenario.nodes().collect();
        for _ in self.rounds() {
            self.pause(self.scenario.pause).await;
            let step = async {
                match self.below(5) {
                    0 => self.redeem_voucher(&nodes).await,
                    1 => self.read_counter(self.pick(&nodes)).await,
                    2 => {
                        let node = self.pick(&nodes);
                        try_join_all((0..3).map(|_| self.increment(node))).await.map(|_| None)
                    }
                    3 => try_join_all((0..5).map(|_| self.set(self.pick(&nodes)))).await.map(|_| None),
                    _ => self.increment(self.pick(&nodes)).await,
                }
            };
            self.at_most(self.below(self.timeout().as_micros() as u64), step).await.transpose()?;
        }
        Ok(())
    }

    /// Like the other steps, returns `None` if a call has failed.
    pub(super) async fn increment(&self, node: usize) -> Checked<Option<()>> {
        let before = self.highest_count();
        self.keys.borrow_mut().increments += 1;
        let chosen = self.at(node).update("counter", |old: Option<u64>| old.unwrap_or(0) + 1).await;
        let result = chosen.and_then(|chosen| chosen.value::<u64>());
        self.log(format_args!("increment at node {node}: {result:?}"));
        let Some(count) = tolerated(result)? else { return Ok(None) };
        if !self.keys.borrow_mut().counts.insert(count) {
            return Err(format!("two increments return {count}"));
        }
        self.check_count(count, before + 1).map(Some)
    }

    /// Each set gets a version of its own, in real-time order.
    pub(super) async fn set(&self, node: usize) -> Checked<Option<()>> {
        let before = self.keys.borrow().versions.last().copied();
        let Some(chosen) = tolerated(self.at(node).set("shared", &node).await)? else { return Ok(None) };
        if Some(chosen.version()) <= before || !self.keys.borrow_mut().versions.insert(chosen.version()) {
            return Err(format!("a set returns an old version: {chosen:?}"));
        }
        Ok(Some(()))
    }

    pub(super) async fn read_counter(&self, node: usize) -> Checked<Option<()>> {
        let before = self.highest_count();
        let count = tolerated(self.at(node).get_or("counter", 0).await)?;
        count.map(|count| self.check_count(count, before)).transpose()
    }

    fn highest_count(&self) -> u64 {
        self.keys.borrow().counts.last().copied().unwrap_or(0)
    }

    fn check_count(&self, count: u64, least: u64) -> Checked {
        let possible = least..=self.keys.borrow().increments;
        if possible.contains(&count) {
            Ok(())
        } else {
            Err(format!("the counter is {count}, outside {possible:?}"))
        }
    }

    /// Puts the voucher, and races conditional erases of it.
    pub(super) async fn redeem_voucher(&self, nodes: &[usize]) -> Checked<Option<()>> {
        let (own, last_erased) = (self.below(u64::MAX), self.keys.borrow().erased.last().copied());
        let chosen = match self.at(self.pick(nodes)).put("voucher", &own).erasable().await {
            // Another client has erased it already.
            Err(Error::LeaseEnded) => return Ok(Some(())),
            result => tolerated(result)?,
        };
        let Some(chosen) = chosen else { return Ok(None) };
        let (generation, value) = (chosen.generation(), chosen.value().map_err(|error| error.to_string())?);
        let agreed = *self.keys.borrow_mut().vouchers.entry(generation).or_insert(value);
        if agreed != value || chosen.won() != (value == own) || Some(generation) <= last_erased {
            return Err(format!("a put returns a wrong voucher: {chosen:?}"));
        }
        let erases = (0..2).map(async |_| {
            let (node, version) = (self.pick(nodes), chosen.version());
            let erase = self.at(node).erase("voucher");
            let result =
                if self.chance(500) { erase.only(generation) } else { erase.if_version(version) }.await;
            self.log(format_args!("erase of voucher {generation} at node {node}: {result:?}"));
            match tolerated(result)? {
                Some(true) if !self.keys.borrow_mut().erased.insert(generation) => {
                    Err(format!("two conditional erases win: voucher {generation}"))
                }
                answer => Ok(answer.map(drop)),
            }
        });
        Ok(try_join_all(erases).await?.into_iter().collect())
    }
}
