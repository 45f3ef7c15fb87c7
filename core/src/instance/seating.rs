//! Which store should take which seat, and when an instance is ready. These decisions do no I/O.
//!
//! Each is based on one node's view, which may be stale. A change is proposed for the epoch of that view, so a stale
//! one loses, or costs a needless transfer.

use std::time::Duration;

use super::survey::Survey;
use crate::types::{NextRoster, NodeView, Seat, SeatState, SeatStatus, Seated, Status, StoreId};

/// How long a seat must be empty before a spare claims it. Its own instance may be starting.
const CLAIM_AFTER: Duration = Duration::from_secs(2);

/// A spare that was just given a seat gets this many times as long, because it has to load its store again.
const LOADING_FACTOR: u32 = 5;

/// How long a store is passed over after it has not agreed to take a seat.
const PASS_OVER_FOR: Duration = Duration::from_secs(1);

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
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Wait,
    /// Restart the node, which then runs in the seat that it was given.
    Restart,
    /// Restart the node in this empty seat, or as a spare that waits for it.
    Claim(Seat),
    Propose(Change),
}

/// A change of the roster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Change {
    Replace {
        removed: StoreId,
        heir: StoreId,
    },
    /// Adds a seat for each of these spares.
    Grow(Vec<StoreId>),
    /// Leaves one seat, for this holder.
    Shrink(StoreId),
    /// Keeps the seats. That ends the epoch, and so every other proposal for it.
    Nothing,
}

impl Change {
    /// The stores on which the new roster comes to depend.
    pub(super) fn heirs(&self) -> &[StoreId] {
        match self {
            Self::Replace { heir, .. } | Self::Shrink(heir) => std::slice::from_ref(heir),
            Self::Grow(heirs) => heirs,
            Self::Nothing => &[],
        }
    }

    pub(super) fn roster(&self, status: &Status) -> Option<NextRoster> {
        let mut next = match self {
            Self::Replace { removed, heir } => return Some(NextRoster::exchanged(status, *removed, *heir)),
            Self::Shrink(survivor) => return NextRoster::shrunk(status, *survivor),
            Self::Grow(_) | Self::Nothing => {
                NextRoster::resized(status, u8::try_from(status.cluster_size).ok()?)
            }
        };
        for store in self.heirs() {
            next.cluster_size += 1;
            next.seats
                .push(Seated { seat: Seat::new(u8::try_from(next.cluster_size).ok()?)?, store: *store });
        }
        Some(next)
    }
}

/// What an instance knows at one moment.
#[derive(Clone, Copy)]
pub(super) struct Scene<'a> {
    pub(super) now: Duration,
    pub(super) view: &'a NodeView,
    pub(super) survey: &'a Survey,
    /// Its own peers, as they are configured.
    pub(super) configured: &'a [String],
}

/// A seat that is empty, or that a quorum has lost.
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
    /// The stores that have not agreed to take a seat, and until when they are not asked again.
    passed_over: Vec<(StoreId, Duration)>,
    /// Since when too few seats have been up for any change.
    pub(super) stuck_since: Option<Duration>,
}

impl Seating {
    pub(super) fn new(store: StoreId) -> Self {
        Self { store, absent: Vec::new(), spares: Vec::new(), passed_over: Vec::new(), stuck_since: None }
    }

    /// Decides the next step. A seat that has been absent for `replace_after` goes to a spare.
    pub(super) fn next(&mut self, scene: Scene<'_>, replace_after: Duration) -> Step {
        self.observe(scene);
        let is_due = |absent: &&Absent| {
            let time = match absent.holder {
                None => CLAIM_AFTER,
                Some(holder) if self.spares.contains(&holder) => replace_after.saturating_mul(LOADING_FACTOR),
                Some(_) => replace_after,
            };
            scene.now >= absent.since.saturating_add(time)
        };
        let mut due = self.absent.iter().filter(is_due);
        let can_replace = scene.view.status.cluster_size >= MIN_SIZE_TO_REPLACE;
        let step = match Role::of(self.store, &scene.view.status) {
            Role::Moved => Some(Step::Restart),
            Role::Spare => due.find(|absent| absent.holder.is_none()).map(|absent| Step::Claim(absent.seat)),
            Role::Holder(_) if can_replace => due.find_map(|absent| self.replace(scene, absent.holder?)),
            Role::Holder(_) | Role::Outside => None,
        };
        step.unwrap_or(Step::Wait)
    }

    /// Adds as many seats as the spares allow, up to `wanted`.
    pub(super) fn grow(&self, scene: Scene<'_>, wanted: u8) -> Option<Step> {
        let NodeView { status, is_settled, .. } = scene.view;
        let size = status.cluster_size as usize;
        if !(*is_settled && status.quorum && status.up() == size) {
            return None;
        }
        let mut heirs = Vec::new();
        while let Some(heir) = self.heir(scene, None, &heirs).filter(|_| size + heirs.len() < wanted.into()) {
            heirs.push(heir);
        }
        heirs.truncate(size_for(size + heirs.len(), wanted).saturating_sub(size));
        (!heirs.is_empty()).then_some(Step::Propose(Change::Grow(heirs)))
    }

    /// Gives the seat of `removed` to a spare that has caught up, if there is one.
    pub(super) fn replace(&self, scene: Scene<'_>, removed: StoreId) -> Option<Step> {
        Some(Step::Propose(Change::Replace { removed, heir: self.heir(scene, Some(removed), &[])? }))
    }

    /// The best spare that has caught up: one of this deployment, on the host with the fewest other seats, and listed.
    fn heir(&self, scene: Scene<'_>, removed: Option<StoreId>, chosen: &[StoreId]) -> Option<StoreId> {
        let Scene { view: NodeView { status, .. }, survey, .. } = scene;
        let holders = status.seats.iter().filter(|seat| seat.state != SeatState::Waiting);
        let others = holders.filter_map(|seat| seat.store).filter(|store| Some(*store) != removed);
        let hosts: Vec<_> =
            others.chain(chosen.iter().copied()).filter_map(|store| survey.host_of(store)).collect();
        let heirs = spares(status).filter(|seat| seat.has_copied()).filter_map(|seat| seat.store);
        heirs.filter(|store| !chosen.contains(store) && self.may_ask(scene, *store)).min_by_key(|store| {
            let instance = survey.instance_of(*store);
            let is_stranger = instance.is_some_and(|(_, its)| its.details.configured != scene.configured);
            let neighbours = hosts.iter().filter(|host| survey.host_of(*store) == Some(host)).count();
            (is_stranger, neighbours, !survey.is_listed(*store), instance.map(|(address, _)| address))
        })
    }

    pub(super) fn may_ask(&self, scene: Scene<'_>, store: StoreId) -> bool {
        !scene.survey.is_leaving(store) && self.passed_over.iter().all(|(other, _)| *other != store)
    }

    pub(super) fn pass_over(&mut self, now: Duration, store: StoreId) {
        self.passed_over.push((store, now + PASS_OVER_FOR));
    }

    /// Whether a quorum has lost a seat's holder.
    pub(super) fn has_lost_holder(&self) -> bool {
        self.absent.iter().any(|absent| absent.holder.is_some())
    }

    fn observe(&mut self, Scene { now, view, .. }: Scene<'_>) {
        let status = &view.status;
        self.passed_over.retain(|(_, until)| now < *until);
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
        let is_absent = |seat: &&SeatStatus| match seat.store {
            Some(store) => seat.state == SeatState::Lost && !view.disputed.contains(&store),
            None => seat.state == SeatState::Empty,
        };
        let absent =
            status.seats.iter().filter(is_absent).map(|&SeatStatus { seat, store: holder, .. }| {
                let known = self.absent.iter().find(|known| (known.seat, known.holder) == (seat, holder));
                known.copied().unwrap_or(Absent { seat, holder, since: now })
            });
        (self.absent, self.stuck_since) = (absent.collect(), None);
    }
}

/// The number of seats for this many instances. Short of `wanted` it is odd, because a further seat would only add a
/// way to fail.
pub(super) fn size_for(instances: usize, wanted: u8) -> usize {
    if instances >= wanted.into() { wanted.into() } else { instances.saturating_sub(1) | 1 }
}

/// The stores that wait for a seat, and have not been given one.
pub(super) fn spares(status: &Status) -> impl Iterator<Item = &SeatStatus> {
    status.seats.iter().filter(|seat| seat.state == SeatState::Waiting && !status.seats_store(seat.store))
}

/// The seats that are up and not known to be behind.
pub(super) fn up(status: &Status) -> impl Iterator<Item = &SeatStatus> {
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
