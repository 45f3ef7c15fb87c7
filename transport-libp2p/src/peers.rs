//! Tracks which peers have authenticated.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};

use libp2p::PeerId;

/// The number of bytes that a peer may send, across all its connections, before authenticating. A handshake needs a few
/// hundred.
pub(crate) const ALLOWANCE: usize = 64 << 10;

/// What a peer may use besides the link's handshake.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Admission {
    None,
    /// It is no member, but this node uses it as a relay.
    Relay,
    /// It has proven the secret.
    Member,
}

/// A peer's state, kept while it has a connection.
#[derive(Debug)]
pub(crate) struct PeerState {
    proven: AtomicBool,
    is_relay: AtomicBool,
    left: AtomicUsize,
}

impl PeerState {
    /// Marks the peer as authenticated.
    pub(crate) fn set_proven(&self) {
        self.proven.store(true, Ordering::Release);
    }

    pub(crate) fn set_relay(&self) {
        self.is_relay.store(true, Ordering::Release);
    }

    pub(crate) fn admission(&self) -> Admission {
        match [&self.proven, &self.is_relay].map(|flag| flag.load(Ordering::Acquire)) {
            [true, _] => Admission::Member,
            [false, true] => Admission::Relay,
            [false, false] => Admission::None,
        }
    }

    /// Charges `bytes` to an unauthenticated peer's allowance, and returns `false` if that is exceeded.
    pub(crate) fn allows(&self, bytes: usize) -> bool {
        let take = |left: usize| left.checked_sub(bytes);
        self.admission() != Admission::None
            || self.left.fetch_update(Ordering::AcqRel, Ordering::Acquire, take).is_ok()
    }
}

/// All connected peers.
#[derive(Clone, Debug, Default)]
pub(crate) struct Peers(Arc<Mutex<HashMap<PeerId, Weak<PeerState>>>>);

impl Peers {
    /// Returns the state shared by all of a peer's connections.
    pub(crate) fn state(&self, peer: PeerId) -> Arc<PeerState> {
        // The map is never left half-updated, so poisoning is harmless.
        let mut peers = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = peers.get(&peer).and_then(Weak::upgrade) {
            return known;
        }
        peers.retain(|_, state| state.strong_count() > 0);
        let left = AtomicUsize::new(ALLOWANCE);
        let state = Arc::new(PeerState { proven: false.into(), is_relay: false.into(), left });
        peers.insert(peer, Arc::downgrade(&state));
        state
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peer_without_a_connection_is_forgotten() {
        let peers = Peers::default();
        let peer = PeerId::random();
        peers.state(peer).set_proven();
        assert_eq!(peers.state(peer).admission(), Admission::None);
        let other = peers.state(PeerId::random());
        assert_eq!(peers.0.lock().unwrap().len(), 1);
        drop(other);
    }
}
