//! Quoting of names in error and log messages.

use std::fmt::{self, Write as _};

/// Displays an untrusted name in quotes. Control characters are replaced, so that it cannot forge a log line.
// `{:?}` would work, but its Unicode tables add 3 kB (gzipped) to the browser package.
pub(crate) struct Quoted<'a>(pub(crate) &'a str);

impl fmt::Display for Quoted<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let shown =
            self.0.chars().map(|char| if char.is_control() { char::REPLACEMENT_CHARACTER } else { char });
        f.write_char('"')?;
        shown.chain(['"']).try_for_each(|char| f.write_char(char))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_stays_on_its_line() {
        assert_eq!(Quoted("é\n\x1b[2J").to_string(), "\"é\u{fffd}\u{fffd}[2J\"");
    }
}
