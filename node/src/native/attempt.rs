//! Lets a start wait until a cancelled one has freed its port and its data directory.
//!
//! Dropping a start cannot free them at once: a blocking thread may be locking the directory, or the driver may be
//! loading the store.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::timeout;
use tracing::{Span, error_span};

use super::NativeBuilder;

/// After this long a start continues, and reports whatever is still in use.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(60);

/// The work that cancelled starts have left in this process. Each drops its channel's sender when it is done.
static CLEANUPS: Mutex<Vec<(Attempt, watch::Receiver<()>)>> = Mutex::new(Vec::new());

fn unfinished_cleanups() -> MutexGuard<'static, Vec<(Attempt, watch::Receiver<()>)>> {
    let mut cleanups = CLEANUPS.lock().unwrap_or_else(PoisonError::into_inner);
    cleanups.retain(|(_, done)| done.has_changed().is_ok());
    cleanups
}

/// The node that a start is for. Starts of other nodes do not wait for its cleanup.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Attempt {
    cluster: Option<String>,
    seat: Option<u8>,
}

impl Attempt {
    pub(super) fn of(options: &NativeBuilder) -> Self {
        Self { cluster: options.cluster.clone(), seat: options.seat }
    }

    /// Names the node in the log, as its driver does. The span has no parent, because it lasts as long as the node.
    pub(super) fn span(&self) -> Span {
        match self {
            Self { cluster: None, seat: None } => Span::none(),
            Self { cluster, seat } => error_span!(parent: None, "node", cluster, seat),
        }
    }

    pub(super) async fn wait_for_cancelled(&self) {
        let own = |(attempt, done): &(Self, watch::Receiver<()>)| (attempt == self).then(|| done.clone());
        let cleanups = Vec::from_iter(unfinished_cleanups().iter().filter_map(own));
        for mut done in cleanups {
            timeout(CLEANUP_TIMEOUT, done.changed()).await.ok();
        }
    }

    /// Runs `work` on a blocking thread, and returns `None` if it panics. If this future is dropped, the next start
    /// waits until the result has been dropped too.
    #[cfg(feature = "disk")]
    pub(super) async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Option<T> {
        let ((running, done), (sender, result)) = (watch::channel(()), tokio::sync::oneshot::channel());
        let (_cleanup, span) = (Cleanup { attempt: self, done }, Span::current());
        tokio::task::spawn_blocking(move || {
            span.in_scope(|| drop(sender.send(work())));
            drop(running);
        });
        result.await.ok()
    }
}

/// Dropping it makes later starts wait for `done`.
pub(super) struct Cleanup<'a> {
    pub(super) attempt: &'a Attempt,
    pub(super) done: watch::Receiver<()>,
}

impl Drop for Cleanup<'_> {
    fn drop(&mut self) {
        unfinished_cleanups().push((self.attempt.clone(), self.done.clone()));
    }
}

#[cfg(test)]
#[cfg(feature = "disk")]
mod tests {
    use std::sync::{Arc, mpsc};

    use futures::FutureExt;

    use super::*;
    use crate::native;

    #[tokio::test]
    async fn waits_only_for_its_own_cancelled_work() {
        let [attempt, other] = [1, 2].map(|seat| Attempt::of(&native("cancelled").seat(seat)));
        let ((resume, resumed), directory) = (mpsc::channel(), Arc::new(()));
        let locked = Arc::clone(&directory);
        assert!(attempt.blocking(move || resumed.recv().map(|()| locked)).now_or_never().is_none());
        assert!(attempt.wait_for_cancelled().now_or_never().is_none());
        assert!(other.wait_for_cancelled().now_or_never().is_some());
        resume.send(()).unwrap();
        attempt.wait_for_cancelled().await;
        assert_eq!(Arc::strong_count(&directory), 1);
    }
}
