//! State shared by the transport and its tasks.

use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use paxoskv_links::dialing::Overtime;
use paxoskv_links::inbox::Events;
use paxoskv_links::{LinkSettings, random};
use rustls::RootCertStore;
use tokio::sync::OnceCell;
use tokio::time::Instant;

use super::capacity::{Queue, ThrottledLog};
use super::config::{SetupError, WsConfig};
use super::guard::Guard;
use super::own_ips::OwnIps;
use super::tls::Tls;
use super::waiting::Waiting;
use crate::address::Address;
use crate::relay::Name;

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
    /// Incoming handshakes in progress.
    pub(super) handshakes: Queue,
    pub(super) overtime: Mutex<Overtime<Instant>>,
    pub(super) overload_log: ThrottledLog,
    pub(super) tls: Tls,
    /// Loaded on first use.
    pub(super) system_roots: OnceCell<RootCertStore>,
    /// The nodes waiting at this relay.
    pub(super) waiting: Waiting,
    /// This node's name at relays.
    pub(super) name: Name,
    own_ips: Mutex<OwnIps>,
}

impl Hub {
    pub(super) fn new(config: WsConfig, tls: Tls) -> Result<(Arc<Self>, Events), SetupError> {
        let (links, events) = Links::new(config.link.clone());
        let hub = Self {
            guard: Guard::new(&config.allow_origins, &config.allow_hosts)?,
            handshakes: Queue::default(),
            overtime: Mutex::default(),
            overload_log: ThrottledLog::default(),
            tls,
            system_roots: OnceCell::new(),
            waiting: Waiting::new(config.max_relays),
            name: Name::new(random()?, config.secret.as_ref()),
            own_ips: Mutex::default(),
            links: Arc::new(links),
            config,
        };
        Ok((Arc::new(hub), events))
    }

    pub(super) fn settings(&self) -> &LinkSettings {
        &self.links.settings
    }

    pub(super) fn own_ips(&self) -> MutexGuard<'_, OwnIps> {
        // The lists are never left half-updated, so poisoning is harmless.
        self.own_ips.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The addresses to advertise. With TLS, peers can use only the IP addresses and host names in the certificate.
    pub(super) fn addresses(&self) -> Vec<Address> {
        let Some(listen) = self.config.listen else { return Vec::new() };
        let ips = self.ip_addresses(listen);
        if !self.tls.has_certificate() {
            return ips;
        }
        let at = |host: &str| Address { tls: true, host: host.to_ascii_lowercase(), ..listen.into() };
        let names = self.config.allow_hosts.iter().chain(ips.iter().map(|ip| &ip.host));
        let is_local = !ips.is_empty() && ips.iter().filter_map(Address::ip).all(|ip| ip.is_loopback());
        self.tls.set_hosts(names.clone().cloned().chain(is_local.then(|| "localhost".to_owned())).collect());
        // A name for all nodes does not tell them apart, so peers accept its certificate at their IP addresses.
        let has_shared_name = self.tls.shared_name().is_some_and(|name| self.tls.covers(name));
        let is_usable =
            |host: &&String| self.tls.covers(host) || has_shared_name && host.parse::<IpAddr>().is_ok();
        let covered: Vec<_> = names.filter(is_usable).map(|host| at(host)).collect();
        if !covered.is_empty() || ips.is_empty() {
            return covered;
        }
        if is_local && self.tls.covers("localhost") {
            return vec![at("localhost")];
        }
        ips.iter().map(|ip| at(&ip.host)).collect()
    }

    /// The listener's IP addresses, with loopback addresses last.
    fn ip_addresses(&self, listen: SocketAddr) -> Vec<Address> {
        if !listen.ip().is_unspecified() {
            return vec![listen.into()];
        }
        let ips = self.own_ips().all().into_iter().filter(|ip| ip.is_ipv4() || listen.is_ipv6());
        ips.map(|ip| SocketAddr::new(ip, listen.port()).into()).collect()
    }

    /// Whether this address leads to this node now.
    pub(super) fn is_own(&self, address: &Address) -> bool {
        self.leads_here(address, |ip| self.own_ips().is_local(ip))
    }

    /// Whether this address leads to this node, whichever addresses its interfaces have.
    pub(super) fn is_always_own(&self, address: &Address) -> bool {
        self.leads_here(address, |_| false)
    }

    fn leads_here(&self, address: &Address, is_local: impl Fn(IpAddr) -> bool) -> bool {
        let Some(listen) = self.config.listen else { return false };
        if address.tls && !self.tls.has_certificate() || address.port != listen.port() {
            return false;
        }
        let everywhere = listen.ip().is_unspecified();
        match address.ip() {
            Some(ip) if ip == listen.ip().to_canonical() => true,
            Some(ip) => everywhere && (ip.is_loopback() || is_local(ip)),
            None => address.host == "localhost" && (everywhere || listen.ip().is_loopback()),
        }
    }
}
