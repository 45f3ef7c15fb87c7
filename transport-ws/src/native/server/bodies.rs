//! Request and response bodies that report their progress to the connection's [`Slot`].

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};

use hyper::body::{Body, Bytes, Frame, Incoming, SizeHint};

use super::slots::{Mark, Slot};
use crate::native::capacity::Place;

type Polled<E> = Poll<Option<Result<Frame<Bytes>, E>>>;

/// A request body. The request is stalled from the first wait until the end, so that trickling bytes gains nothing.
pub(super) struct Upload {
    pub(super) body: Incoming,
    pub(super) slot: Arc<Slot>,
    pub(super) stalled: Option<Mark>,
    /// Set once the handler has read the whole body.
    pub(super) is_read: Arc<AtomicBool>,
}

impl Body for Upload {
    type Data = Bytes;
    type Error = hyper::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Polled<Self::Error> {
        let polled = Pin::new(&mut self.body).poll_frame(cx);
        match polled {
            Poll::Pending if self.stalled.is_none() => self.stalled = Some(self.slot.stalled()),
            Poll::Ready(None) => {
                self.stalled = None;
                self.is_read.store(true, Ordering::Relaxed);
            }
            _ => {}
        }
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

/// A response body.
pub(super) struct Download {
    body: axum::body::Body,
    /// Set for a stream, such as server-sent events, which may last for hours. Its handler applies its own limit.
    _busy: Option<Mark>,
    slot: Arc<Slot>,
    /// Set for a complete response. A stream is accounted for frame by frame.
    unread: Option<Arc<Place>>,
}

impl Download {
    pub(super) fn new(body: axum::body::Body, slot: &Arc<Slot>) -> Self {
        let unread = body.size_hint().exact().map(|bytes| Arc::new(slot.unread(bytes)));
        Self { body, _busy: unread.is_none().then(|| slot.busy()), slot: Arc::clone(slot), unread }
    }
}

/// Bytes that count as unread while they are in a send buffer, which outlives the body.
struct Unread {
    bytes: Bytes,
    _place: Arc<Place>,
}

impl AsRef<[u8]> for Unread {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Body for Download {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Polled<Self::Error> {
        let polled = Pin::new(&mut self.body).poll_frame(cx);
        let track = |bytes: Bytes| {
            let place = self.unread.clone().unwrap_or_else(|| Arc::new(self.slot.unread_part(bytes.len())));
            Bytes::from_owner(Unread { bytes, _place: place })
        };
        polled.map_ok(|frame| frame.map_data(track))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
