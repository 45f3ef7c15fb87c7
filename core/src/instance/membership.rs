//! Running the node with the store in an existing cluster.

use std::convert::Infallible;
use std::future::{pending, ready};
use std::pin::pin;
use std::time::Duration;

use futures::StreamExt;
use futures::future::{Either, select};
use tracing::info;

use super::report::{Since, StoreSummary};
use super::requests::{Reply, Request};
use super::running::{Instance, Stop, current_status};
use super::seating::{Change, Role, Scene, Seating, Step, has_caught_up, missing_seats, size_for};
use super::survey::Survey;
use super::timeouts::Timeouts;
use super::{Host, Network, Node, reasons};
use crate::api::Cluster;
use crate::settings::millis;
use crate::timer::Timer;
use crate::types::{Epoch, Error, NodeView, Seat, SeatState, SeatStatus, Status, StoreId};

/// How often the timers are checked if the status does not change, and how often the peers are asked for reports.
const TICK: Duration = Duration::from_millis(250);
const SURVEY_INTERVAL: Duration = Duration::from_secs(1);

/// The same for an instance that is ready, in a cluster whose seats are all up.
const IDLE_TICK: Duration = Duration::from_secs(5);
const IDLE_SURVEY_INTERVAL: Duration = Duration::from_secs(30);

/// How long a new roster counts as unfinished for a node that cannot tell. Seats that still cannot vote then say so.
const SETTLING_TIME: Duration = Duration::from_secs(1);

/// The least time between two lookups of the peers.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(2);

/// The same for an instance without an address. It may be the successor of a process that has just freed one.
const BIND_INTERVAL: Duration = Duration::from_millis(500);

/// How long lookups may fail before that is logged.
const LOOKUP_WARNING_AFTER: Duration = Duration::from_secs(30);

/// How long a new store waits for its observer to learn the cluster's size. The seats may only be able to dial it.
const SIZE_WAIT: Duration = Duration::from_secs(2);

/// The time limit of a request to the seats or a peer. It is repeated, and an accepted change is finished anyway.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// The pause before a refused spare starts again.
const REFUSAL_PAUSE: Duration = Duration::from_secs(5);

/// The state of one run of the node with the store.
struct Run {
    seating: Seating,
    /// Whether a seat has confirmed that this spare has caught up.
    has_caught_up: bool,
}

impl<H: Host, N: Network, C: Timer> Instance<'_, H, N, C> {
    /// Runs as a seat, a spare or only an observer, until something stops it.
    pub(super) async fn take_part(&mut self) -> Stop {
        let Err(stop) = self.keep_running().await;
        stop
    }

    async fn keep_running(&mut self) -> Result<Infallible, Stop> {
        let (mut run, mut lookup_due, mut timeouts) = (None, Duration::ZERO, Timeouts::default());
        let size_due = self.io.timer.now() + SIZE_WAIT;
        loop {
            if self.io.timer.now() >= lookup_due {
                self.look_around(&mut timeouts).await?;
                let interval = if self.record.is_some() { LOOKUP_INTERVAL } else { BIND_INTERVAL };
                lookup_due = self.io.timer.now() + interval;
            }
            let survey = self.survey();
            if let Some(reason) = self.check_peers(&survey).await? {
                self.change_survey(|survey| survey.set_interval(SURVEY_INTERVAL));
                self.show(None, Some(reason));
                self.wait(pending::<()>(), TICK).await?;
                continue;
            }
            if self.node.is_none() {
                run = None;
                self.start_store(self.io.timer.now() >= size_due).await?;
            }
            let informed = self.node.as_ref().unwrap_or(&self.client).cluster().clone();
            let (published, had_node) = (current_status(&informed), self.node.is_some());
            let is_settled = self.review(&informed, &mut run, &survey).await?;
            if had_node && self.node.is_none() {
                continue;
            }
            let (limit, interval) =
                if is_settled { (IDLE_TICK, IDLE_SURVEY_INTERVAL) } else { (TICK, SURVEY_INTERVAL) };
            self.change_survey(|survey| survey.set_interval(interval));
            let event = async {
                let linked = pin!(self.observer_gets_quorum());
                match select(pin!(self.next_event(&informed, published.as_ref())), linked).await {
                    Either::Left((error, _)) => error,
                    Either::Right(_) => None,
                }
            };
            if let Some(Some(error)) = self.wait(event, limit).await? {
                self.handle_end(error).await?;
            }
        }
    }

    /// Looks for an address of its own, and for peers that may have new ones.
    async fn look_around(&mut self, timeouts: &mut Timeouts) -> Result<(), Stop> {
        self.open().await?;
        let limit = if self.report.peers.is_empty() { Duration::MAX } else { timeouts.next() };
        let started = self.io.timer.now();
        if self.resolve(limit).await?.is_none() {
            timeouts.answered_after(self.io.timer.now().saturating_sub(started));
        }
        self.node.iter().chain([&self.client]).for_each(|node| node.dial(&self.report.peers));
        Ok(())
    }

    /// Dials the instances that are not listed, too. A new node would not know of them until it has a link.
    pub(super) fn dial_all(&self) {
        let addresses = self.survey().targets();
        self.node.iter().chain([&self.client]).for_each(|node| node.dial(&addresses));
    }

    /// Starts the node, if the instance has a directory. If it `is_overdue`, a new store waits for the last seat.
    pub(super) async fn start_store(&mut self, is_overdue: bool) -> Result<(), Error> {
        let seat = self.claim().or(self.spare_seat()).or(Seat::new(Seat::MAX).filter(|_| is_overdue));
        if let Some(seat) = seat.filter(|_| self.record.is_some()) {
            self.start_node(seat, None).await?;
            if self.grows() {
                self.dial_all();
            }
        }
        Ok(())
    }

    /// Whether the cluster is one that starts with a single seat, and grows by itself.
    fn grows(&self) -> bool {
        self.plan.is_elastic || self.details.recovered.is_some() || self.lineage().is_growing
    }

    /// The first seat beyond the cluster's, and beyond those that it may get by itself: the seats refuse a spare that
    /// claims another store's seat.
    fn spare_seat(&self) -> Option<Seat> {
        let client = self.client.cluster();
        let status = client.id().and_then(|_| current_status(client)).filter(|status| status.up() > 0)?;
        let size = status.cluster_size.max(if self.grows() { self.plan.wanted_size.into() } else { 0 });
        Seat::new(size.min(u32::from(Seat::MAX) - 1) as u8 + 1)
    }

    /// Resolves when the published status differs from `known`, or to the reason why the node has ended.
    pub(super) async fn next_event(&self, informed: &Cluster, known: Option<&Status>) -> Option<Error> {
        let changed = async {
            let mut statuses = informed.statuses();
            while let Some(status) = statuses.next().await {
                if Some(&status) != known {
                    return;
                }
            }
            pending().await
        };
        match select(pin!(self.node_ended()), pin!(changed)).await {
            Either::Left((error, _)) => Some(error),
            Either::Right(_) => None,
        }
    }

    /// Resolves once the observer has a quorum, if the instance waits for that. The node's status does not show it.
    async fn observer_gets_quorum(&self) {
        let has_quorum = self.client.cluster().statuses().any(|status| ready(status.quorum));
        if !(self.waits_for(reasons::OBSERVER) && has_quorum.await) {
            pending().await
        }
    }

    /// Updates the record, the report and the survey from the view of the node, or else the observer.
    pub(super) async fn record_view(&mut self, view: &NodeView) -> Result<(), Error> {
        let (status, client) = (&view.status, self.client.cluster());
        let node = self.node.as_ref().map(|node| node.cluster().clone());
        let (store, id) = node.map_or((None, None), |node| (node.store(), node.id()));
        let role = store.map_or(Role::Outside, |store| Role::of(store, status));
        let holders = status.seats.iter().filter(|seat| seat.state != SeatState::Waiting);
        let holders = holders.filter_map(|seat| seat.store).collect();
        let (has_copy, epoch, size) = (view.has_copy, status.epoch, status.cluster_size);
        self.details.store =
            store.map(|store| StoreSummary { id: store, cluster: id, has_copy, epoch, size, holders });
        self.details.cluster = id.or(client.id()).or(self.details.cluster);
        self.details.has_quorum = match role {
            Role::Holder(_) => status.quorum,
            _ => current_status(client).is_some_and(|status| status.quorum),
        };
        if self.details.cluster.is_some() {
            self.details
                .since
                .get_or_insert(Since { unix_ms: millis(self.io.timer.unix()), is_creation: false });
        }
        if id.is_some() {
            self.change_survey(|survey| {
                survey.cluster = id;
                survey.set_announced(self.io.timer.now(), &view.addresses);
            });
        }
        if has_copy && id.is_some() && id == client.id() && self.details.kept.is_some() {
            self.drop_kept();
        }
        let is_seated = matches!(role, Role::Holder(_) | Role::Moved);
        let sole_seat_of = id.filter(|_| is_seated && size == 1 && self.grows());
        let is_complete = size >= self.plan.wanted_size.into();
        self.update(|record| {
            if id.is_some() {
                (record.is_seated, record.lineage.sole_seat_of) = (is_seated, sole_seat_of);
                record.lineage.is_growing &= !is_complete;
            }
        })
        .await
    }

    /// Publishes the state, and takes the next step. Returns whether nothing is about to change.
    async fn review(
        &mut self,
        informed: &Cluster,
        run: &mut Option<Run>,
        survey: &Survey,
    ) -> Result<bool, Stop> {
        let view = informed.view().await;
        if let Some(view) = &view {
            self.record_view(view).await?;
        }
        let Some(view) = view.filter(|_| informed.id().is_some()) else {
            self.show(None, Some(self.link_reason()));
            return Ok(false);
        };
        let status = &view.status;
        let (mut role, mut step, mut has_caught_up) = (Role::Outside, Step::Wait, self.record.is_none());
        let mut run = self.node.as_ref().and_then(|node| node.cluster().store()).map(|store| {
            run.get_or_insert_with(|| Run { seating: Seating::new(store), has_caught_up: false })
        });
        if let Some(run) = &mut run {
            role = Role::of(run.seating.store, status);
            step = self.decide(run, &view, survey).await?;
            has_caught_up = match role {
                Role::Holder(_) => status.seats.iter().any(|seat| seat.state == SeatState::Own),
                // A seat counts a spare as complete once it has listed the last page, before the values are fetched.
                role => role == Role::Spare && run.has_caught_up && view.has_copy,
            };
        }
        let seat = if let Role::Holder(seat) = role { Some(seat) } else { None };
        if seat.is_some() {
            self.link_observer(&view, survey);
        }
        let precedence = self.precedence(survey);
        self.yields = precedence.is_some();
        let is_unsettled = self.is_unsettled(&view, role).then(|| reasons::ROSTER.into());
        let waits_for =
            precedence.or_else(|| self.obstacle(status, seat, has_caught_up, survey)).or(is_unsettled);
        let is_ready = waits_for.is_none();
        // Without a quorum, the roster may be one from before this store was replaced.
        self.has_joined |= self.was_seated && seat.is_some() && status.quorum;
        self.show(seat, waits_for);
        self.review_warnings(status, is_ready, survey);
        let is_settled = is_ready && status.up() == status.cluster_size as usize && step == Step::Wait;
        if let Some(run) = run {
            self.take_step(step, status, &mut run.seating).await?;
        }
        // A node does not publish how far its spares have caught up.
        let is_copying = seat.is_some() && self.can_grow(status, status.seats.len());
        Ok(is_settled && !is_copying)
    }

    async fn decide(&mut self, run: &mut Run, view: &NodeView, survey: &Survey) -> Result<Step, Stop> {
        let scene = Scene { now: self.io.timer.now(), view, survey, configured: &self.details.configured };
        let step = run.seating.next(scene, self.plan.replace_after);
        match Role::of(run.seating.store, &view.status) {
            Role::Holder(_) if step == Step::Wait && (self.plan.is_elastic || self.lineage().is_growing) => {
                Ok(run.seating.grow(scene, self.plan.wanted_size).unwrap_or(step))
            }
            // The seats list only one spare with the last number.
            Role::Spare
                if self.claim() == Seat::new(Seat::MAX)
                    && let Some(seat) = self.spare_seat().filter(|seat| seat.get() < Seat::MAX) =>
            {
                Ok(Step::Claim(seat))
            }
            Role::Spare if !run.has_caught_up || step != Step::Wait => {
                // A new spare passes through old rosters, and only a seat knows how far it has caught up.
                let asking = self.client.cluster().status().timeout(REQUEST_TIMEOUT).into_future();
                let at_seat = self.wait(asking, Duration::MAX).await?.and_then(Result::ok);
                let at_seat = at_seat.filter(|at_seat| at_seat.epoch == view.status.epoch);
                run.has_caught_up |= at_seat.as_ref().is_some_and(|at| has_caught_up(run.seating.store, at));
                let is_empty = |at_seat: Status| at_seat.seats.iter().any(|seat| seat.store.is_none());
                Ok(if at_seat.is_some_and(is_empty) { step } else { Step::Wait })
            }
            _ => Ok(step),
        }
    }

    /// Leads the observer to its own instance's seat, if that is unlisted. It may be the only one.
    fn link_observer(&self, view: &NodeView, survey: &Survey) {
        let Some(store) = self.details.store.as_ref().map(|store| store.id) else { return };
        let is_linked = current_status(self.client.cluster()).is_some_and(|status| status.up() > 0);
        if self.grows() && !is_linked && survey.has_asked_listed() && !survey.is_listed(store) {
            let own = view.addresses.iter().filter(|(other, _)| *other == store);
            own.for_each(|(_, addresses)| self.client.dial(addresses));
        }
    }

    /// Whether the roster may still depend on the seats of the previous one. Only a seat always learns when that ends.
    fn is_unsettled(&mut self, view: &NodeView, role: Role) -> bool {
        let (now, epoch) = (self.io.timer.now(), view.status.epoch);
        let (known, until) = self.settling.unwrap_or((epoch, now));
        let (_, until) =
            *self.settling.insert((epoch, if known == epoch { until } else { now + SETTLING_TIME }));
        match role {
            Role::Holder(_) => !view.is_settled,
            _ => now < until && (self.node.is_none() || !view.is_settled),
        }
    }

    /// What keeps the instance from being ready.
    fn obstacle(
        &self,
        status: &Status,
        seat: Option<Seat>,
        has_caught_up: bool,
        survey: &Survey,
    ) -> Option<String> {
        let instances = self.details.cluster.map_or(0, |cluster| survey.staying(cluster));
        let is_observer_ready = current_status(self.client.cluster()).is_some_and(|status| status.quorum);
        Some(match missing_seats(status) {
            Some(_) if status.up() == 0 => self.link_reason(),
            Some(missing) => reasons::seats(&missing, status, self.plan.replace_after),
            None if !self.details.has_quorum && (seat.is_none() || has_caught_up) => reasons::votes(),
            None if !has_caught_up => reasons::STORE.into(),
            None if !is_observer_ready => reasons::OBSERVER.into(),
            None if self.can_grow(status, usize::MAX) && !survey.has_asked_listed() => {
                reasons::REPORTS.into()
            }
            None if self.can_grow(status, instances) => reasons::GROWTH.into(),
            None => return None,
        })
    }

    /// Whether the cluster gets more seats by itself, if it has this many instances.
    fn can_grow(&self, status: &Status, instances: usize) -> bool {
        let is_recovering = self.details.recovered.is_some() && status.epoch <= Epoch(1);
        (self.plan.is_elastic || is_recovering || self.lineage().is_growing)
            && size_for(instances, self.plan.wanted_size) > status.cluster_size as usize
    }

    fn link_reason(&self) -> String {
        reasons::link(&self.report.peers, self.lookup_failure.as_ref().map(|(why, _)| why.as_str()))
    }

    fn review_warnings(&mut self, status: &Status, is_ready: bool, survey: &Survey) {
        let mut warnings = reasons::strangers(&self.details, survey);
        let grows = self.can_grow(status, usize::MAX);
        // A single address is for development.
        let is_alone = self.plan.size == 1 && status.seats.len() == 1;
        if is_ready && !is_alone {
            warnings.extend(reasons::small_cluster(status, grows));
        }
        warnings.extend(reasons::crowded_host(status, survey));
        let is_overdue = |(_, since): &&(_, Duration)| self.io.timer.now() >= *since + LOOKUP_WARNING_AFTER;
        warnings.extend(self.lookup_failure.as_ref().filter(is_overdue).map(|(why, _)| reasons::lookup(why)));
        self.warn_of(warnings);
    }

    pub(super) async fn take_step(
        &mut self,
        step: Step,
        status: &Status,
        seating: &mut Seating,
    ) -> Result<(), Error> {
        match step {
            Step::Wait => {}
            Step::Restart => {
                info!("this instance was given a seat");
                self.stop_node().await;
            }
            Step::Claim(seat) => {
                info!("this instance claims {seat}");
                self.stop_node().await;
                self.update(|record| record.claim = Some(seat)).await?;
            }
            Step::Propose(change) => {
                let needs_consent = self.plan.is_elastic || matches!(change, Change::Grow(_));
                for heir in change.heirs().iter().filter(|_| needs_consent) {
                    if !self.reserve(*heir, status.epoch).await {
                        seating.pass_over(self.io.timer.now(), *heir);
                        return Ok(());
                    }
                }
                if let Some((node, next)) = self.node.as_ref().zip(change.roster(status)) {
                    info!(?change, "proposing a roster");
                    let proposing = node.cluster().propose_roster(status.epoch, &next, REQUEST_TIMEOUT);
                    proposing.await.ok();
                }
            }
        }
        Ok(())
    }

    /// Returns whether the store's instance stays until this epoch is over. Otherwise the store could be seated after it
    /// has gone.
    async fn reserve(&self, store: StoreId, epoch: Epoch) -> bool {
        let survey = self.survey();
        let Some((address, _)) = survey.instance_of(store) else { return false };
        let request = Request::Reserve { store, epoch };
        matches!(self.io.request(address, &request, REQUEST_TIMEOUT).await, Ok(Reply::Done {}))
    }

    /// Prepares a restart after a refusal, with a new store if the cluster has no use for this one.
    async fn handle_end(&mut self, error: Error) -> Result<(), Stop> {
        let is_copied = self.node.as_ref().is_some_and(|node| node.cluster().counters().is_copied);
        if is_copied || !matches!(error, Error::Removed { .. } | Error::Refused { .. }) {
            return Err(error.into());
        }
        self.show(None, Some(reasons::STORE.into()));
        self.stop_node().await;
        // A refusal may also come from a misconfigured peer, and this store may have been given a seat meanwhile.
        let is_taken = |seat: &SeatStatus| Some(seat.seat) == self.claim() && seat.is_up();
        let is_taken =
            current_status(self.client.cluster()).is_some_and(|status| status.seats.iter().any(is_taken));
        if is_taken || matches!(error, Error::Removed { .. }) {
            self.discard_store().await?;
        } else {
            self.host.warn(&format!("this instance's store was {error}"));
            self.show(None, Some(reasons::refused(&error.to_string())));
            self.wait(pending::<()>(), REFUSAL_PAUSE).await?;
        }
        Ok(())
    }
}
