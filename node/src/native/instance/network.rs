//! Requests to other instances.

use paxoskv_core::instance;
use paxoskv_links::Secret;
use paxoskv_transport_ws::Fetcher;
use paxoskv_transport_ws::peers::report_address;

use super::binding;
use super::peers::List;

pub(super) struct Network {
    /// `None` for a client, which asks only the addresses that it is given.
    pub(super) peers: Option<List>,
    pub(super) fetcher: Fetcher,
    #[cfg_attr(not(feature = "libp2p"), expect(dead_code, reason = "the fetcher has its own copy"))]
    pub(super) secret: Option<Secret>,
}

impl instance::Network for Network {
    async fn resolve(&self) -> Result<Vec<String>, String> {
        binding::resolve(self.peers.as_ref().ok_or("there are no peers")?).await
    }

    async fn ask(&self, address: &str, request: Option<Vec<u8>>) -> Result<Vec<u8>, String> {
        #[cfg(feature = "libp2p")]
        if address.trim_start().starts_with('/') {
            return super::swarm::ask(self.secret.clone(), address, request).await;
        }
        self.fetcher.fetch(&report_address(address)?, request).await
    }
}
