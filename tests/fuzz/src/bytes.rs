//! Decodes the fuzzer's input into choices.
//!
//! Each choice consumes its own bytes, and an exhausted input yields zeros. So a mutation can change one choice without
//! changing the meaning of later ones.

/// The first byte of inputs that include swaps. Others decode without them, so regressions keep their meaning.
const WITH_SWAPS: &[u8] = b"S";

/// A cursor over the fuzzer's input.
#[derive(Clone, Copy, Debug)]
pub struct Bytes<'a> {
    rest: &'a [u8],
    has_swaps: bool,
}

impl<'a> Bytes<'a> {
    /// Starts at the first byte, with swaps off.
    #[must_use]
    pub fn new(bytes: &'a [u8]) -> Self {
        Self { rest: bytes, has_swaps: false }
    }

    /// Like [`new`](Self::new), for targets whose first byte can turn swaps on.
    #[must_use]
    pub fn with_mode(bytes: &'a [u8]) -> Self {
        bytes.strip_prefix(WITH_SWAPS).map_or(Self::new(bytes), |rest| Self { rest, has_swaps: true })
    }

    /// Whether the next item is about swaps: usually, if they are on. Otherwise no byte is consumed.
    pub fn picks_swaps(&mut self) -> bool {
        self.has_swaps && self.below(4) < 3
    }

    /// Whether the input is exhausted.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.rest.is_empty()
    }

    /// Consumes the rest of the input.
    #[must_use]
    pub fn rest(&mut self) -> &'a [u8] {
        std::mem::take(&mut self.rest)
    }

    /// The next byte, or 0 if the input is exhausted.
    pub fn byte(&mut self) -> u8 {
        let Some((first, rest)) = self.rest.split_first() else { return 0 };
        self.rest = rest;
        *first
    }

    /// A number below `n`, which must be at most 256.
    pub fn below(&mut self, n: usize) -> usize {
        usize::from(self.byte()) % n.max(1)
    }

    /// A boolean, from one byte.
    pub fn flag(&mut self) -> bool {
        self.byte() & 1 == 1
    }

    /// An element of `all`, which must not be empty.
    pub fn one_of<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.below(all.len())]
    }

    /// A length-prefixed byte string.
    pub fn string(&mut self) -> &'a [u8] {
        let len = usize::from(self.byte()).min(self.rest.len());
        let (string, rest) = self.rest.split_at(len);
        self.rest = rest;
        string
    }

    /// A number that is biased towards small values, `u64::MAX`, and one less than a power of two.
    pub fn number(&mut self) -> u64 {
        match self.byte() {
            // A swap gets nowhere unless both its generation and its revision match.
            n @ 0..=179 if self.has_swaps => [0, 0, 0, 1, 1, 2][usize::from(n % 6)],
            n @ 0..=199 => n.into(),
            200..=219 => u64::MAX - u64::from(self.byte()),
            220..=239 => (1 << (self.byte() % 64)) - 1,
            _ => {
                let mut bytes = [0; 8];
                bytes.iter_mut().for_each(|byte| *byte = self.byte());
                u64::from_be_bytes(bytes)
            }
        }
    }

    /// One of eight 16-byte IDs, so that collisions are likely.
    pub fn name(&mut self) -> [u8; 16] {
        [self.byte() % 8; 16]
    }
}
