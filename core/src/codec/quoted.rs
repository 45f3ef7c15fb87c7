//! Names in messages for people.

use std::fmt::{self, Write as _};

/// A name in quotes. It may come from anybody, so control characters in it are replaced, and it cannot begin a line of a log.
// `{:?}` would do, but its tables of Unicode take 3 kB of the package for browsers, gzipped.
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
