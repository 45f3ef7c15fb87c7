//! Makes a node's requests for one claim reach its queue in the order of their calls.
//!
//! Before it queues, a request may open a session, fetch a nonce or announce an intent, each of which takes a different
//! time. If an exclusive request overtook a shared one, a holder that waits for the latter would never finish.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Poll, Waker};
use std::time::Duration;

use crate::api::Cluster;
use crate::api::call::Call;
use crate::types::{CallId, KeyId};

/// The longest delay. An earlier request may never go on, because its future is no longer polled.
const MAX_DELAY: Duration = Duration::from_secs(2);

/// The keys for which a request queues, in order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Queue {
    None,
    Key,
    /// The gate of a lock that has a marker.
    Gate,
    /// A lock's counter, which gives out tickets in the order of the node's sets.
    Counter,
}

/// The requests in progress, oldest first.
#[derive(Default)]
pub(in crate::api) struct Order(Mutex<Vec<Request>>);

struct Request {
    id: CallId,
    /// The hash of the claim's key. A collision only delays a request.
    claim: u64,
    entered: Queue,
    /// The later requests that wait for this one.
    followers: Vec<Waker>,
}

/// A request's position among those of its node.
pub(crate) struct Position {
    cluster: Cluster,
    id: CallId,
}

impl Position {
    pub(crate) fn last(cluster: &Cluster, claim: &KeyId) -> Self {
        let (id, claim) = (cluster.shared.next_call(), claim.fnv());
        let position = Self { cluster: cluster.clone(), id };
        position.all().push(Request { id, claim, entered: Queue::None, followers: Vec::new() });
        position
    }

    fn all(&self) -> MutexGuard<'_, Vec<Request>> {
        self.cluster.shared.order.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until the earlier requests have entered `queue`. The caller must then send its put without waiting.
    pub(crate) async fn enter(&self, call: &Call, queue: Queue) {
        // The put needs some of the call's time too.
        let now = self.cluster.now();
        let delay = call.due.at().map_or(MAX_DELAY, |due| (due.saturating_sub(now) / 2).min(MAX_DELAY));
        let mut late = pin!(self.cluster.sleep_until(now.saturating_add(delay)));
        poll_fn(|cx| {
            if self.follows(queue, cx.waker()) { late.as_mut().poll(cx).map(drop) } else { Poll::Ready(()) }
        })
        .await;
        self.advance(Some(queue));
    }

    fn follows(&self, queue: Queue, waker: &Waker) -> bool {
        let mut all = self.all();
        let mut backwards = all.iter_mut().rev();
        let Some(own) = backwards.find(|own| own.id == self.id) else { return false };
        let Some(earlier) = backwards.find(|other| other.claim == own.claim && other.entered < queue) else {
            return false;
        };
        if !earlier.followers.last().is_some_and(|last| last.will_wake(waker)) {
            earlier.followers.push(waker.clone());
        }
        true
    }

    /// Records that the request has entered a queue, or else that it is over.
    fn advance(&self, entered: Option<Queue>) {
        let mut all = self.all();
        let Some(index) = all.iter().position(|own| own.id == self.id) else { return };
        let followers = std::mem::take(&mut all[index].followers);
        match entered {
            Some(queue) => all[index].entered = queue,
            None => drop(all.remove(index)),
        }
        drop(all);
        followers.iter().for_each(Waker::wake_by_ref);
    }
}

impl Drop for Position {
    fn drop(&mut self) {
        self.advance(None);
    }
}
