//! Whole nodes in virtual time, to show that a faulty minority of seats stalls no client.
//!
//! Every request must succeed. These limits are judged as [rates](super::rates):
//!
//! * No request takes more than 100 ms on loopback, or 8 round trips on distant links.
//! * From 0.5 s after the fault, throughput is at least half of what it was.
//! * Without a fault, at most 1 % of requests are hedged.
//!
//! Nodes run on CPUs of limited capacity, with jitter, and distant links have 50 ms of delay. One of three seats, or
//! two of five, are frozen, cut off in one or both directions, or take 200 ms per sync. Seats, observers and one-shot
//! observers then put, swap and get small values, and two of them may contend for one key. The long tier tries
//! every choice of faulty seats in each scenario.

mod clients;
mod hardware;
mod scenario;

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::task::Poll;
use std::time::Duration;

use futures::FutureExt;
use futures::executor::LocalSpawner;
use futures::future::try_join_all;
use futures::task::LocalSpawnExt;
use paxoskv_core::memory::{MemoryStorage, Network};
use paxoskv_core::storage::Batch;
use paxoskv_core::{Cluster, Timer};

use crate::sim::rates::{Measurements, Metric};
use clients::Worker;
use hardware::Shared;
use paxoskv_support::dice::Dice;
use paxoskv_support::virtual_time::{SlowStorage, VirtualTimer, World, needs_sync};
pub use scenario::{Client, Scenario};
use scenario::{Fault, Links, Workload};

type Checked<T = ()> = Result<T, Box<dyn std::error::Error>>;

/// The time after a fault from which throughput must have recovered.
const RECOVERY: Duration = Duration::from_millis(500);

/// By this time after a fault, silent links have been closed.
const LINKS_CLOSED: Duration = Duration::from_secs(4);

/// The time between a client's requests while only latency is measured. It makes the runs cheaper.
const THINK_TIME: Duration = Duration::from_millis(25);

struct Run {
    scenario: Scenario,
    clock: VirtualTimer,
    network: Network,
    hardware: Shared,
    spawner: LocalSpawner,
    hosts: Cell<usize>,
    /// When each request started and ended.
    requests: RefCell<Vec<(Duration, Duration)>>,
}

/// Runs a scenario, and returns what it measured.
///
/// # Errors
/// The request that failed.
pub fn run(scenario: &Scenario) -> Result<Measurements, String> {
    let mut world = World::with_delay(scenario.links.delay());
    let hardware = Shared::new(scenario.clone(), world.timer.clone());
    let timing = hardware.clone();
    world.network.intercept(move |from, to, event| timing.get().added_delay(from, to, event));
    let run = Run {
        scenario: scenario.clone(),
        clock: world.timer.clone(),
        network: world.network.clone(),
        hardware,
        spawner: world.spawner(),
        hosts: Cell::new(0),
        requests: RefCell::default(),
    };
    world.run(run.measure()).map_err(|why| format!("{why} in {scenario:?}"))
}

impl Run {
    fn start_node(&self, seat: Option<u8>) -> Checked<Cluster> {
        let host = self.hosts.get() + 1;
        self.hosts.set(host);
        let seats = self.scenario.faulty.iter().copied().chain(self.scenario.healthy_seats());
        let disk = self.hardware.clone();
        let write =
            move |batch: &Batch| if needs_sync(batch) { disk.get().sync_time(host) } else { Duration::ZERO };
        let mut builder = Cluster::builder("simulated")
            .storage(SlowStorage { inner: MemoryStorage::new(), timer: self.clock.clone(), write })
            .transport(self.network.endpoint(&host.to_string()))
            .timer(self.clock.clone())
            .entropy(Dice::new((self.scenario.seed << 32) + host as u64).bytes())
            .dial(seats.map(|seat| seat.to_string()));
        if let Some(seat) = seat {
            builder = builder.seat(seat).cluster_size(self.scenario.seats);
        }
        let (cluster, driver) = builder.build()?;
        let (hardware, clock, mut driver) = (self.hardware.clone(), self.clock.clone(), Box::pin(driver));
        self.spawner.spawn_local(async move {
            let is_frozen = || hardware.get().fault_of(host) == Some(Fault::Frozen);
            while poll_fn(
                |cx| if is_frozen() { Poll::Ready(true) } else { driver.poll_unpin(cx).map(|_| false) },
            )
            .await
            {
                let end = hardware.get().fault_time.end;
                clock.sleep_until(end).await;
            }
        })?;
        Ok(cluster)
    }

    async fn measure(self) -> Checked<Measurements> {
        let Scenario { seats, client, clients, workload, fault, seed, .. } = self.scenario;
        let seats = (1..=seats).map(|seat| self.start_node(Some(seat))).collect::<Checked<Vec<_>>>()?;
        self.clock.sleep_micros(5_000_000).await;
        // Enough keys that each seat is the home of some.
        let keys = 32_usize.div_ceil(clients);
        let mut workers =
            try_join_all((0..clients).map(|index| Worker::new(index, workload, keys, &seats[0]))).await?;
        try_join_all(workers.iter_mut().map(|worker| worker.warm_up(&seats[0]))).await?;
        let nodes = match client {
            Client::Embedded => {
                self.scenario.healthy_seats().map(|seat| seats[usize::from(seat) - 1].clone()).collect()
            }
            Client::Observer => vec![self.start_node(None)?, self.start_node(None)?],
            Client::OneShot => Vec::new(),
        };
        for (worker, node) in workers.iter_mut().zip(nodes.iter().cycle()) {
            worker.node = Some(node.clone());
        }
        // The fault can fall anywhere between two heartbeats.
        self.clock.sleep_micros(Dice::new(seed).between(3_000_000, 3_500_000)).await;
        match fault {
            Some(_) => self.measure_fault(workers).await,
            None => self.measure_hedging(workers, &seats).await,
        }
    }

    /// Makes requests until `pause`, which gives the time to wait before the next one, returns `None`.
    async fn work(&self, mut worker: Worker, pause: impl Fn() -> Option<Duration>) -> Checked {
        while let Some(pause) = pause() {
            let start = self.clock.now() + pause;
            self.clock.sleep_until(start).await;
            let node = worker.node.clone().map_or_else(|| self.start_node(None), Ok)?;
            if !worker.request(&node).await? {
                return Err(format!("client {} got a wrong result", worker.index).into());
            }
            if worker.node.is_none() {
                node.leave().await;
            }
            self.requests.borrow_mut().push((start, self.clock.now()));
        }
        Ok(())
    }

    async fn measure_fault(&self, workers: Vec<Worker>) -> Checked<Measurements> {
        let Scenario { links, is_cold, lasts, .. } = self.scenario;
        // Contending clients need longer to visit the keys of all seats.
        let is_uneven = (links, self.scenario.workload) == (Links::Loopback, Workload::Contended);
        let (start, window) = (self.clock.now(), links.window() * if is_uneven { 2 } else { 1 });
        let fault_at = if is_cold { start } else { start + window };
        self.hardware.get().fault_time = fault_at..fault_at + lasts;
        let windows = [RECOVERY, RECOVERY + window, LINKS_CLOSED].map(|after| fault_at + after);
        let pause = || {
            let now = self.clock.now();
            let thinks =
                links == Links::Loopback && (windows[1] + window..windows[2] - THINK_TIME).contains(&now);
            (now < windows[2] + window).then_some(if thinks || is_cold { THINK_TIME } else { Duration::ZERO })
        };
        try_join_all(workers.into_iter().map(|worker| self.work(worker, pause))).await?;

        let requests = self.requests.borrow();
        let (slowest, at) =
            requests.iter().map(|(start, end)| (*end - *start, *start)).max().ok_or("no requests")?;
        let at = at.as_secs_f64() - fault_at.as_secs_f64();
        let count = |from| requests.iter().filter(|(_, end)| (from..from + window).contains(end)).count();
        let (before, after) = (count(start), windows.map(count));
        let (mut measurements, scenario) = (Measurements::default(), &self.scenario);
        let [time, limit] = [slowest, links.latency_limit()].map(|time| time.as_micros() as u64);
        let detail = format_args!("a request at {at:+.3} s takes {slowest:.0?} in {scenario:?}");
        measurements.record(Metric::StallLatency, time, limit, detail);
        if !is_cold {
            let least = after.into_iter().min().unwrap_or(0);
            let detail = format_args!("{before} requests per window, then {after:?} in {scenario:?}");
            measurements.record(Metric::StallThroughput, before as u64, 2 * least as u64, detail);
        }
        Ok(measurements)
    }

    /// No key is contended, so each ballot and each repeated request is a hedge, or has skipped a healthy home seat.
    async fn measure_hedging(&self, workers: Vec<Worker>, seats: &[Cluster]) -> Checked<Measurements> {
        let tries = || seats.iter().map(Cluster::counters).map(|c| c.requests + c.ballots).sum::<u64>();
        let (before, wanted) = (tries(), 1_000 + 5 * workers.len());
        let pause = || (self.requests.borrow().len() < wanted).then_some(Duration::ZERO);
        try_join_all(workers.into_iter().map(|worker| self.work(worker, pause))).await?;
        let requests = self.requests.borrow().len() as u64;
        let hedged = tries() - before - requests;
        let mut measurements = Measurements::default();
        let detail = format_args!("{hedged} of {requests} requests are hedged in {:?}", self.scenario);
        measurements.record(Metric::Hedging, 100 * hedged, requests, detail);
        Ok(measurements)
    }
}
