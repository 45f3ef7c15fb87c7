//! The session through which a lock, a leadership or a name is held.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use crate::api::call::{Call, Caller, Limit};
use crate::api::{Found, Session};
use crate::types::{Effect, Error, Generation, Lease, SessionId, Value};

/// How long a failed request waits to be sure that it holds nothing.
const WITHDRAWAL: Duration = Duration::from_secs(1);

/// A request's choice of session. By default it opens one that is tied to the node's connection.
#[derive(Default)]
pub(super) struct Tenure {
    pub(super) ttl: Option<Duration>,
    pub(super) label: Option<Result<Value, Error>>,
    pub(super) within: Option<Session>,
    /// The latest attempt's latch, if it is within a TTL session.
    latch: Mutex<Option<Lease>>,
}

impl Tenure {
    /// Sets the effect of a request that has failed.
    ///
    /// Its put may have won. The node withdraws that in the background, but a TTL session can outlive the node, and would
    /// then keep the claim. So there the effect is unknown until the withdrawal is chosen.
    pub(super) async fn failed(&self, call: &Call, error: Error) -> Error {
        let latch = self.latch.lock().unwrap_or_else(PoisonError::into_inner).take();
        if let Some(latch) = latch {
            let call = Caller { cluster: call.cluster.clone(), limit: Limit::Within(WITHDRAWAL) }.begin();
            if call.end(latch).await.is_err() {
                return error.with_effect(Effect::Unknown);
            }
        }
        error.with_effect(Effect::None)
    }

    /// Opens the session of one attempt. Ending it gives up exactly what that attempt has acquired.
    pub(super) async fn open(&self, call: &Call) -> Result<Session, Error> {
        let mut open = call.cluster.open_session().due(call.due);
        if let Some(label) = self.label.clone() {
            open = open.label(label?);
        }
        match (self.ttl, &self.within) {
            (None, None) => open.await,
            (Some(ttl), None) => open.ttl(ttl).await,
            (None, Some(session)) if self.label.is_none() => {
                let part = session.open_part(call).await?;
                *self.latch.lock().unwrap_or_else(PoisonError::into_inner) =
                    part.ttl().map(|_| part.own_lease());
                Ok(part)
            }
            (_, Some(_)) => Err(Error::invalid(
                "give either a TTL or a session, not both: a session keeps its TTL and label",
            )),
        }
    }
}

/// Defines a builder's `ttl`, `label` and `bound_to` methods.
macro_rules! tenure_methods {
    () => {
        /// Holds the claim through a new [TTL session](crate::OpenSession::ttl), which ends on release.
        ///
        /// The claim then survives a disconnection or a pause, but passes on only after the TTL if this node fails.
        pub fn ttl(mut self, ttl: std::time::Duration) -> Self {
            self.tenure.ttl = Some(ttl);
            self
        }

        /// Sets the [label](crate::OpenSession::label) of the session that [`ttl`](Self::ttl) opens.
        pub fn label(mut self, label: impl $crate::api::IntoValue) -> Self {
            self.tenure.label = Some(label.into_value());
            self
        }

        /// Holds the claim through an existing session, which can hold any number of claims and keys.
        ///
        /// Releasing the claim keeps the session, but [stealing](crate::recipes::Lock::steal) it ends the session. The
        /// request fails with [`Error::LeaseEnded`](crate::Error::LeaseEnded) if the session ends first.
        ///
        /// Within a TTL session, a request that times out takes up to a second more to withdraw. If its
        /// [effect](crate::Effect) is still unknown, the session may hold the claim: release it or close the session.
        pub fn bound_to(mut self, session: &$crate::api::Session) -> Self {
            self.tenure.within = Some(session.view());
            self
        }
    };
}

pub(super) use tenure_methods;

/// Ends the claim `held` if it belongs to `session` and has `token`. Returns whether it does.
pub(super) async fn release(
    call: &Call,
    held: Option<Found>,
    session: SessionId,
    token: Option<Generation>,
) -> Result<bool, Error> {
    let is_meant =
        |held: &Found| held.owner() == Some(session) && token.is_none_or(|token| token == held.generation());
    let Some(held) = held.filter(is_meant) else { return Ok(false) };
    // A claim within another claim has both latches. Its own was named later.
    let latch = held.leases().iter().filter(|lease| matches!(lease, Lease::Latch { .. })).max();
    call.end(latch.cloned().unwrap_or(session.lease())).await.map(|()| true)
}
