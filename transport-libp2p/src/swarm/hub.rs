//! State shared by the transport and its tasks.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use libp2p::PeerId;
use paxoskv_core::transport::CloseReason;
use paxoskv_links::inbox::Events;
use tokio::sync::mpsc;

use super::config::Libp2pConfig;
use super::report::Report;
use crate::peers::Peers;

/// This transport's data for each link.
#[derive(Debug)]
pub(super) struct About {
    pub(super) peer: PeerId,
    /// Whether the link goes through a relay.
    pub(super) relayed: bool,
}

/// The transport's link table.
pub(super) type Links = paxoskv_links::Hub<About>;

pub(super) struct Hub {
    pub(super) config: Libp2pConfig,
    pub(super) peers: Peers,
    pub(super) links: Arc<Links>,
    /// Bounded in practice: each connection sends a few reports, and connections are limited.
    reports: mpsc::UnboundedSender<Report>,
    /// The advertised addresses.
    addresses: Mutex<Vec<String>>,
}

impl Hub {
    pub(super) fn new(
        config: Libp2pConfig,
        peers: Peers,
    ) -> (Arc<Self>, Events, mpsc::UnboundedReceiver<Report>) {
        let (links, events) = Links::new(config.link.clone());
        let (reports, reported) = mpsc::unbounded_channel();
        let hub = Self { config, peers, links: Arc::new(links), reports, addresses: Mutex::default() };
        (Arc::new(hub), events, reported)
    }

    pub(super) fn report(&self, report: Report) {
        // If the swarm is gone, so is the transport.
        let _ = self.reports.send(report);
    }

    /// Closes the relayed links to a peer in favour of a direct one, and waits until they are down. Otherwise the core
    /// would choose between the duplicates by its own rules.
    pub(super) async fn replace_relayed(&self, peer: PeerId) {
        for link in self.links.find(|about| about.peer == peer && about.relayed) {
            tracing::debug!(%peer, link = link.0, "replacing a relayed link with a direct one");
            self.links.close(link, CloseReason::Duplicate { kept: link });
            self.links.until_down(link).await;
        }
    }

    fn own_addresses(&self) -> MutexGuard<'_, Vec<String>> {
        // The list is never left half-updated, so poisoning is harmless.
        self.addresses.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn addresses(&self) -> Vec<String> {
        self.own_addresses().clone()
    }

    /// Advertises an address through `relay`, which works once a reservation is granted.
    pub(super) fn reached_through(&self, relay: PeerId, way: &str) {
        let address = format!("{way}/p2p/{relay}/p2p-circuit/p2p/{}", self.config.identity.peer_id());
        let mut addresses = self.own_addresses();
        if !addresses.contains(&address) {
            addresses.push(address);
        }
    }

    pub(super) fn set_addresses(&self, addresses: Vec<String>) {
        *self.own_addresses() = addresses;
    }
}
