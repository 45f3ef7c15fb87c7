//! A link's bounded, non-blocking send queue.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use paxoskv_core::transport::CloseReason;
use tokio::sync::{Notify, watch};

use crate::outstanding::{Outstanding, Unsent};
use crate::runtime::{Instant, sleep_until};
use crate::settings::{LinkSettings, PART};

/// Queue limits.
#[derive(Clone, Copy, Debug)]
struct Limits {
    /// Bytes on one link.
    bytes: usize,
    /// Frames on one link.
    frames: usize,
    /// Bytes across all links. A link may queue only as much as remains of this budget, so stalled peers cannot starve
    /// the others: `n` stalled links get `1 / (n + 1)` of it each.
    all_bytes: usize,
}

impl Limits {
    /// The configured limits, raised so that a link holds two messages of `longest` bytes, and seven links one each.
    fn new(settings: &LinkSettings, longest: usize) -> Self {
        let two = longest.saturating_mul(2);
        Self {
            bytes: settings.queue_bytes.max(two),
            frames: settings.queue_frames.max(two / PART),
            all_bytes: settings.total_queue_bytes.max(longest.saturating_mul(8)),
        }
    }
}

/// A link's send queue, with a single consumer.
///
/// Links share the total byte budget as described by Choudhury and Hahne in "Dynamic Queue Length Thresholds for
/// Shared-Memory Packet Switches" (1998), section II.
#[derive(Debug)]
pub struct Outbox {
    settings: LinkSettings,
    outstanding: Arc<Outstanding>,
    queue: Mutex<Queue>,
    filled: Notify,
    /// Why and when this side started closing the link.
    closing: watch::Sender<Option<(CloseReason, Instant)>>,
}

#[derive(Debug, Default)]
struct Queue {
    frames: VecDeque<(Vec<u8>, Unsent)>,
    /// The length of all `frames`. They also count as outstanding.
    bytes: usize,
    /// Held until the link is down.
    closing: Option<Unsent>,
}

impl Outbox {
    /// Creates an empty queue whose frames count towards `outstanding` until they are sent.
    #[must_use]
    pub fn new(settings: &LinkSettings, outstanding: &Arc<Outstanding>) -> Self {
        Self {
            settings: settings.clone(),
            outstanding: Arc::clone(outstanding),
            queue: Mutex::default(),
            filled: Notify::new(),
            closing: watch::Sender::new(None),
        }
    }

    fn queue(&self) -> MutexGuard<'_, Queue> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn limits(&self) -> Limits {
        Limits::new(&self.settings, self.outstanding.longest())
    }

    fn has_capacity(&self, queue: &Queue, length: usize) -> bool {
        let Limits { bytes, frames, all_bytes } = self.limits();
        let waiting = self.outstanding.bytes();
        let may_have = bytes.min(all_bytes.saturating_sub(waiting));
        let full = queue.frames.len() >= frames || queue.bytes + length > may_have;
        !full || (queue.frames.is_empty() && waiting < all_bytes.saturating_mul(2))
    }

    /// Queues a frame, or drops it and returns `false` if the queue is full.
    ///
    /// An empty queue accepts a frame of any size, unless all links together hold twice the total limit. A closed queue
    /// discards the frame and returns `true`. The limits grow if a message above `max_frame` does not fit.
    pub fn push(&self, frame: Vec<u8>) -> bool {
        let mut queue = self.queue();
        if queue.closing.is_some() {
            return true; // Dropping frames on a closed link is expected, and is not an overflow.
        }
        if !self.has_capacity(&queue, frame.len()) {
            let Some(length) = self.settings.oversized_message(&frame) else { return false };
            self.outstanding.grow_for(length);
            if !self.has_capacity(&queue, frame.len()) {
                return false;
            }
        }
        let Limits { bytes, frames, .. } = self.limits();
        let unsent = self.outstanding.add(frame.len());
        queue.bytes += frame.len();
        queue.frames.push_back((frame, unsent));
        let is_within_limits = queue.frames.len() <= frames && queue.bytes <= bytes;
        debug_assert!(is_within_limits || queue.frames.len() == 1, "only a first frame exceeds the limits");
        debug_assert!(queue.bytes <= self.outstanding.bytes(), "a flush would not wait for these frames");
        drop(queue);
        self.filled.notify_one();
        true
    }

    /// Waits for the next frame. Returns `None` once the queue is closed and empty.
    pub async fn next(&self) -> Option<(Vec<u8>, Unsent)> {
        loop {
            {
                let mut queue = self.queue();
                if let Some((frame, unsent)) = queue.frames.pop_front() {
                    queue.bytes -= frame.len();
                    debug_assert!(queue.bytes == 0 || !queue.frames.is_empty(), "bytes without a frame");
                    return Some((frame, unsent));
                }
                if queue.closing.is_some() {
                    return None;
                }
            }
            self.filled.notified().await;
        }
    }

    /// Returns `true` if no frames are queued.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.queue().frames.is_empty()
    }

    /// Closes the queue to new frames. Queued frames are still sent, and later calls have no effect.
    pub fn close(&self, closing: CloseReason) {
        let mut queue = self.queue();
        if queue.closing.is_some() {
            return;
        }
        queue.closing = Some(self.outstanding.add(0));
        drop(queue);
        self.closing.send_replace(Some((closing, Instant::now())));
        self.filled.notify_one();
    }

    /// Returns the reason passed to [`close`](Self::close), if it has been called.
    #[must_use]
    pub fn closing(&self) -> Option<CloseReason> {
        self.closing.borrow().as_ref().map(|(closing, _)| closing.clone())
    }

    /// Waits until the queue is closed, and returns the time of closing.
    pub async fn closed(&self) -> Instant {
        let mut closing = self.closing.subscribe();
        loop {
            if let Some((_, since)) = &*closing.borrow_and_update() {
                return *since;
            }
            if closing.changed().await.is_err() {
                std::future::pending::<()>().await; // Unreachable: `self` owns the sender.
            }
        }
    }

    /// Waits until `allowed` has elapsed since the queue was closed.
    pub async fn overdue(&self, allowed: Duration) {
        let since = self.closed().await;
        sleep_until(since + allowed).await;
    }

    /// Discards all queued frames. Call this when the link is down.
    pub fn clear(&self) {
        let mut queue = self.queue();
        let all = std::mem::take(&mut *queue);
        drop(queue);
        drop(all);
    }
}

#[cfg(test)]
mod tests {
    use paxoskv_core::wire::{Message, write_frame};

    use super::*;

    const ALL_BYTES: usize = 200;

    fn filled(outstanding: &Arc<Outstanding>, frame: usize) -> (Outbox, usize) {
        let settings = LinkSettings {
            queue_bytes: 100,
            queue_frames: 10,
            total_queue_bytes: ALL_BYTES,
            ..LinkSettings::default()
        };
        let outbox = Outbox::new(&settings, outstanding);
        let taken = (0..100).take_while(|_| outbox.push(vec![0; frame])).count();
        (outbox, taken)
    }

    #[test]
    fn a_link_has_its_own_limits() {
        assert_eq!(filled(&Arc::default(), 25).1, 4);
        assert_eq!(filled(&Arc::default(), 5).1, 10);
        assert_eq!(filled(&Arc::default(), 1000).1, 1);
    }

    #[test]
    fn the_longest_message_fits_on_the_links_to_a_quorum() {
        let settings = LinkSettings::default().with_max_frame(20 << 20);
        let outstanding = Arc::default();
        let links: Vec<_> = (0..7).map(|_| Outbox::new(&settings, &outstanding)).collect();
        for link in &links {
            assert!((0..(20 << 20) / 4096).all(|_| link.push(vec![0; 4096])));
        }
    }

    /// How many messages of `length` bytes fit whole in the queues of two links, with settings for 4 KB.
    fn whole_messages(length: u64) -> [usize; 2] {
        let settings = LinkSettings {
            max_frame: 4_000,
            queue_bytes: 9_000,
            queue_frames: 2,
            total_queue_bytes: 36_000,
            ..LinkSettings::default()
        };
        let outstanding = Arc::default();
        let links = [(); 2].map(|()| Outbox::new(&settings, &outstanding));
        let part = |at| write_frame(&[Message::Part { of: 1, length, at, bytes: vec![0; 4_000].into() }]);
        let push_message = |link: &Outbox| (0..length).step_by(4_000).all(|at| link.push(part(at)));
        links.each_ref().map(|link| (0..100).take_while(|_| push_message(link)).count())
    }

    #[test]
    fn queues_grow_only_for_a_message_above_the_frame_limit_and_stay_bounded() {
        assert_eq!(whole_messages(4_000), [2, 2]);
        assert_eq!(whole_messages(100_000), [1, 1]);
    }

    #[test]
    fn a_small_frame_limit_admits_the_filled_frames_of_peers() {
        assert_eq!(LinkSettings::default().with_max_frame(8 << 10).max_frame, 16 << 10);
    }

    #[test]
    fn however_many_do_not_read_there_is_room_for_others_and_all_is_bounded() {
        let outstanding = Arc::default();
        let links: Vec<_> = (0..1000).map(|_| filled(&outstanding, 10).0).collect();
        assert!(outstanding.bytes() <= 2 * ALL_BYTES, "{}", outstanding.bytes());
        links[2..].iter().for_each(Outbox::clear);
        assert!(outstanding.bytes() < ALL_BYTES, "{}", outstanding.bytes());
        assert!(filled(&outstanding, 1).1 > 1);
        drop(links);
        assert_eq!(outstanding.bytes(), 0);
    }
}
