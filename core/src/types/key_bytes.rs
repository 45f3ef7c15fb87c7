//! The bytes of a key. Most keys are short, and every message names one, so short keys are stored inline.

use std::cmp::Ordering;
use std::hash::{Hash, Hasher};
use std::num::NonZeroU8;
use std::ops::Deref;
use std::sync::Arc;

/// The most bytes that fit in three words beside their length.
const INLINE: usize = 23;

/// Behaves like `Arc<[u8]>`. The length determines the variant, so equal bytes have equal representations.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum KeyBytes {
    Inline(Inline),
    Shared(Arc<[u8]>),
}

#[derive(Clone, Copy, PartialEq, Eq)]
#[repr(C, align(8))]
pub(super) struct Inline {
    /// Padded with zeros.
    bytes: [u8; INLINE],
    len: NonZeroU8,
}

impl Inline {
    /// The first 8 bytes as an integer, which compares faster. Most keys differ there.
    #[inline]
    fn prefix(&self) -> u64 {
        self.bytes.first_chunk().copied().map_or(0, u64::from_be_bytes)
    }
}

impl KeyBytes {
    /// The concatenation of `parts`, if it fits inline.
    #[inline(always)] // The loops vanish, and parts of a fixed length need no call.
    pub(super) fn inline<const N: usize>(parts: [&[u8]; N]) -> Option<Self> {
        let total: usize = parts.iter().map(|part| part.len()).sum();
        let len = NonZeroU8::new(total as u8).filter(|_| total <= INLINE)?;
        let (mut inline, mut at) = (Inline { bytes: [0; INLINE], len }, 0);
        for part in parts {
            // Saves a call for the name of the default bucket.
            if !part.is_empty() {
                inline.bytes[at..at + part.len()].copy_from_slice(part);
                at += part.len();
            }
        }
        Some(Self::Inline(inline))
    }
}

impl From<&[u8]> for KeyBytes {
    #[inline]
    fn from(bytes: &[u8]) -> Self {
        Self::inline([bytes]).unwrap_or_else(|| Self::Shared(bytes.into()))
    }
}

impl From<Vec<u8>> for KeyBytes {
    fn from(bytes: Vec<u8>) -> Self {
        bytes.as_slice().into()
    }
}

impl Deref for KeyBytes {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        match self {
            Self::Inline(Inline { bytes, len }) => &bytes[..usize::from(len.get())],
            Self::Shared(bytes) => bytes,
        }
    }
}

impl Ord for KeyBytes {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        match (self, other) {
            (Self::Inline(one), Self::Inline(other)) if one.prefix() != other.prefix() => {
                one.prefix().cmp(&other.prefix())
            }
            _ => (**self).cmp(other),
        }
    }
}

impl PartialOrd for KeyBytes {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Hash for KeyBytes {
    #[inline]
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (**self).hash(hasher);
    }
}

#[cfg(all(test, not(target_family = "wasm")))]
mod tests {
    use std::hash::{BuildHasher, RandomState};

    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn compares_and_hashes_like_a_slice(
            common in vec(0..2_u8, 0..26),
            ends in [vec(0..2_u8, 0..4), vec(0..2_u8, 0..4)],
        ) {
            let [one, other] = ends.map(|end| [common.clone(), end].concat());
            let (first, second) = (KeyBytes::from(one.clone()), KeyBytes::from(other.clone()));
            prop_assert_eq!(&*first, &one);
            prop_assert_eq!(first.cmp(&second), one.cmp(&other));
            prop_assert_eq!(first == second, one == other);
            let hasher = RandomState::new();
            prop_assert_eq!(hasher.hash_one(&first), hasher.hash_one(&one));
        }
    }
}
