//! Lets a new behaviour take the place of another in a running swarm.
//!
//! The swarm does not repeat its events for the new one. But the handlers outlive their behaviour, so each reports its
//! connection to the successor, together with what the old behaviour has left.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::Shared;

use super::advertised::Advertised;
use super::circuits::Limits;

/// What a behaviour has learned about its swarm.
#[derive(Debug)]
pub struct Legacy {
    pub(super) advertised: Advertised,
    pub(super) limits: Limits,
}

/// A handler's view of its behaviour.
#[derive(Clone, Debug)]
pub struct Owner {
    /// Set once the node has stopped, after which the swarm no longer speaks the protocol.
    pub(super) is_stopped: Arc<AtomicBool>,
    /// Resolves when the behaviour is dropped.
    pub(super) dropped: Shared<oneshot::Receiver<Arc<Legacy>>>,
}

/// A behaviour's side of the succession.
pub(super) struct Succession {
    pub(super) owner: Owner,
    testament: Option<oneshot::Sender<Arc<Legacy>>>,
    /// Whether it has its predecessor's legacy. Another copy would bring back addresses that have expired since.
    pub(super) has_inherited: bool,
}

impl Succession {
    pub(super) fn new() -> Self {
        let (testament, dropped) = oneshot::channel();
        let owner = Owner { is_stopped: Arc::default(), dropped: dropped.shared() };
        Self { owner, testament: Some(testament), has_inherited: false }
    }

    pub(super) fn bequeath(&mut self, legacy: Legacy) {
        self.testament.take().map(|testament| testament.send(Arc::new(legacy)));
    }
}
