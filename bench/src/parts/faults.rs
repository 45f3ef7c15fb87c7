//! Every kind of PaxosKV client while a minority of the seats is faulty.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use nix::sys::signal::Signal;
use tokio::time::timeout;

use super::rounds::Rounds;
use super::rows::Rows;
use crate::load::{Client, Keys, Op, Timeline, Trial};
use crate::servers::Direction::{self, Incoming, Outgoing};
use crate::servers::{MARKED, Network, Site, SlowDisk};
use crate::systems::paxoskv::Cluster;

/// The kinds of client, in the order of their timelines.
pub(crate) const CLIENT_KINDS: [&str; 4] = ["embedded seat", "observer", "HTTP", "CLI command"];

/// Each kind has one client for each of these.
pub(crate) const FAULT_OPS: [Op; 3] = [Op::Put, Op::Swap, Op::GetMutable];

/// The time limit for a scenario, apart from the fault itself.
const SETUP: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Fault {
    None,
    Frozen,
    Cut(&'static [Direction]),
    SlowDisk,
}

const FAULTS: [(&str, Fault); 5] = [
    ("frozen", Fault::Frozen),
    ("cut off", Fault::Cut(&[Incoming, Outgoing])),
    ("cannot receive", Fault::Cut(&[Incoming])),
    ("cannot send", Fault::Cut(&[Outgoing])),
    ("200 ms per sync", Fault::SlowDisk),
];

/// Measures each fault once a round, on a new cluster.
pub(crate) async fn faults(site: &Site, rounds: Rounds) -> Result<Rows<Vec<Timeline>>> {
    let (network, time) = (Network::claim()?, rounds.time);
    let mut scenarios = vec![("3 healthy seats".to_owned(), 3, Fault::None)];
    for seats in [3, 5] {
        scenarios
            .extend(FAULTS.map(|(name, fault)| (format!("{} of {seats}: {name}", seats / 2), seats, fault)));
    }
    let mut rows = Rows::default();
    for (n, (title, seats, fault)) in std::iter::repeat_n(scenarios, rounds.count).flatten().enumerate() {
        eprintln!("{title}");
        site.wait_for_disk().await?;
        let directory = format!("fault-{n}");
        let running = timeout(time + SETUP, scenario(site, &network, &directory, seats, fault, time));
        let timelines = running.await.context("the cluster did not start").flatten();
        let clients = CLIENT_KINDS.iter().flat_map(|kind| FAULT_OPS.map(|op| format!("{kind}, {op}")));
        for (client, timeline) in clients.zip(timelines.iter().flatten()) {
            eprintln!("  {client:36}{timeline}");
            timeline.error.iter().for_each(|error| rows.fail(&format!("{title}, {client}"), error));
        }
        rows.add(&title, timelines);
    }
    Ok(rows)
}

/// Seat 1 is embedded, seat 2 serves HTTP, and the seats beyond a quorum fail.
async fn scenario(
    site: &Site,
    network: &Network,
    directory: &str,
    seats: usize,
    fault: Fault,
    time: Duration,
) -> Result<Vec<Timeline>> {
    network.reset()?;
    let cluster = Cluster::new(site, directory, seats)?;
    let disk = SlowDisk::build(&site.folder(directory)?)?;
    let preload = disk.prefix();
    let prefix: Vec<&str> = MARKED.into_iter().chain(preload.iter().map(String::as_str)).collect();
    let quorum = seats / 2 + 1;
    let _healthy = (2..=quorum).map(|seat| cluster.start(seat)).collect::<Result<Vec<_>>>()?;
    let faulty =
        (quorum + 1..=seats).map(|seat| cluster.start_under(seat, &prefix)).collect::<Result<Vec<_>>>()?;
    let ports: Vec<u16> = (quorum + 1..=seats).map(|seat| cluster.port(seat)).collect();

    let (seat, observer) = (cluster.embed(1).await?, cluster.observer().await?);
    let (mut trial, keys) = (Trial::new(None), Arc::default());
    add_clients(&mut trial, &keys, || seat.clone()).await?;
    add_clients(&mut trial, &keys, || observer.clone()).await?;
    add_clients(&mut trial, &keys, || cluster.http(2)).await?;
    add_clients(&mut trial, &keys, || cluster.one_shot()).await?;

    let inject = || match fault {
        Fault::None => Ok(()),
        Fault::Frozen => faulty.iter().try_for_each(|seat| seat.signal(Signal::SIGSTOP)),
        Fault::Cut(directions) => network.cut(&ports, directions),
        Fault::SlowDisk => disk.slow_down(),
    };
    let timelines = trial.run(time, inject).await;
    // Dropped nodes would keep running. A graceful shutdown can wait for the faulty seats, so it is not awaited.
    for node in [seat, observer] {
        tokio::spawn(async move { node.cluster().leave().await });
    }
    if fault == Fault::SlowDisk {
        disk.check()?;
    }
    timelines
}

async fn add_clients<C: Client>(trial: &mut Trial, keys: &Arc<Keys>, client: impl Fn() -> C) -> Result<()> {
    for op in FAULT_OPS {
        trial.add(&client(), keys, op).await?;
    }
    Ok(())
}
