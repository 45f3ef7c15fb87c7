//! The state that the transport's handle, the behaviour and the links' tasks share.

use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use libp2p::PeerId;
use libp2p::swarm::ConnectionId;
use paxoskv_core::transport::CloseReason;
use paxoskv_links::inbox::Events;
use paxoskv_links::{LinkSettings, Secret};
use tokio::sync::{mpsc, watch};

use super::advertised::Advertised;
use super::report::{Lease, Report};
use super::splices::Splices;
use crate::peers::Peers;
use crate::schedule::Path;

/// This transport's data for each link.
#[derive(Debug)]
pub(super) struct About {
    pub(super) peer: PeerId,
    pub(super) path: Path,
    /// Whether this side has opened it.
    pub(super) dialed: bool,
}

/// Why a node in an application's swarm cannot work.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The behaviour has been dropped, usually with its swarm.
    Dropped,
    /// No peer has accepted the node yet, and one that the application has dialled has refused it for this reason.
    Refused(String),
}

/// The transport's link table.
pub(super) type Links = paxoskv_links::Hub<About>;

/// What a node is to its peers.
pub(crate) struct Role {
    pub(crate) cluster: Option<String>,
    pub(crate) secret: Option<Secret>,
    /// Whether it announces addresses through the members that it has dialled.
    pub(crate) waits_at_relays: bool,
    /// Whether the swarm is the transport's own. Only members and chosen relays can then report this node's address, so
    /// it announces what they observe.
    pub(crate) owns_swarm: bool,
}

pub(super) struct Hub {
    pub(super) me: PeerId,
    pub(super) role: Role,
    pub(super) peers: Peers,
    pub(super) links: Arc<Links>,
    pub(super) splices: Splices,
    pub(super) fault: watch::Sender<Option<Fault>>,
    /// Whether failed dials are logged only at the debug level.
    pub(super) is_muted: AtomicBool,
    /// Bounded in practice: each stream sends a few reports, and streams are limited.
    reports: mpsc::UnboundedSender<Report>,
    advertised: Mutex<Advertised>,
}

impl Hub {
    pub(super) fn new(
        me: PeerId,
        role: Role,
        settings: LinkSettings,
        peers: Peers,
    ) -> (Arc<Self>, Events, mpsc::UnboundedReceiver<Report>) {
        let (links, events) = Links::new(settings);
        let (reports, reported) = mpsc::unbounded_channel();
        let hub = Self {
            me,
            role,
            peers,
            links: Arc::new(links),
            splices: Splices::default(),
            fault: watch::Sender::new(None),
            is_muted: AtomicBool::new(false),
            reports,
            advertised: Mutex::default(),
        };
        (Arc::new(hub), events, reported)
    }

    pub(super) fn report(&self, report: Report) {
        // If the swarm is gone, so are its connections.
        let _ = self.reports.send(report);
    }

    pub(super) fn lease(&self, peer: PeerId, connection: ConnectionId) -> Lease {
        Lease { peer, connection, reports: self.reports.clone() }
    }

    /// Closes the relayed links to a peer in favour of a direct one, and waits until they are down. Otherwise the core
    /// would choose between the duplicates by its own rules.
    pub(super) async fn replace_relayed(&self, peer: PeerId) {
        for link in self.links.find(|about| about.peer == peer && about.path == Path::Relayed) {
            tracing::debug!(%peer, link = link.0, "replacing a relayed link with a direct one");
            self.links.close(link, CloseReason::Duplicate { kept: link });
            self.links.until_down(link).await;
        }
    }

    pub(super) fn advertised(&self) -> MutexGuard<'_, Advertised> {
        // The lists are never left half-updated, so poisoning is harmless.
        self.advertised.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
