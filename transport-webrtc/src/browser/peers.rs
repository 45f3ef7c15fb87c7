//! Discovery and authentication of peers. Until a handshake has succeeded, nothing that the signalling delivers
//! affects an existing connection or creates an `RTCPeerConnection`.

use std::task::Context;
use std::time::Duration;

use paxoskv_core::transport::LinkId;
use paxoskv_links::dialing::backoff;
use paxoskv_links::{CloseCode, LinkEnd};
use paxoskv_sorted::Map;

use super::connection::Connection;
use super::shared::Shared;
use crate::protocol::meeting::Meeting;
use crate::protocol::stream::{Route, Stream};
use crate::protocol::wire::{Body, Envelope};
use crate::signalling::PeerId;

/// The first and the longest interval between announcements, which repeat because the signalling may lose them.
const ANNOUNCE_START: Duration = Duration::from_millis(250);
const ANNOUNCE_CAP: Duration = Duration::from_secs(8);

const WRONG_SECRET: &str =
    "wrong secret: another device has a different secret; use the same ticket or secret on all devices";
const OTHER_VERSION: &str =
    "another device uses a different protocol version; run the same release on all devices";

/// The longest wait for a handshake message, as a multiple of the handshake timeout.
const MAX_TIMEOUT_FACTOR: u64 = 4;

/// The time allowed for one round trip through the signalling. It grows with the dialer's attempts, on both sides.
fn step_timeout(shared: &Shared, attempt: u64) -> Duration {
    shared.config.link.handshake_timeout * attempt.clamp(1, MAX_TIMEOUT_FACTOR) as u32
}

#[derive(Default)]
pub(super) struct Peers {
    pub(super) connections: Map<PeerId, Connection>,
    /// See [`Network::refusal`](crate::Network::refusal).
    pub(super) refusal: Option<&'static str>,
    /// Handshakes and their deadlines. One that has ended stays until a valid packet shows that the peer has its keys.
    meetings: Map<PeerId, (Meeting, Duration)>,
    last_attempt: u64,
    announce_at: Duration,
    /// The number of announcements since the last redial.
    announcements: u32,
}

impl Peers {
    pub(super) fn with_link(&mut self, link: LinkId) -> Option<&mut Connection> {
        self.connections.values_mut().find(|connection| connection.link() == Some(link))
    }

    /// Ends all backoffs. The next announcement is not immediate, or a bus that reports a reconnection whenever it
    /// sends would cause an endless loop.
    pub(super) fn redial(&mut self, now: Duration) {
        (self.announce_at, self.announcements) = (self.announce_at.min(now + ANNOUNCE_START), 0);
        self.connections.values_mut().for_each(Connection::redial);
    }

    /// Polls all connections and handles expired timers. Returns when to call it again, at the latest.
    pub(super) fn poll(&mut self, shared: &mut Shared, cx: &mut Context<'_>) -> Duration {
        if self.announce_at <= shared.now {
            self.announce_at = shared.now + backoff(ANNOUNCE_START, ANNOUNCE_CAP, self.announcements);
            self.announcements = self.announcements.saturating_add(1);
            if !shared.leaving {
                shared.signal(None, Body::Hello { observer: shared.config.observer });
            }
        }
        self.meetings.retain(|peer, (meeting, deadline)| {
            if let Some(message) = meeting.outgoing(shared.now) {
                shared.signalling.send(Some(*peer), message);
            }
            shared.now < *deadline
        });
        self.connections.retain(|_, connection| {
            connection.poll(shared, cx);
            let has_expired = connection.expires_at() <= shared.now;
            if has_expired {
                connection.link_down(&LinkEnd::Broken("the peer does not answer".into()), shared);
            }
            !has_expired
        });
        let repeats = self.meetings.values().map(|(meeting, _)| meeting.due);
        self.connections.values().map(Connection::due).chain(repeats).fold(self.announce_at, Duration::min)
    }

    pub(super) fn receive(&mut self, message: &[u8], shared: &mut Shared) {
        let Some(Envelope { from, to, body }) = Envelope::decode(message) else { return };
        let is_local = from == shared.id || shared.config.group.map(u64::from) == Some(from.0 >> 32);
        if is_local || to.is_some_and(|to| to != shared.id) {
            return;
        }
        match body {
            Body::Packet(packet) => {
                let connection = self.connections.get_mut(&from);
                if !connection.is_some_and(|connection| connection.receive(Route::Relayed, packet, shared)) {
                    self.approach(from, shared);
                } else if self.meetings.get(&from).is_some_and(|(meeting, _)| meeting.has_ended()) {
                    self.meetings.remove(&from);
                }
            }
            Body::Hello { observer: true } if shared.config.observer => {}
            // If the peer has dropped this connection, it will say so in reply to a keepalive.
            Body::Hello { .. } if to.is_none() && self.connections.contains_key(&from) => {}
            Body::Hello { .. } => self.approach(from, shared),
            Body::Handshake { attempt, step, message } => {
                let is_new = self.meetings.get(&from).is_none_or(|(meeting, _)| meeting.attempt < attempt);
                if step == 0 && is_new && !shared.dials(from) {
                    self.meet(from, attempt, shared);
                }
                self.advance(from, attempt, step, message, shared);
            }
            Body::Refusal { attempt, code } if self.meeting(from, attempt).is_some() => {
                self.refuse(code, shared)
            }
            Body::Refusal { .. } => {}
            // Not a refusal for the core, since the other peers may be compatible.
            Body::Foreign { .. } => self.refusal = Some(OTHER_VERSION),
        }
    }

    /// Dials a peer that seems to have no connection to this node, or asks it to dial.
    fn approach(&mut self, peer: PeerId, shared: &mut Shared) {
        let is_connected = self.connections.get(&peer).is_some_and(|known| !known.is_silent(shared.now));
        // A listener's handshake does not count, because the dialer may have abandoned it.
        let is_dialing = shared.dials(peer) && self.meetings.contains_key(&peer);
        if is_connected || is_dialing || shared.leaving {
            return;
        }
        if shared.dials(peer) {
            self.last_attempt += 1;
            self.meet(peer, self.last_attempt, shared);
        } else {
            shared.signal(Some(peer), Body::Hello { observer: shared.config.observer });
        }
    }

    fn meeting(&mut self, peer: PeerId, attempt: u64) -> Option<&mut Meeting> {
        self.meetings.get_mut(&peer).map(|(meeting, _)| meeting).filter(|meeting| meeting.attempt == attempt)
    }

    fn meet(&mut self, peer: PeerId, attempt: u64, shared: &Shared) {
        let (settings, pending) = (&shared.config.link, self.meetings.len());
        let others = self
            .connections
            .iter()
            .filter(|(id, other)| **id != peer && !other.is_dormant(shared.now))
            .count();
        let is_full = pending >= settings.max_handshakes || pending + others >= settings.max_links;
        if is_full || shared.leaving {
            return;
        }
        let Some(meeting) = Meeting::new(&shared.config.secret, shared.id, peer, attempt) else { return };
        self.meetings.insert(peer, (meeting, shared.now + step_timeout(shared, attempt)));
    }

    fn advance(&mut self, peer: PeerId, attempt: u64, step: u8, message: &[u8], shared: &mut Shared) {
        let expected = self.meetings.get_mut(&peer).filter(|(meeting, _)| meeting.expects(attempt, step));
        let Some((meeting, deadline)) = expected else { return };
        // The peer was only paused. Finishing the handshake would replace a working data channel.
        if shared.dials(peer) && self.connections.get(&peer).is_some_and(|old| !old.is_silent(shared.now)) {
            self.meetings.remove(&peer);
            return;
        }
        *deadline = shared.now + step_timeout(shared, attempt);
        match meeting.handle(step, message) {
            Ok(None) => {}
            Ok(Some(keys)) => {
                self.refusal = None;
                let connection = Connection::new(peer, Stream::new(keys, shared.now), shared);
                if let Some(mut old) = self.connections.insert(peer, connection) {
                    old.link_down(&LinkEnd::Broken("the peer has reconnected".into()), shared);
                }
                self.evict(shared);
            }
            Err(goodbye) => self.refuse(goodbye.code, shared),
        }
    }

    /// Drops dormant connections beyond `max_links`, starting with those that would expire first.
    fn evict(&mut self, shared: &Shared) {
        while self.connections.len() > shared.config.link.max_links {
            let dormant = self.connections.iter().filter(|(_, connection)| connection.is_dormant(shared.now));
            let Some((&peer, _)) = dormant.min_by_key(|(_, connection)| connection.expires_at()) else {
                return;
            };
            self.connections.remove(&peer);
        }
    }

    /// The texts are this node's own, so that the signalling cannot put words in front of the user.
    fn refuse(&mut self, code: CloseCode, shared: &mut Shared) {
        let reason = match code {
            CloseCode::WrongSecret => WRONG_SECRET,
            CloseCode::Version => OTHER_VERSION,
            _ => return,
        };
        self.refusal = Some(reason);
        shared.refuse(reason);
    }
}
