//! Which store should take which seat, and when an instance is ready. These decisions do no I/O.
//!
//! Each is based on one node's view, which may be stale. A change is proposed for the epoch of that view, so a stale
//! one loses, or costs a needless transfer.

use std::time::Duration;

use crate::types::{Seat, SeatState, SeatStatus, Status, StoreId};

/// How long a seat must be empty before a spare claims it. Its own instance may be starting.
const CLAIM_AFTER: Duration = Duration::from_secs(2);

/// How long a leaving instance waits for an absent seat, or for a quorum.
const RESTART_TIME: Duration = Duration::from_secs(2);

/// A spare that was just given a seat gets this many times as long, because it has to load its store again.
const LOADING_FACTOR: u32 = 5;

/// With fewer seats, the others are not a quorum without the one that is replaced.
pub(super) const MIN_SIZE_TO_REPLACE: u32 = 3;

/// A store's place in the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Holder(Seat),
    /// It was given a seat, and its node has to restart there.
    Moved,
    Spare,
    /// It has not joined yet, or was removed.
    Outside,
}

impl Role {
    pub(super) fn of(store: StoreId, status: &Status) -> Self {
        let own = || status.seats.iter().filter(|seat| seat.store == Some(store));
        let held = own().find(|seat| seat.state != SeatState::Waiting);
        match (held, own().any(|seat| seat.state == SeatState::Waiting)) {
            (Some(held), false) => Self::Holder(held.seat),
            (Some(_), true) => Self::Moved,
            (None, true) => Self::Spare,
            (None, false) => Self::Outside,
        }
    }
}

/// What an instance does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Wait,
    /// Restart the node, which then runs in the seat that it was given.
    Restart,
    /// Restart the node in this empty seat.
    Claim(Seat),
    Replace {
        removed: StoreId,
        heir: StoreId,
    },
}

/// A seat that is lost or empty.
#[derive(Clone, Copy)]
struct Absent {
    seat: Seat,
    holder: Option<StoreId>,
    /// Since when a quorum has been up without it.
    since: Duration,
}

/// The timers of one run of a node.
pub(super) struct Seating {
    pub(super) store: StoreId,
    absent: Vec<Absent>,
    /// The stores that were spares when this node last saw them, and are still listed.
    spares: Vec<StoreId>,
    /// Since when too few seats have been up for any change.
    stuck_since: Option<Duration>,
}

impl Seating {
    pub(super) fn new(store: StoreId) -> Self {
        Self { store, absent: Vec::new(), spares: Vec::new(), stuck_since: None }
    }

    /// Decides the next step. A seat that has been absent for `replace_after` goes to a spare.
    pub(super) fn next(&mut self, now: Duration, status: &Status, replace_after: Duration) -> Step {
        self.observe(now, status);
        let is_due = |absent: &&Absent| {
            let time = match absent.holder {
                None => CLAIM_AFTER,
                Some(holder) if self.spares.contains(&holder) => replace_after.saturating_mul(LOADING_FACTOR),
                Some(_) => replace_after,
            };
            now >= absent.since.saturating_add(time)
        };
        let mut due = self.absent.iter().filter(is_due);
        let step = match Role::of(self.store, status) {
            Role::Moved => Some(Step::Restart),
            Role::Spare => due.find(|absent| absent.holder.is_none()).map(|absent| Step::Claim(absent.seat)),
            Role::Holder(_) => due.find_map(|absent| replace(absent.holder?, status)),
            Role::Outside => None,
        };
        step.unwrap_or(Step::Wait)
    }

    /// The same for an instance that is leaving, or `None` once it may stop. `has_replaced` is whether it has proposed
    /// a change since it began to leave.
    ///
    /// It replaces absent seats before its own, because their instances may have left just before it.
    pub(super) fn next_to_leave(
        &mut self,
        now: Duration,
        status: &Status,
        has_replaced: bool,
    ) -> Option<Step> {
        let step = self.next(now, status, RESTART_TIME);
        if self.stuck_since.is_some_and(|since| now >= since + RESTART_TIME) {
            return None;
        }
        let others_are_quorum =
            up(status).filter(|seat| seat.state != SeatState::Own).count() >= status.needed();
        let is_complete = self.absent.iter().all(|absent| absent.holder.is_none()) && others_are_quorum;
        let is_spare =
            |seat: &SeatStatus| seat.state == SeatState::Waiting && !status.seats_store(seat.store);
        let has_spare = status.cluster_size >= MIN_SIZE_TO_REPLACE && status.seats.iter().any(is_spare);
        match Role::of(self.store, status) {
            Role::Moved => Some(step),
            Role::Spare => None,
            // The new roster may need this store's state, until the seats say that it is removed.
            Role::Outside => has_replaced.then_some(Step::Wait),
            Role::Holder(_) if step != Step::Wait => Some(step),
            Role::Holder(_) if has_spare => {
                replace(self.store, status).filter(|_| is_complete).or(Some(Step::Wait))
            }
            Role::Holder(_) => (has_replaced && !others_are_quorum).then_some(Step::Wait),
        }
    }

    fn observe(&mut self, now: Duration, status: &Status) {
        let is_spare = |seat: &&SeatStatus| match seat.state {
            SeatState::Lost => seat.store.is_some_and(|store| self.spares.contains(&store)),
            state => state == SeatState::Waiting,
        };
        self.spares = status.seats.iter().filter(is_spare).filter_map(|seat| seat.store).collect();
        if status.up() < status.needed() {
            self.absent.clear();
            self.stuck_since.get_or_insert(now);
            return;
        }
        let is_absent = |seat: &&SeatStatus| match seat.state {
            SeatState::Lost => true,
            state => state == SeatState::Empty && seat.store.is_none(),
        };
        let absent =
            status.seats.iter().filter(is_absent).map(|&SeatStatus { seat, store: holder, .. }| {
                let known = self.absent.iter().find(|known| (known.seat, known.holder) == (seat, holder));
                known.copied().unwrap_or(Absent { seat, holder, since: now })
            });
        (self.absent, self.stuck_since) = (absent.collect(), None);
    }
}

/// Gives the seat of `removed` to the first spare that has caught up, if there is one.
fn replace(removed: StoreId, status: &Status) -> Option<Step> {
    let is_heir = |seat: &&SeatStatus| seat.has_copied() && !status.seats_store(seat.store);
    let heir = status.seats.iter().find(is_heir)?.store?;
    (status.cluster_size >= MIN_SIZE_TO_REPLACE).then_some(Step::Replace { removed, heir })
}

/// The seats that are up and not known to be behind.
fn up(status: &Status) -> impl Iterator<Item = &SeatStatus> {
    status.seats.iter().filter(|seat| seat.is_up() && (seat.copied.is_none() || seat.has_copied()))
}

/// The seats that have to come up before the cluster can lose another, or before a small one is complete.
pub(super) fn missing_seats(status: &Status) -> Option<String> {
    let wanted = (status.needed() + 1).min(status.cluster_size as usize);
    let is_missing = |number: &Seat| up(status).all(|seat| seat.seat != *number);
    let missing = Seat::all(u8::try_from(status.cluster_size).unwrap_or(Seat::MAX)).filter(is_missing);
    (up(status).count() < wanted).then(|| missing.map(|seat| seat.to_string()).collect::<Vec<_>>().join(", "))
}

/// Whether a seat's status shows that this spare has caught up, or is too long to list it.
pub(super) fn has_caught_up(store: StoreId, at_seat: &Status) -> bool {
    match at_seat.seats.iter().find(|seat| seat.store == Some(store)) {
        Some(own) => own.has_copied(),
        None => at_seat.seats.iter().any(|seat| seat.seat.get() == Seat::MAX),
    }
}
