//! Decoding into serde types, whichever language or release wrote the data.
//!
//! Types such as `SocketAddr` and `Uuid` have a readable and a binary form. JSON also has only strings as the keys of a
//! map, so what does not decode as CBOR is converted to JSON, and decoded by serde_json.

use serde::de::DeserializeOwned;
use serde_path_to_error::Path;

use super::decoder::{Decoder, Form};
use super::{Head, Malformed, Reader, typed_array};

/// Decodes one data item, which Rust would write in the `usual` form. The error names the type, field and problem.
pub(crate) fn deserialize<T: DeserializeOwned>(cbor: &[u8], usual: Form) -> Result<T, String> {
    deserialize_directly(cbor, usual)
        .map_or_else(|| convert(cbor), Ok)
        .map_err(|why| format!("{}: {why}", std::any::type_name::<T>()))
}

/// Decodes an item that has only one form, and needs no conversion to JSON.
///
/// Numbers are converted last, because that changes the result for a type that accepts both kinds.
pub(super) fn deserialize_directly<T: DeserializeOwned>(cbor: &[u8], usual: Form) -> Option<T> {
    let other = if usual == Form::Binary { Form::Readable } else { Form::Binary };
    for converts in [false, true] {
        for form in [usual, other] {
            let mut decoder = Decoder::new(cbor, form, converts);
            match T::deserialize(&mut decoder) {
                Ok(item) => return Some(item),
                Err(_) if decoder.form_has_mattered.get() => {}
                Err(_) => break,
            }
        }
    }
    None
}

fn convert<T: DeserializeOwned>(cbor: &[u8]) -> Result<T, String> {
    let mut decoder = Decoder::new(cbor, Form::Mixed, true);
    let error = match serde_path_to_error::deserialize(&mut decoder) {
        Ok(item) => return Ok(item),
        Err(error) => error,
    };
    if let Ok(json) = Json::of(cbor, decoder.reader.position()) {
        match serde_path_to_error::deserialize(&mut serde_json::Deserializer::from_str(&json.text)) {
            Ok(item) => return Ok(item),
            // The decoder that got further has met the real problem.
            Err(error) if error.inner().line() == 0 || error.inner().column() > json.mark => {
                return Err(describe_json(error.path(), error.inner()));
            }
            Err(_) => {}
        }
    }
    Err(describe(error.path(), &error.inner().to_string()))
}

/// Omits the position, which is in a text that the user never sees.
fn describe_json(path: &Path, error: &serde_json::Error) -> String {
    let position = format!(" at line {} column {}", error.line(), error.column());
    describe(path, error.to_string().trim_end_matches(&position))
}

fn describe(path: &Path, why: &str) -> String {
    if path.iter().next().is_some() { format!("at {path}: {why}") } else { why.to_owned() }
}

/// A data item as one line of JSON. Tags are skipped, bytes and typed arrays become arrays, whole floats integers.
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
            Head::Tag(tag) if typed_array::is_tag(tag) => {
                let elements =
                    typed_array::unpack(tag, r.bytes()?).ok_or_else(|| r.malformed("a typed array"))?;
                Some(Self::of(&elements, 0)?.text)
            }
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
