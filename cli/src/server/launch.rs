//! Starts a node from its arguments, and waits for it to stop.

use std::path::PathBuf;
use std::time::Duration;

use paxoskv::admin::Seat;
use paxoskv::codec::Escaped;
use paxoskv::host::data_folder;
use paxoskv::storage::LogStorage;
use paxoskv::{NativeBuilder, NativeNode, Secret, Settings, native};
use tracing::{info, warn};

use super::leave::{EXIT_TIMEOUT, STALLED_EXIT_TIMEOUT, exit_within, leave, leave_durably};
use crate::args::{NodeArgs, SeatArg, TransportArg};
use crate::failure::{Exit, Failure, IN_USE};
use crate::system::signals::Signals;

/// The minimum number of heartbeats per peer timeout. A short timeout shortens the heartbeat interval.
const HEARTBEATS: u32 = 6;

/// These keep the heartbeat interval, and half of the session grace, at 10 ms or more.
const MIN_PEER_TIMEOUT: Duration = Duration::from_millis(10 * HEARTBEATS as u64);
const MIN_SESSION_GRACE: Duration = Duration::from_millis(20);

/// How often a seat that cannot restart on a full disk checks for space.
const SPACE_INTERVAL: Duration = Duration::from_secs(1);

/// The file in the data directory in which `bootstrap` keeps the secret that it generated.
pub(super) const SECRET_FILE: &str = "secret";

/// An empty file with which `bootstrap` marks its data directory if it was given a secret.
pub(super) const FOUNDER_FILE: &str = "founder";

/// Starts a node in a seat. An existing store waits for space on a full disk, because a service manager may give up.
pub(crate) async fn start(args: &NodeArgs, secret: &Option<Secret>, seat: u8) -> Result<NativeNode, Failure> {
    let dir = seat_dir(args, seat).filter(|dir| LogStorage::exists(dir));
    let is_full = || dir.as_deref().is_some_and(LogStorage::is_disk_full);
    loop {
        // Try first, because opening removes unfinished files.
        match start_as(args, secret, seat, None).await {
            Err(failure) if failure.code == "Storage" && is_full() => {
                warn!("the disk is full: this seat starts once there is space ({})", failure.message);
            }
            started => return started,
        }
        while is_full() {
            tokio::time::sleep(SPACE_INTERVAL).await;
        }
    }
}

/// Starts a node in `seat`, or a spare that stands in for the store in `stands_in`.
pub(super) async fn start_as(
    args: &NodeArgs,
    secret: &Option<Secret>,
    seat: u8,
    stands_in: Option<Seat>,
) -> Result<NativeNode, Failure> {
    let mut builder = builder(args, secret)?.seat(seat);
    if args.spare {
        builder = builder.spare();
    }
    // `first_seat_founds` makes seat 1 a founder, so a joiner there has to wait for the cluster.
    if args.common.no_bootstrap || args.is_joiner && seat == 1 && !resumes_bootstrap(args) {
        builder = builder.no_bootstrap();
    }
    if let Some(seat) = stands_in {
        builder = builder.stand_in(seat.get());
    }
    builder = match folder(args, seat) {
        Some(folder) => builder.data(folder),
        None if args.memory => builder.memory_in(args.storage.clone()),
        None => builder,
    };
    if args.transport.contains(&TransportArg::Libp2p) {
        builder = enable_libp2p(builder, args)?;
    } else if let Some(option) = libp2p_option(args) {
        let message = format!("{option} requires --transport libp2p or ws,libp2p");
        return Err(Failure::new(Exit::Usage, message));
    }
    // With --join, the default ports are not tried: an unrelated cluster there would refuse this node.
    if args.is_first {
        builder = builder.join_nobody();
    }
    for address in &args.join {
        builder = builder.join(address);
    }
    Ok(builder.start().await?)
}

/// A builder with the options that do not depend on the node's role.
pub(super) fn builder(args: &NodeArgs, secret: &Option<Secret>) -> Result<NativeBuilder, Failure> {
    let mut builder = native(&args.cluster).cluster_size(args.cluster_size).settings(settings(args)?).http();
    if let Some(bytes) = args.common.quota {
        builder = builder.quota(bytes);
    }
    if let Some(address) = &args.listen {
        builder = builder.listen(address);
    }
    if let Some(secret) = secret {
        builder = builder.secret(secret.clone());
    }
    if let (Some(certificate), Some(key)) = (&args.common.tls.tls_cert, &args.common.tls.tls_key) {
        builder = builder.tls(certificate, key);
    }
    if let Some(file) = &args.common.tls.ca_file {
        builder = builder.ca_file(file);
    }
    for origin in &args.common.allow_origin {
        builder = builder.allow_origin(origin);
    }
    for name in &args.common.allow_host {
        builder = builder.allow_host(name);
    }
    Ok(builder)
}

/// The first given option that only libp2p uses.
fn libp2p_option(args: &NodeArgs) -> Option<&'static str> {
    let options = [
        ("--libp2p-listen", &args.libp2p_listen),
        ("--libp2p-announce", &args.common.libp2p_announce),
        ("--libp2p-relay", &args.common.libp2p_relay),
    ];
    options.into_iter().find(|(_, values)| !values.is_empty()).map(|(option, _)| option)
}

/// Whether `bootstrap` created the directory of seat 1, whose node then stays the founder.
fn resumes_bootstrap(args: &NodeArgs) -> bool {
    seat_dir(args, 1)
        .is_some_and(|folder| [SECRET_FILE, FOUNDER_FILE].iter().any(|name| folder.join(name).exists()))
}

fn settings(args: &NodeArgs) -> Result<Settings, Failure> {
    let (peer_timeout, session_grace) = (args.common.peer_timeout, args.common.session_grace);
    // The derived settings have their own limits. Check them here, so that the error names the option to change.
    for (option, time, min) in [
        ("--peer-timeout", peer_timeout, MIN_PEER_TIMEOUT),
        ("--session-grace", session_grace, MIN_SESSION_GRACE),
    ] {
        if time < min {
            let message = format!("{option} must be at least {}ms", min.as_millis());
            return Err(Failure::new(Exit::Usage, message));
        }
    }
    let limits = args.common.limits.settings()?;
    if limits.max_links < args.cluster_size.into() {
        let least = args.cluster_size;
        let message = format!("--max-links must be at least {least}, for the other seats and one client");
        return Err(Failure::new(Exit::Usage, message));
    }
    // A holder must detect the loss of its session well before other nodes do.
    let suspend_after = if args.peers.is_empty() { session_grace / 2 } else { session_grace / 4 * 3 };
    let (auto_replace, keep_names_for) = (args.common.auto_replace, args.common.keep_names_for);
    let mut settings = Settings {
        peer_timeout,
        session_grace,
        suspend_after,
        auto_replace,
        keep_names_for,
        first_seat_founds: args.is_joiner,
        ..limits
    };
    settings.heartbeat = settings.heartbeat.min(args.common.peer_timeout / HEARTBEATS);
    Ok(settings)
}

/// Enables libp2p, and keeps WebSocket between seats only if it was also requested.
#[cfg(feature = "libp2p")]
pub(super) fn enable_libp2p(builder: NativeBuilder, args: &NodeArgs) -> Result<NativeBuilder, Failure> {
    let with_ws = args.transport.contains(&TransportArg::Ws);
    let builder = if with_ws { builder.libp2p() } else { builder.libp2p_only() };
    let builder = args.common.libp2p_announce.iter().fold(builder, NativeBuilder::libp2p_announce);
    let builder = args.common.libp2p_relay.iter().fold(builder, NativeBuilder::libp2p_relay);
    Ok(args.libp2p_listen.iter().fold(builder, NativeBuilder::libp2p_listen))
}

#[cfg(not(feature = "libp2p"))]
pub(super) fn enable_libp2p(_: NativeBuilder, _: &NodeArgs) -> Result<NativeBuilder, Failure> {
    Err(Failure::new(
        Exit::Usage,
        "this binary was built without libp2p; rebuild it with `cargo build --release`",
    ))
}

/// The directory from `--data`. A directory belongs to one seat, so an automatic seat gets a subdirectory.
fn folder(args: &NodeArgs, seat: u8) -> Option<PathBuf> {
    let folder = args.data.as_ref()?;
    Some(if args.seat != Some(SeatArg::Seat(seat)) { folder.join(seat.to_string()) } else { folder.clone() })
}

/// The data directory for a seat, or `None` with `--memory` or without a default location.
pub(super) fn seat_dir(args: &NodeArgs, seat: u8) -> Option<PathBuf> {
    let folder = folder(args, seat).or_else(|| data_folder(&args.cluster, Seat::new(seat)?));
    folder.filter(|_| !args.memory)
}

/// Starts a node in the first of `seats` whose port and store are free on this machine. Both are tested by opening
/// them, so concurrent processes cannot take the same seat. If all are in use, the failure has the code [`IN_USE`].
pub(super) async fn start_lowest(
    args: &NodeArgs,
    secret: &Option<Secret>,
    seats: &[u8],
) -> Result<NativeNode, Failure> {
    let mut last = Failure { code: IN_USE, ..Failure::error("") };
    for seat in seats {
        match start(args, secret, *seat).await {
            Ok(node) => return Ok(node),
            Err(failure) if failure.exit == Exit::Usage || failure.code == "Storage" => return Err(failure),
            Err(failure) => {
                warn!("seat {seat} is not free: {}", failure.message);
                let code = if failure.code == IN_USE { last.code } else { failure.code };
                last = Failure { code, ..failure };
            }
        }
    }
    let (count, why) = (seats.len(), last.message);
    let message = format!("none of the {count} candidate seats is free on this machine; last error: {why}");
    Err(Failure { message, ..last })
}

pub(super) fn banner(node: &NativeNode, args: &NodeArgs) -> String {
    let seat = node.seat().map_or("no seat".into(), |seat| seat.to_string());
    let seat = if args.spare { format!("a spare for {seat}") } else { seat };
    let tls = if args.common.tls.tls_cert.is_some() { " with TLS" } else { "" };
    let address = node.address().map(|address| format!("{address}{tls}"));
    let all: Vec<String> = address.into_iter().chain(node.multiaddrs().iter().cloned()).collect();
    let address = if all.is_empty() { "nowhere".to_owned() } else { all.join(" and ") };
    let folder = node.folder().map(|folder| folder.to_path_buf());
    let folder = folder.or_else(|| data_folder(&args.cluster, node.seat()?).filter(|_| !args.memory));
    let data = folder.map_or("in memory".into(), |folder| format!("in {}", folder.display()));
    let of = if args.spare || args.common.no_bootstrap {
        String::new()
    } else {
        format!(" of {}", args.cluster_size)
    };
    format!(
        "{seat}{of} in cluster {}, listening on {address}, data {}",
        Escaped(&args.cluster),
        Escaped(&data)
    )
}

/// Waits until the node stops, or is stopped by a signal. If `restart` resolves first, the node leaves and its result
/// is returned.
pub(super) async fn wait<T>(
    node: &NativeNode,
    signals: &mut Signals,
    restart: impl Future<Output = T>,
) -> Result<Option<T>, Failure> {
    tokio::select! {
        biased;
        restart = restart => {
            leave(std::slice::from_ref(node)).await;
            Ok(Some(restart))
        }
        refused = node.cluster().refused() => {
            leave(std::slice::from_ref(node)).await;
            node.stopped().await.ok();
            Err(refused.into())
        }
        stopped = node.stopped() => Ok(stopped.map(|()| None)?),
        _ = signals.next() => {
            info!("leaving");
            exit_within(if node.cluster().counters().is_stalled { STALLED_EXIT_TIMEOUT } else { EXIT_TIMEOUT });
            tokio::select! {
                left = leave_durably(node) => left.map(|()| None),
                _ = signals.next() => Err(Failure::error("stopped without notifying peers; no data was lost")),
            }
        }
    }
}
