//! The output of ciborium, which encodes callers' keys and values.

use std::io::{self, Write};

/// A buffer that only counts what exceeds its limit, so that refusing a huge item takes little memory.
pub(crate) struct Sink {
    bytes: Vec<u8>,
    limit: usize,
    /// The number of bytes that were not kept.
    dropped: usize,
}

impl Sink {
    pub(crate) fn new(capacity: usize, limit: usize) -> Self {
        Self { bytes: Vec::with_capacity(capacity), limit, dropped: 0 }
    }

    /// Returns the bytes, or their number if that exceeds the limit.
    pub(crate) fn finish(self) -> Result<Vec<u8>, usize> {
        let size = self.bytes.len().saturating_add(self.dropped);
        if size <= self.limit { Ok(self.bytes) } else { Err(size) }
    }

    fn extend(&mut self, bytes: &[u8]) {
        if self.bytes.len() + bytes.len() <= self.limit {
            self.bytes.extend_from_slice(bytes);
        } else {
            self.dropped = self.dropped.saturating_add(bytes.len());
        }
    }
}

impl Write for Sink {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.write_all(bytes).map(|()| bytes.len())
    }

    /// ciborium writes each head as one byte and an argument that is usually empty. Neither needs a general copy.
    #[inline]
    fn write_all(&mut self, bytes: &[u8]) -> io::Result<()> {
        match bytes {
            [] => {}
            [byte] if self.bytes.len() != self.bytes.capacity() => self.bytes.push(*byte),
            _ => self.extend(bytes),
        }
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
