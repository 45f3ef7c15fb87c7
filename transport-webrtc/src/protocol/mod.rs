//! The protocol between two nodes, without I/O.
//!
//! # Connecting
//!
//! 1. Each node picks a random ID, and announces it at least every 8 s. Observers ignore each other, and so do the
//!    nodes of a `group`, whose IDs have the same upper half.
//! 2. The node with the lower ID, the dialler, starts a Noise handshake over the signalling. The pre-shared key depends
//!    on the secret and on both IDs. Only a completed handshake replaces an existing connection.
//! 3. The dialler sends Open in the stream, and the other node answers. The link is now up, without waiting for ICE.
//! 4. The dialler offers a data channel. Descriptions and candidates travel in the stream, so the signalling cannot
//!    read them or substitute a DTLS fingerprint.
//!
//! The relay cannot close a data channel from which the dialler has read a packet in the last 2.5 s: another handshake
//! starts and continues only while the peer is silent.
//!
//! # Recovery
//!
//! * A packet is lost: the receiver reports the gap, and that path resends from the last acknowledged byte.
//! * The channel fails, does not open in 20 to 80 s, or is bypassed for 5 s: the dialler offers a new one within 30 s.
//! * The relay's socket closes, or is silent for 11 s: the node reconnects. Streams continue where they stopped.
//! * The core closes a link after `peer_timeout`: the stream and channel stay, so Open needs no signalling.
//! * A seat leaves the relay and then does not answer for 400 ms: its link is closed in the same way.
//! * An observer does so: the same, but only after `departed_timeout`.
//! * A peer is silent for 30 s, or an hour if its channel is open: the connection is dropped until the peer returns.
//! * Connections have reached `max_links`: an authenticated newcomer displaces a silent peer whose link is closed.
//!
//! # Back-pressure
//!
//! A node acknowledges data only while its core keeps up. A sender has at most 256 KiB unacknowledged to a peer, and at
//! most 128 KiB on the way to it through the signalling. Further frames wait, up to `queue_bytes`, and then are
//! dropped. Nothing is added to a channel whose `bufferedAmount` has reached 512 KiB. A frame's length is checked
//! before it is reassembled.
//!
//! # Changing paths
//!
//! Browsers take several seconds to report a dead data channel, whereas a session loses its locks after
//! `suspend_after`. The stream therefore has its own acknowledgements. If none arrives for 80 ms plus two round trips,
//! the sender uses both paths, until the channel has completed a round trip again. The receiver discards duplicates by
//! their offset. The core sees one link throughout, and loses no frame. A lock survives if a heartbeat, delayed in this
//! way in each direction, is still answered in time.
//!
//! Links are not attested, because an open channel does not show that the peer is alive. New nodes and new data
//! channels need the signalling: peers do not introduce each other.
// See `docs/internals/protocol.md#webrtc-transport`.

pub(crate) mod meeting;
pub(crate) mod meetings;
#[cfg(test)]
mod meetings_tests;
pub(crate) mod stream;
#[cfg(test)]
mod tests;
pub(crate) mod wire;
