//! What an instance, or the CLI, asks of another instance. A connection carries one request.
// See `docs/internals/formats.md#instances`.

use std::fmt;

use super::Network;
use super::record::{Id, Recovered};
use crate::codec::{decode, encode, wire_enum, wire_struct};
use crate::types::{ClusterId, Epoch, Error, StoreId};

#[derive(Clone, Debug)]
pub(super) enum Request {
    /// May a roster that follows this epoch seat the store? If so, its instance stays until the epoch is over.
    Reserve {
        store: StoreId,
        epoch: Epoch,
    },
    /// `name` is the cluster that the caller expects.
    PlanRecovery {
        name: Option<String>,
    },
    Recover {
        name: Option<String>,
        plan: RecoveryPlan,
    },
    /// Stops the store for good, and makes the instance follow only this recovery for a while.
    Seal {
        recovery: Id,
        directory: Id,
        cluster: Option<ClusterId>,
    },
    /// A part of the sealed store's records, from this byte on.
    Page {
        directory: Id,
        at: u64,
    },
    /// The cluster exists. Its seats may all be unlisted, so that no report would say so.
    Invite {},
    /// The recovery has made this cluster.
    Follow {
        recovery: Id,
        recovered: Recovered,
    },
}

wire_enum!(Request, "a request to an instance" {
    0 => Reserve { store, epoch },
    1 => PlanRecovery { name },
    2 => Recover { name, plan },
    3 => Seal { recovery, directory, cluster },
    4 => Page { directory, at },
    5 => Follow { recovery, recovered },
    6 => Invite {},
});

#[derive(Clone, Debug)]
pub(super) enum Reply {
    Done {},
    /// The instance is leaving, follows another recovery, or is not in the state that the request assumes.
    Declined {},
    Failed {
        why: String,
    },
    Plan {
        plan: RecoveryPlan,
    },
    /// `report` is the one after the seal, and `length` that of the encoded records.
    Sealed {
        report: Box<[u8]>,
        length: u64,
    },
    Page {
        bytes: Box<[u8]>,
    },
}

wire_enum!(Reply, "an instance's reply" {
    0 => Done {},
    1 => Declined {},
    2 => Failed { why },
    3 => Plan { plan },
    4 => Sealed { report, length },
    5 => Page { bytes },
});

impl Reply {
    pub(super) fn into_plan(self) -> Result<RecoveryPlan, Error> {
        match self {
            Self::Plan { plan } => Ok(plan),
            other => Err(other.into_error()),
        }
    }

    pub(super) fn into_done(self) -> Result<(), Error> {
        if let Self::Done {} = self { Ok(()) } else { Err(self.into_error()) }
    }

    fn into_error(self) -> Error {
        match self {
            Self::Failed { why } => Error::invalid(why),
            _ => Error::Closed,
        }
    }
}

pub(super) async fn send(network: &impl Network, address: &str, request: &Request) -> Result<Reply, String> {
    let bytes = network.ask(address, Some(encode(request))).await?;
    decode(&bytes).map_err(|_| "its answer is malformed".into())
}

/// What a recovery would start from. It displays as a notice for whoever confirms it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoveryPlan {
    pub(super) instances: u32,
    pub(super) seats: u32,
    pub(super) size: u32,
    pub(super) copies: u32,
    /// The stores whose data it merges.
    pub(super) stores: Vec<StoreId>,
    /// The clusters that it replaces.
    pub(super) clusters: Vec<ClusterId>,
}

wire_struct!(RecoveryPlan { instances, seats, size, copies, stores, clusters });

impl RecoveryPlan {
    /// Returns the number of instances that have answered.
    pub fn instances(&self) -> u32 {
        self.instances
    }

    /// Returns the number of seats whose stores survive, and the old cluster's size, which is 0 if no store knows it.
    pub fn seats(&self) -> (u32, u32) {
        (self.seats, self.size)
    }

    /// Returns the number of stores, seats and spares alike, that have had all data at some time.
    pub fn copies(&self) -> u32 {
        self.copies
    }
}

impl fmt::Display for RecoveryPlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { instances, seats, size, copies, .. } = self;
        let noun = if *instances == 1 { "instance" } else { "instances" };
        write!(f, "A recovery makes a new cluster of {instances} running {noun}. ")?;
        if self.stores.is_empty() {
            f.write_str("No store of the old cluster survives, so all data is lost and it starts empty. ")?;
        } else if *copies == 0 {
            f.write_str("No surviving store has had all data, so any key may be lost. ")?;
        } else {
            write!(f, "The stores of {seats} of {size} seats survive (complete copies: {copies}). ")?;
            f.write_str(
                "Writes that only the other seats had are lost, even locks with a TTL whose holders still run. \
                 Unacknowledged writes may be kept. ",
            )?;
        }
        f.write_str(
            "All sessions end. If a quorum of the old seats still runs where these instances cannot reach it, both \
             clusters will grant the same locks: make sure that it has stopped.",
        )
    }
}

/// [`Responder::plan_recovery`](super::Responder::plan_recovery) at the instance at `address`.
///
/// # Errors
/// The same, and [`Error::Refused`] if there is no usable answer, or the instance is not in `cluster`.
pub async fn plan_recovery_at(
    network: &impl Network,
    address: &str,
    cluster: Option<&str>,
) -> Result<RecoveryPlan, Error> {
    call(network, address, Request::PlanRecovery { name: cluster.map(str::to_owned) }).await?.into_plan()
}

/// [`Responder::recover`](super::Responder::recover) at the instance at `address`.
///
/// # Errors
/// Like [`plan_recovery_at`].
pub async fn recover_at(
    network: &impl Network,
    address: &str,
    cluster: Option<&str>,
    plan: &RecoveryPlan,
) -> Result<(), Error> {
    let request = Request::Recover { name: cluster.map(str::to_owned), plan: plan.clone() };
    call(network, address, request).await?.into_done()
}

async fn call(network: &impl Network, address: &str, request: Request) -> Result<Reply, Error> {
    let why = match send(network, address, &request).await {
        Ok(Reply::Declined {}) => "it is leaving, or its cluster has another name".into(),
        Ok(reply) => return Ok(reply),
        Err(why) => why,
    };
    Err(Error::Refused { why: format!("{address} ({why})") })
}
