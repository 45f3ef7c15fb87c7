//! Tables in Markdown, and numbers.

use crate::results::Spread;

/// A table whose first column is text, and whose other columns are numbers.
#[derive(Clone, Debug, Default)]
pub(super) struct Table {
    rows: Vec<Vec<String>>,
}

/// What stands where nothing was measured.
const NOTHING: &str = "–";

impl Table {
    pub(super) fn new(head: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self { rows: vec![head.into_iter().map(Into::into).collect()] }
    }

    /// Adds a row, unless nothing was measured of it.
    pub(super) fn add(&mut self, title: &str, cells: impl IntoIterator<Item = Option<String>>) {
        let cells: Vec<Option<String>> = cells.into_iter().collect();
        if cells.iter().any(Option::is_some) {
            let cells = cells.into_iter().map(|cell| cell.unwrap_or_else(|| NOTHING.to_owned()));
            self.rows.push(std::iter::once(title.to_owned()).chain(cells).collect());
        }
    }

    /// The table with its columns aligned; nothing if it has no rows.
    pub(super) fn render(&self) -> String {
        let [head, rows @ ..] = self.rows.as_slice() else { return String::new() };
        if rows.is_empty() {
            return String::new();
        }
        let width = |column: usize| {
            self.rows
                .iter()
                .filter_map(|row| row.get(column))
                .map(|cell| cell.chars().count())
                .max()
                .unwrap_or(0)
        };
        let widths: Vec<usize> = (0..head.len()).map(width).collect();
        let line = |row: &Vec<String>| {
            let cells = row.iter().zip(&widths).enumerate().map(|(column, (cell, width))| match column {
                0 => format!("{cell:width$}"),
                _ => format!("{cell:>width$}"),
            });
            format!("| {} |\n", cells.collect::<Vec<_>>().join(" | "))
        };
        let rule = widths.iter().enumerate().map(|(column, width)| match column {
            0 => "-".repeat(width + 2),
            _ => format!("{}:", "-".repeat(width + 1)),
        });
        let rule = format!("|{}|\n", rule.collect::<Vec<_>>().join("|"));
        [line(head), rule, rows.iter().map(line).collect()].concat()
    }
}

/// A number with three digits that count, or all before the point, and commas between thousands.
pub(super) fn number(x: f64) -> String {
    let digits = match x.abs() {
        99.95.. => 0,
        9.995.. => 1,
        0.9995.. => 2,
        _ => 3,
    };
    let text = format!("{x:.digits$}");
    match text.split_once('.') {
        Some((whole, rest)) => format!("{}.{rest}", grouped(whole)),
        None => grouped(&text),
    }
}

pub(super) fn mebibytes(bytes: u64) -> f64 {
    bytes as f64 / f64::from(1 << 20)
}

/// A count, with commas between thousands.
pub(super) fn count(n: u64) -> String {
    grouped(&n.to_string())
}

pub(super) fn callers(callers: usize) -> String {
    format!("{} client{}", count(callers as u64), if callers == 1 { "" } else { "s" })
}

fn grouped(digits: &str) -> String {
    let mut grouped = String::new();
    for (n, digit) in digits.chars().enumerate() {
        if n > 0 && (digits.len() - n).is_multiple_of(3) {
            grouped.push(',');
        }
        grouped.push(digit);
    }
    grouped
}

/// The median, with the least and the most in brackets.
pub(super) fn spread(spread: Spread) -> String {
    format!("{} ({}–{})", number(spread.median), number(spread.min), number(spread.max))
}

/// The least and the most, or one number if they look alike.
pub(super) fn range(spread: Spread) -> String {
    let [min, max] = [spread.min, spread.max].map(number);
    if min == max { min } else { format!("{min}–{max}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_short_and_grouped() {
        let numbers = [0.01234, 0.9999, 1.234, 12.34, 123.4, 1234.5, 1_234_567.0, 999.6];
        let expected = ["0.012", "1.00", "1.23", "12.3", "123", "1,234", "1,234,567", "1,000"];
        assert_eq!(numbers.map(number), expected);
        assert_eq!([1, 16, 1024].map(count), ["1", "16", "1,024"]);
        assert_eq!(spread(Spread { min: 1.0, median: 2.0, max: 3000.0 }), "2.00 (1.00–3,000)");
    }

    #[test]
    fn a_table_is_aligned_and_leaves_out_what_was_not_measured() {
        let mut table = Table::new(["system", "1", "16"]);
        assert_eq!(table.render(), "");
        table.add("etcd", [Some("1,135".to_owned()), None]);
        table.add("Redis", [None, None]);
        let expected = "| system |     1 | 16 |\n|--------|------:|---:|\n| etcd   | 1,135 |  – |\n";
        assert_eq!(table.render(), expected);
    }
}
