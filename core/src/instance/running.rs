//! The state that all steps of an instance share.

use std::future::{Future, pending};
use std::pin::pin;
use std::time::Duration;

use futures::future::{Either, select};
use futures::{FutureExt, StreamExt};

use super::discovery::Report;
use super::record::Record;
use super::{Host, MAX_PEERS, Node, Plan, State};
use crate::api::Cluster;
use crate::random::Random;
use crate::timer::Timer;
use crate::types::{Error, Seat, Status};

/// How long an instance waits before it says for what.
const EXPLAIN_AFTER: Duration = Duration::from_secs(2);

/// The time limit of a DNS lookup.
const RESOLVE_TIMEOUT: Duration = Duration::from_secs(10);

/// Why an instance stops.
pub(super) enum Stop {
    /// Its observer has left.
    Leaving,
    Failed(Error),
}

impl From<Error> for Stop {
    fn from(error: Error) -> Self {
        Self::Failed(error)
    }
}

pub(super) struct Instance<H: Host, C> {
    pub(super) host: H,
    pub(super) timer: C,
    pub(super) plan: Plan,
    /// The application's observer.
    pub(super) client: H::Node,
    /// The node on the store, while it runs.
    pub(super) node: Option<H::Node>,
    /// `None` while the instance has no address and no directory.
    pub(super) record: Option<Record>,
    pub(super) report: Report,
    pub(super) random: Random,
    /// Whether its store held a seat before this start.
    pub(super) was_seated: bool,
    pub(super) has_joined: bool,
    state: State,
    waiting_since: Option<Duration>,
}

impl<H: Host, C: Timer> Instance<H, C> {
    pub(super) fn new(host: H, client: H::Node, timer: C, plan: Plan, entropy: [u8; 32]) -> Self {
        let mut random = Random::new(entropy, 0);
        let cluster = client.cluster().name().to_owned();
        let report = Report { cluster, size: plan.size.into(), nonce: random.name(), ..Report::default() };
        Self {
            host,
            timer,
            plan,
            client,
            node: None,
            record: None,
            report,
            random,
            was_seated: false,
            has_joined: false,
            state: State::default(),
            waiting_since: None,
        }
    }

    /// Tries to get an address and a directory, if the instance has none.
    pub(super) async fn open(&mut self) -> Result<(), Error> {
        if self.record.is_none() {
            self.record = self.host.open().await?;
            self.was_seated = self.record.as_ref().is_some_and(|record| record.is_seated);
            let has_cluster = self.report.has_cluster;
            self.update(|record| record.has_cluster |= has_cluster).await?;
        }
        Ok(())
    }

    /// Changes the record, if there is one. Peers see the change only once it is durable.
    pub(super) async fn update(&mut self, change: impl FnOnce(&mut Record)) -> Result<(), Error> {
        let Some(record) = &mut self.record else { return Ok(()) };
        let before = record.clone();
        change(record);
        if *record != before {
            self.host.save(record).await?;
        }
        self.publish_report();
        Ok(())
    }

    pub(super) fn publish_report(&mut self) {
        let Some(record) = &self.record else { return };
        self.report.directory = record.directory;
        self.report.has_cluster |= record.has_cluster;
        self.report.has_old_store = record.claim.is_some() && self.node.is_none();
        self.host.answer_with(self.report.encode());
    }

    /// The seat number with which the store is started, if there is one.
    pub(super) fn claim(&self) -> Option<Seat> {
        self.record.as_ref()?.claim
    }

    pub(super) async fn start_node(&mut self, seat: Seat, size: Option<u8>) -> Result<(), Error> {
        debug_assert!(self.node.is_none(), "one node runs on a store");
        self.update(|record| record.claim = Some(seat)).await?;
        let node = self.host.start(seat, size).await?;
        node.dial(&self.report.peers);
        self.node = Some(node);
        self.publish_report();
        Ok(())
    }

    /// Returns whether the store belongs to a cluster.
    pub(super) async fn stop_node(&mut self) -> bool {
        let Some(node) = self.node.take() else { return false };
        node.stop().await;
        node.cluster().id().is_some()
    }

    pub(super) async fn discard_store(&mut self) -> Result<(), Error> {
        debug_assert!(self.node.is_none(), "a store is closed before it is moved");
        self.host.discard_store().await?;
        self.update(|record| (record.claim, record.is_seated) = (None, false)).await
    }

    /// Updates the peers' addresses. After a failure, it keeps the earlier ones and returns the reason.
    pub(super) async fn resolve(&mut self, limit: Duration) -> Result<Option<String>, Stop> {
        let found = self.wait(self.host.resolve(), limit.min(RESOLVE_TIMEOUT)).await?;
        Ok(match found.unwrap_or_else(|| Err("the DNS lookup timed out".into())) {
            Ok(peers) if peers.len() > MAX_PEERS => Some(format!("there are more than {MAX_PEERS}")),
            Ok(mut peers) => {
                peers.sort();
                peers.dedup();
                self.report.peers = peers;
                self.publish_report();
                None
            }
            Err(why) => Some(why),
        })
    }

    /// Waits for `work`, but at most for `limit`, and only until the observer has left.
    pub(super) async fn wait<T>(
        &self,
        work: impl Future<Output = T>,
        limit: Duration,
    ) -> Result<Option<T>, Stop> {
        let left = self.client.cluster().statuses().for_each(|_| async {});
        match select(pin!(left), pin!(within(&self.timer, work, limit))).await {
            Either::Left(_) => Err(Stop::Leaving),
            Either::Right((result, _)) => Ok(result),
        }
    }

    /// Resolves once the node on the store has ended.
    pub(super) async fn node_ended(&self) -> Error {
        match &self.node {
            Some(node) => node.ended().await,
            None => pending().await,
        }
    }

    /// Publishes the state. The instance is ready if it waits for nothing.
    pub(super) fn show(&mut self, seat: Option<Seat>, waits_for: Option<String>) {
        let now = self.timer.now();
        self.waiting_since = waits_for.as_ref().map(|_| self.waiting_since.unwrap_or(now));
        let is_overdue = self.waiting_since.is_some_and(|since| now >= since + EXPLAIN_AFTER);
        let is_ready = waits_for.is_none();
        self.has_joined |= is_ready;
        let state = State {
            seat,
            is_ready,
            has_joined: self.has_joined,
            waits_for: waits_for.filter(|_| is_overdue),
        };
        if let Some(what) = state.waits_for.as_ref().filter(|_| state.waits_for != self.state.waits_for) {
            self.host.warn(&format!("waiting for {what}"));
        }
        if state != self.state {
            self.host.show(&state);
            self.state = state;
        }
    }
}

/// Returns `None` if `work` takes longer than `limit`.
pub(super) async fn within<T>(
    timer: &impl Timer,
    work: impl Future<Output = T>,
    limit: Duration,
) -> Option<T> {
    match select(pin!(work), pin!(timer.sleep_until(timer.now().saturating_add(limit)))).await {
        Either::Left((result, _)) => Some(result),
        Either::Right(_) => None,
    }
}

/// A node's own view of the cluster.
pub(super) fn current_status(node: &Cluster) -> Option<Status> {
    node.statuses().next().now_or_never().flatten()
}
