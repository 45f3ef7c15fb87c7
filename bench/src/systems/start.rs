//! Starts the systems that are to be measured.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use futures::{StreamExt, TryStreamExt, stream};

use super::append::Append;
use super::paxoskv::{Cluster, CountHedges, Node, three_seats};
use super::system::OneThread;
use super::{Name, Served, System};
use crate::load::Op;
use crate::servers::{Process, Site};

/// The number of observers of [`Name::Separate`].
pub(crate) const SEPARATE_CLIENTS: usize = 64;

/// Systems that are up, and those that could not be started, with the reason.
#[derive(Default)]
pub(crate) struct Running {
    systems: Vec<Box<dyn System>>,
    pub(crate) missing: Vec<(Name, String)>,
}

impl Running {
    /// The running systems with these names.
    pub(crate) fn select(&self, names: &[Name]) -> Vec<&dyn System> {
        self.systems.iter().map(|system| &**system).filter(|system| names.contains(&system.name())).collect()
    }
}

/// Starts systems, and installs those that are missing where that is possible.
pub(crate) async fn start(site: &Site, names: &[Name]) -> Running {
    let mut running = Running::default();
    for name in names {
        // Two systems can share one cluster.
        if running.systems.iter().any(|system| system.name() == *name) {
            continue;
        }
        eprintln!("starting {}", name.title());
        match start_one(site, *name).await {
            Ok(systems) => {
                running.systems.extend(systems.into_iter().filter(|system| names.contains(&system.name())));
            }
            Err(error) => {
                eprintln!("MISSING: {} could not be started: {error:#}", name.title());
                running.missing.push((*name, format!("{error:#}")));
            }
        }
    }
    running
}

async fn start_one(site: &Site, name: Name) -> Result<Vec<Box<dyn System>>> {
    Ok(match name {
        Name::Ws | Name::NoSecret | Name::Separate => vec![cluster(site, name).await?],
        Name::Peers => vec![instances(site).await?],
        Name::Memory => vec![Box::new(OneThread { name, ops: Op::ALL, make: three_seats })],
        Name::Append => vec![Box::new(Append(site.disk().join("append")))],
        #[cfg(feature = "others")]
        _ => super::others::start(site, name).await?,
        #[cfg(not(feature = "others"))]
        _ => anyhow::bail!("the benchmark was built without the feature `others`"),
    })
}

async fn cluster(site: &Site, name: Name) -> Result<Box<dyn System>> {
    let cluster = Cluster::new(site, &format!("{name:?}"), 3)?;
    let cluster = if name == Name::NoSecret { cluster.without_secret() } else { cluster };
    let observers = if name == Name::Separate { SEPARATE_CLIENTS } else { 1 };
    let connect = stream::iter(0..observers).then(|_| cluster.observer()).try_collect();
    serve(name, &cluster, cluster.start_all()?, connect).await
}

async fn instances(site: &Site) -> Result<Box<dyn System>> {
    let cluster = Cluster::new(site, "peers", 3)?;
    let servers = vec![cluster.start_instance(2, &[])?, cluster.start_instance(3, &[])?];
    serve(Name::Peers, &cluster, servers, async { Ok(vec![cluster.embed_instance(1).await?]) }).await
}

async fn serve(
    name: Name,
    cluster: &Cluster,
    servers: Vec<Process>,
    connect: impl Future<Output = Result<Vec<Node>>>,
) -> Result<Box<dyn System>> {
    let clients = tokio::time::timeout(Duration::from_secs(60), connect).await;
    servers.iter().try_for_each(Process::check)?;
    let clients = clients.context("the seats did not connect within a minute")??;
    Ok(Box::new(CountHedges::new(Served::new(name, Arc::new(servers), clients, Op::ALL), cluster)))
}
