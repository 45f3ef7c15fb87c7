//! `watch`.

use std::convert::Infallible;
use std::time::Duration;

use futures::StreamExt;
use paxoskv::json::objects;
use paxoskv::{Cluster, Error, Generation};
use serde_json::json;

use super::value::key;
use crate::cli::args::WatchArgs;
use crate::cli::failure::Failure;
use crate::cli::output::{self, logs};

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// How long a watch can be without a seat before that counts as having no quorum.
const STATUS_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) async fn run(cluster: &Cluster, args: &WatchArgs) -> Result<(), Failure> {
    tokio::select! {
        biased;
        done = print_changes(cluster, args) => done,
        never = report_quorum(cluster, args.call.json) => match never {},
    }
}

async fn print_changes(cluster: &Cluster, args: &WatchArgs) -> Result<(), Failure> {
    if let Some(text) = &args.key {
        let mut states = cluster.watch(key(text)?).bucket(&args.bucket);
        if let Some(from) = args.from {
            states = states.from(Generation(from));
        }
        while let Some(state) = states.next().await {
            output::line_async(objects::state(None, &state?).to_string()).await?;
        }
    } else {
        let prefix = args.prefix.as_deref().unwrap_or_default();
        let mut states = cluster.watch_prefix(prefix).bucket(&args.bucket);
        while let Some(state) = states.next().await {
            let (key, state) = state?;
            output::line_async(objects::state(Some(&key), &state).to_string()).await?;
        }
    }
    Ok(())
}

/// Polls a seat's status. An observer's own status counts its links, although a watch needs only one.
async fn report_quorum(cluster: &Cluster, as_json: bool) -> Infallible {
    let mut had_quorum = true;
    loop {
        let has_quorum = match cluster.status().timeout(STATUS_TIMEOUT).await {
            Ok(status) => status.quorum,
            Err(Error::NoQuorum { .. }) => false,
            Err(_) => had_quorum,
        };
        // A watch may never end, so its warnings cannot wait for that.
        logs::report_warnings();
        if std::mem::replace(&mut had_quorum, has_quorum) != has_quorum {
            logs::print(match (as_json, has_quorum) {
                (true, quorum) => format!("{}\n", json!({ "quorum": quorum })),
                (_, true) => "quorum restored: the watch continues\n".into(),
                (_, false) => "no quorum: the watch is waiting, and its output may be outdated\n".into(),
            });
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
