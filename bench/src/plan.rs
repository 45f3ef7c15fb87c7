//! What is measured, in which order.

use std::fmt::Display;
use std::time::Duration;

use anyhow::{Result, ensure};
use xtask::run::{cargo, target};

use crate::args::{Command, Options};
use crate::load::{Op, Turn, Workload};
use crate::parts::{
    BESIDE, Batches, Failovers, Plot, Rounds, Stored, WITH_LEASES, against_callers, against_seats,
    against_stored, against_values, against_watchers, batches, failover, stored, take_turns,
};
use crate::results::Results;
use crate::servers::Site;
use crate::systems::{Name, Running, System, start};

/// What the machine itself takes.
const FLOORS: &[Name] = &[Name::Echo, Name::Sync, Name::Append, Name::Ciborium, Name::Minicbor];

/// The systems whose gets are measured. Gets write nothing, so those on tmpfs are like those on disk.
const GETS: &[Name] = &[
    Name::Ws,
    Name::Libp2p,
    Name::Home,
    Name::Away,
    Name::Memory,
    Name::Etcd,
    Name::Zookeeper,
    Name::Redis,
    Name::Nats,
    Name::Echo,
];

/// All that was measured.
#[derive(Default)]
pub(crate) struct Measured {
    pub(crate) results: Results,
    pub(crate) batches: Batches,
    pub(crate) failovers: Failovers,
    pub(crate) stored: Vec<Stored>,
    pub(crate) plots: Vec<Plot>,
    /// Systems that could not be started, with the reason.
    pub(crate) missing: Vec<(Name, String)>,
    /// What went wrong, besides what the results know of.
    pub(crate) faults: Vec<String>,
}

/// Measures one part, or all.
pub(crate) async fn measure(part: &Command, options: &Options) -> Result<Measured> {
    let rounds = options.rounds()?;
    let names: Vec<Name> = options.wanted(&needed(part));
    let whole = options.only.is_empty();
    ensure!(whole || !names.is_empty(), "this part does not measure what --only names");
    let site = site()?;
    let mut measured = Measured::default();
    let is = |other: Command| *part == Command::All || *part == other;
    if is(Command::Batches) && whole {
        measured.batches = batches(&site, rounds).await;
    }
    if !matches!(part, Command::Failover | Command::Batches) {
        let Running { systems, missing } = start(&site, &names).await;
        measured.missing = missing;
        let systems: Vec<&dyn System> = systems.iter().map(|system| &**system).collect();
        if *part != Command::Gets {
            warm_up(&systems, Op::Put).await;
        }
        if is(Command::Puts) {
            let workloads = workloads(&[Op::Put], &options.callers);
            measured.results.extend(take_turns(&systems, &workloads, rounds).await);
        } else if is(Command::Floors) {
            let workload = Workload::new(Op::Put, 1);
            measured.results.extend(take_turns(&systems, &[workload], rounds).await);
        }
        if is(Command::Gets) {
            let systems = of(&systems, GETS);
            warm_up(&systems, Op::GetLearned).await;
            let ops = [Op::GetLearned, Op::GetAbsent, Op::GetLeased];
            let workloads = workloads(&ops, &options.callers);
            measured.results.extend(take_turns(&systems, &workloads, rounds).await);
        }
        if is(Command::Plots) {
            plots(&site, &of(&systems, BESIDE), options, rounds, &mut measured).await;
        }
    }
    if is(Command::Failover) {
        measured.failovers = failover(&site, &options.wanted(WITH_LEASES), rounds.count).await;
    }
    Ok(measured)
}

/// Measures swaps and puts in adjacent turns, so that their ratio holds when the machine's speed drifts.
pub(crate) async fn swaps(site: &Site, options: &Options) -> Result<Results> {
    let (rounds, names) = (options.rounds()?, [Name::Ws, Name::Etcd]);
    ensure!(options.only.iter().all(|name| names.contains(name)), "swaps are measured only for ws and etcd");
    let Running { systems, missing } = start(site, &options.wanted(&names)).await;
    ensure!(missing.is_empty(), "a system could not be started; leave it out with --only");
    let systems: Vec<&dyn System> = systems.iter().map(|system| &**system).collect();
    warm_up(&systems, Op::Swap).await;
    let mut workloads = workloads(&[Op::Put, Op::Swap], &options.callers);
    workloads.sort_by_key(|workload| workload.callers);
    Ok(take_turns(&systems, &workloads, rounds).await)
}

/// The program as it is measured, and room for data.
pub(crate) fn site() -> Result<Site> {
    cargo(&["build", "--profile", "measure", "--locked", "-p", "paxoskv"]).map_err(anyhow::Error::msg)?;
    Site::new(target().join("measure/paxoskv"), &target().join("bench"))
}

/// The systems that have to be up for a part.
fn needed(part: &Command) -> Vec<Name> {
    match part {
        Command::Gets => GETS.to_vec(),
        Command::Floors => FLOORS.to_vec(),
        Command::Plots => BESIDE.to_vec(),
        Command::Failover => WITH_LEASES.to_vec(),
        Command::Batches => Vec::new(),
        _ => Name::all().to_vec(),
    }
}

/// Each kind of call with each number of callers.
fn workloads(ops: &[Op], callers: &[u16]) -> Vec<Workload> {
    ops.iter().flat_map(|op| callers.iter().map(|callers| Workload::new(*op, (*callers).into()))).collect()
}

fn of<'a>(systems: &[&'a dyn System], names: &[Name]) -> Vec<&'a dyn System> {
    systems.iter().copied().filter(|system| names.contains(&system.name())).collect()
}

/// ZooKeeper is compiled while it runs, and becomes faster for so long, however short the turns are that are measured.
const WARM_UP: Duration = Duration::from_secs(5);

/// Lets each system work before it is measured.
async fn warm_up(systems: &[&dyn System], op: Op) {
    eprintln!("warming up: {op}s");
    for system in systems {
        let turn = Turn { workload: Workload::new(op, 128), time: WARM_UP, round: 0 };
        if system.can(&turn.workload) {
            // What fails here fails again when it is measured.
            system.run(turn).await.ok();
        }
    }
}

/// Everything that is plotted.
async fn plots(
    site: &Site,
    beside: &[&dyn System],
    options: &Options,
    rounds: Rounds,
    measured: &mut Measured,
) {
    fn or_fault<T>(faults: &mut Vec<String>, what: impl Display, done: Result<T>) -> Option<T> {
        done.inspect_err(|error| faults.push(format!("{what}: {error:#}"))).ok()
    }
    let mut plots = vec![against_callers(&measured.results), against_values(beside, rounds).await];
    if options.wants(Name::Ws) {
        let faults = &mut measured.faults;
        plots.extend(or_fault(faults, "puts against seats", against_seats(site, rounds).await));
        plots.extend(or_fault(faults, "puts against watchers", against_watchers(site, rounds).await));
        if let Some((rows, new)) =
            or_fault(faults, "puts against stored keys", stored(site, options.stored, rounds).await)
        {
            plots.push(against_stored(&rows));
            measured.stored = rows;
            faults.extend(new);
        }
    }
    for plot in plots.iter_mut() {
        measured.faults.append(&mut plot.faults);
    }
    plots.retain(|plot| !plot.curves.is_empty());
    measured.plots = plots;
}
