//! Handles the reports of the links' tasks, and closes the connections that the behaviour is done with.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use libp2p::PeerId;
use libp2p::swarm::{CloseConnection, ConnectionId, ToSwarm};
use paxoskv_core::transport::Event as CoreEvent;

use super::connection::Incoming;
use super::hub::Fault;
use super::refusal::Refusal;
use super::report::{Link, Report, StreamEnd};
use super::{Behaviour, Event, dial_options};
use crate::schedule::{Failed, Origin, Outcome, Path};

/// How many handshake timeouts the application's other peers get to accept a node that one has refused.
const REFUSAL_TIMEOUTS: u32 = 2;

/// How long a link's first circuits stay open once they are not needed. Duplicates are found just as hole punching
/// starts on them. If only one side then dials, Linux's NAT keeps state that can defeat all later attempts. The later
/// circuits do not linger, because a busy link uses many in this time.
const LINGER: Duration = Duration::from_secs(2);

impl Behaviour {
    pub(super) fn handle_report(&mut self, report: Report) {
        match report {
            Report::Proven { peer } => self.emit(Event::Authenticated { peer }),
            Report::Up(link) => self.link_up(link),
            Report::Ended(link, end) => self.ended(link, &end),
            Report::Spliced { connection } => self.set_incoming(connection, Incoming::None),
            Report::Retired { peer, connection } => self.retire(peer, connection),
            Report::NeedsCircuit { peer, way, framing, reply } => {
                let opts = dial_options(Some(peer), &way, &mut self.book);
                self.circuits.await_stream(opts.connection_id(), framing, reply);
                self.own_dials.insert(opts.connection_id());
                self.actions.push_back(ToSwarm::Dial { opts });
            }
            Report::Probe(answer) => _ = answer.send(()),
        }
    }

    fn link_up(&mut self, Link { peer, connection, path, dialed }: Link) {
        if !dialed {
            self.set_incoming(connection, Incoming::Link);
        }
        self.refusal = Refusal::Accepted;
        self.hub.fault.send_replace(None);
        self.tell(|schedule, _| schedule.link_up(connection, peer, path));
        self.emit(Event::Linked { peer, connection });
        self.supported(connection);
        self.close_spare_circuits(peer);
    }

    pub(super) fn ended(&mut self, Link { peer, connection, path, dialed }: Link, end: &StreamEnd) {
        if !dialed {
            self.set_incoming(connection, Incoming::None);
        }
        if let Some(lasted) = end.lasted() {
            self.tell(|schedule, _| schedule.link_down(peer, path, lasted));
            self.emit(Event::Unlinked { peer, reason: end.reason() });
        }
        let outcome = end.outcome();
        let failed = self.tell(|schedule, now| schedule.ended(now, connection, peer, outcome));
        if dialed && !matches!(end, StreamEnd::Link { .. }) {
            self.report_failure(failed, outcome, end.reason());
        }
        match outcome {
            // The other link may need the connection for a relay.
            Outcome::Duplicate => {}
            Outcome::Unsupported => {
                self.connections.entry(connection).and_modify(|known| known.was_declined = true);
                self.emit(Event::Unsupported { peer, connection });
            }
            _ => self.emit(Event::Released { peer, connection }),
        }
        // The schedule dials a replacement, and another protocol could keep both open for ever.
        if outcome == Outcome::Broken {
            self.close_if_own(peer, connection);
        }
    }

    /// A relay allows each peer only a few circuits, and a used one has too little left for another link.
    pub(super) fn retire(&mut self, peer: PeerId, connection: ConnectionId) {
        if self.connections.contains_key(&connection) && !self.close_circuit(peer, connection) {
            self.tell(|schedule, _| schedule.abandon(connection, peer));
            self.emit(Event::Released { peer, connection });
        }
    }

    /// Closes the circuits with limits that the behaviour has dialled but not used, because a link came up on another.
    pub(super) fn close_spare_circuits(&mut self, peer: PeerId) {
        let Some(linked) = self.schedule.link_to(&peer) else { return };
        let spare = self.connections.iter().filter(|(id, known)| {
            known.facts.peer == peer
                && known.facts.path <= linked
                && self.circuits.limit_of(&known.facts.remote).is_some()
                && self.schedule.is_idle(**id, &peer)
        });
        for id in spare.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.close_circuit(peer, id);
        }
    }

    /// Like [`close_if_own`](Self::close_if_own), but lets an attempt to punch a hole finish.
    fn close_circuit(&mut self, peer: PeerId, connection: ConnectionId) -> bool {
        let own = self.connections.get_mut(&connection).filter(|known| known.facts.is_own);
        let lingers = own.is_some_and(|known| std::mem::take(&mut known.lingers));
        if !lingers || self.schedule.link_to(&peer) == Some(Path::Direct) {
            return self.close_if_own(peer, connection);
        }
        self.tell(|schedule, _| schedule.abandon(connection, peer));
        let (hub, pause) = (Arc::clone(&self.hub), self.runtime.sleep(LINGER));
        self.runtime.spawn(async move {
            pause.await;
            hub.report(Report::Retired { peer, connection });
        });
        true
    }

    /// Returns whether the behaviour has dialled the connection.
    fn close_if_own(&mut self, peer_id: PeerId, id: ConnectionId) -> bool {
        let is_own = self.connections.get(&id).is_some_and(|known| known.facts.is_own);
        if is_own {
            self.tell(|schedule, _| schedule.abandon(id, peer_id));
            self.actions
                .push_back(ToSwarm::CloseConnection { peer_id, connection: CloseConnection::One(id) });
        }
        is_own
    }

    pub(super) fn report_failure(&mut self, failed: Failed, outcome: Outcome, reason: String) {
        let Failed { address, origin, is_first } = failed;
        let warns = is_first && !self.hub.is_muted.load(Relaxed);
        let (refused, is_trusted) = (outcome == Outcome::Refused, origin == Origin::Trusted);
        match outcome {
            Outcome::Refused if warns => tracing::warn!(address, reason, "refused"),
            Outcome::Unsupported if warns && is_trusted => {
                tracing::warn!(
                    address,
                    "{reason}; if it is a circuit relay, configure it as one (--libp2p-relay)"
                );
            }
            _ => tracing::debug!(address, reason, refused, "unreachable"),
        }
        if is_trusted {
            // If the queue is full, the next attempt reports the failure again.
            self.hub.links.try_notify(CoreEvent::Unreachable { address, reason, refused });
        } else if refused && !self.hub.role.owns_swarm {
            let wait = self.hub.links.settings.handshake_timeout.saturating_mul(REFUSAL_TIMEOUTS);
            self.refusal.record(self.started.elapsed().saturating_add(wait), address, reason);
        }
    }

    /// Passes on a [`Refusal`] that is due.
    pub(super) fn report_refusal(&mut self, now: Duration) {
        let refusal = self.refusal.take(now).filter(|_| self.schedule.trusted().next().is_none());
        if let Some((address, reason)) = refusal {
            self.hub.fault.send_replace(Some(Fault::Refused(reason.clone())));
            self.hub.links.try_notify(CoreEvent::Unreachable { address, reason, refused: true });
        }
    }
}

#[cfg(all(test, not(target_family = "wasm")))]
mod tests {
    use std::future::poll_fn;

    use libp2p::core::Endpoint;
    use libp2p::core::transport::PortUse;
    use libp2p::swarm::NetworkBehaviour;
    use paxoskv_links::Secret;
    use paxoskv_links::runtime::Instant;

    use super::*;
    use crate::BehaviourConfig;
    use crate::behaviour::framing::Framing;

    /// Dials a circuit and retires it. Returns the virtual time until it is closed.
    async fn lingering(prepare: impl FnOnce(&mut Behaviour, PeerId, ConnectionId)) -> Duration {
        let config = BehaviourConfig::new("test", Secret::new(b"the cluster's secret").unwrap());
        let (mut behaviour, _transport) = Behaviour::new(PeerId::random(), config).unwrap();
        let (peer, id) = (PeerId::random(), ConnectionId::new_unchecked(1));
        prepare(&mut behaviour, peer, id);
        behaviour.own_dials.insert(id);
        let way = "/memory/1/p2p-circuit".parse().unwrap();
        behaviour
            .handle_established_outbound_connection(id, peer, &way, Endpoint::Dialer, PortUse::New)
            .unwrap();
        let retired = Instant::now();
        behaviour.retire(peer, id);
        while !matches!(poll_fn(|cx| behaviour.poll(cx)).await, ToSwarm::CloseConnection { .. }) {}
        retired.elapsed()
    }

    #[tokio::test(start_paused = true)]
    async fn a_first_circuit_stays_open_to_punch_a_hole() {
        assert_eq!(lingering(|_, _, _| {}).await, LINGER);
    }

    #[tokio::test(start_paused = true)]
    async fn a_later_circuit_closes_at_once() {
        let (reply, _circuit) = tokio::sync::oneshot::channel();
        let time =
            lingering(|behaviour, _, id| behaviour.circuits.await_stream(id, Framing::Resumable, reply));
        assert_eq!(time.await, Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn a_circuit_closes_at_once_beside_a_direct_link() {
        let direct = ConnectionId::new_unchecked(2);
        let time = lingering(|behaviour, peer, _| behaviour.schedule.link_up(direct, peer, Path::Direct));
        assert_eq!(time.await, Duration::ZERO);
    }
}
