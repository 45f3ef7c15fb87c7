//! The decisions of an instance that leaves. They do no I/O.
//!
//! Leavers that go together take turns, because only one roster follows each epoch. An elastic one stays until the
//! cluster no longer needs its store, or no instance is left that could use the cluster.

use std::time::Duration;

use super::seating::{Change, MIN_SIZE_TO_REPLACE, Role, Scene, Seating, Step, spares, up};
use crate::types::{ClusterId, Epoch, NodeView, SeatState, SeatStatus, StoreId};

/// How long a leaving instance waits for an absent seat, or for a quorum.
const RESTART_TIME: Duration = Duration::from_secs(2);

/// How long the last instances wait for a successor that may be starting.
const LINGER: Duration = Duration::from_secs(3);

/// How long they then wait for one that has just received their report.
const QUIET_TIME: Duration = Duration::from_millis(500);

/// How long a seat waits for a spare that is catching up, if the cluster could shrink instead.
const COPY_TIME: Duration = Duration::from_secs(8);

pub(super) struct Departure {
    pub(super) seating: Seating,
    pub(super) started: Duration,
    /// Whether it has proposed a change.
    pub(super) has_proposed: bool,
    /// Whether its node has had a link to any other.
    has_had_company: bool,
    /// Since when no instance seems to stay. Meanwhile it sends no reports, or a new one would inherit a dead cluster.
    pub(super) alone_since: Option<Duration>,
}

impl Departure {
    pub(super) fn new(store: StoreId, now: Duration) -> Self {
        let seating = Seating::new(store);
        Self { seating, started: now, has_proposed: false, has_had_company: false, alone_since: None }
    }

    /// The next step of an instance that keeps its directory, or `None` once it may stop.
    ///
    /// It replaces absent seats before its own, because their instances may have left just before it.
    pub(super) fn next(&mut self, scene: Scene<'_>) -> Option<Step> {
        let (step, status) = (self.seating.next(scene, RESTART_TIME), &scene.view.status);
        if self.seating.stuck_since.is_some_and(|since| scene.now >= since + RESTART_TIME) {
            return None;
        }
        let has_spare = status.cluster_size >= MIN_SIZE_TO_REPLACE && staying_spares(scene).next().is_some();
        match Role::of(self.seating.store, status) {
            Role::Moved => Some(step),
            Role::Spare => None,
            // The new roster may need this store's state, until the seats say that it is removed.
            Role::Outside => self.has_proposed.then_some(Step::Wait),
            Role::Holder(_) if step != Step::Wait => Some(step),
            Role::Holder(_) if has_spare => self.give_seat(scene).or(Some(Step::Wait)),
            Role::Holder(_) => (self.has_proposed && !others_are_quorum(scene.view)).then_some(Step::Wait),
        }
    }

    /// The same for an elastic instance. Its store is `reserved` for the roster that follows that epoch.
    pub(super) fn next_elastic(
        &mut self,
        scene: Scene<'_>,
        cluster: ClusterId,
        reserved: Option<Epoch>,
    ) -> Option<Step> {
        let (step, view) = (self.seating.next(scene, RESTART_TIME), scene.view);
        let status = &view.status;
        self.has_had_company |= status.seats.len() > 1 || status.observers > 0;
        let lingers = self.has_had_company && scene.now < self.started + LINGER;
        let linked = status.seats.iter().filter(|seat| seat.is_up() || seat.state == SeatState::Waiting);
        let mut others = linked.filter_map(|seat| seat.store).filter(|store| *store != self.seating.store);
        let is_alone = !lingers
            && others.all(|store| scene.survey.is_leaving(store))
            && !scene.survey.may_have_stayer(cluster, self.started);
        self.alone_since = is_alone.then(|| self.alone_since.unwrap_or(scene.now));
        let is_last = self.alone_since.is_some_and(|since| scene.now >= since + QUIET_TIME);
        match Role::of(self.seating.store, status) {
            Role::Moved => Some(step),
            _ if is_last => None,
            Role::Spare => (reserved >= Some(status.epoch)).then_some(Step::Propose(Change::Nothing)),
            Role::Outside => (view.is_removed || reserved >= Some(status.epoch)).then_some(Step::Wait),
            Role::Holder(_) if !status.quorum || !view.is_settled => Some(Step::Wait),
            Role::Holder(_) if step != Step::Wait => Some(step),
            Role::Holder(_) => self.give_seat(scene).or_else(|| self.shrink(scene)).or(Some(Step::Wait)),
        }
    }

    /// Whether every other seat is elastic too, as far as this instance knows. Otherwise they may refuse to shrink.
    pub(super) fn has_only_elastic_seats(scene: Scene<'_>) -> bool {
        let seats = scene.view.status.seats.iter().filter(|seat| seat.is_up());
        let mut known = seats.filter_map(|seat| scene.survey.instance_of(seat.store?));
        known.all(|(_, report)| report.details.is_elastic)
    }

    /// Below three seats, the others are never a quorum, and the heir completes it.
    fn give_seat(&self, scene: Scene<'_>) -> Option<Step> {
        let is_small = scene.view.status.cluster_size < MIN_SIZE_TO_REPLACE;
        let is_complete = !self.seating.has_lost_holder() && (is_small || others_are_quorum(scene.view));
        self.seating.replace(scene, self.seating.store).filter(|_| is_complete)
    }

    /// Leaves one seat, for an instance that stays. The store in seat 1 can take over without restarting.
    fn shrink(&self, scene: Scene<'_>) -> Option<Step> {
        let status = &scene.view.status;
        if staying_spares(scene).next().is_some() && scene.now < self.started + COPY_TIME {
            return None;
        }
        // A seat that does not know such rosters refuses them, and a proposal that lacks a quorum blocks all others.
        let is_known =
            |seat: &&SeatStatus| seat.store.and_then(|store| scene.survey.instance_of(store)).is_some();
        let others =
            || status.seats.iter().filter(|seat| seat.state == SeatState::Connected).filter(is_known);
        let stays = |seat: &&SeatStatus| seat.store.is_some_and(|store| self.seating.may_ask(scene, store));
        let is_behind = |seat: &&SeatStatus| up(status).all(|other| other.seat != seat.seat);
        let survivor = others().filter(stays).min_by_key(is_behind)?.store?;
        (1 + others().count() >= status.needed()).then_some(Step::Propose(Change::Shrink(survivor)))
    }
}

fn staying_spares(scene: Scene<'_>) -> impl Iterator<Item = StoreId> {
    spares(&scene.view.status)
        .filter_map(|seat| seat.store)
        .filter(move |store| !scene.survey.is_leaving(*store))
}

/// Whether the other seats go on without this one, counting those that only this one has lost.
fn others_are_quorum(view: &NodeView) -> bool {
    let others = up(&view.status).filter(|seat| seat.state != SeatState::Own);
    others.count() + view.disputed.len() >= view.status.needed()
}
