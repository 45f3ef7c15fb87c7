//! Handles the reports of the links' tasks, and closes the connections that the behaviour is done with.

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
use crate::schedule::{Failed, Origin, Outcome};

/// How many handshake timeouts the application's other peers get to accept a node that one has refused.
const REFUSAL_TIMEOUTS: u32 = 2;

impl Behaviour {
    pub(super) fn handle_report(&mut self, report: Report) {
        match report {
            Report::Proven { peer } => self.emit(Event::Authenticated { peer }),
            Report::Up(link) => self.link_up(link),
            Report::Ended(link, end) => self.ended(link, &end),
            Report::Spliced { connection } => self.set_incoming(connection, Incoming::None),
            Report::Retired { peer, connection } => self.retire(peer, connection),
            Report::Lingered { peer, connection } => _ = self.close_if_own(peer, connection),
            Report::NeedsCircuit { peer, way, reply } => {
                self.stop_lingering(peer);
                let opts = dial_options(Some(peer), &way, &mut self.book);
                self.circuits.await_stream(opts.connection_id(), reply);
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

    /// Returns whether the behaviour has dialled the connection.
    pub(super) fn close_if_own(&mut self, peer_id: PeerId, id: ConnectionId) -> bool {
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
