//! Reconfiguration: replacing a seat's store and resizing the cluster.

use std::future::IntoFuture;
use std::time::Duration;

use crate::api::Cluster;
use crate::api::call::{BoxFuture, Call, Caller, Limit, timeout_method, unexpected};
use crate::types::{
    Effect, Entry, Epoch, Error, Generation, NextRoster, RequestId, Seat, SeatState, SeatStatus, Status,
    StoreId, quorum,
};
use crate::wire::{Op, Outcome};

/// How long a change without a timeout waits for missing nodes.
const DEFAULT_WAIT: Duration = Duration::from_secs(5);

/// How often it checks for them.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

impl Cluster {
    /// Permanently removes the store that holds `seat`, for example after a disk failure or to move the seat.
    ///
    /// The seat is then empty, and goes to a node that is started in it with a new store.
    ///
    /// # Examples
    ///
    /// ```no_run
    /// # async fn example(cluster: paxoskv_core::Cluster) -> Result<(), paxoskv_core::Error> {
    /// cluster.replace(2).await?; // seat 2's disk has failed
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] if the seat does not exist or is empty, or if the other seats that are up do not form
    /// a quorum.
    pub fn replace(&self, seat: u8) -> ChangeSeats {
        ChangeSeats { caller: self.caller(), change: Change::Replace { seat, removed: None, heir: None } }
    }

    /// Like [`replace`](Self::replace), but gives the seat to the [spare](crate::Builder::spare) that is waiting for
    /// seat `waiting`. Afterwards, restart the spare with the same store. `paxoskv node --spare` restarts
    /// automatically, unless it runs a shell.
    ///
    /// # Examples
    ///
    /// ```no_run
    /// # async fn example(cluster: paxoskv_core::Cluster) -> Result<(), paxoskv_core::Error> {
    /// cluster.replace_with(2, 4).await?; // the cluster has three seats, and a spare waits for seat 4
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// The errors of [`replace`](Self::replace), and [`Error::InvalidArgument`] if no spare is waiting for that seat.
    pub fn replace_with(&self, seat: u8, waiting: u8) -> ChangeSeats {
        let change = Change::Replace { seat, removed: None, heir: Some((waiting, None)) };
        ChangeSeats { caller: self.caller(), change }
    }

    /// Changes the number of seats, to between 1 and 31.
    ///
    /// Before growing the cluster, start a [spare](crate::Builder::spare) for each new seat, so that it can copy the
    /// data. Shrinking permanently removes the stores in the seats above the new size.
    ///
    /// # Examples
    ///
    /// ```no_run
    /// # async fn example(cluster: paxoskv_core::Cluster) -> Result<(), paxoskv_core::Error> {
    /// cluster.resize(5).await?; // spares are waiting for seats 4 and 5
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] if:
    ///
    /// * `seats` is out of range.
    /// * The seats that are up would not form a quorum of the new size.
    /// * A cluster of three or more seats would grow without enough spares to survive one failure.
    ///   [`ChangeSeats::without_spares`] skips this check.
    pub fn resize(&self, seats: u8) -> ChangeSeats {
        ChangeSeats { caller: self.caller(), change: Change::Resize { size: seats, needs_spares: true } }
    }
}

/// The requests of rooms and instances, which make their own checks.
impl Cluster {
    pub(crate) fn request(&self, op: Op, limit: Limit) -> BoxFuture<Outcome> {
        Caller { limit, ..self.caller() }.begin().run_boxed(op)
    }

    /// Proposes the roster that follows `epoch`. Another may win.
    pub(crate) fn propose_roster(
        &self,
        epoch: Epoch,
        next: &NextRoster,
        timeout: Duration,
    ) -> BoxFuture<Outcome> {
        self.request(self.roster_proposal(epoch, next), Limit::Within(timeout))
    }

    pub(crate) fn roster_proposal(&self, epoch: Epoch, next: &NextRoster) -> Op {
        let entry = Entry { value: next.to_value(), leases: Vec::new(), request: RequestId(self.random()) };
        Op::Put { id: NextRoster::register(epoch), entry, within: Some(Generation(0)), turn: None }
    }
}

/// A membership change. Created by [`Cluster::replace`](crate::Cluster::replace),
/// [`Cluster::replace_with`](crate::Cluster::replace_with) and [`Cluster::resize`](crate::Cluster::resize).
///
/// If seats or spares that the change needs are missing, it waits for them to connect and catch up: for half of its
/// [timeout](Self::timeout), or for 5 s if it has none. It then fails with [`Error::InvalidArgument`].
#[must_use = "nothing changes until this is awaited"]
pub struct ChangeSeats {
    pub(in crate::api) caller: Caller,
    pub(in crate::api) change: Change,
}

#[derive(Clone, Copy)]
pub(in crate::api) enum Change {
    /// Removes the store in `seat`. The first attempt records that store in `removed`, so that a retry cannot remove
    /// its successor.
    Replace {
        seat: u8,
        removed: Option<StoreId>,
        /// The spare that takes over: the seat that it is waiting for, and its store.
        heir: Option<(u8, Option<StoreId>)>,
    },
    /// Changes the number of seats.
    Resize { size: u8, needs_spares: bool },
}

impl ChangeSeats {
    timeout_method!(caller);

    /// Lets the cluster grow even if no spares are waiting for the new seats.
    ///
    /// Until those seats are filled, losing a single store can cost the cluster its quorum.
    pub fn without_spares(mut self) -> Self {
        if let Change::Resize { needs_spares, .. } = &mut self.change {
            *needs_spares = false;
        }
        self
    }

    async fn run(mut self) -> Result<(), Error> {
        let limit = match self.caller.limit {
            Limit::Default(timeout) | Limit::Within(timeout) if timeout < Duration::MAX => timeout / 2,
            _ => DEFAULT_WAIT,
        };
        let call: Call = self.caller.begin();
        let shared = &call.cluster.shared;
        let mut wait = Wait {
            until: shared.published.now().saturating_add(limit),
            settling: shared.settings.heartbeat.saturating_mul(2),
            blocked: None,
        };
        loop {
            let status = match call.run(Op::Status {}).await? {
                Outcome::Status { status } => status,
                other => return Err(unexpected(&other)),
            };
            let now = shared.published.now();
            if !wait.is_over(&mut self.change, &status, now)? {
                shared.sleep_until(now.saturating_add(POLL_INTERVAL)).await?;
                continue;
            }
            let (mut latest, mut is_decided) = (status.epoch, false);
            if let Some(next) = self.change.next(&status)? {
                let (id, value) = (NextRoster::register(latest), next.to_value());
                let request = RequestId(call.cluster.random());
                let entry = Entry { value: value.clone(), leases: Vec::new(), request };
                match call.run(Op::Put { id, entry, within: Some(Generation(0)), turn: None }).await? {
                    // A different value means that a concurrent change won.
                    Outcome::Value { entry, .. } => is_decided = entry.value == value,
                    other => return Err(unexpected(&other)),
                }
                latest = latest.next();
            }
            // Only seats that vote under a roster can answer for its successor, so this waits for it to take effect.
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

/// The wait for nodes that a change needs.
struct Wait {
    /// When to give up.
    until: Duration,
    /// How long the nodes must have been present. A seat that has just connected reveals that it is behind only when it
    /// has received a ping.
    settling: Duration,
    /// When nodes were last missing, and the cluster's size then.
    blocked: Option<(Duration, u32)>,
}

impl Wait {
    /// Whether the change can proceed. One that has had to wait does not count nodes that are still catching up.
    fn is_over(&mut self, change: &mut Change, status: &Status, now: Duration) -> Result<bool, Error> {
        let mut checked = change.next(status).map(|next| next.is_some());
        if let Some((_, size)) = self.blocked.filter(|_| !matches!(checked, Ok(false))) {
            // Otherwise a call that was meant to add seats could remove some.
            if size != status.cluster_size {
                return Err(Error::invalid("a concurrent membership change won: check the seats"));
            }
            if checked.is_ok() && change.next(&caught_up(status)).is_err() {
                checked = Err(Error::invalid("nodes are still catching up: try again with a longer timeout"));
            }
        }
        match checked {
            Ok(_) => Ok(self.blocked.is_none_or(|(at, _)| now >= at.saturating_add(self.settling))),
            Err(error) if now >= self.until || !change.lacks_only_nodes(status) => Err(error),
            Err(_) => {
                self.blocked = Some((now, status.cluster_size));
                Ok(false)
            }
        }
    }
}

/// The status with all nodes that are still catching up marked as lost. A seat that was never behind has no percentage.
fn caught_up(status: &Status) -> Status {
    let mut status = status.clone();
    for seat in &mut status.seats {
        if !seat.has_copied() && (seat.copied.is_some() || seat.state == SeatState::Waiting) {
            seat.state = SeatState::Lost;
        }
    }
    status
}

impl Change {
    /// Whether a change that was just rejected could succeed with more nodes up.
    fn lacks_only_nodes(&self, status: &Status) -> bool {
        let seats = status.cluster_size;
        match *self {
            Self::Replace { removed, heir, .. } => {
                seats > 2
                    && status.seats_store(removed)
                    && heir.is_none_or(|(waiting, _)| u32::from(waiting) > seats)
            }
            Self::Resize { size, .. } => {
                Seat::new(size).is_some() && (seats == 1 || quorum(size) <= seats as usize)
            }
        }
    }

    /// Returns the roster to propose next, or `None` if `status` already reflects the change.
    fn next(&mut self, status: &Status) -> Result<Option<NextRoster>, Error> {
        match self {
            Self::Replace { removed: Some(store), heir, .. } if !status.seats_store(Some(*store)) => {
                match heir {
                    Some((waiting, store)) if !status.seats_store(*store) => Err(Error::invalid(format!(
                        "a concurrent membership change won: the spare for seat {waiting} did not get this seat"
                    ))),
                    _ => Ok(None),
                }
            }
            Self::Replace { seat, removed, heir } => {
                let store = *removed.insert(store_in(status, *seat)?);
                check_others(status, *seat)?;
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

fn store_in(status: &Status, seat: u8) -> Result<StoreId, Error> {
    let size = status.cluster_size;
    let held = status.seats.iter().find(|other| other.seat.get() == seat && u32::from(seat) <= size);
    let Some(held) = held else {
        return Err(Error::invalid(format!("there is no seat {seat} in a cluster of {size} seats")));
    };
    held.store.ok_or_else(|| Error::invalid(format!("seat {seat} is empty: start a node in it")))
}

/// Checks that the seats other than `seat` that are up form a quorum.
fn check_others(status: &Status, seat: u8) -> Result<(), Error> {
    let quorum = status.needed();
    let others = status.seats.iter().filter(|other| other.is_up() && other.seat.get() != seat).count();
    if others < quorum {
        return Err(Error::invalid(format!(
            "cannot replace seat {seat}: {quorum} other seats have to be up (currently up: {others})"
        )));
    }
    Ok(())
}

/// Returns the store of the spare that is waiting for `seat`, which must be above the cluster's size.
fn waiting_for(status: &Status, seat: u8) -> Result<StoreId, Error> {
    let waits = |other: &&SeatStatus| {
        other.state == SeatState::Waiting && other.seat.get() == seat && !status.seats_store(other.store)
    };
    let waiting = status.seats.iter().find(waits).filter(|_| u32::from(seat) > status.cluster_size);
    waiting.and_then(|waiting| waiting.store).ok_or_else(|| {
        let why =
            format!("no spare is waiting for new seat {seat}: start one with `paxoskv node {seat} --spare`");
        Error::invalid(why)
    })
}

/// Checks that a quorum of the new size is up.
///
/// A spare counts only in a single-seat cluster, because otherwise other seats could accept the change after the spare
/// has gone. It must also have caught up, because it cannot vote until then.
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
    let who = if status.cluster_size == 1 { "seats with all the data" } else { "of the existing seats" };
    Err(Error::invalid(format!(
        "cannot resize to {size} seats: {quorum} {who} have to be up (currently up: {up})"
    )))
}

/// Checks that a cluster that tolerates one failure still does so while it grows.
fn check_spares(status: &Status, size: u8) -> Result<(), Error> {
    let is_new = |seat: u8| u32::from(seat) > status.cluster_size && seat <= size;
    let spares = status.seats.iter().filter(|of| of.state == SeatState::Waiting && is_new(of.seat.get()));
    if status.cluster_size < 3 || !is_new(size) || status.up() + spares.count() > quorum(size) {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "one failure would stop a cluster of {size} seats: start nodes for the new seats first, \
         with `paxoskv node {size} --spare`"
    )))
}

impl IntoFuture for ChangeSeats {
    type Output = Result<(), Error>;
    type IntoFuture = BoxFuture<()>;
    fn into_future(self) -> Self::IntoFuture {
        Box::pin(self.run())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Three seats that are up, except that `seat` has the given state. Seat 4 is a spare.
    fn status(seat: u8, state: SeatState, copied: Option<u32>) -> Status {
        let of = |n| SeatStatus {
            seat: Seat::new(n).unwrap(),
            state: if n == seat { state } else { SeatState::Connected },
            store: Some(StoreId([n; 16])),
            since: None,
            copied: copied.filter(|_| n == seat),
        };
        let seats = (1..=seat.max(3)).map(of).collect();
        Status { cluster: String::new(), cluster_size: 3, quorum: true, epoch: Epoch(0), seats, observers: 0 }
    }

    #[test]
    fn nodes_that_arrive_during_the_wait_count_once_they_have_caught_up() {
        for (mut change, seat, state) in [
            (Change::Replace { seat: 2, removed: None, heir: None }, 3, SeatState::Connected),
            (Change::Replace { seat: 2, removed: None, heir: Some((4, None)) }, 4, SeatState::Waiting),
            (Change::Resize { size: 5, needs_spares: true }, 4, SeatState::Waiting),
        ] {
            let at = Duration::from_secs;
            let mut wait = Wait { until: at(60), settling: at(2), blocked: None };
            let mut is_over =
                |now, state, copied| wait.is_over(&mut change, &status(seat, state, copied), at(now));
            assert_eq!(is_over(0, SeatState::Lost, None), Ok(false));
            assert_eq!(is_over(1, state, None), Ok(false));
            assert_eq!(is_over(10, state, Some(99)), Ok(false));
            assert_eq!(is_over(12, state, Some(100)), Ok(true));
            assert!(is_over(60, state, Some(99)).unwrap_err().to_string().contains("still catching up"));
        }
    }
}
