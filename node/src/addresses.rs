//! Where seats listen, unless set otherwise.

use std::io;
use std::net::SocketAddr;

use paxoskv_core::Seat;
use tokio::net::{TcpListener, lookup_host};

use crate::start_error::StartError;

/// Seat n listens on this port plus n, unless set otherwise: 7401 and following.
pub const FIRST_PORT: u16 = 7400;

/// Over libp2p and without a secret, seat n listens on this port of loopback plus n, unless set otherwise.
#[cfg(feature = "libp2p")]
pub const FIRST_LIBP2P_PORT: u16 = 7410;

/// The addresses at which the seats of a cluster listen on this machine, unless set otherwise, without the seat `except` (0
/// for none): `127.0.0.1:7401` and so on.
pub fn loopback_seats(cluster_size: u8, except: u8) -> impl Iterator<Item = String> {
    Seat::all(cluster_size).filter(move |seat| seat.get() != except).map(default_address)
}

pub(crate) fn default_address(seat: Seat) -> String {
    format!("127.0.0.1:{}", FIRST_PORT + u16::from(seat.get()))
}

/// The address at which a seat listens over libp2p without a secret, unless set otherwise.
#[cfg(feature = "libp2p")]
pub(crate) fn default_multiaddr(seat: Seat) -> String {
    format!("/ip4/127.0.0.1/tcp/{}", FIRST_LIBP2P_PORT + u16::from(seat.get()))
}

/// Binds the first of the addresses that the name stands for.
pub(crate) async fn bind(address: &str, has_secret: bool) -> Result<TcpListener, StartError> {
    let failed = |source: io::Error| match source.kind() {
        io::ErrorKind::AddrInUse => StartError::InUse { address: address.to_owned() },
        _ => StartError::Listen { address: address.to_owned(), source },
    };
    let found: Vec<SocketAddr> = lookup_host(address).await.map_err(failed)?.collect();
    if let Some(open) = found.iter().find(|address| !address.ip().is_loopback() && !has_secret) {
        return Err(StartError::NeedsSecret { address: *open });
    }
    TcpListener::bind(found.as_slice()).await.map_err(failed)
}
