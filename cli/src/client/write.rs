//! `put`, `set`, `swap` and `erase`.

use std::fmt::Display;

use paxoskv::types::Bucket;
use paxoskv::{Cluster, Error, Found, Key, Put, Value};

use super::deadline::{Deadline, timed};
use super::value::{argument, key};
use crate::args::{CallArgs, Condition, EraseArgs, LeaseArgs, PutArgs, SetArgs, SwapArgs};
use crate::failure::{Exit, Failure};
use crate::output::{self, Style};

pub(super) async fn put(
    cluster: &Cluster,
    args: &PutArgs,
    deadline: Deadline,
    value: Value,
) -> Result<(), Failure> {
    let mut put = cluster.put(key(&args.key)?, value).bucket(&args.write.bucket);
    if args.erasable {
        put = put.erasable();
    }
    if args.mutable {
        put = put.mutable();
    }
    let put = with_leases(cluster, put, &args.key, &args.leases, deadline).await?;
    let chosen = put.await.map_err(|error| write_failure(error, &args.key))?;
    output::line(&output::chosen(&chosen, Style::new(&args.call, args.write.show_version)))
}

pub(super) async fn set(
    cluster: &Cluster,
    args: &SetArgs,
    deadline: Deadline,
    value: Value,
) -> Result<(), Failure> {
    let mut set = cluster.set(key(&args.key)?, value).bucket(&args.write.bucket);
    if let Some(ttl) = args.ttl {
        set = if args.change_ttl { set.change_ttl(ttl) } else { set.ttl(ttl) };
    }
    let set = with_leases(cluster, set, &args.key, &args.leases, deadline).await?;
    let chosen = set.await.map_err(|error| write_failure(error, &args.key))?;
    output::line(&output::chosen(&chosen, Style::new(&args.call, args.write.show_version)))
}

/// Adds the leases and the deadline to a put of `key`. A failure here means that nothing was written.
pub(super) async fn with_leases(
    cluster: &Cluster,
    mut put: Put,
    key: &str,
    leases: &LeaseArgs,
    deadline: Deadline,
) -> Result<Put, Failure> {
    if let Some(until) = leases.until {
        put = put.expires_in(until);
    }
    if let Some(parent) = &leases.bound_to {
        put = put.bound_to_key_in(&leases.bound_to_bucket, Key::from_cbor(&argument("--bound-to", parent)?)?);
    }
    if let Some(session) = leases.bound_to_session {
        put = put.bound_to_peer(session);
    }
    if leases.ephemeral {
        put = put.bound_to(&timed!(cluster.session(), deadline).await?);
    }
    timed!(put, deadline).check_leases().await.map_err(|error| lease_failure(error, key, leases))
}

/// Names the lease that had ended before a put of `key`.
fn lease_failure(error: Error, key: &str, leases: &LeaseArgs) -> Failure {
    let why = match &leases.bound_to {
        _ if error != Error::LeaseEnded => return error.into(),
        _ if leases.until.is_some_and(|until| until.is_zero()) => "--until must be above 0".into(),
        None => "its session has ended; use a new one".into(),
        Some(parent) if leases.bound_to_session.is_none() && !leases.ephemeral => {
            format!("{parent}, the key that it is bound to, is vacant; put that key first")
        }
        Some(parent) => format!("its session has ended, or {parent}, the --bound-to key, is vacant"),
    };
    Failure { message: format!("{key} was not put: {why}"), ..error.into() }
}

pub(super) async fn swap(
    cluster: &Cluster,
    args: &SwapArgs,
    deadline: Deadline,
    value: Value,
) -> Result<(), Failure> {
    let swap = cluster.swap(key(&args.key)?, args.if_version, value).bucket(&args.write.bucket);
    let Some(chosen) = timed!(swap, deadline).await.map_err(|error| write_failure(error, &args.key))? else {
        return Err(vacant(&args.key, &args.call, "create it with `set` or `put --mutable`"));
    };
    let printed = output::line(&output::chosen(&chosen, Style::new(&args.call, args.write.show_version)));
    // A closed pipe has status 0, which must not hide a loss.
    if chosen.won() { printed } else { Err(conflict(&args.key, chosen.found(), args.if_version)) }
}

/// Converts the error of a put, a set or a swap of `key`.
pub(super) fn write_failure(error: Error, key: &str) -> Failure {
    let message = match error {
        Error::WriteOnce => {
            format!("{key} is write-once; only a key created by `set` or `put --mutable` can change")
        }
        Error::LeaseEnded => {
            format!("{key} was erased or expired meanwhile; the new value may have been visible briefly")
        }
        _ => return error.into(),
    };
    Failure { message, ..error.into() }
}

/// Reports that there is no value to change. With `--json` this prints `null`, as `get` does.
pub(super) fn vacant(key: &str, call: &CallArgs, advice: &str) -> Failure {
    if call.json {
        output::line("null").ok();
    }
    Failure::new(Exit::Absent, format!("{key} has no value; {advice}"))
}

fn conflict(key: &str, current: &Found, expected: impl Display) -> Failure {
    Failure::new(Exit::Conflict, format!("{key} has version {}, not {expected}", current.version()))
}

pub(super) async fn erase(
    cluster: &Cluster,
    name: &str,
    args: &EraseArgs,
    deadline: Deadline,
) -> Result<(), Failure> {
    // Validate the arguments first, so that a later `InvalidArgument` means that the entry cannot be erased.
    let key = key(name)?;
    Bucket::new(&args.bucket)?;
    let erase = timed!(cluster.erase(key.clone()), deadline).bucket(&args.bucket);
    let erase = match args.if_version {
        None => erase,
        Some(Condition::Generation(generation)) => erase.only(generation),
        Some(Condition::Version(version)) => erase.if_version(version),
    };
    match erase.await {
        Ok(true) if args.call.json => output::line(r#"{"erased":true}"#),
        Ok(true) => Ok(()),
        Ok(false) => {
            if args.call.json {
                output::line(r#"{"erased":false}"#).ok();
            }
            if let Some(expected) = args.if_version
                && let Some(current) = timed!(cluster.get(key), deadline).bucket(&args.bucket).await?
            {
                return Err(conflict(name, &current, expected));
            }
            Err(Failure::new(Exit::Absent, format!("{name} has no value, so nothing was erased")))
        }
        Err(Error::InvalidArgument { why }) => Err(Failure::not_allowed(why)),
        Err(error) => Err(error.into()),
    }
}
