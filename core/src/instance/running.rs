//! The state of an instance's main task, which all its steps share.

use std::future::{Future, pending};
use std::pin::pin;
use std::time::Duration;

use futures::channel::oneshot;
use futures::future::{Either, select};
use futures::{FutureExt, StreamExt};

use super::record::{Id, Lineage, Record};
use super::report::{Details, Report};
use super::requests::Reply;
use super::responder::{Io, Order};
use super::survey::Survey;
use super::timeouts::within;
use super::{Host, MAX_PEERS, Network, Node, Plan, State};
use crate::api::Cluster;
use crate::random::Random;
use crate::timer::Timer;
use crate::types::{Epoch, Error, Seat, Status};

/// How long an instance waits before it logs for what.
const EXPLAIN_AFTER: Duration = Duration::from_secs(2);

/// The time limit of a DNS lookup.
const RESOLVE_TIMEOUT: Duration = Duration::from_secs(10);

/// Why a step of an instance ends.
pub(super) enum Stop {
    /// Its observer has left.
    Leaving,
    /// A recovery needs something of it.
    Ordered(Order, oneshot::Sender<Reply>),
    Failed(Error),
}

impl From<Error> for Stop {
    fn from(error: Error) -> Self {
        Self::Failed(error)
    }
}

/// The recovery that a sealed instance follows.
#[derive(Clone, Copy)]
pub(super) struct Following {
    /// `None` after a restart.
    pub(super) recovery: Option<Id>,
    /// Until when it declines every other.
    pub(super) until: Duration,
}

pub(super) struct Instance<'a, H: Host, N, C> {
    pub(super) host: H,
    pub(super) io: &'a Io<N, C>,
    pub(super) plan: Plan,
    /// The application's observer.
    pub(super) client: H::Node,
    /// The node on the store, while it runs.
    pub(super) node: Option<H::Node>,
    /// `None` while the instance has no address and no directory.
    pub(super) record: Option<Record>,
    /// Its report, except for the details.
    pub(super) report: Report,
    pub(super) details: Details,
    pub(super) following: Option<Following>,
    pub(super) random: Random,
    /// Whether its store held a seat before this start.
    pub(super) was_seated: bool,
    pub(super) has_joined: bool,
    /// Whether another cluster takes precedence over its own.
    pub(super) yields: bool,
    /// The latest epoch, and until when its roster counts as new.
    pub(super) settling: Option<(Epoch, Duration)>,
    /// Why lookups of the peers fail, and since when.
    pub(super) lookup_failure: Option<(String, Duration)>,
    state: State,
    waiting_since: Option<Duration>,
    /// The reason for waiting that was logged last, and the warnings that still apply.
    explained: Option<String>,
    warnings: Vec<String>,
}

impl<'a, H: Host, N: Network, C: Timer> Instance<'a, H, N, C> {
    pub(super) fn new(host: H, client: H::Node, io: &'a Io<N, C>, plan: Plan, mut random: Random) -> Self {
        client.cluster().pair_with(None);
        let cluster = client.cluster().name().to_owned();
        io.responder.change(|shared| shared.survey.name.clone_from(&cluster));
        let report = Report { cluster, size: plan.size.into(), nonce: random.name(), ..Report::default() };
        let mut configured = plan.peers.clone();
        configured.sort();
        let Plan { is_elastic, may_create, .. } = plan;
        let mut instance = Self {
            host,
            io,
            plan,
            client,
            node: None,
            record: None,
            report,
            details: Details { configured, is_elastic, may_create, ..Details::default() },
            following: None,
            random,
            was_seated: false,
            has_joined: false,
            yields: false,
            settling: None,
            lookup_failure: None,
            state: State::default(),
            waiting_since: None,
            explained: None,
            warnings: Vec::new(),
        };
        instance.publish_report();
        instance
    }

    /// Tries to get an address and a directory, if the instance has none.
    pub(super) async fn open(&mut self) -> Result<(), Error> {
        if self.record.is_none() {
            self.record = self.host.open().await?;
            self.report.backup = self.record.as_ref().and_then(|_| self.host.backup());
            self.was_seated = self.record.as_ref().is_some_and(|record| record.is_seated);
            self.resume_recovery().await?;
            let has_cluster = self.report.has_cluster;
            self.update(|record| record.has_cluster |= has_cluster).await?;
        }
        Ok(())
    }

    /// Changes the record, if there is one. Peers see the change only once it is durable.
    pub(super) async fn update(&mut self, change: impl FnOnce(&mut Record)) -> Result<(), Error> {
        if let Some(record) = &mut self.record {
            let before = record.clone();
            change(record);
            if *record != before {
                self.host.save(record).await?;
            }
        }
        self.publish_report();
        Ok(())
    }

    pub(super) fn publish_report(&mut self) {
        if let Some(record) = &self.record {
            self.report.directory = record.directory;
            self.report.has_cluster |= record.has_cluster;
            self.report.has_old_store = record.claim.is_some() && self.node.is_none();
        }
        let (report, has_directory) = (self.whole_report(), self.record.is_some());
        self.io.responder.change(|shared| (shared.report, shared.has_directory) = (report, has_directory));
    }

    pub(super) fn whole_report(&self) -> Report {
        Report { details: self.details.clone(), ..self.report.clone() }
    }

    pub(super) fn lineage(&self) -> Lineage {
        self.record.as_ref().map(|record| record.lineage.clone()).unwrap_or_default()
    }

    pub(super) fn survey(&self) -> Survey {
        self.io.responder.read(|shared| shared.survey.clone())
    }

    pub(super) fn change_survey(&self, change: impl FnOnce(&mut Survey)) {
        self.io.responder.change(|shared| change(&mut shared.survey));
    }

    /// The seat number with which the store is started, if there is one.
    pub(super) fn claim(&self) -> Option<Seat> {
        self.record.as_ref()?.claim
    }

    pub(super) async fn start_node(&mut self, seat: Seat, size: Option<u8>) -> Result<(), Error> {
        debug_assert!(self.node.is_none(), "one node runs on a store");
        debug_assert!(self.lineage().seal.is_none(), "a sealed store never runs again");
        self.update(|record| record.claim = Some(seat)).await?;
        let node = self.host.start(seat, size).await?;
        node.dial(&self.report.peers);
        self.client.cluster().pair_with(Some(node.cluster()));
        self.node = Some(node);
        // If this is the only seat, nobody else can tell the observer that it is back.
        self.client.cluster().redial();
        self.publish_report();
        Ok(())
    }

    /// Returns whether the store belongs to a cluster.
    pub(super) async fn stop_node(&mut self) -> bool {
        let Some(node) = self.node.take() else { return false };
        self.client.cluster().pair_with(None);
        node.stop().await;
        node.cluster().id().is_some()
    }

    pub(super) async fn discard_store(&mut self) -> Result<(), Error> {
        debug_assert!(self.node.is_none(), "a store is closed before it is moved");
        self.host.discard_store().await?;
        self.details.store = None;
        self.io.responder.change(|shared| shared.reserved = None);
        self.update(|record| {
            (record.claim, record.is_seated, record.lineage.sole_seat_of) = (None, false, None);
        })
        .await
    }

    /// Updates the peers' addresses. After a failure, it keeps the earlier ones and returns the reason.
    pub(super) async fn resolve(&mut self, limit: Duration) -> Result<Option<String>, Stop> {
        let found = self.wait(self.io.network.resolve(), limit.min(RESOLVE_TIMEOUT)).await?;
        Ok(self.record_lookup(found))
    }

    /// `found` is `None` if the lookup has timed out.
    pub(super) fn record_lookup(&mut self, found: Option<Result<Vec<String>, String>>) -> Option<String> {
        let why = match found.unwrap_or_else(|| Err("the DNS lookup timed out".into())) {
            Ok(peers) if peers.len() > MAX_PEERS => format!("there are more than {MAX_PEERS}"),
            Ok(peers) if peers.is_empty() => "the name has no addresses".into(),
            Ok(mut peers) => {
                peers.sort();
                peers.dedup();
                self.change_survey(|survey| survey.set_listed(&peers));
                (self.report.peers, self.lookup_failure) = (peers, None);
                self.publish_report();
                return None;
            }
            Err(why) => why,
        };
        let since = self.lookup_failure.take().map_or(self.io.timer.now(), |(_, since)| since);
        self.lookup_failure = Some((why.clone(), since));
        Some(why)
    }

    /// Waits for `work`, but at most for `limit`, and only until the observer has left or an order arrives.
    pub(super) async fn wait<T>(
        &self,
        work: impl Future<Output = T>,
        limit: Duration,
    ) -> Result<Option<T>, Stop> {
        let left = pin!(self.client.cluster().statuses().for_each(|_| async {}));
        let ordered = pin!(self.io.responder.until(|shared| shared.orders.pop_front()));
        match select(select(left, ordered), pin!(within(&self.io.timer, work, limit))).await {
            Either::Left((Either::Left(_), _)) => Err(Stop::Leaving),
            Either::Left((Either::Right(((order, reply), _)), _)) => Err(Stop::Ordered(order, reply)),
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
        let now = self.io.timer.now();
        self.waiting_since = waits_for.as_ref().map(|_| self.waiting_since.unwrap_or(now));
        let is_overdue = self.waiting_since.is_some_and(|since| now >= since + EXPLAIN_AFTER);
        let explained = waits_for.clone().filter(|_| is_overdue);
        if let Some(what) = explained.as_ref().filter(|_| explained != self.explained) {
            self.host.warn(&format!("waiting for {what}"));
        }
        self.explained = explained;
        let is_ready = waits_for.is_none();
        self.has_joined |= is_ready;
        let state = State { seat, is_ready, has_joined: self.has_joined && !self.yields, waits_for };
        if state != self.state {
            self.host.show(&state);
            self.state = state;
        }
    }

    pub(super) fn waits_for(&self, reason: &str) -> bool {
        self.state.waits_for.as_deref() == Some(reason)
    }

    /// Logs those of the warnings that did not apply before.
    pub(super) fn warn_of(&mut self, warnings: Vec<String>) {
        warnings.iter().filter(|text| !self.warnings.contains(text)).for_each(|text| self.host.warn(text));
        self.warnings = warnings;
    }
}

/// A node's own view of the cluster.
pub(super) fn current_status(node: &Cluster) -> Option<Status> {
    node.statuses().next().now_or_never().flatten()
}
