//! `keys`, `locks` and `sessions`.

use futures::TryStreamExt;
use futures::future::try_join_all;
use paxoskv::calls::Keys;
use paxoskv::codec::Escaped;
use paxoskv::json;
use paxoskv::json::ordered::{Json, objects};
use paxoskv::recipes::LockMode;
use paxoskv::{Cluster, Listed};

use super::deadline::{Deadline, timed};
use crate::args::{KeysArgs, ListingArgs, LocksArgs, SessionsArgs};
use crate::failure::Failure;
use crate::output;
use crate::output::spool::Spool;

/// Prints the keys with a prefix.
pub(crate) async fn keys(cluster: &Cluster, args: &KeysArgs, deadline: Deadline) -> Result<(), Failure> {
    let out = Spool::start(std::io::stdout()).map_err(output::failed)?;
    let listed = spool_keys(cluster, args, deadline, &out).await;
    out.drain().await.map_err(output::failed).and(listed)
}

async fn spool_keys(
    cluster: &Cluster,
    args: &KeysArgs,
    mut deadline: Deadline,
    out: &Spool,
) -> Result<(), Failure> {
    let list = |deadline| configure(cluster.keys(&args.prefix).bucket(&args.bucket), &args.listing, deadline);
    let mut keys = list(deadline);
    while let Some(listed) = keys.try_next().await? {
        let line = match args.call.json {
            true => Escaped(&objects::listed(&listed).to_string()).to_string(),
            false => json::display_key(listed.key.cbor()),
        };
        out.line(line).map_err(output::failed)?;
        if out.is_full() {
            deadline.excluding(out.drain()).await.map_err(output::failed)?;
            // A listing's deadline cannot move, so another one continues it.
            keys = list(deadline).after(listed.key);
        }
    }
    Ok(())
}

/// Prints all held locks and all elections that have a leader.
pub(crate) async fn locks(cluster: &Cluster, args: &LocksArgs, deadline: Deadline) -> Result<(), Failure> {
    let sources = [("lock", cluster.locks()), ("election", cluster.elections())];
    for (kind, held) in collect(sources, &args.listing, deadline).await? {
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
    Ok(())
}

/// Prints what each session holds.
pub(crate) async fn sessions(
    cluster: &Cluster,
    args: &SessionsArgs,
    deadline: Deadline,
) -> Result<(), Failure> {
    let keys = cluster.keys("").bucket(&args.bucket);
    let sources = [("lock", cluster.locks()), ("election", cluster.elections()), ("key", keys)];
    for session in objects::sessions(collect(sources, &args.listing, deadline).await?) {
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

fn configure(keys: Keys, args: &ListingArgs, deadline: Deadline) -> Keys {
    let keys = if args.local { keys.local() } else { keys };
    timed!(keys, deadline)
}

/// Runs the listings together, so that they share one round trip. Returns each item with its kind.
async fn collect<const N: usize>(
    sources: [(&'static str, Keys); N],
    args: &ListingArgs,
    deadline: Deadline,
) -> Result<Vec<(&'static str, Listed)>, Failure> {
    let lists = sources.map(|(kind, keys)| {
        configure(keys, args, deadline).map_ok(move |listed| (kind, listed)).try_collect::<Vec<_>>()
    });
    Ok(try_join_all(lists).await?.into_iter().flatten().collect())
}

/// Formats a holder as `printer  token 4  anna@laptop  since 2026-12-20T07:25:00Z`. `name` is the field that has the
/// name. The value `true` means an anonymous holder, and is omitted.
fn describe(held: &Json, name: &str) -> String {
    let mut words = vec![display_json(&held[name]), format!("token {}", held["token"])];
    words.extend(Some(display_json(&held["value"])).filter(|_| held["value"] != Json::Bool(true)));
    // Scripts count columns from either end, so this one follows the only column of free text.
    words.extend(describe_mode(held));
    words.extend(held["since"].as_str().map(|since| format!("since {since}")));
    words.join("  ")
}

/// Formats a lock's mode as `counting, limit 2, 1 waiting`. An exclusive lock whose waiters are unknown needs none.
fn describe_mode(held: &Json) -> Option<String> {
    let (mode, waiters) = (held["mode"].as_str()?, held.get("waiters"));
    let is_exclusive = mode == LockMode::Exclusive.name();
    let mut words = vec![mode.to_owned()];
    words.extend(held.get("limit").filter(|_| !is_exclusive).map(|limit| format!("limit {limit}")));
    words.extend(waiters.map(|waiters| format!("{waiters} waiting")));
    (!is_exclusive || waiters.is_some()).then(|| words.join(", "))
}

/// Formats a name or a holder's value as `keys` formats a key.
fn display_json(json: &Json) -> String {
    json.to_cbor().map_or_else(|_| json.to_string(), |cbor| json::display_key(&cbor))
}
