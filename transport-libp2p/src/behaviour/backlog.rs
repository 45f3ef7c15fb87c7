//! The chunks that a spliced link may have to send again.

use std::collections::VecDeque;

/// The most bytes that are kept after sending. A link ends if a circuit loses more.
const CAPACITY: usize = 1 << 20;

#[derive(Default)]
pub(super) struct Backlog {
    /// The chunks that were sent on the current circuit, oldest first, and their total length.
    sent: VecDeque<Vec<u8>>,
    bytes: usize,
    /// The number of the link's chunks before those.
    earlier: u64,
    /// The chunks that a lost circuit did not deliver.
    unsent: VecDeque<Vec<u8>>,
}

impl Backlog {
    pub(super) fn take_unsent(&mut self) -> Option<Vec<u8>> {
        self.unsent.pop_front()
    }

    pub(super) fn record_sent(&mut self, chunk: Vec<u8>) {
        self.bytes += chunk.len();
        self.sent.push_back(chunk);
        while self.bytes > CAPACITY {
            self.bytes -= self.sent.pop_front().map_or(0, |oldest| oldest.len());
            self.earlier += 1;
        }
    }

    /// Continues after the chunks that the peer has `received`. Returns `false` if that is impossible.
    pub(super) fn rewind(&mut self, received: u64) -> bool {
        let arrived = received.checked_sub(self.earlier).and_then(|count| usize::try_from(count).ok());
        let Some(arrived) = arrived.filter(|arrived| *arrived <= self.sent.len()) else { return false };
        self.sent.drain(..).skip(arrived).rev().for_each(|chunk| self.unsent.push_front(chunk));
        (self.earlier, self.bytes) = (received, 0);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resends_lost_chunks_in_order() {
        let mut backlog = Backlog::default();
        (0..4).for_each(|n| backlog.record_sent(vec![n]));
        assert!(backlog.rewind(1));
        let again = backlog.take_unsent().unwrap();
        backlog.record_sent(again);
        assert!(backlog.rewind(1));
        assert_eq!(std::iter::from_fn(|| backlog.take_unsent()).collect::<Vec<_>>(), [[1], [2], [3]]);
    }

    #[test]
    fn refuses_a_count_outside_its_chunks() {
        let mut backlog = Backlog::default();
        (0..3).for_each(|_| backlog.record_sent(vec![0; CAPACITY / 2]));
        assert_eq!([0, 4, u64::MAX, 1].map(|received| backlog.rewind(received)), [false, false, false, true]);
    }
}
