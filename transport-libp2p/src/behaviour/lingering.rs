//! Keeps a duplicate circuit open until its attempt to punch a hole is over.
//!
//! Duplicates are found just as hole punching starts on them. If closing one leaves a side to dial alone, Linux's NAT
//! can keep state that defeats the later attempts.

use std::sync::Arc;
use std::time::Duration;

use libp2p::PeerId;
use libp2p::swarm::ConnectionId;

use super::Behaviour;
use super::report::Report;
use crate::schedule::Path;

/// It is below the default peer timeout, because a relay may refuse either side another circuit meanwhile.
const LINGER: Duration = Duration::from_secs(1);

/// Whether a connection stays open after its use.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Linger {
    Never,
    WhenRetired,
    Now,
}

impl Behaviour {
    /// Like [`close_if_own`](Self::close_if_own), but lets the circuit linger if it should.
    pub(super) fn close_circuit(&mut self, peer: PeerId, connection: ConnectionId) -> bool {
        let is_direct = self.schedule.link_to(&peer) == Some(Path::Direct);
        let lingers = self.connections.get_mut(&connection);
        let lingers =
            lingers.filter(|known| known.facts.is_own && known.linger != Linger::Never && !is_direct);
        let Some(known) = lingers else { return self.close_if_own(peer, connection) };
        if std::mem::replace(&mut known.linger, Linger::Now) == Linger::WhenRetired {
            self.tell(|schedule, _| schedule.abandon(connection, peer));
            let (hub, pause) = (Arc::clone(&self.hub), self.runtime.sleep(LINGER));
            self.runtime.spawn(async move {
                pause.await;
                hub.report(Report::Lingered { peer, connection });
            });
        }
        true
    }

    /// Makes room at the relay for a link to `moving` that needs another circuit. Its present one will not linger.
    pub(super) fn stop_lingering(&mut self, moving: PeerId) {
        let mut lingering = Vec::new();
        for (id, known) in &mut self.connections {
            match known.linger {
                Linger::Now => lingering.push((known.facts.peer, *id)),
                Linger::WhenRetired if known.facts.peer == moving => known.linger = Linger::Never,
                Linger::WhenRetired | Linger::Never => {}
            }
        }
        lingering.into_iter().for_each(|(peer, id)| _ = self.close_if_own(peer, id));
    }
}

#[cfg(test)]
#[cfg(not(target_family = "wasm"))]
mod tests {
    use std::future::poll_fn;

    use libp2p::Multiaddr;
    use libp2p::core::Endpoint;
    use libp2p::core::transport::PortUse;
    use libp2p::swarm::{NetworkBehaviour, ToSwarm};
    use paxoskv_links::Secret;
    use paxoskv_links::runtime::Instant;

    use super::*;
    use crate::BehaviourConfig;

    type Step = fn(&mut Behaviour, PeerId, ConnectionId);

    const NOTHING: Step = |_, _, _| {};
    const ANOTHER_LINK_MOVES: Step = |behaviour, _, _| needs_circuit(behaviour, PeerId::random());

    fn way() -> Multiaddr {
        "/memory/1/p2p-circuit".parse().unwrap()
    }

    fn needs_circuit(behaviour: &mut Behaviour, peer: PeerId) {
        let (reply, _) = tokio::sync::oneshot::channel();
        behaviour.handle_report(Report::NeedsCircuit { peer, way: way(), reply });
    }

    /// Dials a circuit and retires it between two steps. Returns the virtual time until it is closed.
    async fn lingering(before: Step, after: Step) -> Duration {
        let config = BehaviourConfig::new("test", Secret::new(b"the cluster's secret").unwrap());
        let (mut behaviour, _transport) = Behaviour::new(PeerId::random(), config).unwrap();
        let (peer, id) = (PeerId::random(), ConnectionId::new_unchecked(usize::MAX));
        behaviour.own_dials.insert(id);
        behaviour
            .handle_established_outbound_connection(id, peer, &way(), Endpoint::Dialer, PortUse::New)
            .unwrap();
        before(&mut behaviour, peer, id);
        let retired = Instant::now();
        behaviour.retire(peer, id);
        after(&mut behaviour, peer, id);
        while !matches!(poll_fn(|cx| behaviour.poll(cx)).await, ToSwarm::CloseConnection { .. }) {}
        retired.elapsed()
    }

    #[tokio::test(start_paused = true)]
    async fn a_duplicate_stays_open_to_punch_a_hole() {
        assert_eq!(lingering(NOTHING, NOTHING).await, LINGER);
        assert_eq!(lingering(ANOTHER_LINK_MOVES, Behaviour::retire).await, LINGER);
    }

    #[tokio::test(start_paused = true)]
    async fn a_link_that_needs_a_circuit_gets_room() {
        assert_eq!(lingering(NOTHING, ANOTHER_LINK_MOVES).await, Duration::ZERO);
        assert_eq!(
            lingering(|behaviour, peer, _| needs_circuit(behaviour, peer), NOTHING).await,
            Duration::ZERO
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_direct_link_needs_no_circuit() {
        let direct: Step = |behaviour, peer, _| {
            behaviour.schedule.link_up(ConnectionId::new_unchecked(0), peer, Path::Direct)
        };
        assert_eq!(lingering(direct, NOTHING).await, Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn a_lingering_circuit_takes_no_new_link() {
        lingering(NOTHING, |behaviour, peer, id| assert!(!behaviour.admit(id, peer))).await;
    }
}
