//! Relay reservations, for peers that cannot reach this node directly.

use std::collections::HashMap;
use std::time::Duration;

use libp2p::PeerId;
use libp2p::core::transport::ListenerId;
use paxoskv_links::runtime::Instant;

/// The target number of reservations.
const ENOUGH: usize = 2;

/// The delay before retrying a relay that refused a reservation.
const ASK_AGAIN: Duration = Duration::from_secs(60);

/// Requested reservations, and relays that recently refused one.
#[derive(Debug, Default)]
pub(super) struct Relays {
    /// For each relay listener: the relay, and whether it granted the reservation.
    asked: HashMap<ListenerId, (PeerId, bool)>,
    unwilling: HashMap<PeerId, Instant>,
}

impl Relays {
    /// Whether another reservation is needed.
    pub(super) fn are_few(&self) -> bool {
        self.asked.len() < ENOUGH
    }

    /// Returns the first candidate that is not in use and has not refused recently.
    pub(super) fn choose<T>(&mut self, mut from: impl Iterator<Item = (PeerId, T)>) -> Option<(PeerId, T)> {
        self.unwilling.retain(|_, since| since.elapsed() < ASK_AGAIN);
        from.find(|(relay, _)| {
            !self.unwilling.contains_key(relay) && !self.asked.values().any(|(asked, _)| asked == relay)
        })
    }

    /// Records a reservation request.
    pub(super) fn ask(&mut self, relay: PeerId, listener: ListenerId) {
        self.asked.insert(listener, (relay, false));
    }

    /// Marks a reservation as granted and returns its relay, or `None` if `listener` is not a relay listener.
    pub(super) fn granted(&mut self, listener: ListenerId) -> Option<PeerId> {
        let (relay, granted) = self.asked.get_mut(&listener)?;
        *granted = true;
        Some(*relay)
    }

    /// Removes a reservation and returns its relay, or `None` if `listener` is not a relay listener. A relay that had
    /// granted the reservation may be retried immediately.
    pub(super) fn ended(&mut self, listener: ListenerId) -> Option<PeerId> {
        let (relay, granted) = self.asked.remove(&listener)?;
        if !granted {
            self.unwilling.insert(relay, Instant::now());
        }
        Some(relay)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::identity::Identity;

    #[test]
    fn two_are_enough_and_a_relay_that_had_no_place_is_passed_over() {
        let peers: Vec<PeerId> = (0..3).map(|_| Identity::generate().peer_id()).collect();
        let all = || peers.iter().map(|peer| (*peer, ()));
        let mut relays = Relays::default();
        let listeners = [ListenerId::next(), ListenerId::next()];
        for (n, listener) in listeners.into_iter().enumerate() {
            assert!(relays.are_few());
            let (relay, ()) = relays.choose(all()).unwrap();
            assert_eq!(relay, peers[n]);
            relays.ask(relay, listener);
        }
        assert!(!relays.are_few());
        assert_eq!(relays.ended(listeners[0]), Some(peers[0]));
        assert_eq!(relays.ended(listeners[0]), None);
        assert!(relays.are_few());
        assert_eq!(relays.choose(all()), Some((peers[2], ())));
        assert_eq!(relays.granted(listeners[1]), Some(peers[1]));
        assert_eq!(relays.ended(listeners[1]), Some(peers[1]));
        assert_eq!(relays.choose(all()), Some((peers[1], ())), "it had a place before");
    }
}
