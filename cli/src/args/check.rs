//! `check`, `completions` and `man`.

use std::path::PathBuf;

use clap::{ArgAction, Args};
use clap_complete::Shell;

use super::connection::ConnectionArgs;

#[derive(Args, Debug)]
pub(crate) struct CheckArgs {
    #[command(flatten)]
    pub(crate) connection: ConnectionArgs,
    /// Data directory to test [default: $XDG_DATA_HOME/paxoskv/CLUSTER/1]
    #[arg(long, env = "PAXOSKV_DATA", value_name = "DIR")]
    pub(crate) data: Option<PathBuf>,
    /// Listen address to test
    #[arg(long, env = "PAXOSKV_LISTEN", value_name = "ADDR", default_value = "127.0.0.1:7401")]
    pub(crate) listen: String,
    /// Print JSON
    #[arg(long, env = "PAXOSKV_JSON", action = ArgAction::SetTrue)]
    pub(crate) json: bool,
}

#[derive(Args, Debug)]
#[command(after_help = "\
In bash: `source <(paxoskv completions bash)`.")]
pub(crate) struct CompletionsArgs {
    /// Target shell
    pub(crate) shell: Shell,
}

#[derive(Args, Debug)]
pub(crate) struct ManArgs {
    /// Output directory
    pub(crate) folder: PathBuf,
}
