//! Whether this machine reaches the cluster's nodes, and how these are.

use std::time::{Duration, SystemTime};

use futures::StreamExt;
use futures::future::join_all;
use paxoskv::{SeatState, Secret, Status};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::Found;
use crate::cli::args::Reach;
use crate::cli::client::oneshot;
use crate::cli::tools::ticket;

/// How long a node may take to answer.
const PATIENCE: Duration = Duration::from_secs(3);

/// Clocks that differ by more than this are worth a word: deadlines of keys go by them.
const APART: Duration = Duration::from_secs(5);

/// Checks the addresses that were typed, or else the usual ones; then those that the cluster's members have announced, and
/// whether each seat can be reached at any of them.
pub(super) async fn check(reach: &Reach, secret: &Option<Secret>) -> Vec<(String, Found)> {
    let typed = oneshot::addresses(reach);
    let mut all = check_all(reach, secret, &typed, !reach.at.is_empty()).await;
    if all.is_empty() {
        let why = format!("none answers at {}: start one, or say where with --at", typed.join(", "));
        return vec![("nodes".to_owned(), Err(why))];
    }
    let Some((status, announced)) = link(reach, secret, &typed).await else { return all };
    let typed: Vec<&str> = typed.iter().filter_map(|address| plain(address)).collect();
    let others = announced.iter().filter_map(|address| plain(address)).filter(|other| !typed.contains(other));
    let others = ticket::of_use(others.map(str::to_owned).collect());
    // A member may have been elsewhere before, or have an address that is of use on its own machine alone.
    all.extend(check_all(reach, secret, &others, false).await);
    let mut missing = missing_seats(&status);
    if !missing.is_empty() && announced.iter().any(|address| address.starts_with('/')) {
        // Members may link over libp2p alone.
        let Some((status, _)) = link(reach, secret, &announced).await else { return all };
        missing = missing_seats(&status);
    }
    let found = match missing.is_empty() {
        true => Ok(format!("this machine reaches all {}", status.cluster_size)),
        false => Err(format!(
            "this machine does not reach {}: start a node there, or see whether a firewall is between",
            missing.join(" and ")
        )),
    };
    all.push(("seats".to_owned(), found));
    all
}

/// What is found at each of these addresses. Unless a node has to be there, one at which nothing answers is left out.
async fn check_all(
    reach: &Reach,
    secret: &Option<Secret>,
    addresses: &[String],
    has_to_be: bool,
) -> Vec<(String, Found)> {
    let each = addresses.iter().map(async |address| {
        let found = match connect(address).await {
            Err(_) if !has_to_be => return None,
            Err(why) => Err(why),
            Ok(()) => check_node(reach, secret, address).await,
        };
        Some((address.clone(), found))
    });
    join_all(each).await.into_iter().flatten().collect()
}

/// The host and the port of an address at which a node speaks HTTP without TLS.
fn plain(address: &str) -> Option<&str> {
    Some(address.strip_prefix("ws://").unwrap_or(address)).filter(|plain| !plain.contains('/'))
}

/// Whether something listens at an address, as far as that can be told without its protocol.
async fn connect(address: &str) -> Result<(), String> {
    let Some(plain) = plain(address) else { return Ok(()) };
    let connected = timeout(PATIENCE, TcpStream::connect(plain)).await;
    let connected =
        connected.map_err(|_| format!("nothing answers within {PATIENCE:?}: is a firewall between?"))?;
    connected.map(drop).map_err(|error| format!("cannot connect: {error}"))
}

/// Joins at one address alone, and asks how the cluster is.
async fn check_node(reach: &Reach, secret: &Option<Secret>, address: &str) -> Found {
    let one = [address.to_owned()];
    let node =
        oneshot::observer_with(reach, secret.clone(), &one).await.map_err(|failure| failure.message)?;
    let status = tokio::select! {
        status = node.cluster().status().timeout(PATIENCE) => status.map_err(|error| error.to_string()),
        refused = node.cluster().refused() => Err(refused.to_string()),
    };
    timeout(PATIENCE, node.leave()).await.ok();
    let found = describe(&status?)?;
    let clock = match plain(address) {
        Some(plain) => clock_of(plain).await,
        None => None,
    };
    with_clock(found, clock.map(distance))
}

/// Adds how far a node's clock and that of this machine are apart, if that is too much.
fn with_clock(found: String, apart: Option<Duration>) -> Found {
    match apart {
        Some(apart) if apart > APART => Err(format!(
            "{found}; its clock and that of this machine are {} s apart: let both follow a time server",
            apart.as_secs()
        )),
        _ => Ok(found),
    }
}

fn describe(status: &Status) -> Found {
    let found = format!("{status} of the cluster {:?}", status.cluster);
    match status.quorum {
        true => Ok(found),
        false if status.up() >= status.needed() => {
            Err(format!("{found}: enough seats are up, but they cannot vote yet; see their logs"))
        }
        false => Err(format!("{found}: start more of its nodes, or see which of them it cannot reach")),
    }
}

/// Links to all seats, as far as this machine can. Gives how the cluster is by these links, and the addresses that its members
/// have announced; nothing if there is no link.
async fn link(reach: &Reach, secret: &Option<Secret>, addresses: &[String]) -> Option<(Status, Vec<String>)> {
    let node = oneshot::observer_with(reach, secret.clone(), addresses).await.ok()?;
    let (mut statuses, mut last) = (node.cluster().statuses(), None);
    let linking = async {
        while let Some(status) = statuses.next().await {
            if missing_seats(last.insert(status)).is_empty() {
                break;
            }
        }
    };
    timeout(PATIENCE, linking).await.ok();
    let announced = node.known_addresses();
    timeout(PATIENCE, node.leave()).await.ok();
    last.filter(|status| status.up() > 0).map(|status| (status, announced))
}

/// The seats to which there is no link.
fn missing_seats(status: &Status) -> Vec<String> {
    let seats = status.seats.iter().filter(|seat| matches!(seat.state, SeatState::Lost | SeatState::Empty));
    seats.map(|seat| seat.seat.to_string()).collect()
}

fn distance(other: SystemTime) -> Duration {
    let now = SystemTime::now();
    now.duration_since(other).or_else(|_| other.duration_since(now)).unwrap_or_default()
}

/// The time that a node's HTTP answers with.
async fn clock_of(address: &str) -> Option<SystemTime> {
    let answer = ask(address, "/healthz").await?;
    let date = answer.lines().find_map(|line| {
        let (name, value) = line.split_once(':')?;
        name.eq_ignore_ascii_case("date").then(|| value.trim())
    })?;
    httpdate::parse_http_date(date).ok()
}

/// Whether it is a node that listens there.
pub(super) async fn is_node(address: &str) -> bool {
    ask(address, "/readyz").await.is_some_and(|answer| answer.contains("[quorum:"))
}

/// What is answered over HTTP, with its headers.
async fn ask(address: &str, path: &str) -> Option<String> {
    let asking = async {
        let mut stream = TcpStream::connect(address).await.ok()?;
        // Nodes know their machine by its IP address, and not by each of its names.
        let host = stream.peer_addr().ok()?;
        let request = format!("GET {path} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n");
        stream.write_all(request.as_bytes()).await.ok()?;
        let mut answer = String::new();
        stream.take(4096).read_to_string(&mut answer).await.ok()?;
        Some(answer)
    };
    timeout(PATIENCE, asking).await.ok()?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clocks_that_differ_are_told_of() {
        for apart in [None, Some(Duration::ZERO), Some(APART)] {
            assert_eq!(with_clock("fine".into(), apart), Ok("fine".into()));
        }
        let wrong = with_clock("fine".into(), Some(APART + Duration::from_secs(60))).unwrap_err();
        assert!(wrong.contains("s apart") && wrong.contains("time server"), "{wrong}");
        assert_eq!(distance(SystemTime::now() + Duration::from_secs(3600)).as_secs().div_ceil(60), 60);
    }
}
