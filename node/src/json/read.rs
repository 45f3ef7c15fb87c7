//! A JSON parser that rejects input that cannot be stored exactly.
//!
//! Numbers must keep their value, and member names must be unique. Valid JSON that breaks these rules is an error: it
//! is never treated as a plain string instead.

use std::fmt;

use paxoskv_core::Error;
use serde::de::{Deserialize, Deserializer, Error as _, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::Number;

use super::ordered::{Json, Map};

/// Some programs start files with this. It is ignored.
pub(super) const BYTE_ORDER_MARK: char = '\u{feff}';

/// The number of significant digits that identifies any `f64`.
const FLOAT_DIGITS: usize = 17;

/// The maximum number of significant digits in the exact decimal expansion of an `f64`.
const MAX_DIGITS: usize = 767;

/// Rules out most plain strings, for which [`read`] would build two errors.
pub(super) fn may_be_json(text: &str) -> bool {
    !text.starts_with(|c: char| c.is_ascii_alphabetic())
        || matches!(text.trim_end(), "true" | "false" | "null")
}

/// Parses JSON. The inner error means that the text is not JSON, and the outer error that it cannot be stored exactly.
pub(super) fn read(text: &str) -> Result<Result<Json, serde_json::Error>, Error> {
    read_with(text, |text| serde_json::from_str(text))
}

/// Like [`read`], with another parser.
pub(super) fn read_with<T>(
    text: &str,
    parse: impl FnOnce(&str) -> Result<T, serde_json::Error>,
) -> Result<Result<T, serde_json::Error>, Error> {
    let text = text.strip_prefix(BYTE_ORDER_MARK).unwrap_or(text);
    let refused = |why: String| Err(Error::invalid(format!("{why}: quote it to make it a string")));
    match parse(text) {
        Ok(json) if text.starts_with('"') => Ok(Ok(json)),
        Ok(json) => match numbers(text).find(|number| !keeps_its_value(number)) {
            Some(number) => refused(format!("{number:.40} does not fit in 64 bits")),
            None => Ok(Ok(json)),
        },
        Err(error) if serde_json::from_str::<IgnoredAny>(text).is_ok() => {
            refused(format!("this JSON cannot be stored exactly ({error})"))
        }
        Err(error) => Ok(Err(error)),
    }
}

/// Rejects duplicate member names, of which only one could be stored.
impl<'de> Deserialize<'de> for Json {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(ExactVisitor)
    }
}

struct ExactVisitor;

impl<'de> Visitor<'de> for ExactVisitor {
    type Value = Json;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }
    fn visit_unit<E>(self) -> Result<Json, E> {
        Ok(Json::Null)
    }
    fn visit_bool<E>(self, yes: bool) -> Result<Json, E> {
        Ok(yes.into())
    }
    fn visit_u64<E>(self, n: u64) -> Result<Json, E> {
        Ok(n.into())
    }
    fn visit_i64<E>(self, n: i64) -> Result<Json, E> {
        Ok(n.into())
    }
    fn visit_f64<E: serde::de::Error>(self, x: f64) -> Result<Json, E> {
        Number::from_f64(x).map(Json::Number).ok_or_else(|| E::custom("a number is too large"))
    }
    fn visit_str<E>(self, text: &str) -> Result<Json, E> {
        Ok(text.into())
    }
    fn visit_string<E>(self, text: String) -> Result<Json, E> {
        Ok(text.into())
    }
    fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Json, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = seq.next_element()? {
            items.push(item);
        }
        Ok(Json::Array(items))
    }
    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Json, A::Error> {
        let mut map = Map::new();
        while let Some((name, value)) = members.next_entry::<String, Json>()? {
            if map.contains_key(&name) {
                return Err(A::Error::custom(format!("the name {name:?} appears twice in one object")));
            }
            map.insert(name, value);
        }
        Ok(Json::Object(map))
    }
}

/// The numbers in valid JSON, as they are written.
fn numbers(json: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(next_number(json), |(_, rest)| next_number(rest)).map(|(number, _)| number)
}

/// Returns the first number and the text after it.
fn next_number(mut rest: &str) -> Option<(&str, &str)> {
    while let Some(start) = rest.find(|c: char| c == '"' || c == '-' || c.is_ascii_digit()) {
        rest = &rest[start..];
        if let Some(text) = rest.strip_prefix('"') {
            // Skip to the closing quote, ignoring escaped quotes.
            let mut escaped = false;
            let end = text.find(|c| {
                let ends = c == '"' && !escaped;
                escaped = c == '\\' && !escaped;
                ends
            });
            rest = &text[end? + 1..];
        } else {
            let end = rest.find(|c: char| !c.is_ascii_digit() && !"+-.eE".contains(c)).unwrap_or(rest.len());
            return Some(rest.split_at(end));
        }
    }
    None
}

/// Whether parsing preserves a number. An integer must fit in 64 bits. Any other number must be non-integral with at
/// most `FLOAT_DIGITS` digits, or match the parsed float in every digit.
fn keeps_its_value(number: &str) -> bool {
    if !number.contains(['.', 'e', 'E']) {
        return number.parse::<u64>().is_ok() || number.parse::<i64>().is_ok();
    }
    let (Ok(float), digits) = (number.parse::<f64>(), digits(number)) else { return false };
    if float.fract() != 0.0 && digits.len() <= FLOAT_DIGITS {
        return true;
    }
    digits.len() <= MAX_DIGITS && {
        let precision = digits.len().saturating_sub(1);
        self::digits(&format!("{float:.precision$e}")) == digits
    }
}

/// A number's significant digits, without leading or trailing zeros.
fn digits(number: &str) -> String {
    let mantissa = number.split(['e', 'E']).next().unwrap_or_default();
    let digits: String = mantissa.chars().filter(char::is_ascii_digit).collect();
    digits.trim_matches('0').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_quick_check_rules_out_no_json() {
        for text in ["true", "false\n", "null ", " true", "\u{feff}null", "-1", "\"a\"", "[]", "{}"] {
            assert!(may_be_json(text) && matches!(read(text), Ok(Ok(_))), "{text:?}");
        }
        assert!(!may_be_json("nullable"));
    }
    use proptest::prelude::*;

    /// Returns the reason why the text is rejected.
    #[track_caller]
    fn refused(text: &str) -> String {
        match read(text) {
            Err(Error::InvalidArgument { why }) => {
                assert!(why.contains("quote it"), "{why}");
                why
            }
            other => panic!("{text}: {other:?}"),
        }
    }

    #[test]
    fn numbers_that_would_change_are_refused_where_they_are_no_part_of_a_string() {
        for (typed, number) in [
            ("100000000000000000001", "100000000000000000001"),
            ("18446744073709551616", "18446744073709551616"),
            ("-9223372036854775809", "-9223372036854775809"),
            (r#"{"a\\":[1,"\"2",100000000000000000001]}"#, "100000000000000000001"),
            ("3.14159265358979323846", "3.14159265358979323846"),
            ("9007199254740993.0", "9007199254740993.0"),
            ("[1e-400]", "1e-400"),
        ] {
            assert!(refused(typed).starts_with(number), "{typed}");
        }
        assert!(refused("1e400").contains("out of range"));
        for fine in [
            r#""100000000000000000001""#,
            r#"["\"100000000000000000001\\",-0]"#,
            "1e20",
            "0.0",
            "-0.50",
            "5e-324",
            "117.63331139400017",
            "0.10000000000000001",
            "0.1000000000000000055511151231257827021181583404541015625",
            "v100000000000000000001",
        ] {
            assert!(read(fine).is_ok(), "{fine}");
        }
    }

    #[test]
    fn json_that_cannot_be_kept_is_no_string() {
        let deep = |levels: usize| "[".repeat(levels) + &"]".repeat(levels);
        assert!(refused(&deep(128)).contains("recursion limit"));
        assert!(refused(&deep(100_000)).contains("recursion limit"));
        assert!(refused(r#"{"a":1,"b":{"c":2,"c":3}}"#).contains("\"c\" appears twice"));
        refused(r#""\ud800""#);
        // These are not JSON.
        for text in ["[".repeat(1000), "1e400 apples".into(), "{\"a\":1,\"a\":2".into()] {
            assert!(matches!(read(&text), Ok(Err(_))), "{text}");
        }
    }

    #[test]
    fn a_byte_order_mark_is_no_part_of_the_json() {
        assert!(matches!(read("\u{feff}{\"a\":1}"), Ok(Ok(Json::Object(_)))));
    }

    proptest! {
        #[test]
        fn a_float_is_what_its_text_says(bits in any::<u64>()) {
            let float = f64::from_bits(bits);
            prop_assume!(float.is_finite() && float.fract() != 0.0);
            for text in [format!("{float:?}"), format!("{float:.16e}")] {
                prop_assert_eq!(read(&text).unwrap().unwrap(), Json::from(float));
            }
        }
    }
}
