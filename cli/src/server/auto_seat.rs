//! Chooses a seat for a node that was started without one.
//!
//! The node takes the lowest free seat. Nodes that start at the same time on different machines may choose the same
//! seat; one keeps it, and the others move to the next. None of them proposes a new cluster, because two groups that
//! cannot reach each other could both fill a quorum of seats.

use std::future::pending;
use std::time::Duration;

use futures::{FutureExt, StreamExt};
use paxoskv::admin::{Seat, SeatState, Status};
use paxoskv::memory::MemoryStorage;
use paxoskv::storage::{Aside, LogStorage};
use paxoskv::{Error, NativeNode, Secret, Storage};
use paxoskv_core::replica::stored_acceptor;
use tokio::time::{Instant, sleep_until};
use tracing::info;

use super::launch::{banner, seat_dir, start_lowest, wait};
use super::leave::LEAVE_TIMEOUT;
use super::spare;
use crate::args::{ConnectionArgs, NodeArgs};
use crate::client::deadline::TIMEOUT;
use crate::client::unreachable::Unreachable;
use crate::client::{observer, oneshot};
use crate::failure::{Exit, Failure, IN_USE};
use crate::system::signals;

/// How long a seat conflict must last before this node moves. A bootstrap in progress usually resolves it sooner.
const CONFLICT_DELAY: Duration = Duration::from_secs(2);

/// How much longer to wait for the cluster's status if the network may be slow.
const SLOW_TIMEOUT: Duration = Duration::from_secs(120);

/// Starts a node in a seat that this machine has a store for, or else in an empty seat, or as a spare. Also returns
/// whether the store is new.
pub(super) async fn start(
    args: &mut NodeArgs,
    secret: &Option<Secret>,
) -> Result<(NativeNode, bool), Failure> {
    args.is_joiner = true;
    let existing: Vec<u8> = (1..=Seat::MAX).filter(|seat| has_store(args, *seat)).collect();
    if !existing.is_empty() {
        let was_spare = args.spare;
        args.spare |= existing.iter().any(|seat| *seat > args.cluster_size);
        match start_lowest(args, secret, &existing).await {
            // With only a ticket, a machine runs one node, so a store in use probably means a repeated command.
            Err(failure) if failure.code == IN_USE && (was_spare || args.seat.is_some()) => {
                args.spare = was_spare;
            }
            started => return Ok((started?, false)),
        }
    }
    Ok((start_new(args, secret, &[]).await?, true))
}

/// Starts a node with a new store, avoiding the seats that it has lost to other nodes.
async fn start_new(
    args: &mut NodeArgs,
    secret: &Option<Secret>,
    lost_seats: &[u8],
) -> Result<NativeNode, Failure> {
    let (mut seats, is_bootstrapped) = free_seats(args, secret).await?;
    seats.retain(|seat| !lost_seats.contains(seat));
    args.spare |= is_bootstrapped;
    start_lowest(args, secret, &seats).await
}

/// Runs a node with a new store until it stops, moving to another seat whenever its own is taken.
pub(super) async fn serve(
    mut node: NativeNode,
    mut args: NodeArgs,
    secret: &Option<Secret>,
) -> Result<Exit, Failure> {
    let (mut lost_seats, mut may_leave) = (Vec::new(), true);
    loop {
        let done = if args.spare {
            spare::serve(node.clone(), &args, secret).await.map(Some)
        } else {
            info!("{}", banner(&node, &args));
            let leaves = async { if may_leave { seat_conflict(&node).await } else { pending().await } };
            let stopped = wait(&node, &mut signals::listen()?, leaves).await;
            stopped.map(|conflict| conflict.is_none().then_some(Exit::Done))
        };
        // A node that was removed from its seat, or whose store was copied, exits permanently.
        let is_refused = matches!(node.cluster().refused().now_or_never(), Some(Error::Refused { .. }))
            && !node.cluster().counters().is_copied;
        let seat = node.seat().map_or(0, Seat::get);
        match done {
            Ok(Some(exit)) => return Ok(exit),
            Err(failure) if !is_refused || lost_seats.len() == usize::from(Seat::MAX) => return Err(failure),
            Err(failure) => info!("moving to another seat: {}", failure.message),
            Ok(None) => {
                node.stopped().await?;
                if has_voted(&args, seat).await? {
                    info!("this node stays in seat {seat} until the bootstrap is decided");
                    (node, may_leave) = (spare::restart(&args, secret, seat, None).await?, false);
                    continue;
                }
                info!("moving to another seat: seat {seat} is taken by another node");
            }
        }
        lost_seats.push(seat);
        if let Some(folder) = seat_dir(&args, seat) {
            LogStorage::set_aside(&folder, Aside::Unused)
                .map_err(|error| Failure::error(error.to_string()))?;
        }
        args.storage = MemoryStorage::default();
        node = start_new(&mut args, secret, &lost_seats).await?;
        args.spare |= spare::is_successor(&node);
    }
}

/// Whether a stopped node's store has made any promise. If so, the bootstrap may include it and need it for a quorum.
async fn has_voted(args: &NodeArgs, seat: u8) -> Result<bool, Failure> {
    let records = match seat_dir(args, seat) {
        Some(folder) => LogStorage::read(&folder),
        None => args.storage.clone().open().await.map(|loaded| loaded.records),
    };
    let records = records.map_err(|error| Failure::error(error.to_string()))?;
    Ok(records.iter().any(|record| stored_acceptor(record).is_some()))
}

/// Resolves once another node has held this seat for [`CONFLICT_DELAY`] and the cluster is not yet bootstrapped.
async fn seat_conflict(node: &NativeNode) {
    let mut statuses = node.cluster().statuses();
    let is_displaced = |status: &Status| {
        status.seats.iter().all(|seat| seat.state != SeatState::Own && seat.since.is_none())
    };
    let mut since = None;
    loop {
        let confirmed = async {
            match since {
                Some(since) => sleep_until(since + CONFLICT_DELAY).await,
                None => pending().await,
            }
        };
        tokio::select! {
            status = statuses.next() => match status {
                Some(status) if is_displaced(&status) => since = since.or_else(|| Some(Instant::now())),
                Some(_) => since = None,
                None => return pending().await,
            },
            () = confirmed => return,
        }
    }
}

pub(super) fn has_store(args: &NodeArgs, seat: u8) -> bool {
    seat_dir(args, seat).is_some_and(|folder| LogStorage::exists(&folder))
}

/// Connecting takes several round trips, and a node has no `--timeout` with which to allow for slow ones.
async fn first_status(observer: &NativeNode, addresses: &[String]) -> Result<Status, Error> {
    match observer.cluster().status().timeout(TIMEOUT).await {
        Err(_) if Unreachable::examine(addresses).await.may_be_slow() => {
            info!("no node has answered yet; waiting up to {} s more", SLOW_TIMEOUT.as_secs());
            observer.cluster().status().timeout(SLOW_TIMEOUT).await
        }
        status => status,
    }
}

/// Returns the seats that a new node may take: the empty ones, or else those beyond the cluster's size. Also returns
/// whether it joins an existing cluster, whose size may differ from the configured one.
async fn free_seats(args: &NodeArgs, secret: &Option<Secret>) -> Result<(Vec<u8>, bool), Failure> {
    let connection = ConnectionArgs {
        at: args.join.clone(),
        peers: Vec::new(),
        shared_name: None,
        cluster: Some(args.cluster.clone()),
        cluster_size: None,
        secret_file: None,
        ca_file: args.common.tls.trusted(),
        ticket: None,
        sizes: args.common.limits.sizes,
        session_grace: None,
    };
    let observer = observer::start(&connection, secret.clone(), &args.join).await?;
    let status = tokio::select! {
        status = first_status(&observer, &args.join) => status.map_err(Failure::from),
        refused = observer.cluster().refused() => Err(refused.into()),
    };
    let status = match status {
        Err(failure) if failure.exit == Exit::Unavailable => {
            Err(oneshot::explain(&observer, failure, &args.join).await)
        }
        status => status,
    };
    tokio::time::timeout(LEAVE_TIMEOUT, observer.leave()).await.ok();
    let status = status?;
    // With `--auto-replace`, the seat of a lost store counts as free.
    let replaces = args.common.auto_replace.is_some();
    let is_free = |state| state == SeatState::Empty || replaces && state == SeatState::Lost;
    // The cluster may currently have fewer seats than the ticket specifies.
    let state = |n: u8| status.seats.iter().find(|seat| seat.seat.get() == n).map(|seat| seat.state);
    let seats = 1..=args.cluster_size.max(u8::try_from(status.cluster_size).unwrap_or(Seat::MAX));
    let mut free: Vec<u8> = seats.filter(|n| state(*n).is_none_or(is_free)).collect();
    if free.is_empty() {
        let size = u8::try_from(status.cluster_size).unwrap_or(Seat::MAX);
        info!("all {size} seats of cluster {} are taken, so this node is a spare", status.cluster);
        let spares = (size.saturating_add(1)..=Seat::MAX).filter(|n| state(*n).is_none());
        return Ok((spares.collect(), true));
    }
    // A node that is waiting to bootstrap reports its configured size. A joining node does not know the size yet.
    let awaits_bootstrap = status.cluster_size == u32::from(args.cluster_size)
        && status.seats.iter().all(|seat| seat.store.is_none());
    if awaits_bootstrap {
        // In seat 1 this node could not vote on the bootstrap, and the founder may only be restarting.
        free.sort_by_key(|seat| *seat == 1);
    }
    Ok((free, !awaits_bootstrap))
}
