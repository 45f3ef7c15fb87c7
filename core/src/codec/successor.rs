//! Encoding of an update's result in the form of the value that it replaces.
//!
//! JSON and JavaScript write addresses and UUIDs as text, and JSON also the integer keys of a map. A stored value that
//! has any of those as text was written that way, and its readers expect that of the next value too.

use std::borrow::Cow;
use std::collections::BTreeSet;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::styled::Style;
use super::typed::deserialize_directly;
use super::{Head, Malformed, Reader, deserialize, sink};

type Encoded = Result<Vec<u8>, ciborium::ser::Error<std::io::Error>>;

/// The form in which an update writes the types that have two.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Form {
    /// Text if the stored value shows that it uses text, and otherwise binary.
    AsStored,
    Text,
}

/// Encodes the value that replaces `stored`. It is binary if its text would not decode, as with a NaN in it.
pub(crate) fn successor<T: Serialize + DeserializeOwned>(
    new: &T,
    stored: Option<&[u8]>,
    form: Form,
) -> Encoded {
    let style = Style::default();
    let binary = encode(new, &style)?;
    if !style.has_mattered.get() || form == Form::AsStored && !stored.is_some_and(uses_text::<T>) {
        return Ok(binary);
    }
    // A JavaScript `Map` has integer keys beside addresses in text.
    let quotes_keys = !stored.is_some_and(|stored| Survey::of(stored).has_integer_keys);
    let text = encode(new, &Style { is_text: true, quotes_keys, ..Style::default() });
    Ok(text.ok().filter(|text| deserialize::<T>(text).is_ok()).unwrap_or(binary))
}

fn encode<T: Serialize>(value: &T, style: &Style) -> Encoded {
    let mut bytes = Vec::with_capacity(128);
    ciborium::into_writer(&style.apply(value), sink(&mut bytes))?;
    Ok(bytes)
}

/// `stored` must decode as `T`. If that takes no conversion to JSON, it can still have text: some types accept both
/// forms, and serde passes text to those within a `flatten`, `tag` or `untagged` type.
fn uses_text<T: Serialize + DeserializeOwned>(stored: &[u8]) -> bool {
    deserialize_directly::<T>(stored).is_none_or(|old| has_string_of_text_form(&old, stored))
}

/// Whether `stored` has a string that only the text form of its value has.
fn has_string_of_text_form<T: Serialize>(value: &T, stored: &[u8]) -> bool {
    let Some(binary) = encode(value, &Style::default()).ok().filter(|binary| binary != stored) else {
        return false;
    };
    let Ok(text) = encode(value, &Style { is_text: true, ..Style::default() }) else { return false };
    let [binary, text, stored] = [&binary, &text, stored].map(|cbor| Survey::of(cbor).strings);
    text.difference(&binary).any(|string| stored.contains(string))
}

/// What a data item contains, at any depth.
#[derive(Default)]
struct Survey<'a> {
    strings: BTreeSet<Cow<'a, str>>,
    has_integer_keys: bool,
}

impl<'a> Survey<'a> {
    /// Covers only the well-formed start of a malformed item.
    fn of(cbor: &'a [u8]) -> Self {
        let mut survey = Self::default();
        survey.item(&mut Reader::new(cbor)).ok();
        survey
    }

    fn item(&mut self, r: &mut Reader<'a>) -> Result<(), Malformed> {
        match r.head()? {
            Head::Text(len) => drop(self.strings.insert(r.text_of(len)?)),
            Head::Bytes(len) => drop(r.bytes_of(len)?),
            Head::Tag(_) => r.nested(|r| self.item(r))?,
            Head::Array(len) => r.members(len, |r| self.item(r))?,
            Head::Map(len) => r.members(len, |r| {
                self.has_integer_keys |= matches!(r.peek()?, Head::Positive(_) | Head::Negative(_));
                self.item(r).and_then(|()| self.item(r))
            })?,
            _ => {}
        }
        Ok(())
    }
}
