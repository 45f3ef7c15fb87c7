//! Instances that all have the same settings, and form one cluster.
//!
//! A node cannot change its seat while it runs. So an instance has two: the application calls an observer, which keeps
//! its sessions, and a second node holds the store and restarts as needed. [`run`] makes the decisions, and a [`Host`]
//! and a [`Network`] do the I/O. This is not a stable API.
//!
//! | Module | Contents |
//! |---|---|
//! | `record` | What an instance keeps beside its store |
//! | `report` | What it tells its peers |
//! | `requests` | What it asks of them |
//! | `responder` | Answering them, and the state that the instance's tasks share |
//! | `survey`, `surveying` | The peers' latest reports, and the task that fetches them |
//! | `discovery`, `creation` | Whether the reports allow a new cluster, and creating it |
//! | `pacing` | How often the peers are asked until then |
//! | `restoring` | Creating it from a backup |
//! | `seating`, `departure` | Which store should take which seat, while the instance stays and when it leaves |
//! | `membership`, `leaving` | Running the node with the store, and handing its seat over |
//! | `recovery` | Replacing a cluster that has lost its quorum |
//! | `reasons` | Why an instance waits, and its warnings |
//! | `running` | The state of the main task |
//! | `timeouts` | The time limits of repeated requests |
// See `docs/internals/protocol.md#instances`.

mod creation;
mod departure;
mod discovery;
mod leaving;
mod membership;
mod pacing;
mod reasons;
mod record;
mod recovery;
mod report;
mod requests;
mod responder;
mod restoring;
mod running;
mod seating;
mod survey;
mod surveying;
mod timeouts;

use std::future::Future;
use std::pin::pin;
use std::time::Duration;

use futures::future::{Either, select};
pub use leaving::HANDOVER_TIMEOUT;
pub use record::Record;
pub use requests::{RecoveryPlan, plan_recovery_at, recover_at};
use responder::Io;
pub use responder::Responder;
use running::{Instance, Stop};

use crate::api::Cluster;
use crate::random::Random;
use crate::storage;
use crate::timer::Timer;
use crate::types::{Error, SavedKey, Seat};

/// The most addresses that an instance asks.
pub const MAX_PEERS: usize = 256;

/// The settings that all instances share.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The number of seats of a new cluster. It needs at least this many instances.
    pub size: u8,
    /// The number of seats to which an elastic or recovered cluster grows. A short list of peers does not limit it.
    pub wanted_size: u8,
    /// How long a seat may be absent before a spare replaces it.
    pub replace_after: Duration,
    /// Whether the directories end with their instances, so that the cluster has to shrink and grow with them.
    pub is_elastic: bool,
    /// Whether it takes part in creating a cluster.
    pub may_create: bool,
    /// Whether its secret is too short for a new, empty cluster. It may still join, restore or recover one.
    pub has_weak_secret: bool,
    /// The peers as they are configured, with a DNS name unresolved.
    pub peers: Vec<String>,
}

/// What an instance shows to its application.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct State {
    /// The seat that it holds.
    pub seat: Option<Seat>,
    /// Whether it has caught up, and the cluster can lose another instance.
    pub is_ready: bool,
    /// Whether it has been ready, or is back in its seat. From then on, a readiness probe needs only a quorum, so that
    /// one failure does not make every instance unready. It is false while another cluster takes precedence.
    pub has_joined: bool,
    /// What it waits for, and what to do about that.
    pub waits_for: Option<String>,
}

/// A running node, which was built with [`Manager::Instance`](crate::Manager::Instance).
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

/// An instance's listener, disk and log.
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

    /// Returns the store's records, or none if there is no store. No node is running on it.
    fn read_store(&mut self) -> impl Future<Output = Result<Vec<storage::Record>, Error>>;

    /// Replaces the store by one with these records, atomically and durably. No node is running on it.
    fn replace_store(&mut self, records: Vec<storage::Record>) -> impl Future<Output = Result<(), Error>>;

    /// The checksum of the backup from which a new cluster is made. It is called once `open` has succeeded.
    fn backup(&self) -> Option<u32> {
        None
    }

    /// Returns the keys of that backup.
    fn read_backup(&mut self) -> impl Future<Output = Result<Vec<SavedKey>, Error>> {
        async { Err(Error::invalid("this instance has no backup")) }
    }

    /// Starts a node on the store, and waits until it has loaded it. Only with a `size` may it bootstrap a cluster.
    fn start(&mut self, seat: Seat, size: Option<u8>) -> impl Future<Output = Result<Self::Node, Error>>;

    /// Publishes a change of the state.
    fn show(&self, state: &State);

    /// Logs a warning.
    fn warn(&self, text: &str);
}

/// An instance's way to its peers. Calls are concurrent, and are cancelled when they take too long.
pub trait Network {
    /// Returns the peers' addresses, or else the reason why there are none.
    fn resolve(&self) -> impl Future<Output = Result<Vec<String>, String>>;

    /// Opens an authenticated connection to a peer's [`Responder`], and returns its first frame: the report. With a
    /// `request`, it then sends that, and returns the second frame instead.
    ///
    /// `address` is a peer's, or one that a node has announced. The error is the reason for the failure.
    fn ask(&self, address: &str, request: Option<Vec<u8>>) -> impl Future<Output = Result<Vec<u8>, String>>;
}

/// Runs an instance until `client`, its observer, has left. Its seat is then handed over if that is possible.
///
/// The observer must not have dialled yet. `entropy` must differ on every start.
///
/// # Errors
/// The host or the store has failed, the store is a copy or belongs to another cluster than its peers', the secret is
/// too weak for a new cluster, or an elastic instance could not hand its seat over. The node with the store has stopped
/// in any case.
pub async fn run<H: Host, N: Network, C: Timer>(
    host: H,
    network: N,
    responder: Responder,
    client: H::Node,
    timer: C,
    plan: Plan,
    entropy: [u8; 32],
) -> Result<(), Error> {
    let io = Io { network, timer, responder };
    let surveying = io.survey();
    let coordinating = io.coordinate(Random::new(entropy, 1), client.cluster().session_grace());
    let mut instance = Instance::new(host, client, &io, plan, Random::new(entropy, 0));
    let living = Box::pin(async {
        let result = instance.live().await;
        instance.stop_node().await;
        instance.host.show(&State::default());
        result
    });
    match select(living, select(pin!(surveying), Box::pin(coordinating))).await {
        Either::Left((result, _)) => result,
        Either::Right((never, _)) => match never.factor_first().0 {},
    }
}

impl<H: Host, N: Network, C: Timer> Instance<'_, H, N, C> {
    async fn live(&mut self) -> Result<(), Error> {
        loop {
            let stop = match self.find_cluster().await {
                Ok(()) => self.take_part().await,
                Err(stop) => stop,
            };
            match stop {
                Stop::Ordered(order, reply) => drop(reply.send(self.obey(order).await?)),
                Stop::Leaving => return self.hand_over().await,
                Stop::Failed(error) => return Err(error),
            }
        }
    }
}
