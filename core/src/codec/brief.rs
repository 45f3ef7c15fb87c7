//! Keys and short values in error messages.

use std::fmt::Write as _;

use super::{Head, Hex, Malformed, Quoted, Reader, skip};

/// The most bytes of text that are shown.
const MAX_LENGTH: usize = 200;

/// Formats a data item as one line that resembles JSON.
///
/// Floats, bytes and tagged items are shown as hexadecimal CBOR. Formatting them would add to the browser package.
pub(crate) fn display(cbor: &[u8]) -> String {
    let mut text = String::new();
    if item(&mut text, cbor, &mut Reader::new(cbor)).is_err() || text.len() > MAX_LENGTH {
        text.truncate(text.floor_char_boundary(MAX_LENGTH));
        text.push('…');
    }
    text
}

fn item(text: &mut String, cbor: &[u8], r: &mut Reader<'_>) -> Result<(), Malformed> {
    if text.len() > MAX_LENGTH {
        return Err(r.malformed("a short item"));
    }
    let start = r.position();
    let written = match r.peek()? {
        Head::Positive(n) => r.head().map(|_| write!(text, "{n}"))?,
        Head::Text(_) => write!(text, "{}", Quoted(r.text()?)),
        head @ (Head::TRUE | Head::FALSE) => r.head().map(|_| write!(text, "{}", head == Head::TRUE))?,
        Head::NULL => r.head().map(|_| write!(text, "null"))?,
        head @ (Head::Array(len) | Head::Map(len)) => {
            let (is_map, mut separator) = (matches!(head, Head::Map(_)), "");
            r.head()?;
            text.push(if is_map { '{' } else { '[' });
            r.members(len, |r| {
                *text += std::mem::replace(&mut separator, ",");
                if is_map {
                    item(text, cbor, r)?;
                    text.push(':');
                }
                item(text, cbor, r)
            })?;
            text.write_char(if is_map { '}' } else { ']' })
        }
        Head::Negative(n) if n < u64::MAX => r.head().map(|_| write!(text, "-{}", n + 1))?,
        _ => {
            skip(r)?;
            write!(text, "0x{}", Hex(&cbor[start..r.position().min(start + MAX_LENGTH)]))
        }
    };
    written.map_err(|_| r.malformed("text"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::Value;

    #[test]
    fn shows_one_short_line() {
        let shown = |value: Result<Value, _>| display(value.unwrap().cbor());
        let pair = std::collections::BTreeMap::from([("a\n", (1, -2, true, (), 1.5))]);
        assert_eq!(shown(Value::new(&pair)), r#"{"a\n":[1,-2,true,null,0xf93e00]}"#);
        assert_eq!(shown(Value::new(&"é".repeat(500))), format!("\"{}…", "é".repeat(99)));
    }
}
