//! One connection attempt: TCP, optional TLS, the WebSocket upgrade and the handshake.

use std::net::{IpAddr, SocketAddr};

use paxoskv_links::Failure;
use paxoskv_links::goodbye::printable;
use rustls::pki_types::ServerName;
use tokio::net::{TcpStream, lookup_host};
use tokio_tungstenite::client_async_with_config;
use tokio_tungstenite::tungstenite::error::Error;
use tokio_tungstenite::tungstenite::http::{Response, StatusCode};

use super::hub::Hub;
use super::link::{Ready, establish};
use super::socket::{Gate, Socket, socket_config};
use super::steps::Steps;
use super::tls::{TLS_ONLY, Tls, trust};
use super::upgrade::OBSERVED_IP;
use crate::address::Address;

/// `turn` is the number of failed attempts so far.
pub(super) async fn connect(hub: &Hub, address: &Address, turn: u32) -> Result<Ready, Failure> {
    let steps = Steps::dialled(hub, turn);
    let Opened { socket, observed, peer } = open(hub, address, turn, steps).await?;
    let ready = establish(socket, hub, true, steps).await?;
    if let Some((observed, peer)) = observed.zip(peer) {
        hub.own_ips().record_observed(observed, peer);
    }
    Ok(ready)
}

/// A WebSocket before the link handshake.
pub(super) struct Opened {
    pub(super) socket: Socket,
    /// This node's address, as the other side claims to see it.
    observed: Option<IpAddr>,
    peer: Option<IpAddr>,
}

fn broken(reason: impl std::fmt::Display) -> Failure {
    Failure::Broken(reason.to_string())
}

/// Opens a WebSocket, without running the link handshake.
pub(super) async fn open(hub: &Hub, address: &Address, turn: u32, steps: Steps) -> Result<Opened, Failure> {
    let found = steps.run(lookup_host((address.host.as_str(), address.port))).await?.map_err(broken)?;
    let is_own = |at: &SocketAddr| hub.is_own(&Address { tls: address.tls, ..Address::from(*at) });
    let found = in_turn(found.collect(), is_own, turn);
    let tcp = steps.run(TcpStream::connect(found.as_slice())).await?.map_err(broken)?;
    // Frames are small and latency-sensitive.
    tcp.set_nodelay(true).map_err(broken)?;
    if let Ok(local) = tcp.local_addr() {
        hub.own_ips().record_local(local.ip());
    }
    let peer = tcp.peer_addr().ok().map(|peer| peer.ip());
    let stream = if address.tls { steps.run(secure(hub, address, tcp)).await?? } else { Gate::new(tcp) };
    let config = socket_config(hub.config.max_message());
    let upgraded = steps.run(client_async_with_config(address.url(), stream, Some(config))).await?;
    let (socket, response) = upgraded.map_err(|error| match error {
        Error::Http(response) if response.body().as_deref() == Some(TLS_ONLY.as_bytes()) => misconfigured(
            address,
            "the node requires TLS: connect with wss://, and --ca-file if its issuer is private",
        ),
        Error::Http(response) => turned_away(&response),
        error => broken(format!("WebSocket upgrade failed: {error}")),
    })?;
    let observed = response.headers().get(OBSERVED_IP).and_then(|ip| ip.to_str().ok()?.parse().ok());
    Ok(Opened { socket, observed, peer })
}

async fn secure(hub: &Hub, address: &Address, tcp: TcpStream) -> Result<Gate, Failure> {
    let roots = hub.system_roots.get_or_init(trust::system_roots).await.clone();
    let mut trusted = hub.tls.trusted();
    trusted.extend(hub.config.extra_roots.iter().cloned().map(Into::into));
    let shared_name = hub.tls.shared_name().filter(|_| address.ip().is_some());
    let connector =
        trust::connector(roots, trusted, shared_name).map_err(|why| misconfigured(address, &why))?;
    let name = ServerName::try_from(address.host.clone()).map_err(broken)?;
    connector.connect(name, tcp).await.map(Gate::new).map_err(|error| match trust::explain(&error) {
        Some(why) => misconfigured(address, &why),
        None => broken(format!("connection lost during the TLS handshake: {error}")),
    })
}

/// Not a refusal, which could stop a new node: a reloaded certificate may fix the cause at any time.
fn misconfigured(address: &Address, why: &str) -> Failure {
    broken(format!("{}{} failed: {}", Tls::FAILURE, address.authority(), printable(why)))
}

/// Orders the resolved addresses of a host name, which may cover all nodes. This node's own are skipped unless there
/// are no others. The order rotates, because a slow address uses up the timeout for those after it.
fn in_turn(all: Vec<SocketAddr>, is_own: impl Fn(&SocketAddr) -> bool, turn: u32) -> Vec<SocketAddr> {
    let others: Vec<SocketAddr> = all.iter().copied().filter(|at| !is_own(at)).collect();
    let mut chosen = if others.is_empty() { all } else { others };
    if !chosen.is_empty() {
        let first = turn as usize % chosen.len();
        chosen.rotate_left(first);
    }
    chosen
}

/// Classifies a failed upgrade. Only the statuses with which a node refuses peers count as a refusal, since an
/// unrelated server may be listening at the address.
fn turned_away(response: &Response<Option<Vec<u8>>>) -> Failure {
    let status = response.status();
    let body = response.body().as_deref().unwrap_or_default();
    let body = printable(String::from_utf8_lossy(body).trim());
    let reason = format!("refused by the other side: {status}: {body}");
    match status {
        StatusCode::FORBIDDEN | StatusCode::UPGRADE_REQUIRED => Failure::Refused(reason),
        _ => Failure::Broken(reason),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_that_a_name_stands_for_have_their_turn_but_this_node() {
        let at = |n: u8| SocketAddr::from(([10, 0, 0, n], 7401));
        let turn = |turn| in_turn(vec![at(1), at(2), at(3)], |own| *own == at(1), turn);
        assert_eq!(turn(0), [at(2), at(3)]);
        assert_eq!(turn(1), [at(3), at(2)]);
        assert_eq!(turn(2), turn(0));
        // A node that does not know its own addresses finds out by dialling them.
        assert_eq!(in_turn(vec![at(1)], |_| true, 5), [at(1)]);
        assert!(in_turn(vec![], |_| true, 5).is_empty());
    }
}
