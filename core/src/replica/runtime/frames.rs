//! Packing encoded messages into frames, within a memory limit.

use std::collections::VecDeque;

use super::io::Output;
use crate::transport::LinkId;

/// A frame starts with the head of a CBOR array. Its length is filled in when the frame is complete.
pub(super) const HEAD: [u8; 5] = [0x9a, 0, 0, 0, 0];

/// The frames that are being filled, for each link.
#[derive(Clone, Default, Hash)]
pub(super) struct Frames {
    /// Sorted by link. It is emptied in nearly every cycle, and a vector keeps its memory then.
    links: Vec<Queue>,
    /// The length of all messages, in bytes.
    bytes: usize,
}

#[derive(Clone, Hash)]
struct Queue {
    link: LinkId,
    full: Vec<Frame>,
    /// The frame that the next message joins if it fits. It has no bytes before the first message.
    last: Frame,
    /// The length of this link's messages, in bytes.
    bytes: usize,
}

#[derive(Clone, Default, Hash)]
struct Frame {
    messages: u32,
    bytes: Vec<u8>,
}

impl Queue {
    #[inline]
    fn push(&mut self, message: &[u8], max_frame: usize) {
        if self.last.messages < 2 || self.last.bytes.len() + message.len() > max_frame {
            self.reserve(message.len(), max_frame);
        }
        self.last.messages += 1;
        self.last.bytes.extend_from_slice(message);
    }

    #[cold]
    fn reserve(&mut self, length: usize, max_frame: usize) {
        if self.last.messages > 0 && self.last.bytes.len() + length > max_frame {
            self.full.push(std::mem::take(&mut self.last));
        }
        if self.last.messages == 0 {
            self.last.bytes = Vec::with_capacity(HEAD.len() + length);
            self.last.bytes.extend_from_slice(&HEAD);
        } else {
            // The link is busy, so skip the next few reallocations.
            self.last.bytes.reserve(16 * length.min(256));
        }
    }

    fn finish(self, send: &mut dyn FnMut(Vec<u8>)) {
        let mut finish = |Frame { messages, mut bytes }| {
            if let Some(count) = bytes.get_mut(1..HEAD.len()) {
                count.copy_from_slice(&messages.to_be_bytes());
                send(bytes);
            }
        };
        self.full.into_iter().for_each(&mut finish);
        finish(self.last);
    }
}

impl Frames {
    pub(super) fn is_empty(&self) -> bool {
        self.links.is_empty()
    }

    /// Adds all of these messages or none. A link may queue as many bytes as are left of `limit`, so that it always
    /// leaves capacity for others. Its first messages are accepted until all links together hold twice the limit.
    #[inline(always)] // The loops vanish for a single message.
    pub(super) fn add(&mut self, link: LinkId, messages: &[&[u8]], max_frame: usize, limit: usize) {
        let at = self.links.partition_point(|queue| queue.link < link);
        if self.links.get(at).is_none_or(|queue| queue.link != link) {
            self.links.insert(at, Queue { link, full: Vec::new(), last: Frame::default(), bytes: 0 });
        }
        let queue = &mut self.links[at];
        let length: usize = messages.iter().map(|message| message.len()).sum();
        let fits = queue.bytes + length <= limit.saturating_sub(self.bytes);
        let is_first = queue.last.messages == 0 && self.bytes < 2 * limit;
        if !fits && !is_first {
            return;
        }
        queue.bytes += length;
        self.bytes += length;
        for message in messages {
            queue.push(message, max_frame);
        }
    }

    /// Removes and returns the frames of one link.
    pub(super) fn take(&mut self, link: LinkId) -> Vec<Vec<u8>> {
        let Some(at) = self.links.iter().position(|queue| queue.link == link) else { return Vec::new() };
        let queue = self.links.remove(at);
        self.bytes -= queue.bytes;
        debug_assert_eq!(self.bytes, self.links.iter().map(|queue| queue.bytes).sum::<usize>());
        debug_assert!(self.links.is_sorted_by_key(|queue| queue.link));
        let mut frames = Vec::new();
        queue.finish(&mut |frame| frames.push(frame));
        frames
    }

    /// Moves all frames to `outputs`, in the order of their links.
    #[inline]
    pub(super) fn drain_into(&mut self, outputs: &mut VecDeque<Output>) {
        if self.is_empty() {
            return;
        }
        self.bytes = 0;
        for queue in self.links.drain(..) {
            let link = queue.link;
            queue.finish(&mut |frame| outputs.push_back(Output::Send { link, frame }));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replica::runtime::{MAX_WAITING, Outbox};
    use crate::rules::Rules;

    /// Queues `messages` messages on a link, and returns how many were not dropped.
    fn kept(frames: &mut Frames, link: u64, messages: usize, length: usize) -> usize {
        let before = frames.bytes;
        (0..messages).for_each(|_| frames.add(LinkId(link), &[&vec![0; length]], 4 << 20, MAX_WAITING));
        (frames.bytes - before) / length
    }

    #[test]
    fn queued_bytes_are_limited_and_busy_links_leave_capacity_for_others() {
        let mut frames = Frames::default();
        assert!((1..MAX_WAITING >> 20).contains(&kept(&mut frames, 0, 1000, 1 << 20)));
        for link in 1..1000 {
            kept(&mut frames, link, 3, 1 << 20);
        }
        assert!(frames.bytes <= 2 * MAX_WAITING);
        let mut frames = Frames::default();
        for link in 0..4 {
            kept(&mut frames, link, 100, 100 << 10);
        }
        assert_eq!(kept(&mut frames, 10, 900, 1000), 900);
        let bytes: usize = frames.take(LinkId(10)).iter().map(Vec::len).sum();
        assert!(bytes >= 900_000);
        frames.drain_into(&mut VecDeque::new());
        assert_eq!((frames.bytes, frames.links.len()), (0, 0));
    }

    #[test]
    fn the_limit_grows_for_a_stored_value_above_the_frame_limit() {
        let mut outbox = Outbox::new(4 << 20, Rules::default(), None);
        let refusal = |length| crate::wire::Message::Refuse { reason: "x".repeat(length) };
        outbox.send(&[LinkId(1)], &refusal(1 << 20));
        assert_eq!(outbox.max_waiting, MAX_WAITING);
        outbox.send(&[LinkId(1)], &refusal(5 << 20));
        assert!(outbox.max_waiting >= 40 << 20);
    }

    #[test]
    fn the_longest_message_fits_on_the_links_to_four_seats() {
        let longest = 32 << 20;
        let (outbox, message) = (Outbox::new(longest, Rules::default(), None), vec![0; longest]);
        let mut frames = Frames::default();
        (0..4).for_each(|link| frames.add(LinkId(link), &[&message], longest, outbox.max_waiting));
        assert_eq!(frames.bytes, 4 * longest);
    }
}
