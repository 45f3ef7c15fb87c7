//! The IP addresses under which this machine can be reached. They come and go, so each list keeps the latest.

use std::net::{IpAddr, UdpSocket};

const MAX_LOCAL: usize = 16;
const MAX_OBSERVED: usize = 2;

/// See the [module](self). Both lists have the latest address first.
#[derive(Default)]
pub(super) struct OwnIps {
    /// The local ends of connections.
    local: Vec<IpAddr>,
    /// What other nodes have seen instead, beyond a NAT. They lead here only if the listener's port is forwarded.
    observed: Vec<IpAddr>,
}

fn record(list: &mut Vec<IpAddr>, ip: IpAddr, limit: usize) {
    let is_scoped = matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local()); // Useless to peers.
    if !is_scoped && !ip.is_unspecified() {
        list.retain(|known| *known != ip);
        list.insert(0, ip);
        list.truncate(limit);
    }
}

/// Whether an interface still has this address. Other errors, such as a lack of file descriptors, prove nothing.
fn is_assigned(ip: IpAddr) -> bool {
    !UdpSocket::bind((ip, 0)).is_err_and(|error| error.kind() == std::io::ErrorKind::AddrNotAvailable)
}

impl OwnIps {
    pub(super) fn record_local(&mut self, ip: IpAddr) {
        record(&mut self.local, ip.to_canonical(), MAX_LOCAL);
    }

    /// Records the address that the node at `peer` has seen. Behind a proxy, that is the proxy's.
    pub(super) fn record_observed(&mut self, ip: IpAddr, peer: IpAddr) {
        let ip = ip.to_canonical();
        if !ip.is_loopback() && ip != peer.to_canonical() && !self.local.contains(&ip) {
            record(&mut self.observed, ip, MAX_OBSERVED);
        }
    }

    pub(super) fn is_local(&self, ip: IpAddr) -> bool {
        self.local.contains(&ip) && is_assigned(ip)
    }

    /// The local addresses and then the observed ones, with loopback addresses last.
    pub(super) fn all(&mut self) -> Vec<IpAddr> {
        self.local.retain(|ip| is_assigned(*ip));
        let mut all = self.local.clone();
        all.sort_unstable();
        all.extend(self.observed.iter().filter(|ip| !self.local.contains(ip)));
        all.sort_by_key(IpAddr::is_loopback);
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_that_are_gone_displace_no_other() {
        let (mut ips, loopback) = (OwnIps::default(), IpAddr::from([127, 0, 0, 1]));
        (1..=20).for_each(|n| ips.record_local([192, 0, 2, n].into()));
        ips.record_local(loopback);
        assert!(ips.is_local(loopback) && !ips.is_local([192, 0, 2, 20].into()));
        assert_eq!(ips.all(), [loopback]);
    }

    #[test]
    fn the_address_of_a_proxy_is_not_this_nodes() {
        let (mut ips, peer, router) = (OwnIps::default(), [192, 0, 2, 1].into(), [192, 0, 2, 2].into());
        for seen in [peer, router, [127, 0, 0, 1].into()] {
            ips.record_observed(seen, peer);
        }
        assert_eq!(ips.all(), [router]);
    }
}
