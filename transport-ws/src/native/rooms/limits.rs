//! The relay's limits, and how it reports that one was reached.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Mutex;
use std::time::Duration;

use paxoskv_links::room::Refusal;

use crate::native::capacity::{ThrottledLog, lock};

/// The limits of a room relay. All are positive.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Rooms with at least one peer.
    pub rooms: usize,
    /// Peers in one room, besides the reserve for seats.
    pub peers: usize,
    /// WebSockets, including those that have yet to join or are closing.
    pub connections: usize,
    /// WebSockets from one client address.
    pub connections_per_address: usize,
    /// New WebSockets per second from one client address.
    pub join_rate: usize,
    /// Bytes in one payload.
    pub message: usize,
    /// Messages per second from one peer.
    pub message_rate: usize,
    /// Bytes per second from one peer.
    pub byte_rate: usize,
    /// Bytes queued for one peer.
    pub queue: usize,
    /// Bytes queued for all peers.
    pub total_queue: usize,
    /// How long a peer may be silent.
    pub idle_timeout: Duration,
}

/// The content of a close frame.
#[derive(Clone, Debug)]
pub(super) struct Refused {
    pub(super) refusal: Refusal,
    pub(super) reason: String,
    /// The option whose limit was reached. Several share one close code.
    option: Option<&'static str>,
}

impl Refused {
    pub(super) fn new(refusal: Refusal, reason: impl Into<String>) -> Self {
        let mut reason = reason.into();
        reason.truncate(reason.floor_char_boundary(paxoskv_links::goodbye::MAX_REASON));
        Self { refusal, reason, option: None }
    }

    /// Names the option for the operator, who may only see a user's screenshot.
    pub(super) fn limit(refusal: Refusal, problem: &str, option: &'static str, limit: usize) -> Self {
        Self { option: Some(option), ..Self::new(refusal, format!("{problem} ({option} is {limit})")) }
    }
}

/// Throttles each kind of refusal separately, so that a frequent one cannot hide the others.
#[derive(Default)]
pub(super) struct RefusalLog {
    by_kind: Mutex<HashMap<(u16, Option<&'static str>), ThrottledLog>>,
    slowed: ThrottledLog,
}

impl RefusalLog {
    pub(super) fn record(&self, client: IpAddr, Refused { refusal, reason, option }: &Refused) {
        // Phones go to sleep all the time.
        if matches!(refusal, Refusal::Silent | Refusal::Stopping) {
            tracing::debug!("disconnected {client}: {reason}");
        } else {
            let mut logs = lock(&self.by_kind);
            logs.entry((refusal.code(), *option))
                .or_default()
                .warn(format_args!("refused {client}: {reason}"));
        }
    }

    pub(super) fn record_slowed(&self, client: IpAddr, limit: usize) {
        self.slowed.warn(format_args!("slowed {client} down to {limit} bytes per second (--max-byte-rate)"));
    }
}
