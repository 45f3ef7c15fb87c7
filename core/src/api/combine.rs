//! Combines a node's concurrent sets and updates of one entry into one swap
//! (`docs/internals/protocol.md#combined-swaps`).
//!
//! A task in the driver does the swaps, so no call depends on another being polled. A call that the task drops has had
//! no effect, and continues alone.
//!
//! * An error with an unknown effect goes to all calls. An update whose function fails, or gives no value within 1 s,
//!   continues alone.
//! * The node starts from the version that it wrote last, for up to a minute. An Update that has certainly lost gets
//!   its seat's learned entry without a read. Both are guesses, so a function that fails on one runs again after a
//!   read. A wrong guess needs alibis, so the node reads first once after each new link
//!   or epoch. The home seat keeps its own alibi by voting for its clients' Updates only after another seat has.
//! * A seat finishes any end that its acceptor flags before it proposes an Update, which then finds the key vacant.
//!
//! JavaScript runs a client's updates of a key one after another instead. In wasm, sets only take turns.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::Poll;
use std::time::Duration;

use futures::StreamExt;
use futures::channel::{mpsc, oneshot};
use futures::future::{Either, pending, select};

use super::call::{Call, swapped};
use super::{Chosen, Found};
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

/// How often a node asks whether swaps may be combined, until they may.
const ASK_INTERVAL: Duration = Duration::from_secs(1);

/// The revision that a call has written, or `None` if it found that the entry has ended.
type Written = Result<Option<Chosen>, Error>;

#[derive(Default)]
pub(super) struct Combiner(Mutex<State>);

#[derive(Default)]
struct State {
    /// One for each entry that has a task.
    queues: Table<Register, Queue>,
    is_enabled: bool,
    next_question: Duration,
}

#[derive(Default)]
struct Queue {
    /// The calls that are in no batch yet, oldest first.
    calls: Vec<Member>,
    /// The number of calls that the task waits for. Dropping the sender wakes it.
    awaited: Option<(usize, oneshot::Sender<()>)>,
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
    /// Replaces `base` or a later revision. Returns `None` if the call has to continue alone.
    #[cfg_attr(target_family = "wasm", allow(dead_code))]
    pub(super) async fn combine_set(&self, id: &KeyId, base: &Found, value: Value) -> Option<Written> {
        self.join(id, base, Source::Set(value)).await
    }

    /// Like [`combine_set`](Self::combine_set). The call also continues alone if `change` returns no value.
    pub(super) async fn combine_update(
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
        let mut lane = cluster.lane(None);
        while self.fill().await {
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
            if let Ok(Outcome::Offer { entry, spare }) = outcome {
                (base, self.offered) = (Found::new(key, entry, base.generation()), spare);
                continue;
            }
            match outcome.and_then(|outcome| swapped(key, outcome)) {
                Ok(Some(chosen)) if chosen.won() => {
                    base = chosen.found().clone();
                    let gathered = self.expect_callers();
                    self.share_win(&base, values);
                    let limit = MAX_GATHERING.min(cluster.now().saturating_sub(sent) / 4);
                    if let Some(gathered) = gathered.filter(|_| !limit.is_zero()) {
                        select(gathered, pin!(cluster.sleep_until(cluster.now().saturating_add(limit))))
                            .await;
                    }
                }
                Ok(Some(lost)) if lost.generation() == base.generation() => base = lost.found().clone(),
                Ok(_) => self.finish(&Ok(None)),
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
        let skipped = u16::try_from(self.members.len() - 1).unwrap_or(u16::MAX);
        if self.members.iter().any(|member| matches!(member.source, Source::Update(_))) {
            return Op::Update { id, expected, value, request, is_retry: false, skipped };
        }
        let is_enabled = self.call.cluster.shared.combiner.state().is_enabled;
        let spare = if is_enabled { offered.min(u16::MAX - skipped) } else { 0 };
        Op::Set { id, expected, value, request, is_retry: false, skipped: skipped + spare, spare }
    }

    /// Signals when as many calls have queued as this batch has. Without that wait, a node's clients can settle into two
    /// alternating batches, and get half the share of another node's.
    fn expect_callers(&self) -> Option<oneshot::Receiver<()>> {
        let state = &mut *self.call.cluster.shared.combiner.state();
        let queue = state.queues.get_mut(&self.register)?;
        let count = queue.calls.len() + self.members.len();
        (state.is_enabled && (2..=MAX_CALLS).contains(&count)).then(|| {
            let (sender, gathered) = oneshot::channel();
            queue.awaited = Some((count, sender));
            gathered
        })
    }

    /// Gives the calls the revisions up to that of `last`.
    fn share_win(&mut self, last: &Found, values: Vec<Value>) {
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
    async fn fill(&mut self) -> bool {
        if self.take_queued() {
            let call = Call { due: self.members[0].due, ..self.call.clone() };
            let outcome = unless_abandoned(&mut self.members, call.run(Op::Combine {})).await;
            let mut state = call.cluster.shared.combiner.state();
            state.is_enabled |= matches!(outcome, Some(Ok(Outcome::Ended {})));
            state.next_question = call.cluster.now().saturating_add(ASK_INTERVAL);
            drop(state);
            self.take_queued();
        }
        self.has_queue
    }

    /// Returns whether to ask a seat to enable combined swaps.
    fn take_queued(&mut self) -> bool {
        let state = &mut *self.call.cluster.shared.combiner.state();
        let limit = if state.is_enabled { MAX_CALLS } else { 1 };
        let Some(Queue { calls: queue, .. }) = state.queues.get_mut(&self.register) else { return false };
        self.members.retain(|member| !member.result.is_canceled());
        self.members.extend(queue.drain(..queue.len().min(limit - self.members.len())));
        let asks = (!queue.is_empty() || self.offered > 0 && !self.members.is_empty())
            && !state.is_enabled
            && self.call.cluster.now() >= state.next_question;
        if self.members.is_empty() {
            self.has_queue = false;
            state.queues.remove(&self.register);
        }
        asks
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
            self.call.cluster.shared.combiner.state().queues.remove(&self.register);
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
