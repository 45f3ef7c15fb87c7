//! A native node's libp2p: the options and the start of its own swarm.

use std::net::{Ipv4Addr, Ipv6Addr, TcpListener};
use std::path::Path;

use paxoskv_core::Seat;
use paxoskv_links::LinkSettings;
use paxoskv_transport_libp2p::address::Address;
use paxoskv_transport_libp2p::libp2p::PeerId;
use paxoskv_transport_libp2p::libp2p::multiaddr::Protocol;
use paxoskv_transport_libp2p::{Identity, Libp2pConfig, Libp2pTransport, Reachability, SetupError};

#[cfg(doc)]
use super::NativeNode;
use super::addresses::default_multiaddr;
use super::switch::Handle;
use super::{NativeBuilder, StartError, identity};

/// How many ports a seat tries if it may choose any.
const PORT_TRIES: usize = 8;

/// The options of libp2p.
#[derive(Default)]
pub(super) struct Libp2p {
    pub(super) wanted: bool,
    /// The transport of the node's instance, which it uses instead of a swarm of its own.
    pub(super) shared: Option<Handle>,
    pub(super) listen: Vec<String>,
    announce: Vec<String>,
    relays: Vec<String>,
    identity: Option<Identity>,
    mdns: Option<bool>,
    relaying: Option<bool>,
}

impl NativeBuilder {
    /// Enables libp2p (TCP, QUIC and WebSocket) in addition to the WebSocket transport.
    ///
    /// With libp2p, nodes discover each other on the local network, and nodes that cannot connect directly are relayed
    /// by others. A cluster may mix nodes with and without libp2p, if every two seats have a transport in common.
    pub fn libp2p(mut self) -> Self {
        self.libp2p.wanted = true;
        self
    }

    /// Connects to other seats only over [`libp2p`](Self::libp2p).
    ///
    /// Observers can still connect to the node's listen address over WebSocket.
    pub fn libp2p_only(mut self) -> Self {
        self.by_ws = false;
        self.libp2p()
    }

    /// Adds a libp2p listen address. Implies [`libp2p`](Self::libp2p), as do all other `libp2p_` options.
    ///
    /// By default, a seat with a secret listens on a free TCP port of all IPv4 and IPv6 addresses, and one without on a
    /// loopback port. An observer does not listen.
    pub fn libp2p_listen(mut self, multiaddr: impl Into<String>) -> Self {
        self.libp2p.listen.push(multiaddr.into());
        self.libp2p()
    }

    /// Adds an address at which other nodes can reach this one, such as the published port of its container.
    pub fn libp2p_announce(mut self, multiaddr: impl Into<String>) -> Self {
        self.libp2p.announce.push(multiaddr.into());
        self.libp2p()
    }

    /// Adds a circuit relay, through which members behind NATs meet. The address must end with the relay's peer ID.
    ///
    /// The relay need not be a member. Other nodes can [`join`](Self::join) this one at the relayed address among its
    /// [`multiaddrs`](NativeNode::multiaddrs).
    pub fn libp2p_relay(mut self, multiaddr: impl Into<String>) -> Self {
        self.libp2p.relays.push(multiaddr.into());
        self.libp2p()
    }

    /// Sets whether this node relays traffic between members that cannot reach each other. Defaults to `true`.
    pub fn libp2p_relaying(mut self, is_enabled: bool) -> Self {
        self.libp2p.relaying = Some(is_enabled);
        self.libp2p()
    }

    /// Sets the node's key pair, and with it its peer ID.
    ///
    /// By default, a seat generates one and keeps it in its data directory.
    pub fn libp2p_identity(mut self, identity: impl Into<Identity>) -> Self {
        self.libp2p.identity = Some(identity.into());
        self.libp2p()
    }

    /// Sets whether to discover members on the local network with mDNS. Defaults to `true`, except with
    /// [`peers`](Self::peers).
    pub fn libp2p_mdns(mut self, is_enabled: bool) -> Self {
        self.libp2p.mdns = Some(is_enabled);
        self.libp2p()
    }

    /// The configuration of a swarm, without its listen addresses.
    fn swarm_config(
        &self,
        folder: Option<&Path>,
        link: LinkSettings,
    ) -> Result<(Libp2pConfig, Reachability), StartError> {
        let options = &self.libp2p;
        let identity = match (&options.identity, folder) {
            (Some(identity), _) => identity.clone(),
            (None, Some(folder)) => identity::kept_in(folder)?,
            (None, None) => Identity::generate(),
        };
        let reachability = options.reachability(identity.peer_id())?;
        let mut config = Libp2pConfig::default();
        config.identity = identity;
        config.cluster = self.cluster.clone();
        config.secret = self.secret.clone();
        config.mdns = options.mdns.unwrap_or(self.peers.is_none());
        config.relay = options.relaying.unwrap_or(true);
        config.link = link;
        Ok((config, reachability))
    }

    /// Starts the swarm that an instance's nodes with a store share.
    pub(super) async fn start_shared_swarm(
        &self,
        listen: Vec<String>,
        folder: Option<&Path>,
        link: LinkSettings,
    ) -> Result<Libp2pTransport, StartError> {
        let (config, reachability) = self.swarm_config(folder, link)?;
        Ok(Libp2pTransport::with_reachability(listening(config, listen), reachability).await?)
    }

    pub(super) async fn start_own_swarm(
        &self,
        seat: Option<Seat>,
        folder: Option<&Path>,
        link: LinkSettings,
    ) -> Result<Libp2pTransport, StartError> {
        let (options, (config, reachability)) = (&self.libp2p, self.swarm_config(folder, link)?);
        let start = |listen| {
            Libp2pTransport::with_reachability(listening(config.clone(), listen), reachability.clone())
        };
        match seat.filter(|_| options.listen.is_empty()) {
            None => return Ok(start(options.listen.clone()).await?),
            Some(seat) if self.secret.is_none() => return Ok(start(vec![default_multiaddr(seat)]).await?),
            Some(_) => {}
        }
        let (mut saved, mut tries) = (folder.and_then(identity::port_kept_in), 0);
        loop {
            let port = saved.take().map_or_else(free_port, Ok)?;
            match start(on_all_addresses(port)).await {
                // Another process has taken the port.
                Err(SetupError::InUse { .. }) if tries < PORT_TRIES => tries += 1,
                started => {
                    let transport = started?;
                    folder.inspect(|folder| identity::keep_port(folder, port));
                    return Ok(transport);
                }
            }
        }
    }
}

impl Libp2p {
    /// For the nodes of an instance, whose options apply to its shared swarm.
    pub(super) fn without_options(&self) -> Self {
        Self { wanted: self.wanted, ..Self::default() }
    }

    pub(super) fn sharing(self, shared: Option<Handle>) -> Self {
        Self { shared, ..self }
    }

    pub(super) fn configures_swarm(&self) -> bool {
        let Self { listen, announce, relays, identity, mdns, relaying, wanted: _, shared: _ } = self;
        let has_addresses = [listen, announce, relays].iter().any(|addresses| !addresses.is_empty());
        has_addresses || identity.is_some() || mdns.or(*relaying).is_some()
    }

    fn reachability(&self, me: PeerId) -> Result<Reachability, StartError> {
        let mut reachability = Reachability::default();
        for text in &self.announce {
            let address =
                announced(text, me).map_err(|reason| StartError::Announce { address: text.clone(), reason });
            reachability.announce.push(address?);
        }
        for text in &self.relays {
            let wrong = |error: paxoskv_transport_libp2p::BadRelay| StartError::Relay {
                address: text.clone(),
                reason: error.to_string(),
            };
            reachability.relays.push(text.parse().map_err(wrong)?);
        }
        Ok(reachability)
    }
}

fn announced(text: &str, me: PeerId) -> Result<Address, String> {
    let address = text.parse::<Address>().map_err(|error| error.to_string())?;
    let is_wildcard = |part| match part {
        Protocol::Ip4(ip) => ip.is_unspecified(),
        Protocol::Ip6(ip) => ip.is_unspecified(),
        part => matches!(part, Protocol::Tcp(0) | Protocol::Udp(0)),
    };
    match address.peer {
        _ if address.way.iter().any(is_wildcard) => {
            Err("give the host and the port that other nodes dial".into())
        }
        Some(peer) if peer != me => Err(format!("this node's peer ID is {me}: omit /p2p/{peer}")),
        _ => Ok(address),
    }
}

fn free_port() -> Result<u16, StartError> {
    let bound = TcpListener::bind((Ipv4Addr::UNSPECIFIED, 0)).and_then(|listener| listener.local_addr());
    bound
        .map(|address| address.port())
        .map_err(|source| StartError::Listen { address: "0.0.0.0:0".into(), source })
}

/// The listen addresses for a port: on IPv4, and on IPv6 if the kernel supports that.
fn on_all_addresses(port: u16) -> Vec<String> {
    let ipv6 = TcpListener::bind((Ipv6Addr::UNSPECIFIED, 0)).ok().map(|_| "ip6/::");
    std::iter::once("ip4/0.0.0.0").chain(ipv6).map(|host| format!("/{host}/tcp/{port}")).collect()
}

fn listening(mut config: Libp2pConfig, listen: Vec<String>) -> Libp2pConfig {
    config.listen = listen;
    config
}
