//! Options for connecting to a cluster.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

use super::limits::SizeArgs;
use super::parse::{GivenTicket, peers, sizes, ticket};

#[derive(Args, Clone, Debug)]
pub(crate) struct ConnectionArgs {
    /// A node: host:port, ws://…, wss://… or a multiaddr; repeatable [default: from the ticket, or --peers, or
    /// else local ports from 7401]
    #[arg(long, env = "PAXOSKV_AT", value_name = "ADDR", value_delimiter = ',')]
    pub(crate) at: Vec<String>,
    /// The instances' --peers, to try without --at or a ticket; a local node of their cluster is preferred
    #[arg(long, env = "PAXOSKV_PEERS", value_name = "ADDR", value_parser = peers)]
    pub(crate) peers: Vec<String>,
    /// Expected cluster name [default: any]
    #[arg(long, env = "PAXOSKV_CLUSTER", value_name = "NAME")]
    pub(crate) cluster: Option<String>,
    /// Expected number of seats, unless the cluster has been reconfigured [default: any]
    #[arg(long, env = "PAXOSKV_CLUSTER_SIZE", value_name = "N", value_parser = sizes())]
    pub(crate) cluster_size: Option<u8>,
    /// File with the cluster's shared secret
    #[arg(long, env = "PAXOSKV_SECRET_FILE", value_name = "FILE")]
    pub(crate) secret_file: Option<PathBuf>,
    /// Certificates (PEM) to trust besides the system's; host:port then means wss://
    #[arg(long, env = "PAXOSKV_CA_FILE", value_name = "FILE")]
    pub(crate) ca_file: Option<PathBuf>,
    /// Join ticket, or @FILE; supplies the cluster's name, addresses and secret
    #[arg(long, env = "PAXOSKV_TICKET", value_name = "TICKET", value_parser = ticket,
          conflicts_with_all = ["cluster", "secret_file"])]
    pub(crate) ticket: Option<GivenTicket>,
    #[command(flatten)]
    pub(crate) sizes: SizeArgs,
    /// The session grace that the user has set. Without one, the client follows the seats.
    #[arg(skip)]
    pub(crate) session_grace: Option<Duration>,
    /// The DNS name that has led to the IP addresses at which the client joins.
    #[arg(skip)]
    pub(crate) shared_name: Option<String>,
}

impl ConnectionArgs {
    /// The cluster name from `--ticket` or `--cluster`.
    pub(crate) fn name(&self) -> Option<&str> {
        self.ticket.as_ref().map(|given| given.ticket.cluster.as_str()).or(self.cluster.as_deref())
    }
}
