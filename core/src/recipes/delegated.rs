//! Claims that a node acquires for a remote client, which then renews and releases them at any node.
//!
//! These are the rules of the HTTP API. The module is not a stable interface.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::OnceLock;
use std::task::Poll;
use std::time::Duration;

use futures::future::{Either, select};

use super::holders::is_waiting_at_gate;
use super::holding::Holding;
use super::intent::is_intent;
pub use super::taking::Otherwise;
use super::tenure::Tenure;
use crate::api::call::{Call, Caller, Limit};
use crate::api::{Attached, Cluster, Session};
use crate::rules::Rules;
use crate::types::{Effect, Error, Lease, SessionId, Value};

/// A request that has used up its TTL divided by this renews its session before it returns. That takes several rounds
/// while the lock is held, so after a short wait it would only lengthen the queue.
const PROMPT_DIVISOR: u32 = 20;

/// The shortest timeout of a renewal.
const RENEWAL_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a request runs before it watches for its withdrawal and its session's end. Those only cut a wait short: a
/// put whose lease has ended cannot win.
const UNWATCHED: Duration = Duration::from_millis(100);

/// What a client requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// An exclusive lock.
    Lock,
    /// A lock in shared mode.
    SharedLock,
    /// The leadership of an election.
    Leadership,
}

/// The session through which a claim is held.
#[derive(Clone, Debug)]
pub enum Through {
    /// A new TTL session, which ends with the claim unless it has further claims then.
    New {
        /// The session's TTL.
        ttl: Duration,
        /// The session's label.
        label: Option<Value>,
    },
    /// The client's TTL session, which outlasts the claim.
    Given {
        /// The session.
        session: SessionId,
        /// The TTL that the client expects it to have.
        ttl: Option<Duration>,
    },
    /// A new session that is tied to this node.
    Node,
}

/// A client's request.
#[derive(Clone, Debug)]
pub struct Request {
    /// The kind of claim.
    pub kind: Kind,
    /// The name of the lock or election.
    pub name: String,
    /// The holder's description, or the leader's value.
    pub value: Value,
    /// The session.
    pub through: Through,
    /// What to do if the claim is held.
    pub otherwise: Otherwise,
    /// The time until the claim must be granted.
    pub timeout: Duration,
}

/// The result of a [`Request`].
#[derive(Debug)]
pub enum Answer {
    /// The claim, to [`detach`](Holding::detach) when the client is notified. The client relies on it for a TTL from
    /// when it sent the request, or its latest successful renewal.
    Granted(Holding),
    /// Someone else still holds the claim.
    Taken,
    /// The given session has this TTL, and not the expected one.
    OtherTtl(Duration),
}

impl Request {
    /// Acquires the claim. Dropping the future releases it, so a repeated request never adopts an earlier one's claim.
    ///
    /// The request counts as a renewal. While it waits, the node renews the session only if that holds nothing: the
    /// client may be frozen, and what it holds must then expire.
    ///
    /// # Errors
    /// [`Error::LeaseEnded`] if the session has ended, or a release or a thief has ended the request. After an error
    /// with an unknown [effect](Effect), the session may hold the claim.
    pub async fn acquire(self, cluster: &Cluster) -> Result<Answer, Error> {
        let (call, started, mut tenure) = (within(cluster, self.timeout), cluster.now(), Tenure::default());
        let (holding, waiter) = match self.through.clone() {
            Through::Node => (self.take(&call, tenure).await?, None),
            Through::New { ttl, label } => {
                (tenure.ttl, tenure.label) = (Some(ttl), label.map(Ok));
                let holding = self.take(&call, tenure).await?;
                let session = holding.as_ref().map(|holding| holding.session().id());
                (holding, session.map(|session| Waiter { cluster, session, ttl, latch: None }))
            }
            Through::Given { session, ttl: expected } => {
                // A request that can return before its intent needs the renewal to notice a closed session.
                let announces = |ttl: &Duration| {
                    self.otherwise != Otherwise::GiveUp && expected.is_none_or(|expected| expected == *ttl)
                };
                let ttl = match call.just_renewed(session).filter(announces) {
                    Some(ttl) => ttl,
                    None => call
                        .renew_for_requests(session)
                        .await
                        .map_err(|error| error.with_effect(Effect::None))?,
                };
                if expected.is_some_and(|expected| expected != ttl) {
                    return Ok(Answer::OtherTtl(ttl));
                }
                let given = Session::renewed_elsewhere(cluster, session, ttl);
                (tenure.within, tenure.latch) = (Some(given.view()), Some(call.new_latch(None).await?));
                let waiter = Waiter { cluster, session, ttl, latch: tenure.latch.clone() };
                let scope = tenure.announced.clone();
                let holding = match select(
                    pin!(self.take(&call, tenure)),
                    pin!(waiter.attend(started, &scope)),
                )
                .await
                {
                    Either::Left((holding, _)) => holding?,
                    Either::Right((error, _)) => return Err(error),
                };
                (holding, Some(waiter))
            }
        };
        let Some(holding) = holding else { return Ok(Answer::Taken) };
        if let Some(waiter) =
            waiter.filter(|waiter| cluster.now().saturating_sub(started) > waiter.ttl / PROMPT_DIVISOR)
        {
            waiter.renew_if_idle().await.map_err(|error| match error {
                Error::LeaseEnded => error,
                // The claim was granted, and its release may fail too.
                _ => Error::Timeout { effect: Effect::Unknown },
            })?;
        }
        Ok(Answer::Granted(holding))
    }

    async fn take(self, call: &Call, mut tenure: Tenure) -> Result<Option<Holding>, Error> {
        tenure.is_delegated = true;
        let Self { kind, name, value, otherwise, .. } = self;
        let taken = if kind == Kind::Leadership {
            let mut campaign = call.cluster.election(name).campaign(value).due(call.due);
            campaign.tenure = tenure;
            campaign.run(otherwise).await
        } else {
            let mut lock = call.cluster.lock(name).held_by(value).due(call.due);
            lock.tenure = tenure;
            if kind == Kind::SharedLock { lock.shared() } else { lock }.run(otherwise).await
        };
        match taken {
            Err(Error::Timeout { effect: Effect::None }) if otherwise == Otherwise::Wait => Ok(None),
            taken => taken,
        }
    }
}

/// The session of a client that waits for its answer.
struct Waiter<'a> {
    cluster: &'a Cluster,
    session: SessionId,
    ttl: Duration,
    /// The request's latch, or `None` if the session is new, and so holds nothing else.
    latch: Option<Lease>,
}

impl Waiter<'_> {
    /// Watches and renews for a request that lasts. It is polled after the request, so `scope` needs no waker.
    async fn attend(&self, started: Duration, scope: &OnceLock<Session>) -> Error {
        if let Err(closed) = self.cluster.sleep_until(started.saturating_add(UNWATCHED)).await {
            return closed;
        }
        let announced = poll_fn(|_| scope.get().map_or(Poll::Pending, Poll::Ready));
        match select(announced, pin!(self.keep_alive(started))).await {
            Either::Left((scope, renewing)) => {
                scope.view().watch_ends();
                renewing.await
            }
            Either::Right((error, _)) => error,
        }
    }

    /// Runs until the session has ended or the node stops. `last` is when the latest renewal was sent.
    async fn keep_alive(&self, mut last: Duration) -> Error {
        loop {
            if let Err(closed) = self.cluster.sleep_until(last.saturating_add(self.ttl / 4)).await {
                return closed;
            }
            last = self.cluster.now();
            if self.renew_if_idle().await == Err(Error::LeaseEnded) {
                return Error::LeaseEnded;
            }
        }
    }

    async fn renew_if_idle(&self) -> Result<(), Error> {
        let call = within(self.cluster, self.ttl.max(RENEWAL_TIMEOUT));
        if Rules::of_thread().holders_renew_themselves() && self.holds_anything(&call).await? {
            return Ok(());
        }
        self.cluster.renew_session(self.session).due(call.due).await.map(drop)
    }

    /// Whether the session has a key or a claim, other than this request's.
    async fn holds_anything(&self, call: &Call) -> Result<bool, Error> {
        let Some(latch) = &self.latch else { return Ok(false) };
        let mut attached = Attached::new(call, self.session);
        while let Some(id) = attached.next_key(&|_| true).await? {
            if id != self.session.state_key()
                && !is_intent(&id)
                && attached.read(id.clone()).await?.is_some_and(|found| !found.leases().contains(latch))
                && !is_waiting_at_gate(call, &id).await?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Closes a client's TTL session. Returns `false` if there is none.
///
/// # Errors
/// The errors of [`Cluster::session_info`] and [`Cluster::end_session`], or a timeout.
pub async fn close_session(cluster: &Cluster, session: SessionId, timeout: Duration) -> Result<bool, Error> {
    let call = within(cluster, timeout);
    // Ending an ID that was never issued would store an end for it.
    if cluster.session_info(session).due(call.due).await?.is_none() {
        return Ok(false);
    }
    call.end(session.lease()).await.map(|()| true)
}

fn within(cluster: &Cluster, timeout: Duration) -> Call {
    Caller { cluster: cluster.clone(), limit: Limit::Within(timeout) }.begin()
}
