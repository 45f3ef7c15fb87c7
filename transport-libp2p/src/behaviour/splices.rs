//! The spliced links that this side has accepted, and where their next streams go.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use futures::channel::mpsc;
use libp2p::PeerId;

use super::report::Circuit;

/// A link's random ID.
pub(super) type Id = [u8; 16];

/// See the [module](self).
#[derive(Default)]
pub(super) struct Splices(Mutex<HashMap<(PeerId, Id), mpsc::Sender<Circuit>>>);

impl Splices {
    fn all(&self) -> MutexGuard<'_, HashMap<(PeerId, Id), mpsc::Sender<Circuit>>> {
        // The map is never left half-updated, so poisoning is harmless.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds a link, and returns its later streams.
    pub(super) fn add(&self, peer: PeerId, id: Id) -> mpsc::Receiver<Circuit> {
        let (mut all, (next, streams)) = (self.all(), mpsc::channel(0));
        all.retain(|_, next| !next.is_closed());
        all.insert((peer, id), next);
        streams
    }

    /// Returns whether the link has taken the stream.
    pub(super) fn pass_on(&self, peer: PeerId, id: Id, circuit: Circuit) -> bool {
        self.all().get_mut(&(peer, id)).is_some_and(|next| next.try_send(circuit).is_ok())
    }
}
