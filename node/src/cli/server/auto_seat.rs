//! A node that was told no seat takes the lowest that is free. Several may come at the same moment, on machines that know nothing of one
//! another, and take the same: then one has it, and the others take the next.

use std::future::pending;
use std::path::PathBuf;
use std::time::Duration;

use futures::{FutureExt, StreamExt};
use paxoskv::memory::MemoryStorage;
use paxoskv::storage::{Aside, LogStorage};
use paxoskv::{Error, NativeNode, Seat, SeatState, Secret, Status, Storage, data_folder};
use paxoskv_core::replica::stored_acceptor;
use tokio::time::{Instant, sleep_until};
use tracing::info;

use super::launch::{folder, introduction, start_lowest, wait};
use super::leave::GOODBYE;
use super::spare;
use crate::cli::args::{NodeArgs, Reach};
use crate::cli::client::deadline::TIMEOUT;
use crate::cli::client::oneshot;
use crate::cli::failure::{Exit, Failure, IN_USE};
use crate::cli::system::signals;

/// For how long another node has to be in the same seat. A bootstrap that is under way mostly ends before, and settles it.
const CERTAIN: Duration = Duration::from_secs(2);

/// Starts a node in a seat that this machine has had, or else in an empty one, or as a spare. And whether it is new there.
pub(super) async fn start(
    args: &mut NodeArgs,
    secret: &Option<Secret>,
) -> Result<(NativeNode, bool), Failure> {
    let had = |seat: &u8| place(args, *seat).is_some_and(|folder| LogStorage::exists(&folder));
    let had: Vec<u8> = (1..=Seat::MAX).filter(had).collect();
    if !had.is_empty() {
        let was_spare = args.spare;
        args.spare |= had.iter().any(|seat| *seat > args.cluster_size);
        match start_lowest(args, secret, &had).await {
            // By a ticket alone, each machine has one node. This is perhaps the same command once more.
            Err(failure) if failure.code == IN_USE && (was_spare || args.seat.is_some()) => {
                args.spare = was_spare;
            }
            started => return Ok((started?, false)),
        }
    }
    Ok((start_new(args, secret, &[]).await?, true))
}

/// Starts a node with a new store, in none of the seats that it was outrun in.
async fn start_new(
    args: &mut NodeArgs,
    secret: &Option<Secret>,
    outrun: &[u8],
) -> Result<NativeNode, Failure> {
    let (mut seats, is_bootstrapped) = free_seats(args, secret).await?;
    seats.retain(|seat| !outrun.contains(seat));
    args.spare |= is_bootstrapped;
    start_lowest(args, secret, &seats).await
}

/// Runs a node that is new in its seat until it stops. While another node has that seat, it takes another one.
pub(super) async fn serve(
    mut node: NativeNode,
    mut args: NodeArgs,
    secret: &Option<Secret>,
) -> Result<Exit, Failure> {
    let (mut outrun, mut may_leave) = (Vec::new(), true);
    loop {
        let done = if args.spare {
            spare::serve(node.clone(), &args, secret).await.map(Some)
        } else {
            info!("{}", introduction(&node, &args));
            let leaves = async { if may_leave { is_outrun(&node).await } else { pending().await } };
            let stopped = wait(&node, &mut signals::listen()?, leaves).await;
            stopped.map(|outrun| outrun.is_none().then_some(Exit::Done))
        };
        // One that was taken out of its seat ends for good.
        let is_refused = matches!(node.cluster().refused().now_or_never(), Some(Error::Refused { .. }));
        let seat = node.seat().map_or(0, Seat::get);
        match done {
            Ok(Some(exit)) => return Ok(exit),
            Err(failure) if !is_refused || outrun.len() == usize::from(Seat::MAX) => return Err(failure),
            Err(failure) => info!("this node takes another seat: {}", failure.message),
            Ok(None) => {
                node.stopped().await?;
                if has_voted(&args, seat).await? {
                    info!("this node stays in seat {seat} until the bootstrap is decided");
                    (node, may_leave) = (spare::start_anew(&args, secret, seat, None).await?, false);
                    continue;
                }
                info!("this node takes another seat: seat {seat} has one");
            }
        }
        outrun.push(seat);
        if let Some(folder) = place(&args, seat) {
            LogStorage::set_aside(&folder, Aside::Unused)
                .map_err(|error| Failure::error(error.to_string()))?;
        }
        args.storage = MemoryStorage::default();
        node = start_new(&mut args, secret, &outrun).await?;
        args.spare |= spare::is_successor(&node);
    }
}

/// Whether the store of a node that has stopped has promised anything. The bootstrap may name it then, and have no quorum without it.
async fn has_voted(args: &NodeArgs, seat: u8) -> Result<bool, Failure> {
    let records = match place(args, seat) {
        Some(folder) => LogStorage::read(&folder),
        None => args.storage.clone().open().await.map(|loaded| loaded.records),
    };
    let records = records.map_err(|error| Failure::error(error.to_string()))?;
    Ok(records.iter().any(|record| stored_acceptor(record).is_some()))
}

/// Resolves when another node has been in this one's seat for a while, and there is no cluster yet.
async fn is_outrun(node: &NativeNode) {
    let mut statuses = node.cluster().statuses();
    let has_none = |status: &Status| {
        status.seats.iter().all(|seat| seat.state != SeatState::Own && seat.since.is_none())
    };
    let mut since = None;
    loop {
        let is_certain = async {
            match since {
                Some(since) => sleep_until(since + CERTAIN).await,
                None => pending().await,
            }
        };
        tokio::select! {
            status = statuses.next() => match status {
                Some(status) if has_none(&status) => since = since.or_else(|| Some(Instant::now())),
                Some(_) => since = None,
                None => return pending().await,
            },
            () = is_certain => return,
        }
    }
}

/// The folder for the data of this seat, if there is any.
fn place(args: &NodeArgs, seat: u8) -> Option<PathBuf> {
    let folder = folder(args, seat).or_else(|| data_folder(&args.cluster, Seat::new(seat)?));
    folder.filter(|_| !args.memory)
}

/// The seats that a new node may take: those that are empty, or else those that the cluster does not have yet. And whether the node joins a
/// cluster that is there, whose size may be another than it was told.
async fn free_seats(args: &NodeArgs, secret: &Option<Secret>) -> Result<(Vec<u8>, bool), Failure> {
    let reach = Reach {
        at: args.join.clone(),
        cluster: Some(args.cluster.clone()),
        cluster_size: None,
        secret_file: None,
        ticket: None,
        session_grace: None,
    };
    let observer = oneshot::observer_with(&reach, secret.clone(), &args.join).await?;
    let status = tokio::select! {
        status = observer.cluster().status().timeout(TIMEOUT) => status.map_err(Failure::from),
        refused = observer.cluster().refused() => Err(refused.into()),
    };
    let status = match status {
        Err(failure) if failure.exit == Exit::Unavailable => {
            Err(oneshot::explain(&observer, failure, &args.join).await)
        }
        status => status,
    };
    tokio::time::timeout(GOODBYE, observer.leave()).await.ok();
    let status = status?;
    // A store that is away makes room for another one, if that is wanted.
    let replaces = args.auto_replace.is_some();
    let is_free = |state| state == SeatState::Empty || replaces && state == SeatState::Lost;
    // The cluster may have fewer seats now than the ticket promises.
    let state = |n: u8| status.seats.iter().find(|seat| seat.seat.get() == n).map(|seat| seat.state);
    let seats = 1..=args.cluster_size.max(u8::try_from(status.cluster_size).unwrap_or(Seat::MAX));
    let free: Vec<u8> = seats.filter(|n| state(*n).is_none_or(is_free)).collect();
    if free.is_empty() {
        let size = u8::try_from(status.cluster_size).unwrap_or(Seat::MAX);
        info!("all {size} seats of cluster {} are taken, so this node is a spare", status.cluster);
        let spares = (size.saturating_add(1)..=Seat::MAX).filter(|n| state(*n).is_none());
        return Ok((spares.collect(), true));
    }
    // A node that waits to bootstrap a cluster says the size that it was told. One that only joins does not know it yet.
    let is_to_begin = status.cluster_size == u32::from(args.cluster_size)
        && status.seats.iter().all(|seat| seat.store.is_none());
    Ok((free, !is_to_begin))
}
