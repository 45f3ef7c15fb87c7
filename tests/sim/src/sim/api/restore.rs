//! A backup during the run, and its restore at the end.

use std::rc::Rc;

use futures::TryStreamExt;
use futures::future::try_join_all;
use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::replica::new_store_at;
use paxoskv_core::storage::Batch;
use paxoskv_core::{Error, SavedKey, SessionId, Storage, Timer};

use super::embedded::{Request, Tenure};
use super::{Checked, Run, tolerated};

impl Run {
    pub(super) async fn backup(&self) -> Checked<Option<Vec<SavedKey>>> {
        if !self.scenario.has_restore {
            return Ok(None);
        }
        self.pause(4 * self.scenario.pause).await;
        match self.at(self.any_node()).backup().timeout(self.timeout()).try_collect().await {
            // The seat has lost the snapshot in a restart.
            Err(Error::Refused { .. }) => Ok(None),
            result => tolerated(result),
        }
    }

    /// Replaces the cluster with one seat. Every session is then gone for good, and tokens continue to rise.
    pub(super) async fn check_restore(self: &Rc<Self>, keys: Vec<SavedKey>) -> Checked {
        self.scenario.nodes().for_each(|node| self.crash(node));
        let sessions: Vec<SessionId> = self.oracle().sessions().filter(|id| id.has_ttl()).collect();
        sessions.iter().for_each(|id| self.oracle().closing(*id));
        let mut store = MemoryStorage::new();
        let opening = store.open().await.map_err(|error| error.to_string())?.opening;
        let puts = new_store_at("simulated", self.dice.current().bytes(), self.clock.unix(), keys).collect();
        store.apply(Batch { opening, puts, removes: Vec::new() }).await.map_err(|error| error.to_string())?;
        self.start_with(1, store);
        for target in &self.scenario.targets {
            let granted = self.acquire(&self.at(1), Request::waiting(*target), Tenure::Connection).await?;
            granted.ok_or("a lock request fails after a restore")?;
        }
        let checks = sessions.into_iter().map(async |id| {
            self.oracle().gone(id)?;
            self.use_gone_session(1, id).await
        });
        try_join_all(checks).await.map(drop)
    }
}
