//! Arguments of the operations that the CLI and the shell share.

use std::path::PathBuf;
use std::time::Duration;

use clap::{ArgAction, Args};

use super::call::CallArgs;
use super::connection::ConnectionArgs;
use super::parse::{sizes, time};
use super::write::{EraseArgs, PutArgs, SetArgs, SwapArgs, UpdateArgs};

/// The arguments of a one-shot command: its operation and its connection options.
#[derive(Args, Debug)]
pub(crate) struct OneShot<T: Args> {
    #[command(flatten)]
    pub(crate) op: T,
    #[command(flatten)]
    pub(crate) connection: ConnectionArgs,
}

/// An operation on the cluster, from the command line or the shell.
#[derive(Debug)]
pub(crate) enum Operation {
    Put(PutArgs),
    Set(SetArgs),
    Swap(SwapArgs),
    Update(UpdateArgs),
    Get(GetArgs),
    Erase(EraseArgs),
    Owner(OwnerArgs),
    Watch(WatchArgs),
    Keys(KeysArgs),
    Locks(LocksArgs),
    Sessions(SessionsArgs),
    Status(StatusArgs),
    Seats(SeatsArgs),
    Replace(ReplaceArgs),
    Resize(ResizeArgs),
    Backup(BackupArgs),
    CreateBucket(CreateBucketArgs),
    DropBucket(DropBucketArgs),
    Session(SessionArgs),
}

macro_rules! operation {
    ($($args:ident => $variant:ident),*) => {
        $(impl From<$args> for Operation {
            fn from(args: $args) -> Self {
                Self::$variant(args)
            }
        })*
        impl Operation {
            /// The value of `--timeout`, if given.
            pub(crate) fn timeout(&self) -> Option<Duration> {
                match self { $(Self::$variant(args) => args.call.timeout),* }
            }
        }
    };
}
operation!(
    PutArgs => Put, GetArgs => Get, EraseArgs => Erase, OwnerArgs => Owner, WatchArgs => Watch, KeysArgs => Keys,
    SetArgs => Set, SwapArgs => Swap, UpdateArgs => Update, LocksArgs => Locks, SessionsArgs => Sessions,
    StatusArgs => Status, SeatsArgs => Seats, ReplaceArgs => Replace, ResizeArgs => Resize,
    BackupArgs => Backup, CreateBucketArgs => CreateBucket, DropBucketArgs => DropBucket, SessionArgs => Session
);

#[derive(Args, Debug)]
pub(crate) struct GetArgs {
    /// Key: JSON if it parses, otherwise a string
    #[arg(allow_negative_numbers = true)]
    pub(crate) key: String,
    /// Print bytes or text unchanged, without a trailing newline
    #[arg(long, env = "PAXOSKV_RAW", action = ArgAction::SetTrue, conflicts_with = "json")]
    pub(crate) raw: bool,
    /// Print the version, as G.R, before the value
    #[arg(long, env = "PAXOSKV_SHOW_VERSION", action = ArgAction::SetTrue,
          conflicts_with_all = ["json", "raw", "default"])]
    pub(crate) show_version: bool,
    /// Print the key's deadline or TTL on a line before the value; with --json, as expires_at and ttl_ms
    #[arg(long, env = "PAXOSKV_SHOW_EXPIRY", action = ArgAction::SetTrue, conflicts_with_all = ["raw", "default"])]
    pub(crate) show_expiry: bool,
    /// Value to print if the key is vacant
    #[arg(long, env = "PAXOSKV_DEFAULT", value_name = "VALUE", allow_negative_numbers = true)]
    pub(crate) default: Option<String>,
    /// Read from one seat without a quorum; the result can be stale
    #[arg(long, env = "PAXOSKV_LOCAL", action = ArgAction::SetTrue)]
    pub(crate) local: bool,
    /// Wait until the key has a value, up to --timeout
    #[arg(long, env = "PAXOSKV_WAIT", action = ArgAction::SetTrue, conflicts_with = "local")]
    pub(crate) wait: bool,
    /// Bucket of the key
    #[arg(long, env = "PAXOSKV_BUCKET", value_name = "NAME", default_value = "")]
    pub(crate) bucket: String,
    #[command(flatten)]
    pub(crate) call: CallArgs,
}

#[derive(Args, Debug)]
pub(crate) struct OwnerArgs {
    /// Key: JSON if it parses, otherwise a string
    #[arg(allow_negative_numbers = true)]
    pub(crate) key: String,
    /// Bucket of the key
    #[arg(long, env = "PAXOSKV_BUCKET", value_name = "NAME", default_value = "")]
    pub(crate) bucket: String,
    #[command(flatten)]
    pub(crate) call: CallArgs,
}

#[derive(Args, Debug)]
pub(crate) struct WatchArgs {
    /// Key: JSON if it parses, otherwise a string
    #[arg(allow_negative_numbers = true, required_unless_present = "prefix", conflicts_with = "prefix")]
    pub(crate) key: Option<String>,
    /// Skip states before this generation
    #[arg(long, env = "PAXOSKV_FROM", value_name = "GENERATION", conflicts_with = "prefix")]
    pub(crate) from: Option<u64>,
    /// Watch all string keys with this prefix
    #[arg(long, env = "PAXOSKV_PREFIX")]
    pub(crate) prefix: Option<String>,
    /// Take over from an earlier prefix watch: print reset, an up-to-date state and listed
    #[arg(long, env = "PAXOSKV_RESUME", action = ArgAction::SetTrue, conflicts_with = "key")]
    pub(crate) resume: bool,
    /// Bucket to watch
    #[arg(long, env = "PAXOSKV_BUCKET", value_name = "NAME", default_value = "")]
    pub(crate) bucket: String,
    #[command(flatten)]
    pub(crate) call: WatchCallArgs,
}

#[derive(Args, Debug)]
pub(crate) struct WatchCallArgs {
    /// Stop after this long [default: no limit]
    #[arg(long, env = "PAXOSKV_TIMEOUT", value_name = "TIME", value_parser = time)]
    pub(crate) timeout: Option<Duration>,
    /// Print errors and quorum changes as JSON too
    #[arg(long, env = "PAXOSKV_JSON", action = ArgAction::SetTrue)]
    pub(crate) json: bool,
}

#[derive(Args, Debug)]
pub(crate) struct CreateBucketArgs {
    /// Bucket name
    pub(crate) name: String,
    /// Allow anyone to drop the bucket
    #[arg(long, env = "PAXOSKV_DROPPABLE", action = ArgAction::SetTrue)]
    pub(crate) droppable: bool,
    #[command(flatten)]
    pub(crate) call: CallArgs,
}

#[derive(Args, Debug)]
pub(crate) struct DropBucketArgs {
    /// Bucket name
    pub(crate) name: String,
    #[command(flatten)]
    pub(crate) call: CallArgs,
}

#[derive(Args, Debug)]
pub(crate) struct SessionArgs {
    #[command(flatten)]
    pub(crate) call: CallArgs,
}

#[derive(Args, Debug)]
pub(crate) struct ListingArgs {
    /// Wait for a quorum or fail, which is the default
    #[arg(id = "consistent", long = "consistent", env = "PAXOSKV_CONSISTENT", action = ArgAction::SetTrue,
          conflicts_with = "local")]
    pub(crate) _consistent: bool,
    /// Read from one seat without a quorum; the result can be stale
    #[arg(long, env = "PAXOSKV_LOCAL", action = ArgAction::SetTrue)]
    pub(crate) local: bool,
}

#[derive(Args, Debug)]
pub(crate) struct KeysArgs {
    /// List only string keys with this prefix
    #[arg(default_value = "", hide_default_value = true)]
    pub(crate) prefix: String,
    /// Bucket to list
    #[arg(long, env = "PAXOSKV_BUCKET", value_name = "NAME", default_value = "")]
    pub(crate) bucket: String,
    #[command(flatten)]
    pub(crate) listing: ListingArgs,
    #[command(flatten)]
    pub(crate) call: CallArgs,
}

#[derive(Args, Debug)]
pub(crate) struct LocksArgs {
    #[command(flatten)]
    pub(crate) listing: ListingArgs,
    #[command(flatten)]
    pub(crate) call: CallArgs,
}

#[derive(Args, Debug)]
pub(crate) struct SessionsArgs {
    /// Bucket whose keys are listed besides locks and elections
    #[arg(long, env = "PAXOSKV_BUCKET", value_name = "NAME", default_value = "")]
    pub(crate) bucket: String,
    #[command(flatten)]
    pub(crate) listing: ListingArgs,
    #[command(flatten)]
    pub(crate) call: CallArgs,
}

#[derive(Args, Debug)]
pub(crate) struct StatusArgs {
    #[command(flatten)]
    pub(crate) call: CallArgs,
}

#[derive(Args, Debug)]
pub(crate) struct SeatsArgs {
    #[command(flatten)]
    pub(crate) call: CallArgs,
}

#[derive(Args, Debug)]
pub(crate) struct ReplaceArgs {
    /// Seat of the lost store
    #[arg(value_parser = sizes())]
    pub(crate) seat: u8,
    /// Give the seat to the spare with this number [default: the next node started in the seat]
    #[arg(long, env = "PAXOSKV_WITH", value_name = "SEAT", value_parser = sizes())]
    pub(crate) with: Option<u8>,
    #[command(flatten)]
    pub(crate) call: CallArgs,
}

#[derive(Args, Debug)]
pub(crate) struct ResizeArgs {
    /// New number of seats
    #[arg(value_parser = sizes())]
    pub(crate) seats: u8,
    #[command(flatten)]
    pub(crate) call: CallArgs,
}

#[derive(Args, Debug)]
pub(crate) struct BackupArgs {
    /// Output file, or `-` for standard output
    pub(crate) file: PathBuf,
    #[command(flatten)]
    pub(crate) call: CallArgs,
}
