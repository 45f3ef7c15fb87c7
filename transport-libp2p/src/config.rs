//! Configuration of the transport.

use std::str::FromStr;
use std::time::Duration;

use libp2p::multiaddr::Protocol;
use libp2p::{Multiaddr, PeerId};
use paxoskv_links::{LinkSettings, Secret};

use crate::address::{Address, circuit_through, is_loopback, is_relayed, missing_feature};
use crate::error::SetupError;
use crate::identity::Identity;
use crate::timeouts::STRANGER_PAUSE;

/// Configuration for a [`Libp2pTransport`](crate::Libp2pTransport) with a swarm of its own. The defaults suit most
/// deployments.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Libp2pConfig {
    /// This node's identity. Default: newly generated.
    pub identity: Identity,
    /// The cluster name, or `None` to accept any. With a secret, the handshake refuses members of other clusters.
    pub cluster: Option<String>,
    /// The multiaddrs to listen on, such as `/ip4/0.0.0.0/tcp/0`, `/ip4/0.0.0.0/udp/7411/quic-v1` or
    /// `/ip4/127.0.0.1/tcp/0/ws`. Default: none.
    pub listen: Vec<String>,
    /// The cluster secret. Without one, the node may listen only on loopback addresses, and not for WebSocket.
    pub secret: Option<Secret>,
    /// Whether to use mDNS for discovery on the local network. It applies only if the node listens on a non-loopback
    /// address. Default: `true`.
    pub mdns: bool,
    /// Whether to relay traffic between members that cannot reach each other. The traffic is encrypted end to end.
    /// Default: `true`.
    pub relay: bool,
    /// Whether to reserve relay slots at a few linked nodes and advertise addresses through them. Enable this for a
    /// node that holds a seat but cannot listen, as in a browser. Default: `false`.
    pub wait_at_relays: bool,
    /// Link limits and timeouts.
    pub link: LinkSettings,
    /// The interval between libp2p pings, which time out after twice this long. Default: 10 s.
    ///
    /// A failed ping closes the connection unless the peer is linked, because the core monitors links itself.
    pub ping_interval: Duration,
    /// The redial delay after a refusal involving a peer that was discovered only by mDNS. Default: 60 s.
    pub unauthenticated_pause: Duration,
}

impl Default for Libp2pConfig {
    fn default() -> Self {
        Self {
            identity: Identity::generate(),
            cluster: None,
            listen: Vec::new(),
            secret: None,
            mdns: true,
            relay: true,
            wait_at_relays: false,
            link: LinkSettings::default(),
            ping_interval: Duration::from_secs(10),
            unauthenticated_pause: STRANGER_PAUSE,
        }
    }
}

/// How other nodes reach this one if its listen addresses do not work for them, as behind a NAT.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Reachability {
    /// Addresses that lead to this node, such as a published port. It announces them before those that it finds itself.
    pub announce: Vec<Address>,
    /// Relays at which the node keeps a reservation, and through which it tries to reach other members.
    pub relays: Vec<Relay>,
}

impl Reachability {
    pub(crate) fn addresses(&self) -> impl Iterator<Item = Multiaddr> {
        self.announce.iter().map(|address| address.way.clone()).chain(self.relays.iter().map(Relay::circuit))
    }

    pub(crate) fn check(&self, config: &Libp2pConfig) -> Result<(), SetupError> {
        self.relays.iter().try_for_each(|relay| check_features(&relay.way))?;
        let open = self.addresses().next().filter(|_| config.secret.is_none());
        open.map_or(Ok(()), |address| Err(SetupError::NeedsSecret(address)))
    }
}

/// The address of a circuit relay (version 2), with its peer ID. The relay need not be a member, and cannot read the
/// traffic.
///
/// ```
/// use paxoskv_transport_libp2p::Relay;
/// let peer = "12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN";
/// assert!(format!("/dns4/relay.example.org/tcp/4001/p2p/{peer}").parse::<Relay>().is_ok());
/// assert!("/dns4/relay.example.org/tcp/4001".parse::<Relay>().is_err());
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Relay {
    peer: PeerId,
    way: Multiaddr,
}

/// The error returned when a string is not the address of a relay.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "expected the relay's own multiaddr with its peer ID, such as /ip4/203.0.113.1/tcp/4001/p2p/12D3KooW…"
)]
pub struct BadRelay;

impl Relay {
    pub(crate) fn peer(&self) -> PeerId {
        self.peer
    }

    pub(crate) fn circuit(&self) -> Multiaddr {
        circuit_through(self.peer, &self.way)
    }
}

impl FromStr for Relay {
    type Err = BadRelay;

    /// The address may end with `/p2p-circuit`, as libp2p's listen addresses for relays do.
    fn from_str(text: &str) -> Result<Self, BadRelay> {
        match text.trim().trim_end_matches("/p2p-circuit").parse() {
            Ok(Address { peer: Some(peer), way }) if !is_relayed(&way) => Ok(Self { peer, way }),
            _ => Err(BadRelay),
        }
    }
}

impl Libp2pConfig {
    /// Parses and validates the listen addresses.
    pub(crate) fn listeners(&self) -> Result<Vec<Multiaddr>, SetupError> {
        self.listen.iter().map(|text| self.listener(text)).collect()
    }

    fn listener(&self, text: &str) -> Result<Multiaddr, SetupError> {
        let wrong = || SetupError::Address(text.to_owned());
        let address: Multiaddr = text.trim().parse().map_err(|_| wrong())?;
        let parts: Vec<Protocol<'_>> = address.iter().collect();
        match parts.as_slice() {
            [Protocol::Ip4(_) | Protocol::Ip6(_), rest @ ..] => match rest {
                [Protocol::Tcp(_)]
                | [Protocol::Tcp(_), Protocol::Ws(_)]
                | [Protocol::Udp(_), Protocol::QuicV1] => {}
                _ => return Err(wrong()),
            },
            _ => return Err(wrong()),
        }
        check_features(&address)?;
        if self.secret.is_none() && !is_loopback(&address) {
            return Err(SetupError::NeedsSecret(address));
        }
        if self.secret.is_none() && parts.iter().any(|part| matches!(part, Protocol::Ws(_))) {
            return Err(SetupError::PagesNeedSecret(address));
        }
        Ok(address)
    }
}

fn check_features(address: &Multiaddr) -> Result<(), SetupError> {
    match missing_feature(address) {
        Some(feature) => Err(SetupError::MissingFeature { address: address.clone(), feature }),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listen(text: &str, secret: bool) -> Result<Multiaddr, SetupError> {
        let secret = secret.then(|| Secret::new(b"secret").unwrap());
        Libp2pConfig { secret, ..Libp2pConfig::default() }.listener(text)
    }

    #[test]
    fn listens_on_the_transports_that_are_built() {
        assert!(listen("/ip4/127.0.0.1/tcp/0", true).is_ok());
        let over_websocket = listen("/ip4/127.0.0.1/tcp/7/ws", true);
        assert_eq!(over_websocket.is_ok(), cfg!(feature = "websocket"), "{over_websocket:?}");
        let over_quic = listen("/ip6/::1/udp/0/quic-v1", true);
        assert_eq!(over_quic.is_ok(), cfg!(feature = "quic"), "{over_quic:?}");
        for way in ["127.0.0.1:0", "/dns/localhost/tcp/0", "/ip4/127.0.0.1", "/ip4/127.0.0.1/udp/0", ""] {
            assert!(matches!(listen(way, true), Err(SetupError::Address(_))), "{way}");
        }
    }

    #[cfg(not(feature = "websocket"))]
    #[test]
    fn relay_over_websocket_names_the_missing_feature() {
        for suffix in ["ws", "wss", "tls/ws"] {
            let relay = format!("/dns4/example.org/tcp/443/{suffix}/p2p/{}", PeerId::random());
            let reachability = Reachability { announce: Vec::new(), relays: vec![relay.parse().unwrap()] };
            let error = reachability.check(&Libp2pConfig::default()).unwrap_err();
            assert!(error.to_string().contains("`libp2p-websocket`"), "{error}");
        }
    }

    #[cfg(feature = "websocket")]
    #[test]
    fn listening_to_pages_takes_a_secret() {
        let way = "/ip4/127.0.0.1/tcp/0/ws";
        assert!(matches!(listen(way, false), Err(SetupError::PagesNeedSecret(_))));
    }

    #[test]
    fn listening_to_the_world_takes_a_secret() {
        for way in ["/ip4/0.0.0.0/tcp/0", "/ip4/10.0.0.1/tcp/0"] {
            assert!(matches!(listen(way, false), Err(SetupError::NeedsSecret(_))), "{way}");
            assert!(listen(way, true).is_ok(), "{way}");
        }
    }
}
