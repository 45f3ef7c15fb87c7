//! Link limits and timeouts, common to all transports.

use std::time::Duration;

use paxoskv_core::wire::{Message, read_frame};

use crate::dialing::backoff;

/// Limits and timeouts for a transport's links. The defaults suit most deployments.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct LinkSettings {
    /// The maximum frame size, in bytes. A peer that exceeds it is disconnected. Default: 4 MiB.
    pub max_frame: usize,
    /// The capacity of a link's send queue, in bytes. Further frames are dropped. Default: 16 MiB.
    pub queue_bytes: usize,
    /// The capacity of a link's send queue, in frames. Default: 4096.
    pub queue_frames: usize,
    /// The capacity of all send queues together, in bytes. A link may queue only as much as remains of it. Default: 128
    /// MiB.
    pub total_queue_bytes: usize,
    /// The number of received bytes, across all links, that may wait for the core before reading pauses. Default: 32
    /// MiB.
    pub inbound_bytes: usize,
    /// The maximum number of links. Default: 1088.
    ///
    /// The core enforces its own `max_links` to reserve links for seats, and needs a link to send its refusal. The
    /// default is therefore 64 above the core's.
    pub max_links: usize,
    /// The maximum number of concurrent incoming connections that have not yet authenticated. Default: 64.
    pub max_handshakes: usize,
    /// The maximum number of addresses to dial. Default: 256.
    pub max_addresses: usize,
    /// The time allowed for the first reply on a new connection. Later steps of the handshake get more if the earlier
    /// ones were slow, and later attempts get up to four times as much. Default: 5 s.
    pub handshake_timeout: Duration,
    /// The time allowed for a closing link to send its queued frames. Default: 1 s.
    pub flush_timeout: Duration,
    /// The initial redial delay. It doubles with each failure, and jitter shortens it by up to half. Default: 100 ms.
    pub backoff_start: Duration,
    /// The maximum redial delay after failures. Default: 3 s.
    pub backoff_cap: Duration,
    /// The redial delay after a refusal by either side. Default: 5 s.
    pub refused_pause: Duration,
}

impl Default for LinkSettings {
    fn default() -> Self {
        Self {
            max_frame: 4 << 20,
            queue_bytes: 16 << 20,
            queue_frames: 4096,
            total_queue_bytes: 128 << 20,
            inbound_bytes: 32 << 20,
            max_links: 1024 + 64,
            max_handshakes: 64,
            max_addresses: 256,
            handshake_timeout: Duration::from_secs(5),
            flush_timeout: Duration::from_secs(1),
            backoff_start: Duration::from_millis(100),
            backoff_cap: Duration::from_secs(3),
            refused_pause: Duration::from_secs(5),
        }
    }
}

/// A lower bound on the size, in bytes, of the frames that a large message is split into.
pub(crate) const PART: usize = 4_000;

/// The size, in bytes, up to which a peer fills its frames, whatever the receiver's limit is.
const FILLED_FRAME: usize = 16 << 10;

impl LinkSettings {
    /// Returns these settings adjusted for messages of up to `max_frame` bytes.
    ///
    /// The queues grow to hold two such messages, because all parts of a message are queued at once and losing one part
    /// loses the whole message. The frame limit is at least 16 KiB, because peers fill their frames up to that size.
    #[must_use]
    pub fn with_max_frame(self, max_frame: usize) -> Self {
        let two = max_frame.saturating_mul(2);
        let scale = max_frame.div_ceil(Self::default().max_frame).max(1);
        Self {
            max_frame: max_frame.max(FILLED_FRAME),
            queue_bytes: self.queue_bytes.max(two),
            queue_frames: self.queue_frames.max(two / PART),
            total_queue_bytes: self.total_queue_bytes.saturating_mul(scale),
            ..self
        }
    }

    /// Not part of the API: the length of the message that an outgoing `frame` is a part of, if that is above
    /// `max_frame`. It carries a value that was stored under higher limits, and a full queue has to grow for it.
    #[doc(hidden)]
    #[must_use]
    pub fn oversized_message(&self, frame: &[u8]) -> Option<usize> {
        let messages = read_frame(frame).ok()?;
        messages.iter().find_map(|message| match message {
            Message::Part { length, .. } => {
                usize::try_from(*length).ok().filter(|length| *length > self.max_frame)
            }
            _ => None,
        })
    }

    /// Returns the redial delay after `failures` earlier consecutive failures, with jitter.
    #[must_use]
    pub fn backoff(&self, failures: u32) -> Duration {
        backoff(self.backoff_start, self.backoff_cap, failures)
    }
}
