//! The nodes waiting at this relay; see [`relay`](crate::relay).

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

use super::socket::Socket;
use crate::relay::Name;

/// The ID from an authenticated name, and a sequence number that distinguishes sockets with the same name.
pub(super) type Key = ([u8; 16], u64);

/// The table of waiting sockets.
pub(super) struct Waiting {
    places: Arc<Semaphore>,
    nodes: Mutex<BTreeMap<Key, oneshot::Sender<Socket>>>,
}

impl Waiting {
    pub(super) fn new(places: usize) -> Self {
        Self { places: Arc::new(Semaphore::new(places)), nodes: Mutex::default() }
    }

    fn nodes(&self) -> MutexGuard<'_, BTreeMap<Key, oneshot::Sender<Socket>>> {
        // The map is never left half-updated, so poisoning is harmless.
        self.nodes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reserves a relay slot, if one is free.
    pub(super) fn place(&self) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.places).try_acquire_owned().ok()
    }

    /// Registers a waiting node, which will receive its peer's socket through `dialer`.
    pub(super) fn enter(&self, name: Name, dialer: oneshot::Sender<Socket>) -> Key {
        let mut nodes = self.nodes();
        let id = name.id();
        let last = nodes.range((id, 0)..=(id, u64::MAX)).next_back().map_or(0, |((_, n), _)| *n);
        nodes.insert((id, last + 1), dialer);
        (id, last + 1)
    }

    pub(super) fn leave(&self, key: &Key) {
        self.nodes().remove(key);
    }

    /// Removes and returns the oldest waiter with this name.
    pub(super) fn take(&self, name: Name) -> Option<oneshot::Sender<Socket>> {
        let mut nodes = self.nodes();
        let id = name.id();
        let first = nodes.range((id, 0)..=(id, u64::MAX)).next().map(|(key, _)| *key)?;
        nodes.remove(&first)
    }
}
