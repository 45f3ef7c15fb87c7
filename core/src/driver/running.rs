//! Dispatches events to the replica, and its outputs to the transport, storage and handles.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::StreamExt;
use futures::channel::oneshot;
use futures::stream::FuturesUnordered;
use tracing::{debug, error, info};

use super::command::{AfterEpoch, Command, Task};
use super::pending::{Awaits, Pending, Reply};
use super::published::Published;
use super::survey::Gate;
use crate::replica::{Adopted, Input, Liveness, Output, Replica};
use crate::storage::{Batch, Storage, StorageError};
use crate::timer::{Moment, Timer, earlier};
use crate::transport::{Event, Transport};
use crate::types::{Counters, Epoch, Error, Status};

/// How often the storage is asked for its default quota.
const QUOTA_INTERVAL: Duration = Duration::from_secs(1);

/// How often the transport is asked for its addresses, and for the paths of its links.
const LINKS_INTERVAL: Duration = Duration::from_secs(1);

/// An event from one of the driver's sources.
pub(super) enum Ready {
    Event(Event),
    Command(Command),
    /// All handles were dropped.
    NoHandles,
    Applied(Result<(), StorageError>),
    Timer,
}

/// The state of a running node.
pub(super) struct Running<'a, T, C> {
    replica: Box<Replica>,
    transport: T,
    timer: &'a C,
    published: Arc<Published>,
    pending: Pending,
    /// `None` once the survey is over.
    survey: Option<Box<dyn Gate>>,
    finished_survey: Option<Box<dyn Gate>>,
    tasks: FuturesUnordered<Task>,
    after_epoch: Option<AfterEpoch>,
    /// The latest epoch in which this node has seen a quorum.
    epoch: Epoch,
    /// Dropped sessions, to be unpublished at the end of this cycle.
    unused: Vec<u64>,
    /// Callers waiting for `leave` to complete.
    leaving: Vec<oneshot::Sender<()>>,
    is_leaving: bool,
    failed: Option<Error>,
    /// The last published values.
    liveness: Liveness,
    adopted: Option<Adopted>,
    /// When the batch in flight was started.
    persisting_since: Duration,
    /// The number of persisted batches, and their total duration.
    persisted: (u64, Duration),
    quota_due: Duration,
    links_due: Duration,
    /// The last status line that was logged.
    logged: String,
    long_wait: super::long_wait::LongWait,
}

impl<'a, T: Transport, C: Timer> Running<'a, T, C> {
    pub(super) fn new(
        replica: Box<Replica>,
        transport: T,
        timer: &'a C,
        published: Arc<Published>,
        survey: Option<Box<dyn Gate>>,
        after_epoch: Option<AfterEpoch>,
    ) -> Self {
        published.set_store(replica.store_id());
        Self {
            replica,
            transport,
            timer,
            published,
            pending: Pending::default(),
            survey,
            finished_survey: None,
            tasks: FuturesUnordered::new(),
            after_epoch,
            epoch: Epoch(0),
            unused: Vec::new(),
            leaving: Vec::new(),
            is_leaving: false,
            failed: None,
            liveness: Liveness::default(),
            adopted: None,
            persisting_since: Duration::ZERO,
            persisted: (0, Duration::ZERO),
            quota_due: Duration::ZERO,
            links_due: Duration::ZERO,
            logged: String::new(),
            long_wait: Default::default(),
        }
    }

    fn moment(&self) -> Moment {
        let moment = Moment { steady: self.timer.now(), unix: self.timer.unix() };
        self.published.set_clocks(moment);
        moment
    }

    pub(super) fn handle(&mut self, input: Input) {
        self.replica.handle(self.moment(), input);
    }

    pub(super) fn poll_transport(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        self.transport.poll_event(cx)
    }

    pub(super) fn poll_tasks(&mut self, cx: &mut Context<'_>) {
        while !self.tasks.is_empty() && self.tasks.poll_next_unpin(cx).is_ready() {}
    }

    pub(super) fn wake_at(&self) -> Option<Duration> {
        let replica = if self.is_leaving { self.replica.stalls_at() } else { self.replica.wake_at() };
        earlier(replica, earlier(self.pending.next_due(), self.survey_ends_at()))
    }

    /// `storage` is `None` during a batch.
    pub(super) fn update_quota(&mut self, fixed: Option<u64>, storage: Option<&impl Storage>) {
        if let Some(storage) = storage.filter(|_| self.timer.now() >= self.quota_due) {
            self.quota_due = self.timer.now().saturating_add(QUOTA_INTERVAL);
            self.replica.set_limits(
                fixed,
                storage.default_quota(),
                storage.max_quota(),
                storage.highest_quota(fixed),
            );
        }
    }

    pub(super) fn review_links(&mut self) {
        if self.timer.now() >= self.links_due {
            self.links_due = self.timer.now().saturating_add(LINKS_INTERVAL);
            self.replica.review_links(&mut self.transport);
            if super::HAS_LOGS && tracing::level_filters::LevelFilter::current() >= tracing::Level::WARN {
                self.long_wait.review(
                    self.pending.oldest_awaiting_quorum(),
                    self.timer.now(),
                    &self.published,
                );
            }
        }
    }

    fn survey_ends_at(&self) -> Option<Duration> {
        self.survey.as_ref()?.ends_at(self.pending.next_due())
    }

    fn finish_survey(&mut self) {
        if let Some(mut survey) = self.survey.take() {
            self.replica.defer_calls(true);
            survey.finish(&mut self.replica).into_iter().for_each(|event| self.take_event(event));
            self.replica.defer_calls(false);
            self.finished_survey = Some(survey);
        }
    }

    pub(super) fn is_over(&self) -> bool {
        self.failed.is_some() || self.is_leaving && self.replica.has_left()
    }

    /// Flushes the transport and returns the driver's result.
    pub(super) async fn finish(mut self) -> Result<(), Error> {
        poll_fn(|cx| self.transport.poll_flush(cx)).await;
        // Publish the closed state before `leave` returns to its callers.
        self.published.close();
        drop(self.leaving);
        self.failed.map_or(Ok(()), Err)
    }

    pub(super) fn take(&mut self, ready: Ready) {
        match ready {
            Ready::Timer => self.handle(Input::Tick),
            Ready::Applied(Ok(())) => {
                let (batches, time) = self.persisted;
                let moment = self.moment();
                let took = moment.steady.saturating_sub(self.persisting_since);
                self.persisted = (batches + 1, time.saturating_add(took));
                self.replica.handle(moment, Input::Persisted);
            }
            Ready::Applied(Err(why)) => {
                let why = why.to_string();
                error!(why, "storage failed: this seat has stopped voting");
                self.failed = Some(Error::Storage { why: why.clone() });
                self.handle(Input::PersistFailed { why });
            }
            Ready::Event(event) => self.take_event(event),
            Ready::Command(command) => self.take_command(command),
            // No further calls are possible, so leave the cluster.
            Ready::NoHandles => {
                self.is_leaving = true;
                self.handle(Input::Leave);
            }
        }
    }

    fn take_event(&mut self, event: Event) {
        if let Some(survey) = &mut self.finished_survey {
            survey.check_late(&event);
        }
        let admitted = match &mut self.survey {
            Some(survey) => survey.admit(self.timer.now(), event),
            None => Some(event),
        };
        let Some(event) = admitted else { return };
        match event {
            Event::Up { link, dialed, attested } => {
                let addresses = self.transport.addresses();
                self.handle(Input::LinkUp { link, dialed, attested, addresses });
                if self.transport.is_relayed(link) {
                    self.replica.mark_relayed(link);
                }
            }
            Event::Down { link, reason, gone } => {
                debug!(link = link.0, reason, gone, "link down");
                self.handle(Input::LinkDown { link, gone });
            }
            Event::Left { incarnation } => self.handle(Input::Left { incarnation }),
            Event::Frame { link, bytes } => self.handle(Input::Frame { link, bytes }),
            // An empty address means that this node refused an incoming connection, not that it was refused.
            Event::Unreachable { address, reason, refused: true } if !address.is_empty() => {
                self.handle(Input::Refused { reason });
            }
            Event::Unreachable { address, reason, .. } => debug!(address, reason, "unreachable"),
        }
    }

    fn take_command(&mut self, command: Command) {
        match command {
            Command::Call { call, op, due, reply } => {
                let moment = self.moment();
                let timeout = due.left(moment.steady);
                self.pending.insert(call, due, Reply::Outcome(reply), Awaits::of(&op));
                self.replica.handle(moment, Input::Call { call, op, timeout });
            }
            Command::Cancel { call } => {
                self.pending.remove(call);
                self.handle(Input::Cancel { call });
            }
            Command::OpenSession { call, due, reply } => {
                let moment = self.moment();
                let timeout = due.left(moment.steady);
                self.pending.insert(call, due, Reply::Session(reply), Awaits::QUORUM);
                self.replica.handle(moment, Input::OpenSession { call, timeout });
            }
            Command::CloseSession { n } => {
                self.unused.push(n);
                self.handle(Input::CloseSession { n });
            }
            Command::End(lease) => {
                self.replica.end_in_background(lease);
                self.handle(Input::Tick);
            }
            Command::Wait { call, due, reply } => {
                self.pending.insert(call, due, Reply::Outcome(reply), Awaits::EVENT)
            }
            Command::Problems(problems) => self.replica.set_problems(problems),
            Command::Spawn(task) => self.tasks.push(task),
            Command::Addresses { store, reply } => drop(reply.send(self.replica.addresses(store))),
            Command::View { reply } => drop(reply.send(self.replica.view(&self.transport))),
            Command::Redial => self.transport.redial(),
            Command::MoveTo { cluster, done } => {
                self.handle(Input::Tick);
                self.replica.move_to(cluster);
                self.handle(Input::Tick);
                done.send(()).ok();
            }
            Command::Leave { done } => {
                self.leaving.push(done);
                self.is_leaving = true;
                self.handle(Input::Leave);
            }
        }
    }

    /// Ends a cycle, executes its outputs and fails overdue calls. Returns the batch to persist, if any.
    pub(super) fn end_cycle(&mut self) -> Option<Batch> {
        if self.survey_ends_at().is_some_and(|at| at <= self.timer.now()) {
            self.finish_survey();
        }
        // This is as safe as a crash: no reply that depends on the batch has been sent.
        if self.is_leaving && self.replica.stalls_at().is_some_and(|at| at <= self.timer.now()) {
            self.take(Ready::Applied(Err(StorageError::Failed("the disk is stalled".into()))));
        }
        let batch = self.carry_out_all();
        let mut timed_out = false;
        while let Some((call, reply)) = self.pending.take_overdue(|| self.timer.now()) {
            timed_out = true;
            reply.fail(self.published.timed_out());
            self.handle(Input::Cancel { call });
        }
        // At most one batch is in flight, so the second pass cannot produce another.
        if timed_out { batch.or(self.carry_out_all()) } else { batch }
    }

    fn carry_out_all(&mut self) -> Option<Batch> {
        self.replica.end_turn();
        if self.liveness != self.replica.liveness() {
            self.liveness = self.replica.liveness();
            self.published.set_liveness(self.liveness);
        }
        if self.adopted != self.replica.adopted() {
            self.adopted = self.replica.adopted();
            self.published.set_adopted(self.adopted);
        }
        let (batches, batch_time) = self.persisted;
        let counters = Counters { batches, batch_time, ..self.replica.counters() };
        self.published.end_cycle(counters, self.replica.cluster_id());
        let mut batch = None;
        while let Some(output) = self.replica.next_output() {
            match output {
                Output::Persist(wanted) => {
                    self.persisting_since = self.timer.now();
                    batch = Some(wanted);
                }
                other => self.carry_out(other),
            }
        }
        // No handle reads these sessions any more, and the replica no longer reports them.
        self.unused.drain(..).for_each(|n| self.published.forget_session(n));
        batch
    }

    fn carry_out(&mut self, output: Output) {
        match output {
            Output::Persist(_) => {}
            Output::Send { link, frame } => self.transport.send(link, frame),
            Output::Close { link, reason } => self.transport.close(link, reason),
            Output::Dial(addresses) if addresses.is_empty() => self.transport.redial(),
            Output::Dial(addresses) => self.transport.dial(&addresses),
            Output::Reply { call, outcome } => {
                if let Some(Reply::Outcome(reply)) = self.pending.remove(call) {
                    // The caller may have stopped waiting.
                    reply.send(outcome).ok();
                }
            }
            Output::Status(status) => self.publish_status(status),
            Output::Opened { call, result } => {
                let result = match self.pending.remove(call) {
                    Some(Reply::Session(reply)) => reply.send(result),
                    _ => Err(result),
                };
                if let Err(Ok(session)) = result {
                    // The caller that opened it has stopped waiting.
                    self.take_command(Command::CloseSession { n: session.n });
                }
            }
            Output::Session { n, state } => self.published.set_session(n, state),
            Output::Lost { session } => info!("[session:lost] {session}"),
            Output::Refused(error) => self.published.set_refused(error),
        }
    }

    fn publish_status(&mut self, status: Status) {
        // The line omits observers, so their arrivals and departures are published but not logged.
        let line = status.to_string();
        if line != self.logged {
            info!("{line}");
            self.logged = line;
        }
        if status.quorum && status.epoch > self.epoch {
            self.epoch = status.epoch;
            self.after_epoch.iter().for_each(|start| self.tasks.push(start(status.epoch)));
        }
        self.published.set_status(status);
    }
}
