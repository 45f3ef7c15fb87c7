//! Single messages over authenticated connections.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use paxoskv_links::frames::Incoming;

use super::connect::connect;
use super::hub::Hub;
use crate::address::Address;

/// A client for servers that send one frame and close. This is not a stable API.
pub struct Fetcher {
    hub: Arc<Hub>,
    /// Varies the time limits, and the order of a name's addresses.
    failures: AtomicU32,
}

impl Fetcher {
    pub(super) fn new(hub: Arc<Hub>) -> Self {
        Self { hub, failures: AtomicU32::new(0) }
    }

    /// Connects once, and returns the first frame. The caller must apply a timeout.
    ///
    /// # Errors
    /// The reason why there is none.
    pub async fn fetch(&self, address: &Address) -> Result<Vec<u8>, String> {
        // Counted in advance, because the caller's timeout cancels this future.
        let turn = self.failures.fetch_add(1, Ordering::Relaxed);
        let ready = connect(&self.hub, address, turn).await.map_err(|failure| failure.reason().to_owned())?;
        self.failures.fetch_sub(1, Ordering::Relaxed);
        match ready.first_frame(&self.hub).await {
            Incoming::Frame(bytes) => Ok(bytes),
            Incoming::Closed(_, reason) | Incoming::Broken(reason) => Err(reason),
            Incoming::Invalid(goodbye) => Err(goodbye.reason),
        }
    }
}
