//! `ticket`: prints a join ticket or a pass.

use std::collections::HashMap;
use std::io::IsTerminal;
use std::time::Duration;

use fast_qr::QRBuilder;
use paxoskv::pass::{MetricsPass, Pass};
use paxoskv::ticket::{MAX_LEN, Ticket};
use paxoskv::{NativeNode, Secret};
use paxoskv_links::Multiaddr;

use crate::args::{ConnectionArgs, PassArgs, TicketArgs};
use crate::client::addresses::{self, is_loopback};
use crate::client::deadline::{Deadline, TIMEOUT};
use crate::client::{observer, oneshot};
use crate::failure::{Exit, Failure};
use crate::output::{self, logs};

/// The maximum number of addresses in a ticket. More would enlarge the QR code for little benefit.
const MAX_ADDRESSES: usize = 8;

const LEAVE_TIMEOUT: Duration = Duration::from_millis(500);

/// Prints a pass if a pass option is given, and otherwise a ticket for the running cluster.
pub(crate) async fn run(args: TicketArgs) -> Result<Exit, Failure> {
    let TicketArgs { connection, timeout, pass, .. } = args;
    let only_metrics = pass.metrics;
    if let Some(pass) = requested_pass(pass)? {
        let secret = oneshot::read_secret(&connection).await?.ok_or_else(|| {
            let message = "a pass is signed with the cluster's secret, so --secret-file is required; \
                           a cluster without a secret needs no pass";
            Failure::new(Exit::Usage, message)
        })?;
        output::line(&match only_metrics {
            true => MetricsPass { until: pass.until }.sign(&secret)?,
            false => pass.sign(&secret)?,
        })?;
        return Ok(Exit::Done);
    }
    let secret = oneshot::read_secret(&connection).await?;
    let deadline = Deadline::after(Some(timeout.unwrap_or(TIMEOUT)));
    let addresses = addresses::find(&connection, &secret, deadline).await.preferred();
    let node = observer::start(&connection, secret.clone(), &addresses).await?;
    let ticket = tokio::select! {
        ticket = fetch(&node, &connection, secret.as_ref(), timeout.unwrap_or(TIMEOUT)) => ticket,
        refused = node.cluster().refused() => Err(refused.into()),
    };
    let ticket = match ticket {
        Err(failure) if failure.exit == Exit::Unavailable => {
            Err(oneshot::explain(&node, failure, &addresses).await)
        }
        ticket => ticket,
    };
    tokio::time::timeout(LEAVE_TIMEOUT, node.leave()).await.ok();
    print(&text(&ticket?)?)?;
    Ok(Exit::Done)
}

/// Returns the requested pass, or `None` if no pass option is given.
fn requested_pass(args: PassArgs) -> Result<Option<Pass>, Failure> {
    let PassArgs { read_only, metrics, prefix, bucket, good_for } = args;
    if metrics && (!prefix.is_empty() || bucket.is_some()) {
        return Err(Failure::new(
            Exit::Usage,
            "--metrics permits no keys, so it cannot have --prefix or --bucket",
        ));
    }
    if !read_only && !metrics && prefix.is_empty() && bucket.is_none() && good_for.is_none() {
        return Ok(None);
    }
    if bucket.as_deref() == Some("") {
        return Err(Failure::new(Exit::Usage, "--bucket is empty: name a bucket, or omit the option"));
    }
    let Some(time) = good_for else {
        return Err(Failure::new(Exit::Usage, "a pass must expire: add --for, such as --for 30d"));
    };
    let pass = Pass { write: !read_only, bucket: bucket.unwrap_or_default(), prefixes: prefix, until: None };
    Ok(Some(pass.valid_for(time)))
}

/// Encodes a ticket. Fails if the result exceeds [`MAX_LEN`].
pub(crate) fn text(ticket: &Ticket) -> Result<String, Failure> {
    let text = ticket.to_string();
    if text.len() > MAX_LEN {
        return Err(Failure::error("the ticket would be too long: shorten the secret or the cluster's name"));
    }
    Ok(text)
}

/// Prints a ticket, with a QR code if standard output is a terminal.
pub(crate) fn print(text: &str) -> Result<(), Failure> {
    output::line(text)?;
    if std::io::stdout().is_terminal() {
        match QRBuilder::new(text).build() {
            Ok(code) => output::line(&code.to_str())?,
            Err(_) => logs::print_now("the ticket is too long for a QR code"),
        }
    }
    Ok(())
}

/// Builds a ticket from the cluster's status and announced addresses.
async fn fetch(
    node: &NativeNode,
    connection: &ConnectionArgs,
    secret: Option<&Secret>,
    timeout: Duration,
) -> Result<Ticket, Failure> {
    let status = node.cluster().status().timeout(timeout).await?;
    let cluster_size = u8::try_from(status.cluster_size)
        .map_err(|_| Failure::error("the node reported an invalid cluster size"))?;
    let mut addresses = shareable(node.known_addresses());
    if addresses.is_empty() {
        addresses = shareable(connection.at.clone());
    }
    if addresses.is_empty() {
        let message = "the cluster's nodes announce no addresses; give one with --at";
        return Err(Failure::error(message));
    }
    let secret = secret.map(|secret| secret.reveal().to_vec());
    Ok(Ticket { cluster: status.cluster, cluster_size, addresses, secret })
}

/// Selects the addresses to share. Loopback addresses are kept only if there are no others. Peer IDs take turns, so
/// that a node with many addresses displaces no other.
pub(crate) fn shareable(mut addresses: Vec<String>) -> Vec<String> {
    if !addresses.iter().all(|address| is_loopback(address)) {
        addresses.retain(|address| !is_loopback(address));
    }
    let mut counts: HashMap<String, usize> = HashMap::new();
    addresses.sort_by_cached_key(|address| {
        let multiaddr = Multiaddr::parse(address);
        let peer = multiaddr.as_ref().and_then(Multiaddr::peer).unwrap_or(address);
        *counts.entry(peer.to_owned()).and_modify(|count| *count += 1).or_default()
    });
    addresses.truncate(MAX_ADDRESSES);
    addresses
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_with_many_addresses_displaces_no_other() {
        let at = |n: u8, peer| format!("/ip4/10.0.{n}.1/tcp/7411/p2p/{peer}");
        let shared = shareable((0..20).map(|n| at(n, "one")).chain([at(0, "two")]).collect());
        assert_eq!(shared[..3], [at(0, "one"), at(0, "two"), at(1, "one")]);
    }

    #[test]
    fn only_loopback_hosts_are_loopback() {
        let local = [
            "127.0.0.2:7401",
            "localhost:1",
            "[::1]:1",
            "ws://localhost/x",
            "wss://127.0.0.1:1",
            "/ip4/127.0.0.1/tcp/1",
            "/ip6/::1/tcp/1",
        ];
        assert_eq!(local.map(is_loopback), [true; 7]);
        let remote =
            ["127.example.org:7401", "ws://localhost.example.org", "10.0.0.1:1", "/ip6/::2/tcp/1", ""];
        assert_eq!(remote.map(is_loopback), [false; 5]);
    }
}
