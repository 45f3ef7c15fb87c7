//! The report about busy keys, locks and watches.

use super::blocks::Blocks;
use super::markdown::{Table, callers, range, spread};
use super::section::Section;
use crate::load::{Contended, Work};
use crate::parts::{Contender, Contention, Turns};
use crate::results::Spread;
use crate::systems::Name;

const TEXT: &str = include_str!("contention.template");

pub(crate) fn contention(run: &Contention) -> Section {
    let (text, tables) = (TEXT.trim_end(), tables(run).into());
    Section { title: "Busy keys, locks and watches", text, tables, faults: run.faults.clone() }
}

pub(super) fn blocks(run: &Contention) -> Blocks {
    let [rates, watches, details @ ..] = tables(run).map(|table| table.render());
    let texts =
        [("contention", [TEXT, &rates, &watches].join("\n")), ("contention details", details.join("\n"))];
    Blocks::new(texts, &run.faults)
}

pub(super) fn hand_overs(run: &Contention) -> Blocks {
    let mut table = Table::new(["hand-overs/s", "PaxosKV", "etcd", "PaxosKV ÷ etcd"]);
    for (contest, rows) in &run.tables {
        let [ours, theirs] = [Name::Ws, Name::Etcd].map(|name| rows.iter().find(|row| row.0.name == name));
        let rate = |row: Option<&Turns>| over_rounds(row?, |turn| turn.per_second);
        let ratio = ours.and_then(|row| lead(contest.work, row, rows, Name::Etcd));
        table.add(&callers(contest.clients), [rate(ours), rate(theirs), ratio].map(|cell| cell.map(spread)));
    }
    Blocks::new([("hand-overs", table.render())], &run.faults)
}

fn tables(run: &Contention) -> [Table; 6] {
    [
        matrix(run, "per second", |work, row, _| {
            over_rounds(row, |turn| turn.per_second).filter(|_| work != Work::Watch).map(spread)
        }),
        matrix(run, "p99, ms", |work, row, _| {
            over_rounds(row, |turn| turn.times.percentile(99)).filter(|_| work == Work::Watch).map(spread)
        }),
        matrix(run, "lead over etcd", |work, row, rows| lead(work, row, rows, Name::Etcd).map(spread)),
        matrix(run, "lead over ZooKeeper", |work, row, rows| {
            lead(work, row, rows, Name::Zookeeper).map(spread)
        }),
        matrix(run, "slowest, ms", |_, row, _| {
            over_rounds(row, |turn| turn.times.percentile(100)).map(range)
        }),
        matrix(run, "fairness", |_, row, _| over_rounds(row, fairness).map(range)),
    ]
}

fn over_rounds((_, turns): &Turns, measure: fn(&Contended) -> f64) -> Option<Spread> {
    Spread::of(turns.iter().flatten().map(measure))
}

/// The factor by which a row of PaxosKV is faster than the system `name` with the same access.
fn lead(work: Work, (contender, ours): &Turns, rows: &[Turns], name: Name) -> Option<Spread> {
    let rival = contender.name.is_ours().then_some(Contender { name, ..*contender })?;
    let (_, theirs) = rows.iter().find(|(other, _)| *other == rival)?;
    let speed = |turn: &Contended| {
        if work == Work::Watch { turn.times.percentile(99).recip() } else { turn.per_second }
    };
    let pairs = ours.iter().zip(theirs);
    Spread::of(pairs.filter_map(|(one, other)| Some(speed(one.as_ref()?) / speed(other.as_ref()?))))
}

/// The fewest calls of a client divided by the most; NaN for watches.
fn fairness(turn: &Contended) -> f64 {
    Spread::of(turn.shares.iter().map(|calls| *calls as f64)).map_or(f64::NAN, |calls| calls.min / calls.max)
}

/// A row for each contender, and a column for each kind of work that has a figure. `cell` also gets the whole column.
fn matrix(run: &Contention, title: &str, cell: fn(Work, &Turns, &[Turns]) -> Option<String>) -> Table {
    let columns = run
        .tables
        .iter()
        .filter(|(contest, rows)| rows.iter().any(|row| cell(contest.work, row, rows).is_some()));
    let heads = columns.clone().map(|(contest, _)| match contest.work {
        Work::Set => "set",
        Work::Increment => "increment",
        Work::HandOver => "hand-over",
        Work::OwnLock => "own lock",
        Work::Watch => "watch",
    });
    let mut table = Table::new([title].into_iter().chain(heads));
    for (n, (contender, _)) in run.tables.iter().take(1).flat_map(|(_, rows)| rows).enumerate() {
        table.add(
            &contender.title(),
            columns.clone().map(|(contest, rows)| cell(contest.work, &rows[n], rows)),
        );
    }
    table
}
