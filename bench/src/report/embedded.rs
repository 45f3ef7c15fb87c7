//! The page's tables about hiqlite.

use super::blocks::Blocks;
use super::markdown::{Table, number, spread};
use crate::parts::Embedded;
use crate::results::Spread;

/// A row's title, its load and the name of its figure.
type Row = (&'static str, &'static str, &'static str);

const LOADS: &[Row] = &[
    ("1 client at the leader: p50 of a put, ms", "put-1-leader", "p50_ms"),
    ("1 client at a follower: p50 of a put, ms", "put-1-follower", "p50_ms"),
    ("128 clients in all processes: puts/s", "put-128", "per_second"),
    ("the same: CPU per put, µs", "put-128", "cpu_us"),
    ("128 clients at the leader: puts/s", "put-128-leader", "per_second"),
    ("128 clients in all processes: sets/s", "set-128", "per_second"),
    ("64 clients, a lock each: locks/s", "own-lock", "per_second"),
    ("16 clients, one lock: hand-overs/s", "shared-lock", "per_second"),
    ("frozen follower or seat: slowest put, ms", "freeze-follower", "slowest_ms"),
    ("frozen leader: slowest put, ms", "freeze-leader", "slowest_ms"),
    ("the same: until a new leader is elected, ms", "freeze-leader", "election_ms"),
    ("resident memory when empty, MiB", "memory", "idle_mib"),
    ("the same, without mapped files", "memory", "idle_anonymous_mib"),
    ("resident memory with 20,000 keys, MiB", "memory", "filled_mib"),
    ("the same, without mapped files", "memory", "filled_anonymous_mib"),
];

pub(super) fn loads(run: &Embedded) -> Blocks {
    let mut table = Table::new(["", "PaxosKV", "hiqlite, syncing every write", "hiqlite, default"]);
    for (title, load, figure) in LOADS {
        let cell = |system| Spread::of(figures(run, load, system, figure)).map(cell);
        table.add(title, ["paxoskv", "hiqlite-sync", "hiqlite-default"].map(cell));
    }
    Blocks::new([("hiqlite", table.render())], &faults(run))
}

pub(super) fn builds(run: &Embedded) -> Blocks {
    let mut table = Table::new(["clean release build", "time, s", "crates", "stripped binary, MB"]);
    for (title, system) in [("PaxosKV", "paxoskv"), ("hiqlite", "hiqlite-default")] {
        let [seconds, crates, bytes] = ["seconds", "crates", "stripped_bytes"]
            .map(|figure| figures(run, "build", system, figure).next());
        table
            .add(title, [seconds.map(number), crates.map(|n| n.to_string()), bytes.map(|n| number(n / 1e6))]);
    }
    Blocks::new([("builds", table.render())], &faults(run))
}

fn figures(run: &Embedded, load: &str, system: &str, figure: &str) -> impl Iterator<Item = f64> {
    let turns = run.results.iter().filter(move |turn| turn.load == load && turn.system == system);
    turns.filter_map(move |turn| turn.figures.get(figure).copied())
}

/// A single run has no range.
fn cell(values: Spread) -> String {
    if values.min < values.max { spread(values) } else { number(values.median) }
}

fn faults(run: &Embedded) -> Vec<String> {
    let failed = run.results.iter().filter_map(|turn| Some((turn, turn.error.as_ref()?)));
    failed
        .map(|(turn, error)| format!("{}, {}, round {}: {error}", turn.system, turn.load, turn.round))
        .collect()
}
