//! Requests to other instances.

use paxoskv_core::instance;
use paxoskv_transport_ws::Fetcher;
use paxoskv_transport_ws::peers::{Peers, report_address};

use super::binding;

pub(super) struct Network {
    /// `None` for a client, which asks only the addresses that it is given.
    pub(super) peers: Option<Peers>,
    pub(super) fetcher: Fetcher,
}

impl instance::Network for Network {
    async fn resolve(&self) -> Result<Vec<String>, String> {
        binding::resolve(self.peers.as_ref().ok_or("there are no peers")?).await
    }

    async fn ask(&self, address: &str, request: Option<Vec<u8>>) -> Result<Vec<u8>, String> {
        self.fetcher.fetch(&report_address(address)?, request).await
    }
}
