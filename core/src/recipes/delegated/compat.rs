//! The node's renewals for a client that waits, and does not renew its session itself.
//!
//! The node renews only a session that holds nothing: the client may be frozen, and what it holds must then expire.

use std::time::Duration;

use super::within;
use crate::api::call::Call;
use crate::api::{Attached, Cluster};
use crate::recipes::holders::is_waiting_at_gate;
use crate::recipes::intent::is_intent;
use crate::rules::Rules;
use crate::types::{Effect, Error, Lease, SessionId};

/// A request that has used up its TTL divided by this renews its session before it returns. That takes several rounds
/// while the lock is held, so after a short wait it would only lengthen the queue.
const PROMPT_DIVISOR: u32 = 20;

/// The shortest timeout of a renewal.
const RENEWAL_TIMEOUT: Duration = Duration::from_secs(10);

/// The session of a client that waits for its answer.
pub(super) struct Waiter<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) session: SessionId,
    pub(super) ttl: Duration,
    /// The request's latch, or `None` if the session is new, and so holds nothing else.
    pub(super) latch: Option<Lease>,
}

impl Waiter<'_> {
    /// Gives a client whose request began at `started` a whole TTL to learn of its grant.
    pub(super) async fn renew_at_grant(&self, started: Duration) -> Result<(), Error> {
        if self.cluster.now().saturating_sub(started) <= self.ttl / PROMPT_DIVISOR {
            return Ok(());
        }
        self.renew_if_idle().await.map_err(|error| match error {
            Error::LeaseEnded => error,
            // The claim was granted, and its release may fail too.
            _ => Error::Timeout { effect: Effect::Unknown },
        })
    }

    /// Runs until the session has ended or the node stops. `last` is when the latest renewal was sent.
    pub(super) async fn keep_alive(&self, mut last: Duration) -> Error {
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
