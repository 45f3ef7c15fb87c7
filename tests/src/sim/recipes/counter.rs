//! Clients that increment one key with `update`. No increment is lost or applied twice.

use std::collections::BTreeSet;
use std::rc::Rc;

use paxoskv_core::{Error, Timer};

use super::{Dice, FAULTS_END, NODES, Run, expected};

#[derive(Default)]
pub(super) struct Counter {
    /// The results of the acknowledged increments.
    results: BTreeSet<usize>,
    /// The number of increments whose effect is unknown.
    unknown: usize,
}

impl Run {
    pub(super) async fn count(self: Rc<Self>, mut dice: Dice) -> Result<(), String> {
        let longest = dice.one_of([1_000, 500_000]);
        for _ in 0..8 {
            self.clock.sleep(dice.below(longest)).await;
            self.increment(dice.index(NODES)).await?;
        }
        Ok(())
    }

    /// Once all clients are done, one more increment shows the total.
    pub(super) async fn check_total(self: Rc<Self>, node: usize) -> Result<(), String> {
        // The last fault can last for as long again.
        while self.clock.now() < 2 * FAULTS_END {
            self.clock.sleep(500_000).await;
        }
        let total = self.increment(node).await?.ok_or("an increment fails after the faults")?;
        let Counter { results, unknown } = &*self.counter.borrow();
        match results.last() == Some(&total) && total <= results.len() + unknown {
            true => Ok(()),
            false => Err(format!("the counter is {total} after {results:?} and {unknown} unknown outcomes")),
        }
    }

    async fn increment(&self, node: usize) -> Result<Option<usize>, String> {
        let Some((cluster, _)) = self.nodes.borrow()[node].clone() else { return Ok(None) };
        let chosen = cluster.update("counter", |old: Option<usize>| old.unwrap_or(0) + 1).await;
        let result = chosen.and_then(|chosen| chosen.value::<usize>());
        self.log(format_args!("increment at node {node}: {result:?}"));
        let mut counter = self.counter.borrow_mut();
        match result {
            Ok(value) if counter.results.insert(value) => Ok(Some(value)),
            Ok(value) => Err(format!("two increments return {value}")),
            Err(Error::Unsupported { .. }) => Ok(None),
            Err(error) => {
                counter.unknown += 1;
                expected(error).map(|()| None)
            }
        }
    }
}
