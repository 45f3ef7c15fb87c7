//! Checks that all addresses of a DNS name lead to one cluster. A client connects to only one of them, so it cannot
//! tell.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::time::Duration;

use futures::future::join_all;
use paxoskv::ws::address::Address;
use paxoskv_links::Multiaddr;
use tokio::net::lookup_host;
use tokio::time::timeout;

use super::Finding;
use super::stores::Client;
use crate::args::ConnectionArgs;
use crate::client::identity::{Answer, Identity, accepts, identify};

/// Reports the names that lead to several clusters, or to nodes that are not trusted.
pub(super) async fn check(client: &Client<'_>, given: &[String]) -> Vec<(String, Finding)> {
    let &Client { connection, secret, limit } = client;
    let each = given.iter().map(async |name| {
        let addresses = Some(resolve(name, limit).await).filter(|all| all.len() > 1)?;
        let shared_name = name.parse::<Address>().ok().map(|address| address.host);
        let connection = &ConnectionArgs { shared_name, ..connection.clone() };
        let answers = addresses.into_iter().map(async |at| {
            let answer = match accepts(&at, limit).await {
                true => identify(connection, secret, std::slice::from_ref(&at), limit).await,
                false => Answer::Silent,
            };
            (at, answer)
        });
        Some(("cluster".to_owned(), verdict(name, &join_all(answers).await)?))
    });
    join_all(each).await.into_iter().flatten().collect()
}

/// Repeats an address with each IP address of its host. Nodes accept those without `--allow-host`.
async fn resolve(text: &str, limit: Duration) -> Vec<String> {
    if let Ok(address) = text.parse::<Address>() {
        let spell = |ip: IpAddr| {
            let one = Address { host: ip.to_string(), ..address.clone() };
            // Without a scheme, `--ca-file` decides about TLS.
            let url = one.to_string();
            if text.contains("://") { url } else { url.trim_start_matches("ws://").to_owned() }
        };
        return lookup(&address.host, limit).await.into_iter().map(spell).collect();
    }
    let Some(name) = Multiaddr::parse(text) else { return Vec::new() };
    let allowed = lookup(&name.host, limit).await.into_iter().filter(|ip| name.allows(*ip));
    allowed.map(|ip| name.with_ip(ip).to_string()).collect()
}

async fn lookup(host: &str, limit: Duration) -> BTreeSet<IpAddr> {
    let found = timeout(limit, lookup_host((host, 0))).await.ok().and_then(Result::ok);
    found.into_iter().flatten().map(|at| at.ip().to_canonical()).collect()
}

fn verdict(name: &str, answers: &[(String, Answer)]) -> Option<Finding> {
    let mut clusters: Vec<(&Identity, Vec<&str>)> = Vec::new();
    let (mut refusals, mut untrusted) = (Vec::new(), Vec::new());
    for (at, answer) in answers {
        match answer {
            Answer::Member(identity) if identity.id.is_some() => {
                match clusters.iter_mut().find(|(known, _)| *known == identity) {
                    Some((_, members)) => members.push(at),
                    None => clusters.push((identity, vec![at])),
                }
            }
            Answer::Refused(why) => refusals.push(format!("a node at {at} that refuses this client ({why})")),
            Answer::Untrusted => untrusted.push(at.as_str()),
            Answer::Member(_) | Answer::Silent => {}
        }
    }
    if !clusters.is_empty() && clusters.len() + refusals.len() > 1 {
        let members = clusters.iter().map(|(identity, at)| format!("{identity} at {}", at.join(", ")));
        return Some(Err(format!(
            "{name} leads to different clusters, which share no keys or locks: {}; decide which to keep, then stop \
             the other's nodes and empty their data directories, or remove their addresses from the name",
            members.chain(refusals).collect::<Vec<_>>().join(", and ")
        )));
    }
    (!untrusted.is_empty()).then(|| {
        Err(format!(
            "TLS fails at {}, to which {name} leads; give each node a trusted certificate for that name",
            untrusted.join(", ")
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn keeps_the_scheme_and_the_path_for_each_address() {
        for (name, expected) in [
            ("localhost:1", "127.0.0.1:1"),
            ("wss://localhost/kv/ws", "wss://127.0.0.1:443/kv/ws"),
            ("/dns4/localhost/udp/1/quic-v1", "/ip4/127.0.0.1/udp/1/quic-v1"),
        ] {
            let all = resolve(name, Duration::from_secs(60)).await;
            assert!(all.iter().any(|at| at == expected), "{all:?}");
        }
    }
}
