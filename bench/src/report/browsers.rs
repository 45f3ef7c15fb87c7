//! The page's tables about devices and tabs.

use super::blocks::Blocks;
use super::markdown::{Table, spread};
use crate::parts::{IdleTabs, Timing};
use crate::results::Spread;

/// Each row's timing and title.
const ROWS: [(&str, &str); 7] = [
    ("agreement", "third device joins, until all agree"),
    ("seats", "third device joins, until three seats vote"),
    ("killed", "lock failover, browser killed"),
    ("unplugged", "lock failover, network lost"),
    ("left", "longest write during a seat's `leave()`"),
    ("closed", "longest write after a seat's tab closes"),
    ("put", "mean put latency"),
];

pub(super) fn devices(timings: &[Timing]) -> Blocks {
    let mut table = Table::new(["", "direct, ms", "UDP blocked, ms", "ratio"]);
    for (name, title) in ROWS {
        let times = |is_relayed| {
            timings
                .iter()
                .filter(move |one| one.name == name && one.is_relayed == is_relayed)
                .map(|one| one.ms)
        };
        let ratios = times(true).zip(times(false)).map(|(relayed, direct)| relayed / direct);
        let cells = [Spread::of(times(false)), Spread::of(times(true)), Spread::of(ratios)];
        table.add(title, cells.map(|cell| cell.map(spread)));
    }
    Blocks::new([("devices", table.render())], &[])
}

pub(super) fn idle_tabs(runs: &[IdleTabs]) -> Blocks {
    let mut table = Table::new(["import", "messages/s", "CPU, % of a core"]);
    for run in runs {
        let cpu = Spread::of(run.cpu.iter().copied()).map(spread);
        table.add(&format!("`{}`", run.import), [Some(format!("{:.0}", run.messages_per_second)), cpu]);
    }
    Blocks::new([("idle tabs", table.render())], &[])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ratios_compare_timings_of_one_round() {
        let put = |(is_relayed, ms)| Timing { name: "put".to_owned(), is_relayed, ms };
        let table =
            &devices(&[(false, 2.0), (true, 6.0), (false, 4.0), (true, 4.0)].map(put)).texts["devices"];
        assert!(table.contains("| 3.00 (2.00–4.00) | 5.00 (4.00–6.00) | 2.00 (1.00–3.00) |"), "{table}");
    }
}
