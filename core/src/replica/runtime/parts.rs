//! Messages that are too long for one frame, in parts: a peer is heard with each of them, and what else is to be said goes
//! between two long messages, and need not wait for a megabyte.
//!
//! A link may drop frames. So each part says which message it is of, and where it belongs: where one is missing, nothing
//! comes of the message, and whoever sent the query sends it again.

use std::time::Duration;

use crate::wire::Message;

/// How much longer a part is than its bytes, at most.
const MORE_THAN_BYTES: usize = 64;

/// The parts of a message, each for a frame of so many bytes.
pub(crate) fn split(number: u64, message: &[u8], frame: usize) -> impl Iterator<Item = Message> {
    let most = frame.saturating_sub(MORE_THAN_BYTES).max(1);
    message.chunks(most).enumerate().map(move |(n, bytes)| Message::Part {
        of: number,
        length: message.len() as u64,
        at: (n * most) as u64,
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

/// The parts of the message that is coming on a link.
#[derive(Clone, Default)]
pub(crate) struct Parts {
    of: u64,
    bytes: Vec<u8>,
    /// When the last one came.
    pub(crate) since: Duration,
}

impl Parts {
    /// How many bytes wait for the rest.
    pub(crate) fn len(&self) -> usize {
        self.bytes.len()
    }

    /// Takes in a part. Returns the message's bytes if they are whole.
    ///
    /// # Errors
    /// Where the message is longer than the limit.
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
            return Ok(None); // It came twice, or one is missing.
        }
        self.bytes.extend_from_slice(bytes);
        let is_whole = self.bytes.len() as u64 >= length;
        Ok(is_whole.then(|| std::mem::take(&mut self.bytes)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    type Part = (PartHeader, Box<[u8]>);

    fn parts(number: u64, message: &[u8]) -> Vec<Part> {
        let part = |part| match part {
            Message::Part { of, length, at, bytes } => (PartHeader { of, length, at }, bytes),
            other => panic!("{other:?} is no part"),
        };
        split(number, message, 100).map(part).collect()
    }

    fn add_all(parts: &mut Parts, all: &[Part]) -> Vec<Vec<u8>> {
        all.iter().filter_map(|(place, bytes)| parts.add(*place, bytes, 1_000).unwrap()).collect()
    }

    #[test]
    fn a_message_is_whole_once_all_its_parts_have_come_in_order() {
        let message: Vec<u8> = (0..200).collect();
        let (one, other) = (parts(1, &message), parts(2, &[7; 200]));
        assert!(one.len() > 2 && one.iter().all(|(_, bytes)| bytes.len() < 100));
        let mut there = Parts::default();
        assert_eq!(add_all(&mut there, &one), [message]);
        let missing = one.iter().enumerate().filter(|(n, _)| *n != 1).map(|(_, part)| part.clone());
        assert!(add_all(&mut there, &missing.collect::<Vec<_>>()).is_empty());
        // The end of one message and the beginning of another are no message.
        assert!(add_all(&mut there, &[&one[..2], &other[2..]].concat()).is_empty());
        assert_eq!(add_all(&mut there, &other), [[7; 200]]);
    }

    #[test]
    fn what_is_too_long_is_refused_at_its_first_part() {
        let mut there = Parts::default();
        assert!(there.add(PartHeader { of: 1, length: 1_001, at: 0 }, &[0], 1_000).is_err());
        assert!(there.add(PartHeader { of: 1, length: 1, at: 0 }, &[0, 0], 1_000).is_err());
        // More than was announced is no message that anybody sent, but it takes no more room than the limit and a frame.
        assert_eq!(there.add(PartHeader { of: 1, length: 4, at: 0 }, &[0; 3], 1_000), Ok(None));
        assert_eq!(there.add(PartHeader { of: 1, length: 4, at: 3 }, &[0; 3], 1_000), Ok(Some(vec![0; 6])));
    }
}
