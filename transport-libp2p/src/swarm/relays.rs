//! Relay reservations, for peers that cannot reach this node directly.
//!
//! A node keeps one at each relay that the user has configured, and two more at relays that it is connected to anyway.

use std::collections::HashMap;
use std::time::Duration;

use libp2p::core::transport::ListenerId;
use libp2p::{Multiaddr, PeerId};

/// The number of reservations at relays that are not configured.
const ENOUGH: usize = 2;

/// The most such relays to try for a peer, which may have its reservations at others than this node.
const THROUGH: usize = 8;

/// The delay before a configured relay is asked again, and the same for any other.
const ASK_AGAIN: Duration = Duration::from_secs(2);
const ASK_OTHER_AGAIN: Duration = Duration::from_secs(10);

/// A relay, and its address up to `/p2p-circuit`.
type Relay = (PeerId, Multiaddr);

struct Failures {
    count: usize,
    /// When the relay may be asked again.
    until: Duration,
}

/// See the [module](self). All times count from one start.
pub(super) struct Relays {
    /// A relay can have several addresses.
    configured: Vec<Relay>,
    /// For each relay listener: the relay, and whether it granted the reservation.
    asked: HashMap<ListenerId, (PeerId, bool)>,
    failures: HashMap<PeerId, Failures>,
}

impl Relays {
    pub(super) fn new(configured: Vec<Relay>) -> Self {
        Self { configured, asked: HashMap::new(), failures: HashMap::new() }
    }

    pub(super) fn is_configured(&self, relay: PeerId) -> bool {
        self.configured.iter().any(|(configured, _)| *configured == relay)
    }

    /// The configured relays, followed by some of the `connected` ones.
    pub(super) fn with(&self, connected: impl Iterator<Item = Relay>) -> Vec<Relay> {
        let others = connected.filter(|(relay, _)| !self.is_configured(*relay)).take(THROUGH);
        self.configured.iter().cloned().chain(others).collect()
    }

    /// The relays among `all` to ask now. Those that are not configured count only if they are `wanted`.
    pub(super) fn due(&mut self, now: Duration, all: &[Relay], is_wanted: bool) -> Vec<Relay> {
        self.failures.retain(|relay, _| all.iter().any(|(known, _)| known == relay));
        let mut others = self.asked.values().filter(|(relay, _)| !self.is_configured(*relay)).count();
        let mut due: Vec<Relay> = Vec::new();
        for (relay, _) in all {
            let failures = self.failures.get(relay);
            let is_asked = self
                .asked
                .values()
                .map(|(asked, _)| asked)
                .chain(due.iter().map(|(due, _)| due))
                .any(|other| other == relay);
            let is_needed = self.is_configured(*relay) || is_wanted && others < ENOUGH;
            if is_needed && !is_asked && failures.is_none_or(|failures| failures.until <= now) {
                others += usize::from(!self.is_configured(*relay));
                let mut addresses = all.iter().filter(|(other, _)| other == relay).cycle();
                due.extend(addresses.nth(failures.map_or(0, |failures| failures.count % all.len())).cloned());
            }
        }
        due
    }

    pub(super) fn ask(&mut self, relay: PeerId, listener: ListenerId) {
        tracing::debug!(%relay, "requesting a relay reservation");
        self.asked.insert(listener, (relay, false));
    }

    pub(super) fn granted(&mut self, listener: ListenerId, me: PeerId) {
        let Some((relay, granted)) = self.asked.get_mut(&listener).filter(|(_, granted)| !granted) else {
            return;
        };
        *granted = true;
        self.failures.remove(relay);
        match self.configured.iter().find(|(configured, _)| configured == relay) {
            Some((_, way)) => tracing::info!("reachable through a relay at {way}/p2p/{me}"),
            None => tracing::debug!(%relay, "relay reservation granted"),
        }
    }

    /// Returns `false` if `listener` is not a reservation. A relay that had granted it may be asked again at once.
    pub(super) fn ended(&mut self, now: Duration, listener: ListenerId, error: Option<&str>) -> bool {
        match self.asked.remove(&listener) {
            Some((relay, true)) => tracing::debug!(%relay, error, "relay reservation ended"),
            Some((relay, false)) => self.failed(now, relay, error.unwrap_or("the relay is unreachable")),
            None => return false,
        }
        true
    }

    pub(super) fn failed(&mut self, now: Duration, relay: PeerId, reason: &str) {
        let is_configured = self.is_configured(relay);
        let failures = self.failures.entry(relay).or_insert(Failures { count: 0, until: now });
        if is_configured && failures.count == 0 {
            tracing::warn!(%relay, reason, "no reservation at a relay: check its address, and that it has room");
        } else {
            tracing::debug!(%relay, reason, "relay reservation failed");
        }
        failures.count = failures.count.wrapping_add(1);
        failures.until = now + if is_configured { ASK_AGAIN } else { ASK_OTHER_AGAIN };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn relay() -> Relay {
        (PeerId::random(), Multiaddr::empty())
    }

    /// Asks the relays that are due, and returns them with their listeners.
    fn ask(relays: &mut Relays, now: Duration, all: &[Relay]) -> (Vec<Relay>, Vec<ListenerId>) {
        let due = relays.due(now, all, true);
        let listeners: Vec<_> = due.iter().map(|_| ListenerId::next()).collect();
        due.iter().zip(&listeners).for_each(|((relay, _), listener)| relays.ask(*relay, *listener));
        (due, listeners)
    }

    #[test]
    fn two_are_enough_and_a_relay_that_refused_is_passed_over() {
        let (all, mut relays, now) = ([relay(), relay(), relay()], Relays::new(Vec::new()), Duration::ZERO);
        assert!(relays.due(now, &all, false).is_empty());
        let (asked, listeners) = ask(&mut relays, now, &all);
        assert_eq!(asked, all[..2]);
        assert!(relays.ended(now, listeners[0], None) && !relays.ended(now, listeners[0], None));
        assert_eq!(ask(&mut relays, now, &all).0, all[2..]);
        relays.granted(listeners[1], PeerId::random());
        relays.ended(now, listeners[1], None);
        assert_eq!(relays.due(now, &all, true), all[1..2], "it had room before");
        assert_eq!(relays.due(ASK_OTHER_AGAIN, &all, true), all[..1]);
    }

    #[test]
    fn a_configured_relay_is_asked_for_ever_at_each_of_its_addresses() {
        let peer = PeerId::random();
        let all = [1, 2].map(|port| (peer, format!("/ip4/10.0.0.1/tcp/{port}").parse().unwrap()));
        let mut relays = Relays::new(all.to_vec());
        for round in 0..100 {
            let now = ASK_AGAIN * round;
            let (asked, listeners) = ask(&mut relays, now, &all);
            assert_eq!(asked, [all[round as usize % 2].clone()]);
            relays.ended(now, listeners[0], None);
            assert!(relays.due(now, &all, false).is_empty());
        }
    }
}
