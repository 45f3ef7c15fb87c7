//! The release of dropped TTL sessions and of claims within sessions, for which a node waits before it leaves.

use std::pin::pin;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::{BoxFuture, Either, Shared, select};

use super::Session;
use super::role::Closing;
use crate::api::call::Call;
use crate::api::{Cluster, release_opener};
use crate::driver::{Command, Deadline};
use crate::types::{Error, Lease, SessionId};

/// How long a release is tracked. If a claim has not closed its session by then, only the claim ends.
const CLOSING_TIMEOUT: Duration = Duration::from_secs(60);

/// How long a node that leaves waits for releases, and then again for the ends of their leases alone.
const LEAVING_TIMEOUT: Duration = Duration::from_secs(1);

/// The pause before a node at its request limit tries again to follow a release.
const OVERLOAD_PAUSE: Duration = Duration::from_millis(100);

impl Session {
    pub(super) fn release_in_background(&self) {
        let (shared, (done, pending)) = (&self.cluster.shared, oneshot::channel());
        let due = Deadline::after(shared.published.now(), CLOSING_TIMEOUT);
        let (call, id, may_be_shared) =
            (Call { cluster: self.cluster.clone(), due }, self.id, self.closing == Closing::OpeningClaim);
        let lease = if may_be_shared { self.own_lease() } else { self.closing_lease() };
        shared.releases.add(Release { lease: lease.clone(), over: pending.shared() });
        if !may_be_shared {
            // Unlike a call, this is never refused, and it starts before the caller's next call.
            shared.send(Command::End(lease.clone())).ok();
        }
        let release = async move {
            if !may_be_shared {
                wait_for_end(&call.cluster, &lease, call.cluster.now() + CLOSING_TIMEOUT).await;
            } else if release_opener(&call, id).await.is_err() {
                call.cluster.shared.send(Command::End(lease)).ok();
            }
            drop(done);
        };
        shared.send(Command::Spawn(Box::pin(release))).ok();
    }
}

impl Call {
    /// Closes, in the background, a TTL session whose opening claim has ended. If that fails, the session expires.
    pub(crate) fn close_after_opener(&self, session: SessionId) {
        let call =
            Call { cluster: self.cluster.clone(), due: Deadline::after(self.cluster.now(), CLOSING_TIMEOUT) };
        let close = async move { drop(release_opener(&call, session).await) };
        self.cluster.shared.send(Command::Spawn(Box::pin(close))).ok();
    }
}

/// Returns when the lease has ended or the node has stopped, or at `end`.
fn wait_for_end<'a>(cluster: &'a Cluster, lease: &'a Lease, end: Duration) -> BoxFuture<'a, ()> {
    Box::pin(async move {
        let call = Call { cluster: cluster.clone(), due: Deadline::after(end, Duration::ZERO) };
        while matches!(call.ended(lease).await, Err(Error::Overloaded { .. })) && cluster.now() < end {
            cluster.sleep_until(cluster.now() + OVERLOAD_PAUSE).await.ok();
        }
    })
}

#[derive(Clone)]
struct Release {
    lease: Lease,
    over: Shared<oneshot::Receiver<()>>,
}

/// The releases that run in the background, and some that are over.
#[derive(Default)]
pub(in crate::api) struct Releases(Mutex<Vec<Release>>);

impl Releases {
    fn add(&self, release: Release) {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if all.len() == all.capacity() {
            all.retain(|release| release.over.clone().now_or_never().is_none());
        }
        all.push(release);
    }

    /// Proposes to end their leases, without waiting.
    pub(in crate::api) fn abandon(&self, cluster: &Cluster) {
        let all = std::mem::take(&mut *self.0.lock().unwrap_or_else(PoisonError::into_inner));
        for Release { lease, over } in all {
            if over.now_or_never().is_none() {
                cluster.shared.send(Command::End(lease)).ok();
            }
        }
    }

    /// Waits for them, for a limited time. Closing a claim's session takes several rounds, and ending its lease one.
    pub(in crate::api) async fn finish(&self, cluster: &Cluster) {
        let all = self.0.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let (end, mut late) = (cluster.now().saturating_add(LEAVING_TIMEOUT), Vec::new());
        for Release { lease, over } in all {
            if let Either::Right(_) = select(over, pin!(cluster.sleep_until(end))).await {
                cluster.shared.send(Command::End(lease.clone())).ok();
                late.push(lease);
            }
        }
        for lease in late {
            wait_for_end(cluster, &lease, end + LEAVING_TIMEOUT).await;
        }
    }
}
