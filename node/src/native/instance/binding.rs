//! Resolving the peers, and finding an address of the instance's own.

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use futures::future::join_all;
use paxoskv_transport_ws::address::Address;
use tokio::net::lookup_host;
use tokio::time::timeout;

use super::peers::List;
use crate::native::StartError;

/// A name that takes longer is tried again later.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);

/// The instances' addresses.
pub(super) async fn resolve(peers: &List) -> Result<Vec<String>, String> {
    let Some(name) = peers.hosts.name() else { return Ok(peers.configured()) };
    let found = lookup_host((name.host.as_str(), name.port))
        .await
        .map_err(|error| format!("{}: {error}", name.host))?;
    Ok(found.filter(|at| peers.allows(0, at.ip())).map(|at| peers.spell(at)).collect())
}

async fn lookup(peer: &Address) -> Vec<SocketAddr> {
    let found = timeout(LOOKUP_TIMEOUT, lookup_host((peer.host.as_str(), peer.port))).await;
    found.ok().and_then(Result::ok).map(Iterator::collect).unwrap_or_default()
}

/// The result of binding one peer's address.
enum Bound<T> {
    Yes(T),
    InUse,
    /// The address belongs to another machine.
    Elsewhere,
}

/// Binds the first address that is this machine's, and free.
pub(super) async fn bind_listed<T>(
    list: &List,
    has_secret: bool,
    bind: impl Fn(SocketAddr) -> io::Result<T>,
) -> Result<Option<T>, StartError> {
    let peers = &list.hosts;
    let mut found = join_all(peers.listed().iter().map(lookup)).await;
    found.iter_mut().enumerate().for_each(|(index, all)| all.retain(|at| list.allows(index, at.ip())));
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
        match bind_first(addresses, &bind)? {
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
    Ok(if let Bound::Yes(listener) = bind_first(&wildcard(name.port), &bind)? {
        Some(listener)
    } else {
        None
    })
}

/// Where IPv6 is available, its wildcard also accepts IPv4, except on Windows.
fn wildcard(port: u16) -> Vec<SocketAddr> {
    let ipv6 = (!cfg!(windows)).then(|| (Ipv6Addr::UNSPECIFIED, port).into());
    ipv6.into_iter().chain([(Ipv4Addr::UNSPECIFIED, port).into()]).collect()
}

/// The addresses are those of one peer, so if one is in use, another process is that peer.
fn bind_first<T>(
    addresses: &[SocketAddr],
    bind: impl Fn(SocketAddr) -> io::Result<T>,
) -> Result<Bound<T>, StartError> {
    for address in addresses {
        match bind(*address) {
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
