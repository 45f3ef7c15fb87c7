//! The head of a data item.

use ciborium_ll::{Decoder, Encoder, Header};

/// The head of a CBOR data item (RFC 8949 §3): its type, and its value or length.
///
/// Lengths count bytes for strings, elements for arrays and pairs for maps. A length of `None` is indefinite, and a
/// [`Head::Break`] ends the item.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Head {
    /// The integer n.
    Positive(u64),
    /// The integer -1 - n.
    Negative(u64),
    /// A byte string.
    Bytes(Option<usize>),
    /// A text string.
    Text(Option<usize>),
    /// An array.
    Array(Option<usize>),
    /// A map.
    Map(Option<usize>),
    /// A tag, which applies to the item that follows.
    Tag(u64),
    /// A simple value, such as `false`, `true`, `null` or `undefined`.
    Simple(u8),
    /// A floating-point number, written in the shortest form that is exact.
    Float(f64),
    /// The end of an indefinite-length item.
    Break,
}

impl Head {
    /// `false`
    pub const FALSE: Self = Self::Simple(20);
    /// `true`
    pub const TRUE: Self = Self::Simple(21);
    /// `null`
    pub const NULL: Self = Self::Simple(22);
    /// `undefined`
    pub const UNDEFINED: Self = Self::Simple(23);

    /// Returns [`Head::TRUE`] or [`Head::FALSE`].
    #[must_use]
    pub fn boolean(yes: bool) -> Self {
        if yes { Self::TRUE } else { Self::FALSE }
    }
}

impl Head {
    /// Parses the head at the start of `input`, and returns it with its length in bytes. `None` if it is invalid.
    pub(super) fn read(input: &[u8]) -> Option<(Self, usize)> {
        let first = *input.first()?;
        let (number, len) = match (first >> 5, first & 0x1f) {
            (7, 25..) => return Self::read_rare(input),
            (major @ 2..=5, 31) => return Some((Self::container(major, None)?, 1)),
            _ => Self::read_number(input)?,
        };
        let major = first >> 5;
        let head = match major {
            0 => Self::Positive(number),
            1 => Self::Negative(number),
            6 => Self::Tag(number),
            // In two bytes these would be a second form of `false` and the like (RFC 8949 §3.3).
            7 if len == 2 && number < 32 => return None,
            7 => Self::Simple(number as u8),
            _ => Self::container(major, Some(usize::try_from(number).ok()?))?,
        };
        Some((head, len))
    }

    /// Parses the argument of the head at the start of `input`, and returns it with the head's length in bytes.
    #[inline]
    pub(super) fn read_number(input: &[u8]) -> Option<(u64, usize)> {
        Some(match *input.first()? & 0x1f {
            short @ ..24 => (u64::from(short), 1),
            24 => (u64::from(*input.get(1)?), 2),
            25 => (u64::from(u16::from_be_bytes(bytes(input)?)), 3),
            26 => (u64::from(u32::from_be_bytes(bytes(input)?)), 5),
            27 => (u64::from_be_bytes(bytes(input)?), 9),
            _ => return None,
        })
    }

    fn container(major: u8, len: Option<usize>) -> Option<Self> {
        match major {
            2 => Some(Self::Bytes(len)),
            3 => Some(Self::Text(len)),
            4 => Some(Self::Array(len)),
            5 => Some(Self::Map(len)),
            _ => None,
        }
    }

    /// Parses a float or a break.
    #[cold]
    fn read_rare(input: &[u8]) -> Option<(Self, usize)> {
        let mut decoder = Decoder::from(input);
        let head = match decoder.pull().ok()? {
            Header::Float(x) => Self::Float(x),
            Header::Break => Self::Break,
            _ => return None,
        };
        Some((head, decoder.offset()))
    }

    /// Appends the head in its shortest form.
    pub(super) fn write(self, output: &mut Vec<u8>) {
        let (major, number) = match self {
            Self::Positive(n) => (0, n),
            Self::Negative(n) => (1, n),
            Self::Bytes(Some(len)) => (2, len as u64),
            Self::Text(Some(len)) => (3, len as u64),
            Self::Array(Some(len)) => (4, len as u64),
            Self::Map(Some(len)) => (5, len as u64),
            Self::Tag(tag) => (6, tag),
            Self::Simple(n) => (7, u64::from(n)),
            Self::Float(x) => {
                // Writing to a `Vec` cannot fail.
                Encoder::from(output).push(Header::Float(x)).ok();
                return;
            }
            Self::Bytes(None) => return output.push(0x5f),
            Self::Text(None) => return output.push(0x7f),
            Self::Array(None) => return output.push(0x9f),
            Self::Map(None) => return output.push(0xbf),
            Self::Break => return output.push(0xff),
        };
        write_number(output, major, number);
    }
}

/// Appends the shortest head with this major type and argument.
pub(super) fn write_number(output: &mut Vec<u8>, major: u8, number: u64) {
    let major = major << 5;
    if number < 24 {
        return output.push(major | number as u8);
    }
    let [.., a, b, c, d] = number.to_be_bytes();
    // Copies of a fixed length need no call.
    match number {
        ..0x100 => output.extend_from_slice(&[major | 24, d]),
        0x100..0x1_0000 => output.extend_from_slice(&[major | 25, c, d]),
        0x1_0000..0x1_0000_0000 => output.extend_from_slice(&[major | 26, a, b, c, d]),
        _ => {
            output.push(major | 27);
            output.extend_from_slice(&number.to_be_bytes());
        }
    }
}

/// The length in bytes of the shortest head with this argument.
pub(super) fn shortest(number: u64) -> usize {
    match number {
        ..24 => 1,
        24..0x100 => 2,
        0x100..0x1_0000 => 3,
        0x1_0000..0x1_0000_0000 => 5,
        _ => 9,
    }
}

/// The `N` bytes after the initial byte.
fn bytes<const N: usize>(input: &[u8]) -> Option<[u8; N]> {
    input.get(1..=N)?.try_into().ok()
}

#[cfg(test)]
#[cfg(not(target_family = "wasm"))]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Parses the head with ciborium-ll, which encodes callers' keys and values.
    fn reference(input: &[u8]) -> Option<(Head, usize)> {
        let mut decoder = Decoder::from(input);
        let head = match decoder.pull().ok()? {
            Header::Positive(n) => Head::Positive(n),
            Header::Negative(n) => Head::Negative(n),
            Header::Bytes(len) => Head::Bytes(len),
            Header::Text(len) => Head::Text(len),
            Header::Array(len) => Head::Array(len),
            Header::Map(len) => Head::Map(len),
            Header::Tag(tag) => Head::Tag(tag),
            Header::Simple(..32) if input[0] == 0xf8 => return None,
            Header::Simple(n) => Head::Simple(n),
            Header::Float(x) => Head::Float(x),
            Header::Break => Head::Break,
        };
        Some((head, decoder.offset()))
    }

    fn encoded(header: Header) -> Vec<u8> {
        let mut bytes = Vec::new();
        Encoder::from(&mut bytes).push(header).unwrap();
        bytes
    }

    proptest! {
        #[test]
        fn heads_are_read_as_another_reader_does(input in prop::collection::vec(any::<u8>(), 0..12)) {
            // Compare the debug output, in which all NaNs are equal.
            prop_assert_eq!(format!("{:?}", Head::read(&input)), format!("{:?}", reference(&input)));
        }

        #[test]
        fn heads_are_written_as_another_writer_does(number: u64, shift in 0u32..64, float: f64) {
            let number = number >> shift;
            let (len, short) = (number as usize, number as u8);
            for (ours, theirs) in [
                (Head::Positive(number), Header::Positive(number)),
                (Head::Negative(number), Header::Negative(number)),
                (Head::Bytes(Some(len)), Header::Bytes(Some(len))),
                (Head::Text(Some(len)), Header::Text(Some(len))),
                (Head::Array(Some(len)), Header::Array(Some(len))),
                (Head::Map(Some(len)), Header::Map(Some(len))),
                (Head::Tag(number), Header::Tag(number)),
                (Head::Simple(short), Header::Simple(short)),
                (Head::Float(float), Header::Float(float)),
                (Head::Bytes(None), Header::Bytes(None)),
                (Head::Text(None), Header::Text(None)),
                (Head::Array(None), Header::Array(None)),
                (Head::Map(None), Header::Map(None)),
                (Head::Break, Header::Break),
            ] {
                let mut bytes = Vec::new();
                ours.write(&mut bytes);
                prop_assert_eq!(bytes, encoded(theirs));
            }
        }
    }
}
