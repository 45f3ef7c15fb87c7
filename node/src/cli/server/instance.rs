//! `node --peers`: runs an instance that finds its own role.

use paxoskv::{NativeNode, Secret};
use paxoskv_core::instance::HANDOVER_TIMEOUT;
use tracing::info;

use super::launch::builder;
use super::leave::{EXIT_TIMEOUT, exit_within};
use super::shell;
use crate::cli::args::NodeArgs;
use crate::cli::failure::{Exit, Failure};
use crate::cli::system::signals;

pub(super) async fn run(args: &NodeArgs, secret: &Option<Secret>) -> Result<Exit, Failure> {
    let mut builder = builder(args, secret)?.peers(&args.peers);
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
        return shell::run(std::slice::from_ref(&node), &banner(&node, args)).await;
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

fn banner(node: &NativeNode, args: &NodeArgs) -> String {
    let Some(address) = node.address() else {
        return format!(
            "an observer in cluster {}, because it can bind none of its peers' addresses",
            args.cluster
        );
    };
    let data = node.folder().map_or("memory".into(), |folder| folder.display().to_string());
    format!("an instance in cluster {}, listening on {address}, data in {data}", args.cluster)
}
