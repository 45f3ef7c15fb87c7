//! `node --peers`: runs an instance that finds its own role.

use paxoskv::codec::Escaped;
use paxoskv::ws::peers::split;
use paxoskv::{NativeNode, Secret};
use paxoskv_core::instance::HANDOVER_TIMEOUT;
use tracing::info;

use super::launch::{builder, enable_libp2p};
use super::leave::{EXIT_TIMEOUT, exit_within};
use super::shell;
use crate::args::NodeArgs;
use crate::failure::{Exit, Failure};
use crate::system::signals;

pub(super) async fn run(args: &NodeArgs, secret: &Option<Secret>) -> Result<Exit, Failure> {
    let mut builder = builder(args, secret)?.peers(&args.peers);
    if has_multiaddrs(args) {
        builder = enable_libp2p(builder, args)?;
    }
    if args.elastic {
        builder = builder.elastic();
    }
    if args.common.no_bootstrap {
        builder = builder.no_bootstrap();
    }
    let builder = match &args.data {
        Some(parent) => builder.data(parent),
        None if args.memory => builder.memory(),
        None => builder,
    };
    let node = builder.start().await?;
    if args.shell {
        let exit = shell::run(std::slice::from_ref(&node), &banner(&node, args)).await;
        if args.elastic {
            // The shell does not wait as long as a hand-over may take.
            exit_within(HANDOVER_TIMEOUT + EXIT_TIMEOUT);
            node.leave().await;
            node.stopped().await?;
        }
        return exit;
    }
    info!("{}", banner(&node, args));
    let mut signals = signals::listen()?;
    tokio::select! {
        stopped = node.stopped() => return Ok(stopped.map(|()| Exit::Done)?),
        _ = signals.next() => info!("leaving"),
    }
    exit_within(HANDOVER_TIMEOUT + EXIT_TIMEOUT);
    tokio::select! {
        () = node.leave() => Ok(node.stopped().await.map(|()| Exit::Done)?),
        _ = signals.next() => Err(Failure::error(match args.elastic {
            true => "stopped before any seat was handed over; if the cluster has no quorum, run `paxoskv recover`",
            false => "stopped without notifying peers; no data was lost",
        })),
    }
}

fn has_multiaddrs(args: &NodeArgs) -> bool {
    split(&args.peers).iter().any(|peer| peer.starts_with('/'))
}

fn banner(node: &NativeNode, args: &NodeArgs) -> String {
    if node.multiaddrs().is_empty() && (has_multiaddrs(args) || node.address().is_none()) {
        return format!(
            "an observer in cluster {}, because it can bind none of its peers' addresses",
            Escaped(&args.cluster)
        );
    }
    let all = node.address().map(|address| address.to_string()).into_iter().chain(node.multiaddrs().to_vec());
    let address = all.collect::<Vec<_>>().join(" and ");
    let data = node.folder().map_or("memory".into(), |folder| folder.display().to_string());
    format!(
        "an instance in cluster {}, listening on {address}, data in {}",
        Escaped(&args.cluster),
        Escaped(&data)
    )
}
