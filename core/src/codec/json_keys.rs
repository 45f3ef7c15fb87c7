//! Maps with integer keys, which JSON stores with strings as keys.
//!
//! An update must not turn those into integers, because other languages would no longer read the map as an object.

use serde::de::DeserializeOwned;

use super::typed::{deserialize, deserialize_directly};
use super::{Form, Head, Malformed, Reader, Writer};

/// Returns `new` with strings for its integer keys, if that is how `stored` has them. Both must be a `T`.
pub(crate) fn with_keys_as_in<T: DeserializeOwned>(stored: &[u8], new: &[u8]) -> Option<Vec<u8>> {
    let keys = integer_keys(new);
    if keys.is_empty()
        || !integer_keys(stored).is_empty()
        || deserialize_directly::<T>(stored, Form::Readable).is_some()
    {
        return None;
    }
    let (mut w, mut copied) = (Writer::new(), 0);
    for key in keys {
        w.raw(&new[copied..key.start]);
        w.text(&key.number.to_string());
        copied = key.end;
    }
    w.raw(&new[copied..]);
    // Only serde_json reads such keys, and it cannot read a NaN beside them.
    deserialize::<T>(w.written(), Form::Readable).is_ok().then(|| w.finish())
}

/// A map's key, and its offsets in the CBOR.
struct IntegerKey {
    number: i128,
    start: usize,
    end: usize,
}

/// Covers only the well-formed start of a malformed item.
fn integer_keys(cbor: &[u8]) -> Vec<IntegerKey> {
    let mut keys = Vec::new();
    collect(&mut Reader::new(cbor), false, &mut keys).ok();
    keys
}

fn collect(r: &mut Reader<'_>, is_key: bool, keys: &mut Vec<IntegerKey>) -> Result<(), Malformed> {
    let start = r.position();
    match r.head()? {
        Head::Positive(n) if is_key => keys.push(IntegerKey { number: n.into(), start, end: r.position() }),
        Head::Negative(n) if is_key => {
            keys.push(IntegerKey { number: !i128::from(n), start, end: r.position() })
        }
        Head::Text(len) => drop(r.text_of(len)?),
        Head::Bytes(len) => drop(r.bytes_of(len)?),
        Head::Tag(_) => r.nested(|r| collect(r, false, keys))?,
        Head::Array(len) => r.members(len, |r| collect(r, false, keys))?,
        Head::Map(len) => {
            r.members(len, |r| collect(r, true, keys).and_then(|()| collect(r, false, keys)))?
        }
        _ => {}
    }
    Ok(())
}
