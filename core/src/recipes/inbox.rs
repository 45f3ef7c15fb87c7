//! The messages that a background task receives for a holder.

use futures::channel::{mpsc, oneshot};
use futures::stream;

use crate::api::{Background, Messages, Received};

/// A stream that waits for its next message.
pub(super) type Reader = oneshot::Sender<Received>;

/// It outlasts the streams that read it, so that their requests can still be answered.
pub(super) struct Inbox {
    _task: Background,
    readers: mpsc::UnboundedSender<Reader>,
}

impl std::fmt::Debug for Inbox {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Inbox").finish_non_exhaustive()
    }
}

impl Inbox {
    /// The `task` gives each of the `readers` one message.
    pub(super) fn new(task: Background, readers: mpsc::UnboundedSender<Reader>) -> Self {
        Self { _task: task, readers }
    }

    pub(super) fn messages(&self) -> Messages {
        Box::pin(stream::unfold(self.readers.clone(), |readers| async move {
            loop {
                let (reader, message) = oneshot::channel();
                readers.unbounded_send(reader).ok()?;
                if let Ok(message) = message.await {
                    return Some((message, readers));
                }
            }
        }))
    }
}
