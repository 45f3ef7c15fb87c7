//! Answering an instance's peers, and the state that its tasks share.

use std::collections::{BTreeMap, VecDeque};
use std::convert::Infallible;
use std::fmt;
use std::future::{Future, poll_fn};
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Poll, Waker};
use std::time::Duration;

use futures::channel::oneshot;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};

use super::Network;
use super::record::{Id, Recovered};
use super::report::Report;
use super::requests::{self, RecoveryPlan, Reply, Request};
use super::survey::Survey;
use super::timeouts::within;
use crate::codec::{decode, encode};
use crate::storage;
use crate::timer::Timer;
use crate::transport::{CloseReason, Event, LinkId, Transport};
use crate::types::{ClusterId, Epoch, Error};

/// How long a link stays open for a request.
const REQUEST_WAIT: Duration = Duration::from_secs(15);

/// In bytes.
const PAGE: usize = 512 << 10;

/// A request for the instance's main task.
pub(super) enum Order {
    Seal {
        recovery: Id,
        cluster: Option<ClusterId>,
    },
    /// From its own coordinator: become the only seat of the new cluster.
    Found {
        recovery: Id,
        recovered: Recovered,
        records: Vec<storage::Record>,
    },
    Follow {
        recovery: Id,
        recovered: Recovered,
    },
}

/// A request for its coordinator.
pub(super) enum Call {
    Plan,
    Recover(RecoveryPlan),
}

pub(super) type Queue<T> = VecDeque<(T, oneshot::Sender<Reply>)>;

#[derive(Default)]
pub(super) struct Shared {
    pub(super) report: Report,
    /// An instance without a directory has no listener either, so nobody gets its report.
    pub(super) has_directory: bool,
    /// Whether a peer has said that the cluster exists.
    pub(super) is_invited: bool,
    /// How often its report has been requested.
    pub(super) visits: u64,
    /// Whether the last instance is about to stop.
    pub(super) is_hidden: bool,
    /// The last epoch for whose end the store is reserved.
    pub(super) reserved: Option<Epoch>,
    /// The encoded records of the sealed store.
    pub(super) sealed: Option<Vec<u8>>,
    pub(super) survey: Survey,
    pub(super) orders: Queue<Order>,
    pub(super) calls: Queue<Call>,
    /// Set once the instance takes no more orders or calls.
    is_closed: bool,
    wakers: Vec<Waker>,
}

/// Answers an instance's peers, and its application's calls to recover. Clones share their state.
#[derive(Clone, Default)]
pub struct Responder(Arc<Mutex<Shared>>);

impl fmt::Debug for Responder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Responder").finish_non_exhaustive()
    }
}

impl Responder {
    /// Sends the report on each new link of `transport`, answers one request if one follows, and closes the link.
    pub async fn serve(&self, mut transport: impl Transport, timer: impl Timer) -> Infallible {
        let mut awaited = BTreeMap::<LinkId, Duration>::new();
        let mut answers = FuturesUnordered::new();
        let close = || CloseReason::Faulty("the instance has answered".into());
        loop {
            // Links that arrive later have later deadlines, so a new one needs no new timer.
            let first = awaited.values().min().copied().unwrap_or_else(|| timer.now() + REQUEST_WAIT);
            let mut overdue = pin!(timer.sleep_until(first));
            let event = poll_fn(|cx| {
                while let Poll::Ready(Some((link, reply))) = answers.poll_next_unpin(cx) {
                    transport.send(link, reply);
                    transport.close(link, close());
                }
                if overdue.poll_unpin(cx).is_ready() {
                    Poll::Ready(None)
                } else {
                    transport.poll_event(cx).map(Some)
                }
            });
            match event.await {
                Some(Event::Up { link, .. }) => match self.report() {
                    Some(report) => {
                        transport.send(link, report);
                        awaited.insert(link, timer.now() + REQUEST_WAIT);
                    }
                    None => transport.close(link, CloseReason::Faulty("it is starting or stopping".into())),
                },
                Some(Event::Frame { link, bytes }) if awaited.remove(&link).is_some() => {
                    answers.push(async move { (link, self.answer(&bytes).await) });
                }
                Some(Event::Down { link, .. }) => drop(awaited.remove(&link)),
                Some(_) => {}
                None => {
                    let late = awaited.extract_if(.., |_, until| *until <= first);
                    late.for_each(|(link, _)| transport.close(link, close()));
                }
            }
        }
    }

    /// Returns the first frame for a new connection, or `None` while the instance is starting or stopping.
    pub fn report(&self) -> Option<Vec<u8>> {
        self.change(|shared| {
            shared.visits += 1;
            (shared.has_directory && !shared.is_hidden).then(|| shared.report.encode())
        })
    }

    /// Returns the frame that answers a request.
    pub async fn answer(&self, request: &[u8]) -> Vec<u8> {
        encode(&match decode(request) {
            Ok(request) => self.handle(request).await,
            Err(_) => Reply::Failed { why: "this instance does not know that request: upgrade it".into() },
        })
    }

    /// Finds out what a recovery would start from. This changes nothing.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] if an instance has a quorum, or they cannot recover. [`Error::Closed`] if this one is
    /// leaving.
    pub async fn plan_recovery(&self) -> Result<RecoveryPlan, Error> {
        self.handle(Request::PlanRecovery { name: None }).await.into_plan()
    }

    /// Replaces the cluster by one of the running instances, and waits for its quorum. Dropping this future does not
    /// stop a recovery that has begun.
    ///
    /// # Errors
    /// Like [`plan_recovery`](Self::plan_recovery), also if a store of the plan can no longer be reached.
    pub async fn recover(&self, plan: &RecoveryPlan) -> Result<(), Error> {
        self.handle(Request::Recover { name: None, plan: plan.clone() }).await.into_done()
    }

    pub(super) async fn handle(&self, request: Request) -> Reply {
        let (own_name, own_directory) =
            self.read(|shared| (shared.report.cluster.clone(), shared.report.directory));
        match request {
            Request::Reserve { store, epoch } => self.change(|shared| {
                let is_own = shared.report.store().is_some_and(|own| own.id == store);
                if shared.is_closed || !is_own {
                    return Reply::Declined {};
                }
                shared.reserved = shared.reserved.max(Some(epoch));
                Reply::Done {}
            }),
            Request::Invite {} => {
                self.change(|shared| shared.is_invited = true);
                Reply::Done {}
            }
            Request::PlanRecovery { name: Some(name) } | Request::Recover { name: Some(name), .. }
                if name != own_name =>
            {
                Reply::Declined {}
            }
            Request::Seal { directory, .. } | Request::Page { directory, .. }
                if directory != own_directory =>
            {
                Reply::Declined {}
            }
            Request::PlanRecovery { .. } => self.enqueue(|shared| &mut shared.calls, Call::Plan).await,
            Request::Recover { plan, .. } => {
                self.enqueue(|shared| &mut shared.calls, Call::Recover(plan)).await
            }
            Request::Seal { recovery, cluster, .. } => self.order(Order::Seal { recovery, cluster }).await,
            Request::Follow { recovery, recovered } => {
                self.order(Order::Follow { recovery, recovered }).await
            }
            Request::Page { at, .. } => self.read(|shared| {
                let rest = shared.sealed.as_ref().and_then(|bytes| bytes.get(usize::try_from(at).ok()?..));
                rest.map_or(Reply::Declined {}, |rest| Reply::Page {
                    bytes: rest[..rest.len().min(PAGE)].into(),
                })
            }),
        }
    }

    pub(super) async fn order(&self, order: Order) -> Reply {
        self.enqueue(|shared| &mut shared.orders, order).await
    }

    async fn enqueue<T>(&self, queue: fn(&mut Shared) -> &mut Queue<T>, item: T) -> Reply {
        let (sender, reply) = oneshot::channel();
        self.change(|shared| {
            if !shared.is_closed {
                queue(shared).push_back((item, sender));
            }
        });
        reply.await.unwrap_or(Reply::Declined {})
    }

    /// Declines all further orders, calls and reservations.
    pub(super) fn close(&self) {
        self.change(|shared| {
            (shared.is_closed, shared.orders, shared.calls) = (true, Queue::new(), Queue::new())
        });
    }

    fn lock(&self) -> MutexGuard<'_, Shared> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn read<T>(&self, read: impl FnOnce(&Shared) -> T) -> T {
        read(&self.lock())
    }

    /// Also wakes the tasks that wait in [`until`](Self::until).
    pub(super) fn change<T>(&self, change: impl FnOnce(&mut Shared) -> T) -> T {
        let mut shared = self.lock();
        let (result, wakers) = (change(&mut shared), std::mem::take(&mut shared.wakers));
        drop(shared);
        wakers.into_iter().for_each(Waker::wake);
        result
    }

    /// Waits until `take` returns something.
    pub(super) fn until<T>(&self, mut take: impl FnMut(&mut Shared) -> Option<T>) -> impl Future<Output = T> {
        poll_fn(move |cx| {
            let mut shared = self.lock();
            let taken = take(&mut shared);
            if taken.is_none() && !shared.wakers.iter().any(|waker| waker.will_wake(cx.waker())) {
                shared.wakers.push(cx.waker().clone());
            }
            taken.map_or(Poll::Pending, Poll::Ready)
        })
    }
}

/// What all tasks of an instance use. Dropping it closes the responder.
pub(super) struct Io<N, C> {
    pub(super) network: N,
    pub(super) timer: C,
    pub(super) responder: Responder,
}

impl<N, C> Drop for Io<N, C> {
    fn drop(&mut self) {
        self.responder.close();
    }
}

/// Why a peer has given no answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum NoAnswer {
    /// It may be running behind a partition.
    Silent,
    /// It is running, and may be in a cluster, but its report cannot be decoded.
    Unreadable(String),
    Failed(String),
}

impl fmt::Display for NoAnswer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if let Self::Failed(why) | Self::Unreadable(why) = self { why } else { "no answer" })
    }
}

impl<N: Network, C: Timer> Io<N, C> {
    pub(super) async fn report_of(&self, address: &str, limit: Duration) -> Result<Report, NoAnswer> {
        let answer = within(&self.timer, self.network.ask(address, None), limit).await;
        Report::decode(&answer.ok_or(NoAnswer::Silent)?.map_err(NoAnswer::Failed)?)
            .map_err(NoAnswer::Unreadable)
    }

    pub(super) async fn request(
        &self,
        address: &str,
        request: &Request,
        limit: Duration,
    ) -> Result<Reply, NoAnswer> {
        let reply = within(&self.timer, requests::send(&self.network, address, request), limit).await;
        reply.ok_or(NoAnswer::Silent)?.map_err(NoAnswer::Failed)
    }

    pub(super) async fn sleep(&self, time: Duration) {
        self.timer.sleep_until(self.timer.now().saturating_add(time)).await;
    }
}
