//! HTTP requests without a name. They may have no session yet, and leave the renewals to the node while they wait.
//!
//! The node renews only a session that holds nothing: the client may be frozen, and what it holds must then expire.

use std::future::pending;
use std::time::Duration;

use super::{Answer, Otherwise, Renewer, Request, within};
use crate::api::call::Call;
use crate::api::{Attached, Cluster};
use crate::recipes::Holding;
use crate::recipes::holders::is_waiting;
use crate::recipes::intent::is_intent;
use crate::recipes::tenure::Tenure;
use crate::rules::Rules;
use crate::types::{Effect, Error, Lease, SessionId, Value};

/// A request that has used up its TTL divided by this renews its session before it returns. That takes several rounds
/// while the lock is held, so after a short wait it would only lengthen the queue.
const PROMPT_DIVISOR: u32 = 20;

/// The shortest timeout of a renewal.
const RENEWAL_TIMEOUT: Duration = Duration::from_secs(10);

/// Acquires a claim in a session that the node opens for the client.
pub(super) async fn in_new_session(
    request: Request,
    call: &Call,
    ttl: Duration,
    label: Option<Value>,
) -> Result<Answer, Error> {
    let (mut tenure, started) = (Tenure::default(), call.cluster.now());
    (tenure.ttl, tenure.label) = (Some(ttl), label.map(Ok));
    let renewer = request.renewer;
    let Some(holding) = request.take(call, tenure).await? else { return Ok(Answer::Taken) };
    let session = holding.session().id();
    Waiter { cluster: &call.cluster, session, ttl, latch: None, renewer, started }.answer(Some(holding)).await
}

/// Precedes the intent of a request without a name. Returns the session's TTL.
pub(super) async fn renew_first(
    request: &Request,
    call: &Call,
    session: SessionId,
    expected: Option<Duration>,
) -> Result<Duration, Error> {
    // A request that can return before its intent needs the renewal to notice a closed session.
    let announces = |ttl: &Duration| {
        request.otherwise != Otherwise::GiveUp && expected.is_none_or(|expected| expected == *ttl)
    };
    match call.just_renewed(session).filter(announces) {
        Some(ttl) => Ok(ttl),
        None => call.renew_for_requests(session).await.map_err(|error| error.with_effect(Effect::None)),
    }
}

/// The session of a client that waits for its answer.
pub(super) struct Waiter<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) session: SessionId,
    pub(super) ttl: Duration,
    /// The request's latch, or `None` if the session is new, and so holds nothing else.
    pub(super) latch: Option<Lease>,
    pub(super) renewer: Renewer,
    /// When the request began. It counts as a renewal.
    pub(super) started: Duration,
}

impl Waiter<'_> {
    /// Gives a client that does not renew its session a whole TTL to learn of a grant.
    pub(super) async fn answer(&self, holding: Option<Holding>) -> Result<Answer, Error> {
        let is_late = self.cluster.now().saturating_sub(self.started) > self.ttl / PROMPT_DIVISOR;
        if holding.is_none() || self.renewer == Renewer::Client || !is_late {
            return Ok(holding.into());
        }
        self.renew_if_idle().await.map(|()| holding.into()).map_err(|error| match error {
            Error::LeaseEnded => error,
            // The claim was granted, and its release may fail too.
            _ => Error::timeout(Effect::Unknown),
        })
    }

    /// Runs until the session has ended or the node stops.
    pub(super) async fn keep_alive(&self) -> Error {
        if self.renewer == Renewer::Client {
            return pending().await;
        }
        let mut last = self.started;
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
                && !is_waiting(call, &id).await?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
