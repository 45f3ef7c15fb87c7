//! Puts at two instances while the third is frozen.

use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::Result;
use embedded_app::protocol::{Operation, now};

use crate::cluster::{Cluster, start_clients, stop_clients};
use crate::figures::{Figures, latency, millis, rate};
use crate::process::Process;

const CLIENTS: u32 = 16;
const BEFORE: Duration = Duration::from_secs(1);
const POLL: Duration = Duration::from_millis(50);

/// Longer than hiqlite's client takes to give up on a silent leader.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Frozen {
    Leader,
    /// Any instance of PaxosKV.
    Follower,
}

/// Runs for `duration` after the freeze, and then until every client is served again. The instance stays frozen.
pub(crate) fn measure(cluster: &Cluster, frozen: Frozen, duration: Duration) -> Result<Figures> {
    let mut others = cluster.leader_first()?;
    let victim = others.remove(if frozen == Frozen::Leader { 0 } else { 1 });
    let leader = victim.status()?.leader;
    let started = now();
    start_clients(&others, Operation::Put, CLIENTS, None)?;
    sleep(BEFORE);
    victim.freeze()?;
    let (frozen_at, clock) = (now(), Instant::now());
    let mut elected_at = None;
    while clock.elapsed() < duration.max(RECOVERY_TIMEOUT) {
        sleep(POLL);
        let statuses = others.iter().copied().map(Process::status).collect::<Result<Vec<_>>>()?;
        if statuses.iter().all(|status| status.leader.is_some() && status.leader != leader) {
            elected_at.get_or_insert_with(now);
        }
        if clock.elapsed() >= duration && statuses.iter().all(|status| status.all_served_at > frozen_at) {
            break;
        }
    }
    let observed = frozen_at..now();
    let outcome = stop_clients(&others)?;

    let mut figures = Figures::of(&outcome);
    let after = frozen_at..frozen_at + duration.as_micros() as u64;
    figures.add("before_per_second", rate(&outcome.calls, &(started..frozen_at)));
    figures.add("after_per_second", rate(&outcome.calls, &after));
    figures.add("election_ms", elected_at.map(|time| millis(&(frozen_at..time))));
    figures.add("observed_ms", millis(&observed));
    // A put that never returned would be slower than any that did.
    if outcome.errors.is_empty() {
        figures.add("slowest_ms", latency(&outcome.calls, frozen_at, 1.0));
    }
    Ok(figures)
}
