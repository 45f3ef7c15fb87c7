//! Limits what a peer may send before it has authenticated.
//!
//! Data on unread streams is buffered up to each stream's window. Across all streams and connections allowed to
//! unauthenticated peers, that could approach a gigabyte. A connection is therefore closed if its peer sends much more
//! than a handshake needs before authenticating. QUIC is limited by a small connection-level window instead.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use futures::future::BoxFuture;
use futures::{AsyncRead, AsyncWrite, FutureExt, TryFutureExt};
use libp2p::core::upgrade::{InboundConnectionUpgrade, OutboundConnectionUpgrade, UpgradeInfo};
use libp2p::identity::Keypair;
use libp2p::{PeerId, noise};

use crate::peers::{ALLOWANCE, PeerState, Peers};

impl Peers {
    /// Returns a constructor for the security upgrade that enforces the allowance.
    pub(crate) fn guard(&self) -> impl FnOnce(&Keypair) -> Result<Guard, noise::Error> + use<> {
        let peers = self.clone();
        |key| Ok(Guard { noise: noise::Config::new(key)?, peers })
    }
}

/// A Noise upgrade that counts the bytes received.
#[derive(Clone)]
pub(crate) struct Guard {
    noise: noise::Config,
    peers: Peers,
}

impl UpgradeInfo for Guard {
    type Info = <noise::Config as UpgradeInfo>::Info;
    type InfoIter = <noise::Config as UpgradeInfo>::InfoIter;

    fn protocol_info(&self) -> Self::InfoIter {
        self.noise.protocol_info()
    }
}

/// A peer and its encrypted socket.
type Secured<C> = (PeerId, Counted<noise::Output<C>>);

impl<C: AsyncRead + AsyncWrite + Unpin + Send + 'static> InboundConnectionUpgrade<C> for Guard {
    type Output = Secured<C>;
    type Error = noise::Error;
    type Future = BoxFuture<'static, Result<Secured<C>, noise::Error>>;

    fn upgrade_inbound(self, socket: C, info: Self::Info) -> Self::Future {
        let Self { noise, peers } = self;
        noise.upgrade_inbound(socket, info).map_ok(move |secured| counted(&peers, secured)).boxed()
    }
}

impl<C: AsyncRead + AsyncWrite + Unpin + Send + 'static> OutboundConnectionUpgrade<C> for Guard {
    type Output = Secured<C>;
    type Error = noise::Error;
    type Future = BoxFuture<'static, Result<Secured<C>, noise::Error>>;

    fn upgrade_outbound(self, socket: C, info: Self::Info) -> Self::Future {
        let Self { noise, peers } = self;
        noise.upgrade_outbound(socket, info).map_ok(move |secured| counted(&peers, secured)).boxed()
    }
}

fn counted<C>(peers: &Peers, (peer, socket): (PeerId, C)) -> (PeerId, Counted<C>) {
    (peer, Counted { state: peers.state(peer), socket })
}

/// A socket that fails when an unauthenticated peer exceeds its allowance.
pub(crate) struct Counted<C> {
    state: Arc<PeerState>,
    socket: C,
}

impl<C: AsyncRead + Unpin> AsyncRead for Counted<C> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<usize>> {
        let read = ready!(Pin::new(&mut self.socket).poll_read(cx, into))?;
        Poll::Ready(if self.state.allows(read) {
            Ok(read)
        } else {
            let limit = format!("the peer sent more than {ALLOWANCE} bytes before authenticating");
            Err(io::Error::new(io::ErrorKind::PermissionDenied, limit))
        })
    }
}

impl<C: AsyncWrite + Unpin> AsyncWrite for Counted<C> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, from: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write(cx, from)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(cx)
    }

    fn poll_close(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_close(cx)
    }
}

#[cfg(test)]
mod tests {
    use futures::AsyncReadExt;
    use futures::executor::block_on;
    use futures::io::Cursor;

    use super::*;

    #[test]
    fn all_connections_of_a_peer_share_what_it_may_send_and_what_it_has_proven() {
        let peers = Peers::default();
        let peer = PeerId::random();
        let sent = vec![1; ALLOWANCE / 2 + 1];
        let mut sockets = [(); 2].map(|()| counted(&peers, (peer, Cursor::new(sent.clone()))).1);
        let mut read = |n: usize| block_on(sockets[n].read_to_end(&mut Vec::new()));
        assert_eq!(read(0).ok(), Some(sent.len()));
        assert!(read(1).is_err());
        peers.state(peer).set_proven();
        let mut late = counted(&peers, (peer, Cursor::new(vec![1; 2 * ALLOWANCE]))).1;
        assert!(block_on(late.read_to_end(&mut Vec::new())).is_ok());
    }
}
