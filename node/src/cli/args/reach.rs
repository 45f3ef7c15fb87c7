//! Where a command finds the cluster.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

use super::parse::{GivenTicket, sizes, ticket};

#[derive(Args, Clone, Debug)]
pub(crate) struct Reach {
    /// Where a node is, host:port or ws://… or wss://… or a multiaddr; can be repeated [default: where the ticket says,
    /// or ports 7401 and following of this machine]
    #[arg(long, env = "PAXOSKV_AT", value_name = "ADDR", value_delimiter = ',')]
    pub(crate) at: Vec<String>,
    /// The cluster's name [default: whichever is there]
    #[arg(long, env = "PAXOSKV_CLUSTER", value_name = "NAME")]
    pub(crate) cluster: Option<String>,
    /// How many seats the cluster has [default: whatever the nodes say]
    #[arg(long, env = "PAXOSKV_CLUSTER_SIZE", value_name = "N", value_parser = sizes())]
    pub(crate) cluster_size: Option<u8>,
    /// A file with the cluster's secret
    #[arg(long, env = "PAXOSKV_SECRET_FILE", value_name = "FILE")]
    pub(crate) secret_file: Option<PathBuf>,
    /// A ticket, or @FILE with one: it has the cluster's name, addresses and secret
    #[arg(long, env = "PAXOSKV_TICKET", value_name = "TICKET", value_parser = ticket,
          conflicts_with_all = ["cluster", "secret_file"])]
    pub(crate) ticket: Option<GivenTicket>,
    /// After how long without an answer the seats end a session, where that was set for them.
    #[arg(skip)]
    pub(crate) session_grace: Option<Duration>,
}

impl Reach {
    /// The cluster's name, if it was said in any way.
    pub(crate) fn name(&self) -> Option<&str> {
        self.ticket.as_ref().map(|given| given.ticket.cluster.as_str()).or(self.cluster.as_deref())
    }
}
