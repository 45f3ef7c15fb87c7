//! The wire protocol of the room relay, `paxoskv relay`. This module does no I/O.
//!
//! A peer opens a WebSocket to [`url`] and sends [`ToRelay::Join`]. The relay answers with [`FromRelay::Welcome`],
//! introduces the room's peers to each other, and forwards their payloads without interpreting them. Each message is
//! one binary WebSocket message: a tag byte, then big-endian fields.
//!
//! Payloads between two peers arrive in order and without gaps until one of the two disconnects. The relay never waits
//! for a receiver: it disconnects one whose queue overflows. Peers must therefore acknowledge data to each other, and
//! stay within [`WINDOW`].
//!
//! Browsers hide HTTP errors from WebSocket clients, so a [`Refusal`] is a close frame.

use std::time::Duration;

/// The protocol version, sent in [`ToRelay::Join`].
pub const VERSION: u8 = 1;
/// The relay's WebSocket route.
pub const PATH: &str = "/rooms";
/// The payload size, in bytes, that every relay accepts.
pub const MAX_PAYLOAD: usize = 64 << 10;
/// The bytes that precede a payload: the tag and a [`PeerId`].
pub const HEADER: usize = 5;
/// The most unacknowledged bytes that a peer should have in flight to one other peer.
pub const WINDOW: usize = 256 << 10;
/// The longest interval between two [`FromRelay::Ping`]s.
pub const PING_INTERVAL: Duration = Duration::from_secs(5);

/// Identifies a room. Anyone who knows it can join, so derive it from the cluster secret with a one-way function.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct RoomId(pub [u8; 32]);

/// Identifies a connection within a room. Later connections have higher IDs, for as long as the room is not empty.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PeerId(pub u32);

/// Returns the WebSocket URL of the relay at `address`, such as `ws://host:7400` or `wss://host/prefix/`.
#[must_use]
pub fn url(address: &str) -> String {
    let (base, query) = address.split_at(address.find('?').unwrap_or(address.len()));
    [base.trim_end_matches('/'), PATH, query].concat()
}

/// What a connection does for its room. A full room still admits those that it needs for a quorum.
///
/// A peer states its role in the URL's query, which earlier relays ignore. The relay cannot verify it.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Role {
    #[default]
    Observer,
    /// A node of a tab that claims a seat, or waits for one.
    Spare,
    /// A node of a tab that holds a seat.
    Seat,
}

impl Role {
    /// How many connections in this role a full room admits. A device has two, and leaves two dead ones behind when its
    /// network changes. That is for three seats and two spares.
    #[must_use]
    pub const fn reserve(self) -> usize {
        match self {
            Self::Observer => 0,
            Self::Spare => 8,
            Self::Seat => 12,
        }
    }

    fn parameter(self) -> Option<&'static str> {
        match self {
            Self::Observer => None,
            Self::Spare => Some("paxoskv-role=spare"),
            Self::Seat => Some("paxoskv-role=seat"),
        }
    }

    /// Like [`url`], for a connection in this role.
    #[must_use]
    pub fn url(self, address: &str) -> String {
        let Some(parameter) = self.parameter() else { return url(address) };
        [url(address).as_str(), if address.contains('?') { "&" } else { "?" }, parameter].concat()
    }

    #[must_use]
    pub fn from_query(query: &str) -> Self {
        let is_stated = |role: &Self| query.split('&').any(|given| Some(given) == role.parameter());
        [Self::Seat, Self::Spare].into_iter().find(is_stated).unwrap_or(Self::Observer)
    }
}

/// A message from a peer to the relay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ToRelay<'a> {
    /// Enters a room, creating it if necessary. This is the first message, and is not repeated.
    Join(RoomId),
    /// Sends a payload to a peer in the same room. It is discarded if that peer has left.
    Send(PeerId, &'a [u8]),
    /// Answers [`FromRelay::Ping`].
    Pong,
}

impl<'a> ToRelay<'a> {
    /// Encodes the message.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Self::Join(room) => [&[0, VERSION][..], &room.0].concat(),
            Self::Send(to, payload) => addressed(1, *to, payload),
            Self::Pong => vec![2],
        }
    }

    /// Decodes a message.
    ///
    /// # Errors
    ///
    /// Returns [`Refusal::Version`] or [`Refusal::Malformed`].
    pub fn decode(bytes: &'a [u8]) -> Result<Self, Refusal> {
        let message = match bytes {
            [0, VERSION, room @ ..] => room.try_into().ok().map(|room| Self::Join(RoomId(room))),
            [0, _, ..] => return Err(Refusal::Version),
            [1, rest @ ..] => split_peer(rest).map(|(to, payload)| Self::Send(to, payload)),
            [2] => Some(Self::Pong),
            _ => None,
        };
        message.ok_or(Refusal::Malformed)
    }
}

/// A message from the relay to a peer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FromRelay<'a> {
    /// Answers [`ToRelay::Join`]. This is the first message.
    Welcome {
        /// The receiver's ID.
        you: PeerId,
        /// The other peers in the room.
        peers: Vec<PeerId>,
    },
    /// A payload and its sender.
    Received(PeerId, &'a [u8]),
    /// Requests a [`ToRelay::Pong`]. Scripts cannot see WebSocket pings, and need these to detect a dead relay.
    Ping,
    /// A peer has entered the room. This precedes its payloads.
    Joined(PeerId),
    /// A peer has lost its connection to the relay. Direct links to it may still work.
    Left(PeerId),
}

impl<'a> FromRelay<'a> {
    /// Encodes the message.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Self::Welcome { you, peers } => {
                addressed(0, *you, &peers.iter().flat_map(|peer| peer.0.to_be_bytes()).collect::<Vec<_>>())
            }
            Self::Received(from, payload) => addressed(1, *from, payload),
            Self::Ping => vec![2],
            Self::Joined(peer) => addressed(3, *peer, &[]),
            Self::Left(peer) => addressed(4, *peer, &[]),
        }
    }

    /// Decodes a message, returning `None` if it is malformed.
    #[must_use]
    pub fn decode(bytes: &'a [u8]) -> Option<Self> {
        let (tag, rest) = bytes.split_first()?;
        match (tag, split_peer(rest)) {
            (0, Some((you, peers))) => {
                let (peers, []) = peers.as_chunks() else { return None };
                let peers = peers.iter().map(|peer| PeerId(u32::from_be_bytes(*peer))).collect();
                Some(Self::Welcome { you, peers })
            }
            (1, Some((from, payload))) => Some(Self::Received(from, payload)),
            (2, _) if rest.is_empty() => Some(Self::Ping),
            (3, Some((peer, []))) => Some(Self::Joined(peer)),
            (4, Some((peer, []))) => Some(Self::Left(peer)),
            _ => None,
        }
    }
}

fn addressed(tag: u8, peer: PeerId, rest: &[u8]) -> Vec<u8> {
    [&[tag][..], &peer.0.to_be_bytes(), rest].concat()
}

fn split_peer(bytes: &[u8]) -> Option<(PeerId, &[u8])> {
    bytes.split_first_chunk().map(|(peer, rest)| (PeerId(u32::from_be_bytes(*peer)), rest))
}

/// Why the relay closed a connection. The close frame also carries a reason to show to the user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Refusal {
    /// The relay is shutting down.
    Stopping = 1001,
    /// A message exceeded the size limit.
    TooBig = 1009,
    /// The relay does not support the peer's [`VERSION`].
    Version = 4100,
    /// A message was invalid or out of order.
    Malformed = 4101,
    /// The relay has reached its limit on rooms.
    TooManyRooms = 4102,
    /// The room has reached its limit on peers.
    RoomFull = 4103,
    /// The relay has reached its limit on connections, in total or from the peer's address.
    TooManyConnections = 4104,
    /// The peer exceeded a rate limit.
    TooFast = 4105,
    /// Too much data was waiting for the peer to read it.
    TooSlow = 4106,
    /// The peer did not join, or did not answer pings, in time.
    Silent = 4107,
    /// The relay does not serve pages from the peer's origin.
    Origin = 4108,
}

impl Refusal {
    /// Returns the WebSocket close code.
    #[must_use]
    pub fn code(self) -> u16 {
        self as u16
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_match_their_golden_bytes() {
        let peer = PeerId(0x0102_0304);
        for (message, bytes) in [
            (ToRelay::Join(RoomId([b'r'; 32])), &b"\0\x01rrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrr"[..]),
            (ToRelay::Send(peer, b"hi"), b"\x01\x01\x02\x03\x04hi"),
            (ToRelay::Pong, b"\x02"),
        ] {
            assert_eq!(message.encode(), bytes);
            assert_eq!(ToRelay::decode(bytes), Ok(message));
        }
        for (message, bytes) in [
            (FromRelay::Welcome { you: peer, peers: vec![PeerId(7)] }, &b"\0\x01\x02\x03\x04\0\0\0\x07"[..]),
            (FromRelay::Received(peer, b"hi"), b"\x01\x01\x02\x03\x04hi"),
            (FromRelay::Ping, b"\x02"),
            (FromRelay::Joined(peer), b"\x03\x01\x02\x03\x04"),
            (FromRelay::Left(peer), b"\x04\x01\x02\x03\x04"),
        ] {
            assert_eq!(message.encode(), bytes);
            assert_eq!(FromRelay::decode(bytes), Some(message));
        }
    }

    #[test]
    fn rejects_malformed_messages() {
        for bytes in [&b""[..], b"\0", b"\0\x01short", b"\x01abc", b"\x02x", b"\x03abcde", b"\x09abcd"] {
            assert_eq!(ToRelay::decode(bytes), Err(Refusal::Malformed), "{bytes:?}");
            assert_eq!(FromRelay::decode(bytes), None, "{bytes:?}");
        }
        assert_eq!(ToRelay::decode(b"\0\x02anything"), Err(Refusal::Version));
    }

    #[test]
    fn url_keeps_prefix_and_query() {
        assert_eq!(url("ws://host:1"), "ws://host:1/rooms");
        assert_eq!(url("wss://host/relay/?token=a/"), "wss://host/relay/rooms?token=a/");
    }
}
