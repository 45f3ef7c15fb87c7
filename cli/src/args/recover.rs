//! `recover`.

use std::time::Duration;

use clap::{ArgAction, Args};

use super::connection::ConnectionArgs;
use super::parse::time;

#[derive(Args, Debug)]
#[command(after_help = "\
This is for instances that were started with --peers. It refuses while it can see a quorum. Otherwise it says what may \
be lost, and asks for confirmation. Make sure that the missing instances are gone, and not just unreachable.")]
pub(crate) struct RecoverArgs {
    /// Do not ask for confirmation; required without a terminal
    #[arg(long, env = "PAXOSKV_YES", action = ArgAction::SetTrue)]
    pub(crate) yes: bool,
    /// Time limit for the whole command, except for the wait for confirmation
    #[arg(long, env = "PAXOSKV_TIMEOUT", value_name = "TIME", default_value = "10m", value_parser = time)]
    pub(crate) timeout: Duration,
    /// Print JSON
    #[arg(long, env = "PAXOSKV_JSON", action = ArgAction::SetTrue)]
    pub(crate) json: bool,
    #[command(flatten)]
    pub(crate) connection: ConnectionArgs,
}
