//! The tables of `docs/benchmarks.md`.

use super::blocks::Blocks;
use super::markdown::{Table, callers, count, mebibytes, range, spread};
use crate::load::{Latencies, Op, Timeline, Workload};
use crate::parts::comparison::{CACHED_GETS, GETS, LONG_LISTS, ONE_PUT, PUTS, SHORT_LISTS, SWAPS};
use crate::parts::{CLIENT_KINDS, FAULT_OPS, Failovers, Large, Regions, Rows, Sample, Upkeep};
use crate::results::{Measure, P50_MS, P99_MS, RATE, Results, Spread};
use crate::systems::Name;

const CPU: Measure = |turn| turn.servers_cpu_us.unwrap_or(0.0) + turn.client_cpu_us.unwrap_or(0.0);
const HEDGED: Measure =
    |turn| turn.hedged.map_or(f64::NAN, |hedged| 100.0 * hedged as f64 / turn.count as f64);

/// The columns that follow throughput and its ratio.
const DETAILS: [(&str, Measure); 3] = [("CPU, µs", CPU), ("p50, ms", P50_MS), ("p99, ms", P99_MS)];

fn title(name: Name) -> &'static str {
    match name {
        Name::Ws | Name::Memory => "PaxosKV",
        Name::Etcd => "etcd, at all servers",
        Name::Zookeeper => "ZooKeeper, at all servers",
        Name::Openraft => "openraft",
        Name::Omnipaxos => "OmniPaxos",
        other => other.title(),
    }
}

/// Which ratio a throughput table shows.
#[derive(Clone, Copy)]
enum Ratio {
    /// This PaxosKV system, divided by each other system.
    Lead(Name),
    /// Each other way to use PaxosKV, divided by one shared observer.
    ToShared,
}

fn throughput(results: &Results, workload: Workload, ratio: Ratio, details: &[(&str, Measure)]) -> Table {
    let unit = match workload.op {
        Op::Put => "puts/s",
        Op::Swap => "swaps/s",
        Op::List(_) => "listings/s",
        Op::GetLearned | Op::GetMutable => "gets/s",
    };
    let ratio_head = if matches!(ratio, Ratio::ToShared) { "÷ shared" } else { "PaxosKV ÷ this" };
    let clients = match workload.op {
        Op::List(keys) => format!("{}, {} keys", callers(workload.callers), count(keys as u64)),
        _ => callers(workload.callers),
    };
    let mut table =
        Table::new([&clients, unit, ratio_head].into_iter().chain(details.iter().map(|column| column.0)));
    for name in results.names(&[workload]) {
        let (title, pair) = match ratio {
            Ratio::Lead(ours) => (title(name), [ours, name]),
            Ratio::ToShared if name == Name::Ws => ("PaxosKV, one shared observer", [name, name]),
            Ratio::ToShared => (title(name), [name, Name::Ws]),
        };
        let ratio = results.ratio(pair.map(|name| (workload, name)), RATE).filter(|_| pair[0] != pair[1]);
        let details = details.iter().map(|(_, measure)| results.spread(workload, name, *measure).map(range));
        let rates = [results.spread(workload, name, RATE), ratio].map(|cell| cell.map(spread));
        table.add(title, rates.into_iter().chain(details));
    }
    table
}

pub(super) fn servers(results: &Results) -> Blocks {
    let puts =
        throughput(results, PUTS, Ratio::Lead(Name::Ws), &[&DETAILS[..], &[("hedged, %", HEDGED)]].concat());
    let [swaps, mut gets] =
        [SWAPS, GETS].map(|load| throughput(results, load, Ratio::Lead(Name::Ws), &DETAILS));
    let cached = results.spread(CACHED_GETS, Name::Ws, RATE).map(spread);
    gets.add("PaxosKV, cached write-once keys", [cached, None].into_iter().chain(DETAILS.map(|_| None)));
    let mut one = Table::new(["1 client", "p50, ms", "÷ fdatasync", "p99, ms"]);
    for name in results.names(&[ONE_PUT]) {
        let syncs = results.ratio([(ONE_PUT, name), (ONE_PUT, Name::Append)], P50_MS);
        let [p50, p99] = [P50_MS, P99_MS].map(|measure| results.spread(ONE_PUT, name, measure));
        one.add(
            title(name),
            [p50.map(spread), syncs.filter(|_| name != Name::Append).map(spread), p99.map(range)],
        );
    }
    let tables = [("puts", puts), ("one client", one), ("swaps", swaps), ("gets", gets)];
    Blocks::new(tables.map(|(name, table)| (name, table.render())), &results.faults)
}

pub(super) fn listings(results: &Results) -> Blocks {
    let table = |workload| throughput(results, workload, Ratio::Lead(Name::Ws), &DETAILS).render();
    Blocks::new([("listings", [SHORT_LISTS, LONG_LISTS].map(table).join("\n"))], &results.faults)
}

pub(super) fn connected(run: &Rows<Upkeep>) -> Blocks {
    let mut table = Table::new(["per server", "CPU, % of a core", "memory, MiB", "without clients, MiB"]);
    let memory = |bytes: &[u64]| Spread::of(bytes.iter().copied().map(mebibytes));
    for (title, runs) in &run.rows {
        let cpu = Spread::of(runs[0].cpu.iter().map(|share| 100.0 * share));
        table.add(title, [cpu, memory(&runs[0].memory), memory(&runs[0].empty)].map(|cell| cell.map(spread)));
    }
    Blocks::new([("connected", table.render())], &run.faults)
}

pub(super) fn libraries(results: &Results) -> Blocks {
    let table = throughput(results, PUTS, Ratio::Lead(Name::Memory), &DETAILS[1..]);
    Blocks::new([("libraries", table.render())], &results.faults)
}

pub(super) fn large(run: &Large) -> Blocks {
    let [before, after] = run.keys.map(count);
    let mut footprint = Table::new(["stored keys", "memory, bytes/key", "disk, bytes/key"]);
    footprint
        .add(&before, [&run.memory, &run.disk].map(|seats| Spread::of(seats.iter().copied()).map(spread)));
    let http = throughput(&run.results, PUTS, Ratio::ToShared, &DETAILS).render();
    let http = format!("{http}\nThese puts grow the store to {after} keys.");
    Blocks::new([("footprint", footprint.render()), ("http", http)], &run.results.faults)
}

pub(super) fn stall(run: &Rows<Timeline>) -> Blocks {
    let mut table = Table::new([
        "frozen",
        "slowest put, ms",
        "throughput from 0.5 s on, %",
        "its worst second, %",
        "puts/s before",
    ]);
    let mut timelines = Vec::new();
    for (title, mut rounds) in run.rows.clone() {
        let of = |measure: fn(&Timeline) -> f64| Spread::of(rounds.iter().map(measure));
        let (slowest, retained) = (of(|round| round.slowest_ms), of(Timeline::retained));
        table.add(
            &title,
            [
                slowest.map(spread),
                retained.map(spread),
                of(Timeline::worst_second).map(spread),
                of(Timeline::baseline).map(range),
            ],
        );
        rounds.sort_by(|one, other| one.slowest_ms.total_cmp(&other.slowest_ms));
        timelines.push((title, rounds.swap_remove(rounds.len() / 2)));
    }
    Blocks { timelines, ..Blocks::new([("stall", table.render())], &run.faults) }
}

pub(super) fn faults(run: &Rows<Vec<Timeline>>) -> Blocks {
    let table = |head, worst: fn(&[Timeline]) -> Option<f64>| {
        let mut table = Table::new([head].into_iter().chain(CLIENT_KINDS));
        for (title, rounds) in &run.rows {
            let cell = |kind| {
                Spread::of(rounds.iter().filter_map(|round| worst(round.chunks(FAULT_OPS.len()).nth(kind)?)))
            };
            table.add(title, (0..CLIENT_KINDS.len()).map(|kind| cell(kind).map(range)));
        }
        table.render()
    };
    let tables = [
        table("slowest request, ms", |clients| {
            clients.iter().map(|client| client.slowest_ms).reduce(f64::max)
        }),
        table("worst second, %", |clients| clients.iter().map(Timeline::worst_second).reduce(f64::min)),
    ];
    let [slowest, worst_second] = tables;
    Blocks::new([("faults", slowest), ("worst second", worst_second)], &run.faults)
}

pub(super) fn regions(run: &Regions) -> Blocks {
    let table = |title, rows: &Rows<Sample>, measure: fn(&Latencies) -> f64| {
        let mut table = Table::new([title, "put", "swap", "set", "get", "lock and unlock"]);
        for (title, regions) in &rows.rows {
            let cell = |call: usize| Spread::of(regions.iter().map(|sample| measure(&sample[call])));
            table.add(title, (0..regions[0].len()).map(|call| cell(call).map(range)));
        }
        table.render()
    };
    let distant = [
        table("p90, ms", &run.distant, |times| times.percentile(90)),
        table("slowest, ms", &run.distant, |times| times.percentile(100)),
    ];
    let tables = [
        ("three regions", table("3 regions: mean, ms", &run.three, Latencies::mean)),
        ("five regions", table("5 regions: mean, ms", &run.five, Latencies::mean)),
        ("distant seat", distant.join("\n")),
    ];
    Blocks::new(tables, &[&run.three, &run.five, &run.distant].map(|rows| rows.faults.clone()).concat())
}

pub(super) fn failover(run: &Failovers) -> Blocks {
    let mut table = Table::new(["holder", "after `kill -9`, s", "after SIGSTOP, s"]);
    for (title, rounds) in &run.rows {
        let cell = |signal: usize| Spread::of(rounds.iter().map(|times| times[signal].as_secs_f64()));
        table.add(title, [0, 1].map(|signal| cell(signal).map(spread)));
    }
    Blocks::new([("failover", table.render())], &run.faults)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::Figures;

    #[test]
    fn ratios_have_the_stated_direction_and_cached_gets_have_none() {
        let mut results = Results::default();
        for (workload, name, per_second) in [
            (GETS, Name::Ws, 800.0),
            (GETS, Name::Redis, 200.0),
            (CACHED_GETS, Name::Ws, 9000.0),
            (PUTS, Name::Ws, 400.0),
            (PUTS, Name::Http, 300.0),
        ] {
            results.add(workload, name, Ok(Figures { count: 1, per_second, ..Figures::default() }));
        }
        let ratios = |table: &str| -> Vec<String> {
            table.lines().skip(2).map(|row| row.split('|').nth(3).unwrap().trim().to_owned()).collect()
        };
        assert_eq!(ratios(&servers(&results).texts["gets"]), ["–", "4.00 (4.00–4.00)", "–"]);
        let to_shared = throughput(&results, PUTS, Ratio::ToShared, &DETAILS).render();
        assert_eq!(ratios(&to_shared), ["–", "0.750 (0.750–0.750)"]);
    }
}
