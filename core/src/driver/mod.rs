//! The future that runs a node: it feeds I/O events and commands to the [`Replica`], and executes its outputs.
//!
//! | Module | Contents |
//! |---|---|
//! | `command` | Commands from handles to the driver |
//! | `pending` | Calls awaiting replies, and their deadlines |
//! | `sources` | Fair polling of the event sources |
//! | `running` | Dispatch of inputs and outputs |
//! | `survey` | The check that all addresses lead to one cluster |
//! | `published` | State that handles can read and wait on |
//! | `log_span`, `long_wait` | The node's name in the log, and the warning about waiting calls |
//! | `slow_cycles` | The log of cycles that take long |
//!
//! The driver implements group commit. In each cycle it passes all ready inputs to the replica, and persists the
//! resulting writes as one batch. The replica keeps running while a batch is in flight, and its new writes go into the
//! next batch.

mod command;
mod log_span;
mod long_wait;
mod pending;
mod published;
mod running;
mod slow_cycles;
mod sources;
pub(crate) mod survey;

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::channel::mpsc;
use futures::future::{Fuse, FusedFuture};
use futures::{FutureExt, StreamExt};
use tracing::level_filters::{LevelFilter, STATIC_MAX_LEVEL};
use tracing::{info, warn};

pub(crate) use command::{AfterEpoch, Command, Deadline, Task};
use log_span::LogName;
pub(crate) use published::{Published, Topic, Waiting};
use running::{Ready, Running};
use slow_cycles::SlowCycles;
use sources::{SHARE, Source, Sources};

use crate::replica::{Input, Replica, Setup};
use crate::storage::{Batch, Storage, StorageError};
use crate::timer::Timer;
use crate::transport::Transport;
use crate::types::{Error, Manager};

/// The maximum number of inputs per cycle, so that a flood of requests cannot delay replies.
const CYCLE: usize = 512;

/// False if logs are compiled out, as in the npm package. Code that only serves them is then not linked.
pub(crate) const HAS_LOGS: bool = !matches!(STATIC_MAX_LEVEL, LevelFilter::OFF);

pub(crate) struct Driver<S, T, C> {
    pub(crate) setup: Setup,
    /// Without one, the quota follows the storage's default.
    pub(crate) quota: Option<u64>,
    pub(crate) storage: S,
    pub(crate) transport: T,
    pub(crate) timer: C,
    pub(crate) commands: mpsc::UnboundedReceiver<Command>,
    pub(crate) published: Arc<Published>,
    pub(crate) dial: Vec<String>,
    pub(crate) is_spare: bool,
    pub(crate) keeps_session_times: bool,
    pub(crate) manager: Option<Manager>,
    pub(crate) survey: Option<Box<dyn survey::Gate>>,
    pub(crate) after_epoch: Option<AfterEpoch>,
}

/// Marks the node as closed however the driver ends, including by being dropped.
struct CloseOnDrop(Arc<Published>);

impl Drop for CloseOnDrop {
    fn drop(&mut self) {
        self.0.close();
    }
}

impl<S: Storage, T: Transport, C: Timer> Driver<S, T, C> {
    /// Runs until the node has left, all handles are dropped, or the storage fails.
    pub(crate) fn run(self) -> impl Future<Output = Result<(), Error>> {
        let closes = CloseOnDrop(self.published.clone());
        let name = self.published.log_name.clone();
        log_span::InSpan::new(self.serve(closes), name)
    }

    async fn serve(mut self, _closes: CloseOnDrop) -> Result<(), Error> {
        let only_joins = self.setup.seat.is_some() && self.setup.cluster_size.is_none();
        // Tokio runs a woken driver before the other callers, each of which would then get a frame of its own.
        let gathers_calls = self.setup.seat.is_none();
        let is_weak = self.transport.has_weak_secret();
        let mut replica = load(self.setup, self.manager, is_weak, &mut self.storage).await?;
        if self.keeps_session_times {
            replica.keep_session_times();
        }
        if only_joins {
            log_role(self.is_spare, &replica);
        }
        if let Some(survey) = &mut self.survey {
            survey.begin(self.timer.now(), replica.cluster_id());
        }
        self.transport.dial(&self.dial);
        let mut commands = self.commands.fuse();
        let mut node =
            Running::new(replica, self.transport, &self.timer, self.published, self.survey, self.after_epoch);
        let (mut storage, mut sources) = (Some(self.storage), Sources::default());
        let (mut applying, mut sleeping) = (pin!(Fuse::terminated()), pin!(Fuse::terminated()));
        let (mut sleeping_until, mut slow_cycles) = (Duration::ZERO, SlowCycles::default());
        node.handle(Input::Tick);
        loop {
            node.update_quota(self.quota, storage.as_ref());
            node.review_links();
            let batch = node.end_cycle();
            slow_cycles.end(&self.timer);
            if let Some((batch, storage)) = batch.and_then(|batch| Some((batch, storage.take()?))) {
                applying.set(apply(storage, batch).fuse());
            }
            if node.is_over() {
                return node.finish().await;
            }
            // Most deadlines are cancelled. One needless tick costs less than moving the timer for each of them.
            if let Some(at) = node.wake_at().filter(|at| *at < sleeping_until || sleeping.is_terminated()) {
                sleeping_until = at;
                sleeping.set(self.timer.sleep_until(at).fuse());
            }
            // A cycle ends when nothing more is ready, or after `CYCLE` inputs.
            let (mut taken, mut may_yield) = (0, gathers_calls);
            while taken < CYCLE {
                let ready = poll_fn(|cx| {
                    slow_cycles.start(&self.timer);
                    let next = sources.poll(|source| match source {
                        Source::Storage => applying.as_mut().poll_unless_done(cx).map(|(back, applied)| {
                            storage = Some(back);
                            Ready::Applied(applied)
                        }),
                        Source::Commands => {
                            node.poll_tasks(cx);
                            poll_command(&mut commands, cx)
                        }
                        Source::Transport => node.poll_transport(cx).map(Ready::Event),
                        // Other inputs fire expired timers too, so a short cycle needs no tick.
                        Source::Timer if (1..SHARE).contains(&taken) => Poll::Pending,
                        Source::Timer => sleeping.as_mut().poll_unless_done(cx).map(|()| Ready::Timer),
                    });
                    if next.is_pending() && taken == 0 {
                        slow_cycles.end(&self.timer);
                    }
                    if next.is_pending() && taken > 0 { Poll::Ready(None) } else { next.map(Some) }
                });
                match ready.await.inspect(|_| taken += 1) {
                    Some(ready) => node.take(ready),
                    None if std::mem::take(&mut may_yield) => yield_now().await,
                    None => break,
                }
            }
            if taken == CYCLE {
                yield_now().await;
            }
        }
    }
}

/// Boxes the replica, because the driver's future is copied several times on its way to an executor, whose stack may be
/// small.
async fn load(
    setup: Setup,
    manager: Option<Manager>,
    has_weak_secret: bool,
    storage: &mut impl Storage,
) -> Result<Box<Replica>, Error> {
    let loaded = match setup.seat {
        Some(_) => storage.open().await.map_err(|e| Error::Storage { why: e.to_string() })?,
        None => Default::default(),
    };
    let has_records = !loaded.records.is_empty();
    let mut replica = Box::new(Replica::new(setup, loaded)?);
    if storage.is_exclusive() {
        replica.mark_exclusive();
    }
    if let Some(manager) = manager {
        replica.set_manager(manager);
    }
    if has_weak_secret {
        replica.set_weak_secret()?;
    }
    if has_records {
        // A poll that loads records uses no other port, so a native node can make it on a blocking thread.
        yield_now().await;
    }
    Ok(replica)
}

/// Logs what an operator may not expect of a node that cannot bootstrap.
fn log_role(is_spare: bool, replica: &Replica) {
    match replica.cluster_id() {
        Some(id) if is_spare => warn!(
            "this spare's store already belongs to cluster {id}, and resumes its role there; to join a restored or \
             new cluster, use an empty data directory"
        ),
        Some(_) => {}
        None => info!("this node has no data and may not bootstrap, so it waits for an existing cluster"),
    }
}

type Commands = futures::stream::Fuse<mpsc::UnboundedReceiver<Command>>;

/// Polls for the next command. Reports `NoHandles` only once.
fn poll_command(commands: &mut Commands, cx: &mut Context<'_>) -> Poll<Ready> {
    if commands.is_done() {
        return Poll::Pending;
    }
    commands.poll_next_unpin(cx).map(|command| command.map_or(Ready::NoHandles, Ready::Command))
}

/// Yields to the executor, so that a busy driver does not starve other tasks.
async fn yield_now() {
    let mut yielded = false;
    poll_fn(|cx| {
        if std::mem::replace(&mut yielded, true) {
            return Poll::Ready(());
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

/// Polls a fused future, treating a terminated one as pending.
trait PollUnlessDone: FusedFuture {
    fn poll_unless_done(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        if self.is_terminated() { Poll::Pending } else { self.poll(cx) }
    }
}

impl<F: FusedFuture> PollUnlessDone for F {}

async fn apply<S: Storage>(mut storage: S, batch: Batch) -> (S, Result<(), StorageError>) {
    let result = storage.apply(batch).await;
    (storage, result)
}
