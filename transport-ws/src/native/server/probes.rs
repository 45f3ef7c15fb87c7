//! Closes a connection whose client's machine has gone silent, if a handler asks for that.
//!
//! By default, TCP never notices that on an idle connection, and retransmits for a quarter of an hour on any other. The
//! shorter limit also ends a connection that is not read, so it does not suit watches or links.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use futures::task::AtomicWaker;
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;

/// How long the client's machine may acknowledge nothing.
const SILENCE: Duration = Duration::from_secs(20);

/// The requests of one connection that want it probed.
#[derive(Debug, Default)]
pub(super) struct Probes {
    requests: AtomicUsize,
    /// The task that owns the socket.
    task: AtomicWaker,
}

/// Keeps a connection probed until it is dropped.
pub(super) struct Probing<'a>(&'a Probes);

impl Probes {
    pub(super) fn start(&self) -> Probing<'_> {
        self.requests.fetch_add(1, Ordering::Relaxed);
        self.task.wake();
        Probing(self)
    }
}

impl Drop for Probing<'_> {
    fn drop(&mut self) {
        self.0.requests.fetch_sub(1, Ordering::Relaxed);
        self.0.task.wake();
    }
}

/// A socket whose options follow its [`Probes`]. Handlers cannot set them without a second file descriptor.
pub(super) struct Probed {
    tcp: TcpStream,
    probes: Arc<Probes>,
    is_probing: bool,
}

impl Probed {
    pub(super) fn new(tcp: TcpStream, probes: Arc<Probes>) -> Self {
        Self { tcp, probes, is_probing: false }
    }

    fn set_options(&self) -> io::Result<()> {
        let socket = SockRef::from(&self.tcp);
        // TCP sends no keepalives while data is unacknowledged.
        #[cfg(target_os = "linux")]
        socket.set_tcp_user_timeout(self.is_probing.then_some(SILENCE))?;
        if !self.is_probing {
            return socket.set_keepalive(false);
        }
        let keepalive = TcpKeepalive::new().with_time(SILENCE / 2);
        #[cfg(any(target_os = "linux", target_os = "macos", windows))]
        let keepalive = keepalive.with_interval(SILENCE / 10);
        socket.set_tcp_keepalive(&keepalive)
    }
}

impl AsyncRead for Probed {
    /// The server keeps reading while a handler runs, to notice the connection's end.
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.probes.task.register(cx.waker());
        let is_wanted = self.probes.requests.load(Ordering::Relaxed) > 0;
        if std::mem::replace(&mut self.is_probing, is_wanted) != is_wanted
            && let Err(error) = self.set_options()
        {
            tracing::debug!(%error, "cannot set a connection's keepalive options");
        }
        Pin::new(&mut self.tcp).poll_read(cx, buffer)
    }
}

impl AsyncWrite for Probed {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.tcp).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.tcp).poll_write_vectored(cx, parts)
    }

    fn is_write_vectored(&self) -> bool {
        self.tcp.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.tcp).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.tcp).poll_shutdown(cx)
    }
}
