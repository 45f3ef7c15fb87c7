//! A simulation of steady load, under which no node's memory or store may grow.
//!
//! It measures the heap instead of naming collections, so it also covers those that are added later, in the replica,
//! the driver, handles and streams. The load never pauses, so a collection that only empties when idle is caught too.
//!
//! One schedule in 2,000 is of this kind (`--kind 60`). One seat may be down, or keep missing compactions.

mod fleet;
mod full;
mod work;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use alloc_metrics::thread_metrics;
use futures::StreamExt;
use paxoskv_core::{Cluster, Timer};

use super::Report;
use super::quiet::{Activity, LONG, Maintenance};
use super::rates::Measurements;
use super::times::{SETTLING, Times};
use fleet::{Fleet, SPARE};
use paxoskv_support::dice::Stream;
use work::{KINDS, SECOND, SKIPS_NAMES, VISITORS_KINDS, work};

const OBSERVER: u8 = 5;
const VISITOR: u8 = 6;

/// In seconds. It is longer than all retention times.
const PERIOD: u32 = 70;

/// The bytes by which the capacities of all bounded collections may still rise.
const HEAP_NOISE: isize = 28 << 10;

/// The bytes by which rows of one kind may grow, because the numbers in them get longer.
const ROW_NOISE: usize = 128;

/// What happens to one seat, which has no clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    None,
    Down,
    /// It is cut off for several compactions in each period.
    Away,
}

/// The measurements of one period. A minimum leaves out what is in flight, or awaits the next compaction.
#[derive(Debug)]
struct Period {
    least_heap: isize,
    /// The least and the most bytes of each kind of row.
    stored: BTreeMap<String, (usize, usize)>,
}

/// Runs five periods, and compares the last with the third. The first pages are retired in the second.
pub(super) fn run(seed: u64, trace: bool) -> Result<Report, String> {
    full::check(seed)?;
    let base = thread_metrics().allocated_bytes;
    let (mut fleet, rounds) = (Fleet::new(seed), Rc::default());
    let (fault, seat) = (
        [Fault::Away, Fault::None, Fault::Down][(seed % 3) as usize],
        fleet.dice.of(Stream::FaultPlan).one_of([1, 2, 3]),
    );
    let nodes: Vec<Cluster> = (1..=OBSERVER).map(|node| fleet.start(node)).collect();
    fleet.pass(4 * SECOND);
    // Tables keep their capacity, so this burst keeps them from doubling later. Their records are counted instead.
    for key in 0..300 {
        fleet.spawn(nodes[0].put(&key, &1).expires_in(SECOND).into_future());
    }
    fleet.pass(SECOND);
    for node in [seat % 3 + 1, SPARE, OBSERVER] {
        load(&fleet, &nodes[usize::from(node) - 1], node, &rounds);
    }
    if fault == Fault::Down {
        fleet.crash(seat);
    }
    let (mut periods, mut answered) = (Vec::with_capacity(10), 0);
    while periods.len() < 5 || periods.len() < 10 && may_be_capacity(&periods[2], &periods[4]) {
        let mut period = measure(&mut fleet, (fault == Fault::Away).then_some(seat));
        period.least_heap -= base;
        assert!(period.least_heap > 0, "the global allocator must be `sim::Allocator`");
        let rounds = rounds.take();
        if trace {
            println!("{rounds:?} rounds: {period:?}");
        }
        if rounds.iter().any(|rounds| *rounds < PERIOD / 2) {
            return Err(format!("the load has stopped: {rounds:?}\nplan: {fault:?} at seat {seat}"));
        }
        answered += rounds.iter().sum::<u32>() as usize;
        periods.push(period);
    }
    let measurements = compare(&periods[(periods.len() - 1) / 2], &periods[periods.len() - 1])
        .and_then(|()| measure_times(&mut fleet, &nodes, seed))
        .and_then(|measurements| check_quiet(&mut fleet, &nodes).map(|()| measurements))
        .map_err(|what| format!("{what}\nplan: {fault:?} at seat {seat}"))?;
    let (steps, seconds, paths) =
        (fleet.world.steps, fleet.world.timer.now().as_secs(), super::paths::Taken::default());
    Ok(Report {
        digest: steps << 32 | answered as u64,
        steps,
        answered,
        operations: answered,
        seconds,
        paths,
        measurements,
    })
}

/// Ends the load, and compares the observer's times with those in a new cluster.
fn measure_times(fleet: &mut Fleet, nodes: &[Cluster], seed: u64) -> Result<Measurements, String> {
    fleet.is_idle.set(true);
    let mut new = Fleet::new(seed);
    let new_nodes: Vec<Cluster> = (1..=OBSERVER).map(|node| new.start(node)).collect();
    let mut measurements = Measurements::default();
    time_work(fleet, nodes)?.compare(
        &time_work(&mut new, &new_nodes)?,
        2 * fleet.delay,
        true,
        &mut measurements,
    );
    Ok(measurements)
}

/// Watchers stay, and a seat may be down, so this counts reads and proposals instead of messages.
fn check_quiet(fleet: &mut Fleet, nodes: &[Cluster]) -> Result<(), String> {
    let work = || -> u64 {
        nodes
            .iter()
            .map(Cluster::counters)
            .map(|done| done.quorum_reads + done.ballots + done.proposed_at_home)
            .sum()
    };
    let mut activity = Activity::new(fleet.world.timer.micros(), Maintenance::Ends);
    while activity.time_left(fleet.world.timer.micros(), LONG)?.is_some() {
        let before = work();
        fleet.pass(SECOND);
        if work() > before {
            activity.record_work(fleet.world.timer.micros());
        }
    }
    Ok(())
}

fn time_work(fleet: &mut Fleet, nodes: &[Cluster]) -> Result<Times, String> {
    fleet.pass(Duration::from_micros(SETTLING));
    let mut times = Times::default();
    for kind in 0..KINDS {
        let (cluster, started) = (nodes[usize::from(OBSERVER) - 1].clone(), fleet.world.timer.micros());
        let name = format!("{OBSERVER}/{kind}/{:04}", fleet.round.get());
        let round = async move { work(&cluster, kind, &name).await };
        let what = format!("work of kind {kind}");
        fleet.world.run(round).map_err(|error| format!("{what} fails after the load: {error}"))?;
        times.record(&what, fleet.world.timer.micros() - started);
    }
    Ok(times)
}

/// Whether only the heap has grown. A leak grows again if the run gets twice as long, unlike a queue after a peak.
fn may_be_capacity(early: &Period, late: &Period) -> bool {
    compare(early, late).is_err_and(|growth| growth.starts_with("memory"))
}

fn compare(early: &Period, late: &Period) -> Result<(), String> {
    let mut growth = Vec::new();
    for (kind, (least, _)) in &late.stored {
        let most = early.stored.get(kind).map_or(0, |(_, most)| *most);
        if *least > most + ROW_NOISE {
            growth.push(format!("the stores grow in {kind}, from at most {most} to at least {least} bytes"));
        }
    }
    if late.least_heap > early.least_heap + HEAP_NOISE {
        growth.push(format!("memory grows from {} to {} bytes", early.least_heap, late.least_heap));
    }
    if growth.is_empty() { Ok(()) } else { Err(growth.join("; ")) }
}

fn measure(fleet: &mut Fleet, away: Option<u8>) -> Period {
    let stored = fleet.stored().into_iter().map(|(kind, size)| (kind, (size, size))).collect();
    let mut period = Period { least_heap: isize::MAX, stored };
    for second in 0..PERIOD {
        if let Some(seat) = away.filter(|_| second == 0) {
            (1..=VISITOR).for_each(|other| fleet.world.network.cut(&other.to_string(), &seat.to_string()));
        } else if second == PERIOD / 3 {
            fleet.world.network.heal();
        }
        // Seats issue few names, so their pages would otherwise take many periods to reach their usual number.
        if fleet.world.timer.now() < 45 * SECOND {
            visit(fleet, SKIPS_NAMES);
            fleet.pass(SECOND / 4);
        }
        visit(fleet, second % VISITORS_KINDS);
        fleet.pass(SECOND);
        period.least_heap = period.least_heap.min(thread_metrics().allocated_bytes);
        let stored = fleet.stored();
        for (kind, size) in &stored {
            let (_, most) = period.stored.entry(kind.clone()).or_default();
            *most = *size.max(most);
        }
        period
            .stored
            .iter_mut()
            .for_each(|(kind, (least, _))| *least = *stored.get(kind).unwrap_or(&0).min(least));
    }
    period
}

/// Starts watchers and clients at a node. They count their rounds of each kind.
fn load(fleet: &Fleet, cluster: &Cluster, node: u8, rounds: &Rc<Cell<[u32; KINDS as usize]>>) {
    fleet.spawn(cluster.watch_prefix("").count());
    fleet.spawn(cluster.with_quorum(cluster.watch("busy")).count());
    for kind in 0..KINDS {
        let (cluster, clock, rounds) = (cluster.clone(), fleet.world.timer.clone(), rounds.clone());
        let (is_idle, round) = (fleet.is_idle.clone(), fleet.round.clone());
        fleet.spawn(async move {
            for n in (0_u32..).take_while(|_| !is_idle.get()) {
                round.set(n);
                let result = work(&cluster, kind, &format!("{node}/{kind}/{n:04}")).await;
                rounds.as_array_of_cells()[kind as usize].update(|done| done + u32::from(result.is_ok()));
                clock.sleep_until(clock.now() + 3 * SECOND).await;
            }
        });
    }
}

/// The same work by a new observer, which then leaves or is killed by the next.
fn visit(fleet: &mut Fleet, kind: u32) {
    let (visitor, leaves) = (fleet.start(VISITOR), fleet.dice.of(Stream::Client(VISITOR.into())).chance(500));
    let name = format!("visitor/{:09}", fleet.world.timer.micros());
    fleet.spawn(async move {
        if work(&visitor, kind, &name).await.is_ok() && leaves {
            visitor.leave().await;
        }
    });
}
