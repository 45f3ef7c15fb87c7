//! Conversion between JSON and the CBOR in which keys and values are stored.
//!
//! JSON represents 64-bit integers, finite floats, strings, arrays, maps with string keys, booleans and null directly.
//! Anything else (byte strings, tags, `undefined`, NaN, maps with other keys, larger integers and invalid CBOR) is
//! escaped as `{"$cbor":"<hexadecimal bytes>"}`. A map that looks like this escape is itself escaped, so the conversion
//! is unambiguous.
//!
//! JSON that cannot be stored exactly is rejected: numbers that would lose digits, duplicate member names, and nesting
//! deeper than 64 levels.
//!
//! There is one exception. As in JavaScript, an integral number is an integer, so `1.0` in JSON becomes the CBOR
//! integer 1, provided that it fits in 64 bits. The float 1.0, which Rust code can put, is printed as `1.0`.
//!
//! Conversions from and to text keep the order of an object's members. A `serde_json::Value` sorts them, unless the
//! application enables `serde_json/preserve_order`.
//!
//! ```
//! use paxoskv::json;
//! assert_eq!(json::to_cbor(&serde_json::json!({ "a": 1.0 }))?, b"\xa1\x61a\x01");
//! assert_eq!(json::from_cbor(b"\x82\x01\x41\x00").to_string(), r#"[1,{"$cbor":"4100"}]"#);
//! # Ok::<(), paxoskv::Error>(())
//! ```

pub mod objects;
#[doc(hidden)]
pub mod ordered;
mod read;
mod stream;
mod untyped;

use std::borrow::Cow;

use paxoskv_core::codec::{Escaped, Head, Hex, MAX_DEPTH, Reader, Writer};
use paxoskv_core::{Error, Malformed, Value};
use serde_json::Number;

use ordered::{Json, Map};
use read::{may_be_json, read};
#[doc(hidden)]
pub use untyped::from_untyped;
#[cfg(feature = "_http")]
pub(crate) use untyped::from_url;

/// The member name of the escape for CBOR that JSON cannot represent.
const MARK: &str = "$cbor";

/// Longer text is converted without a tree. In bytes.
const MAX_TREE_TEXT: usize = 64 << 10;

/// The head of a CBOR array with one item.
const ARRAY_OF_ONE: u8 = 0x81;

/// 2^63 and 2^64: the smallest floats that overflow `i64` and `u64`.
const TWO_63: f64 = 9_223_372_036_854_775_808.0;
const TWO_64: f64 = 18_446_744_073_709_551_616.0;

/// Converts user input to CBOR: as JSON if it is valid JSON, and otherwise as a string.
///
/// # Errors
/// Returns [`Error::InvalidArgument`] if the input is JSON that cannot be stored exactly, or contains a `{"$cbor":…}`
/// escape that is not one CBOR item in hexadecimal.
pub fn from_argument(text: &str) -> Result<Vec<u8>, Error> {
    if may_be_json(text)
        && let Ok(cbor) = convert(text)?
    {
        return Ok(cbor);
    }
    Ok(text_string(text))
}

/// Converts JSON text to CBOR.
///
/// # Errors
/// Returns [`Error::InvalidArgument`] if the text is not valid JSON, and in the same cases as [`from_argument`].
pub fn from_text(text: &str) -> Result<Vec<u8>, Error> {
    convert(text)?.map_err(|error| Error::invalid(format!("invalid JSON: {error}")))
}

/// The inner error means that the text is not JSON, and the outer error that it cannot be stored exactly.
fn convert(text: &str) -> Result<Result<Vec<u8>, serde_json::Error>, Error> {
    if text.len() > MAX_TREE_TEXT {
        return stream::convert(text);
    }
    match read(text)? {
        Ok(json) => json.to_cbor().map(Ok),
        Err(error) => Ok(Err(error)),
    }
}

/// Converts a JSON value to CBOR.
///
/// # Errors
/// Returns [`Error::InvalidArgument`] if the value is nested more than 64 levels deep, or contains a `{"$cbor":…}`
/// escape that is not one CBOR item in hexadecimal.
pub fn to_cbor(json: &serde_json::Value) -> Result<Vec<u8>, Error> {
    // The text of an escape is one level below the item that it stands for.
    Json::from_value(json, MAX_DEPTH + 1).ok_or_else(too_deep)?.to_cbor()
}

/// Converts a CBOR data item to JSON. Invalid CBOR is returned as a `{"$cbor":…}` escape.
pub fn from_cbor(bytes: &[u8]) -> serde_json::Value {
    Json::from_cbor(bytes).into_value()
}

impl Json {
    /// Like [`to_cbor`].
    pub fn to_cbor(&self) -> Result<Vec<u8>, Error> {
        let mut w = Writer::new();
        write(self, &mut w, 0)?;
        Ok(w.finish())
    }

    /// Like [`from_cbor`].
    pub fn from_cbor(bytes: &[u8]) -> Self {
        let mut r = Reader::new(bytes);
        match item(&mut r, bytes).and_then(|json| r.end().map(|()| json)) {
            Ok(json) => json,
            Err(Malformed { .. }) => mark(bytes),
        }
    }
}

/// Formats a CBOR data item for output: a string verbatim, and anything else as JSON.
pub fn display(bytes: &[u8]) -> String {
    match Json::from_cbor(bytes) {
        Json::String(text) => text,
        other => other.to_string(),
    }
}

/// Formats a key on one line, in a form that [`from_argument`] accepts.
///
/// A string is quoted if it is empty, resembles JSON, or contains control characters. Control characters are escaped,
/// so that a key cannot send commands to a terminal.
pub fn display_key(bytes: &[u8]) -> String {
    let is_plain = |text: &str| {
        !text.is_empty()
            && !text.contains(char::is_control)
            && from_untyped(text, "") == Ok(text_string(text))
    };
    match Json::from_cbor(bytes) {
        Json::String(text) if is_plain(&text) => text,
        // Any remaining control characters are inside strings.
        other => Escaped(&other.to_string()).to_string(),
    }
}

/// Returns the content of a CBOR byte string or text string, or `None` for any other item.
pub fn content(bytes: &[u8]) -> Option<Vec<u8>> {
    let mut r = Reader::new(bytes);
    match r.head().ok()? {
        Head::Bytes(len) => r.bytes_of(len).map(Cow::into_owned).ok(),
        Head::Text(len) => r.text_of(len).map(|text| text.into_owned().into_bytes()).ok(),
        _ => None,
    }
}

/// Encodes bytes as a CBOR byte string.
pub fn byte_string(bytes: &[u8]) -> Vec<u8> {
    let mut w = Writer::new();
    w.bytes(bytes);
    w.finish()
}

fn text_string(text: &str) -> Vec<u8> {
    let mut w = Writer::new();
    w.text(text);
    w.finish()
}

fn mark(bytes: &[u8]) -> Json {
    Json::Object(Map::from_iter([(MARK.to_owned(), Json::String(Hex(bytes).to_string()))]))
}

/// Writes an item that is nested `depth` levels deep.
fn write(json: &Json, w: &mut Writer, depth: usize) -> Result<(), Error> {
    if depth >= MAX_DEPTH {
        return Err(too_deep());
    }
    match json {
        Json::Null => w.head(Head::NULL),
        Json::Bool(yes) => w.head(Head::boolean(*yes)),
        Json::Number(number) => w.head(number_head(number)),
        Json::String(text) => w.text(text),
        Json::Array(items) => {
            w.array(items.len());
            items.iter().try_for_each(|item| write(item, w, depth + 1))?;
        }
        Json::Object(map) => match map.get(MARK) {
            Some(Json::String(hex)) if map.len() == 1 => w.raw(&marked(hex, depth)?),
            _ => {
                w.map(map.len());
                for (key, value) in map {
                    w.text(key);
                    write(value, w, depth + 1)?;
                }
            }
        },
    }
    Ok(())
}

fn too_deep() -> Error {
    Error::invalid(format!("this JSON has more than {MAX_DEPTH} levels: quote it to make it a string"))
}

/// Decodes a `$cbor` escape that is nested `depth` levels deep.
fn marked(hex: &str, depth: usize) -> Result<Vec<u8>, Error> {
    let wrong = |why: String| Error::invalid(format!("{{\"{MARK}\":\"{hex}\"}} is not CBOR: {why}"));
    let item = Hex::decode(hex).ok_or_else(|| wrong("expected pairs of hexadecimal digits".into()))?;
    Value::from_cbor(item.as_slice()).map_err(|e| wrong(e.to_string()))?;
    // The item adds its own levels, so check it again wrapped in `depth` arrays.
    let arrays = vec![ARRAY_OF_ONE; depth];
    Value::from_cbor([arrays.as_slice(), &item].concat()).map_err(|_| too_deep())?;
    Ok(item)
}

fn number_head(number: &Number) -> Head {
    if let Some(n) = number.as_u64() {
        return Head::Positive(n);
    }
    if let Some(n) = number.as_i64() {
        return negative(n);
    }
    // The casts are exact: the float is integral and in range.
    match number.as_f64().unwrap_or(f64::NAN) {
        x if x.fract() == 0.0 && (0.0..TWO_64).contains(&x) => Head::Positive(x as u64),
        x if x.fract() == 0.0 && (-TWO_63..0.0).contains(&x) => negative(x as i64),
        x => Head::Float(x),
    }
}

/// CBOR writes a negative integer n as -1 - n, which is n with all bits inverted.
fn negative(n: i64) -> Head {
    Head::Negative((!n).cast_unsigned())
}

/// Converts the next item to JSON. `r` must be a reader over `bytes`.
fn item(r: &mut Reader<'_>, bytes: &[u8]) -> Result<Json, Malformed> {
    let start = r.position();
    let json = carried(r, bytes)?;
    Ok(json.unwrap_or_else(|| mark(&bytes[start..r.position()])))
}

/// Consumes the next item, and returns it as JSON if JSON can represent it.
fn carried(r: &mut Reader<'_>, bytes: &[u8]) -> Result<Option<Json>, Malformed> {
    Ok(match r.head()? {
        Head::Positive(n) => Some(n.into()),
        Head::Negative(n) => i64::try_from(n).ok().map(|n| (!n).into()),
        Head::Float(x) => Number::from_f64(x).map(Json::Number),
        Head::FALSE => Some(false.into()),
        Head::TRUE => Some(true.into()),
        Head::NULL => Some(Json::Null),
        Head::Simple(_) => None,
        Head::Tag(_) => {
            r.nested(|r| item(r, bytes))?;
            None
        }
        Head::Bytes(len) => {
            r.bytes_of(len)?;
            None
        }
        Head::Text(len) => Some(r.text_of(len)?.into_owned().into()),
        Head::Array(len) => {
            let mut items = Vec::new();
            r.members(len, |r| {
                items.push(item(r, bytes)?);
                Ok(())
            })?;
            Some(Json::Array(items))
        }
        Head::Map(len) => map(r, bytes, len)?,
        Head::Break => return Err(r.malformed("a data item")),
    })
}

/// Converts a map, provided that its keys are distinct strings and it does not look like a `$cbor` escape.
fn map(r: &mut Reader<'_>, bytes: &[u8], len: Option<usize>) -> Result<Option<Json>, Malformed> {
    let (mut map, mut is_carried) = (Map::new(), true);
    r.members(len, |r| {
        let key = carried(r, bytes)?;
        let value = item(r, bytes)?;
        match key {
            Some(Json::String(key)) => is_carried &= map.insert(key, value).is_none(),
            _ => is_carried = false,
        }
        Ok(())
    })?;
    is_carried &= !(map.len() == 1 && map.contains_key(MARK));
    Ok(is_carried.then_some(Json::Object(map)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn hex(text: &str) -> Vec<u8> {
        Hex::decode(text).expect("pairs of digits")
    }

    fn cbor(text: &str) -> String {
        Hex(&from_argument(text).expect("an argument")).to_string()
    }

    #[test]
    fn what_parses_as_json_is_json_and_the_rest_is_text() {
        for (typed, expected) in [
            ("1", "01"),
            ("-1", "20"),
            ("\"1\"", "6131"),
            ("me", "626d65"),
            ("", "60"),
            ("{\"a\"", "647b226122"),
            ("[true,null]", "82f5f6"),
            ("18446744073709551615", "1bffffffffffffffff"),
            ("-9223372036854775808", "3b7fffffffffffffff"),
        ] {
            assert_eq!(cbor(typed), expected, "{typed}");
        }
    }

    #[test]
    fn integral_numbers_are_integers_as_in_javascript() {
        for (typed, expected) in [
            ("1.0", "01"),
            ("1e3", "1903e8"),
            ("-2.0", "21"),
            ("-0.0", "00"),
            ("1.5", "f93e00"),
            ("1e300", "fb7e37e43c8800759c"),
            ("18446744073709551616.0", "fa5f800000"),
        ] {
            assert_eq!(cbor(typed), expected, "{typed}");
        }
    }

    #[test]
    fn json_has_as_many_levels_as_cbor_may_have() {
        let nested = |levels: usize, inner: &str| "[".repeat(levels) + inner + &"]".repeat(levels);
        let mark = r#"{"$cbor":"8100"}"#;
        for (levels, inner) in [(63, "1"), (62, mark)] {
            Value::from_cbor(from_argument(&nested(levels, inner)).expect("few enough")).expect("an item");
            for more in [levels + 1, 100, 127, 128, 1000] {
                let Err(Error::InvalidArgument { why }) = from_argument(&nested(more, inner)) else {
                    panic!("{more} levels around {inner}")
                };
                assert!(why.contains("quote it"), "{why}");
            }
        }
    }

    #[test]
    fn a_key_is_listed_so_that_it_can_be_typed() {
        for (key, listed) in [
            ("\"me\"", "me"),
            ("\"two words\"", "two words"),
            ("1", "1"),
            ("\"1\"", "\"1\""),
            ("\"100000000000000000001\"", "\"100000000000000000001\""),
            ("\"\"", "\"\""),
            ("\"true\"", "\"true\""),
            ("\"[draft]\"", "\"[draft]\""),
            (r#""a\nb""#, r#""a\nb""#),
            (r#""\u001b[2J""#, r#""\u001b[2J""#),
            (r#"["\u009b2J",7]"#, r#"["\u009b2J",7]"#),
        ] {
            let cbor = from_argument(key).expect("a key");
            assert_eq!(display_key(&cbor), listed);
            assert_eq!(from_argument(listed), Ok(cbor), "{listed}");
        }
    }

    #[test]
    fn strings_of_bytes_and_of_text_have_content() {
        assert_eq!(content(b"\x42\xff\x00"), Some(b"\xff\x00".to_vec()));
        assert_eq!(content(b"\x62me"), Some(b"me".to_vec()));
        assert_eq!(content(b"\x07"), None);
    }

    #[test]
    fn what_json_cannot_carry_is_marked_and_read_back() {
        for (item, expected) in [
            ("4100", r#"{"$cbor":"4100"}"#),
            ("f7", r#"{"$cbor":"f7"}"#),
            ("f97e00", r#"{"$cbor":"f97e00"}"#),
            ("c101", r#"{"$cbor":"c101"}"#),
            ("3bffffffffffffffff", r#"{"$cbor":"3bffffffffffffffff"}"#),
            ("a10102", r#"{"$cbor":"a10102"}"#),
            ("a2616101616102", r#"{"$cbor":"a2616101616102"}"#),
            ("8201a161624100", r#"[1,{"b":{"$cbor":"4100"}}]"#),
            ("a1652463626f7201", r#"{"$cbor":"a1652463626f7201"}"#),
        ] {
            let json = from_cbor(&hex(item));
            assert_eq!(json.to_string(), expected);
            assert_eq!(to_cbor(&json), Ok(hex(item)), "{item}");
        }
    }

    #[test]
    fn bytes_that_are_no_cbor_are_shown_all_the_same() {
        for bytes in ["", "ff", "0000", "5a00ffffff00", "9b7fffffffffffffff", "61ff", "1c"] {
            assert_eq!(Json::from_cbor(&hex(bytes)), mark(&hex(bytes)), "{bytes}");
        }
        assert_eq!(Json::from_cbor(&[0x81; 100_000]), mark(&[0x81; 100_000]));
    }

    #[test]
    fn a_wrong_mark_is_an_error() {
        for wrong in [r#"{"$cbor":"0"}"#, r#"{"$cbor":"xy"}"#, r#"[{"$cbor":"0000"}]"#, r#"{"$cbor":"+1"}"#] {
            assert!(matches!(from_argument(wrong), Err(Error::InvalidArgument { .. })), "{wrong}");
        }
    }

    fn any_json() -> impl Strategy<Value = Json> {
        let leaf = prop_oneof![
            Just(Json::Null),
            any::<bool>().prop_map(Json::from),
            any::<i64>().prop_map(Json::from),
            any::<u64>().prop_map(Json::from),
            (-1e6..1e6f64).prop_filter("integral", |x| x.fract() != 0.0).prop_map(Json::from),
            ".*".prop_map(Json::from),
        ];
        leaf.prop_recursive(5, 40, 5, |inner| {
            prop_oneof![
                prop::collection::vec(inner.clone(), 0..5).prop_map(Json::from),
                prop::collection::btree_map(".*", inner, 0..5)
                    .prop_map(|map| Json::Object(map.into_iter().collect())),
            ]
        })
    }

    fn any_cbor() -> impl Strategy<Value = ciborium::Value> {
        use ciborium::Value as Cbor;
        let leaf = prop_oneof![
            Just(Cbor::Null),
            any::<bool>().prop_map(Cbor::from),
            any::<u64>().prop_map(Cbor::from),
            any::<u64>().prop_map(|n| Cbor::Integer((-1 - i128::from(n)).try_into().expect("64 bits"))),
            any::<f64>().prop_filter("integral", |x| x.fract() != 0.0).prop_map(Cbor::from),
            prop::collection::vec(any::<u8>(), 0..20).prop_map(Cbor::Bytes),
            prop_oneof![Just("$cbor".to_owned()), ".*"].prop_map(Cbor::from),
        ];
        leaf.prop_recursive(5, 40, 5, |inner| {
            prop_oneof![
                prop::collection::vec(inner.clone(), 0..5).prop_map(Cbor::Array),
                prop::collection::vec((inner.clone(), inner.clone()), 0..4).prop_map(Cbor::Map),
                (0..100u64, inner).prop_map(|(tag, inner)| Cbor::Tag(tag, Box::new(inner))),
            ]
        })
    }

    proptest! {
            #[test]
            fn json_comes_back_as_it_was(json in any_json()) {
                let json = json.into_value();
    prop_assert_eq!(from_cbor(&to_cbor(&json)?), json);
            }

            #[test]
            fn cbor_comes_back_as_it_was(item in any_cbor()) {
                let mut bytes = Vec::new();
                ciborium::into_writer(&item, &mut bytes)?;
                let back = Json::from_cbor(&bytes).to_cbor()?;
                prop_assert_eq!(back, bytes);
            }

            #[test]
            fn any_bytes_have_json(bytes in prop::collection::vec(any::<u8>(), 0..100)) {
                prop_assert!(!from_cbor(&bytes).is_null() || bytes == [0xf6]);
            }
        }
}
