//! What a thief ends.
//!
//! It ends the sessions of the holders that it finds before it queues. Anyone else in its way loses only that request,
//! because the session may hold claims that nobody is stealing.
//!
//! A remote client learns of a loss only when a renewal fails. So its session also ends if its request may have been
//! granted in the meantime.
//!
//! A thief never ends its own session. Another request of that session loses only its claim.
// See `docs/internals/protocol.md#derived-operations`.

use std::pin::pin;
use std::time::Duration;

use futures::future::{Either, select};

use super::loss_notice::LossNotice;
use super::tenure::Tenure;
use crate::api::call::Call;
use crate::api::{Found, Session};
use crate::rules::Rules;
use crate::types::{Error, KeyId, Lease};
use crate::wire::Op;

/// How long a thief waits for a remote request of its own session, whose release or withdrawal may be under way.
const RELEASE_GRACE: Duration = Duration::from_secs(1);

/// One request's right to evict others.
pub(super) struct Thief<'a> {
    tenure: &'a Tenure,
    /// The holders before the request queued.
    victims: Vec<Found>,
    /// The lock's name, if the thief queues for its gate.
    pub(super) gate_of: Option<&'a str>,
}

impl<'a> Thief<'a> {
    /// Reads the holder of a claim that has one key.
    pub(super) async fn of_key(call: &Call, tenure: &'a Tenure, id: KeyId) -> Result<Self, Error> {
        let victims = call.state(Op::Get { id }).await?.found.into_iter().collect();
        Ok(Self { tenure, victims, gate_of: None })
    }

    /// For a lock that can have several holders. A refusal must come before any of them is evicted.
    pub(super) async fn of_holders(
        call: &Call,
        tenure: &'a Tenure,
        victims: Vec<Found>,
    ) -> Result<Self, Error> {
        for victim in &victims {
            sibling_latch(call, tenure, victim).await?;
        }
        Ok(Self { tenure, victims, gate_of: None })
    }

    /// Whether an entry is attached to the thief's own session.
    pub(super) fn is_sibling(&self, found: &Found) -> bool {
        common_session(self.tenure, found).is_some()
    }

    /// Ends the entry in the key for which the thief queues: the claim's own key, or a gate.
    pub(super) async fn evict_rival(&self, call: &Call, rival: &Found) -> Result<(), Error> {
        match self.gate_of {
            Some(name) => self.evict_from_gate(call, name, rival).await,
            None => self.evict_holder(call, rival).await,
        }
    }

    /// Ends an entry whose request waits for nobody, or is of the thief's own session.
    pub(super) async fn evict_holder(&self, call: &Call, holder: &Found) -> Result<(), Error> {
        let latch = match (sibling_latch(call, self.tenure, holder).await?, self.latch_of(holder)) {
            (Some(latch), _) => latch,
            (None, Some(latch)) if loss_notice(call, holder).await? == LossNotice::ByClaim => latch,
            _ => return end_session(call, holder).await,
        };
        call.end(latch).await
    }

    /// The latch that ends only this request. `None` for a victim, and if the session was opened for the request.
    pub(super) fn latch_of(&self, found: &Found) -> Option<Lease> {
        let is_victim = self.victims.iter().any(|victim| victim.entry().request == found.entry().request);
        if is_victim || !Rules::of_thread().thieves_spare_waiters() {
            return None;
        }
        let opener = found.owner()?.opener_latch();
        found.claim_latch().filter(|latch| Some(latch) != opener.as_ref())
    }
}

/// The thief's given session, if the entry is attached to it too.
fn common_session<'a>(tenure: &'a Tenure, found: &Found) -> Option<&'a Session> {
    tenure.within.as_ref().filter(|session| found.owner() == Some(session.id()))
}

/// The latch of an entry's request, if that is of the thief's own session.
///
/// Fails if the thief's request would end with it, or if its client would never learn of the loss.
async fn sibling_latch(call: &Call, tenure: &Tenure, found: &Found) -> Result<Option<Lease>, Error> {
    let Some(session) = common_session(tenure, found) else { return Ok(None) };
    let refusal =
        || Error::invalid("this session cannot steal from itself: release first, or use another session");
    let is_separate = |latch: &Lease| session.leases().all(|own| own != *latch);
    let latch = found.claim_latch().filter(is_separate).ok_or_else(refusal)?;
    if tenure.is_delegated || loss_notice(call, found).await? == LossNotice::BySession {
        let grace = call.cluster.sleep_until(call.cluster.now().saturating_add(RELEASE_GRACE));
        match select(pin!(call.ended(&latch)), pin!(grace)).await {
            Either::Left((ended, _)) => ended?,
            Either::Right(_) => return Err(refusal()),
        }
    }
    Ok(Some(latch))
}

/// How the client of an entry would learn of a theft.
pub(super) async fn loss_notice(call: &Call, found: &Found) -> Result<LossNotice, Error> {
    let is_enabled = Rules::of_thread().remote_holders_learn_of_theft();
    let Some(session) = found.owner().filter(|session| session.has_ttl() && is_enabled) else {
        return Ok(LossNotice::ByClaim);
    };
    let info = call.cluster.session_info(session).due(call.due).await?;
    Ok(info.and_then(|info| info.label).map_or(LossNotice::ByClaim, |label| LossNotice::of_label(&label)))
}

/// Ends a holder's session, and the stand-in that may hold the claim for it.
pub(super) async fn end_session(call: &Call, holder: &Found) -> Result<(), Error> {
    let Some(session) = holder.leases().iter().find_map(Lease::session) else { return Ok(()) };
    if session != session.principal() {
        call.end(session.principal().lease()).await?;
    }
    call.end(session.lease()).await
}
