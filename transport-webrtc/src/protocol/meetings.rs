//! A node's handshakes with all its peers: their time limits, and which failures to believe.
//!
//! A listener that starts an attempt for the second time has a new nonce. The dialler's reply to the first nonce then
//! fails exactly as a wrong secret does. So a listener remembers each peer's last attempt, and does not report a
//! wrong secret for an attempt that it may have restarted.

use std::time::Duration;

use paxoskv_links::CloseCode;
use paxoskv_links::noise::{Opener, Sealer};
use paxoskv_sorted::Map;

use super::meeting::Meeting;
use super::wire::Body;
use crate::config::WebRtcConfig;
use crate::signalling::PeerId;

/// The longest wait for a handshake message, as a multiple of the handshake timeout.
const MAX_TIMEOUT_FACTOR: u64 = 4;
/// The most handshakes that are remembered beyond `max_handshakes`.
pub(super) const REMEMBERED: usize = 256;

struct Entry {
    meeting: Meeting,
    /// The time allowed for one round trip. It grows with the dialler's attempts, on both sides.
    timeout: Duration,
    /// From this time on it repeats nothing, and counts towards no limit.
    deadline: Duration,
    /// The highest attempt with this peer.
    highest: u64,
    /// Whether this side may have started the attempt before. A dialler never has.
    may_be_restarted: bool,
}

#[derive(Default)]
pub(crate) struct Meetings {
    entries: Map<PeerId, Entry>,
    last_attempt: u64,
}

impl Meetings {
    #[cfg(test)]
    pub(super) fn remembered(&self) -> usize {
        self.entries.len()
    }

    pub(crate) fn pending(&self, now: Duration) -> usize {
        self.entries.values().filter(|entry| now < entry.deadline).count()
    }

    pub(crate) fn is_pending(&self, peer: PeerId, now: Duration) -> bool {
        self.entries.get(&peer).is_some_and(|entry| now < entry.deadline)
    }

    /// Starts a handshake as its dialler, unless one is pending.
    pub(crate) fn dial(&mut self, config: &WebRtcConfig, me: PeerId, peer: PeerId, now: Duration) {
        if !self.is_pending(peer, now) {
            self.last_attempt += 1;
            self.start(config, (me, peer), self.last_attempt, now);
        }
    }

    /// Starts this attempt, unless it is known or a later one is pending. Attempts are not authenticated, so a high one
    /// must not keep lower ones out for ever.
    pub(crate) fn start(
        &mut self,
        config: &WebRtcConfig,
        (me, peer): (PeerId, PeerId),
        attempt: u64,
        now: Duration,
    ) {
        let highest = match self.entries.get(&peer) {
            Some(known) if attempt == known.meeting.attempt => return,
            Some(known) if attempt < known.meeting.attempt && now < known.deadline => return,
            known => known.map_or(0, |known| known.highest),
        };
        let Some(meeting) = Meeting::new(&config.secret, me, peer, attempt) else { return };
        let timeout = config.link.handshake_timeout * attempt.clamp(1, MAX_TIMEOUT_FACTOR) as u32;
        let deadline = now + timeout;
        let (highest, may_be_restarted) = (highest.max(attempt), attempt <= highest);
        self.entries.insert(peer, Entry { meeting, timeout, deadline, highest, may_be_restarted });
        if self.entries.len() > config.link.max_handshakes.saturating_add(REMEMBERED)
            && let Some((&oldest, _)) = self.entries.iter().min_by_key(|(_, entry)| entry.deadline)
        {
            self.abandon(oldest);
        }
    }

    pub(crate) fn abandon(&mut self, peer: PeerId) {
        self.entries.remove(&peer);
    }

    /// Stops repeating a finished handshake, because a valid packet shows that the peer has its keys.
    pub(crate) fn confirm(&mut self, peer: PeerId, now: Duration) {
        if let Some(entry) = self.entries.get_mut(&peer).filter(|entry| entry.meeting.has_ended()) {
            entry.deadline = entry.deadline.min(now);
        }
    }

    /// Sends the messages that are due. Returns when to call it again, at the latest.
    pub(crate) fn poll(&mut self, now: Duration, mut send: impl FnMut(PeerId, Vec<u8>)) -> Duration {
        let mut due = Duration::MAX;
        for (peer, entry) in self.entries.iter_mut().filter(|(_, entry)| now < entry.deadline) {
            if let Some(message) = entry.meeting.outgoing(now) {
                send(*peer, message);
            }
            due = due.min(entry.meeting.due);
        }
        due
    }

    pub(crate) fn expects(&self, peer: PeerId, attempt: u64, step: u8) -> bool {
        self.entries.get(&peer).is_some_and(|entry| entry.meeting.expects(attempt, step))
    }

    /// Handles a step or a refusal. Returns the keys or the failure if that ends the handshake.
    pub(crate) fn receive(
        &mut self,
        peer: PeerId,
        body: &Body<'_>,
        now: Duration,
    ) -> Option<Result<(Sealer, Opener), CloseCode>> {
        let entry = self.entries.get_mut(&peer)?;
        let code = match *body {
            // Only a listener accepts late steps. A dialler's reply could reach a restarted attempt.
            Body::Handshake { step, .. } if step % 2 == 1 && entry.deadline <= now => return None,
            Body::Handshake { attempt, step, message } if entry.meeting.expects(attempt, step) => {
                entry.deadline = now + entry.timeout;
                match entry.meeting.handle(step, message) {
                    Ok(keys) => return keys.map(Ok),
                    Err(goodbye) => goodbye.code,
                }
            }
            Body::Refusal { attempt, code }
                if attempt == entry.meeting.attempt && !entry.meeting.has_ended() =>
            {
                code
            }
            _ => return None,
        };
        if code == CloseCode::WrongSecret && entry.may_be_restarted {
            // This also withholds the refusal from the peer. The next attempt will tell.
            entry.deadline = now;
            return None;
        }
        Some(Err(code))
    }
}
