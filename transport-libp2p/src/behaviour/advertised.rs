//! The addresses that this node announces. Each list follows the swarm, so an address goes when its cause does.

use std::collections::BTreeSet;
use std::net::IpAddr;

use libp2p::multiaddr::Protocol;
use libp2p::swarm::{ConnectionId, FromSwarm};
use libp2p::{Multiaddr, PeerId};

use crate::address::{circuit_through, is_loopback, is_relayed, is_scoped};

/// The most observed hosts that are kept.
const MAX_OBSERVED: usize = 4;

/// The most expired addresses that wait to be withdrawn.
const MAX_EXPIRED: usize = 64;

/// See the [module](self). No address ends with this node's peer ID.
#[derive(Clone, Debug, Default)]
pub(super) struct Advertised {
    /// What the user or another behaviour vouches for, which includes reservations at relays.
    external: Vec<Multiaddr>,
    /// The IP addresses under which peers have seen this node, latest first. With the listeners' ports they make
    /// guesses: a peer that dials a wrong one finds no node, or another peer ID.
    observed: Vec<IpAddr>,
    listening: BTreeSet<Multiaddr>,
    /// Circuits through the members that this node has dialled, for a node that cannot listen.
    through_members: Vec<(ConnectionId, Multiaddr)>,
    /// The addresses that the swarm has declared invalid, and that the node may still announce.
    expired: Vec<Multiaddr>,
}

fn without_peer(address: &Multiaddr) -> Multiaddr {
    let mut way = address.clone();
    if matches!(way.iter().last(), Some(Protocol::P2p(_))) {
        way.pop();
    }
    way
}

fn host_of(address: &Multiaddr) -> Option<IpAddr> {
    match address.iter().next()? {
        Protocol::Ip4(ip) => Some(ip.into()),
        Protocol::Ip6(ip) => Some(ip.into()),
        _ => None,
    }
}

impl Advertised {
    pub(super) fn record(&mut self, event: &FromSwarm<'_>) {
        let expires = matches!(event, FromSwarm::ExpiredListenAddr(_) | FromSwarm::ExternalAddrExpired(_));
        let before = expires.then(|| self.all());
        self.apply(event);
        if let Some(before) = before {
            let after = self.all();
            self.expired.extend(before.into_iter().filter(|way| !after.contains(way)));
            self.expired.drain(..self.expired.len().saturating_sub(MAX_EXPIRED));
        }
    }

    /// Takes the addresses that have expired and not returned.
    pub(super) fn take_expired(&mut self) -> Vec<Multiaddr> {
        let mut expired = std::mem::take(&mut self.expired);
        expired.retain(|way| !self.all().contains(way));
        expired
    }

    /// Adds what the swarm has told an earlier behaviour.
    pub(super) fn inherit(&mut self, earlier: &Self) {
        self.listening.extend(earlier.listening.iter().cloned());
        let external: Vec<_> =
            earlier.external.iter().filter(|way| !self.external.contains(way)).cloned().collect();
        self.external.extend(external);
    }

    fn apply(&mut self, event: &FromSwarm<'_>) {
        match event {
            FromSwarm::NewListenAddr(new) if !is_relayed(new.addr) => {
                self.listening.insert(without_peer(new.addr));
            }
            FromSwarm::ExpiredListenAddr(expired) => {
                let way = without_peer(expired.addr);
                self.observed.retain(|observed| Some(*observed) != host_of(&way));
                self.listening.remove(&way);
            }
            FromSwarm::ExternalAddrConfirmed(confirmed) => {
                let way = without_peer(confirmed.addr);
                self.external.extend(Some(way).filter(|way| !self.external.contains(way)));
            }
            FromSwarm::ExternalAddrExpired(expired) => {
                self.external.retain(|way| *way != without_peer(expired.addr))
            }
            FromSwarm::NewExternalAddrCandidate(candidate) => self.observe(candidate.addr),
            FromSwarm::ConnectionClosed(closed) => {
                self.through_members.retain(|(id, _)| *id != closed.connection_id)
            }
            _ => {}
        }
    }

    fn observe(&mut self, address: &Multiaddr) {
        if let Some(host) = host_of(address).filter(|host| !host.is_loopback() && !is_relayed(address)) {
            self.observed.retain(|observed| *observed != host);
            self.observed.insert(0, host);
            self.observed.truncate(MAX_OBSERVED);
        }
    }

    /// An observed host with the ports of all listeners that it could lead to.
    fn guesses(&self, host: IpAddr) -> impl Iterator<Item = Multiaddr> {
        let fits = move |own: IpAddr| own.is_ipv4() == host.is_ipv4() && !own.is_loopback();
        let listeners = self.listening.iter().filter(move |way| host_of(way).is_some_and(fits));
        listeners.filter_map(move |way| way.replace(0, |_| Some(host.into())))
    }

    /// Adds a circuit through a member, which works once that has granted a reservation.
    pub(super) fn add_member(&mut self, connection: ConnectionId, member: PeerId, way: &Multiaddr) {
        self.through_members.push((connection, circuit_through(member, way)));
    }

    pub(super) fn listening(&self) -> impl Iterator<Item = &Multiaddr> {
        self.listening.iter()
    }

    /// All addresses, the most promising first. Loopback ones are included only if the host has no others.
    pub(super) fn all(&self) -> Vec<Multiaddr> {
        let guesses = self.observed.iter().flat_map(|host| self.guesses(*host));
        let own = self.listening.iter().chain(self.through_members.iter().map(|(_, way)| way));
        let found: Vec<Multiaddr> = guesses.chain(own.cloned()).filter(|way| !is_scoped(way)).collect();
        let (mut all, is_local) = (self.external.clone(), found.iter().all(is_loopback));
        for way in found.into_iter().filter(|way| is_local || !is_loopback(way)) {
            all.extend(Some(way).filter(|way| !all.contains(way)));
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use libp2p::core::transport::ListenerId;
    use libp2p::swarm::behaviour::ExternalAddrConfirmed;
    use libp2p::swarm::{ExpiredListenAddr, NewExternalAddrCandidate, NewListenAddr};

    use super::*;

    fn way(host: &str, port: u16) -> Multiaddr {
        format!("/ip4/{host}/tcp/{port}").parse().unwrap()
    }

    fn listening_on(hosts: &[&str]) -> Advertised {
        let mut advertised = Advertised::default();
        for addr in hosts.iter().map(|host| way(host, 7)) {
            advertised.record(&FromSwarm::NewListenAddr(NewListenAddr {
                listener_id: ListenerId::next(),
                addr: &addr,
            }));
        }
        advertised
    }

    fn observe(advertised: &mut Advertised, addr: &Multiaddr) {
        advertised.record(&FromSwarm::NewExternalAddrCandidate(NewExternalAddrCandidate { addr }));
    }

    #[test]
    fn an_address_goes_with_its_interface() {
        let mut advertised = listening_on(&["127.0.0.1", "10.0.0.1"]);
        let addr = &way("10.0.0.1", 7);
        observe(&mut advertised, addr);
        assert_eq!(advertised.all(), [way("10.0.0.1", 7)]);
        advertised.record(&FromSwarm::ExpiredListenAddr(ExpiredListenAddr {
            listener_id: ListenerId::next(),
            addr,
        }));
        assert_eq!(advertised.all(), [way("127.0.0.1", 7)]);
    }

    #[test]
    fn given_and_observed_addresses_precede_those_of_interfaces() {
        let mut advertised = listening_on(&["10.0.0.1", "192.168.0.1"]);
        for addr in [way("192.168.0.1", 7), way("203.0.113.1", 50_000)] {
            observe(&mut advertised, &addr);
        }
        advertised.record(&FromSwarm::ExternalAddrConfirmed(ExternalAddrConfirmed {
            addr: &way("203.0.113.9", 9),
        }));
        let hosts = [("203.0.113.9", 9), ("203.0.113.1", 7), ("192.168.0.1", 7), ("10.0.0.1", 7)];
        assert_eq!(advertised.all(), hosts.map(|(host, port)| way(host, port)));
    }

    #[test]
    fn observed_addresses_are_bounded() {
        let mut advertised = listening_on(&["10.0.0.1"]);
        (1..100).for_each(|n| observe(&mut advertised, &way(&format!("203.0.113.{n}"), 7)));
        assert_eq!(advertised.all().len(), MAX_OBSERVED + 1);
    }
}
