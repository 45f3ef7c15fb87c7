//! The tables of the printed report.

use super::markdown::{Table, count, number, spread};
use super::setups::locked;
use crate::load::{Op, Workload};
use crate::parts::{Batches, Failovers, SIZES, Stored};
use crate::results::{Measure, Results, Spread};
use crate::systems::Name;

pub(super) const RATE: Measure = |figures| figures.per_second;
pub(super) const P50_MS: Measure = |figures| figures.p50_us / 1e3;
pub(super) const P99_MS: Measure = |figures| figures.p99_us / 1e3;

pub(super) fn callers(callers: usize) -> String {
    format!("{} client{}", count(callers as u64), if callers == 1 { "" } else { "s" })
}

/// A table with a column for each number of clients.
pub(super) fn head(first: &str, workloads: &[Workload]) -> Table {
    let columns = workloads.iter().map(|workload| callers(workload.callers));
    Table::new(std::iter::once(first.to_owned()).chain(columns))
}

/// Calls of one kind per second.
pub(super) fn rates(results: &Results, op: Op, title: &str) -> String {
    rates_of(results, op, title, |name| !is_local_floor(name))
}

/// Gets of permanent keys, for the systems that send them to a server.
pub(super) fn network_gets(results: &Results) -> String {
    let is_shown = |name: Name| !is_local_floor(name) && !has_client_cache(name);
    rates_of(results, Op::GetLearned, "gets/s, permanent keys, network", is_shown)
}

/// Gets of permanent keys that never leave the client. They have their own table, because they are not comparable.
pub(super) fn cached_gets(results: &Results) -> String {
    rates_of(results, Op::GetLearned, "gets/s, permanent keys, client cache", has_client_cache)
}

fn has_client_cache(name: Name) -> bool {
    name.title().starts_with("PaxosKV")
}

fn rates_of(results: &Results, op: Op, title: &str, is_shown: impl Fn(Name) -> bool) -> String {
    let workloads = results.workloads(op);
    let mut table = head(title, &workloads);
    for name in results.names(&workloads).into_iter().filter(|name| is_shown(*name)) {
        table.add(
            name.title(),
            workloads.iter().map(|workload| results.spread(*workload, name, RATE).map(spread)),
        );
    }
    table.render()
}

/// Baselines without clients.
fn is_local_floor(name: Name) -> bool {
    matches!(name, Name::Sync | Name::Append | Name::Ciborium | Name::Minicbor)
}

/// The workloads for latency: the fewest clients, and 128 or else the most.
fn one_and_many(results: &Results) -> Option<[Workload; 2]> {
    let workloads = results.workloads(Op::Put);
    let many = workloads.iter().find(|workload| workload.callers == 128).or(workloads.last());
    Some([*workloads.first()?, *many?])
}

/// How long a put takes.
pub(super) fn one_put(results: &Results) -> String {
    let Some([one, many]) = one_and_many(results) else { return String::new() };
    let median = |workload: Workload| format!("{}: median", callers(workload.callers));
    let mut table =
        Table::new(["latency, ms".to_owned(), median(one), "p99".into(), median(many), "p99".into()]);
    for name in results.names(&[one]) {
        let times = |workload| [P50_MS, P99_MS].map(|measure| results.spread(workload, name, measure));
        table.add(name.title(), [one, many].map(times).concat().into_iter().map(|time| time.map(spread)));
    }
    table.render()
}

/// How much CPU time a put takes.
pub(super) fn cpu_time(results: &Results) -> String {
    let Some([_, many]) = one_and_many(results) else { return String::new() };
    let head = format!("CPU µs per put, {}", callers(many.callers));
    let mut table = Table::new([head, "servers".into(), "client".into()]);
    for name in results.names(&[many]) {
        let used: [Measure; 2] = [
            |figures| figures.servers_cpu_us.unwrap_or(f64::NAN),
            |figures| figures.client_cpu_us.unwrap_or(f64::NAN),
        ];
        table.add(name.title(), used.map(|measure| results.spread(many, name, measure).map(spread)));
    }
    table.render()
}

/// How long one put takes in round trips and syncs.
pub(super) fn floors(results: &Results) -> String {
    let one = Workload::new(Op::Put, 1);
    let mut table = Table::new(["latency of one client", "× TCP echo", "× 4 KiB write and fdatasync"]);
    let ours = [Name::Home, Name::Away, Name::Ws, Name::Libp2p];
    let in_memory = [Name::HomeTmpfs, Name::AwayTmpfs, Name::WsTmpfs, Name::Libp2pTmpfs];
    for name in in_memory.into_iter().chain(ours) {
        let ratio = |floor| results.ratio([(one, name), (one, floor)], P50_MS).map(spread);
        table.add(name.title(), [ratio(Name::Echo), ratio(Name::Sync).filter(|_| ours.contains(&name))]);
    }
    table.render()
}

/// The time until the next client has a failed holder's lock.
pub(super) fn failovers(failovers: &Failovers) -> String {
    let mut table = Table::new(["holder", "after `kill -9`, s", "after SIGSTOP, s"]);
    for (title, rounds) in &failovers.rows {
        let cell = |signal: usize| Spread::of(rounds.iter().map(|times| times[signal].as_secs_f64()));
        table.add(title, [0, 1].map(|signal| cell(signal).map(spread)));
    }
    table.render()
}

/// How long a batch takes.
pub(super) fn batches(batches: &Batches) -> String {
    let sizes = SIZES.map(|size| format!("{size} record{}", if size == 1 { "" } else { "s" }));
    let mut table = Table::new(std::iter::once("ms per batch".to_owned()).chain(sizes));
    for (store, times) in &batches.times {
        let title = format!("{store} {}", locked(store));
        let times = times.iter().map(|times| Spread::of(times.iter().copied()).map(spread));
        table.add(title.trim_end(), times);
    }
    table.render()
}

/// What stored keys cost.
pub(super) fn stored(rows: &[Stored]) -> String {
    let mut table = Table::new([
        "stored keys",
        "put, 1 client: median ms",
        "p99",
        "memory, bytes/key",
        "disk, bytes/key",
        "rewritten",
        "restart, ms",
    ]);
    for row in rows {
        let bytes = [row.memory, row.disk, row.rewritten].map(|bytes| Some(count(bytes)));
        let start = Some(number(row.start.as_secs_f64() * 1e3));
        let times = [row.p50, row.p99].map(|time| time.map(spread));
        table.add(&count(row.keys), times.into_iter().chain(bytes).chain([start]));
    }
    table.render()
}
