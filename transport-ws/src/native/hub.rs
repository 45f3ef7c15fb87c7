//! State shared by the transport and its tasks.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use paxoskv_links::inbox::Events;
use paxoskv_links::{LinkSettings, random};
use tokio::sync::{OnceCell, Semaphore};
use tokio_rustls::TlsConnector;

use super::config::{SetupError, WsConfig};
use super::guard::Guard;
use super::waiting::Waiting;
use crate::address::Address;
use crate::relay::Name;

/// The maximum number of local IP addresses to remember. Further ones are ignored.
const MAX_LOCAL_IPS: usize = 16;

/// The transport's link table.
pub(super) type Links = paxoskv_links::Hub<Path>;

/// How a link reaches its peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Path {
    Direct,
    Relayed,
}

pub(super) struct Hub {
    pub(super) config: WsConfig,
    pub(super) links: Arc<Links>,
    pub(super) guard: Guard,
    /// Limits concurrent incoming handshakes.
    pub(super) handshakes: Arc<Semaphore>,
    /// Created on first use.
    pub(super) tls: OnceCell<TlsConnector>,
    /// The nodes waiting at this relay.
    pub(super) waiting: Waiting,
    /// This node's name at relays.
    pub(super) name: Name,
    local_ips: Mutex<BTreeSet<IpAddr>>,
}

impl Hub {
    pub(super) fn new(config: WsConfig) -> Result<(Arc<Self>, Events), SetupError> {
        let (links, events) = Links::new(config.link.clone());
        let hub = Self {
            guard: Guard::new(&config.allow_origins, &config.allow_hosts)?,
            handshakes: Arc::new(Semaphore::new(config.link.max_handshakes)),
            tls: OnceCell::new(),
            waiting: Waiting::new(config.max_relays),
            name: Name::new(random()?, config.secret.as_ref()),
            local_ips: Mutex::default(),
            links: Arc::new(links),
            config,
        };
        Ok((Arc::new(hub), events))
    }

    pub(super) fn settings(&self) -> &LinkSettings {
        &self.links.settings
    }

    fn local_ips(&self) -> MutexGuard<'_, BTreeSet<IpAddr>> {
        // The set is never left half-updated, so poisoning is harmless.
        self.local_ips.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records an address that this machine has.
    pub(super) fn record_local(&self, local: SocketAddr) {
        let ip = local.ip().to_canonical();
        let scoped = matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local()); // Useless to peers.
        let mut ips = self.local_ips();
        if !scoped && !ip.is_unspecified() && ips.len() < MAX_LOCAL_IPS {
            ips.insert(ip);
        }
    }

    /// The addresses to advertise, with loopback addresses last.
    pub(super) fn addresses(&self) -> Vec<Address> {
        let Some(listen) = self.config.listen else { return Vec::new() };
        if !listen.ip().is_unspecified() {
            return vec![listen.into()];
        }
        let mut ips: Vec<IpAddr> =
            self.local_ips().iter().copied().filter(|ip| ip.is_ipv4() || listen.is_ipv6()).collect();
        ips.sort_by_key(IpAddr::is_loopback);
        ips.into_iter().map(|ip| SocketAddr::new(ip, listen.port()).into()).collect()
    }

    /// Whether this address leads to this node.
    pub(super) fn is_own(&self, address: &Address) -> bool {
        let Some(listen) = self.config.listen else { return false };
        if address.tls || address.port != listen.port() {
            return false;
        }
        let everywhere = listen.ip().is_unspecified();
        match address.ip() {
            Some(ip) if ip == listen.ip().to_canonical() => true,
            Some(ip) => everywhere && (ip.is_loopback() || self.local_ips().contains(&ip)),
            None => address.host == "localhost" && (everywhere || listen.ip().is_loopback()),
        }
    }
}
