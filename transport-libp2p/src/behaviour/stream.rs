//! A stream that ends with its connection. Yamux does not wake a stream's reader if this side closes the connection.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use futures::channel::oneshot;
use futures::future::{FusedFuture, Shared};
use futures::{AsyncRead, AsyncWrite, FutureExt};

/// Dropping it ends the streams of a connection, once they have no data left.
pub(super) struct Lifetime {
    _alive: oneshot::Sender<()>,
    closed: Shared<oneshot::Receiver<()>>,
}

impl Lifetime {
    pub(super) fn new() -> Self {
        let (alive, closed) = oneshot::channel();
        Self { _alive: alive, closed: closed.shared() }
    }

    pub(super) fn bind(&self, inner: libp2p::Stream) -> Stream {
        Stream { inner, closed: self.closed.clone() }
    }
}

#[derive(Debug)]
pub(super) struct Stream {
    inner: libp2p::Stream,
    closed: Shared<oneshot::Receiver<()>>,
}

impl AsyncRead for Stream {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<usize>> {
        // This comes first, so that data that arrives just before the close is not missed.
        let is_closed = self.closed.is_terminated() || self.closed.poll_unpin(cx).is_ready();
        match Pin::new(&mut self.inner).poll_read(cx, into) {
            Poll::Pending if is_closed => Poll::Ready(Ok(0)),
            polled => polled,
        }
    }
}

impl AsyncWrite for Stream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, from: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.inner).poll_write(cx, from)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_flush(cx)
    }

    fn poll_close(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_close(cx)
    }
}
