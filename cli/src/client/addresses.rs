//! Chooses the addresses at which a command looks for its cluster.
//!
//! `--at` and a ticket are used as they are. Otherwise there are two sources: `--peers`, and the default ports of this
//! machine, where another cluster may be running. A node there is used only if it has the same cluster ID as the peers
//! or, when no peer answers, the cluster's name.

use std::net::IpAddr;
use std::time::Duration;

use futures::StreamExt;
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use paxoskv::Secret;
use paxoskv::host::FIRST_PORT;
use paxoskv::ws::address::Address;
use paxoskv_links::Multiaddr;

use super::deadline::Deadline;
use super::identity::{Answer, accepts, identify};
use crate::args::ConnectionArgs;
use crate::system::warnings::warn;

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
    let peers = usable(&connection.peers);
    if peers.is_empty() {
        return Addresses::only(defaults);
    }
    let limit = deadline.left().map_or(STEP_TIMEOUT, |left| STEP_TIMEOUT.min(left / STEP_SHARE));
    Search { connection, secret, limit }.choose(peers, defaults).await
}

/// Splits a list as people type it. An invalid entry is no error, because a local node may still answer.
fn usable(typed: &[String]) -> Vec<String> {
    let mut peers: Vec<String> = Vec::new();
    for entry in typed.iter().flat_map(|text| text.split(',')).flat_map(str::split_whitespace) {
        if let Err(why) = validate(entry) {
            warn(format!("the peer {entry:?} is ignored: {why}"));
        } else if !peers.iter().any(|peer| peer == entry) {
            peers.push(entry.to_owned());
        }
    }
    peers
}

fn validate(address: &str) -> Result<(), String> {
    if !address.starts_with('/') {
        return address.parse::<Address>().map(drop).map_err(|error| error.to_string());
    }
    cfg_select! {
        feature = "libp2p" => {
            address.parse::<paxoskv::libp2p::address::Address>().map(drop).map_err(|error| error.to_string())
        }
        _ => Err("it is a multiaddr, but this build has no libp2p".to_owned()),
    }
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
        let each = join_all(defaults.iter().map(|local| accepts(local, self.limit.min(LOCAL_TIMEOUT))));
        let (is_open, has_peer) = tokio::join!(each, self.any_accepts(&peers));
        let open: Vec<String> =
            defaults.iter().zip(is_open).filter(|(_, is_open)| *is_open).map(|(at, _)| at.clone()).collect();
        if has_peer && open.is_empty() {
            return Addresses::only(peers);
        }
        if has_peer
            && let Answer::Member(theirs) = identify(self.connection, self.secret, &peers, self.limit).await
        {
            let answers = self.ask_each(open, self.limit.min(LOCAL_TIMEOUT)).await.into_iter();
            let is_same = |answer: &Answer| theirs.id.is_some() && *answer == Answer::Member(theirs.clone());
            return combine(answers.filter(|(_, answer)| is_same(answer)).map(|(at, _)| at).collect(), peers);
        }
        self.without_peers(peers, defaults, open).await
    }

    /// No peer has answered, so only its name tells whether a local node belongs to the cluster.
    async fn without_peers(&self, peers: Vec<String>, defaults: Vec<String>, open: Vec<String>) -> Addresses {
        let name = self.connection.name().unwrap_or("default");
        let (mut local, mut has_stranger, is_vacant) = (Vec::new(), false, open.is_empty());
        for (at, answer) in self.ask_each(open, self.limit).await {
            match answer {
                Answer::Member(identity) if identity.name == name => local.push(at),
                Answer::Member(_) | Answer::Refused(_) => has_stranger = true,
                Answer::Untrusted | Answer::Silent => {}
            }
        }
        if let Some(at) = local.first() {
            warn(format!(
                "no peer answered, so this command uses the node of cluster {name:?} at {at}; correct --peers, or \
                 choose a node with --at"
            ));
            return Addresses { preferred: local, others: peers };
        }
        // The cluster may be starting, at either kind of address. A node that is there but silent could be a stranger.
        let is_safe = !has_stranger && (is_vacant || self.connection.name().is_some());
        Addresses::only(if is_safe { [peers, defaults].concat() } else { peers })
    }

    async fn any_accepts(&self, addresses: &[String]) -> bool {
        let each: FuturesUnordered<_> = addresses.iter().map(|at| accepts(at, self.limit)).collect();
        each.any(std::future::ready).await
    }

    async fn ask_each(&self, addresses: Vec<String>, limit: Duration) -> Vec<(String, Answer)> {
        let each = addresses.into_iter().map(async |at| {
            let answer = identify(self.connection, self.secret, std::slice::from_ref(&at), limit).await;
            (at, answer)
        });
        join_all(each).await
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
        let typed = [" a:1, b:2,", "wss://c\nd:4 a:1\r\n", "", "invalid"].map(String::from);
        assert_eq!(usable(&typed), ["a:1", "b:2", "wss://c", "d:4"]);
    }

    #[tokio::test]
    async fn skips_a_local_node_of_another_cluster() {
        let ((_ours, peer), (_namesake, local)) = (node("default").await, node("default").await);
        assert_eq!(choose(&peer, &local).await, [peer]);
    }

    #[tokio::test]
    async fn without_peers_a_local_node_needs_the_name() {
        let socket = tokio::net::TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let closed = socket.local_addr().unwrap().to_string();
        let ((_ours, local), (_demo, stranger)) = (node("default").await, node("demo").await);
        assert_eq!(choose(&closed, &local).await, [local, closed.clone()]);
        assert_eq!(choose(&closed, &stranger).await, [closed]);
    }

    #[test]
    fn prefers_a_local_node_to_remote_peers() {
        let combined = |peer: &str| combine(vec!["127.0.0.1:7401".into()], vec![peer.into()]).preferred();
        assert_eq!(combined("app:7401"), ["127.0.0.1:7401"]);
        assert_eq!(combined("localhost:1"), ["127.0.0.1:7401", "localhost:1"]);
    }
}
