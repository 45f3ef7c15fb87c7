//! A write timeout for clients that stop reading.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, Sleep, sleep};

use super::slots::Slot;

/// A stream whose writes fail after blocking for too long. Links are exempt, as they have their own timeouts.
pub(super) struct Impatient<T> {
    io: T,
    /// How long a write may block.
    most: Duration,
    is_link: Arc<AtomicBool>,
    /// The timer for the currently blocked write.
    limit: Option<Pin<Box<Sleep>>>,
    /// Released when the socket closes.
    _slot: Arc<Slot>,
}

impl<T> Impatient<T> {
    pub(super) fn new(io: T, most: Duration, is_link: Arc<AtomicBool>, slot: Arc<Slot>) -> Self {
        Self { io, most, is_link, limit: None, _slot: slot }
    }

    fn check<R>(&mut self, cx: &mut Context<'_>, done: Poll<io::Result<R>>) -> Poll<io::Result<R>> {
        if done.is_ready() || self.is_link.load(Ordering::Relaxed) {
            self.limit = None;
            return done;
        }
        let most = self.most;
        let limit = self.limit.get_or_insert_with(|| Box::pin(sleep(most)));
        ready!(limit.as_mut().poll(cx));
        limit.as_mut().reset(Instant::now() + most);
        Poll::Ready(Err(io::Error::new(io::ErrorKind::TimedOut, "the client stopped reading")))
    }
}

impl<T: AsyncRead + Unpin> AsyncRead for Impatient<T> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_read(cx, buffer)
    }
}

impl<T: AsyncWrite + Unpin> AsyncWrite for Impatient<T> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let done = Pin::new(&mut self.io).poll_write(cx, bytes);
        self.check(cx, done)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let done = Pin::new(&mut self.io).poll_write_vectored(cx, parts);
        self.check(cx, done)
    }

    fn is_write_vectored(&self) -> bool {
        self.io.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let done = Pin::new(&mut self.io).poll_flush(cx);
        self.check(cx, done)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt;

    use super::*;

    const MOST: Duration = Duration::from_millis(20);

    /// Returns both ends of a connection whose 16-byte buffer is full.
    async fn full(is_link: bool) -> (Impatient<tokio::io::DuplexStream>, tokio::io::DuplexStream) {
        let (here, there) = tokio::io::duplex(16);
        let slot = super::super::Slots::new(1, 1, 512 << 20).admit().await.unwrap();
        let mut here = Impatient::new(here, MOST, Arc::new(AtomicBool::new(is_link)), slot);
        here.write_all(&[0; 16]).await.unwrap();
        (here, there)
    }

    #[tokio::test]
    async fn who_reads_nothing_is_not_waited_for_unless_it_is_a_link() {
        let (mut here, _there) = full(false).await;
        assert_eq!(here.write_all(&[0]).await.unwrap_err().kind(), io::ErrorKind::TimedOut);
        let (mut link, _there) = full(true).await;
        assert!(tokio::time::timeout(5 * MOST, link.write_all(&[0])).await.is_err(), "it waits");
    }
}
