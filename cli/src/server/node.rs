//! `node`: runs a node until it is stopped.

use std::future::pending;

use paxoskv::ticket::Ticket;
use paxoskv::{NativeNode, Secret};
use tracing::{info, warn};

use super::launch::{banner, start, start_lowest, wait};
use super::{auto_seat, instance, shell, spare};
use crate::args::{NodeArgs, SeatArg, TransportArg};
use crate::failure::{Exit, Failure, IN_USE};
use crate::system::{secret, signals};

/// Runs the node.
pub(crate) async fn run(mut args: NodeArgs) -> Result<Exit, Failure> {
    let secret = match args.ticket.take() {
        Some(given) => {
            let secret = given.secret();
            use_ticket(&mut args, given.ticket);
            secret
        }
        None => secret::read(args.secret_file.as_deref()).await?,
    };
    let secret = with_second_secret(secret, &args).await?;
    if !args.peers.is_empty() {
        return instance::run(&args, &secret).await;
    }
    if args.transport.is_empty() {
        args.transport.push(TransportArg::Ws);
    }
    let (node, is_new) = match args.seat {
        Some(SeatArg::Seat(seat)) => {
            // The store may have got this seat in a resize.
            args.common.no_bootstrap |= seat > args.cluster_size && auto_seat::has_store(&args, seat);
            (start(&args, &secret, seat).await?, false)
        }
        Some(SeatArg::Lowest) if !args.spare => {
            let seats: Vec<u8> = (1..=args.cluster_size).collect();
            match start_lowest(&args, &secret, &seats).await {
                Err(failure) if failure.code == IN_USE => auto_seat::start(&mut args, &secret).await?,
                started => (started?, false),
            }
        }
        Some(SeatArg::Lowest) | None => auto_seat::start(&mut args, &secret).await?,
    };
    args.spare |= spare::is_successor(&node);
    if args.shell {
        if args.spare {
            warn!(
                "with --shell, a spare does not take over another seat by itself; restart it after `replace --with`"
            );
        }
        serve(&node, &args).await
    } else if is_new {
        auto_seat::serve(node, args, &secret).await
    } else if args.spare || args.common.no_bootstrap {
        spare::serve(node, &args, &secret).await
    } else {
        serve(&node, &args).await
    }
}

/// Makes the secret accept that of `--second-secret-file` as well.
pub(super) async fn with_second_secret(
    secret: Option<Secret>,
    args: &NodeArgs,
) -> Result<Option<Secret>, Failure> {
    match (secret, secret::read(args.common.second_secret_file.as_deref()).await?) {
        (Some(secret), Some(second)) => Ok(Some(secret.accepting(&second))),
        (None, Some(_)) => {
            let why = "--second-secret-file requires a primary secret; add --secret-file";
            Err(Failure::new(Exit::Usage, why))
        }
        (secret, None) => Ok(secret),
    }
}

/// Runs a started node until it stops, with a shell if `--shell` is set.
pub(crate) async fn serve(node: &NativeNode, args: &NodeArgs) -> Result<Exit, Failure> {
    if args.shell {
        return shell::run(std::slice::from_ref(node), &banner(node, args)).await;
    }
    info!("{}", banner(node, args));
    // No other node follows this one, whatever stops it.
    NativeNode::expect_process_exit();
    wait(node, &mut signals::listen()?, pending::<()>()).await.map(|_| Exit::Done)
}

/// Copies a ticket's settings into the arguments.
fn use_ticket(args: &mut NodeArgs, ticket: Ticket) {
    if args.transport.is_empty() {
        let multiaddrs = ticket.addresses.iter().filter(|address| address.starts_with('/')).count();
        if multiaddrs < ticket.addresses.len() {
            args.transport.push(TransportArg::Ws);
        }
        // Without libp2p support, skip multiaddrs if there are other addresses.
        if multiaddrs > 0
            && (args.transport.is_empty() || TransportArg::built().contains(&TransportArg::Libp2p))
        {
            args.transport.push(TransportArg::Libp2p);
        }
    }
    let by = |transport| args.transport.contains(&transport);
    let (ws, libp2p) = (by(TransportArg::Ws), by(TransportArg::Libp2p));
    args.join.extend(ticket.addresses.into_iter().filter(|at| if at.starts_with('/') { libp2p } else { ws }));
    args.is_joiner = args.seat != Some(SeatArg::Seat(1));
    args.cluster = ticket.cluster;
    args.cluster_size = ticket.cluster_size;
}
