//! Instances that all have the same settings, and form one cluster.
//!
//! A node cannot change its seat while it runs. So an instance has two: the application calls an observer, which keeps
//! its sessions, and a second node holds the store and restarts as needed. [`run`] makes the decisions, and a [`Host`]
//! does the I/O. This is not a stable API.
//!
//! | Module | Contents |
//! |---|---|
//! | `record` | What an instance keeps beside its store |
//! | `discovery` | The reports that instances exchange, and whether they allow a new cluster |
//! | `creation` | Waiting for a cluster, and creating it |
//! | `seating` | Which store should take which seat, and when an instance is ready |
//! | `membership` | Running the node with the store, and handing its seat over |
//! | `running` | The state that those steps share |
//! | `timeouts` | The time limits of repeated requests |
// See `docs/internals/protocol.md#instances`.

mod creation;
mod discovery;
mod membership;
mod record;
mod running;
mod seating;
mod timeouts;

use std::future::Future;
use std::time::Duration;

pub use membership::HANDOVER_TIMEOUT;
pub use record::Record;
use running::{Instance, Stop};

use crate::api::Cluster;
use crate::timer::Timer;
use crate::types::{Error, Seat};

/// The most addresses that an instance asks.
pub const MAX_PEERS: usize = 256;

/// The settings that all instances share, besides their peers.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The number of seats of a new cluster. It needs at least this many instances.
    pub size: u8,
    /// How long a seat may be absent before a spare replaces it.
    pub replace_after: Duration,
}

/// What an instance shows to its application.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct State {
    /// The seat that it holds.
    pub seat: Option<Seat>,
    /// Whether it has caught up, and the cluster can lose another instance.
    pub is_ready: bool,
    /// Whether it has been ready, or is back in its seat. From then on, a readiness probe needs only a quorum, so that
    /// one failure does not make every instance unready.
    pub has_joined: bool,
    /// What it has been waiting for, once that has taken a while.
    pub waits_for: Option<String>,
}

/// A running node.
pub trait Node {
    /// Returns its handle.
    fn cluster(&self) -> &Cluster;

    /// Makes it keep links to these addresses.
    fn dial(&self, addresses: &[String]);

    /// Resolves to the reason once it has stopped or was refused. It may be called again, or cancelled.
    fn ended(&self) -> impl Future<Output = Error>;

    /// Stops it gracefully, and waits until its store is durable and closed.
    fn stop(&self) -> impl Future<Output = ()>;
}

/// An instance's network and disk.
pub trait Host {
    /// The nodes that it starts.
    type Node: Node;

    /// Listens, locks a data directory and returns its record. Returns `None` if the instance has no address of its
    /// own, and is then called again later.
    fn open(&mut self) -> impl Future<Output = Result<Option<Record>, Error>>;

    /// Replaces the record, atomically and durably.
    fn save(&mut self, record: &Record) -> impl Future<Output = Result<(), Error>>;

    /// Moves the store aside, if there is one. No node is running on it.
    fn discard_store(&mut self) -> impl Future<Output = Result<(), Error>>;

    /// Starts a node on the store, and waits until it has loaded it. Only with a `size` may it bootstrap a cluster.
    fn start(&mut self, seat: Seat, size: Option<u8>) -> impl Future<Output = Result<Self::Node, Error>>;

    /// Returns the peers' addresses, as `host:port` or URLs, or else the reason why there are none.
    fn resolve(&self) -> impl Future<Output = Result<Vec<String>, String>>;

    /// Fetches a peer's report over an authenticated connection, or returns why that failed. It is cancelled when it
    /// takes too long.
    fn ask(&self, address: &str) -> impl Future<Output = Result<Vec<u8>, String>>;

    /// Sets the report that peers get from now on.
    fn answer_with(&self, report: Vec<u8>);

    /// Publishes a change of the state.
    fn show(&self, state: &State);

    /// Logs a warning.
    fn warn(&self, text: &str);
}

/// Runs an instance until `client`, its observer, has left. A seat is then handed over if a spare is ready for it.
///
/// The observer must not have dialled yet. `entropy` must differ on every start.
///
/// # Errors
/// The host or the store has failed, or the store is a copy. The node with the store has stopped in any case.
pub async fn run<H: Host, C: Timer>(
    host: H,
    client: H::Node,
    timer: C,
    plan: Plan,
    entropy: [u8; 32],
) -> Result<(), Error> {
    let mut instance = Instance::new(host, client, timer, plan, entropy);
    let stop = match instance.find_cluster().await {
        Ok(()) => instance.take_part().await,
        Err(stop) => stop,
    };
    let result = match stop {
        Stop::Leaving => instance.hand_over().await,
        Stop::Failed(error) => Err(error),
    };
    instance.stop_node().await;
    instance.host.show(&State::default());
    result
}
