//! The page's section about devices. It is measured and published apart from the others.

use super::markdown::{Table, spread};
use crate::parts::Timing;
use crate::results::Spread;

pub(super) const TITLE: &str = "Devices";

const TEMPLATE: &str = include_str!("devices.template");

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

pub(super) fn section(timings: &[Timing], provenance: &str) -> String {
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
    TEMPLATE.replace("{table}\n", &table.render()).replace("{provenance}\n", provenance.trim_end())
}

#[cfg(test)]
mod tests {
    use super::super::page::place;
    use super::*;

    #[test]
    fn replaces_only_its_own_section() {
        let put = |(is_relayed, ms)| Timing { name: "put".to_owned(), is_relayed, ms };
        let new = section(&[(false, 2.0), (true, 6.0), (false, 4.0), (true, 4.0)].map(put), "\nOn Monday.\n");
        assert!(new.contains("| 3.00 (2.00–4.00) | 5.00 (4.00–6.00) | 2.00 (1.00–3.00) |"), "{new}");
        assert!(new.ends_with("\n\nOn Monday."), "{new}");
        let mut page = "## Puts\n\n1\n\n## Devices\n\n2\n\n## Method\n\n3\n".to_owned();
        page.replace_range(place(&page, TITLE).unwrap(), &new);
        assert_eq!(page, format!("## Puts\n\n1\n\n{new}\n\n## Method\n\n3\n"));
        assert_eq!(page[place(&page, TITLE).unwrap()], new);
    }
}
