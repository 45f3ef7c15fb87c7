//! Escaping of users' text in errors, logs and terminals.

use std::fmt::{self, Write as _};

/// Displays a name in double quotes, escaped as in JSON, so that it cannot forge a log line or control a terminal.
// `{:?}` would work, but its Unicode tables add 3 kB (gzipped) to the browser package.
#[derive(Clone, Copy, Debug)]
pub struct Quoted<'a>(pub &'a str);

/// Displays text without quotes, and escapes only its control characters.
#[derive(Clone, Copy, Debug)]
pub struct Escaped<'a>(pub &'a str);

fn write_escaped(f: &mut fmt::Formatter<'_>, text: &str, is_quoted: bool) -> fmt::Result {
    text.chars().try_for_each(|char| match char {
        '"' | '\\' if is_quoted => write!(f, "\\{char}"),
        '\n' => f.write_str("\\n"),
        '\r' => f.write_str("\\r"),
        '\t' => f.write_str("\\t"),
        _ if char.is_control() => write!(f, "\\u{:04x}", u32::from(char)),
        _ => f.write_char(char),
    })
}

impl fmt::Display for Quoted<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_char('"')?;
        write_escaped(f, self.0, true)?;
        f.write_char('"')
    }
}

impl fmt::Display for Escaped<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_escaped(f, self.0, false)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_stays_on_its_line() {
        let name = "é\n\x1b[2J\u{9b}\"\\";
        assert_eq!(Quoted(name).to_string(), r#""é\n\u001b[2J\u009b\"\\""#);
        assert_eq!(Escaped(name).to_string(), r#"é\n\u001b[2J\u009b"\"#);
    }
}
