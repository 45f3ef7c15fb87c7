//! The limits of relays, and the circuits that are being dialled to continue a link.

use std::collections::HashMap;
use std::time::Duration;

use libp2p::multiaddr::Protocol;
use libp2p::swarm::ConnectionId;
use libp2p::{Multiaddr, PeerId, relay};

use super::report::StreamReply;
use crate::address::is_relayed;

/// The duration of a member's circuits. The protocol has no value for an unlimited one.
pub(crate) const MEMBER_CIRCUIT: Duration = Duration::from_secs(365 * 24 * 60 * 60);

/// What a relay allows each circuit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Limit {
    pub(super) duration: Duration,
    /// For both directions together.
    pub(super) bytes: u64,
}

/// The usual limits of libp2p's implementations.
impl Default for Limit {
    fn default() -> Self {
        Self { duration: Duration::from_secs(120), bytes: 128 << 10 }
    }
}

impl Limit {
    /// `None` for a relay without limits.
    fn announced(duration: Option<Duration>, bytes: Option<u64>) -> Option<Self> {
        let duration = duration.filter(|duration| !duration.is_zero() && *duration < MEMBER_CIRCUIT);
        let bytes = bytes.filter(|bytes| *bytes > 0);
        // js-libp2p announces milliseconds where the protocol has seconds. A guess that is too short does no harm.
        let corrected = duration.map(|duration| match duration.as_secs() {
            number @ 5_000.. if number % 1_000 == 0 => Duration::from_millis(number),
            _ => duration,
        });
        let limit = Self { duration: corrected.unwrap_or(MEMBER_CIRCUIT), bytes: bytes.unwrap_or(u64::MAX) };
        (duration.is_some() || bytes.is_some()).then_some(limit)
    }
}

/// What each connected relay has announced.
pub(super) type Limits = HashMap<PeerId, Option<Limit>>;

/// See the [module](self).
#[derive(Default)]
pub(super) struct Circuits {
    pub(super) limits: Limits,
    awaited: HashMap<ConnectionId, StreamReply>,
}

impl Circuits {
    pub(super) fn record(&mut self, event: &relay::client::Event) {
        use relay::client::Event::{
            InboundCircuitEstablished, OutboundCircuitEstablished, ReservationReqAccepted,
        };
        match event {
            ReservationReqAccepted { relay_peer_id, limit, .. }
            | OutboundCircuitEstablished { relay_peer_id, limit } => {
                let limit = limit.and_then(|limit| Limit::announced(limit.duration(), limit.data_in_bytes()));
                // Some relays name their limits in only one of the two replies.
                let known = self.limits.entry(*relay_peer_id).or_default();
                *known = limit.or(*known);
            }
            InboundCircuitEstablished { .. } => {}
        }
    }

    pub(super) fn forget_relay(&mut self, relay: PeerId) {
        self.limits.remove(&relay);
    }

    /// The limits of a connection that was dialled at `way`, if it has any.
    pub(super) fn limit_of(&self, way: &Multiaddr) -> Option<Limit> {
        let relay =
            way.iter().find_map(|part| if let Protocol::P2p(relay) = part { Some(relay) } else { None });
        self.limits.get(&relay.filter(|_| is_relayed(way))?).copied().unwrap_or(Some(Limit::default()))
    }

    pub(super) fn await_stream(&mut self, id: ConnectionId, reply: StreamReply) {
        self.awaited.insert(id, reply);
    }

    /// Whether a link waits for this circuit.
    pub(super) fn is_awaited(&self, id: ConnectionId) -> bool {
        self.awaited.contains_key(&id)
    }

    pub(super) fn take_reply(&mut self, id: ConnectionId) -> Option<StreamReply> {
        self.awaited.remove(&id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_limits_of_each_implementation() {
        let of = |seconds, bytes| Limit::announced(Some(Duration::from_secs(seconds)), Some(bytes));
        assert_eq!([of(120, 128 << 10), of(120_000, 128 << 10)], [Some(Limit::default()); 2]);
        assert_eq!(of(3_600, 0), Some(Limit { duration: Duration::from_secs(3_600), bytes: u64::MAX }));
        assert_eq!([of(MEMBER_CIRCUIT.as_secs(), 0), Limit::announced(None, None)], [None; 2]);
    }
}
