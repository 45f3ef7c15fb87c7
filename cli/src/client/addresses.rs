//! Chooses the addresses at which a command looks for its cluster.
//!
//! `--at` and a ticket are used as they are. The default ports of this machine may belong to any cluster, so with
//! `--peers` a node there is used only if a peer has answered with the same cluster ID.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::slice::from_ref;
use std::time::Duration;

use futures::StreamExt;
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use paxoskv::Secret;
use paxoskv::host::FIRST_PORT;
use paxoskv::ws::address::Address;
use paxoskv::ws::peers::split;
use paxoskv_links::Multiaddr;

use super::deadline::Deadline;
use super::identity::{Answer, Identity, accepts, identify};
use crate::args::ConnectionArgs;

/// The number of local ports to try if the cluster size is unknown.
const PORTS: u8 = 7;

/// The time limit for each step of the search, which is also limited to a share of the command's.
const STEP_TIMEOUT: Duration = Duration::from_secs(2);
const STEP_SHARE: u32 = 5;

/// How long a local port may delay a command that can do without it.
const LOCAL_TIMEOUT: Duration = Duration::from_millis(250);

/// The addresses of one cluster.
#[derive(Debug)]
pub(crate) struct Addresses {
    preferred: Vec<String>,
    others: Vec<String>,
}

impl Addresses {
    /// Where an observer should join. It learns of the other seats there.
    pub(crate) fn preferred(self) -> Vec<String> {
        self.preferred
    }

    /// Every address, with the preferred ones first. One of them may be a DNS name for many nodes.
    pub(crate) fn all(self) -> Vec<String> {
        [self.preferred, self.others].concat()
    }

    fn only(preferred: Vec<String>) -> Self {
        Self { preferred, others: Vec::new() }
    }
}

/// Finds the addresses to try. This connects to nodes only if `--peers` applies.
pub(crate) async fn find(
    connection: &ConnectionArgs,
    secret: &Option<Secret>,
    deadline: Deadline,
) -> Addresses {
    if !connection.at.is_empty() {
        return Addresses::only(connection.at.clone());
    }
    if let Some(given) = &connection.ticket {
        let mut addresses = given.ticket.addresses.clone();
        // Without libp2p support, skip multiaddrs if there are other addresses.
        if !cfg!(feature = "libp2p") && addresses.iter().any(|at| !at.starts_with('/')) {
            addresses.retain(|at| !at.starts_with('/'));
        }
        return Addresses::only(addresses);
    }
    let ports = 1..=u16::from(connection.cluster_size.unwrap_or(PORTS));
    let defaults: Vec<String> = ports.map(|n| format!("127.0.0.1:{}", FIRST_PORT + n)).collect();
    if connection.peers.is_empty() {
        return Addresses::only(defaults);
    }
    let limit = deadline.left().map_or(STEP_TIMEOUT, |left| STEP_TIMEOUT.min(left / STEP_SHARE));
    Search { connection, secret, limit }.choose(distinct(&connection.peers), defaults).await
}

/// Splits a list as people type it, and drops repetitions.
fn distinct(typed: &[String]) -> Vec<String> {
    let (mut peers, mut seen) = (split(typed), BTreeSet::new());
    peers.retain(|peer| seen.insert(peer.clone()));
    peers
}

/// Whether an address, URL or multiaddr is on the loopback interface.
pub(crate) fn is_loopback(address: &str) -> bool {
    let multiaddr = Multiaddr::parse(address);
    let host = match &multiaddr {
        Some(multiaddr) => Some(&*multiaddr.host),
        None => match address.strip_prefix("ws://").or(address.strip_prefix("wss://")).unwrap_or(address) {
            rest if rest.starts_with('[') => rest[1..].split(']').next(),
            rest => rest.split([':', '/']).next(),
        },
    };
    host.is_some_and(|host| host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback()))
}

/// Whether `peers` has the default address `local`, in any spelling.
fn is_listed(peers: &[String], local: &str) -> bool {
    let mut parsed = peers.iter().filter_map(|peer| peer.parse::<Address>().ok());
    parsed.any(|peer| peer.authority().replace("localhost", "127.0.0.1") == local)
}

struct Search<'a> {
    connection: &'a ConnectionArgs,
    secret: &'a Option<Secret>,
    /// The time limit for each step.
    limit: Duration,
}

impl Search<'_> {
    async fn choose(&self, peers: Vec<String>, mut defaults: Vec<String>) -> Addresses {
        defaults.retain(|local| !is_listed(&peers, local));
        let local_limit = self.limit.min(LOCAL_TIMEOUT);
        let is_open = join_all(defaults.iter().map(|local| accepts(local, local_limit))).await;
        let open: Vec<String> =
            defaults.into_iter().zip(is_open).filter(|(_, is_open)| *is_open).map(|(at, _)| at).collect();
        if open.is_empty() || !self.any_accepts(&peers).await {
            return Addresses::only(peers);
        }
        let theirs = identify(self.connection, self.secret, &peers, self.limit).await;
        if !matches!(theirs, Answer::Member(Identity { id: Some(_), .. })) {
            return Addresses::only(peers);
        }
        let each = open.iter().map(|at| identify(self.connection, self.secret, from_ref(at), local_limit));
        let answers = join_all(each).await;
        let same = open.into_iter().zip(answers).filter(|(_, answer)| *answer == theirs);
        combine(same.map(|(at, _)| at).collect(), peers)
    }

    async fn any_accepts(&self, addresses: &[String]) -> bool {
        let each: FuturesUnordered<_> = addresses.iter().map(|at| accepts(at, self.limit)).collect();
        each.any(std::future::ready).await
    }
}

/// Prefers the cluster's `local` nodes, unless the peers are on this machine too.
fn combine(local: Vec<String>, peers: Vec<String>) -> Addresses {
    match local.is_empty() || peers.iter().all(|peer| is_loopback(peer)) {
        true => Addresses::only([local, peers].concat()),
        false => Addresses { preferred: local, others: peers },
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use paxoskv::{NativeNode, native};

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        connection: ConnectionArgs,
    }

    async fn node(name: &str) -> (NativeNode, String) {
        let builder = native(name).cluster_size(1).seat(1).memory().listen("127.0.0.1:0").join_nobody();
        let node = builder.start().await.unwrap();
        node.cluster().put("key", "value").await.unwrap();
        let address = node.address().unwrap().to_string();
        (node, address)
    }

    /// Searches with `local` in place of the default ports.
    async fn choose(peer: &str, local: &str) -> Vec<String> {
        let connection = Line::parse_from(["paxoskv"]).connection;
        let search = Search { connection: &connection, secret: &None, limit: Duration::from_secs(60) };
        search.choose(vec![peer.to_owned()], vec![local.to_owned()]).await.all()
    }

    #[test]
    fn splits_lists_as_people_type_them() {
        let typed = [" a:1, b:2,", "wss://c\nd:4 a:1\r\n", ""].map(String::from);
        assert_eq!(distinct(&typed), ["a:1", "b:2", "wss://c", "d:4"]);
    }

    #[test]
    fn refuses_empty_and_invalid_peers() {
        for peers in ["", ",\r", "a:1,invalid"] {
            assert!(Line::try_parse_from(["paxoskv", "--peers", peers]).is_err(), "{peers}");
        }
        assert!(Line::try_parse_from(["paxoskv", "--peers", "a:1, b:2,\r"]).is_ok());
    }

    #[tokio::test]
    async fn skips_a_local_node_of_another_cluster() {
        let ((_ours, peer), (_namesake, local)) = (node("default").await, node("default").await);
        assert_eq!(choose(&peer, &local).await, [peer]);
    }

    #[tokio::test]
    async fn uses_no_local_node_if_no_peer_answers() {
        let socket = tokio::net::TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let closed = socket.local_addr().unwrap().to_string();
        let (_namesake, local) = node("default").await;
        assert_eq!(choose(&closed, &local).await, [closed]);
    }

    #[test]
    fn prefers_a_local_node_to_remote_peers() {
        let combined = |peer: &str| combine(vec!["127.0.0.1:7401".into()], vec![peer.into()]).preferred();
        assert_eq!(combined("app:7401"), ["127.0.0.1:7401"]);
        assert_eq!(combined("localhost:1"), ["127.0.0.1:7401", "localhost:1"]);
    }
}
