//! `bootstrap`: runs the first node of a new cluster and makes a ticket for the others.

use std::convert::Infallible;
use std::io::{IsTerminal, Write};
use std::path::Path;
use std::time::Duration;

use paxoskv::admin::{Seat, SeatState, SeatStatus, Status};
use paxoskv::codec::Hex;
use paxoskv::host::data_folder;
use paxoskv::memory::MemoryStorage;
use paxoskv::storage::LogStorage;
use paxoskv::ticket::Ticket;
use paxoskv::{Cluster, NativeNode, Secret};
use paxoskv_core::transport::weak_secret;
use tracing::{info, warn};

use super::launch::{self, FOUNDER_FILE, SECRET_FILE};
use super::node;
use crate::args::{BootstrapArgs, NodeArgs, SeatArg, TransportArg};
use crate::failure::{Exit, Failure};
use crate::system::atomic_file::AtomicFile;
use crate::system::secret;
use crate::tools::ticket;

/// The file in the data directory that has the ticket, unless the ticket was printed.
const TICKET_FILE: &str = "ticket";

/// How often to check for new nodes.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The timeout of a resize doubles with each failure, within these limits.
const RESIZE_TIMEOUT: Duration = Duration::from_secs(10);
const MAX_RESIZE_TIMEOUT: Duration = Duration::from_secs(160);

/// Starts the node, hands out a ticket and runs until the node stops.
pub(crate) async fn run(args: BootstrapArgs) -> Result<Exit, Failure> {
    let dir = args.data.clone().or_else(|| data_folder(&args.cluster, Seat::new(1)?));
    let dir = dir.filter(|_| !args.memory);
    let has_store = dir.as_deref().is_some_and(LogStorage::exists);
    if args.common.no_bootstrap && !has_store {
        let why = "--no-bootstrap is set, and there is no store to resume; unset it to start a new cluster";
        return Err(Failure::new(Exit::Usage, why));
    }
    let saved = dir.as_ref().map(|dir| dir.join(SECRET_FILE));
    let secret = match args.secret_file.as_deref().or(saved.as_deref().filter(|file| file.exists())) {
        Some(file) => secret::read(Some(file)).await?,
        None => Some(generate_secret(saved.as_deref())?),
    };
    let (size, grows) = (args.cluster_size, args.allow_one);
    let args = node_args(args);
    let secret = node::with_second_secret(secret, &args).await?;
    // The node would refuse only once others have joined it with the ticket.
    if !has_store && args.join.is_empty() && secret.as_ref().is_some_and(Secret::is_weak) {
        return Err(weak_secret().into());
    }
    let first = launch::start(&args, &secret, 1).await?;
    if let Some(marker) =
        dir.as_ref().filter(|_| args.secret_file.is_some()).map(|dir| dir.join(FOUNDER_FILE))
        && let Err(error) = AtomicFile::create(&marker).and_then(AtomicFile::commit)
    {
        warn!("cannot write {}, so restart this node only with `bootstrap`: {error}", marker.display());
    }
    hand_out(&ticket(&first, &args, &secret, size)?, dir.as_deref())?;
    tokio::select! {
        done = node::serve(&first, &args) => done,
        never = grow(first.cluster(), size), if grows => match never {},
    }
}

/// The ticket contains the secret, and standard output may be a service's log.
fn hand_out(text: &str, dir: Option<&Path>) -> Result<(), Failure> {
    let Some(dir) = dir.filter(|_| !std::io::stdout().is_terminal()) else {
        ticket::print(text)?;
        info!(
            "save the ticket from standard output in FILE, then start other nodes with `paxoskv node --ticket @FILE`"
        );
        return Ok(());
    };
    let file = dir.join(TICKET_FILE);
    match write_private(&file, format!("{text}\n").as_bytes()) {
        Ok(()) => info!(
            "the ticket is in {}: copy that file, then start other nodes with `paxoskv node --ticket @FILE`",
            file.display()
        ),
        // A full disk must not stop a seat that has started.
        Err(error) => {
            warn!("cannot write {}, so get a ticket with `paxoskv ticket`: {error}", file.display())
        }
    }
    Ok(())
}

/// The equivalent `node` arguments for seat 1.
fn node_args(args: BootstrapArgs) -> NodeArgs {
    NodeArgs {
        seat: Some(SeatArg::Seat(1)),
        peers: Vec::new(),
        elastic: false,
        ticket: None,
        shell: args.shell,
        cluster: args.cluster,
        cluster_size: if args.allow_one { 1 } else { args.cluster_size },
        spare: false,
        data: args.data,
        memory: args.memory,
        storage: MemoryStorage::default(),
        listen: args.listen,
        join: args.join,
        is_first: true,
        is_joiner: false,
        transport: if args.transport.is_empty() { TransportArg::built().to_vec() } else { args.transport },
        libp2p_listen: args.libp2p_listen,
        secret_file: args.secret_file,
        common: args.common,
    }
}

/// Generates a secret, and saves it in `file` if there is one.
fn generate_secret(file: Option<&Path>) -> Result<Secret, Failure> {
    let failed = |error: String| Failure::error(format!("cannot create a secret: {error}"));
    let mut random = [0; 24];
    getrandom::fill(&mut random).map_err(|e| failed(e.to_string()))?;
    let text = Hex(&random).to_string();
    if let Some(file) = file {
        write_private(file, text.as_bytes()).map_err(|e| failed(format!("{}: {e}", file.display())))?;
    }
    Secret::new(text.as_bytes()).map_err(|e| failed(e.to_string()))
}

/// Atomically writes a file that only its owner can read.
fn write_private(file: &Path, bytes: &[u8]) -> std::io::Result<()> {
    if let Some(dir) = file.parent() {
        std::fs::create_dir_all(dir)?;
    }
    let output_file = AtomicFile::create(file)?;
    output_file.file().write_all(bytes)?;
    output_file.commit().map(drop)
}

/// Encodes the ticket for a cluster whose target size is `size`.
fn ticket(first: &NativeNode, args: &NodeArgs, secret: &Option<Secret>, size: u8) -> Result<String, Failure> {
    let addresses = first.multiaddrs().iter().chain(first.join_addresses()).cloned().collect();
    ticket::text(&Ticket {
        cluster: args.cluster.clone(),
        cluster_size: size,
        addresses: ticket::shareable(addresses),
        secret: secret.as_ref().map(|secret| secret.reveal().to_vec()),
    })
}

/// Grows the cluster towards `target` seats as nodes join.
async fn grow(cluster: &Cluster, target: u8) -> Infallible {
    let mut timeout = RESIZE_TIMEOUT;
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let Ok(status) = cluster.status().await else { continue };
        if let Some(size) = next_size(&status, target) {
            match cluster.resize(size).timeout(timeout).await {
                Ok(()) => info!("resized the cluster to {size} seats"),
                Err(error) => {
                    warn!("cannot resize the cluster to {size} seats: {error}");
                    timeout = (2 * timeout).min(MAX_RESIZE_TIMEOUT);
                }
            }
        }
    }
}

/// The largest size above the current one that the available nodes support. It is odd or `target`, and has either every
/// seat filled or one more than a quorum.
fn next_size(status: &Status, target: u8) -> Option<u8> {
    let is_available = |seat: &&SeatStatus| match seat.state {
        SeatState::Own | SeatState::Connected => true,
        SeatState::Waiting => seat.has_copied(),
        SeatState::Lost | SeatState::Empty => false,
    };
    let is_supported = |size: &u8| {
        let available = status.seats.iter().filter(|seat| seat.seat.get() <= *size).filter(is_available);
        available.count() >= usize::from(*size).min(usize::from(*size) / 2 + 2)
    };
    let now = u8::try_from(status.cluster_size).unwrap_or(target);
    (now.saturating_add(1)..=target).rev().filter(|size| size % 2 == 1 || *size == target).find(is_supported)
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn passes_auto_replace_to_the_node() {
        #[derive(clap::Parser)]
        struct Line {
            #[command(flatten)]
            args: BootstrapArgs,
        }
        let time = |line: &str| {
            node_args(<Line as clap::Parser>::parse_from(line.split(' ')).args).common.auto_replace
        };
        assert_eq!(time("bootstrap"), None);
        assert_eq!(time("bootstrap --auto-replace 10m"), Some(Duration::from_secs(600)));
    }

    #[test]
    fn grows_when_new_size_tolerates_a_failure() {
        let grows = |size: u32, waiting: u8, target| {
            let seat = |n: u8| {
                let state = if u32::from(n) <= size { SeatState::Connected } else { SeatState::Waiting };
                let mut status = SeatStatus::new(Seat::new(n).unwrap(), state);
                status.copied = Some(100);
                status
            };
            let mut status = Status::new("", size, (1..=size as u8 + waiting).map(seat).collect());
            status.quorum = true;
            next_size(&status, target)
        };
        assert_eq!([0, 1, 2].map(|waiting| grows(1, waiting, 3)), [None, None, Some(3)]);
        assert_eq!([1, 2, 3].map(|waiting| grows(1, waiting, 5)), [None, Some(3), Some(5)]);
        assert_eq!([0, 1].map(|waiting| grows(3, waiting, 5)), [None, Some(5)]);
        assert_eq!([0, 1].map(|waiting| grows(1, waiting, 2)), [None, Some(2)]);
        assert_eq!(grows(5, 2, 5), None);
    }
}
