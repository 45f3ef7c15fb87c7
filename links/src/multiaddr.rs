//! The host and port of a libp2p address, for code that must also build without libp2p.

use std::fmt;
use std::net::IpAddr;

/// A multiaddr that starts with a host and a port, such as `/dns4/app/udp/7411/quic-v1`.
///
/// ```
/// use paxoskv_links::Multiaddr;
/// let address = Multiaddr::parse("/dns6/App/tcp/7411/ws").unwrap();
/// assert_eq!(address.authority(), "app:7411");
/// assert_eq!(address.with_ip("::1".parse().unwrap()).to_string(), "/ip6/::1/tcp/7411/ws");
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Multiaddr {
    /// `ip4`, `ip6`, `dns`, `dns4` or `dns6`.
    kind: String,
    /// An IP address without brackets, or a name in lower case.
    pub host: String,
    /// The TCP or UDP port.
    pub port: u16,
    /// Whether the port is a UDP port.
    pub is_udp: bool,
    /// What follows the port, such as `/quic-v1`. It is not validated.
    pub rest: String,
}

impl Multiaddr {
    /// Returns `None` for any other text, including a `/dnsaddr`, which has no port.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let parts: Vec<&str> = text.split('/').collect();
        let ["", kind, host, protocol @ ("tcp" | "udp"), port, ref rest @ ..] = parts[..] else {
            return None;
        };
        let host = match (kind, host.parse()) {
            ("ip4", Ok(ip @ IpAddr::V4(_))) | ("ip6", Ok(ip @ IpAddr::V6(_))) => ip.to_string(),
            ("dns" | "dns4" | "dns6", Err(_)) => host.to_ascii_lowercase(),
            _ => return None,
        };
        let rest = rest.iter().flat_map(|part| ["/", part]).collect();
        Some(Self { kind: kind.into(), host, port: port.parse().ok()?, is_udp: protocol == "udp", rest })
    }

    /// The host, if it is an IP address.
    #[must_use]
    pub fn ip(&self) -> Option<IpAddr> {
        self.host.parse().ok()
    }

    /// `host:port`, with brackets around an IPv6 address.
    #[must_use]
    pub fn authority(&self) -> String {
        let Self { kind, host, port, .. } = self;
        if kind == "ip6" { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
    }

    /// Whether the host may have this IP address. A multiaddr can limit a name to IPv4 or IPv6.
    #[must_use]
    pub fn allows(&self, ip: IpAddr) -> bool {
        !self.kind.ends_with(if ip.to_canonical().is_ipv4() { '6' } else { '4' })
    }

    /// The same address on another host.
    #[must_use]
    pub fn with_ip(&self, ip: IpAddr) -> Self {
        let ip = ip.to_canonical();
        Self { kind: if ip.is_ipv4() { "ip4" } else { "ip6" }.into(), host: ip.to_string(), ..self.clone() }
    }

    /// Whether the host and port are those of a relay.
    #[must_use]
    pub fn is_relayed(&self) -> bool {
        self.rest.contains("/p2p-circuit")
    }

    /// The last peer ID in the address.
    #[must_use]
    pub fn peer(&self) -> Option<&str> {
        self.rest.rsplit_once("/p2p/")?.1.split('/').next()
    }
}

impl fmt::Display for Multiaddr {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { kind, host, port, is_udp, rest } = self;
        write!(f, "/{kind}/{host}/{}/{port}{rest}", if *is_udp { "udp" } else { "tcp" })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_peer_behind_a_relay() {
        let text = "/ip4/10.0.0.1/udp/1/quic-v1/p2p/relay/p2p-circuit/p2p/node";
        let address = Multiaddr::parse(text).unwrap();
        assert_eq!((address.peer(), address.is_relayed(), &*address.to_string()), (Some("node"), true, text));
    }

    #[test]
    fn rejects_addresses_without_a_valid_host_and_port() {
        for text in [
            "a:1",
            "/dnsaddr/a",
            "/ip4/::1/tcp/1",
            "/dns/10.0.0.1/tcp/1",
            "/dns/a/tcp/65536",
            "/dns/a/sctp/1",
        ] {
            assert_eq!(Multiaddr::parse(text), None, "{text}");
        }
    }
}
