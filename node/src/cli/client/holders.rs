//! `locks` and `sessions`.

use futures::TryStreamExt;
use paxoskv::json;
use paxoskv::json::ordered::{Json, objects};
use paxoskv::{Cluster, Keys, Listed};

use super::deadline::Deadline;
use crate::cli::args::{LocksArgs, SessionsArgs};
use crate::cli::failure::Failure;
use crate::cli::output;

/// Prints all held locks and all elections that have a leader.
pub(crate) async fn locks(cluster: &Cluster, args: &LocksArgs, deadline: Deadline) -> Result<(), Failure> {
    for (kind, keys) in [("lock", cluster.locks()), ("election", cluster.elections())] {
        for held in collect_keys(keys, deadline).await? {
            let mut held = objects::held(&held);
            if args.call.json {
                held[kind] = held["name"].clone();
                if let Json::Object(members) = &mut held {
                    members.swap_remove("name");
                }
                output::line(&held.to_string())?;
            } else {
                let session = held["session"].as_str().unwrap_or("no session");
                output::line(&format!("{kind} {}  {session}", describe(&held, "name")))?;
            }
        }
    }
    Ok(())
}

/// Prints what each session holds.
pub(crate) async fn sessions(
    cluster: &Cluster,
    args: &SessionsArgs,
    deadline: Deadline,
) -> Result<(), Failure> {
    let (mut held, keys) = (Vec::new(), cluster.keys("").bucket(&args.bucket));
    for (kind, keys) in [("lock", cluster.locks()), ("election", cluster.elections()), ("key", keys)] {
        held.extend(collect_keys(keys, deadline).await?.into_iter().map(|held| (kind, held)));
    }
    for session in objects::sessions(held) {
        if args.call.json {
            output::line(&session.to_string())?;
            continue;
        }
        output::line(session["session"].as_str().unwrap_or_default())?;
        for held in session["holds"].as_array().into_iter().flatten() {
            let kind = ["lock", "election", "key"].into_iter().find(|kind| held.get(kind).is_some());
            let kind = kind.unwrap_or_default();
            output::line(&format!("  {kind} {}", describe(held, kind)))?;
        }
    }
    Ok(())
}

async fn collect_keys(keys: Keys, deadline: Deadline) -> Result<Vec<Listed>, Failure> {
    let keys = match deadline.left() {
        Some(left) => keys.timeout(left),
        None => keys,
    };
    Ok(keys.try_collect().await?)
}

/// Formats a holder as `printer  token 4  anna@laptop  since 2026-12-20T07:25:00Z`. `name` is the field that has the
/// name. The value `true` means an anonymous holder, and is omitted.
fn describe(held: &Json, name: &str) -> String {
    let mut words = vec![display_json(&held[name]), format!("token {}", held["token"])];
    words.extend(Some(display_json(&held["value"])).filter(|_| held["value"] != Json::Bool(true)));
    words.extend(held["since"].as_str().map(|since| format!("since {since}")));
    words.join("  ")
}

/// Formats a name or a holder's value as `keys` formats a key.
fn display_json(json: &Json) -> String {
    json.to_cbor().map_or_else(|_| json.to_string(), |cbor| json::display_key(&cbor))
}
