//! The list of peers, as WebSocket addresses or as multiaddrs.

use std::net::{IpAddr, SocketAddr};

use paxoskv_transport_ws::peers::Peers;

#[derive(Clone)]
pub(super) struct List {
    /// Each peer's host and port.
    pub(super) hosts: Peers,
    /// The same peers, in the same order. Empty for WebSocket.
    multiaddrs: Vec<Multiaddr>,
}

/// A multiaddr that can be listed.
#[derive(Clone)]
struct Multiaddr {
    /// `ip4`, `dns6` and so on.
    kind: String,
    host: String,
    port: u16,
    is_quic: bool,
}

impl Multiaddr {
    fn parse(text: &str) -> Option<Self> {
        let (kind, host, port, is_quic) = match text.split('/').collect::<Vec<_>>()[..] {
            ["", kind, host, "tcp", port] => (kind, host, port, false),
            ["", kind, host, "udp", port, "quic-v1"] => (kind, host, port, true),
            _ => return None,
        };
        let host = match (kind, host.parse()) {
            ("ip4", Ok(ip @ IpAddr::V4(_))) | ("ip6", Ok(ip @ IpAddr::V6(_))) => ip.to_string(),
            ("dns" | "dns4" | "dns6", Err(_)) => host.to_ascii_lowercase(),
            _ => return None,
        };
        Some(Self { kind: kind.into(), host, port: port.parse().ok().filter(|port| *port != 0)?, is_quic })
    }

    fn authority(&self) -> String {
        let Self { kind, host, port, .. } = self;
        if kind == "ip6" { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
    }

    fn text(&self) -> String {
        let Self { kind, host, port, is_quic } = self;
        if *is_quic {
            format!("/{kind}/{host}/udp/{port}/quic-v1")
        } else {
            format!("/{kind}/{host}/tcp/{port}")
        }
    }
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
            multiaddrs.push(Multiaddr::parse(text).ok_or_else(|| {
                format!(
                    "expected a multiaddr such as /ip4/10.0.0.1/tcp/7411 or /dns4/app1/udp/7411/quic-v1, without a \
                     peer ID, not {text:?}"
                )
            })?);
        }
        if multiaddrs.iter().any(|other| other.is_quic != multiaddrs[0].is_quic) {
            return Err("the list mixes TCP and QUIC: list each instance once, and use one kind".into());
        }
        if multiaddrs[0].is_quic && cfg!(not(feature = "quic")) {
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
        self.multiaddrs.iter().any(|multiaddr| multiaddr.is_quic)
    }

    /// Whether the peer at `index` may have this IP address. A multiaddr can limit a name to IPv4 or IPv6.
    pub(super) fn allows(&self, index: usize, ip: IpAddr) -> bool {
        let excluded = if ip.to_canonical().is_ipv4() { '6' } else { '4' };
        self.multiaddrs.get(index).is_none_or(|multiaddr| !multiaddr.kind.ends_with(excluded))
    }

    /// See [`Peers::configured`].
    pub(super) fn configured(&self) -> Vec<String> {
        if self.is_libp2p() {
            self.multiaddrs.iter().map(Multiaddr::text).collect()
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
        let kind = if ip.is_ipv4() { "ip4" } else { "ip6" }.into();
        Multiaddr { kind, host: ip.to_string(), port: at.port(), is_quic: first.is_quic }.text()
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
