//! Resolving the peers, and finding an address of the instance's own.

use std::io::ErrorKind;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use futures::future::join_all;
use paxoskv_transport_ws::address::Address;
use paxoskv_transport_ws::peers::Peers;
use tokio::net::{TcpListener, lookup_host};
use tokio::time::timeout;

use crate::native::StartError;
use crate::native::addresses::listen;

/// A name that takes longer is tried again later.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);

/// The instances' addresses.
pub(super) async fn resolve(peers: &Peers) -> Result<Vec<String>, String> {
    let Some(name) = peers.name() else { return Ok(peers.spelled(Vec::new())) };
    let found = lookup_host((name.host.as_str(), name.port))
        .await
        .map_err(|error| format!("{}: {error}", name.host))?;
    Ok(peers.spelled(found.map(|address| address.ip().to_canonical().to_string()).collect()))
}

async fn lookup(peer: &Address) -> Vec<SocketAddr> {
    let found = timeout(LOOKUP_TIMEOUT, lookup_host((peer.host.as_str(), peer.port))).await;
    found.ok().and_then(Result::ok).map(Iterator::collect).unwrap_or_default()
}

/// The result of binding one peer's address.
enum Bound {
    Yes(TcpListener),
    InUse,
    /// The address belongs to another machine.
    Elsewhere,
}

/// Binds the first address that is this machine's, and free.
pub(super) async fn bind_listed(peers: &Peers, has_secret: bool) -> Result<Option<TcpListener>, StartError> {
    let found = join_all(peers.listed().iter().map(lookup)).await;
    let is_loopback = |all: &Vec<SocketAddr>| !all.is_empty() && all.iter().all(|at| at.ip().is_loopback());
    if let Some(address) = found.iter().flatten().find(|at| !at.ip().is_loopback() && !has_secret) {
        return Err(StartError::NeedsSecret { address: *address });
    }
    let mut candidates: Vec<Vec<SocketAddr>> = Vec::new();
    for (peer, addresses) in peers.listed().iter().zip(&found) {
        if peers.name().is_some() {
            candidates.extend(addresses.iter().filter(|at| at.ip().is_loopback()).map(|at| vec![*at]));
        } else if has_secret && !peer.is_ip() && is_loopback(addresses) && !found.iter().all(is_loopback) {
            // Debian maps a machine's own name to a loopback address, which its peers cannot reach.
            candidates.push(wildcard(peer.port));
        } else {
            candidates.push(addresses.clone());
        }
    }
    let mut is_listed = false;
    for addresses in &candidates {
        match bind_first(addresses)? {
            Bound::Yes(listener) => return Ok(Some(listener)),
            Bound::InUse => is_listed = true,
            Bound::Elsewhere => {}
        }
    }
    // A name may list this instance only later, or with both an IPv4 and an IPv6 address.
    let Some(name) = peers.name().filter(|_| !is_listed) else { return Ok(None) };
    if !has_secret {
        return Err(StartError::NeedsSecret { address: (Ipv4Addr::UNSPECIFIED, name.port).into() });
    }
    Ok(if let Bound::Yes(listener) = bind_first(&wildcard(name.port))? { Some(listener) } else { None })
}

/// Where IPv6 is available, its wildcard also accepts IPv4, except on Windows.
fn wildcard(port: u16) -> Vec<SocketAddr> {
    let ipv6 = (!cfg!(windows)).then(|| (Ipv6Addr::UNSPECIFIED, port).into());
    ipv6.into_iter().chain([(Ipv4Addr::UNSPECIFIED, port).into()]).collect()
}

/// The addresses are those of one peer, so if one is in use, another process is that peer.
fn bind_first(addresses: &[SocketAddr]) -> Result<Bound, StartError> {
    for address in addresses {
        match listen(*address) {
            Ok(listener) => return Ok(Bound::Yes(listener)),
            Err(error) if error.kind() == ErrorKind::AddrInUse => return Ok(Bound::InUse),
            Err(source) if source.kind() == ErrorKind::PermissionDenied => {
                return Err(StartError::Listen { address: address.to_string(), source });
            }
            Err(_) => {}
        }
    }
    Ok(Bound::Elsewhere)
}
