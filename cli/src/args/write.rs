//! Arguments of `put`, `set`, `swap`, `update` and `erase`.

use std::ffi::OsString;
use std::time::Duration;

use clap::{ArgAction, Args};
use paxoskv::KeyVersion;
use paxoskv::types::SessionId;

use super::call::CallArgs;
use super::parse::{Condition, condition, time, version};

#[derive(Args, Debug)]
pub(crate) struct PutArgs {
    /// Key: JSON if it parses, otherwise a string
    #[arg(allow_negative_numbers = true)]
    pub(crate) key: String,
    /// Value: JSON if it parses, otherwise a string; `-` reads standard input, before --timeout starts
    #[arg(allow_negative_numbers = true)]
    pub(crate) value: String,
    #[command(flatten)]
    pub(crate) form: FormArgs,
    /// Allow anyone to erase the value
    #[arg(long, env = "PAXOSKV_ERASABLE", action = ArgAction::SetTrue)]
    pub(crate) erasable: bool,
    /// Allow swap, set and update to change the value; implies --erasable
    #[arg(long, env = "PAXOSKV_MUTABLE", action = ArgAction::SetTrue)]
    pub(crate) mutable: bool,
    #[command(flatten)]
    pub(crate) leases: LeaseArgs,
    #[command(flatten)]
    pub(crate) write: WriteArgs,
    #[command(flatten)]
    pub(crate) call: CallArgs,
}

#[derive(Args, Debug)]
#[command(after_help = "\
An existing key keeps its leases. Asking for one that it does not have, or for a new --until, is an error.")]
pub(crate) struct SetArgs {
    /// Key: JSON if it parses, otherwise a string
    #[arg(allow_negative_numbers = true)]
    pub(crate) key: String,
    /// Value: JSON if it parses, otherwise a string; `-` reads standard input, before --timeout starts
    #[arg(allow_negative_numbers = true)]
    pub(crate) value: String,
    /// Expire the key unless it is set again with the same --ttl within this time; from 1s to 24h
    #[arg(long, env = "PAXOSKV_SET_TTL", value_name = "TIME", value_parser = time,
          conflicts_with_all = ["until", "bound_to", "bound_to_session", "ephemeral"])]
    pub(crate) ttl: Option<Duration>,
    /// Let --ttl replace another TTL that the key has
    #[arg(long, env = "PAXOSKV_CHANGE_TTL", action = ArgAction::SetTrue, requires = "ttl")]
    pub(crate) change_ttl: bool,
    #[command(flatten)]
    pub(crate) form: FormArgs,
    #[command(flatten)]
    pub(crate) leases: LeaseArgs,
    #[command(flatten)]
    pub(crate) write: WriteArgs,
    #[command(flatten)]
    pub(crate) call: CallArgs,
}

#[derive(Args, Debug)]
#[command(after_help = "\
If the key has another version, this prints its current value and exits with status 6. The status is 3 if the key is \
vacant, and 1 if it is write-once.")]
pub(crate) struct SwapArgs {
    /// Key: JSON if it parses, otherwise a string
    #[arg(allow_negative_numbers = true)]
    pub(crate) key: String,
    /// Value: JSON if it parses, otherwise a string; `-` reads standard input, before --timeout starts
    #[arg(allow_negative_numbers = true)]
    pub(crate) value: String,
    /// Version to replace, as `get --show-version` prints it; required
    #[arg(long, env = "PAXOSKV_IF_VERSION", value_name = "G.R", value_parser = version)]
    pub(crate) if_version: KeyVersion,
    #[command(flatten)]
    pub(crate) form: FormArgs,
    #[command(flatten)]
    pub(crate) write: WriteArgs,
    #[command(flatten)]
    pub(crate) call: CallArgs,
}

#[derive(Args, Debug)]
#[command(after_help = "\
If another client changes the key first, the command runs again, so it should have no side effects. If it fails or \
prints nothing, the key is unchanged. --strict-json, --text and --raw apply to both its input and its output. \
Leases such as --until apply only if the update creates the key.

Example: paxoskv update visits --default 0 -- awk '{ print $1 + 1 }'")]
pub(crate) struct UpdateArgs {
    /// Key: JSON if it parses, otherwise a string
    #[arg(allow_negative_numbers = true)]
    pub(crate) key: String,
    /// Old value to use if the key is vacant, which then creates it
    #[arg(long, env = "PAXOSKV_DEFAULT", value_name = "VALUE", allow_negative_numbers = true)]
    pub(crate) default: Option<String>,
    /// Expire the key unless it is written again with the same --ttl within this time; from 1s to 24h
    #[arg(long, env = "PAXOSKV_UPDATE_TTL", value_name = "TIME", value_parser = time,
          conflicts_with_all = ["until", "bound_to", "bound_to_session", "ephemeral"])]
    pub(crate) ttl: Option<Duration>,
    /// Let --ttl replace another TTL that the key has
    #[arg(long, env = "PAXOSKV_CHANGE_TTL", action = ArgAction::SetTrue, requires = "ttl")]
    pub(crate) change_ttl: bool,
    #[command(flatten)]
    pub(crate) form: FormArgs,
    #[command(flatten)]
    pub(crate) leases: LeaseArgs,
    #[command(flatten)]
    pub(crate) write: WriteArgs,
    #[command(flatten)]
    pub(crate) call: CallArgs,
    /// Command that reads the old value from standard input and prints the new one
    #[arg(last = true, required = true, value_name = "COMMAND")]
    pub(crate) command: Vec<OsString>,
}

#[derive(Args, Debug)]
pub(crate) struct EraseArgs {
    /// Key: JSON if it parses, otherwise a string
    #[arg(allow_negative_numbers = true, required_unless_present = "prefix")]
    pub(crate) key: Option<String>,
    /// Erase all string keys with this prefix, one by one, and print which are erased and which are permanent
    #[arg(long, env = "PAXOSKV_ERASE_PREFIX", conflicts_with_all = ["key", "if_version"])]
    pub(crate) prefix: Option<String>,
    /// Erase only this version, or any revision of this generation; only one such erase succeeds
    #[arg(long, env = "PAXOSKV_IF_VERSION", value_name = "G[.R]", value_parser = condition)]
    pub(crate) if_version: Option<Condition>,
    /// Bucket of the key
    #[arg(long, env = "PAXOSKV_BUCKET", value_name = "NAME", default_value = "")]
    pub(crate) bucket: String,
    #[command(flatten)]
    pub(crate) call: CallArgs,
}

#[derive(Args, Debug)]
pub(crate) struct FormArgs {
    /// Reject a value that is not JSON
    #[arg(long, env = "PAXOSKV_STRICT_JSON", action = ArgAction::SetTrue, conflicts_with_all = ["text", "raw"])]
    pub(crate) strict_json: bool,
    /// Store the value as a string
    #[arg(long, env = "PAXOSKV_TEXT", action = ArgAction::SetTrue, conflicts_with = "raw")]
    pub(crate) text: bool,
    /// Store the value as bytes, unchanged
    #[arg(long, env = "PAXOSKV_RAW", action = ArgAction::SetTrue)]
    pub(crate) raw: bool,
    /// Accept an empty value from standard input or a command
    #[arg(long, env = "PAXOSKV_ALLOW_EMPTY", action = ArgAction::SetTrue)]
    pub(crate) allow_empty: bool,
}

#[derive(Args, Debug)]
pub(crate) struct LeaseArgs {
    /// Expire the value after at least this long, by the seats' clocks
    #[arg(long, env = "PAXOSKV_UNTIL", value_name = "TIME", value_parser = time)]
    pub(crate) until: Option<Duration>,
    /// Expire the value atomically with that of another key
    #[arg(long, env = "PAXOSKV_BOUND_TO", value_name = "KEY", allow_negative_numbers = true)]
    pub(crate) bound_to: Option<String>,
    /// Bucket of the --bound-to key [default: the unnamed bucket]
    #[arg(
        long,
        env = "PAXOSKV_BOUND_TO_BUCKET",
        value_name = "NAME",
        default_value = "",
        hide_default_value = true
    )]
    pub(crate) bound_to_bucket: String,
    /// Expire the value when this session ends
    #[arg(long, env = "PAXOSKV_BOUND_TO_SESSION", value_name = "ID")]
    pub(crate) bound_to_session: Option<SessionId>,
    /// In the shell only: expire the value when this node's session ends
    #[arg(long, env = "PAXOSKV_EPHEMERAL", action = ArgAction::SetTrue)]
    pub(crate) ephemeral: bool,
}

#[derive(Args, Debug)]
pub(crate) struct WriteArgs {
    /// Bucket of the key
    #[arg(long, env = "PAXOSKV_BUCKET", value_name = "NAME", default_value = "")]
    pub(crate) bucket: String,
    /// Print the version, as G.R, before the value
    #[arg(long, env = "PAXOSKV_SHOW_VERSION", action = ArgAction::SetTrue, conflicts_with = "json")]
    pub(crate) show_version: bool,
}
