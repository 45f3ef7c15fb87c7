//! The first node of a new cluster, and the ticket by which others come in.

use std::convert::Infallible;
use std::io::Write;
use std::path::Path;
use std::time::Duration;

use paxoskv::codec::Hex;
use paxoskv::memory::MemoryStorage;
use paxoskv::ticket::Ticket;
use paxoskv::{Cluster, NativeNode, Seat, SeatState, SeatStatus, Secret, Settings, Status, data_folder};
use tracing::{info, warn};

use super::{launch, node};
use crate::cli::args::{BootstrapArgs, NodeArgs, SeatArg, TransportArg};
use crate::cli::failure::{Exit, Failure};
use crate::cli::system::atomic_file::WholeFile;
use crate::cli::system::secret;
use crate::cli::tools::ticket;

/// How often the node looks whether others have come.
const LOOK: Duration = Duration::from_millis(500);

/// How long a change of the cluster's size may take.
const PATIENCE: Duration = Duration::from_secs(10);

/// The file in the data folder that holds the secret which was made for the cluster.
const SECRET: &str = "secret";

/// Runs the node, and prints a ticket as soon as it is there.
pub(crate) async fn run(args: BootstrapArgs) -> Result<Exit, Failure> {
    let folder = args.data.clone().or_else(|| data_folder(&args.cluster, Seat::new(1)?));
    let secret = match &args.secret_file {
        Some(file) => secret::read(Some(file)).await?,
        None => Some(kept_secret(folder.as_deref().filter(|_| !args.memory))?),
    };
    let (size, grows) = (args.cluster_size, args.allow_one);
    let args = arguments(args);
    let first = launch::start(&args, &secret, 1).await?;
    let text = ticket(&first, &args, &secret, size)?;
    ticket::print(&text)?;
    info!(
        "start other nodes with `paxoskv node --ticket @FILE`; the ticket for that file is on standard output"
    );
    tokio::select! {
        done = node::serve(&first, &args) => done,
        never = grow(first.cluster(), size), if grows => match never {},
    }
}

/// What it takes to run seat 1.
fn arguments(args: BootstrapArgs) -> NodeArgs {
    NodeArgs {
        seat: Some(SeatArg::Seat(1)),
        ticket: None,
        shell: args.shell,
        cluster: args.cluster,
        cluster_size: if args.allow_one { 1 } else { args.cluster_size },
        spare: false,
        data: args.data,
        memory: args.memory,
        storage: MemoryStorage::default(),
        listen: args.listen,
        join: Vec::new(),
        is_first: true,
        transport: TransportArg::built().to_vec(),
        libp2p_listen: args.libp2p_listen,
        secret_file: args.secret_file,
        second_secret_file: None,
        allow_origin: Vec::new(),
        allow_host: Vec::new(),
        peer_timeout: Duration::from_secs(3),
        session_grace: Duration::from_secs(1),
        keep_names_for: Settings::default().keep_names_for,
        auto_replace: args.auto_replace,
    }
}

/// The secret that is kept in this folder; a new one where there is none, or no folder.
fn kept_secret(folder: Option<&Path>) -> Result<Secret, Failure> {
    let wrong = |error: String| Failure::error(format!("cannot make a secret: {error}"));
    let file = folder.map(|folder| folder.join(SECRET));
    if let Some(known) = file.as_ref().and_then(|file| std::fs::read(file).ok()) {
        return Secret::new(&known).map_err(|e| wrong(e.to_string()));
    }
    let mut random = [0; 24];
    getrandom::fill(&mut random).map_err(|e| wrong(e.to_string()))?;
    let text = Hex(&random).to_string();
    if let Some(file) = file {
        write_private(&file, text.as_bytes()).map_err(|e| wrong(format!("{}: {e}", file.display())))?;
    }
    Secret::new(text.as_bytes()).map_err(|e| wrong(e.to_string()))
}

/// Writes a file that only its owner can read: all of it, or none.
fn write_private(file: &Path, bytes: &[u8]) -> std::io::Result<()> {
    if let Some(folder) = file.parent() {
        std::fs::create_dir_all(folder)?;
    }
    let whole = WholeFile::create(file)?;
    whole.file().write_all(bytes)?;
    whole.keep().map(drop)
}

/// The ticket for a cluster that is to have so many seats.
fn ticket(first: &NativeNode, args: &NodeArgs, secret: &Option<Secret>, size: u8) -> Result<String, Failure> {
    let address = first.address().map(|address| address.to_string());
    let addresses = first.multiaddrs().iter().cloned().chain(address).collect();
    ticket::text(&Ticket {
        cluster: args.cluster.clone(),
        cluster_size: size,
        addresses: ticket::of_use(addresses),
        secret: secret.as_ref().map(|secret| secret.reveal().to_vec()),
    })
}

/// Gives the cluster more seats as nodes come, up to that size: each time so many that one of them may fail.
async fn grow(cluster: &Cluster, target: u8) -> Infallible {
    loop {
        tokio::time::sleep(LOOK).await;
        let Ok(status) = cluster.status().await else { continue };
        if let Some(size) = next_size(&status, target) {
            match cluster.resize(size).timeout(PATIENCE).await {
                Ok(()) => info!("the cluster has {size} seats now"),
                Err(error) => warn!("the cluster did not get {size} seats: {error}"),
            }
        }
    }
}

/// The size that a cluster can have by those that are there, if it is larger than the one that it has.
fn next_size(status: &Status, target: u8) -> Option<u8> {
    let is_there = |seat: &&SeatStatus| match seat.state {
        SeatState::Own | SeatState::Connected => true,
        SeatState::Waiting => seat.has_copied(),
        SeatState::Lost | SeatState::Empty => false,
    };
    let can_have = |size: &u8| {
        let there = status.seats.iter().filter(|seat| seat.seat.get() <= *size).filter(is_there);
        there.count() >= usize::from(*size).min(usize::from(*size) / 2 + 2)
    };
    let now = u8::try_from(status.cluster_size).unwrap_or(target);
    (now.saturating_add(1)..=target).rev().filter(|size| size % 2 == 1 || *size == target).find(can_have)
}

#[cfg(test)]
mod tests {
    use paxoskv::Epoch;

    use super::*;

    #[test]
    fn the_first_node_replaces_lost_stores_as_it_is_told() {
        #[derive(clap::Parser)]
        struct Line {
            #[command(flatten)]
            args: BootstrapArgs,
        }
        let time =
            |line: &str| arguments(<Line as clap::Parser>::parse_from(line.split(' ')).args).auto_replace;
        assert_eq!(time("bootstrap"), None);
        assert_eq!(time("bootstrap --auto-replace 10m"), Some(Duration::from_secs(600)));
    }

    #[test]
    fn a_cluster_grows_once_one_of_its_seats_may_fail() {
        let grows = |size: u32, waiting: u8, target| {
            let seat = |n: u8| {
                let state = if u32::from(n) <= size { SeatState::Connected } else { SeatState::Waiting };
                SeatStatus { seat: Seat::new(n).unwrap(), state, store: None, since: None, copied: Some(100) }
            };
            let status = Status {
                cluster: String::new(),
                cluster_size: size,
                quorum: true,
                epoch: Epoch(0),
                seats: (1..=size as u8 + waiting).map(seat).collect(),
                observers: 0,
            };
            next_size(&status, target)
        };
        assert_eq!([0, 1, 2].map(|waiting| grows(1, waiting, 3)), [None, None, Some(3)]);
        assert_eq!([1, 2, 3].map(|waiting| grows(1, waiting, 5)), [None, Some(3), Some(5)]);
        assert_eq!([0, 1].map(|waiting| grows(3, waiting, 5)), [None, Some(5)]);
        assert_eq!([0, 1].map(|waiting| grows(1, waiting, 2)), [None, Some(2)]);
        assert_eq!(grows(5, 2, 5), None);
    }
}
