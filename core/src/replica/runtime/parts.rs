//! Splitting and reassembly of messages that are too long for one frame.
//!
//! Each part shows the receiver that the peer is alive, and other messages can go between two long ones instead of
//! waiting for a megabyte.
//!
//! A link may drop frames, so each part carries its message's number and its offset. If a part is missing, the message
//! is lost and the query is sent again.
//!
//! A long message is resent only after a later ping was answered.

use std::time::Duration;

use crate::wire::Message;

/// Upper bound, in bytes, of what the encoding adds to a part's payload.
const PART_OVERHEAD: usize = 64;

/// Splits a message into parts that each fit in a frame of `frame` bytes.
pub(crate) fn split(number: u64, message: &[u8], frame: usize) -> impl Iterator<Item = Message> {
    let payload = frame.saturating_sub(PART_OVERHEAD).max(1);
    message.chunks(payload).enumerate().map(move |(n, bytes)| Message::Part {
        of: number,
        length: message.len() as u64,
        at: (n * payload) as u64,
        bytes: bytes.into(),
    })
}

/// The fields of a [`Message::Part`] that say where its bytes belong.
#[derive(Clone, Copy)]
pub(crate) struct PartHeader {
    /// The number of the long message.
    pub(crate) of: u64,
    /// Its length in bytes.
    pub(crate) length: u64,
    /// The offset of this part in bytes.
    pub(crate) at: u64,
}

/// The reassembly buffer of one link. It holds one message at a time.
#[derive(Clone, Default)]
pub(crate) struct Parts {
    of: u64,
    bytes: Vec<u8>,
    /// When the latest part arrived.
    pub(crate) since: Duration,
}

impl Parts {
    /// The number of bytes buffered.
    pub(crate) fn len(&self) -> usize {
        self.bytes.len()
    }

    /// Adds a part, and returns the message's bytes once they are complete.
    ///
    /// # Errors
    /// Fails if the announced length exceeds `limit`, or the part is longer than the announced length.
    pub(crate) fn add(
        &mut self,
        PartHeader { of, length, at }: PartHeader,
        bytes: &[u8],
        limit: usize,
    ) -> Result<Option<Vec<u8>>, String> {
        if length > limit as u64 || bytes.len() as u64 > length {
            return Err(format!("sent a message of {length} bytes, over the limit of {limit}"));
        }
        if at == 0 {
            (self.of, self.bytes) = (of, Vec::new());
        }
        if of != self.of || at != self.bytes.len() as u64 {
            return Ok(None); // A duplicate, or an earlier part is missing.
        }
        self.bytes.extend_from_slice(bytes);
        let is_complete = self.bytes.len() as u64 >= length;
        Ok(is_complete.then(|| std::mem::take(&mut self.bytes)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    type Part = (PartHeader, Box<[u8]>);

    fn parts(number: u64, message: &[u8]) -> Vec<Part> {
        let part = |part| match part {
            Message::Part { of, length, at, bytes } => (PartHeader { of, length, at }, bytes),
            other => panic!("{other:?} is not a part"),
        };
        split(number, message, 100).map(part).collect()
    }

    fn add_all(parts: &mut Parts, all: &[Part]) -> Vec<Vec<u8>> {
        all.iter().filter_map(|(header, bytes)| parts.add(*header, bytes, 1_000).unwrap()).collect()
    }

    #[test]
    fn reassembles_a_message_only_from_all_its_parts_in_order() {
        let message: Vec<u8> = (0..200).collect();
        let (one, other) = (parts(1, &message), parts(2, &[7; 200]));
        assert!(one.len() > 2 && one.iter().all(|(_, bytes)| bytes.len() < 100));
        let mut buffer = Parts::default();
        assert_eq!(add_all(&mut buffer, &one), [message]);
        let missing = one.iter().enumerate().filter(|(n, _)| *n != 1).map(|(_, part)| part.clone());
        assert!(add_all(&mut buffer, &missing.collect::<Vec<_>>()).is_empty());
        // Parts of two different messages are not combined.
        assert!(add_all(&mut buffer, &[&one[..2], &other[2..]].concat()).is_empty());
        assert_eq!(add_all(&mut buffer, &other), [[7; 200]]);
    }

    #[test]
    fn rejects_an_oversized_message_at_its_first_part() {
        let mut buffer = Parts::default();
        assert!(buffer.add(PartHeader { of: 1, length: 1_001, at: 0 }, &[0], 1_000).is_err());
        assert!(buffer.add(PartHeader { of: 1, length: 1, at: 0 }, &[0, 0], 1_000).is_err());
        // A correct peer never sends more than it announced. The buffer still holds at most the limit plus one frame.
        assert_eq!(buffer.add(PartHeader { of: 1, length: 4, at: 0 }, &[0; 3], 1_000), Ok(None));
        assert_eq!(buffer.add(PartHeader { of: 1, length: 4, at: 3 }, &[0; 3], 1_000), Ok(Some(vec![0; 6])));
    }
}
