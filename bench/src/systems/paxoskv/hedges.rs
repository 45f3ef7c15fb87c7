//! Adds the number of hedged requests to a system's figures.

use anyhow::Result;
use futures::future::BoxFuture;

use super::cluster::Cluster;
use super::http::Http;
use crate::load::{Client, Figures, Turn, Workload};
use crate::systems::{Name, Served, System};

/// A cluster whose seats' metrics are read around each turn.
pub(crate) struct CountHedges<C> {
    system: Served<C>,
    seats: Vec<Http>,
}

impl<C: Client> CountHedges<C> {
    pub(crate) fn new(system: Served<C>, cluster: &Cluster) -> Self {
        Self { system, seats: cluster.http_clients(cluster.addresses().len()) }
    }

    /// The sum over clients and seats; `None` if the binary lacks the metric.
    async fn hedged(&self) -> Option<u64> {
        let mut sum = self.system.clients.iter().map(Client::hedged).sum();
        for seat in &self.seats {
            sum += seat.counter("paxoskv_hedged_requests_total").await.ok()?;
        }
        Some(sum)
    }
}

impl<C: Client> System for CountHedges<C> {
    fn name(&self) -> Name {
        self.system.name
    }

    fn can(&self, workload: &Workload) -> bool {
        self.system.can(workload)
    }

    fn run(&self, turn: Turn) -> BoxFuture<'_, Result<Figures>> {
        Box::pin(async move {
            let before = self.hedged().await;
            let figures = self.system.run(turn).await?;
            let hedged = self.hedged().await.zip(before).map(|(after, before)| after - before);
            Ok(Figures { hedged, ..figures })
        })
    }
}
