//! The bounded queue of events from a transport's tasks to the core.

use std::sync::Arc;
use std::task::{Context, Poll};

use paxoskv_core::transport::Event;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

/// The queue's capacity in events. Frames are also limited by total size.
const MAX_EVENTS: usize = 256;

struct Delivery {
    event: Event,
    /// This event's share of the byte budget.
    _bytes: Option<OwnedSemaphorePermit>,
}

/// The error returned when the transport has been dropped and accepts no more events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stopped;

/// The sending half of the event queue, used by the transport's tasks.
#[derive(Debug)]
pub struct Inbox {
    max_bytes: usize,
    bytes: Arc<Semaphore>,
    events: mpsc::Sender<Delivery>,
}

/// The receiving half of the event queue, polled by the core.
#[derive(Debug)]
pub struct Events(mpsc::Receiver<Delivery>);

impl std::fmt::Debug for Delivery {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.event.fmt(f)
    }
}

impl Inbox {
    /// Creates a queue that buffers up to `max_bytes` bytes of frames. A larger frame takes the whole budget.
    #[must_use]
    pub fn new(max_bytes: usize) -> (Self, Events) {
        let (sender, receiver) = mpsc::channel(MAX_EVENTS);
        (Self { max_bytes, bytes: Arc::new(Semaphore::new(max_bytes)), events: sender }, Events(receiver))
    }

    /// Sends an event to the core, waiting for queue capacity if necessary.
    ///
    /// # Errors
    ///
    /// Returns [`Stopped`] if the transport has been dropped.
    pub async fn notify(&self, event: Event) -> Result<(), Stopped> {
        let bytes = match &event {
            Event::Frame { bytes, .. } => {
                let wanted = u32::try_from(bytes.len().min(self.max_bytes)).unwrap_or(u32::MAX);
                Some(Arc::clone(&self.bytes).acquire_many_owned(wanted).await.map_err(|_| Stopped)?)
            }
            _ => None,
        };
        debug_assert!(self.bytes.available_permits() <= self.max_bytes, "the byte budget has grown");
        self.events.send(Delivery { event, _bytes: bytes }).await.map_err(|_| Stopped)
    }

    /// Sends an event to the core, or drops it if the queue is full.
    ///
    /// Use this for events that unauthenticated peers can trigger.
    pub fn try_notify(&self, event: Event) {
        let _ = self.events.try_send(Delivery { event, _bytes: None });
    }

    /// Waits until the transport is dropped.
    pub async fn stopped(&self) {
        self.events.closed().await;
    }

    /// Returns `true` if the transport has been dropped.
    #[must_use]
    pub fn is_stopped(&self) -> bool {
        self.events.is_closed()
    }
}

impl Events {
    /// Polls for the next event. Stays pending for ever once the queue is empty and the [`Inbox`] is dropped.
    pub fn poll(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        match self.0.poll_recv(cx) {
            Poll::Ready(Some(delivery)) => Poll::Ready(delivery.event),
            Poll::Ready(None) | Poll::Pending => Poll::Pending,
        }
    }
}
