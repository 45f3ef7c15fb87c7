//! How a session holds locks, leaderships and names.
// See `docs/internals/protocol.md#claims`.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use futures::future::{Either, select};

use super::renewal::{Purpose, Renewal};
use super::role::{Closing, OnDrop, Role};
use super::{Scope, Session, narrowed};
use crate::api::call::Call;
use crate::driver::{Command, Deadline};
use crate::rules::Rules;
use crate::types::{Error, Grant, Lease, Value};

impl Session {
    /// Opens a TTL session for one claim.
    pub(crate) async fn open_for_claim(
        call: &Call,
        ttl: Duration,
        label: Option<Value>,
    ) -> Result<Self, Error> {
        let renewal = Box::pin(Renewal::open(call, ttl, label, Purpose::Claim)).await?;
        let mut session = Self::renewing(&call.cluster, renewal, OnDrop::End);
        session.scopes.extend(session.id.opener_latch().map(Scope::new));
        Ok(session)
    }

    /// Returns a scope of this session that `latch` can end, as soon as the session is not suspended.
    pub(crate) async fn open_scope(&self, call: &Call, latch: Option<Lease>) -> Result<Self, Error> {
        let latch = match latch {
            Some(latch) => latch,
            // No intent has the latch while the request waits.
            None if !self.id.has_ttl() => Lease::Latch { nonce: call.lasting_nonce() },
            None => call.new_latch(self.scopes.last().map(|outer| &outer.latch)).await?,
        };
        self.until_active(call).await?;
        let mut scope = self.view();
        scope.use_stand_in()?;
        scope.scopes.push(Scope::new(latch));
        (scope.role, scope.on_drop) = (Role::Scope, OnDrop::End);
        Ok(scope)
    }

    /// Waits until the session is not suspended.
    pub(crate) async fn until_active(&self, call: &Call) -> Result<(), Error> {
        let settled =
            pin!(self.until_known(|state| (state.ended || !state.suspended).then_some(state.ended)));
        match select(settled, pin!(call.cluster.shared.time_out(call.due))).await {
            Either::Left((false, _)) => Ok(()),
            Either::Left((true, _)) => Err(Error::LeaseEnded),
            Either::Right((error, _)) => Err(error),
        }
    }

    /// How often the session has been suspended, if a proposal to end it can remain from that.
    fn recoveries(&self, suspensions: u64) -> u64 {
        let opened = self.cluster.shared.published.suspensions_at_opening(self.key);
        opened
            .filter(|_| Rules::of_thread().claims_avoid_late_ends())
            .map_or(0, |then| suspensions.saturating_sub(then))
    }

    /// Starts a grant, unless the lease to which this value attaches entries may be about to end.
    pub(crate) fn grant(&self) -> Option<Grant> {
        let state = self.state();
        Grant::new(state)
            .filter(|_| self.id.stand_in(self.recoveries(state.suspensions)) == Some(self.anchor))
    }

    /// Returns a function that checks whether a grant is still held, without this value.
    pub(crate) fn grant_checker(&self, grant: Grant) -> impl Fn() -> bool + Send + use<> {
        let (published, key, scopes) = (self.cluster.shared.published.clone(), self.key, self.scopes.clone());
        move || grant.loss(narrowed(&scopes, published.session(key))).is_none()
    }

    /// Attaches entries to a stand-in if the session has been suspended, because its end can then win at any time.
    /// This node ends the stand-in after it has notified the holders.
    fn use_stand_in(&mut self) -> Result<(), Error> {
        self.anchor = self.id.stand_in(self.recoveries(self.state().suspensions)).ok_or(Error::LeaseEnded)?;
        if self.anchor == self.id || !self.cluster.shared.published.add_stand_in(self.key, self.anchor) {
            return Ok(());
        }
        let (cluster, stand_in) = (&self.cluster, self.anchor.lease());
        let ended = Self::new(cluster, self.id, Role::View, OnDrop::Keep)
            .until_known(|state| state.ended.then_some(()));
        // The task must not keep the node running.
        let shared = Arc::downgrade(&cluster.shared);
        self.cluster.shared.send(Command::Spawn(Box::pin(async move {
            ended.await;
            shared.upgrade().inspect(|shared| drop(shared.send(Command::End(stand_in))));
        })))
    }

    /// A view of this scope of a TTL session that never counts as suspended, for a request that is still waiting. A
    /// later renewal proves that the session has lasted throughout. The view does not watch for ends itself.
    pub(crate) fn waiting_view(&self) -> Self {
        let mut view = self.view();
        (view.role, view.is_watched) = (Role::WaitingView, AtomicBool::new(true));
        view
    }

    /// Whether all attempts of a request use this value's leases, so that their end is final.
    pub(crate) fn serves_all_attempts(&self) -> bool {
        self.is_scope() || self.role == Role::WaitingView
    }

    /// Whether this is a scope of a session that was not opened for it.
    pub(crate) fn is_scope(&self) -> bool {
        !self.scopes.is_empty() && !self.is_opener()
    }

    /// Whether this is the claim for which its TTL session was opened.
    pub(super) fn is_opener(&self) -> bool {
        Some(self.own_lease()) == self.id.opener_latch()
    }

    /// Whether the session was opened for another claim, and this one is not nested in that.
    pub(crate) fn outlasts_opener(&self) -> bool {
        self.id.opener_latch().is_some_and(|opener| self.scopes.iter().all(|scope| scope.latch != opener))
    }

    /// Records that others can know the session from now on, and use it for further claims.
    pub(crate) fn mark_known(&mut self) {
        self.closing = if self.is_opener() { Closing::OpeningClaim } else { Closing::Lease };
    }

    /// Ends a request. If its session was opened for it, that is closed in the background, which takes several rounds.
    pub(crate) async fn withdraw_until(self, due: Deadline) -> Result<(), Error> {
        if self.closing == Closing::Lease {
            return self.close_until(due).await;
        }
        Call { cluster: self.cluster.clone(), due }.end(self.own_lease()).await
    }
}
