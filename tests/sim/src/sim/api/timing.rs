//! The time of every kind of operation, compared with that in a new cluster.

use std::rc::Rc;
use std::time::Duration;

use futures::TryStreamExt;
use futures::future::try_join_all;
use paxoskv_core::{Error, Settings};

use super::embedded::{Request, Tenure};
use super::keys::OLD_KEYS;
use super::oracle::{Mode, Target};
use super::scenario::{Delays, MS, SECOND, Scenario};
use super::sliding::TTL;
use super::{Checked, Run, simulate};
use crate::sim::cache::Cache;
use crate::sim::times::Times;

impl Times {
    /// The times of a new cluster with the nodes, links and disks of `scenario`.
    pub(super) fn of_new_cluster(scenario: &Scenario) -> Checked<&'static Self> {
        static TIMES: Cache<(usize, Delays, Option<usize>, bool), Times> = Cache::new();
        let Scenario { seats, delays, regions, has_exclusive_stores, .. } = *scenario;
        TIMES.get((seats, delays, regions, has_exclusive_stores), || {
            let scenario = Scenario { delays, regions, has_exclusive_stores, ..Scenario::quiet(seats) };
            Ok(simulate(scenario, 0, None, false, Run::time_new_cluster)?.0)
        })
    }
}

impl Run {
    async fn time_new_cluster(self: Rc<Self>) -> Checked<Times> {
        self.heal();
        self.until_linked().await?;
        self.succeeds("a get", self.at(0).get("counter")).await?;
        // Where regions differ, neither the observer nor seat 2 is near a quorum.
        for (node, lock) in [(0, "a"), (2, "b")] {
            self.time_operations(node, &[Target::Lock(lock), Target::Election]).await?;
        }
        self.time_failover(2).await?;
        Ok(self.times.take())
    }

    /// The locks and elections that the schedule has used.
    pub(super) fn used_targets(&self) -> Vec<Target> {
        let mut targets =
            [&self.scenario.targets[..], &[Target::Lock("busy"), Target::Lock("orphan")]].concat();
        let oracle = self.oracle();
        targets.retain(|target| oracle.requests(*target).next().is_some());
        targets
    }

    /// Times one operation of each kind at `node`. Frames and syncs take their longest time, to rule out luck.
    pub(super) async fn time_operations(&self, node: usize, targets: &[Target]) -> Checked {
        self.conditions().has_jitter = false;
        let cluster = self.at(node);
        let sets = OLD_KEYS[..3].iter().map(|key| cluster.set(*key, &0).into_future());
        self.time_call("concurrent sets", try_join_all(sets)).await?;
        let mut keys = ["counter", "shared", self.pick(&OLD_KEYS)];
        keys.rotate_left(self.below(3) as usize);
        // The first write meets what the past has left, so each kind comes first for some key.
        let [first, second, third] = keys;
        self.time_call("a set", cluster.set(first, &0)).await?;
        self.time_call("an update", cluster.update(second, |_: Option<u64>| 0)).await?;
        self.time_call("a get", cluster.get(third)).await?;
        let version = self.time_call("a put", cluster.put(third, &0).mutable()).await?.version();
        self.time_call("a swap", cluster.swap(third, version, &0)).await?;
        self.time_call("a watch", cluster.watch(first).try_next()).await?;
        self.time_call("an erase", cluster.erase(first)).await?;
        let version = self.time_call("a put", cluster.put("voucher", &0).erasable()).await?.version();
        self.time_call("a conditional erase", cluster.erase("voucher").if_version(version)).await?;
        self.time_call("a listing", cluster.keys("").try_collect::<Vec<_>>()).await?;
        self.time_call("a put", cluster.put("batch/1", &0).erasable()).await?;
        self.time_call("an erase by prefix", cluster.erase_prefix("batch/")).await?;
        self.time_call("a set with a TTL", cluster.set("sliding", &0).change_ttl(TTL)).await?;
        let update = cluster.update("sliding", |_: Option<u64>| 100).change_ttl(2 * TTL);
        self.time_call("a change of a TTL", update).await?;
        let open = cluster.open_session().ttl(Duration::from_secs(10));
        let session = self.time_call("opening a session", open).await?;
        self.time_call("a renewal", cluster.renew_session(session.id())).await?;
        self.time_call("closing a session", session.close()).await?;
        for target in targets {
            let what = if *target == Target::Election { "an election" } else { "a lock" };
            self.time_claim(what, node, Request::waiting(*target), Tenure::Connection).await?;
        }
        if let Some(lock) = targets.iter().find(|target| **target != Target::Election) {
            let request = Request::waiting(*lock);
            self.time_claim("a lock with a TTL", node, request, Tenure::Ttl(10 * SECOND)).await?;
            let shared = Request { mode: Mode::WaitShared, ..request };
            self.time_claim("a shared lock", node, shared, Tenure::Connection).await?;
            self.time_claim("a lock", node, request, Tenure::Connection).await?;
            self.time_claim("a lock with a TTL", node, request, Tenure::Ttl(10 * SECOND)).await?;
        }
        Ok(())
    }

    async fn time_claim(&self, what: &str, node: usize, request: Request, tenure: Tenure<'_>) -> Checked {
        // A name that was shared takes four round trips by design, and so is compared with such a name.
        let was_shared =
            self.oracle().requests(request.target).any(|mode| mode.is_shared() || mode.limit().is_some());
        let what = &if was_shared && !request.mode.is_shared() {
            format!("{what} that was shared")
        } else {
            what.into()
        };
        let granted = self.time(what, self.acquire(&self.at(node), request, tenure)).await??;
        let guard = granted.and_then(|(_, guard)| Rc::into_inner(guard)).ok_or(format!("{what} fails"))?;
        self.time_call("a release", guard.release()).await
    }

    /// Times how long the lock of a node that crashes takes to pass on.
    pub(super) async fn time_failover(&self, holder: usize) -> Checked {
        let Settings { session_grace, .. } = Settings::default();
        if self.scenario.settings().session_grace != session_grace {
            return Ok(());
        }
        let _guard = self.succeeds("a lock", self.at(holder).lock("failover")).await?;
        self.crash(holder);
        let next = self.at(holder % self.scenario.seats + 1).lock("failover");
        self.time_call("a failover", next).await?.release().await.map_err(|error| error.to_string())
    }

    async fn time_call<T>(&self, what: &str, call: impl IntoFuture<Output = Result<T, Error>>) -> Checked<T> {
        self.time(what, call.into_future())
            .await?
            .map_err(|error| format!("{what} fails after the faults: {error}"))
    }

    async fn time<T>(&self, what: &str, task: impl Future<Output = T>) -> Checked<T> {
        let began = self.clock.micros();
        let result = self.bounded(what, 120 * SECOND, task).await?;
        let time = self.clock.micros() - began;
        self.log(format_args!("{what} takes {} ms", time / MS));
        self.times.borrow_mut().record(what, time);
        Ok(result)
    }
}
