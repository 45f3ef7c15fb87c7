//! Checks that the cluster's nodes are reachable and healthy.

use std::time::{Duration, Instant, SystemTime};

use futures::StreamExt;
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use paxoskv::admin::{SeatState, Status};
use paxoskv::codec::Quoted;
use paxoskv::{Error, Secret};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::{Finding, limits, names, releases, stores};
use crate::args::ConnectionArgs;
use crate::client::deadline::{Deadline, TIMEOUT};
use crate::client::unreachable::is_from_node;
use crate::client::{addresses, observer};
use crate::tools::ticket;

/// How long a node may take to answer on a fast network.
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);

/// The round trips allowed for linking to one node, and then to the seats that it announces.
const ROUND_TRIPS: u32 = 12;

/// A larger clock skew is reported, because key expiry depends on the clocks.
const MAX_SKEW: Duration = Duration::from_secs(5);

/// Checks the given or default addresses, then those that the members announce, and finally that every seat is
/// reachable.
pub(super) async fn check(connection: &ConnectionArgs, secret: &Option<Secret>) -> Vec<(String, Finding)> {
    let given = addresses::find(connection, secret, Deadline::after(None)).await.all();
    let limit = time_limit(&given).await;
    let mut all = check_all(connection, secret, limit, &given, !connection.at.is_empty()).await;
    if all.is_empty() {
        let why =
            format!("no node answered at {}; start one, or give its address with --at", given.join(", "));
        return vec![("nodes".to_owned(), Err(why))];
    }
    let client = stores::Client { connection, secret, limit };
    let of_names = names::check(&client, &given).await;
    let is_split = of_names.iter().any(|(_, found)| found.is_err());
    all.extend(of_names);
    if is_split {
        return all;
    }
    if let Some(why) = conflict(connection, secret, limit, &given, &all).await {
        all.push(("cluster".to_owned(), Err(why)));
        return all;
    }
    let Some((status, announced)) = connect_to_seats(connection, secret, limit, &given).await else {
        return all;
    };
    let checked: Vec<&str> = given.iter().filter_map(|address| plain(address)).collect();
    let others =
        announced.iter().filter_map(|address| plain(address)).filter(|other| !checked.contains(other));
    let others = ticket::shareable(others.map(str::to_owned).collect());
    // An announced address may be stale, or valid only on the member's own machine.
    all.extend(check_all(connection, secret, limit, &others, false).await);
    let mut missing = missing_seats(&status);
    if !missing.is_empty() && announced.iter().any(|address| address.starts_with('/')) {
        // Members may be reachable only over libp2p.
        let Some((status, _)) = connect_to_seats(connection, secret, limit, &announced).await else {
            return all;
        };
        missing = missing_seats(&status);
    }
    let found = match missing.is_empty() {
        true => Ok(format!("all {} are reachable from this machine", status.cluster_size)),
        false => Err(format!(
            "this machine cannot reach {}; start the missing nodes, or check the firewall",
            missing.join(" and ")
        )),
    };
    all.push(("seats".to_owned(), found));
    all.extend(client.check(&given).await);
    all.extend(limits::check(&client, &given).await);
    all.push(releases::check(&client, &given).await);
    all
}

/// How long a node may take to answer, given how soon the nearest one closes an empty connection.
async fn time_limit(addresses: &[String]) -> Duration {
    let started = Instant::now();
    let each = addresses.iter().map(async |address| {
        let address = address.parse::<paxoskv::ws::address::Address>().ok()?;
        let mut stream = TcpStream::connect(address.authority()).await.ok()?;
        stream.shutdown().await.ok()?;
        stream.read(&mut [0]).await.ok().map(|_| started.elapsed())
    });
    let mut answers = each.collect::<FuturesUnordered<_>>().filter_map(std::future::ready);
    let round_trip = timeout(TIMEOUT, answers.next()).await.ok().flatten();
    PROBE_TIMEOUT + ROUND_TRIPS * round_trip.unwrap_or_default()
}

/// Why the addresses are refused together although one works alone, which means that they lead to different clusters.
async fn conflict(
    connection: &ConnectionArgs,
    secret: &Option<Secret>,
    limit: Duration,
    addresses: &[String],
    alone: &[(String, Finding)],
) -> Option<String> {
    if alone.len() < 2 || alone.iter().all(|(_, found)| found.is_err()) {
        return None;
    }
    let node = observer::start(connection, secret.clone(), addresses).await.ok()?;
    let status = node.cluster().status().timeout(limit).await;
    timeout(PROBE_TIMEOUT, node.leave()).await.ok();
    if let Err(Error::Refused { why }) = status { Some(why) } else { None }
}

/// Checks each address. Unless `required` is set, addresses that accept no connection are omitted.
async fn check_all(
    connection: &ConnectionArgs,
    secret: &Option<Secret>,
    limit: Duration,
    addresses: &[String],
    required: bool,
) -> Vec<(String, Finding)> {
    let each = addresses.iter().map(async |address| {
        let found = match connect(address, limit).await {
            Err(_) if !required => return None,
            Err(why) => Err(why),
            Ok(()) => check_node(connection, secret, limit, address).await,
        };
        Some((address.clone(), found))
    });
    join_all(each).await.into_iter().flatten().collect()
}

/// The `host:port` of an address that serves HTTP without TLS.
fn plain(address: &str) -> Option<&str> {
    Some(address.strip_prefix("ws://").unwrap_or(address)).filter(|plain| !plain.contains('/'))
}

/// Checks that a plain address accepts TCP connections. Other addresses always pass.
async fn connect(address: &str, limit: Duration) -> Result<(), String> {
    let Some(plain) = plain(address) else { return Ok(()) };
    let connected = timeout(limit, TcpStream::connect(plain)).await;
    let connected = connected.map_err(|_| format!("no response within {limit:.0?}; check the firewall"))?;
    connected.map(drop).map_err(|error| format!("cannot connect: {error}"))
}

/// Joins through one address and checks the cluster's status and the node's clock.
async fn check_node(
    connection: &ConnectionArgs,
    secret: &Option<Secret>,
    limit: Duration,
    address: &str,
) -> Finding {
    let one = [address.to_owned()];
    let node = observer::start(connection, secret.clone(), &one).await.map_err(|failure| failure.message)?;
    let status = tokio::select! {
        status = node.cluster().status().timeout(limit) => {
            status.map_err(|error| node.tls_failure().unwrap_or_else(|| error.to_string()))
        }
        refused = node.cluster().refused() => Err(refused.to_string()),
    };
    timeout(PROBE_TIMEOUT, node.leave()).await.ok();
    let found = describe(&status?)?;
    let clock = match plain(address) {
        Some(plain) => remote_time(plain).await,
        None => None,
    };
    check_skew(found, clock.map(clock_skew))
}

/// Turns a finding into a problem if the clock skew is too large.
fn check_skew(found: String, skew: Option<Duration>) -> Finding {
    match skew {
        Some(skew) if skew > MAX_SKEW => Err(format!(
            "{found}; its clock differs from this machine's by {} s; synchronise both with a time server",
            skew.as_secs()
        )),
        _ => Ok(found),
    }
}

fn describe(status: &Status) -> Finding {
    let found = format!("{status} in cluster {}", Quoted(&status.cluster));
    match status.quorum {
        true => Ok(found),
        false if status.up() >= status.needed() => {
            Err(format!("{found}: enough seats are up, but they cannot vote; see their logs"))
        }
        false => Err(format!("{found}: start more nodes, or check the connections between them")),
    }
}

/// Connects to as many seats as possible. Returns the resulting status and the announced addresses, or `None` if no
/// seat is reachable.
async fn connect_to_seats(
    connection: &ConnectionArgs,
    secret: &Option<Secret>,
    limit: Duration,
    addresses: &[String],
) -> Option<(Status, Vec<String>)> {
    let node = observer::start(connection, secret.clone(), addresses).await.ok()?;
    let (mut statuses, mut last) = (node.cluster().statuses(), None);
    let connecting = async {
        while let Some(status) = statuses.next().await {
            if missing_seats(last.insert(status)).is_empty() {
                break;
            }
        }
    };
    timeout(limit, connecting).await.ok();
    let announced = node.known_addresses();
    timeout(PROBE_TIMEOUT, node.leave()).await.ok();
    last.filter(|status| status.up() > 0).map(|status| (status, announced))
}

/// The seats that are not connected.
fn missing_seats(status: &Status) -> Vec<String> {
    let seats = status.seats.iter().filter(|seat| matches!(seat.state, SeatState::Lost | SeatState::Empty));
    seats.map(|seat| seat.seat.to_string()).collect()
}

fn clock_skew(other: SystemTime) -> Duration {
    let now = SystemTime::now();
    now.duration_since(other).or_else(|_| other.duration_since(now)).unwrap_or_default()
}

/// Reads a node's clock from its HTTP `Date` header.
async fn remote_time(address: &str) -> Option<SystemTime> {
    let response = http_get(address, "/healthz").await?;
    let date = response.lines().find_map(|line| {
        let (name, value) = line.split_once(':')?;
        name.eq_ignore_ascii_case("date").then(|| value.trim())
    })?;
    httpdate::parse_http_date(date).ok()
}

/// Whether the listener at `address` is a PaxosKV node.
pub(super) async fn is_node(address: &str) -> bool {
    http_get(address, "/readyz").await.is_some_and(|response| is_from_node(&response))
}

/// Returns the response to a GET request, including its headers.
async fn http_get(address: &str, path: &str) -> Option<String> {
    let exchange = async {
        let mut stream = TcpStream::connect(address).await.ok()?;
        // A node accepts its IP address as the host, but not every name of its machine.
        let host = stream.peer_addr().ok()?;
        let request = format!("GET {path} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n");
        stream.write_all(request.as_bytes()).await.ok()?;
        let mut response = String::new();
        stream.take(4096).read_to_string(&mut response).await.ok()?;
        Some(response)
    };
    timeout(PROBE_TIMEOUT, exchange).await.ok()?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_clock_skew() {
        for skew in [None, Some(Duration::ZERO), Some(MAX_SKEW)] {
            assert_eq!(check_skew("fine".into(), skew), Ok("fine".into()));
        }
        let problem = check_skew("fine".into(), Some(MAX_SKEW + Duration::from_secs(60))).unwrap_err();
        assert!(problem.contains("by 65 s") && problem.contains("time server"), "{problem}");
        assert_eq!(clock_skew(SystemTime::now() + Duration::from_secs(3600)).as_secs().div_ceil(60), 60);
    }
}
