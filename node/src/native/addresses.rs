//! Default listen addresses.

use std::io;
use std::net::SocketAddr;

use paxoskv_core::Seat;
use tokio::net::{TcpListener, TcpSocket, lookup_host};

use super::start_error::StartError;

/// The base of the default ports. Seat N listens on this port plus N, so seat 1 uses 7401.
pub const FIRST_PORT: u16 = 7400;

/// The base of the default libp2p ports. Without a secret, seat N listens on loopback at this port plus N.
#[cfg(feature = "libp2p")]
pub const FIRST_LIBP2P_PORT: u16 = 7410;

/// Returns the default addresses of a cluster's seats, starting at `127.0.0.1:7401`.
///
/// Seat `except` is omitted. Pass 0 to include every seat.
pub fn loopback_seats(cluster_size: u8, except: u8) -> impl Iterator<Item = String> {
    Seat::all(cluster_size).filter(move |seat| seat.get() != except).map(default_address)
}

pub(crate) fn default_address(seat: Seat) -> String {
    format!("127.0.0.1:{}", FIRST_PORT + u16::from(seat.get()))
}

/// A seat's default libp2p address in a cluster without a secret.
#[cfg(feature = "libp2p")]
pub(crate) fn default_multiaddr(seat: Seat) -> String {
    format!("/ip4/127.0.0.1/tcp/{}", FIRST_LIBP2P_PORT + u16::from(seat.get()))
}

/// Resolves `address` and binds the first result that works. Without a secret, every result must be a loopback address.
pub(crate) async fn bind(address: &str, has_secret: bool) -> Result<TcpListener, StartError> {
    let failed = |source: io::Error| match source.kind() {
        io::ErrorKind::AddrInUse => StartError::InUse { address: address.to_owned() },
        _ => StartError::Listen { address: address.to_owned(), source },
    };
    let found: Vec<SocketAddr> = lookup_host(address).await.map_err(failed)?.collect();
    if let Some(open) = found.iter().find(|address| !address.ip().is_loopback() && !has_secret) {
        return Err(StartError::NeedsSecret { address: *open });
    }
    let none = Err(io::Error::other("the name has no addresses"));
    found.into_iter().fold(none, |bound, address| bound.or_else(|_| listen(address))).map_err(failed)
}

/// Binds `address` for a server that holds no data, and so needs no secret.
pub async fn bind_public(address: &str) -> Result<TcpListener, StartError> {
    bind(address, true).await
}

/// Like [`TcpListener::bind`], but with a longer backlog. A connection that overflows it waits a second or more.
pub(super) fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    // On Windows this option would let two processes share the port.
    socket.set_reuseaddr(cfg!(not(windows)))?;
    socket.bind(address)?;
    socket.listen(1024)
}

/// Turns `host:port` into a `wss://` URL. URLs and multiaddrs stay as they are.
pub(crate) fn default_to_tls(address: &mut String) {
    if !address.contains("://") && !address.trim_start().starts_with('/') {
        *address = format!("wss://{}", address.trim());
    }
}
