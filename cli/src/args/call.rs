//! Options of every request.

use std::time::Duration;

use clap::{ArgAction, Args};

use super::parse::time;

#[derive(Args, Clone, Debug)]
pub(crate) struct CallArgs {
    /// Time limit for the whole command; 0 tries once, for up to 1s [default: 10s; none for a backup or in the shell]
    #[arg(long, env = "PAXOSKV_TIMEOUT", value_name = "TIME", value_parser = time)]
    pub(crate) timeout: Option<Duration>,
    /// Print JSON
    #[arg(long, env = "PAXOSKV_JSON", action = ArgAction::SetTrue)]
    pub(crate) json: bool,
}
