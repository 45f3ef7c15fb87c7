//! Throughput, latency and CPU time in a healthy cluster.

use std::thread::sleep;
use std::time::Duration;

use anyhow::Result;
use embedded_app::protocol::{Operation, now};

use crate::cluster::{Cluster, start_clients, stop_clients};
use crate::figures::{Figures, hand_overs, latency, rate};

const WARM_UP: Duration = Duration::from_millis(200);

/// Where the clients run. PaxosKV has no leader, so its first instance stands for one.
#[derive(Clone, Copy)]
pub(crate) enum Place {
    All,
    Leader,
    Follower,
}

pub(crate) struct Load {
    pub(crate) name: &'static str,
    operation: Operation,
    clients: u32,
    place: Place,
}

/// In the order in which they run. Locks come first, because hiqlite's snapshots of them include the keys of `set`.
pub(crate) const LOADS: [Load; 5] = [
    Load { name: "own-lock", operation: Operation::OwnLock, clients: 64, place: Place::All },
    Load { name: "shared-lock", operation: Operation::SharedLock, clients: 16, place: Place::All },
    Load { name: "put-1-leader", operation: Operation::Put, clients: 1, place: Place::Leader },
    Load { name: "put-1-follower", operation: Operation::Put, clients: 1, place: Place::Follower },
    Load { name: "put-128", operation: Operation::Put, clients: 128, place: Place::All },
];

/// hiqlite's best cases: no hop to the leader, and no SQLite.
pub(crate) const BEST_CASES: [Load; 2] = [
    Load { name: "put-128-leader", operation: Operation::Put, clients: 128, place: Place::Leader },
    Load { name: "set-128", operation: Operation::Set, clients: 128, place: Place::All },
];

/// A single client runs for a fifth of `duration`, because its figure is a median and not a rate.
pub(crate) fn measure(cluster: &Cluster, load: &Load, duration: Duration) -> Result<Figures> {
    let instances = cluster.leader_first()?;
    let at = match load.place {
        Place::All => &instances[..],
        Place::Leader => &instances[..1],
        Place::Follower => &instances[1..2],
    };
    start_clients(at, load.operation, load.clients, None)?;
    sleep(WARM_UP);
    let (start, cpu_before) = (now(), cluster.cpu()?);
    sleep(if load.clients == 1 { duration / 5 } else { duration });
    let (window, cpu) = (start..now(), cluster.cpu()? - cpu_before);
    let outcome = stop_clients(at)?;
    cluster.settle()?;

    let mut figures = Figures::of(&outcome);
    let calls = if load.operation == Operation::SharedLock {
        hand_overs(outcome.calls)?
    } else {
        figures.add("p50_ms", latency(&outcome.calls, start, 0.5));
        figures.add("p99_ms", latency(&outcome.calls, start, 0.99));
        outcome.calls
    };
    let per_second = rate(&calls, &window);
    let cores = cpu as f64 / (window.end - window.start) as f64;
    figures.add("per_second", per_second);
    figures.add("cpu_us", cores * 1e6 / per_second);
    Ok(figures)
}
