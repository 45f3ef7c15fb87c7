//! A reader for untrusted CBOR.

use std::borrow::Cow;

use super::Head;

/// The maximum nesting depth, counting the outermost item.
pub const MAX_DEPTH: usize = 64;

/// The error for input that is not valid CBOR or does not have the expected structure.
///
/// The details are boxed, so that the error is one word in size and cheap to propagate.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("malformed CBOR at byte {}: expected {}", .0.at, .0.what)]
pub struct Malformed(Box<Fault>);

#[derive(Clone, Debug, PartialEq, Eq)]
struct Fault {
    /// Offset from the start of the input, in bytes.
    at: usize,
    /// What was expected there.
    what: &'static str,
}

/// Reads CBOR from a slice, checking lengths and nesting depth.
///
/// After an error the position is unspecified, and the reader should be discarded.
#[derive(Clone, Debug)]
pub struct Reader<'a> {
    rest: &'a [u8],
    /// The length of the whole input, in bytes.
    len: usize,
    /// The number of items that enclose the next one.
    depth: usize,
}

impl<'a> Reader<'a> {
    /// Creates a reader at the start of `input`.
    #[must_use]
    pub fn new(input: &'a [u8]) -> Self {
        Self { rest: input, len: input.len(), depth: 0 }
    }

    /// Creates an error at the current position. `what` describes what was expected, such as `"an array"`.
    #[must_use]
    #[cold]
    pub fn malformed(&self, what: &'static str) -> Malformed {
        Malformed(Box::new(Fault { at: self.position(), what }))
    }

    /// Returns the number of bytes read so far.
    #[must_use]
    pub fn position(&self) -> usize {
        self.len - self.rest.len()
    }

    #[inline]
    fn advance(&mut self, len: usize) {
        self.rest = self.rest.get(len..).unwrap_or_default();
    }

    /// Reads the next head.
    ///
    /// # Errors
    /// Returns [`Malformed`] if the input has ended or the head is invalid.
    pub fn head(&mut self) -> Result<Head, Malformed> {
        let (head, len) = Head::read(self.rest).ok_or_else(|| self.malformed("a data item"))?;
        self.advance(len);
        Ok(head)
    }

    /// Returns the next head without consuming it.
    ///
    /// # Errors
    /// Returns [`Malformed`] if the input has ended or the head is invalid.
    pub fn peek(&self) -> Result<Head, Malformed> {
        self.clone().head()
    }

    /// Consumes the next item if it is this single byte, and returns whether it was.
    #[inline]
    pub(crate) fn eat(&mut self, item: u8) -> bool {
        let next = self.rest.split_first().filter(|(first, _)| **first == item);
        next.map(|(_, rest)| self.rest = rest).is_some()
    }

    /// Reads the next head's argument if the head has this major type (RFC 8949 §3.1) and an argument. This is the fast
    /// path: callers usually know the type, and most heads are one byte long.
    #[inline]
    fn number(&mut self, major: u8) -> Option<u64> {
        let (first, rest) = self.rest.split_first()?;
        let number = first.wrapping_sub(major << 5);
        if number < 24 {
            self.rest = rest;
            return Some(u64::from(number));
        }
        self.long_number(major)
    }

    #[inline(never)] // Keeps the callers small enough to be inlined.
    fn long_number(&mut self, major: u8) -> Option<u64> {
        let is_it = self.rest.first().is_some_and(|first| first >> 5 == major);
        let (number, len) = Head::read_number(self.rest).filter(|_| is_it)?;
        self.advance(len);
        Some(number)
    }

    /// Like `number`, for a length.
    #[inline]
    fn length(&mut self, major: u8) -> Option<usize> {
        self.number(major).and_then(|len| usize::try_from(len).ok())
    }

    /// Reads the head of a definite-length array and returns its length.
    ///
    /// # Errors
    /// Returns [`Malformed`] if the next item is anything else, or declares more elements than there are bytes left.
    #[inline]
    pub fn array(&mut self) -> Result<usize, Malformed> {
        match self.length(4) {
            Some(len) if len <= self.rest.len() => Ok(len),
            _ => Err(self.malformed("an array of definite length")),
        }
    }

    /// Reads the head of an array of exactly `len` elements.
    ///
    /// # Errors
    /// Returns [`Malformed`] if the next item is anything else.
    #[inline]
    pub fn array_of(&mut self, len: usize) -> Result<(), Malformed> {
        // Callers pass a constant, so the usual head is a single comparison.
        if len < 24 && len < self.rest.len() && self.eat(0x80 | len as u8) {
            return Ok(());
        }
        self.unusual_array_of(len)
    }

    #[cold]
    fn unusual_array_of(&mut self, len: usize) -> Result<(), Malformed> {
        if self.array()? == len { Ok(()) } else { Err(self.malformed("an array of a different length")) }
    }

    /// Reads an unsigned integer.
    ///
    /// # Errors
    /// Returns [`Malformed`] if the next item is anything else.
    #[inline]
    pub fn uint(&mut self) -> Result<u64, Malformed> {
        self.number(0).ok_or_else(|| self.malformed("an unsigned integer"))
    }

    /// Reads a definite-length byte string.
    ///
    /// # Errors
    /// Returns [`Malformed`] if the next item is anything else or is truncated.
    #[inline]
    pub fn bytes(&mut self) -> Result<&'a [u8], Malformed> {
        match self.length(2) {
            Some(len) => self.take(len),
            None => Err(self.malformed("a byte string of definite length")),
        }
    }

    /// Reads the content of tag 2 or 3. Returns `None` if it has more than 128 bits.
    pub(crate) fn bignum(&mut self) -> Result<Option<u128>, Malformed> {
        Ok(self.bytes()?.iter().try_fold(0_u128, |n, byte| Some(n.checked_mul(256)? | u128::from(*byte))))
    }

    /// Reads a definite-length text string.
    ///
    /// # Errors
    /// Returns [`Malformed`] if the next item is anything else, is truncated or is not UTF-8.
    #[inline]
    pub fn text(&mut self) -> Result<&'a str, Malformed> {
        match self.length(3) {
            Some(len) => self.utf8(len),
            None => Err(self.malformed("a text string of definite length")),
        }
    }

    /// Like [`text`](Self::text), for input that is known to be UTF-8.
    #[inline]
    pub(crate) fn text_bytes(&mut self) -> Option<&'a [u8]> {
        let len = self.length(3)?;
        self.take(len).ok()
    }

    /// Reads the contents of a byte string whose head has been read. If `len` is `None`, its chunks are concatenated.
    ///
    /// # Errors
    /// Returns [`Malformed`] if the string is truncated, or a chunk is not a definite-length byte string.
    pub fn bytes_of(&mut self, len: Option<usize>) -> Result<Cow<'a, [u8]>, Malformed> {
        if let Some(len) = len {
            return self.take(len).map(Cow::Borrowed);
        }
        let mut whole = Vec::new();
        loop {
            match self.head()? {
                Head::Break => return Ok(Cow::Owned(whole)),
                Head::Bytes(Some(len)) => whole.extend_from_slice(self.take(len)?),
                _ => return Err(self.malformed("a chunk of the byte string")),
            }
        }
    }

    /// Reads the contents of a text string whose head has been read. If `len` is `None`, its chunks are concatenated.
    ///
    /// # Errors
    /// Returns [`Malformed`] if the string is truncated or not UTF-8, or a chunk is not a definite-length text string.
    pub fn text_of(&mut self, len: Option<usize>) -> Result<Cow<'a, str>, Malformed> {
        if let Some(len) = len {
            return self.utf8(len).map(Cow::Borrowed);
        }
        let mut whole = String::new();
        loop {
            match self.head()? {
                Head::Break => return Ok(Cow::Owned(whole)),
                Head::Text(Some(len)) => whole.push_str(self.utf8(len)?),
                _ => return Err(self.malformed("a chunk of the text string")),
            }
        }
    }

    /// Consumes `len` raw bytes.
    #[inline]
    fn take(&mut self, len: usize) -> Result<&'a [u8], Malformed> {
        let Some((bytes, rest)) = self.rest.split_at_checked(len) else {
            return Err(self.malformed("as many bytes as the length declares"));
        };
        self.rest = rest;
        Ok(bytes)
    }

    fn utf8(&mut self, len: usize) -> Result<&'a str, Malformed> {
        std::str::from_utf8(self.take(len)?).map_err(|_| self.malformed("UTF-8 text"))
    }

    /// Reads the contents of an array or map whose head has been read, calling `one` for each element or pair.
    ///
    /// Nothing is allocated for the declared length. If it is too large, reading fails at the end of the input.
    ///
    /// # Errors
    /// Returns the first error from `one`, or [`Malformed`] if the nesting exceeds [`MAX_DEPTH`] or an
    /// indefinite-length item is not terminated.
    pub fn members(
        &mut self,
        len: Option<usize>,
        mut one: impl FnMut(&mut Self) -> Result<(), Malformed>,
    ) -> Result<(), Malformed> {
        self.each_member(len, &mut one)
    }

    fn each_member(
        &mut self,
        len: Option<usize>,
        one: &mut dyn FnMut(&mut Self) -> Result<(), Malformed>,
    ) -> Result<(), Malformed> {
        let mut seen = 0;
        loop {
            match len {
                Some(len) if seen == len => return Ok(()),
                None if self.peek()? == Head::Break => {
                    self.head()?;
                    return Ok(());
                }
                _ => self.nested(&mut *one)?,
            }
            seen += 1;
        }
    }

    /// Runs `inner` one nesting level deeper, for example to read the item that follows a tag.
    ///
    /// # Errors
    /// Returns the error from `inner`, or [`Malformed`] if the nesting exceeds [`MAX_DEPTH`].
    pub fn nested<T>(
        &mut self,
        inner: impl FnOnce(&mut Self) -> Result<T, Malformed>,
    ) -> Result<T, Malformed> {
        if self.depth + 1 >= MAX_DEPTH {
            return Err(self.malformed("shallower nesting"));
        }
        self.depth += 1;
        let read = inner(self)?;
        self.depth -= 1;
        Ok(read)
    }

    /// Checks that all input has been consumed.
    ///
    /// # Errors
    /// Returns [`Malformed`] if bytes remain.
    pub fn end(&self) -> Result<(), Malformed> {
        if self.rest.is_empty() { Ok(()) } else { Err(self.malformed("the end of the input")) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The nesting depth of single-element arrays.
    fn depth(bytes: &[u8]) -> Result<usize, Malformed> {
        fn item(r: &mut Reader<'_>) -> Result<usize, Malformed> {
            let Head::Array(len) = r.head()? else { return Ok(1) };
            let mut inner = 0;
            r.members(len, |r| item(r).map(|depth| inner = depth))?;
            Ok(1 + inner)
        }
        item(&mut Reader::new(bytes))
    }

    #[test]
    fn nesting_is_bounded() {
        let nested = |levels: usize| [vec![0x81; levels - 1], vec![0]].concat();
        assert_eq!(depth(&nested(MAX_DEPTH)), Ok(MAX_DEPTH));
        assert!(depth(&nested(MAX_DEPTH + 1)).is_err() && depth(&nested(100_000)).is_err());
        assert!(depth(&vec![0x9f; 100_000]).is_err());
    }

    #[test]
    fn containers_end_where_they_say() {
        let count = |input: &[u8]| {
            let (mut r, mut seen) = (Reader::new(input), 0);
            let (Head::Array(len) | Head::Map(len)) = r.head()? else { panic!("a container") };
            r.members(len, |r| {
                seen += 1;
                r.uint().map(drop)
            })?;
            Ok::<_, Malformed>((seen, r.position()))
        };
        assert_eq!(count(b"\x82\x01\x02\x03"), Ok((2, 3)));
        assert_eq!(count(b"\x9f\x01\x02\xff\x03"), Ok((2, 4)));
        assert_eq!(count(b"\x80\x01"), Ok((0, 1)));
        for cut in [b"\x82\x01".as_slice(), b"\x9f\x01", b"\x9b\x7f\xff\xff\xff\xff\xff\xff\xff\x01"] {
            assert!(count(cut).is_err(), "{cut:?}");
        }
    }

    #[test]
    fn strings_in_pieces_are_put_together_and_no_announced_length_allocates() {
        let bytes = |input: &'static [u8]| {
            let mut r = Reader::new(input);
            let Head::Bytes(len) = r.head()? else { panic!("a byte string") };
            let bytes = r.bytes_of(len)?;
            r.end().map(|()| bytes)
        };
        assert_eq!(bytes(b"\x5f\x41\x01\x42\x02\x03\xff").as_deref(), Ok([1, 2, 3].as_slice()));
        assert_eq!(bytes(b"\x42\x02\x03").as_deref(), Ok([2, 3].as_slice()));
        for wrong in
            [b"\x5a\xff\xff\xff\xff\x00".as_slice(), b"\x5f\x41", b"\x5f\x61a\xff", b"\x5f\x5f\xff\xff"]
        {
            assert!(bytes(wrong).is_err(), "{wrong:?}");
        }
        let text = |input: &'static [u8]| {
            let mut r = Reader::new(input);
            let Head::Text(len) = r.head()? else { panic!("a text string") };
            r.text_of(len)
        };
        assert_eq!(text(b"\x7f\x61a\x62bc\xff").as_deref(), Ok("abc"));
        assert!(text(b"\x61\xff").is_err() && text(b"\x7f\x61\xc3\x61\xa4\xff").is_err());
    }
}
