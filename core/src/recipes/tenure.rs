//! The session through which a lock, a leadership or a name is held.

use std::time::Duration;

use crate::api::call::Call;
use crate::api::{Found, Session};
use crate::types::{Error, Generation, Lease, SessionId, Value};

/// A request's choice of session. By default it opens one that is tied to the node's connection.
#[derive(Default)]
pub(super) struct Tenure {
    pub(super) ttl: Option<Duration>,
    pub(super) label: Option<Result<Value, Error>>,
    pub(super) within: Option<Session>,
}

impl Tenure {
    /// Opens the session of one attempt. Ending it gives up exactly what that attempt has acquired.
    pub(super) async fn open(&self, call: &Call) -> Result<Session, Error> {
        let mut open = call.cluster.open_session().due(call.due);
        if let Some(label) = self.label.clone() {
            open = open.label(label?);
        }
        match (self.ttl, &self.within) {
            (None, None) => open.await,
            (Some(ttl), None) => open.ttl(ttl).await,
            (None, Some(session)) if self.label.is_none() => session.open_part(call).await,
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
