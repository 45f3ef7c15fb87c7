//! Handing an instance's seat over when it leaves.

use std::time::Duration;

use super::departure::Departure;
use super::running::{Instance, current_status};
use super::seating::{Role, Scene, Step, spares};
use super::timeouts::within;
use super::{Host, Network, Node, reasons};
use crate::timer::Timer;
use crate::types::{Error, NodeView};

/// How long a leaving instance tries to hand its seat over. A request in flight is awaited beyond that.
pub const HANDOVER_TIMEOUT: Duration = Duration::from_secs(20);

/// How long it first waits, so that spares that were stopped at the same moment are gone.
const HANDOVER_DELAY: Duration = Duration::from_millis(250);

/// How often it decides again, and an elastic one asks its peers.
const TICK: Duration = Duration::from_millis(250);

/// The time between two lookups of an elastic instance's peers, and the limit of each.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(1);

/// How long an elastic instance reports that it leaves without having created a cluster.
const WITHDRAWAL_TIME: Duration = Duration::from_secs(2);

/// How long a node that has restarted needs for its links.
const LINK_TIME: Duration = Duration::from_secs(2);

/// How long the only seat waits for its peers' reports, before it can start its store.
const RETURN_TIME: Duration = Duration::from_secs(8);

const TIMED_OUT: &str = "timed out handing this instance's seat over: keep its data directory";

impl<H: Host, N: Network, C: Timer> Instance<'_, H, N, C> {
    /// Gives this instance's seat to a spare, if one has caught up. Otherwise an elastic cluster shrinks, and in any
    /// other the store keeps the seat.
    pub(super) async fn hand_over(&mut self) -> Result<(), Error> {
        self.io.responder.close();
        self.details.is_leaving = true;
        self.report.has_cluster |= self.node.as_ref().is_some_and(|node| node.cluster().id().is_some());
        self.publish_report();
        if self.plan.is_elastic && !self.report.has_cluster && self.record.is_some() && self.plan.size > 1 {
            // The others would otherwise have to assume that it has founded the cluster.
            self.io.sleep(WITHDRAWAL_TIME).await;
        }
        let may_be_needed = self.record.as_ref().is_some_and(|record| record.is_seated) || self.is_reserved();
        if self.node.is_none() && may_be_needed && (self.may_start_store() || self.may_return().await?) {
            self.restart().await?;
        }
        let Some(store) = self.node.as_ref().and_then(|node| node.cluster().store()) else { return Ok(()) };
        let (mut departure, mut lookup_due) = (Departure::new(store, self.io.timer.now()), Duration::ZERO);
        while let Some(node) = self.node.as_ref().map(|node| node.cluster().clone()) {
            if self.plan.is_elastic && self.io.timer.now() >= lookup_due {
                self.look_for_successors().await;
                lookup_due = self.io.timer.now() + LOOKUP_INTERVAL;
            }
            let published = current_status(&node);
            let Some(view) = node.view().await else { break };
            if !self.step_to_leave(&mut departure, &view).await? {
                break;
            }
            if self.node.is_none() {
                self.restart().await?;
            } else if let Some(Some(error)) =
                within(&self.io.timer, self.next_event(&node, published.as_ref()), TICK).await
            {
                self.stop_node().await;
                match error {
                    Error::Removed { .. } => return self.discard_store().await,
                    Error::Refused { .. } if self.plan.is_elastic && !node.counters().is_copied => {
                        self.restart().await?;
                    }
                    _ => {}
                }
            }
        }
        Ok(())
    }

    /// Returns whether the instance has to stay.
    async fn step_to_leave(&mut self, departure: &mut Departure, view: &NodeView) -> Result<bool, Error> {
        self.record_view(view).await?;
        let (now, survey) = (self.io.timer.now(), self.survey());
        let scene = Scene { now, view, survey: &survey, configured: &self.details.configured };
        let role = Role::of(departure.seating.store, &view.status);
        let shrinks = self.plan.is_elastic && Departure::has_only_elastic_seats(scene);
        let step = match self.details.cluster.filter(|_| shrinks) {
            Some(cluster) => {
                departure.next_elastic(scene, cluster, self.io.responder.read(|shared| shared.reserved))
            }
            None => departure.next(scene),
        };
        self.io.responder.change(|shared| shared.is_hidden = departure.alone_since.is_some());
        let Some(step) = step else {
            if !shrinks && matches!(role, Role::Holder(_)) && is_needed(view) {
                self.host.warn(&reasons::needed_store());
            }
            return Ok(false);
        };
        if now >= departure.started + HANDOVER_TIMEOUT {
            if shrinks && role != Role::Spare {
                return Err(timed_out());
            }
            self.host.warn(TIMED_OUT);
            return Ok(false);
        }
        if now >= departure.started + HANDOVER_DELAY || step == Step::Restart {
            departure.has_proposed |= matches!(step, Step::Propose(_));
            self.take_step(step, &view.status, &mut departure.seating).await?;
        }
        Ok(true)
    }

    /// Lets the only seat of an elastic cluster ask its peers, if it leaves before its store has started.
    async fn may_return(&mut self) -> Result<bool, Error> {
        let until = self.io.timer.now() + RETURN_TIME;
        while self.plan.is_elastic && self.following.is_none() && self.is_returning() {
            self.look_for_successors().await;
            if self.check_peers(&self.survey()).await?.is_none() {
                return Ok(self.is_returning());
            }
            if self.io.timer.now() >= until {
                return Err(timed_out());
            }
            self.io.sleep(TICK).await;
        }
        Ok(false)
    }

    fn is_reserved(&self) -> bool {
        self.io.responder.read(|shared| shared.reserved.is_some())
    }

    async fn restart(&mut self) -> Result<(), Error> {
        let Some(seat) = self.claim() else { return Ok(()) };
        self.start_node(seat, None).await?;
        self.dial_all();
        if !self.plan.is_elastic {
            // Without its links, the node would see no spare.
            self.io.sleep(LINK_TIME).await;
        }
        Ok(())
    }

    async fn look_for_successors(&mut self) {
        let found = within(&self.io.timer, self.io.network.resolve(), LOOKUP_INTERVAL).await;
        self.record_lookup(found);
        self.change_survey(|survey| survey.set_interval(TICK));
        self.node.iter().for_each(|node| node.dial(&self.report.peers));
    }
}

fn timed_out() -> Error {
    Error::Storage {
        why: format!("{TIMED_OUT}, or run `paxoskv recover` if the others have no quorum without it"),
    }
}

/// Whether other instances lose their quorum with this seat.
fn is_needed(NodeView { status, disputed, .. }: &NodeView) -> bool {
    let others = status.up().saturating_sub(1) + disputed.len();
    others < status.needed() && (others > 0 || spares(status).next().is_some())
}
