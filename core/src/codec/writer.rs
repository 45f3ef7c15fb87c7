//! Writing CBOR.

use super::Head;
use super::head::write_number;

/// Writes CBOR to a growable buffer. The caller is responsible for writing complete items.
#[derive(Clone, Debug, Default)]
pub struct Writer(Vec<u8>);

impl Writer {
    /// Creates an empty writer.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates an empty writer with capacity for at least `bytes` bytes.
    #[must_use]
    pub fn with_room(bytes: usize) -> Self {
        Self(Vec::with_capacity(bytes))
    }

    /// Writes a head with this major type and argument (RFC 8949 §3.1), with a fast path for small arguments.
    #[inline]
    fn number(&mut self, major: u8, number: u64) {
        if number < 24 {
            self.0.push(major << 5 | number as u8);
        } else {
            write_number(&mut self.0, major, number);
        }
    }

    /// Writes a head in its shortest form.
    pub fn head(&mut self, head: Head) {
        head.write(&mut self.0);
    }

    /// Writes the head of an array of `len` elements.
    #[inline]
    pub fn array(&mut self, len: usize) {
        self.number(4, len as u64);
    }

    /// Writes the head of a map of `len` pairs.
    pub fn map(&mut self, len: usize) {
        self.number(5, len as u64);
    }

    /// Writes an unsigned integer.
    #[inline]
    pub fn uint(&mut self, n: u64) {
        self.number(0, n);
    }

    /// Writes a byte string.
    #[inline]
    pub fn bytes(&mut self, bytes: &[u8]) {
        self.number(2, bytes.len() as u64);
        self.raw(bytes);
    }

    /// Writes a text string.
    pub fn text(&mut self, text: &str) {
        self.utf8(text.as_bytes());
    }

    /// Writes a text string from bytes that must be valid UTF-8.
    #[inline]
    pub(crate) fn utf8(&mut self, text: &[u8]) {
        self.number(3, text.len() as u64);
        self.raw(text);
    }

    /// Appends bytes that are already encoded.
    #[inline]
    pub fn raw(&mut self, cbor: &[u8]) {
        self.0.extend_from_slice(cbor);
    }

    /// Returns the bytes written so far.
    #[must_use]
    pub fn written(&self) -> &[u8] {
        &self.0
    }

    /// Clears the buffer, keeping its capacity.
    pub fn clear(&mut self) {
        self.0.clear();
    }

    /// Consumes the writer and returns its buffer.
    #[must_use]
    pub fn finish(self) -> Vec<u8> {
        self.0
    }
}
