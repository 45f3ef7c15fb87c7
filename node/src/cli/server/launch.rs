//! Starts nodes as the command line says, and waits for their end.

use std::path::PathBuf;
use std::time::Duration;

use paxoskv::{NativeBuilder, NativeNode, Seat, Secret, Settings, data_folder, native};
use tracing::{info, warn};

use super::leave::leave;
use crate::cli::args::{NodeArgs, SeatArg, TransportArg};
use crate::cli::failure::{Exit, Failure, IN_USE};
use crate::cli::system::signals::Signals;

/// How many heartbeats a peer may miss before it is suspected, if its timeout is shorter than usual.
const HEARTBEATS: u32 = 6;

/// A heartbeat, or half a session's grace, is 10 ms at least.
const LEAST_TIMEOUT: Duration = Duration::from_millis(10 * HEARTBEATS as u64);
const LEAST_GRACE: Duration = Duration::from_millis(20);

/// Starts a node in a seat.
pub(crate) async fn start(args: &NodeArgs, secret: &Option<Secret>, seat: u8) -> Result<NativeNode, Failure> {
    start_as(args, secret, seat, None).await
}

/// Starts a node in a seat; or a spare that stands in for the store in another one.
pub(super) async fn start_as(
    args: &NodeArgs,
    secret: &Option<Secret>,
    seat: u8,
    stands_in: Option<Seat>,
) -> Result<NativeNode, Failure> {
    let (peer_timeout, session_grace) = (args.peer_timeout, args.session_grace);
    // The settings that follow from these have limits of their own. An error names the option that can be changed.
    for (option, time, least) in
        [("--peer-timeout", peer_timeout, LEAST_TIMEOUT), ("--session-grace", session_grace, LEAST_GRACE)]
    {
        if time < least {
            let message = format!("{option} must be at least {}ms", least.as_millis());
            return Err(Failure::new(Exit::Usage, message));
        }
    }
    // An owner has to notice its loss well before any other node does.
    let suspend_after = session_grace / 2;
    let (auto_replace, keep_names_for) = (args.auto_replace, args.keep_names_for);
    let mut settings = Settings {
        peer_timeout,
        session_grace,
        suspend_after,
        auto_replace,
        keep_names_for,
        ..Settings::default()
    };
    settings.heartbeat = settings.heartbeat.min(args.peer_timeout / HEARTBEATS);
    let mut builder =
        native(&args.cluster).cluster_size(args.cluster_size).seat(seat).settings(settings).http();
    if args.spare {
        builder = builder.spare();
    }
    if let Some(seat) = stands_in {
        builder = builder.stand_in(seat.get());
    }
    builder = match folder(args, seat) {
        Some(folder) => builder.data(folder),
        None if args.memory => builder.memory_in(args.storage.clone()),
        None => builder,
    };
    if let Some(address) = &args.listen {
        builder = builder.listen(address);
    }
    if let Some(secret) = secret {
        builder = builder.secret(secret.clone());
    }
    for origin in &args.allow_origin {
        builder = builder.allow_origin(origin);
    }
    for name in &args.allow_host {
        builder = builder.allow_host(name);
    }
    if args.transport.contains(&TransportArg::Libp2p) {
        builder = link_over_libp2p(builder, args)?;
    } else if !args.libp2p_listen.is_empty() {
        let message = "--libp2p-listen says where to listen over libp2p: add --transport libp2p or ws,libp2p";
        return Err(Failure::new(Exit::Usage, message));
    }
    // With --join, the usual ports are not tried: an unrelated cluster may run there, and would refuse this node.
    if args.is_first {
        builder = builder.join_nobody();
    }
    for address in &args.join {
        builder = builder.join(address);
    }
    Ok(builder.start().await?)
}

/// Links to other seats over libp2p, and over WebSocket only where that is wanted, too.
#[cfg(feature = "libp2p")]
fn link_over_libp2p(builder: NativeBuilder, args: &NodeArgs) -> Result<NativeBuilder, Failure> {
    let by_ws = args.transport.contains(&TransportArg::Ws);
    let builder = if by_ws { builder.libp2p() } else { builder.libp2p_only() };
    Ok(args.libp2p_listen.iter().fold(builder, |builder, address| builder.libp2p_listen(address)))
}

#[cfg(not(feature = "libp2p"))]
fn link_over_libp2p(_: NativeBuilder, _: &NodeArgs) -> Result<NativeBuilder, Failure> {
    Err(Failure::new(
        Exit::Usage,
        "this program was built without libp2p: build it with `cargo build --release`",
    ))
}

/// The folder of --data. A folder belongs to one seat, so with `_` each seat has one in it.
pub(super) fn folder(args: &NodeArgs, seat: u8) -> Option<PathBuf> {
    let folder = args.data.as_ref()?;
    Some(if args.seat != Some(SeatArg::Seat(seat)) { folder.join(seat.to_string()) } else { folder.clone() })
}

/// Starts a node in the lowest seat that is free on this machine: one whose port and whose store no process has open. Both
/// are found out by opening them, so two processes that start at once cannot take the same seat. Where other processes have all of them, the
/// failure has the code [`IN_USE`].
pub(super) async fn start_lowest(
    args: &NodeArgs,
    secret: &Option<Secret>,
    seats: &[u8],
) -> Result<NativeNode, Failure> {
    let mut last = Failure { code: IN_USE, ..Failure::error("") };
    for seat in seats {
        match start(args, secret, *seat).await {
            Ok(node) => return Ok(node),
            Err(failure) if failure.exit == Exit::Usage => return Err(failure),
            Err(failure) => {
                warn!("seat {seat} is not free: {}", failure.message);
                let code = if failure.code == IN_USE { last.code } else { failure.code };
                last = Failure { code, ..failure };
            }
        }
    }
    let (count, why) = (seats.len(), last.message);
    let message = format!(
        "none of the {count} seats that this node may take is free on this machine; the last one: {why}"
    );
    Err(Failure { message, ..last })
}

pub(super) fn introduction(node: &NativeNode, args: &NodeArgs) -> String {
    let seat = node.seat().map_or("no seat".into(), |seat| seat.to_string());
    let seat = if args.spare { format!("a spare for {seat}") } else { seat };
    let address = node.address().map(|address| address.to_string());
    let all: Vec<String> = address.into_iter().chain(node.multiaddrs().iter().cloned()).collect();
    let address = if all.is_empty() { "nowhere".to_owned() } else { all.join(" and ") };
    let folder = node.folder().map(|folder| folder.to_path_buf());
    let folder = folder.or_else(|| data_folder(&args.cluster, node.seat()?).filter(|_| !args.memory));
    let data = folder.map_or("in memory".into(), |folder| format!("in {}", folder.display()));
    let of = if args.spare { String::new() } else { format!(" of {}", args.cluster_size) };
    format!("{seat}{of} in cluster {}, listening on {address}, data {data}", args.cluster)
}

/// Waits until the node stops, or a signal stops it; or until it has to start anew, for which it leaves.
pub(super) async fn wait<T>(
    node: &NativeNode,
    signals: &mut Signals,
    anew: impl Future<Output = T>,
) -> Result<Option<T>, Failure> {
    tokio::select! {
        anew = anew => {
            leave(std::slice::from_ref(node)).await;
            Ok(Some(anew))
        }
        refused = node.cluster().refused() => {
            leave(std::slice::from_ref(node)).await;
            node.stopped().await.ok();
            Err(refused.into())
        }
        stopped = node.stopped() => Ok(stopped.map(|()| None)?),
        _ = signals.next() => {
            info!("leaving");
            tokio::select! {
                () = leave(std::slice::from_ref(node)) => Ok(None),
                _ = signals.next() => Err(Failure::error("stopped without a goodbye; nothing is lost")),
            }
        }
    }
}
