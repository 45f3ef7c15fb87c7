//! Decoding into serde types, whichever language wrote the data.
//!
//! Types such as `SocketAddr` and `Uuid` have one form in CBOR and another in JSON, where the keys of a map are also
//! always strings. So what does not decode as CBOR is converted to JSON, and decoded by serde_json.

use std::marker::PhantomData;

use serde::de::{Deserialize, DeserializeOwned, Deserializer};
use serde_path_to_error::Path;

use super::numbers::Lenient;
use super::{Head, Hex, Malformed, Reader};

type CborError = ciborium::de::Error<std::io::Error>;

/// Decodes one data item. The error names the type, the field and the problem.
pub(crate) fn deserialize<T: DeserializeOwned>(cbor: &[u8]) -> Result<T, String> {
    ciborium::from_reader(cbor)
        .or_else(|_| convert(cbor).map_err(|why| format!("{}: {why}", std::any::type_name::<T>())))
}

/// Like [`deserialize`], without the conversion to JSON.
pub(super) fn deserialize_directly<T: DeserializeOwned>(cbor: &[u8]) -> Option<T> {
    ciborium::from_reader(cbor).or_else(|_| ciborium::from_reader(cbor).map(|Converted(item)| item)).ok()
}

fn convert<T: DeserializeOwned>(cbor: &[u8]) -> Result<T, String> {
    let mut unread = cbor;
    let error = match ciborium::from_reader(&mut unread) {
        Ok(Converted(item)) => return Ok(item),
        Err(error) => error,
    };
    if let Ok(json) = Json::of(cbor, cbor.len() - unread.len()) {
        match serde_path_to_error::deserialize(&mut serde_json::Deserializer::from_str(&json.text)) {
            Ok(item) => return Ok(item),
            // The decoder that got further has met the real problem.
            Err(error) if error.inner().line() == 0 || error.inner().column() > json.mark => {
                return Err(describe_json(error.path(), error.inner()));
            }
            Err(_) => {}
        }
    }
    let path = ciborium::from_reader(cbor).ok().and_then(|FailedAt::<T>(path, _)| path);
    Err(describe_cbor(path.as_ref(), &error))
}

/// A `T` whose numbers may have been converted.
struct Converted<T>(T);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Converted<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        serde_path_to_error::deserialize(Lenient(deserializer)).map(Self).map_err(|error| error.into_inner())
    }
}

/// Where a [`Converted`] fails. It takes a second pass, because ciborium's deserializer is private.
struct FailedAt<T>(Option<Path>, PhantomData<T>);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for FailedAt<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let error = serde_path_to_error::deserialize::<_, T>(Lenient(deserializer)).err();
        Ok(Self(error.map(|error| error.path().clone()), PhantomData))
    }
}

fn describe_cbor(path: Option<&Path>, error: &CborError) -> String {
    let why = match error {
        CborError::Semantic(_, why) => why,
        CborError::RecursionLimitExceeded => "it is nested too deeply",
        CborError::Io(_) | CborError::Syntax(_) => "it is not valid CBOR",
    };
    describe(path, why)
}

/// Omits the position, which is in a text that the user never sees.
fn describe_json(path: &Path, error: &serde_json::Error) -> String {
    let position = format!(" at line {} column {}", error.line(), error.column());
    describe(Some(path), error.to_string().trim_end_matches(&position))
}

fn describe(path: Option<&Path>, why: &str) -> String {
    match path.filter(|path| path.iter().next().is_some()) {
        Some(path) => format!("at {path}: {why}"),
        None => why.to_owned(),
    }
}

/// Formats a data item for an error message.
pub(crate) fn display(cbor: &[u8]) -> String {
    Json::of(cbor, 0).map_or_else(|_| Hex(cbor).to_string(), |json| json.text)
}

/// A data item as one line of JSON. Tags are skipped, bytes become arrays, and whole floats become integers.
struct Json {
    text: String,
    /// An offset in the CBOR.
    read: usize,
    /// The offset in `text` of the last item that starts before `read`.
    mark: usize,
}

impl Json {
    /// Fails if JSON cannot express the item.
    fn of(cbor: &[u8], read: usize) -> Result<Self, Malformed> {
        let mut json = Self { text: String::new(), read, mark: 0 };
        json.item(&mut Reader::new(cbor)).map(|()| json)
    }

    fn item(&mut self, r: &mut Reader<'_>) -> Result<(), Malformed> {
        if r.position() < self.read {
            self.mark = self.text.len();
        }
        let scalar = match r.head()? {
            Head::Array(len) => return self.members(r, len, ['[', ']'], Self::item),
            Head::Map(len) => return self.members(r, len, ['{', '}'], Self::pair),
            Head::Tag(2) => r.bignum()?.map(|n| n.to_string()),
            Head::Tag(3) => r.bignum()?.and_then(|n| Some(format!("-{}", n.checked_add(1)?))),
            Head::Tag(_) => return r.nested(|r| self.item(r)),
            Head::Positive(n) => Some(n.to_string()),
            Head::Negative(n) => Some((-1 - i128::from(n)).to_string()),
            Head::Float(x) if x.fract() == 0.0 => Some(format!("{x:.0}")),
            Head::Float(x) => x.is_finite().then(|| x.to_string()),
            Head::Bytes(len) => serde_json::to_string(&*r.bytes_of(len)?).ok(),
            Head::Text(len) => serde_json::to_string(&*r.text_of(len)?).ok(),
            head @ (Head::TRUE | Head::FALSE) => Some((head == Head::TRUE).to_string()),
            Head::NULL | Head::UNDEFINED => Some("null".into()),
            Head::Simple(_) | Head::Break => None,
        };
        self.text += &scalar.ok_or_else(|| r.malformed("a JSON value"))?;
        Ok(())
    }

    fn pair(&mut self, r: &mut Reader<'_>) -> Result<(), Malformed> {
        let quote = match r.peek()? {
            Head::Text(_) => "",
            Head::Positive(_) | Head::Negative(_) => "\"",
            _ => return Err(r.malformed("a JSON member name")),
        };
        self.text += quote;
        self.item(r)?;
        self.text.extend([quote, ":"]);
        self.item(r)
    }

    fn members(
        &mut self,
        r: &mut Reader<'_>,
        len: Option<usize>,
        [open, close]: [char; 2],
        member: fn(&mut Self, &mut Reader<'_>) -> Result<(), Malformed>,
    ) -> Result<(), Malformed> {
        self.text.push(open);
        let mut separator = "";
        r.members(len, |r| {
            self.text += std::mem::replace(&mut separator, ",");
            member(self, r)
        })?;
        self.text.push(close);
        Ok(())
    }
}
