//! `ticket`.

use std::time::Duration;

use clap::{ArgAction, Args};

use super::connection::ConnectionArgs;
use super::parse::time;

#[derive(Args, Debug)]
pub(crate) struct TicketArgs {
    #[command(flatten)]
    pub(crate) connection: ConnectionArgs,
    /// Maximum wait for a node [default: 10s]
    #[arg(long, env = "PAXOSKV_TIMEOUT", value_name = "TIME", value_parser = time)]
    pub(crate) timeout: Option<Duration>,
    /// Print errors as JSON
    #[arg(long = "json", env = "PAXOSKV_JSON", action = ArgAction::SetTrue)]
    pub(crate) _json: bool,
    #[command(flatten)]
    pub(crate) pass: PassArgs,
}

/// Any of these options makes `ticket` print a pass: an HTTP access token that does not contain the secret.
#[derive(Args, Debug)]
pub(crate) struct PassArgs {
    /// Print a pass that permits only reads
    #[arg(long, env = "PAXOSKV_PASS_READ_ONLY", action = ArgAction::SetTrue)]
    pub(crate) read_only: bool,
    /// Print a pass that permits only reading /metrics
    #[arg(long, env = "PAXOSKV_PASS_METRICS", action = ArgAction::SetTrue)]
    pub(crate) metrics: bool,
    /// Print a pass for key and lock names with this prefix; repeatable
    #[arg(long, env = "PAXOSKV_PASS_PREFIX", value_name = "TEXT")]
    pub(crate) prefix: Vec<String>,
    /// Print a pass for this bucket [default: all buckets; with --prefix, the unnamed one]
    #[arg(long, env = "PAXOSKV_PASS_BUCKET", value_name = "NAME")]
    pub(crate) bucket: Option<String>,
    /// Print a pass that expires after this long; every pass needs it
    #[arg(long = "for", env = "PAXOSKV_PASS_FOR", value_name = "TIME", value_parser = time)]
    pub(crate) good_for: Option<Duration>,
}
