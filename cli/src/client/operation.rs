//! Runs `put`, `get`, `watch` and the other operations on a connected cluster.

use std::time::Duration;

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use paxoskv::admin::{SeatState, SeatStatus};
use paxoskv::calls::ChangeSeats;
use paxoskv::codec::Quoted;
use paxoskv::types::{Bucket, BucketKind};
use paxoskv::{Cluster, Error, Value};

use super::deadline::{Deadline, timed};
use super::value::{self, Dash, key};
use super::{aftermath, backup, erase_prefix, listings, update, watch, write};
use crate::args::{
    CreateBucketArgs, DropBucketArgs, GetArgs, Operation, OwnerArgs, PutArgs, SeatsArgs, SessionArgs,
    SetArgs, StatusArgs, SwapArgs, UpdateArgs,
};
use crate::failure::{Exit, Failure};
use crate::output::{self, Style};

/// Rejects options that work only in the shell.
pub(crate) fn check(operation: &Operation) -> Result<(), Failure> {
    match operation {
        Operation::Put(PutArgs { leases, .. })
        | Operation::Set(SetArgs { leases, .. })
        | Operation::Update(UpdateArgs { leases, default: Some(_), .. })
            if leases.ephemeral =>
        {
            Err(Failure::new(
                Exit::Usage,
                "--ephemeral attaches the key to this command's session, which ends immediately; put it in a node's \
             shell, use --bound-to-session, or run a command with `paxoskv lock`",
            ))
        }
        _ => Ok(()),
    }
}

/// An operation's input other than its arguments.
pub(crate) struct Input {
    /// The value of a put, set or swap.
    value: Option<Value>,
}

impl Input {
    /// The size of the encoded value in bytes, or 0 without one.
    pub(crate) fn size(&self) -> usize {
        self.value.as_ref().map_or(0, |value| value.cbor().len())
    }

    fn value(self) -> Result<Value, Failure> {
        self.value.ok_or_else(|| Failure::error("missing value"))
    }
}

/// Reads an operation's input. This can wait for a user or a pipe, so the time limit starts afterwards.
pub(crate) async fn read_input(operation: &Operation, dash: Dash) -> Result<Input, Failure> {
    match operation {
        Operation::Put(PutArgs { value, form, .. })
        | Operation::Set(SetArgs { value, form, .. })
        | Operation::Swap(SwapArgs { value, form, .. }) => {
            Ok(Input { value: Some(value::read(value, form, dash).await?) })
        }
        _ => Ok(Input { value: None }),
    }
}

/// Runs one operation and prints its result.
pub(crate) async fn run(
    cluster: &Cluster,
    operation: &Operation,
    input: Input,
    deadline: Deadline,
) -> Result<(), Failure> {
    if let Err(failure) = execute(cluster, operation, input, deadline).await {
        return Err(failure.with_cause(cluster).await);
    }
    match operation {
        Operation::Replace(_) | Operation::Resize(_) => aftermath::of_new_seats(cluster).await,
        Operation::Backup(_) => aftermath::of_backup(cluster).await,
        _ => {}
    }
    Ok(())
}

async fn execute(
    cluster: &Cluster,
    operation: &Operation,
    input: Input,
    deadline: Deadline,
) -> Result<(), Failure> {
    match operation {
        Operation::Put(args) => write::put(cluster, args, deadline, input.value()?).await,
        Operation::Set(args) => write::set(cluster, args, deadline, input.value()?).await,
        Operation::Swap(args) => write::swap(cluster, args, deadline, input.value()?).await,
        Operation::Update(args) => update::run(cluster, args, deadline).await,
        Operation::Get(args) => get(cluster, args, deadline).await,
        Operation::Erase(args) => match &args.key {
            Some(key) => write::erase(cluster, key, args, deadline).await,
            None => {
                erase_prefix::run(cluster, args.prefix.as_deref().unwrap_or_default(), args, deadline).await
            }
        },
        Operation::Owner(args) => owner(cluster, args, deadline).await,
        Operation::Keys(args) => listings::keys(cluster, args, deadline).await,
        Operation::Locks(args) => listings::locks(cluster, args, deadline).await,
        Operation::Sessions(args) => listings::sessions(cluster, args, deadline).await,
        Operation::CreateBucket(args) => create_bucket(cluster, args, deadline).await,
        Operation::DropBucket(args) => drop_bucket(cluster, args, deadline).await,
        Operation::Session(args) => session(cluster, args, deadline).await,
        Operation::Status(args) => status(cluster, args, deadline).await,
        Operation::Seats(args) => seats(cluster, args, deadline).await,
        Operation::Replace(args) => {
            let change = match args.with {
                Some(waiting) => {
                    wait_for_catch_up(cluster, |seat| seat == waiting, deadline).await;
                    cluster.replace_with(args.seat, waiting)
                }
                None => cluster.replace(args.seat),
            };
            change_seats(change, r#"{"replaced":true}"#, args.call.json, deadline).await
        }
        Operation::Resize(args) => {
            let done = format!(r#"{{"cluster_size":{}}}"#, args.seats);
            wait_for_catch_up(cluster, |seat| seat <= args.seats, deadline).await;
            change_seats(cluster.resize(args.seats), &done, args.call.json, deadline).await
        }
        Operation::Backup(args) => backup::save(cluster, args, deadline).await,
        // A watch that reaches its time limit has succeeded.
        Operation::Watch(args) => match deadline.left() {
            Some(left) => tokio::time::timeout(left, watch::run(cluster, args)).await.unwrap_or(Ok(())),
            None => watch::run(cluster, args).await,
        },
    }
}

async fn get(cluster: &Cluster, args: &GetArgs, deadline: Deadline) -> Result<(), Failure> {
    let default = args.default.as_deref().map(|text| value::argument("--default", text)).transpose()?;
    let mut get = timed!(cluster.get(key(&args.key)?), deadline).bucket(&args.bucket);
    if args.local {
        get = get.local();
    }
    if args.wait {
        get = get.wait();
    }
    let found = match get.await {
        Err(Error::Timeout { .. }) if args.wait => {
            let message = format!("{} has no value yet; increase --timeout to wait longer", args.key);
            return Err(Failure::new(Exit::Unavailable, message));
        }
        found => found?,
    };
    match (found, default) {
        (Some(found), _) if args.raw => output::content(found.cbor()),
        (Some(found), _) if args.show_expiry => {
            let expiry = timed!(cluster.expiry(&found), deadline).await?;
            output::line(&output::with_expiry(&found, expiry, Style::new(&args.call, args.show_version)))
        }
        (Some(found), _) => output::line(&output::found(&found, Style::new(&args.call, args.show_version))),
        (None, Some(default)) if args.raw => output::content(&default),
        (None, Some(default)) => output::line(&output::default(&default, args.call.json)),
        (None, None) => {
            if args.call.json {
                output::line("null")?;
            }
            Err(if args.local { not_learned(&args.key) } else { Failure::absent(&args.key) })
        }
    }
}

/// A key without a session has the same exit status as a vacant key, with a different message.
async fn owner(cluster: &Cluster, args: &OwnerArgs, deadline: Deadline) -> Result<(), Failure> {
    let found = timed!(cluster.get(key(&args.key)?), deadline).bucket(&args.bucket).await?;
    match found.as_ref().map(|found| found.owner()) {
        Some(Some(owner)) => output::line(&output::session(owner, args.call.json)),
        found => {
            if args.call.json {
                output::line("null")?;
            }
            Err(match found {
                Some(_) => Failure::new(Exit::Absent, format!("{} is not attached to a session", args.key)),
                None => Failure::absent(&args.key),
            })
        }
    }
}

async fn create_bucket(
    cluster: &Cluster,
    args: &CreateBucketArgs,
    deadline: Deadline,
) -> Result<(), Failure> {
    let wanted = if args.droppable { BucketKind::Droppable } else { BucketKind::Plain };
    let kind = match timed!(cluster.create_bucket(&args.name, wanted), deadline).await? {
        BucketKind::Plain => "plain",
        BucketKind::Droppable => "droppable",
    };
    if (kind == "droppable") != args.droppable {
        return Err(Failure::error(format!("bucket {} already exists and is {kind}", Quoted(&args.name))));
    }
    output::line(&if args.call.json { format!(r#"{{"bucket":"{kind}"}}"#) } else { kind.to_owned() })
}

async fn drop_bucket(cluster: &Cluster, args: &DropBucketArgs, deadline: Deadline) -> Result<(), Failure> {
    // Validate the name first, so that a later `InvalidArgument` means that the bucket cannot be dropped.
    if Bucket::new(&args.name)? == Bucket::default() {
        return Err(Failure::new(Exit::Usage, "the unnamed bucket cannot be dropped"));
    }
    match timed!(cluster.drop_bucket(&args.name), deadline).await {
        Ok(true) if args.call.json => output::line(r#"{"dropped":true}"#),
        Ok(true) => Ok(()),
        Ok(false) => {
            if args.call.json {
                output::line(r#"{"dropped":false}"#)?;
            }
            Err(Failure::new(Exit::Absent, format!("bucket {} does not exist", Quoted(&args.name))))
        }
        Err(Error::InvalidArgument { why }) => Err(Failure::not_allowed(why)),
        Err(error) => Err(error.into()),
    }
}

async fn session(cluster: &Cluster, args: &SessionArgs, deadline: Deadline) -> Result<(), Failure> {
    let session = timed!(cluster.session(), deadline).await?;
    output::line(&output::session(session.id(), args.call.json))
}

async fn status(cluster: &Cluster, args: &StatusArgs, deadline: Deadline) -> Result<(), Failure> {
    let status = timed!(cluster.status(), deadline).await?;
    let vacant = async { cluster.vacant_keys().await.unwrap_or_default() };
    let vacant = tokio::time::timeout(VACANT_KEYS_TIMEOUT, vacant).await.unwrap_or_default();
    let usage = tokio::time::timeout(VACANT_KEYS_TIMEOUT, cluster.usage());
    let (usage, releases) = tokio::join!(usage, releases(cluster));
    let usage = usage.ok().and_then(Result::ok);
    let health = async { cluster.health(false).await.ok() };
    let health =
        tokio::time::timeout(deadline.left().unwrap_or(Duration::MAX), health).await.unwrap_or_default();
    let warnings = tokio::time::timeout(deadline.left().unwrap_or(Duration::MAX), cluster.warnings()).await;
    let warnings = warnings.ok().and_then(Result::ok).unwrap_or_default();
    let details = output::Details { vacant, usage, health, releases, warnings };
    output::line(&output::status(&status, &details, args.call.json))
}

async fn seats(cluster: &Cluster, args: &SeatsArgs, deadline: Deadline) -> Result<(), Failure> {
    let status = timed!(cluster.status(), deadline).await?;
    let releases = releases(cluster).await;
    status.seats.iter().try_for_each(|seat| output::line(&output::seat(seat, &releases, args.call.json)))
}

/// The releases of the seats, or none if they are not known in time.
async fn releases(cluster: &Cluster) -> Vec<paxoskv::admin::SeatRelease> {
    cluster.releases().timeout(RELEASES_TIMEOUT).await.unwrap_or_default()
}

const RELEASES_TIMEOUT: Duration = Duration::from_secs(2);

/// How long `status` waits for the number of vacant keys, and for the store's size.
const VACANT_KEYS_TIMEOUT: Duration = Duration::from_secs(1);

/// Waits for the `incoming` spares to catch up, so that they can vote immediately. Uses at most half of the remaining
/// time; the reconfiguration then decides whether it can proceed.
async fn wait_for_catch_up(cluster: &Cluster, incoming: impl Fn(u8) -> bool, deadline: Deadline) {
    let style = ProgressStyle::with_template("copying to the new seats {bar:30} {pos} %, {elapsed}");
    let bar = ProgressBar::new(100).with_finish(ProgressFinish::AndClear);
    let bar = if let Ok(style) = style { bar.with_style(style) } else { bar };
    let copied = async {
        while let Ok(status) = timed!(cluster.status(), deadline).await {
            let is_catching_up = |seat: &&SeatStatus| {
                seat.state == SeatState::Waiting && incoming(seat.seat.get()) && !seat.has_copied()
            };
            let least = status.seats.iter().filter(is_catching_up).map(|seat| seat.copied.unwrap_or(0)).min();
            let Some(percent) = least else { return };
            bar.set_position(percent.into());
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    match deadline.left() {
        Some(left) => drop(tokio::time::timeout(left / 2, copied).await),
        None => copied.await,
    }
}

/// Runs a reconfiguration. `done` is the JSON to print on success.
async fn change_seats(
    change: ChangeSeats,
    done: &str,
    as_json: bool,
    deadline: Deadline,
) -> Result<(), Failure> {
    match timed!(change, deadline).await {
        Ok(()) if as_json => output::line(done),
        Ok(()) => Ok(()),
        Err(Error::InvalidArgument { why }) => Err(Failure::not_allowed(why)),
        Err(error) => Err(error.into()),
    }
}

fn not_learned(key: &str) -> Failure {
    let message = format!("this seat has not learned a value for {key}; omit --local to read from a quorum");
    Failure::new(Exit::Absent, message)
}
