//! The libp2p side of an instance whose peers are multiaddrs.

use std::future::poll_fn;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};

use paxoskv_core::Transport;
use paxoskv_core::instance::Record;
use paxoskv_core::transport::{CloseReason, Event};
use paxoskv_core::wire::{Message, read_frame};
use paxoskv_links::Secret;
use paxoskv_transport_libp2p::address::Address;
use paxoskv_transport_libp2p::{Libp2pConfig, Libp2pTransport};

use super::peers::List;
use super::{Host, binding};
use crate::native::StartError;
use crate::native::addresses::listen;
use crate::native::switch::{ASKING, Handle};

/// The swarm in which an instance listens.
pub(super) struct Swarm {
    /// Keeps the transport, and gives each node its handle.
    pub(super) handle: Handle,
    /// The addresses that it announces at first.
    pub(super) multiaddrs: Vec<String>,
}

impl Host {
    /// Listens over libp2p, and opens a directory. Returns `None` without an address.
    pub(super) async fn try_open_swarm(&mut self) -> Result<Option<Record>, StartError> {
        #[cfg(target_os = "linux")]
        let _turn = wait_for_turn(&self.peers).await;
        let mut listen = self.options.libp2p.listen.clone();
        if listen.is_empty() {
            listen = free_listed(&self.peers, self.options.secret.is_some()).await?;
        }
        if listen.is_empty() {
            return Ok(None);
        }
        let record = self.home.open(&self.options).await?;
        let link = self.options.budget().limit_libp2p(self.options.link_settings());
        let transport = self.options.start_shared_swarm(listen, self.home.path().as_deref(), link).await?;
        transport.mute_dial_warnings();
        self.front.free_later(transport.listeners().iter().map(ToString::to_string).collect());
        let (multiaddrs, responding) = (transport.addresses(), Handle::new(transport));
        self.swarm = Some(Swarm { handle: responding.for_node(), multiaddrs });
        self.front.respond_on(responding);
        Ok(Some(record))
    }
}

/// The listen addresses for the first peer that is this machine's, and free.
async fn free_listed(peers: &List, has_secret: bool) -> Result<Vec<String>, StartError> {
    let probe = |at| if peers.is_quic() { UdpSocket::bind(at).map(|_| at) } else { listen(at).map(|_| at) };
    let found = binding::bind_listed(peers, has_secret, probe).await?;
    // The IPv6 listeners of libp2p do not accept IPv4.
    let ipv4 = found.filter(|at| at.ip() == Ipv6Addr::UNSPECIFIED);
    let ipv4 = ipv4.map(|at| SocketAddr::from((Ipv4Addr::UNSPECIFIED, at.port())));
    Ok(ipv4.into_iter().chain(found).map(|at| peers.spell(at)).collect())
}

/// Lets the instances of one machine choose their addresses in turn. libp2p cannot take over a bound socket, and shares
/// a TCP port silently, so two that start together could get the same.
#[cfg(target_os = "linux")]
async fn wait_for_turn(peers: &List) -> Option<std::os::unix::net::UnixDatagram> {
    use std::os::linux::net::SocketAddrExt;
    use std::os::unix::net::{self, UnixDatagram};
    use std::time::Duration;

    // Like ports, abstract names belong to a network namespace, and end with their process.
    let port = peers.hosts.listed().iter().map(|peer| peer.port).min()?;
    let name = net::SocketAddr::from_abstract_name(format!("paxoskv-listen-{port}")).ok()?;
    let waiting = async {
        loop {
            match UnixDatagram::bind_addr(&name) {
                Err(error) if error.kind() == std::io::ErrorKind::AddrInUse => {}
                bound => return bound.ok(),
            }
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(5), waiting).await.ok().flatten()
}

/// Asks from a swarm that lasts for this one exchange, because a transport keeps its links, and only one to each peer.
pub(super) async fn ask(
    secret: Option<Secret>,
    address: &str,
    request: Option<Vec<u8>>,
) -> Result<Vec<u8>, String> {
    address.parse::<Address>().map_err(|error| error.to_string())?;
    // Without a cluster name, it can learn that the peer has another one.
    let mut config = Libp2pConfig::default();
    (config.secret, config.mdns, config.relay) = (secret, false, false);
    let mut transport = Libp2pTransport::new(config).await.map_err(|error| error.to_string())?;
    transport.mute_dial_warnings();
    transport.dial(&[address.to_owned()]);
    let mut request = request;
    loop {
        match poll_fn(|cx| transport.poll_event(cx)).await {
            Event::Up { link, .. } => transport.send(link, ASKING.to_vec()),
            Event::Frame { link, bytes } => {
                let is_hello = read_frame(&bytes)
                    .is_ok_and(|messages| matches!(messages[..], [Message::Hello { .. }, ..]));
                if let Some(request) = request.take().filter(|_| !is_hello) {
                    transport.send(link, request);
                    continue;
                }
                transport.close(link, CloseReason::Leaving);
                tokio::spawn(poll_fn(move |cx| transport.poll_flush(cx)));
                return if is_hello { Err("it has a fixed seat, and no `peers`".into()) } else { Ok(bytes) };
            }
            Event::Down { reason, .. } | Event::Unreachable { reason, .. } => return Err(reason),
            Event::Left { .. } => {}
        }
    }
}
