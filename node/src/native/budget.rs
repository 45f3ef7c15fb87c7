//! Divides the limit on open files among a node's users.
//!
//! Everything that a client can keep open has its own share. The shares add up to less than the listener's connections,
//! so a new connection always finds a place, and the listener cannot take the descriptors of the store.

use paxoskv_core::Settings;
use paxoskv_links::LinkSettings;
#[cfg(feature = "_ws")]
use paxoskv_transport_ws::{Server, Tls, WsConfig};

use crate::limits::HttpBudget;

/// The smallest limit that is divided. Lower ones are treated like this one.
const MIN_FILES: usize = 128;

/// The limit on connections that keep the node waiting. It bounds their memory.
#[cfg(feature = "_ws")]
const MAX_IDLE: usize = 2_048;

/// The optional parts of a node that need descriptors.
#[derive(Clone, Copy)]
pub(crate) struct Uses {
    pub(crate) http: bool,
    pub(crate) libp2p: bool,
}

/// A node's limits, in file descriptors unless stated otherwise.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(not(feature = "_ws"), allow(dead_code))]
pub(crate) struct Budget {
    /// Outgoing WebSockets. At least as many again are reserved for the store and the runtime.
    dials: usize,
    /// All libp2p connections, or 0 without libp2p.
    libp2p: usize,
    /// All connections to the listen address. The remaining fields are shares of this.
    connections: usize,
    /// Links per transport, including those whose peer has not introduced itself.
    links: usize,
    /// Relayed connections, which take two descriptors each.
    relays: usize,
    #[cfg_attr(not(feature = "_http"), allow(dead_code))]
    pub(crate) http: HttpBudget,
}

impl Budget {
    /// Divides `files`, or the process's limit if that is lower.
    pub(crate) fn new(files: usize, settings: &Settings, uses: Uses) -> Self {
        Self::divide(files.min(open_file_limit()), settings.links_with_unauthenticated(), uses)
    }

    fn divide(files: usize, max_links: usize, uses: Uses) -> Self {
        let files = files.clamp(MIN_FILES, 1 << 24);
        let reserved = (files / 8).clamp(48, 512);
        let libp2p = if uses.libp2p { (files / 4).min(max_links.saturating_mul(3).max(512)) } else { 0 };
        let connections = files - reserved - libp2p;
        let share = |of_32: usize, most: usize| (connections * of_32 / 32).min(most);
        let links = share(if uses.http { 6 } else { 24 }, max_links);
        let links = if uses.libp2p { links.min(libp2p / 3) } else { links };
        let (relays, arrivals) = (share(1, 512).div_ceil(2), share(4, 512));
        let (requests, writes, holders, waiters) = (share(4, 384), share(2, 96), share(1, 96), share(4, 384));
        let others = links + 2 * relays + arrivals + requests + writes + holders + waiters;
        let http =
            HttpBudget { requests, writes, holders, waiters, streams: connections.saturating_sub(others) };
        Self { dials: reserved / 2, libp2p, connections, links, relays, http }
    }

    /// Keeps the core's link limit below the transports', because only the core can tell a seat from an observer.
    pub(crate) fn limit_core(&self, settings: &mut Settings) {
        let wanted = settings.links_with_unauthenticated();
        if self.links < wanted {
            let allowance = (wanted - settings.max_links).min(self.links / 4);
            settings.max_links = settings.max_links.min(self.links - allowance);
            tracing::info!(
                "the open-file limit allows {} links and {} connections; raise it to serve more clients",
                settings.max_links,
                self.connections
            );
        }
    }

    #[cfg(feature = "_ws")]
    pub(crate) fn limit_ws(&self, mut config: WsConfig) -> WsConfig {
        config.link.max_links = self.links;
        config.link.max_addresses = self.dials;
        config.max_relays = self.relays;
        config
    }

    /// libp2p allows two connections for each link and two for each handshake. The rest of its share is for dialling.
    #[cfg_attr(not(feature = "libp2p-behaviour"), allow(dead_code))]
    pub(crate) fn limit_libp2p(&self, mut link: LinkSettings) -> LinkSettings {
        link.max_handshakes = link.max_handshakes.min(self.libp2p / 12);
        link.max_addresses = link.max_addresses.min(self.libp2p / 6);
        link.max_links = self.links;
        link
    }

    #[cfg(feature = "_ws")]
    pub(crate) fn server(&self, tls: Tls) -> Server {
        let mut server = Server::default();
        (server.tls, server.max_connections, server.max_idle) = (tls, self.connections, MAX_IDLE);
        server.max_unread = server.max_unread.min((crate::limits::memory_limit() / 8) as usize);
        server
    }
}

/// The soft limit on open files.
#[cfg_attr(not(feature = "_ws"), allow(unreachable_pub))]
pub fn open_file_limit() -> usize {
    #[cfg(unix)]
    if let Ok((soft, _)) = nix::sys::resource::getrlimit(nix::sys::resource::Resource::RLIMIT_NOFILE) {
        return usize::try_from(soft).unwrap_or(usize::MAX);
    }
    usize::MAX
}

#[cfg(test)]
mod tests {
    use super::*;

    fn divide(files: usize, libp2p: bool) -> (Budget, usize) {
        let mut settings = Settings::default();
        let budget =
            Budget::divide(files, settings.links_with_unauthenticated(), Uses { http: true, libp2p });
        budget.limit_core(&mut settings);
        (budget, settings.max_links)
    }

    #[test]
    fn full_shares_leave_descriptors_for_the_store_and_new_connections() {
        for (files, libp2p) in (MIN_FILES..30_000).flat_map(|files| [(files, false), (files, true)]) {
            let (budget, core_links) = divide(files, libp2p);
            let HttpBudget { requests, writes, holders, waiters, streams } = budget.http;
            let shares = [requests, writes, holders, waiters, streams, budget.links, 2 * budget.relays];
            assert!(!shares.contains(&0) && core_links < budget.links, "{budget:?}");
            assert!(shares.iter().sum::<usize>() + 6 <= budget.connections, "{budget:?}");
            let link = budget.limit_libp2p(LinkSettings::default());
            let swarm =
                usize::from(libp2p) * (2 * (link.max_links + link.max_handshakes) + link.max_addresses);
            assert!(budget.connections + budget.dials + swarm + 24 <= files, "{budget:?}");
        }
    }

    #[test]
    fn matches_the_documented_limits() {
        let limits = |files| {
            let (Budget { http, relays, connections, .. }, links) = divide(files, false);
            [connections, links, relays, http.requests, http.writes, http.holders, http.waiters, http.streams]
        };
        assert_eq!(limits(1_024), [896, 126, 14, 112, 56, 28, 112, 280]);
        assert_eq!(limits(65_536), [65_024, 1_024, 256, 384, 96, 96, 384, 61_952]);
    }
}
