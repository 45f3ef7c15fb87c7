//! A seeded random number generator: ChaCha12, in half the code size of the rand_chacha crate.

use std::fmt;

use chacha20::ChaCha12Rng;
use chacha20::rand_core::{Rng, SeedableRng};

/// A deterministic generator. A clone produces the same sequence.
pub(crate) struct Random(ChaCha12Rng);

impl Random {
    /// Different values of `source` give independent streams from the same seed.
    pub(crate) fn new(seed: [u8; 32], source: u64) -> Self {
        let mut random = ChaCha12Rng::from_seed(seed);
        random.set_stream(source);
        Self(random)
    }

    /// The start of another stream of the same seed. This generator does not advance.
    pub(crate) fn stream(&self, source: u64) -> Self {
        Self::new(self.0.get_seed(), source)
    }

    /// 16 random bytes, for use as a unique ID.
    pub(crate) fn name(&mut self) -> [u8; 16] {
        let mut name = [0; 16];
        self.0.fill_bytes(&mut name);
        name
    }

    pub(crate) fn number(&mut self) -> u64 {
        self.0.next_u64()
    }
}

impl Clone for Random {
    fn clone(&self) -> Self {
        Self(ChaCha12Rng::deserialize_state(&self.0.serialize_state()))
    }
}

impl fmt::Debug for Random {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Random")
    }
}
