//! The typed arrays of RFC 8746, such as JavaScript's `Float32Array`: numbers that are packed into a byte string.

use super::{Head, Writer};

/// Whether the tag is that of a typed array whose elements are not simply its bytes.
pub(super) fn is_tag(tag: u64) -> bool {
    matches!(tag, 65..=67 | 69..=87)
}

/// Converts a typed array to an ordinary one. `None` unless it is of a kind that JavaScript writes, and complete.
pub(super) fn unpack(tag: u64, bytes: &[u8]) -> Option<Vec<u8>> {
    let size = match tag {
        72 => 1,
        69 | 77 => 2,
        70 | 78 | 85 => 4,
        71 | 79 | 86 => 8,
        _ => return None,
    };
    let mut w = Writer::new();
    w.array(bytes.len() / size);
    for element in bytes.chunks_exact(size) {
        let bits = element.iter().rev().fold(0, |bits, byte| bits << 8 | u64::from(*byte));
        let mask = u64::MAX >> (64 - 8 * size);
        w.head(match tag {
            85 => Head::Float(f32::from_bits(bits as u32).into()),
            86 => Head::Float(f64::from_bits(bits)),
            72.. if bits > mask / 2 => Head::Negative(!bits & mask),
            _ => Head::Positive(bits),
        });
    }
    bytes.len().is_multiple_of(size).then(|| w.finish())
}
