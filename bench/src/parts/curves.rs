//! Puts per second against what a cluster is made of, and what is done with it.

use std::sync::Arc;

use anyhow::{Context, Result};
use futures::{StreamExt, TryStreamExt, stream};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::rounds::{Rounds, take_turns};
use super::stored::Stored;
use crate::load::{Op, Workload};
use crate::results::{Results, Spread};
use crate::servers::{Place, Site};
use crate::systems::paxoskv::{Cluster, Link};
use crate::systems::{Name, Served, System};

/// The callers of all plots but that against their number.
const CALLERS: usize = 128;

/// Systems that are plotted beside one another.
pub(crate) const BESIDE: &[Name] = &[Name::Ws, Name::Etcd, Name::Zookeeper, Name::Redis, Name::Nats];

/// A line of a plot.
#[derive(Clone, Debug)]
pub(crate) struct Curve {
    pub(crate) label: String,
    pub(crate) points: Vec<(f64, Spread)>,
}

/// A plot, whose vertical axis has puts per second.
#[derive(Clone, Debug)]
pub(crate) struct Plot {
    /// The name of its file.
    pub(crate) file: &'static str,
    /// Its horizontal axis.
    pub(crate) axis: &'static str,
    pub(crate) curves: Vec<Curve>,
    /// What went wrong.
    pub(crate) faults: Vec<String>,
}

impl Plot {
    fn new(file: &'static str, axis: &'static str) -> Self {
        Self { file, axis, curves: Vec::new(), faults: Vec::new() }
    }

    /// Adds a point to the curve of that label.
    fn add(&mut self, label: &str, x: f64, spread: Option<Spread>) {
        let Some(spread) = spread else { return };
        match self.curves.iter_mut().find(|curve| curve.label == label) {
            Some(curve) => curve.points.push((x, spread)),
            None => self.curves.push(Curve { label: label.to_owned(), points: vec![(x, spread)] }),
        }
    }
}

/// Puts against callers, from what was measured before.
pub(crate) fn against_callers(results: &Results) -> Plot {
    let mut plot = Plot::new("callers", "clients");
    for name in BESIDE {
        for workload in results.workloads(Op::Put) {
            let spread = results.spread(workload, *name, |figures| figures.per_second);
            plot.add(name.title(), workload.callers as f64, spread);
        }
    }
    plot
}

/// Puts against the number of seats.
pub(crate) async fn against_seats(site: &Site, rounds: Rounds) -> Result<Plot> {
    let mut plot = Plot::new("seats", "seats");
    for seats in [3, 5, 7] {
        let mut clusters = Vec::new();
        for (name, place) in [(Name::Ws, Place::Disk), (Name::WsTmpfs, Place::Tmpfs)] {
            let cluster = Cluster::new(site, place, &format!("{seats}-seats"), Link::Ws, seats)?;
            let servers = cluster.start_all()?;
            let client = cluster.observer().await?;
            clusters.push(Served::new(name, Arc::new(servers), vec![client], &[Op::Put]));
        }
        let systems: Vec<&dyn System> = clusters.iter().map(|cluster| cluster as &dyn System).collect();
        let workload = Workload::new(Op::Put, CALLERS);
        let results = take_turns(&systems, &[workload], rounds).await;
        for system in &systems {
            let spread = results.spread(workload, system.name(), |figures| figures.per_second);
            plot.add(system.name().title(), seats as f64, spread);
        }
        plot.faults.extend(results.faults);
    }
    Ok(plot)
}

/// Puts against the length of values.
pub(crate) async fn against_values(systems: &[&dyn System], rounds: Rounds) -> Plot {
    let mut plot = Plot::new("values", "bytes in each value");
    let lengths = [64, 1 << 10, 8 << 10, 64 << 10];
    let workloads = lengths.map(|value| Workload { value, ..Workload::new(Op::Put, CALLERS) });
    let results = take_turns(systems, &workloads, rounds).await;
    for name in results.names(&workloads) {
        for workload in workloads {
            let spread = results.spread(workload, name, |figures| figures.per_second);
            plot.add(name.title(), workload.value as f64, spread);
        }
    }
    plot.faults = results.faults;
    plot
}

/// Whom puts concern, and whom they do not.
const ALL: &str = "each watches all keys";
const OTHER: &str = "each watches another key";
const HTTP: &str = "each watches another key, at one node's HTTP";

/// Puts against watchers: in the callers' process, of keys that nobody puts and of all keys, and at the HTTP of one node.
pub(crate) async fn against_watchers(site: &Site, rounds: Rounds) -> Result<Plot> {
    let mut plot = Plot::new("watchers", "watchers");
    let cluster = Cluster::new(site, Place::Disk, "watchers", Link::Ws, 3)?;
    let servers = Arc::new(cluster.start_all()?);
    let client = cluster.observer().await?;
    let system = Served::new(Name::Ws, servers, vec![client.clone()], &[Op::Put]);
    let workload = Workload::new(Op::Put, CALLERS);
    let mut measure = async |label: &str, count: usize| {
        let results = take_turns(&[&system], &[workload], rounds).await;
        let spread = results.spread(workload, Name::Ws, |figures| figures.per_second);
        plot.add(label, count as f64, spread);
        plot.faults.extend(results.faults);
    };
    for (label, counts) in [(OTHER, &[1, 10, 100, 1000][..]), (ALL, &[1, 10, 100][..])] {
        for count in counts {
            let watchers = (0..*count).map(|n| {
                let cluster = client.cluster().clone();
                tokio::spawn(async move {
                    if label == ALL {
                        cluster.watch_prefix("").for_each(async |_| ()).await;
                    } else {
                        cluster.watch(&format!("quiet {n}")).for_each(async |_| ()).await;
                    }
                })
            });
            let watchers: Vec<_> = watchers.collect();
            measure(label, *count).await;
            watchers.iter().for_each(tokio::task::JoinHandle::abort);
        }
    }
    let mut watchers = Vec::new();
    for count in [10, 100, 1000, 10_000] {
        let more = stream::iter(watchers.len()..count).map(|n| watch_over_http(cluster.address(1), n));
        watchers.extend(more.buffer_unordered(CALLERS).try_collect::<Vec<_>>().await?);
        measure(HTTP, count).await;
    }
    Ok(plot)
}

/// Watches a key that nobody puts. Returns once the node has told its state.
async fn watch_over_http(address: &str, n: usize) -> Result<TcpStream> {
    let mut connection = TcpStream::connect(address).await.context("a node takes no more watchers")?;
    let request = format!("GET /v1/watch/quiet-{n} HTTP/1.1\r\nHost: {address}\r\n\r\n");
    connection.write_all(request.as_bytes()).await?;
    let mut answer = Vec::new();
    while !answer.windows(5).any(|bytes| bytes == b"data:") {
        let read = connection.read_buf(&mut answer).await?;
        anyhow::ensure!(read > 0, "a watcher is refused: {}", String::from_utf8_lossy(&answer));
    }
    Ok(connection)
}

/// Puts against stored keys.
pub(crate) fn against_stored(stored: &[Stored]) -> Plot {
    let mut plot = Plot::new("stored", "stored keys");
    for row in stored {
        plot.add("1 client", row.keys as f64, row.one);
        plot.add(&format!("{CALLERS} clients"), row.keys as f64, row.many);
    }
    plot
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn points_of_one_label_are_one_curve() {
        let mut plot = Plot::new("file", "axis");
        for (label, x) in [("a", 1.0), ("b", 1.0), ("a", 2.0)] {
            plot.add(label, x, Spread::of([x]));
        }
        plot.add("c", 1.0, None);
        let points: Vec<_> = plot.curves.iter().map(|curve| (&*curve.label, curve.points.len())).collect();
        assert_eq!(points, [("a", 2), ("b", 1)]);
    }
}
