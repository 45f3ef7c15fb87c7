//! Another store for a seat, and more seats or fewer.

use std::future::IntoFuture;

use super::call::{BoxFuture, Call, Caller, timeout_method, unexpected};
use crate::types::{
    Effect, Entry, Error, Generation, NextRoster, RequestId, Seat, SeatState, SeatStatus, Status, StoreId,
    quorum,
};
use crate::wire::{Op, Outcome};

/// A change of who sits where: see [`Cluster::replace`](crate::Cluster::replace) and
/// [`Cluster::resize`](crate::Cluster::resize).
#[must_use = "nothing changes until this is awaited"]
pub struct ChangeSeats {
    pub(super) caller: Caller,
    pub(super) change: Change,
}

/// What is to change.
#[derive(Clone, Copy)]
pub(super) enum Change {
    /// The store in this seat is to leave it. Which store is meant is fixed at first: later, the one that sits there could be
    /// its successor.
    Replace {
        seat: u8,
        removed: Option<StoreId>,
        /// The spare that gets the seat: the seat that it waits for, and its store.
        heir: Option<(u8, Option<StoreId>)>,
    },
    /// The cluster is to have so many seats.
    Resize { size: u8, needs_spares: bool },
}

impl ChangeSeats {
    timeout_method!(caller);

    /// Lets the cluster grow although no nodes wait for the new seats. Until these are filled, the loss of one store may be the loss
    /// of the quorum.
    pub fn without_spares(mut self) -> Self {
        if let Change::Resize { needs_spares, .. } = &mut self.change {
            *needs_spares = false;
        }
        self
    }

    async fn run(mut self) -> Result<(), Error> {
        let call: Call = self.caller.begin();
        loop {
            let status = match call.run(Op::Status {}).await? {
                Outcome::Status { status } => status,
                other => return Err(unexpected(&other)),
            };
            let (mut latest, mut is_decided) = (status.epoch, false);
            if let Some(next) = self.change.next(&status)? {
                let (id, value) = (NextRoster::register(latest), next.to_value());
                let request = RequestId(call.cluster.random());
                let entry = Entry { value: value.clone(), leases: Vec::new(), request };
                match call.run(Op::Put { id, entry, within: Some(Generation(0)), turn: None }).await? {
                    // Or else another change came first.
                    Outcome::Value { entry, .. } => is_decided = entry.value == value,
                    other => return Err(unexpected(&other)),
                }
                latest = latest.next();
            }
            // What follows a roster is known to seats that vote under it, and to nobody before.
            let following = call.run(Op::Get { id: NextRoster::register(latest) }).await;
            let is_latest = matches!(
                following.map_err(|error| error.with_effect(Effect::Unknown))?,
                Outcome::Absent { .. }
            );
            if is_decided || latest == status.epoch && is_latest {
                return Ok(());
            }
        }
    }
}

impl Change {
    /// The roster that is to follow the one in that status; `None` if all is as it is to be.
    fn next(&mut self, status: &Status) -> Result<Option<NextRoster>, Error> {
        match self {
            Self::Replace { removed: Some(store), heir, .. } if !status.seats_store(Some(*store)) => {
                match heir {
                    Some((waiting, store)) if !status.seats_store(*store) => Err(Error::invalid(format!(
                        "another change came first: the node that waits for seat {waiting} has not got this seat"
                    ))),
                    _ => Ok(None),
                }
            }
            Self::Replace { seat, removed, heir } => {
                let store = *removed.insert(store_in(status, *seat)?);
                Ok(Some(match heir {
                    Some((waiting, heir)) => {
                        let heir = *heir.insert(waiting_for(status, *waiting)?);
                        NextRoster::exchanged(status, store, heir)
                    }
                    None => NextRoster::without(status, store),
                }))
            }
            Self::Resize { size, .. } if status.cluster_size == u32::from(*size) => Ok(None),
            Self::Resize { size, needs_spares } => {
                check_size(status, *size)?;
                if *needs_spares {
                    check_spares(status, *size)?;
                }
                Ok(Some(NextRoster::resized(status, *size)))
            }
        }
    }
}

/// The store in a seat that can do without it: others are up, and are a quorum.
fn store_in(status: &Status, seat: u8) -> Result<StoreId, Error> {
    let (size, quorum) = (status.cluster_size, status.needed());
    let held = status.seats.iter().find(|other| other.seat.get() == seat && u32::from(seat) <= size);
    let Some(held) = held else {
        return Err(Error::invalid(format!("there is no seat {seat} in a cluster of {size} seats")));
    };
    let Some(store) = held.store else {
        return Err(Error::invalid(format!("seat {seat} is empty: start a node in it")));
    };
    let others = status.up() - usize::from(held.is_up());
    if others < quorum {
        let why = format!("{quorum} other seats have to be up to replace seat {seat}, and {others} are");
        return Err(Error::invalid(why));
    }
    Ok(store)
}

/// The store of the node that waits for a seat which the cluster does not have.
fn waiting_for(status: &Status, seat: u8) -> Result<StoreId, Error> {
    let waits = |other: &&SeatStatus| {
        other.state == SeatState::Waiting && other.seat.get() == seat && !status.seats_store(other.store)
    };
    let waiting = status.seats.iter().find(waits).filter(|_| u32::from(seat) > status.cluster_size);
    waiting.and_then(|waiting| waiting.store).ok_or_else(|| {
        let why =
            format!("no node waits for a new seat {seat}: start one with `paxoskv node {seat} --spare`");
        Error::invalid(why)
    })
}

/// A cluster can have that size if enough of its seats are up. One that waits for its seat counts only where one seat decides
/// alone, since others might accept the change when it is gone again; and only once it has copied all, since it could not vote before.
fn check_size(status: &Status, size: u8) -> Result<(), Error> {
    if Seat::new(size).is_none() {
        return Err(Error::invalid(format!("a cluster has 1 to {} seats", Seat::MAX)));
    }
    let counts = |seat: &&SeatStatus| match seat.state {
        SeatState::Own | SeatState::Connected => true,
        SeatState::Waiting => status.cluster_size == 1 && seat.has_copied(),
        SeatState::Lost | SeatState::Empty => false,
    };
    let up = status.seats.iter().filter(|seat| seat.seat.get() <= size).filter(counts).count();
    let quorum = quorum(size);
    if up >= quorum {
        return Ok(());
    }
    let who = if status.cluster_size == 1 { " that know all keys" } else { " of those that there are now" };
    Err(Error::invalid(format!("for a cluster of {size} seats, {quorum}{who} have to be up, and {up} are")))
}

/// A cluster that outlives the loss of one store must do so while it grows, too.
fn check_spares(status: &Status, size: u8) -> Result<(), Error> {
    let is_new = |seat: u8| u32::from(seat) > status.cluster_size && seat <= size;
    let spares = status.seats.iter().filter(|of| of.state == SeatState::Waiting && is_new(of.seat.get()));
    if status.cluster_size < 3 || !is_new(size) || status.up() + spares.count() > quorum(size) {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "one failure would stop a cluster of {size} seats: start nodes for the new seats first, with `paxoskv node {size} --spare`"
    )))
}

impl IntoFuture for ChangeSeats {
    type Output = Result<(), Error>;
    type IntoFuture = BoxFuture<()>;
    fn into_future(self) -> Self::IntoFuture {
        Box::pin(self.run())
    }
}
