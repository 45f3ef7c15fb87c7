//! The calls of an instance to its own nodes.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use futures::channel::oneshot;
use futures::{FutureExt, StreamExt};

use crate::api::call::{Call, Caller, Limit};
use crate::api::{Cluster, Shared};
use crate::driver::Command;
use crate::types::{ClusterId, NodeView};
use crate::wire::{Op, Outcome};

/// The node with the store, for an instance's observer. It dangles while no such node runs. Other nodes have `None`.
#[derive(Default)]
pub(in crate::api) struct Partner(Mutex<Option<Weak<Shared>>>);

impl Partner {
    fn get(&self) -> MutexGuard<'_, Option<Weak<Shared>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Call {
    /// Runs an operation that describes a node at the instance's other node. Returns `None` if there is none, or it
    /// stops meanwhile. The observer would send the operation to any seat.
    pub(super) async fn at(&self, partner: Option<Cluster>, op: Op) -> Option<Outcome> {
        let cluster = partner?;
        // Each node has its own clock.
        let left = self.due.at().map_or(Duration::MAX, |due| due.saturating_sub(self.cluster.now()));
        Caller { cluster, limit: Limit::Within(left) }.begin().run_boxed(op).await.ok()
    }
}

impl Cluster {
    /// Makes this observer's status and reports those of its instance's other node.
    pub(crate) fn pair_with(&self, node: Option<&Self>) {
        *self.shared.partner.get() = Some(node.map_or_else(Weak::new, |node| Arc::downgrade(&node.shared)));
    }

    pub(super) fn is_paired(&self) -> bool {
        self.shared.partner.get().is_some()
    }

    /// For an instance's observer, returns the instance's other node while that runs. This is not a stable API.
    #[doc(hidden)]
    pub fn partner(&self) -> Option<Self> {
        let shared = self.shared.partner.get().as_ref()?.upgrade()?;
        (!self.shared.commands.is_closed()).then_some(Self { shared, user: self.user })
    }

    /// That node, while it holds a seat.
    pub(super) fn own_seat(&self) -> Option<Self> {
        let node = self.partner()?;
        node.statuses().next().now_or_never().flatten()?.seats_store(node.store()).then_some(node)
    }

    /// `None` once the node has stopped.
    pub(crate) async fn view(&self) -> Option<NodeView> {
        let (reply, view) = oneshot::channel();
        self.shared.send(Command::View { reply }).ok()?;
        view.await.ok()
    }

    /// Moves an observer to the cluster that has replaced its own.
    pub(crate) async fn move_to(&self, cluster: ClusterId) {
        let (done, moved) = oneshot::channel();
        self.shared.send(Command::MoveTo { cluster, done }).ok();
        moved.await.ok();
        // The new cluster may lack some entries, and so choose others.
        self.shared.known.clear();
    }

    pub(crate) fn redial(&self) {
        self.shared.send(Command::Redial).ok();
    }

    pub(crate) fn session_grace(&self) -> Duration {
        self.shared.settings.session_grace
    }
}
