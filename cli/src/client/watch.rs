//! `watch`.

use std::future::ready;

use futures::{StreamExt, TryStreamExt};
use paxoskv::json::ordered::{Json, object, objects};
use paxoskv::types::Watched;
use paxoskv::{Cluster, Generation, PrefixEvent};

use super::value::key;
use crate::args::WatchArgs;
use crate::failure::Failure;
use crate::output::{self, logs};

pub(super) async fn run(cluster: &Cluster, args: &WatchArgs) -> Result<(), Failure> {
    let states = match &args.key {
        Some(text) => {
            let states =
                cluster.watch(key(text)?).bucket(&args.bucket).from(Generation(args.from.unwrap_or(0)));
            states.map_ok(|state| objects::state(None, &state)).boxed()
        }
        None => {
            let states =
                cluster.watch_prefix(args.prefix.as_deref().unwrap_or_default()).bucket(&args.bucket);
            match args.resume {
                true => states.resume().try_filter_map(|event| ready(Ok(describe(event)))).boxed(),
                false => states.map_ok(|(key, state)| objects::state(Some(&key), &state)).boxed(),
            }
        }
    };
    let mut items = cluster.with_quorum(states);
    // A watch may never end or report anything, so its warnings cannot wait for that.
    let warn = async {
        cluster.status().await.ok();
        logs::report_warnings();
        std::future::pending().await
    };
    let print = async {
        while let Some(item) = items.try_next().await? {
            logs::report_warnings();
            match item {
                Watched::Change(state) => output::line_async(state.to_string()).await?,
                quorum => logs::print(notice(quorum == Watched::Quorum, args.call.json)),
            }
        }
        Ok(())
    };
    tokio::select! {
        biased;
        done = print => done,
        never = warn => never,
    }
}

fn describe(event: PrefixEvent) -> Option<Json> {
    Some(match event {
        PrefixEvent::Reset => object!({ "event": "reset" }),
        PrefixEvent::State(key, state) => objects::state(Some(&key), &state),
        PrefixEvent::Listed { exact } => object!({ "event": "listed", "exact": exact }),
        _ => return None,
    })
}

fn notice(has_quorum: bool, as_json: bool) -> String {
    match (as_json, has_quorum) {
        (true, quorum) => format!("{}\n", object!({ "quorum": quorum })),
        (_, true) => "quorum restored: the watch continues\n".into(),
        (_, false) => "no quorum: the watch is waiting, and its output may be outdated\n".into(),
    }
}
