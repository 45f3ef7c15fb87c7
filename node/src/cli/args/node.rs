//! `node` and `demo`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{ArgAction, Args, ValueEnum};
use paxoskv::memory::MemoryStorage;

use super::parse::{GivenTicket, sizes, ticket, time};

#[derive(Args, Debug)]
pub(crate) struct DemoArgs {
    /// How many nodes the cluster has
    #[arg(long, env = "PAXOSKV_CLUSTER_SIZE", value_name = "N", default_value_t = 3, value_parser = sizes())]
    pub(crate) cluster_size: u8,
}

#[derive(Args, Debug)]
#[command(after_help = "\
`paxoskv node 1`, `paxoskv node 2` and `paxoskv node 3` in three terminals find one another: each looks for the \
others on ports 7401 and following of this machine, or else at the addresses of --join.")]
pub(crate) struct NodeArgs {
    /// The seat to take, from 1 to the cluster's size, or `_`: the lowest that is free on this machine, and where none is, the node is a
    /// spare [default with a ticket or --spare: the seat that this machine had, else the lowest that is free in the cluster]
    #[arg(env = "PAXOSKV_SEAT", value_name = "SEAT|_", required_unless_present_any = ["ticket", "spare"])]
    pub(crate) seat: Option<SeatArg>,
    /// What `paxoskv ticket` printed: the cluster's name and size, where its nodes are, and its secret. Other users of this
    /// machine can see it in the list of processes, unless it is in a file, @FILE, or in the variable
    #[arg(long, env = "PAXOSKV_TICKET", value_name = "TICKET", value_parser = ticket,
          conflicts_with_all = ["cluster", "cluster_size", "secret_file"])]
    pub(crate) ticket: Option<GivenTicket>,
    /// Read commands from the terminal, or from a pipe; the node leaves at the end of the input
    #[arg(long, env = "PAXOSKV_SHELL", action = ArgAction::SetTrue)]
    pub(crate) shell: bool,
    /// The cluster's name
    #[arg(long, env = "PAXOSKV_CLUSTER", value_name = "NAME", default_value = "default")]
    pub(crate) cluster: String,
    /// How many seats the cluster has
    #[arg(long, env = "PAXOSKV_CLUSTER_SIZE", value_name = "N", default_value_t = 3, value_parser = sizes())]
    pub(crate) cluster_size: u8,
    /// Join a cluster that is there, whatever its size. If it has no such seat yet, wait for it, and copy what is decided: see
    /// `paxoskv resize`
    #[arg(long, env = "PAXOSKV_SPARE", action = ArgAction::SetTrue, conflicts_with = "cluster_size")]
    pub(crate) spare: bool,
    /// The folder for this seat's data [default: $XDG_DATA_HOME/paxoskv/CLUSTER/SEAT]; with `_`, one for each seat
    /// in it
    #[arg(long, env = "PAXOSKV_DATA", value_name = "DIR", conflicts_with = "memory")]
    pub(crate) data: Option<PathBuf>,
    /// Keep the data in memory: when the node stops, its vote is lost
    #[arg(long, env = "PAXOSKV_MEMORY", action = ArgAction::SetTrue)]
    pub(crate) memory: bool,
    /// That memory. A node that starts anew in this process goes on with it.
    #[arg(skip)]
    pub(crate) storage: MemoryStorage,
    /// Where to listen [default: 127.0.0.1, port 7400 + SEAT]; beyond loopback only with a secret
    #[arg(long, env = "PAXOSKV_LISTEN", value_name = "ADDR")]
    pub(crate) listen: Option<String>,
    /// Where another node is, host:port or ws://… or wss://…, or for libp2p a multiaddr; can be repeated [default: the
    /// usual ports of this machine; with libp2p and a secret, all nodes on the local network]
    #[arg(long, env = "PAXOSKV_JOIN", value_name = "ADDR", value_delimiter = ',')]
    pub(crate) join: Vec<String>,
    /// Whether it is the first node of a cluster, to which the others come by a ticket.
    #[arg(skip)]
    pub(crate) is_first: bool,
    /// How seats link to one another [default: ws; with a ticket, as it says]
    #[arg(long, env = "PAXOSKV_TRANSPORT", value_delimiter = ',')]
    pub(crate) transport: Vec<TransportArg>,
    /// Where to listen over libp2p, like /ip4/0.0.0.0/tcp/7411 or /ip4/0.0.0.0/udp/7411/quic-v1 or, for WebSocket,
    /// /ip4/0.0.0.0/tcp/7421/ws; can be repeated [default: /ip4/0.0.0.0/tcp/0 with a secret, else
    /// /ip4/127.0.0.1/tcp/, port 7410 + SEAT]
    #[arg(long, env = "PAXOSKV_LIBP2P_LISTEN", value_name = "MULTIADDR", value_delimiter = ',')]
    pub(crate) libp2p_listen: Vec<String>,
    /// A file with the cluster's secret, which all its nodes share
    #[arg(long, env = "PAXOSKV_SECRET_FILE", value_name = "FILE")]
    pub(crate) secret_file: Option<PathBuf>,
    /// A file with another secret, which this node accepts as well, while the cluster gets a new one
    #[arg(long, env = "PAXOSKV_SECOND_SECRET_FILE", value_name = "FILE")]
    pub(crate) second_secret_file: Option<PathBuf>,
    /// A web page's origin, like https://example.org, that may link to this node; can be repeated
    #[arg(long, env = "PAXOSKV_ALLOW_ORIGIN", value_name = "URL", value_delimiter = ',')]
    pub(crate) allow_origin: Vec<String>,
    /// A name by which pages and HTTP clients call this machine, like example.org; can be repeated
    #[arg(long, env = "PAXOSKV_ALLOW_HOST", value_name = "NAME", value_delimiter = ',')]
    pub(crate) allow_host: Vec<String>,
    /// A peer that is silent for this long is suspected; at least 60ms
    #[arg(long, env = "PAXOSKV_PEER_TIMEOUT", value_name = "TIME", default_value = "3s", value_parser = time)]
    pub(crate) peer_timeout: Duration,
    /// The sessions of a node end when a quorum has suspected it for this long, and keys that are bound to them become
    /// vacant; the same for all seats; at least 20ms
    #[arg(long, env = "PAXOSKV_SESSION_GRACE", value_name = "TIME", default_value = "1s", value_parser = time)]
    pub(crate) session_grace: Duration,
    /// Names of vacant keys are forgotten after this long, once there are many; at least 10ms
    #[arg(long, env = "PAXOSKV_KEEP_NAMES_FOR", value_name = "TIME", default_value = "10m", value_parser = time)]
    pub(crate) keep_names_for: Duration,
    /// Give the seat of a node that has been away for this long to a spare, or to the next one that is started there without its
    /// data; the same for all nodes [default: the seat waits for `paxoskv replace`; with --memory, 10s]
    #[arg(long, env = "PAXOSKV_AUTO_REPLACE", value_name = "TIME", value_parser = time,
          default_value_if("memory", "true", "10s"))]
    pub(crate) auto_replace: Option<Duration>,
}

#[derive(Args, Debug)]
#[command(after_help = "\
The others need the ticket alone. Put it into a file that only you can read: `paxoskv node --ticket @FILE`. Started again, this \
command goes on with the same cluster.")]
pub(crate) struct BootstrapArgs {
    /// How many seats the cluster is to have
    #[arg(long, env = "PAXOSKV_CLUSTER_SIZE", value_name = "N", default_value_t = 3, value_parser = sizes())]
    pub(crate) cluster_size: u8,
    /// Begin with this node alone, which decides by itself until others have come; without this a put waits until more than half
    /// of the seats are up
    #[arg(long, env = "PAXOSKV_ALLOW_ONE", action = ArgAction::SetTrue)]
    pub(crate) allow_one: bool,
    /// Read commands from the terminal, or from a pipe; the node leaves at the end of the input
    #[arg(long, env = "PAXOSKV_SHELL", action = ArgAction::SetTrue)]
    pub(crate) shell: bool,
    /// The cluster's name
    #[arg(long, env = "PAXOSKV_CLUSTER", value_name = "NAME", default_value = "default")]
    pub(crate) cluster: String,
    /// The folder for this node's data, and for the cluster's secret if it is made here [default:
    /// $XDG_DATA_HOME/paxoskv/CLUSTER/1]
    #[arg(long, env = "PAXOSKV_DATA", value_name = "DIR", conflicts_with = "memory")]
    pub(crate) data: Option<PathBuf>,
    /// Keep the data in memory: when the node stops, its vote is lost
    #[arg(long, env = "PAXOSKV_MEMORY", action = ArgAction::SetTrue)]
    pub(crate) memory: bool,
    /// Where to listen for WebSockets [default: 127.0.0.1:7401]
    #[arg(long, env = "PAXOSKV_LISTEN", value_name = "ADDR")]
    pub(crate) listen: Option<String>,
    /// Where to listen over libp2p; can be repeated [default: /ip4/0.0.0.0/tcp/0; browsers need one that
    /// ends with /ws]
    #[arg(long, env = "PAXOSKV_LIBP2P_LISTEN", value_name = "MULTIADDR", value_delimiter = ',')]
    pub(crate) libp2p_listen: Vec<String>,
    /// A file with the cluster's secret [default: a new one is made]
    #[arg(long, env = "PAXOSKV_SECRET_FILE", value_name = "FILE")]
    pub(crate) secret_file: Option<PathBuf>,
    /// As for `paxoskv node`; the same for all nodes [default: the seat waits for `paxoskv replace`; with --memory, 10s]
    #[arg(long, env = "PAXOSKV_AUTO_REPLACE", value_name = "TIME", value_parser = time,
          default_value_if("memory", "true", "10s"))]
    pub(crate) auto_replace: Option<Duration>,
}

/// A seat, or the lowest that is free.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SeatArg {
    Lowest,
    Seat(u8),
}

impl std::str::FromStr for SeatArg {
    type Err = String;
    fn from_str(text: &str) -> Result<Self, String> {
        match text.parse() {
            _ if text == "_" => Ok(Self::Lowest),
            Ok(seat) if paxoskv::Seat::new(seat).is_some() => Ok(Self::Seat(seat)),
            _ => Err(format!("expected a seat from 1 to {}, or _", paxoskv::Seat::MAX)),
        }
    }
}

/// How seats can link to one another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum TransportArg {
    /// WebSocket
    Ws,
    /// libp2p: TCP, QUIC, relays, nodes that find each other on the local network
    Libp2p,
}

impl TransportArg {
    /// Those that this program was built with.
    pub(crate) fn built() -> &'static [Self] {
        if cfg!(feature = "libp2p") { &[Self::Ws, Self::Libp2p] } else { &[Self::Ws] }
    }
}
