//! Background work for the log.

use std::sync::mpsc::{self, TryRecvError};
use std::thread::{self, JoinHandle};

use paxoskv_core::storage::StorageError;

/// Work on a dedicated thread. Dropping the task joins the thread.
pub(super) struct Task<T> {
    result: mpsc::Receiver<Result<T, StorageError>>,
    thread: Option<JoinHandle<()>>,
}

impl<T: Send + 'static> Task<T> {
    /// Starts `work` on a new thread or, if `inline` is set (for tests), runs it immediately.
    pub(super) fn start(
        inline: bool,
        work: impl FnOnce() -> Result<T, StorageError> + Send + 'static,
    ) -> Self {
        let (send, result) = mpsc::sync_channel(1);
        let span = tracing::Span::current();
        let run = move || drop(send.send(span.in_scope(work)));
        if inline {
            run();
            return Self { result, thread: None };
        }
        // If no thread can be started, the sender is dropped, and the result is an error.
        let thread = thread::Builder::new().name("paxoskv-log".into()).spawn(run).ok();
        Self { result, thread }
    }

    /// The result, if the work is done.
    pub(super) fn poll(&self) -> Option<Result<T, StorageError>> {
        match self.result.try_recv() {
            Ok(result) => Some(result),
            Err(TryRecvError::Empty) => None,
            Err(TryRecvError::Disconnected) => Some(Err(ended())),
        }
    }

    pub(super) fn is_running(&self) -> bool {
        self.thread.as_ref().is_some_and(|thread| !thread.is_finished())
    }

    /// Waits until [`poll`](Self::poll) has the result.
    pub(super) fn join(&mut self) {
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }

    /// Waits for the result.
    pub(super) fn wait(self) -> Result<T, StorageError> {
        self.result.recv().unwrap_or_else(|_| Err(ended()))
    }
}

impl<T> Drop for Task<T> {
    fn drop(&mut self) {
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

fn ended() -> StorageError {
    StorageError::Failed("a background storage thread has stopped or could not be started".into())
}
