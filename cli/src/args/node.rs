//! `node` and `demo`.

use std::path::PathBuf;
use std::time::Duration;

use clap::builder::ArgPredicate;
use clap::{Arg, ArgAction, Args, ValueEnum};
use paxoskv::memory::MemoryStorage;

use super::limits::LimitArgs;
use super::parse::{GivenTicket, bytes, sizes, ticket, time};

#[derive(Args, Debug)]
pub(crate) struct DemoArgs {
    /// Number of nodes
    #[arg(long, env = "PAXOSKV_CLUSTER_SIZE", value_name = "N", default_value_t = 3, value_parser = sizes())]
    pub(crate) cluster_size: u8,
}

#[derive(Args, Debug)]
#[command(mut_args = with_defaults_for_peers, after_help = "\
Run `paxoskv node --peers A,B,C` with the same options everywhere, or give each node a seat. `paxoskv node 1`, \
`paxoskv node 2` and `paxoskv node 3` form a cluster on one machine: without --join, they try the local ports from \
7401.")]
pub(crate) struct NodeArgs {
    /// Seat (voting slot), from 1 to the cluster size; `_` takes the lowest that is free on this machine, or else
    /// starts a spare [default with --ticket or --spare: this machine's previous seat, or the lowest free one]
    #[arg(env = "PAXOSKV_SEAT", value_name = "SEAT|_", required_unless_present_any = ["ticket", "spare", "peers"])]
    pub(crate) seat: Option<SeatArg>,
    /// All instances, as host:port or multiaddrs, or one DNS name for them; they create the cluster and share out its
    /// seats, with --peer-timeout 5s, --session-grace 8s and --auto-replace 10s by default
    #[arg(long, env = "PAXOSKV_PEERS", value_name = "ADDR", value_delimiter = ',',
          conflicts_with_all = ["seat", "ticket", "spare", "join", "transport"])]
    pub(crate) peers: Vec<String>,
    /// With --peers, shrink and grow the cluster as instances leave and return; for data that ends with its instance
    #[arg(long, env = "PAXOSKV_ELASTIC", action = ArgAction::SetTrue, requires = "peers",
          conflicts_with_all = ["seat", "ticket", "spare"])]
    pub(crate) elastic: bool,
    /// Join ticket, or @FILE; prefer a file, because other users can see command lines
    #[arg(long, env = "PAXOSKV_TICKET", value_name = "TICKET", value_parser = ticket,
          conflicts_with_all = ["cluster", "cluster_size", "secret_file"])]
    pub(crate) ticket: Option<GivenTicket>,
    /// Read commands from standard input; the node leaves when the input ends
    #[arg(long, env = "PAXOSKV_SHELL", action = ArgAction::SetTrue)]
    pub(crate) shell: bool,
    /// Cluster name
    #[arg(long, env = "PAXOSKV_CLUSTER", value_name = "NAME", default_value = "default")]
    pub(crate) cluster: String,
    /// Number of seats at bootstrap; an existing cluster keeps its own size
    #[arg(long, env = "PAXOSKV_CLUSTER_SIZE", value_name = "N", default_value_t = 3, value_parser = sizes())]
    pub(crate) cluster_size: u8,
    /// Join an existing cluster of any size, copy its data and wait for a seat
    #[arg(long, env = "PAXOSKV_SPARE", action = ArgAction::SetTrue, conflicts_with = "cluster_size")]
    pub(crate) spare: bool,
    /// Data directory; with `_` or --peers, the parent of one per node [default: $XDG_DATA_HOME/paxoskv/CLUSTER/SEAT]
    #[arg(long, env = "PAXOSKV_DATA", value_name = "DIR", conflicts_with = "memory")]
    pub(crate) data: Option<PathBuf>,
    /// Keep data in memory only; it is lost when the node stops
    #[arg(long, env = "PAXOSKV_MEMORY", action = ArgAction::SetTrue)]
    pub(crate) memory: bool,
    /// The store for `--memory`. It survives restarts of the node within this process.
    #[arg(skip)]
    pub(crate) storage: MemoryStorage,
    /// Listen address; needs a secret unless it is loopback [default: 127.0.0.1, port 7400 + SEAT; with --peers, the
    /// first of them that can be bound]
    #[arg(long, env = "PAXOSKV_LISTEN", value_name = "ADDR")]
    pub(crate) listen: Option<String>,
    /// Another node: host:port, ws://…, wss://… or a multiaddr; repeatable [default: local ports from 7401; with libp2p
    /// and a secret, LAN discovery]
    #[arg(long, env = "PAXOSKV_JOIN", value_name = "ADDR", value_delimiter = ',')]
    pub(crate) join: Vec<String>,
    /// Whether this is the first node of a cluster, which the others join with a ticket.
    #[arg(skip)]
    pub(crate) is_first: bool,
    /// Whether the node never proposes a new cluster, because it has a ticket or chooses its own seat.
    #[arg(skip)]
    pub(crate) is_joiner: bool,
    /// Transports between seats [default: ws, or as the ticket says]
    #[arg(long, env = "PAXOSKV_TRANSPORT", value_delimiter = ',')]
    pub(crate) transport: Vec<TransportArg>,
    /// libp2p listen address, such as /ip4/0.0.0.0/tcp/7411, …/udp/7411/quic-v1 or …/tcp/7421/ws; repeatable [default:
    /// any free TCP port with a secret, otherwise loopback port 7410 + SEAT; with --peers, the first of them that can
    /// be bound]
    #[arg(long, env = "PAXOSKV_LIBP2P_LISTEN", value_name = "MULTIADDR", value_delimiter = ',')]
    pub(crate) libp2p_listen: Vec<String>,
    /// File with the cluster's shared secret
    #[arg(long, env = "PAXOSKV_SECRET_FILE", value_name = "FILE")]
    pub(crate) secret_file: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) common: CommonArgs,
}

/// These are [`Settings::for_peers`](paxoskv::Settings::for_peers).
fn with_defaults_for_peers(option: Arg) -> Arg {
    let default = match option.get_id().as_str() {
        "peer_timeout" => "5s",
        "session_grace" => "8s",
        "auto_replace" => "10s",
        _ => return option,
    };
    option.default_value_if("peers", ArgPredicate::IsPresent, default)
}

#[derive(Args, Debug)]
#[command(after_help = "\
Other nodes need only the ticket. It contains the secret, so it is printed only to a terminal or with --memory, and \
otherwise written to the file `ticket` in the data directory. Keep it in a file that only you can read, and run \
`paxoskv node --ticket @FILE`. Running `bootstrap` again with the same data directory resumes the same cluster.")]
pub(crate) struct BootstrapArgs {
    /// Number of seats
    #[arg(long, env = "PAXOSKV_CLUSTER_SIZE", value_name = "N", default_value_t = 3, value_parser = sizes())]
    pub(crate) cluster_size: u8,
    /// Start with one seat and grow as nodes join, instead of waiting for a quorum
    #[arg(long, env = "PAXOSKV_ALLOW_ONE", action = ArgAction::SetTrue)]
    pub(crate) allow_one: bool,
    /// Read commands from standard input; the node leaves when the input ends
    #[arg(long, env = "PAXOSKV_SHELL", action = ArgAction::SetTrue)]
    pub(crate) shell: bool,
    /// Cluster name
    #[arg(long, env = "PAXOSKV_CLUSTER", value_name = "NAME", default_value = "default")]
    pub(crate) cluster: String,
    /// Directory for data, the ticket and the generated secret [default: $XDG_DATA_HOME/paxoskv/CLUSTER/1]
    #[arg(long, env = "PAXOSKV_DATA", value_name = "DIR", conflicts_with = "memory")]
    pub(crate) data: Option<PathBuf>,
    /// Keep data in memory only; it is lost when the node stops
    #[arg(long, env = "PAXOSKV_MEMORY", action = ArgAction::SetTrue)]
    pub(crate) memory: bool,
    /// Listen address for WebSocket and HTTP [default: 127.0.0.1:7401]
    #[arg(long, env = "PAXOSKV_LISTEN", value_name = "ADDR")]
    pub(crate) listen: Option<String>,
    /// Another node, to find the cluster again after a restart; repeatable
    #[arg(long, env = "PAXOSKV_JOIN", value_name = "ADDR", value_delimiter = ',')]
    pub(crate) join: Vec<String>,
    /// Transports between seats [default: all in this build]
    #[arg(long, env = "PAXOSKV_TRANSPORT", value_delimiter = ',')]
    pub(crate) transport: Vec<TransportArg>,
    /// libp2p listen address; browsers need one ending in /ws; repeatable [default: any free TCP port]
    #[arg(long, env = "PAXOSKV_LIBP2P_LISTEN", value_name = "MULTIADDR", value_delimiter = ',')]
    pub(crate) libp2p_listen: Vec<String>,
    /// File with the cluster's shared secret [default: generate one]
    #[arg(long, env = "PAXOSKV_SECRET_FILE", value_name = "FILE")]
    pub(crate) secret_file: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) common: CommonArgs,
}

// The options that `node` and `bootstrap` share. A doc comment would replace their descriptions in the help.
#[derive(Args, Debug)]
pub(crate) struct CommonArgs {
    /// Never take part in bootstrapping a new cluster; set this once the cluster exists
    #[arg(long, env = "PAXOSKV_NO_BOOTSTRAP", action = ArgAction::SetTrue)]
    pub(crate) no_bootstrap: bool,
    /// File with a second secret to accept during rotation
    #[arg(long, env = "PAXOSKV_SECOND_SECRET_FILE", value_name = "FILE")]
    pub(crate) second_secret_file: Option<PathBuf>,
    /// Address at which other nodes reach this one over libp2p, such as a published port; repeatable
    #[arg(long, env = "PAXOSKV_LIBP2P_ANNOUNCE", value_name = "MULTIADDR", value_delimiter = ',')]
    pub(crate) libp2p_announce: Vec<String>,
    /// Circuit relay through which members behind NATs meet, ending in /p2p/PEER_ID; repeatable
    #[arg(long, env = "PAXOSKV_LIBP2P_RELAY", value_name = "MULTIADDR", value_delimiter = ',')]
    pub(crate) libp2p_relay: Vec<String>,
    #[command(flatten)]
    pub(crate) tls: TlsArgs,
    /// Web origin that may connect, such as https://example.org; repeatable
    #[arg(long, env = "PAXOSKV_ALLOW_ORIGIN", value_name = "URL", value_delimiter = ',')]
    pub(crate) allow_origin: Vec<String>,
    /// Host name that clients may use for this node; repeatable
    #[arg(long, env = "PAXOSKV_ALLOW_HOST", value_name = "NAME", value_delimiter = ',')]
    pub(crate) allow_host: Vec<String>,
    /// Suspect a peer after this much silence; at least 60ms
    #[arg(long, env = "PAXOSKV_PEER_TIMEOUT", value_name = "TIME", default_value = "2s", value_parser = time)]
    pub(crate) peer_timeout: Duration,
    /// End a node's sessions once a quorum has lost contact for this long; at least 20ms; use one value on all seats
    #[arg(long, env = "PAXOSKV_SESSION_GRACE", value_name = "TIME", default_value = "1s", value_parser = time)]
    pub(crate) session_grace: Duration,
    /// Refuse writes that grow the store beyond this, such as 2GiB [default: about a fifth of the disk or memory]
    #[arg(long, env = "PAXOSKV_QUOTA", value_name = "SIZE", value_parser = bytes)]
    pub(crate) quota: Option<u64>,
    /// Minimum time to keep vacant keys and swap results; at least 10ms
    #[arg(long, env = "PAXOSKV_KEEP_NAMES_FOR", value_name = "TIME", default_value = "10m", value_parser = time)]
    pub(crate) keep_names_for: Duration,
    /// Replace a node that is absent this long; use one value on all nodes [default: never; 10s with --memory]
    #[arg(long, env = "PAXOSKV_AUTO_REPLACE", value_name = "TIME", value_parser = time,
          default_value_if("memory", "true", "10s"))]
    pub(crate) auto_replace: Option<Duration>,
    #[command(flatten)]
    pub(crate) limits: LimitArgs,
}

#[derive(Args, Debug)]
pub(crate) struct TlsArgs {
    /// Certificate chain (PEM) for TLS on the listen address; reloaded when it changes; host:port then means wss://
    #[arg(long, env = "PAXOSKV_TLS_CERT", value_name = "FILE", requires = "tls_key")]
    pub(crate) tls_cert: Option<PathBuf>,
    /// Private key (PEM) of the certificate
    #[arg(long, env = "PAXOSKV_TLS_KEY", value_name = "FILE", requires = "tls_cert")]
    pub(crate) tls_key: Option<PathBuf>,
    /// Certificates (PEM) to trust besides the system's; host:port then means wss:// [default: --tls-cert]
    #[arg(long, env = "PAXOSKV_CA_FILE", value_name = "FILE")]
    pub(crate) ca_file: Option<PathBuf>,
}

impl TlsArgs {
    /// The file with the certificates that the node trusts.
    pub(crate) fn trusted(&self) -> Option<PathBuf> {
        self.ca_file.clone().or_else(|| self.tls_cert.clone())
    }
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
            Ok(seat) if paxoskv::admin::Seat::new(seat).is_some() => Ok(Self::Seat(seat)),
            _ => Err(format!("expected a seat from 1 to {}, or _", paxoskv::admin::Seat::MAX)),
        }
    }
}

/// A transport between seats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum TransportArg {
    /// WebSocket
    Ws,
    /// libp2p: TCP, QUIC, relays and LAN discovery
    Libp2p,
}

impl TransportArg {
    /// The transports compiled into this binary.
    pub(crate) fn built() -> &'static [Self] {
        if cfg!(feature = "libp2p") { &[Self::Ws, Self::Libp2p] } else { &[Self::Ws] }
    }
}
