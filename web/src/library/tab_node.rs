//! A tab that has joined.

use std::time::Duration;

use futures::StreamExt;
use js_sys::Function;
use paxoskv_core::{Cluster, Error, PendingWrite, Seat};
use wasm_bindgen::{JsCast, JsValue};
use wasm_bindgen_futures::spawn_local;

use super::script::{Tab, settle};

/// A handle to this tab's part in a cluster. Created by [`tabs`](crate::tabs).
///
/// The node keeps running when the handle is dropped. It stops on [`leave`](Self::leave), when the user leaves the page
/// (`pagehide`), or when the site's data is cleared. Calls then fail with [`Error::Closed`], and
/// [`stopped`](Self::stopped) has the reason. Start a new node to continue, as after the browser's Back button.
///
/// # Frozen pages
///
/// When the browser freezes the page, its seats move to other tabs, and its sessions end, except those with a TTL and
/// the [node's own](Cluster::session). Their locks and leaderships count as lost before another tab can take them.
/// Waiting lock requests queue again when the page resumes.
///
/// # Full storage
///
/// A write that does not fit fails with [`Error::Storage`] and has no effect. Reads, erases and locks keep working. If
/// other data takes even the space reserved for those, they wait until there is space or their timeout elapses.
#[derive(Clone, Debug)]
pub struct TabNode {
    cluster: Cluster,
    tab: Tab,
}

impl TabNode {
    pub(super) fn new(cluster: Cluster, tab: Tab) -> Self {
        let (writes, host) = (cluster.pending_writes().take_until(settle(tab.stopped())), tab.clone());
        spawn_local(async move { writes.for_each_concurrent(None, |write| admit(&host, write)).await });
        Self { cluster, tab }
    }

    /// Returns the [`Cluster`] handle, which provides puts, gets, locks and all other operations.
    ///
    /// The handle belongs to an observer, so its sessions are unaffected when seats move between tabs.
    pub fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// Returns the seats that this tab holds now, in ascending order.
    pub fn seats(&self) -> Vec<Seat> {
        self.tab.seats().into_iter().filter_map(Seat::new).collect()
    }

    /// Lets the holders of this tab's locks, leaderships and names stop, for up to `limit`, and then
    /// [leaves](Self::leave). See [`Cluster::drain`] for the steps. A page that closes cannot wait for this.
    pub async fn drain(&self, limit: Duration) {
        self.cluster.stop_holders(limit).await;
        self.leave().await;
    }

    /// Releases this tab's locks, except those with a TTL, and waits until its seats are free for other tabs.
    pub async fn leave(&self) {
        self.tab.leave();
        self.stopped().await.ok();
    }

    /// Waits until the node has stopped. Returns `Ok` after [`leave`](Self::leave) or `pagehide`.
    ///
    /// # Errors
    /// * [`Error::Storage`] if the site's data was cleared, or the stores failed or were upgraded by a newer release.
    /// * [`Error::Outdated`] if a tab with a newer protocol has taken over.
    /// * [`Error::Refused`] if the other tabs refused this one.
    pub async fn stopped(&self) -> Result<(), Error> {
        match settle(self.tab.stopped()).await {
            Ok(_) | Err(Error::Closed) => Ok(()),
            Err(error) => Err(error),
        }
    }
}

/// Reserves storage space for the duration of a write.
async fn admit(tab: &Tab, write: PendingWrite) {
    match settle(tab.admit(write.size())).await {
        Ok(release) => {
            write.admit().await;
            release.unchecked_into::<Function>().call0(&JsValue::UNDEFINED).ok();
        }
        Err(error) => write.refuse(error),
    }
}
