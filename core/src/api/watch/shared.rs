//! Lets a node's watchers of one key share a request, so that a change costs one response per node.
//!
//! A watch request is answered with any state after the one that it names, so it does not matter who sent it, or when.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures::FutureExt;
use futures::future::{BoxFuture, Shared, WeakShared};

use crate::api::found::State;
use crate::types::KeyId;
use crate::wire::Version;

/// A key, and the version and revision that its watchers have seen.
type Position = (KeyId, (Version, Option<u64>));

/// Yields `None` if the request has failed.
type Request = BoxFuture<'static, Option<State>>;

/// The requests in progress.
#[derive(Clone, Default)]
pub(in crate::api) struct SharedWatches(Arc<Mutex<BTreeMap<Position, WeakShared<Request>>>>);

/// Unlists a request when it ends. In a race it unlists the successor, which is then merely not shared.
struct Listed(SharedWatches, Position);

impl Drop for Listed {
    fn drop(&mut self) {
        self.0.requests().remove(&self.1);
    }
}

impl SharedWatches {
    fn requests(&self) -> MutexGuard<'_, BTreeMap<Position, WeakShared<Request>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Joins or starts the request for a position. Any watcher can drive it, and dropping the last one cancels it.
    pub(in crate::api) fn join(
        &self,
        position: Position,
        start: impl FnOnce() -> Request,
    ) -> Shared<Request> {
        let mut requests = self.requests();
        if let Some(request) = requests.get(&position).and_then(WeakShared::upgrade) {
            return request;
        }
        let listed = Listed(self.clone(), position.clone());
        let request = start().inspect(move |_| drop(listed)).boxed().shared();
        requests.extend(request.downgrade().map(|weak| (position, weak)));
        request
    }
}
