//! Input without a type, from the CLI and over HTTP. It is JSON if it parses, and otherwise a string.
//!
//! A put is permanent, so input is refused if that guess is likely to be wrong.

use paxoskv_core::Error;

use super::read::{BYTE_ORDER_MARK, may_be_json};
use super::{convert, display, text_string};

/// Like [`from_argument`](super::from_argument), but refuses a number that does not print back as typed, and a string
/// that looks like damaged JSON or text. `advice` says how to choose a type. For the binary; not a stable API.
pub fn from_untyped(text: &str, advice: &str) -> Result<Vec<u8>, Error> {
    guess(text).map_err(|why| Error::invalid(format!("{why}; {advice}")))
}

/// Reads a key in a URL. Clients quote only those strings that are valid JSON, and spell numbers as JavaScript does.
#[cfg(feature = "_http")]
pub(crate) fn from_url(text: &str) -> Result<Vec<u8>, Error> {
    let cbor = super::from_argument(text)?;
    match respelling(text, &cbor) {
        Some(why) if text.parse().ok().map(as_in_javascript).as_deref() != Some(text) => {
            Err(Error::invalid(format!("{why}; write a string key in double quotes, which are %22 in a URL")))
        }
        _ => Ok(cbor),
    }
}

fn guess(text: &str) -> Result<Vec<u8>, String> {
    if may_be_json(text) {
        match convert(text).map_err(|error| error.to_string())? {
            Ok(cbor) => return respelling(text, &cbor).map_or(Ok(cbor), Err),
            Err(error) if resembles_json(text) => return Err(format!("invalid JSON ({error})")),
            Err(_) => {}
        }
    }
    if text.contains('\0') {
        return Err("the text has NUL bytes, as UTF-16 and binary data do".into());
    }
    if text.starts_with(BYTE_ORDER_MARK) {
        return Err("the text starts with a byte order mark (BOM)".into());
    }
    Ok(text_string(text))
}

/// Describes the change if `text` is one number that prints differently. It is then often a version or a hash.
fn respelling(text: &str, cbor: &[u8]) -> Option<String> {
    let typed = text.trim_start_matches(BYTE_ORDER_MARK).trim();
    if !typed.starts_with(|c: char| c == '-' || c.is_ascii_digit()) {
        return None;
    }
    let printed = display(cbor);
    (printed != typed && printed != text).then(|| format!("{typed:.40} would become the number {printed}"))
}

/// Formats a number as `JSON.stringify` does.
#[cfg(feature = "_http")]
fn as_in_javascript(number: f64) -> String {
    match number.abs() {
        0.0 => "0".into(),
        1e-6..1e21 => number.to_string(),
        1e21.. => format!("{number:e}").replace('e', "e+"),
        _ => format!("{number:e}"),
    }
}

/// Whether text is shaped like an object or an array, unlike `[::1]:80`, `{user}:7` or an INI file.
fn resembles_json(text: &str) -> bool {
    let text = skip_comments(text.trim_start_matches(BYTE_ORDER_MARK)).trim_end();
    let Some(inner) = text.strip_prefix(['{', '[']) else { return false };
    let is_open = |rest: &str| rest.starts_with(['"', '\'', '{', '[']);
    let after = inner.split_once(['}', ']']).map_or("", |(_, after)| skip_comments(after));
    is_open(skip_comments(inner)) || after.is_empty() || after.starts_with([',', ';', '}', ']'])
}

fn skip_comments(mut text: &str) -> &str {
    loop {
        text = text.trim_start();
        let end = match text.as_bytes() {
            [b'/', b'*', ..] => "*/",
            [b'/', b'/', ..] | [b'#', ..] => "\n",
            _ => return text,
        };
        text = text.split_once(end).map_or("", |(_, rest)| rest);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::json::from_argument;

    #[test]
    fn refuses_what_a_guess_would_change() {
        for (text, why) in [
            ("1.10", "1.10 would become the number 1.1"),
            ("\u{feff}1.0\n", "1.0 would become the number 1"),
            ("12345e6", "12345e6 would become the number 12345000000"),
            ("-0", "-0 would become the number 0"),
            ("123e456", "out of range"),
            ("{\n  \"a\": 1,\n}\n", "trailing comma at line 3 column 1"),
            ("{\n  // why\n  \"a\": 1\n}", "line 2 column 3"),
            ("/* why */\n[1]", "line 1 column 1"),
            ("[1] // why", "line 1 column 5"),
            ("{a:1}", "line 1 column 2"),
            ("[draft]", "invalid JSON"),
            ("h\0i\0", "NUL"),
            ("\u{feff}hello", "BOM"),
        ] {
            let error = from_untyped(text, "choose").unwrap_err().to_string();
            assert!(error.contains(why) && error.ends_with("; choose"), "{text:?}: {error}");
        }
    }

    #[test]
    fn accepts_other_input() {
        let numbers = ["7", "-1.5\n", "[1.10]", "\"1.10\"", "007", "1.10.0", "3 apples\n"];
        let strings = ["", "[::1]:80", "{user}:7", "[section]\na = 1\n", "# Title"];
        for text in numbers.into_iter().chain(strings) {
            assert_eq!(from_untyped(text, ""), from_argument(text), "{text:?}");
        }
    }

    #[cfg(feature = "_http")]
    #[test]
    fn a_url_may_have_any_key_that_javascript_sends() {
        for text in ["[draft]", "{\"a\"", "7", "0.000001", "-0.0000015", "1e-7", "1e+21", "-1.5e+300"] {
            assert!(from_url(text).is_ok(), "{text}");
        }
        for text in ["1.10", "1.0", "1e3", "-0", "0e0", "12345e6"] {
            assert!(from_url(text).is_err(), "{text}");
        }
    }
}
