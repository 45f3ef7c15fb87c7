//! Clients that each have one request in flight.

use paxoskv_core::{Cluster, Error, KeyVersion};

use super::scenario::Workload;

/// The number of revisions for which clients contend for one key.
const ROUND: u64 = 8;

pub(super) struct Worker {
    pub(super) index: usize,
    /// `None` for one-shot commands.
    pub(super) node: Option<Cluster>,
    workload: Workload,
    /// The last version that this client knows of each of its mutable keys.
    versions: Vec<KeyVersion>,
    requests: usize,
}

impl Worker {
    /// Creates the client's mutable keys at `seat`.
    pub(super) async fn new(
        index: usize,
        workload: Workload,
        keys: usize,
        seat: &Cluster,
    ) -> Result<Self, Error> {
        let mut versions = Vec::new();
        for key in 0..keys {
            versions.push(seat.put(&format!("mutable {index} {key}"), &0).mutable().await?.version());
        }
        Ok(Self { index, node: None, workload, versions, requests: 0 })
    }

    /// Makes the next request, and returns whether its result is right. Without contention, every write must
    /// win, exactly once, however often it is hedged.
    pub(super) async fn request(&mut self, node: &Cluster) -> Result<bool, Error> {
        self.requests += 1;
        let (index, number) = (self.index, self.requests);
        let key = number % self.versions.len();
        let (name, version) = (format!("mutable {index} {key}"), &mut self.versions[key]);
        Ok(match (self.workload, (index + number) % 3) {
            (Workload::Put, _) | (Workload::Mixed, 0) => {
                node.put(&format!("new {index} {number}"), &0).await?.won()
            }
            (Workload::GetWhileSwapped, _) if index > 0 => {
                node.get(&format!("mutable 0 {key}")).await?.is_some()
            }
            (Workload::Swap | Workload::GetWhileSwapped, _) | (Workload::Mixed, 1) => {
                let chosen = node.swap(&name, *version, &1).await?;
                version.revision += 1;
                chosen.is_some_and(|chosen| chosen.won() && chosen.version() == *version)
            }
            (Workload::Contended, _) => self.contend(node).await?,
            (Workload::Get | Workload::Mixed, _) => {
                node.get(&name).await?.is_some_and(|found| found.version() == *version)
            }
        })
    }

    /// Contends until clients take turns, so that this affects the time before the fault too.
    pub(super) async fn warm_up(&mut self, seat: &Cluster) -> Result<(), Error> {
        while self.workload == Workload::Contended
            && self.versions.iter().any(|version| version.revision < 3 * ROUND)
        {
            self.contend(seat).await?;
        }
        Ok(())
    }

    /// Swaps the first key of client 0 that is not known to have finished the current round.
    async fn contend(&mut self, node: &Cluster) -> Result<bool, Error> {
        let next = self.versions.iter_mut().enumerate().min_by_key(|(_, version)| version.revision / ROUND);
        let Some((key, version)) = next else { return Ok(false) };
        let chosen = node.swap(&format!("mutable 0 {key}"), *version, &1).await?;
        Ok(chosen.is_some_and(|chosen| std::mem::replace(version, chosen.version()) < chosen.version()))
    }
}
