//! The page's sections about large and old stores.

use std::time::Duration;

use super::blocks::Blocks;
use super::markdown::{Table, count, mebibytes, number};
use super::section::Section;
use crate::parts::{Churn, Errand, Impact, Longest, Stage};

const MAINTENANCE: &str = "Maintenance of a large store";
const CLIENTS: &str = "Short-lived clients";

const MAX_PUT: Duration = Duration::from_millis(100);
const MAX_PEAK: f64 = 1.5;

/// The largest ratio of the second half's peak to the first half's that counts as flat.
const MAX_GROWTH: f64 = 1.1;

fn mib(bytes: u64) -> String {
    number(mebibytes(bytes))
}

/// Seats log only the times from 5 ms on.
fn by_seat(impact: &Impact, micros: fn(&Longest) -> Option<u64>) -> Option<String> {
    let cell = |seat| micros(seat).map_or("<5".to_owned(), |micros| format!("{:.0}", micros as f64 / 1e3));
    (!impact.longest.is_empty()).then(|| impact.longest.iter().map(cell).collect::<Vec<_>>().join(" / "))
}

pub(crate) fn maintenance(impacts: &[Impact]) -> Section {
    let mut table = Table::new([
        "during",
        "keys",
        "takes, s",
        "slowest put, ms",
        "longest sync, ms",
        "longest cycle, ms",
        "locks lost",
        "peak memory, MiB",
        "÷ steady",
    ]);
    let mut faults = Vec::new();
    for impact in impacts {
        let (action, keys) = (format!("{:?}", impact.action).to_lowercase(), count(impact.keys));
        let ratio = impact.peak as f64 / impact.steady as f64;
        for (is_missed, what) in [
            (impact.slowest_put > MAX_PUT, "a put took over 100 ms"),
            (impact.locks_lost > 0, "a lock was lost"),
            (ratio > MAX_PEAK, "memory exceeded 1.5 times the steady state"),
        ] {
            faults.extend(is_missed.then(|| format!("{action}, {keys} keys: {what}")));
        }
        let [took, put] = [impact.took, 1000 * impact.slowest_put].map(|time| number(time.as_secs_f64()));
        let longest = [by_seat(impact, |seat| seat.sync), by_seat(impact, |seat| seat.cycle)];
        let rest = [impact.locks_lost.to_string(), mib(impact.peak), number(ratio)].map(Some);
        table.add(&action, [keys, took, put].map(Some).into_iter().chain(longest).chain(rest));
    }
    Section {
        title: MAINTENANCE,
        text: include_str!("maintenance.template").trim_end(),
        tables: vec![table],
        faults,
    }
}

pub(crate) fn clients(Churn { stages, remains, .. }: &Churn) -> Section {
    let mut table =
        Table::new(["clients so far", "per second", "seats up", "records", "memory, MiB", "disk, MiB"]);
    for stage in stages {
        let cells = [
            number(stage.per_second),
            stage.seats.to_string(),
            count(stage.records),
            mib(stage.memory),
            mib(stage.disk),
        ];
        table.add(&count(stage.clients), cells.map(Some));
    }
    let mut left = Table::new(["left once idle", "records", "quota, bytes"]);
    left.add("at the fullest seat", [remains.records, remains.quota_use].map(|n| Some(count(n))));
    let (first, second) = stages.split_at(stages.len() / 2);
    let growth = |what: &str, size: fn(&Stage) -> u64| {
        let [before, after] = [first, second].map(|half| half.iter().map(size).max().unwrap_or(0));
        (after as f64 > MAX_GROWTH * before as f64)
            .then(|| format!("{what} use grew from {} to {} MiB", mib(before), mib(after)))
    };
    let faults = growth("memory", |stage| stage.memory)
        .into_iter()
        .chain(growth("disk", |stage| stage.disk))
        .collect();
    Section {
        title: CLIENTS,
        text: include_str!("clients.template").trim_end(),
        tables: vec![table, left],
        faults,
    }
}

pub(super) fn new_names(runs: &[Churn]) -> Blocks {
    let mut table = Table::new([
        "each client uses a new",
        "clients",
        "records left",
        "per name",
        "quota, bytes per name",
    ]);
    for Churn { errand, stages, remains } in runs {
        let title = match errand {
            Errand::Mixed => continue,
            Errand::Lock => "lock",
            Errand::SharedLock => "shared lock",
            Errand::Barrier => "barrier",
        };
        let clients = stages.last().map_or(0, |stage| stage.clients);
        let [records, quota] =
            [remains.records, remains.quota_use].map(|n| number(n as f64 / clients as f64));
        table.add(title, [count(clients), count(remains.records), records, quota].map(Some));
    }
    Blocks::new([("new names", table.render())], &[])
}
