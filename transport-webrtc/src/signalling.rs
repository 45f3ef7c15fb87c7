//! The interface through which nodes find each other.

use std::fmt;
use std::task::{Context, Poll};

use paxoskv_core::codec::Hex;

/// Identifies a transport. It is random, except that a [`group`](crate::WebRtcConfig::group) is its upper half.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PeerId(pub(crate) u64);

/// Formats the ID as 16 hexadecimal digits.
impl fmt::Display for PeerId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Hex(&self.0.to_be_bytes()).fmt(f)
    }
}

/// A message bus between the nodes of one cluster. It carries handshakes, and links that have no data channel.
///
/// It need not be trusted or reliable. It may lose, repeat and reorder messages, at a cost in latency, and may deliver
/// each one to every node, including its sender. Messages are shorter than 17,000 bytes. No method may block.
pub trait Signalling {
    /// Receives this node's ID, before any other call. Only a bus that routes messages needs it.
    fn start(&mut self, _id: PeerId) {}

    /// Sends a message to one node, or to all if `to` is `None`. Drops it if the bus is disconnected or congested.
    fn send(&mut self, to: Option<PeerId>, message: Vec<u8>);

    /// Polls for the next message or change of state.
    fn poll_signal(&mut self, cx: &mut Context<'_>) -> Poll<Signal>;

    /// Returns a node that has disconnected from the bus, if the bus can tell, and whether it is a seat.
    #[doc(hidden)]
    fn take_departed(&mut self) -> Option<(PeerId, bool)> {
        None
    }
}

/// An event of the [`Signalling`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Signal {
    /// A message from a node.
    Message(Vec<u8>),
    /// The bus's new state, for [`Network`](crate::Network). Reporting it is optional, but speeds up reconnection.
    State(SignallingState),
}

/// The state of the connection to the [`Signalling`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum SignallingState {
    /// The first attempt to connect has not finished.
    #[default]
    Connecting,
    /// Messages can be sent.
    Connected,
    /// The connection failed, for this reason.
    Unreachable(String),
    /// The server refused this node, for this reason.
    Refused(String),
}
