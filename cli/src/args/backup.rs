//! `restore` and `inspect`, which need no cluster.

use std::path::PathBuf;

use clap::{ArgAction, Args};

#[derive(Args, Debug)]
#[command(after_help = "\
The new cluster has one seat. For instances with --peers, restore into the subdirectory `1` of one instance's --data, \
and start that instance. Then start the others with empty data directories, and run `paxoskv resize 3` unless they \
are elastic.\n\n\
With fixed seats, start `paxoskv node 1` with the same --cluster and --data. To grow the cluster, start \
`paxoskv node 2 --spare` and `paxoskv node 3 --spare` with empty data directories, then run `paxoskv resize 3`.")]
pub(crate) struct RestoreArgs {
    /// Backup file, or `-` for standard input
    #[arg(required_unless_present = "from_stores", conflicts_with = "from_stores")]
    pub(crate) file: Option<PathBuf>,
    /// Surviving data directories of a cluster that has lost its quorum; data can be lost
    #[arg(long, env = "PAXOSKV_FROM_STORES", value_name = "DIR", num_args = 1.., value_delimiter = ',')]
    pub(crate) from_stores: Vec<PathBuf>,
    /// Name of the new cluster [default: the old name]
    #[arg(long, env = "PAXOSKV_CLUSTER", value_name = "NAME")]
    pub(crate) cluster: Option<String>,
    /// New data directory; must not contain a store [default: $XDG_DATA_HOME/paxoskv/CLUSTER/1]
    #[arg(long, env = "PAXOSKV_DATA", value_name = "DIR")]
    pub(crate) data: Option<PathBuf>,
    /// Print JSON
    #[arg(long, env = "PAXOSKV_JSON", action = ArgAction::SetTrue)]
    pub(crate) json: bool,
}

#[derive(Args, Debug)]
pub(crate) struct InspectArgs {
    /// Backup file, `-` for standard input, or the data directory of a stopped node
    pub(crate) path: PathBuf,
    /// Print only the keys that have a value
    #[arg(long, env = "PAXOSKV_LIST", action = ArgAction::SetTrue)]
    pub(crate) list: bool,
    /// Print JSON
    #[arg(long, env = "PAXOSKV_JSON", action = ArgAction::SetTrue)]
    pub(crate) json: bool,
}
