//! `restore` and `inspect`, which need no cluster.

use std::path::PathBuf;

use clap::{ArgAction, Args};

#[derive(Args, Debug)]
#[command(after_help = "\
The new cluster has one seat. Start it with `paxoskv node 1`, start other nodes with `paxoskv node 2 --spare` and so on, \
and give them their seats with `paxoskv resize 3`.")]
pub(crate) struct RestoreArgs {
    /// What `paxoskv backup` wrote; `-` is standard input
    #[arg(required_unless_present = "from_stores", conflicts_with = "from_stores")]
    pub(crate) file: Option<PathBuf>,
    /// The data folders that are left of a cluster that has lost its quorum for good. What only the others knew is lost
    #[arg(long, env = "PAXOSKV_FROM_STORES", value_name = "DIR", num_args = 1.., value_delimiter = ',')]
    pub(crate) from_stores: Vec<PathBuf>,
    /// The name of the new cluster [default: that of the old one]
    #[arg(long, env = "PAXOSKV_CLUSTER", value_name = "NAME")]
    pub(crate) cluster: Option<String>,
    /// The folder for the data of its seat 1, which must have no store [default: $XDG_DATA_HOME/paxoskv/CLUSTER/1]
    #[arg(long, env = "PAXOSKV_DATA", value_name = "DIR")]
    pub(crate) data: Option<PathBuf>,
    /// Print JSON
    #[arg(long, env = "PAXOSKV_JSON", action = ArgAction::SetTrue)]
    pub(crate) json: bool,
}

#[derive(Args, Debug)]
pub(crate) struct InspectArgs {
    /// A data folder that no node has open, or what `paxoskv backup` wrote; `-` is standard input
    pub(crate) path: PathBuf,
    /// Print the keys that have a value, and nothing else
    #[arg(long, env = "PAXOSKV_LIST", action = ArgAction::SetTrue)]
    pub(crate) list: bool,
    /// Print JSON
    #[arg(long, env = "PAXOSKV_JSON", action = ArgAction::SetTrue)]
    pub(crate) json: bool,
}
