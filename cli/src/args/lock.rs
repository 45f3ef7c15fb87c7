//! `lock`.

use std::ffi::OsString;
use std::time::Duration;

use clap::{ArgAction, Args};

use super::connection::ConnectionArgs;
use super::parse::{limit, time, ttl};

#[derive(Args, Debug)]
#[command(after_help = "\
The command receives the fencing token in PAXOSKV_FENCING_TOKEN. Tokens increase with each holder, so a resource can \
reject earlier holders. If the lock is lost, the command and its descendants get SIGTERM, then SIGKILL before the \
lock can expire. If this process is killed, they are killed too. Signals sent to this process are forwarded to the \
command; once that has exited, its descendants are stopped before the lock is released. A command that exits \
without a signal can leave processes running.

With --ttl, the lock is renewed every third of the TTL. It survives lost connections and restarts of the cluster, but \
stays held until the TTL runs out if this process is killed. If renewals fail, the command gets SIGTERM when a fifth \
of the TTL is left, and SIGKILL at a tenth.

The exit status is the command's, or 128 plus the number of the signal that ended it. It is 5 if the lock was lost, \
126 if the command cannot be run, and 127 if it is not found.")]
pub(crate) struct LockArgs {
    /// Lock name
    pub(crate) name: String,
    /// Maximum wait for the lock; 0 takes it only if it is free [default: no limit]
    #[arg(long, env = "PAXOSKV_TIMEOUT", value_name = "TIME", value_parser = time)]
    pub(crate) timeout: Option<Duration>,
    /// Exit silently with this status, instead of failing with 4, if the lock is still held after --timeout
    #[arg(long, env = "PAXOSKV_CONFLICT_EXIT_CODE", value_name = "N")]
    pub(crate) conflict_exit_code: Option<u8>,
    /// Take the lock from its holder; the two commands can overlap, so check the fencing token
    #[arg(long, env = "PAXOSKV_STEAL", action = ArgAction::SetTrue)]
    pub(crate) steal: bool,
    /// Take a shared (read) lock
    #[arg(long, env = "PAXOSKV_SHARED", action = ArgAction::SetTrue, conflicts_with = "steal")]
    pub(crate) shared: bool,
    /// Let up to this many commands hold the lock at once; the lowest limit among them applies
    #[arg(long, env = "PAXOSKV_LIMIT", value_name = "N", value_parser = limit, allow_negative_numbers = true,
          conflicts_with_all = ["shared", "steal"])]
    pub(crate) limit: Option<u32>,
    /// Hold the lock for this long after each renewal, even without a connection; 1s to 24h
    #[arg(long, env = "PAXOSKV_TTL", value_name = "TIME", value_parser = ttl, conflicts_with = "session_grace")]
    pub(crate) ttl: Option<Duration>,
    /// Give the lock up after half of this time without a quorum, or sooner if the seats require it [default: the
    /// seats' times]
    #[arg(long, env = "PAXOSKV_SESSION_GRACE", value_name = "TIME", value_parser = time)]
    pub(crate) session_grace: Option<Duration>,
    /// Print errors as JSON
    #[arg(long = "json", env = "PAXOSKV_JSON", action = ArgAction::SetTrue)]
    pub(crate) _json: bool,
    #[command(flatten)]
    pub(crate) connection: ConnectionArgs,
    /// Command to run, with its arguments
    #[arg(last = true, required = true, value_name = "COMMAND")]
    pub(crate) command: Vec<OsString>,
}

/// Arguments of the hidden helper that starts a lock's command.
#[cfg(target_os = "linux")]
#[derive(Args, Debug)]
pub(crate) struct BecomeArgs {
    /// ID of the process whose exit kills the command
    pub(crate) parent: i32,
    /// Command to run, with its arguments
    #[arg(last = true, required = true, value_name = "COMMAND")]
    pub(crate) command: Vec<OsString>,
}

/// Arguments of the hidden helper that supervises a lock's command.
#[cfg(unix)]
#[derive(Args, Debug)]
pub(crate) struct KeepArgs {
    /// Descriptor of a pipe for heartbeats, whose closing kills the command and its descendants
    pub(crate) lifeline: i32,
    /// Descriptor of a pipe for the command's wait status
    pub(crate) report: i32,
    /// Command to run, with its arguments
    #[arg(last = true, required = true, value_name = "COMMAND")]
    pub(crate) command: Vec<OsString>,
}
