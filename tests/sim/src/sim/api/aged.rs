//! The stores of clusters with a long past: compactions, expired receipts, restarts and replaced seats.

use std::rc::Rc;
use std::time::Duration;

use futures::future::{try_join, try_join_all};
use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::storage::{Batch, Loaded, Record};
use paxoskv_core::{Cluster, Error, Opening, Storage};

use super::keys::OLD_KEYS;
use super::scenario::{SECOND, Scenario};
use super::{Checked, Run, simulate};
use crate::sim::cache::Cache;

/// The time for which an aged cluster was down before a schedule starts it.
const DOWNTIME: u64 = 3_600 * SECOND;

/// What is left of a cluster after all its nodes have stopped.
pub(super) struct Aged {
    /// The time at which a schedule starts.
    pub(super) now: u64,
    /// The stores, from seat 1 on.
    stores: Vec<(Opening, Vec<Record>)>,
}

impl Aged {
    pub(super) fn get(seats: usize, past: u64) -> Checked<&'static Self> {
        static AGED: Cache<(usize, u64), Aged> = Cache::new();
        AGED.get((seats, past), || {
            let scenario = Scenario { has_compaction: true, ..Scenario::quiet(seats) };
            Ok(simulate(scenario, past, None, false, async move |run| run.age(past).await)?.0)
        })
    }
}

impl Run {
    /// Starts the seats on copies of the aged stores.
    pub(super) async fn start_aged(self: &Rc<Self>, aged: &Aged) -> Checked {
        for (seat, (opening, records)) in (1..).zip(&aged.stores) {
            let mut store = MemoryStorage::new();
            while store.open().await.map_err(|error| error.to_string())?.opening < *opening {}
            let batch = Batch { opening: *opening, puts: records.clone(), removes: Vec::new() };
            store.apply(batch).await.map_err(|error| error.to_string())?;
            self.start_with(seat, store);
        }
        Ok(())
    }

    /// Each round lasts three times the scenario's short retention time.
    async fn age(self: Rc<Self>, past: u64) -> Checked<Aged> {
        self.heal();
        self.until_linked().await?;
        let seats = 1..=self.scenario.seats;
        for round in 0..2 + past {
            let [one, other] = [(); 2].map(|()| self.at(self.any_node()));
            self.succeeds("the work of the past", try_join(work(one, round, 0), work(other, round, 1)))
                .await?;
            self.clock.sleep_micros(3 * SECOND).await;
            let seat = 1 + self.below(self.scenario.seats as u64) as usize;
            self.crash(seat);
            if round % 2 == 1 {
                let replace = self.at(seat % self.scenario.seats + 1).replace(seat as u8);
                self.succeeds("replacing a seat", replace).await?;
                self.start_with(seat, MemoryStorage::new());
            }
            self.heal();
            self.until_linked().await?;
        }
        self.clock.sleep_micros(3 * SECOND).await;
        let new = self.succeeds("a put", self.at(1).put("new", &0)).await?;
        if new.generation().0 == 0 {
            return Err("the aged cluster has never compacted".into());
        }
        self.clock.sleep_micros(SECOND).await;
        self.scenario.nodes().for_each(|node| self.crash(node));
        let stores = try_join_all(seats.map(async |seat| {
            self.store(seat).open().await.map(|Loaded { opening, records }| (opening, records))
        }));
        let stores = stores.await.map_err(|error| error.to_string())?;
        Ok(Aged { now: self.clock.micros() + DOWNTIME, stores })
    }
}

/// Uses the keys and locks of the schedules, and leaves them as a schedule expects them.
async fn work(cluster: Cluster, round: u64, client: u8) -> Result<(), Error> {
    for key in OLD_KEYS.into_iter().chain(["counter", "shared"]) {
        cluster.set(key, &0).await?;
    }
    for job in 0..8 {
        let key = format!("job/{round}/{client}/{job}");
        cluster.set(&key, "queued").await?;
        cluster.set(&key, "done").await?;
        cluster.erase(&key).await?;
    }
    cluster.put(&format!("expiring/{round}/{client}"), &0).expires_in(Duration::from_secs(1)).await?;
    cluster.lock("a").await?.release().await?;
    cluster.lock("b").ttl(Duration::from_secs(5)).await?.release().await
}
