//! The session through which a lock, a leadership or a name is held.

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use super::intent::announce;
use crate::api::call::{Call, Caller, Limit};
use crate::api::{Position, Queue, Session};
use crate::types::{Effect, Error, Grant, KeyId, Lease, RequestId, Value};

/// How long a failed request waits to be sure that it holds nothing, in addition to the measured time of a few writes.
const WITHDRAWAL: Duration = Duration::from_secs(1);

/// A write that took longer than this has waited for a quorum, which says nothing about the next one.
const MAX_WRITE_TIME: Duration = Duration::from_secs(20);

/// The latch that ends a request, and how other nodes find it.
#[derive(Clone, Default)]
pub(super) enum Latch {
    /// A new one, if the request is within a session. In a TTL session, an intent names it.
    #[default]
    Any,
    /// This one, which an intent names.
    Announced(Lease),
    /// This one, which any node can derive from what the client tells it.
    Derived(Lease),
    /// A new one, although the request opens its session. That is left to end with the node, which leaves no record.
    InsteadOfSession,
}

impl Latch {
    pub(super) fn given(&self) -> Option<Lease> {
        match self {
            Self::Announced(latch) | Self::Derived(latch) => Some(latch.clone()),
            Self::Any | Self::InsteadOfSession => None,
        }
    }
}

/// A request's choice of session. By default it opens one that is tied to the node's connection.
#[derive(Default)]
pub(super) struct Tenure {
    pub(super) ttl: Option<Duration>,
    pub(super) label: Option<Result<Value, Error>>,
    pub(super) within: Option<Session>,
    pub(super) latch: Latch,
    /// A view of the scope that all attempts within a TTL session use, so that one withdrawal ends them all.
    pub(super) announced: Arc<OnceLock<Session>>,
    /// Whether the request is a remote client's, and so unrelated to the node's other requests.
    pub(super) is_delegated: bool,
    position: Option<Position>,
    claim: Option<KeyId>,
    is_at_gate: AtomicBool,
    request_id: OnceLock<RequestId>,
}

impl Tenure {
    /// Puts the request behind the node's earlier ones for `claim`.
    pub(super) fn line_up(&mut self, call: &Call, claim: &KeyId) {
        self.position = (!self.is_delegated).then(|| Position::last(&call.cluster, claim));
        self.claim = Some(claim.clone());
    }

    /// Records that the lock has a marker, so that the next puts are for its gate.
    pub(super) fn move_to_gate(&self) {
        self.is_at_gate.store(true, Relaxed);
    }

    /// Directly precedes each put that can queue.
    pub(super) async fn enter(&self, call: &Call) {
        self.enter_queue(call, if self.is_at_gate.load(Relaxed) { Queue::Gate } else { Queue::Key }).await;
    }

    pub(super) async fn enter_queue(&self, call: &Call, queue: Queue) {
        if let Some(position) = &self.position {
            position.enter(call, queue).await;
        }
    }

    /// The ID of all exclusive puts of the request, if they all have the same leases.
    pub(super) fn request_id(&self, call: &Call) -> Option<RequestId> {
        self.announced.get().map(|_| *self.request_id.get_or_init(|| call.cluster.new_request()))
    }

    /// The given session, if it has a TTL.
    pub(super) fn ttl_session(&self) -> Result<Option<&Session>, Error> {
        if self.within.is_some() && (self.ttl.is_some() || self.label.is_some()) {
            return Err(Error::invalid(
                "give either a TTL or a session, not both: a session keeps its TTL and label",
            ));
        }
        Ok(self.within.as_ref().filter(|session| session.ttl().is_some()))
    }

    pub(super) fn needs_intent(&self) -> bool {
        !matches!(self.latch, Latch::Derived(_))
    }

    /// Precedes the first attempt. Returns the request if it is within a TTL session.
    pub(super) async fn announce(&self, call: &Call, claim: &KeyId) -> Result<Option<Announced>, Error> {
        let Some(session) = self.ttl_session()? else {
            return Ok(None);
        };
        let (mut scope, started) = (session.open_scope(call, self.latch.given()).await?, call.cluster.now());
        scope.mark_known();
        if self.needs_intent() {
            announce(call, &scope, claim).await?;
        }
        // A remote client's request starts to watch only if it has to wait.
        if !self.is_delegated {
            scope.watch_ends();
        }
        self.announced.get_or_init(|| scope.waiting_view());
        Ok(Some(Announced { scope, took: call.cluster.now().saturating_sub(started) }))
    }

    /// Opens the session of one attempt. Ending it gives up exactly what that attempt has acquired.
    pub(super) async fn open(&self, call: &Call) -> Result<Session, Error> {
        if let Some(scope) = self.announced.get() {
            return if scope.state().ended { Err(Error::LeaseEnded) } else { Ok(scope.waiting_view()) };
        }
        match (&self.within, self.ttl, self.label.clone().transpose()?) {
            (Some(session), ..) => session.open_scope(call, None).await,
            (None, Some(ttl), label) => Session::open_for_claim(call, ttl, label).await,
            (None, None, Some(_)) => Err(Error::invalid("only a session with a TTL can have a label")),
            (None, None, None) => {
                let session = call.cluster.open_session().due(call.due).await?;
                match (&self.latch, &self.claim) {
                    (Latch::InsteadOfSession, Some(claim)) => {
                        Box::pin(only_scope(call, session, claim)).await
                    }
                    _ => Ok(session),
                }
            }
        }
    }
}

/// Detaches a session, and returns a scope of it. The intent keeps the latch from perishing while the request waits.
async fn only_scope(call: &Call, session: Session, claim: &KeyId) -> Result<Session, Error> {
    let scope = session.open_scope(call, Some(call.new_latch(None).await?)).await?;
    session.detach();
    announce(call, &scope, claim).await?;
    Ok(scope)
}

/// A request within a TTL session. Dropping it withdraws it in the background.
pub(super) struct Announced {
    pub(super) scope: Session,
    /// The time that the announcement took.
    took: Duration,
}

impl Announced {
    /// Starts the grant of a request that has won, as soon as its session is not suspended.
    pub(super) async fn grant(&self, call: &Call) -> Result<Grant, Error> {
        loop {
            self.scope.until_active(call).await?;
            if let Some(grant) = self.scope.grant() {
                return Ok(grant);
            }
        }
    }

    /// Returns the effect of a request that has failed. Its put may have won, and the session can outlive this node, so
    /// the effect is unknown until the withdrawal is chosen.
    pub(super) async fn withdraw(self, call: &Call) -> Effect {
        let limit = Limit::Within(WITHDRAWAL + self.took.min(MAX_WRITE_TIME) * 3);
        let due = Caller { cluster: call.cluster.clone(), limit }.begin().due;
        self.scope.withdraw_until(due).await.map_or(Effect::Unknown, |()| Effect::None)
    }
}

/// Defines a builder's `ttl`, `label` and `bound_to` methods.
macro_rules! tenure_methods {
    () => {
        /// Holds the claim through a new [TTL session](crate::OpenSession::ttl). That ends on release, unless it
        /// was [resumed](crate::Cluster::resume_session) and has further claims.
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
        /// Releasing the claim keeps the session, but [stealing](crate::recipes::Lock::steal) it from another session
        /// ends this one. The request fails with [`Error::LeaseEnded`](crate::Error::LeaseEnded) if the session ends
        /// first.
        ///
        /// Within a TTL session, a request that times out takes about a second more to withdraw. If its
        /// [effect](crate::Effect) is still unknown, the session may hold the claim: release it or close the session.
        ///
        /// A claim within the `session()` of another claim is lost when that one is released.
        pub fn bound_to(mut self, session: &$crate::api::Session) -> Self {
            self.tenure.within = Some(session.view());
            self
        }
    };
}

pub(super) use tenure_methods;
