//! Combines a node's concurrent sets and updates of one entry into one swap.
//!
//! A task in the driver does the swaps, so no call depends on another being polled. A call that the task drops has had
//! no effect, and continues alone.
//!
//! * An error with an unknown effect goes to all calls. An update whose function fails, or gives no value within 1 s,
//!   continues alone.
//! * While the task runs, new calls join it without reading the key, and it waits a moment for them after each win. An
//!   Update that has certainly lost gets its seat's learned entry without a read too. Both can be outdated, so a function
//!   that fails on one runs again after a read.
//!
//! JavaScript runs a client's updates of a key one after another instead.
// See `docs/internals/protocol.md#combined-swaps`.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::Poll;
use std::time::Duration;

use futures::StreamExt;
use futures::channel::{mpsc, oneshot};
use futures::future::{Either, pending, select};

use super::replace::{is_loss, swapped};
use crate::api::call::Call;
use crate::api::{Chosen, Found};
use crate::driver::{Command, Deadline};
use crate::sorted::Table;
use crate::types::{Effect, Error, KeyId, Register, RequestId, Stamp, Value};
use crate::wire::{Op, Outcome};

/// The most calls in one swap.
const MAX_CALLS: usize = 1_024;

/// How long the other calls wait for an update to compute its value.
const OFFER_TIMEOUT: Duration = Duration::from_secs(1);

/// The longest wait for the callers of one batch to join the next.
const MAX_GATHERING: Duration = Duration::from_millis(5);

/// The revision that a call has written, or `None` if it found that the entry has ended.
type Written = Result<Option<Chosen>, Error>;

#[derive(Default)]
pub(in crate::api) struct Combiner(Mutex<State>);

#[derive(Default)]
struct State {
    /// One for each entry that has a task.
    queues: Table<Register, Queue>,
    /// The revision that each of those tasks has written last.
    written: Table<KeyId, Found>,
}

#[derive(Default)]
struct Queue {
    /// The calls that are in no batch yet, oldest first.
    calls: Vec<Member>,
    /// The number of calls that the task waits for. Dropping the sender wakes it.
    awaited: Option<(usize, oneshot::Sender<()>)>,
}

impl State {
    fn remove(&mut self, register: &Register) {
        self.queues.remove(register);
        self.written.remove(&register.id);
    }
}

impl Combiner {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

struct Member {
    source: Source,
    due: Deadline,
    result: oneshot::Sender<Written>,
}

enum Source {
    Set(Value),
    /// An update's function can borrow from its caller, so it runs there.
    Update(mpsc::UnboundedSender<(Found, oneshot::Sender<Value>)>),
}

impl Call {
    /// The entry that this node is busy writing, if any. It may have changed or ended since.
    pub(in crate::api) fn busy_entry(&self, id: &KeyId) -> Option<Found> {
        self.cluster.shared.combiner.state().written.get(id).cloned()
    }

    /// Replaces `base` or a later revision. Returns `None` if the call has to continue alone.
    pub(in crate::api) async fn combine_set(
        &self,
        id: &KeyId,
        base: &Found,
        value: Value,
    ) -> Option<Written> {
        self.join(id, base, Source::Set(value)).await
    }

    /// Like [`combine_set`](Self::combine_set). The call also continues alone if `change` returns no value.
    pub(in crate::api) async fn combine_update(
        &self,
        id: &KeyId,
        base: &Found,
        mut change: impl FnMut(&Found) -> Option<Value>,
    ) -> Option<Written> {
        let (sender, mut offers) = mpsc::unbounded();
        let mut result = pin!(self.join(id, base, Source::Update(sender)));
        loop {
            match select(result.as_mut(), offers.next()).await {
                Either::Left((result, _)) => return result,
                Either::Right((Some((old, reply)), _)) => drop(reply.send(change(&old)?)),
                Either::Right((None, result)) => return result.await,
            }
        }
    }

    async fn join(&self, id: &KeyId, base: &Found, source: Source) -> Option<Written> {
        let (shared, (result, received)) = (&self.cluster.shared, oneshot::channel());
        let register = Register { id: id.clone(), generation: base.generation() };
        let is_first = {
            let queues = &mut shared.combiner.state().queues;
            let is_first = !queues.contains_key(&register);
            let Queue { calls, awaited } = queues.entry(register.clone()).or_insert_with(Queue::default);
            if calls.len() == calls.capacity() {
                calls.retain(|member| !member.result.is_canceled());
            }
            calls.push(Member { source, due: self.due, result });
            awaited.take_if(|(count, _)| calls.len() >= *count);
            is_first
        };
        if is_first {
            let task =
                Task { call: self.clone(), register, members: Vec::new(), has_queue: true, offered: 0 };
            shared.send(Command::Spawn(Box::pin(task.run(base.clone())))).ok();
        }
        let timeout = async {
            if self.due == Deadline::NEVER { pending().await } else { shared.time_out(self.due).await }
        };
        match select(received, pin!(timeout)).await {
            Either::Left((result, _)) => result.ok(),
            Either::Right((error, _)) => Some(Err(error.with_effect(Effect::Unknown))),
        }
    }
}

/// Serves the queue of one entry until it is empty.
struct Task {
    call: Call,
    register: Register,
    /// The current batch.
    members: Vec<Member>,
    has_queue: bool,
    /// The revisions that the last try was asked to skip for other nodes' sets.
    offered: u16,
}

impl Task {
    async fn run(mut self, mut base: Found) {
        let cluster = self.call.cluster.clone();
        let mut lane = cluster.lane_for_call(&self.register.id);
        while self.fill() {
            let values = self.compute(&base).await;
            let Some(last) = values.last() else { continue };
            self.call.due =
                self.members.iter().map(|member| member.due).reduce(Deadline::later).unwrap_or(self.call.due);
            let op = self.next_try(&base, last.clone(), lane.next_request());
            let sent = cluster.now();
            let Some(outcome) = unless_abandoned(&mut self.members, self.call.run(op)).await else {
                continue;
            };
            let key = self.register.id.to_key();
            lane.lost_on = is_loss(&outcome).then(|| self.register.id.fnv());
            if let Ok(Outcome::Offer { entry, spare }) = outcome {
                (base, self.offered) = (Found::new(key, entry, base.generation()), spare);
                continue;
            }
            match outcome.and_then(|outcome| swapped(key, outcome)) {
                Ok(Some(chosen)) if chosen.won() => {
                    base = chosen.found().clone();
                    let gathered = self.expect_callers(&base);
                    self.share_win(&base, values);
                    let limit = MAX_GATHERING.min(cluster.now().saturating_sub(sent) / 4);
                    if let Some(gathered) = gathered.filter(|_| !limit.is_zero()) {
                        select(gathered, pin!(cluster.sleep_until(cluster.now().saturating_add(limit))))
                            .await;
                    }
                }
                Ok(Some(lost)) if lost.generation() == base.generation() => base = lost.found().clone(),
                Ok(_) => {
                    cluster.shared.combiner.state().written.remove(&self.register.id);
                    self.finish(&Ok(None));
                }
                // The refusal may not apply to every value.
                Err(Error::StoreFull { .. } | Error::TooLarge { .. }) if values.len() > 1 => {
                    self.members.clear()
                }
                Err(error) => self.finish(&Err(error)),
            }
        }
    }

    fn next_try(&mut self, base: &Found, value: Value, request: RequestId) -> Op {
        let (id, expected, offered) =
            (self.register.id.clone(), base.version(), std::mem::take(&mut self.offered));
        debug_assert!((1..=MAX_CALLS).contains(&self.members.len()), "each call needs a revision");
        let skipped = u16::try_from(self.members.len() - 1).unwrap_or(u16::MAX);
        if self.members.iter().any(|member| matches!(member.source, Source::Update(_))) {
            return Op::Update { id, expected, value, request, is_retry: false, skipped };
        }
        let spare = offered.min(u16::MAX - skipped);
        Op::Set { id, expected, value, request, is_retry: false, skipped: skipped + spare, spare }
    }

    /// Signals when as many calls have queued as this batch has. Without that wait, a node's clients can settle into two
    /// alternating batches, and get half the share of another node's.
    fn expect_callers(&self, written: &Found) -> Option<oneshot::Receiver<()>> {
        let state = &mut *self.call.cluster.shared.combiner.state();
        state.written.insert(self.register.id.clone(), written.clone());
        let queue = state.queues.get_mut(&self.register)?;
        let count = queue.calls.len() + self.members.len();
        (count <= MAX_CALLS).then(|| {
            let (sender, gathered) = oneshot::channel();
            queue.awaited = Some((count, sender));
            gathered
        })
    }

    /// Gives the calls the revisions up to that of `last`.
    fn share_win(&mut self, last: &Found, values: Vec<Value>) {
        debug_assert_eq!(self.members.len(), values.len(), "calls regroup only after a loss");
        let (entry, later_calls) = (last.entry(), (0..values.len() as u64).rev());
        for ((member, value), later) in self.members.drain(..).zip(values).zip(later_calls) {
            let stamp =
                entry.stamp().map(|stamp| Stamp { revision: stamp.revision.saturating_sub(later), ..stamp });
            let own = entry.successor(entry.writer(), Some(value)).with_stamp(stamp);
            member
                .result
                .send(Ok(Some(Chosen::new(self.register.id.to_key(), own, last.generation(), true))))
                .ok();
        }
    }

    fn finish(&mut self, result: &Written) {
        self.members.drain(..).for_each(|member| drop(member.result.send(result.clone())));
    }

    /// Adds queued calls to the batch. Returns false, having removed the queue, if no call is left.
    fn fill(&mut self) -> bool {
        let state = &mut *self.call.cluster.shared.combiner.state();
        let Some(Queue { calls: queue, .. }) = state.queues.get_mut(&self.register) else { return false };
        self.members.retain(|member| !member.result.is_canceled());
        self.members.extend(queue.drain(..queue.len().min(MAX_CALLS - self.members.len())));
        if self.members.is_empty() {
            self.has_queue = false;
            state.remove(&self.register);
        }
        self.has_queue
    }

    /// The value of each call, computed from that of the call before. Drops the calls that give none.
    async fn compute(&mut self, base: &Found) -> Vec<Value> {
        let (cluster, mut values) = (&self.call.cluster, Vec::<Value>::new());
        // Parked calls must not add up their timeouts.
        let mut is_late = false;
        for member in std::mem::take(&mut self.members) {
            let value = match &member.source {
                _ if member.result.is_canceled() => continue,
                Source::Set(value) => value.clone(),
                Source::Update(_) if is_late => continue,
                Source::Update(offers) => {
                    let old =
                        values.last().map_or_else(|| base.clone(), |last| base.with_answer(last.clone()));
                    let (reply, value) = oneshot::channel();
                    offers.unbounded_send((old, reply)).ok();
                    let late = pin!(cluster.sleep_until(cluster.now().saturating_add(OFFER_TIMEOUT)));
                    let answer = select(value, late).await;
                    is_late = matches!(answer, Either::Right(_));
                    let Either::Left((Ok(value), _)) = answer else { continue };
                    value
                }
            };
            values.push(value);
            self.members.push(member);
        }
        values
    }
}

impl Drop for Task {
    /// The node has stopped, unless the queue is gone.
    fn drop(&mut self) {
        self.finish(&Err(Error::Closed));
        if self.has_queue {
            self.call.cluster.shared.combiner.state().remove(&self.register);
        }
    }
}

/// Cancels `work` once every member's call has been dropped.
async fn unless_abandoned<T>(members: &mut [Member], work: impl Future<Output = T>) -> Option<T> {
    let mut work = pin!(work);
    poll_fn(|cx| match members.iter_mut().all(|member| member.result.poll_canceled(cx).is_ready()) {
        true => Poll::Ready(None),
        false => work.as_mut().poll(cx).map(Some),
    })
    .await
}
