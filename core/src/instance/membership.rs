//! Running the node with the store in an existing cluster, and handing its seat over.

use std::convert::Infallible;
use std::future::pending;
use std::pin::pin;
use std::time::Duration;

use futures::StreamExt;
use futures::future::{Either, select};
use tracing::info;

use super::running::{Instance, Stop, current_status, within};
use super::seating::{MIN_SIZE_TO_REPLACE, Role, Seating, Step, has_caught_up, missing_seats};
use super::timeouts::Timeouts;
use super::{Host, Node};
use crate::api::Cluster;
use crate::timer::Timer;
use crate::types::{Error, NextRoster, Seat, SeatState, SeatStatus, Status};

/// How long a leaving instance tries to hand its seat over. A request in flight is awaited beyond that.
pub const HANDOVER_TIMEOUT: Duration = Duration::from_secs(20);

/// How long it first waits, so that spares that were stopped at the same moment are gone.
const HANDOVER_DELAY: Duration = Duration::from_millis(250);

/// How often the timers are checked if the status does not change.
const TICK: Duration = Duration::from_millis(250);

/// The same for an instance that is ready, in a cluster whose seats are all up.
const IDLE_TICK: Duration = Duration::from_secs(5);

/// The least time between two lookups of the peers.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(2);

/// The same for an instance without an address. It may be the successor of a process that has just freed one.
const BIND_INTERVAL: Duration = Duration::from_millis(500);

/// The time limit of a request to the seats. It is repeated, and a change that was accepted is finished anyway.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// The pause before a refused spare starts again.
const REFUSAL_PAUSE: Duration = Duration::from_secs(5);

/// The state of one run of the node with the store.
struct Run {
    seating: Seating,
    /// Whether a seat has confirmed that this spare has caught up.
    has_caught_up: bool,
}

impl<H: Host, C: Timer> Instance<H, C> {
    /// Runs as a seat, a spare or only an observer, until the instance stops.
    pub(super) async fn take_part(&mut self) -> Stop {
        let Err(stop) = self.keep_running().await;
        stop
    }

    async fn keep_running(&mut self) -> Result<Infallible, Stop> {
        let (mut run, mut lookup_due, mut has_warned) = (None, Duration::ZERO, false);
        let mut timeouts = Timeouts::default();
        loop {
            if self.timer.now() >= lookup_due {
                self.look_around(&mut timeouts).await?;
                lookup_due =
                    self.timer.now() + if self.record.is_some() { LOOKUP_INTERVAL } else { BIND_INTERVAL };
            }
            if self.node.is_none() {
                run = None;
                self.start_store().await?;
            }
            let informed = self.node.as_ref().unwrap_or(&self.client).cluster().clone();
            let (published, status) = (current_status(&informed), self.status().await);
            let store = self.node.as_ref().and_then(|node| node.cluster().store());
            let mut is_settled = false;
            if let Some(status) = status.as_ref().filter(|_| informed.id().is_some()) {
                let run = store.map(|store| {
                    run.get_or_insert_with(|| Run { seating: Seating::new(store), has_caught_up: false })
                });
                is_settled = self.review(run, status).await? && status.up() == status.cluster_size as usize;
                has_warned = has_warned || self.warn_if_small(status);
            } else {
                self.show(None, Some(format!("a link to a seat, by way of {}", self.report.peers.join(","))));
            }
            if store.is_some() && self.node.is_none() {
                continue;
            }
            let limit = if is_settled { IDLE_TICK } else { TICK };
            if let Some(Some(error)) =
                self.wait(self.next_event(&informed, published.as_ref()), limit).await?
            {
                self.recover(error).await?;
            }
        }
    }

    /// Looks for an address of its own, and for peers that may have new ones.
    async fn look_around(&mut self, timeouts: &mut Timeouts) -> Result<(), Stop> {
        self.open().await?;
        let limit = if self.report.peers.is_empty() { Duration::MAX } else { timeouts.next() };
        let started = self.timer.now();
        if self.resolve(limit).await?.is_none() {
            timeouts.answered_after(self.timer.now().saturating_sub(started));
        }
        self.node.iter().chain([&self.client]).for_each(|node| node.dial(&self.report.peers));
        Ok(())
    }

    /// Starts the node, if the instance has a directory. A new store waits for the first seat beyond the cluster's.
    async fn start_store(&mut self) -> Result<(), Error> {
        let client = self.client.cluster();
        let size = client.id().and_then(|_| current_status(client)).map(|status| status.cluster_size);
        let spare = size.and_then(|size| Seat::new(size.min(u32::from(Seat::MAX) - 1) as u8 + 1));
        match self.claim().or(spare).filter(|_| self.record.is_some()) {
            Some(seat) => self.start_node(seat, None).await,
            None => Ok(()),
        }
    }

    /// The node's own view, or else the observer's. A node does not publish how far others have caught up.
    async fn status(&self) -> Option<Status> {
        match &self.node {
            Some(node) => node.cluster().status().timeout(REQUEST_TIMEOUT).await.ok(),
            None => current_status(self.client.cluster()),
        }
    }

    /// Resolves when the published status differs from `known`, or to the reason why the node has ended.
    async fn next_event(&self, informed: &Cluster, known: Option<&Status>) -> Option<Error> {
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

    /// Publishes the state, and takes the next step. Returns whether the instance is ready.
    async fn review(&mut self, run: Option<&mut Run>, status: &Status) -> Result<bool, Stop> {
        let Some(run) = run else {
            let waits_for =
                missing_seats(status).or_else(|| self.record.as_ref().map(|_| "its store".into()));
            let is_ready = waits_for.is_none();
            self.show(None, waits_for);
            return Ok(is_ready);
        };
        let role = Role::of(run.seating.store, status);
        let mut step = run.seating.next(self.timer.now(), status, self.plan.replace_after);
        if role == Role::Spare && (!run.has_caught_up || step != Step::Wait) {
            // A new spare passes through old rosters, and only a seat knows how far it has caught up.
            let asking = self.client.cluster().status().timeout(REQUEST_TIMEOUT).into_future();
            let at_seat = self.wait(asking, Duration::MAX).await?.and_then(Result::ok);
            let at_seat = at_seat.filter(|at_seat| at_seat.epoch == status.epoch);
            run.has_caught_up |=
                at_seat.as_ref().is_some_and(|at_seat| has_caught_up(run.seating.store, at_seat));
            let is_empty = |at_seat: Status| at_seat.seats.iter().any(|seat| seat.store.is_none());
            step = if at_seat.is_some_and(is_empty) { step } else { Step::Wait };
        }
        let (seat, has_caught_up) = match role {
            Role::Holder(seat) => (Some(seat), status.seats.iter().any(|seat| seat.state == SeatState::Own)),
            role => (None, role == Role::Spare && run.has_caught_up),
        };
        let waits_for = missing_seats(status).or_else(|| match role {
            Role::Holder(_) if has_caught_up && !status.quorum => Some("a quorum that can vote".into()),
            _ => (!has_caught_up).then(|| "its store to catch up".into()),
        });
        let is_ready = waits_for.is_none();
        self.update(|record| record.is_seated = matches!(role, Role::Holder(_) | Role::Moved)).await?;
        // Without a quorum, the roster may be one from before this store was replaced.
        self.has_joined |= self.was_seated && seat.is_some() && status.quorum;
        self.show(seat, waits_for);
        self.take_step(step, status).await?;
        Ok(is_ready)
    }

    async fn take_step(&mut self, step: Step, status: &Status) -> Result<(), Error> {
        match (step, &self.node) {
            (Step::Wait, _) | (_, None) => {}
            (Step::Restart, _) => {
                info!("this instance was given a seat");
                self.stop_node().await;
            }
            (Step::Claim(seat), _) => {
                info!("this instance claims {seat}, which is empty");
                self.stop_node().await;
                self.update(|record| record.claim = Some(seat)).await?;
            }
            (Step::Replace { removed, heir }, Some(node)) => {
                info!("replacing store {removed} with the spare {heir}");
                let next = NextRoster::exchanged(status, removed, heir);
                node.cluster().propose_roster(status.epoch, &next, REQUEST_TIMEOUT).await.ok();
            }
        }
        Ok(())
    }

    /// Prepares a restart after a refusal, with a new store if the cluster has no use for this one.
    async fn recover(&mut self, error: Error) -> Result<(), Stop> {
        let is_copied = self.node.as_ref().is_some_and(|node| node.cluster().counters().is_copied);
        if is_copied || !matches!(error, Error::Removed { .. } | Error::Refused { .. }) {
            return Err(error.into());
        }
        self.show(None, Some("its store to catch up".into()));
        self.stop_node().await;
        // A refusal may also come from a misconfigured peer, and this store may have been given a seat meanwhile.
        let is_taken = |seat: &SeatStatus| Some(seat.seat) == self.claim() && seat.is_up();
        let is_taken =
            current_status(self.client.cluster()).is_some_and(|status| status.seats.iter().any(is_taken));
        if is_taken || matches!(error, Error::Removed { .. }) {
            self.discard_store().await?;
        } else {
            self.host.warn(&format!("this instance's store was {error}"));
            self.wait(pending::<()>(), REFUSAL_PAUSE).await?;
        }
        Ok(())
    }

    /// Returns whether it has warned that spares cannot replace a seat.
    fn warn_if_small(&self, status: &Status) -> bool {
        let has_spare = status.seats.iter().any(|seat| seat.state == SeatState::Waiting);
        let is_small = status.cluster_size < MIN_SIZE_TO_REPLACE && (status.cluster_size > 1 || has_spare);
        if is_small {
            self.host.warn(&format!(
                "a cluster of {} cannot lose or replace a seat: start three instances, and run `paxoskv resize 3`",
                status.cluster_size
            ));
        }
        is_small
    }

    /// Gives this instance's seat to a spare, if one has caught up. Otherwise the store keeps the seat.
    pub(super) async fn hand_over(&mut self) -> Result<(), Error> {
        let Some(store) = self.node.as_ref().and_then(|node| node.cluster().store()) else { return Ok(()) };
        let (mut seating, started) = (Seating::new(store), self.timer.now());
        let mut has_replaced = false;
        while let Some(node) = self.node.as_ref().map(|node| node.cluster().clone()) {
            let published = current_status(&node);
            let (now, Some(status)) = (self.timer.now(), self.status().await) else { break };
            let Some(step) = seating.next_to_leave(now, &status, has_replaced) else { break };
            if now >= started + HANDOVER_TIMEOUT {
                self.host.warn("timed out handing this instance's seat over: keep its data directory");
                break;
            }
            if now >= started + HANDOVER_DELAY || step == Step::Restart {
                has_replaced |= matches!(step, Step::Replace { .. });
                self.take_step(step, &status).await?;
            }
            if self.node.is_none() {
                self.start_store().await?;
                // The node needs its links before it can see a spare.
                within(&self.timer, pending::<()>(), LOOKUP_INTERVAL).await;
            } else if let Some(Some(error)) =
                within(&self.timer, self.next_event(&node, published.as_ref()), TICK).await
            {
                self.stop_node().await;
                return match error {
                    Error::Removed { .. } => self.discard_store().await,
                    _ => Ok(()),
                };
            }
        }
        Ok(())
    }
}
