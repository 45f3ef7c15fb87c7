//! The list of peers, as WebSocket addresses or as multiaddrs.

use std::net::{IpAddr, SocketAddr};

use paxoskv_core::codec::Quoted;
use paxoskv_links::Multiaddr;
use paxoskv_transport_ws::peers::Peers;

#[derive(Clone)]
pub(super) struct List {
    /// Each peer's host and port.
    pub(super) hosts: Peers,
    /// The same peers, in the same order. Empty for WebSocket.
    multiaddrs: Vec<Multiaddr>,
}

fn can_be_listed(Multiaddr { port, is_udp, rest, .. }: &Multiaddr) -> bool {
    *port != 0 && rest == if *is_udp { "/quic-v1" } else { "" }
}

impl List {
    /// `given` has one address in each string.
    pub(super) fn parse(given: &[String]) -> Result<Self, String> {
        if cfg!(not(feature = "libp2p")) || !given.iter().any(|text| text.starts_with('/')) {
            return Ok(Self { hosts: Peers::parse(given)?, multiaddrs: Vec::new() });
        }
        let mut multiaddrs = Vec::new();
        for text in given {
            if !text.starts_with('/') {
                return Err("the list mixes multiaddrs and WebSocket addresses: use one kind".into());
            }
            multiaddrs.push(Multiaddr::parse(text).filter(can_be_listed).ok_or_else(|| {
                format!(
                    "expected a multiaddr such as /ip4/10.0.0.1/tcp/7411 or /dns4/app1/udp/7411/quic-v1, without a \
                     peer ID, not {}",
                    Quoted(text)
                )
            })?);
        }
        if multiaddrs.iter().any(|other| other.is_udp != multiaddrs[0].is_udp) {
            return Err("the list mixes TCP and QUIC: list each instance once, and use one kind".into());
        }
        if multiaddrs[0].is_udp && cfg!(not(feature = "quic")) {
            return Err("this build does not support QUIC: build with --features quic, or use TCP".into());
        }
        let hosts = Peers::parse(&Vec::from_iter(multiaddrs.iter().map(Multiaddr::authority)))?;
        Ok(Self { hosts, multiaddrs })
    }

    pub(super) fn is_libp2p(&self) -> bool {
        !self.multiaddrs.is_empty()
    }

    #[cfg(feature = "libp2p")]
    pub(super) fn is_quic(&self) -> bool {
        self.multiaddrs.iter().any(|multiaddr| multiaddr.is_udp)
    }

    /// Whether the peer at `index` may have this IP address.
    pub(super) fn allows(&self, index: usize, ip: IpAddr) -> bool {
        self.multiaddrs.get(index).is_none_or(|multiaddr| multiaddr.allows(ip))
    }

    /// See [`Peers::configured`].
    pub(super) fn configured(&self) -> Vec<String> {
        if self.is_libp2p() {
            self.multiaddrs.iter().map(Multiaddr::to_string).collect()
        } else {
            self.hosts.configured()
        }
    }

    /// Spells a socket address as a peer. Without multiaddrs, the list must be [one name](Peers::name).
    pub(super) fn spell(&self, at: SocketAddr) -> String {
        let ip = at.ip().to_canonical();
        let Some(first) = self.multiaddrs.first() else {
            return self.hosts.spelled(vec![ip.to_string()]).concat();
        };
        let mut multiaddr = first.with_ip(ip);
        multiaddr.port = at.port();
        multiaddr.to_string()
    }
}

#[cfg(test)]
#[cfg(feature = "quic")]
mod tests {
    use super::*;

    fn parse(list: &str) -> Result<List, String> {
        List::parse(&list.split(',').map(String::from).collect::<Vec<_>>())
    }

    #[test]
    fn spells_equal_multiaddrs_alike() {
        let list = parse("/dns4/App1/tcp/1,/ip6/0::1/tcp/02").unwrap();
        assert_eq!(
            (list.configured().join(","), list.hosts.size(3)),
            ("/dns4/app1/tcp/1,/ip6/::1/tcp/2".into(), 2)
        );
    }

    #[test]
    fn one_name_stands_for_the_addresses_of_its_family() {
        let (name, at) = (parse("/dns4/app/udp/1/quic-v1").unwrap(), SocketAddr::from(([10, 0, 0, 1], 1)));
        assert_eq!((name.hosts.size(3), &*name.spell(at)), (3, "/ip4/10.0.0.1/udp/1/quic-v1"));
        assert!(name.allows(0, at.ip()) && !name.allows(0, "::1".parse().unwrap()));
    }

    #[test]
    fn refuses_invalid_multiaddrs() {
        for (list, why) in [
            ("/dns4/a/tcp/1,b:1", "mixes multiaddrs"),
            ("/dns4/a/tcp/1,/dns4/b/udp/1/quic-v1", "mixes TCP and QUIC"),
            ("/dns4/a/tcp/1/p2p/12D3KooW", "without a peer ID"),
            ("/ip4/::1/tcp/1", "expected a multiaddr"),
            ("/ip4/10.0.0.1/tcp/0", "expected a multiaddr"),
            ("/ip4/0.0.0.0/tcp/1", "listen"),
            ("/dns4/a/tcp/1,/dns/a/tcp/1", "twice"),
        ] {
            assert!(parse(list).err().unwrap().contains(why), "{list}");
        }
    }
}
