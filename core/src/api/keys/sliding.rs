//! Keys with a sliding expiry.
//!
//! Such a key is attached to a TTL session that has the same nonce as the entry's request. Nonces are unique, so no
//! other entry has that mark, not even one that is bound to this key. A set therefore never renews the session of a
//! lock or of another key.

use std::time::Duration;

use super::write::{put, set_from};
use crate::api::call::Call;
use crate::api::found::{Chosen, Found};
use crate::api::session::renewal::{Purpose, Renewal, read_for_swap};
use crate::settings::millis;
use crate::types::{Entry, Error, KeyId, Lease, RequestId, SessionId, SessionInfo, Value, each_once};
use crate::wire::Op;

/// A set with a TTL.
pub(super) struct SlidingSet<'a> {
    pub(super) call: &'a Call,
    pub(super) id: &'a KeyId,
    pub(super) value: &'a Value,
    pub(super) ttl: Duration,
    pub(super) bucket_leases: &'a [Lease],
}

impl SlidingSet<'_> {
    pub(super) async fn run(&self) -> Result<Chosen, Error> {
        loop {
            let written = match self.call.state(Op::Get { id: self.id.clone() }).await?.found {
                Some(found) => self.refresh(found).await?,
                None => self.create().await?,
            };
            if let Some(chosen) = written {
                return Ok(chosen);
            }
        }
    }

    /// Returns `None` if another call has created the key first.
    async fn create(&self) -> Result<Option<Chosen>, Error> {
        let session = Renewal::open(self.call, self.ttl, None, Purpose::Any).await?.id;
        let request = RequestId(session.nonce());
        let mut leases = self.bucket_leases.to_vec();
        leases.push(session.lease());
        leases.push(Lease::own_latch(request));
        let entry = Entry { value: self.value.clone(), leases: each_once(leases), request }.into_mutable();
        let created = put(self.call, self.id.clone(), entry, None, true).await;
        let created = created.map(|chosen| chosen.won().then_some(chosen));
        // After any other error the key may exist, and another set may already rely on the session.
        if matches!(created, Ok(None) | Err(Error::StoreFull { .. })) {
            self.call.end(session.lease()).await.ok();
        }
        created
    }

    /// Returns `None` if the entry has ended. The renewal comes first, so that no reader sees the new value expire
    /// by the old time.
    async fn refresh(&self, found: Found) -> Result<Option<Chosen>, Error> {
        let conflict =
            || Error::invalid("this key exists without that ttl: omit that option, or erase the key first");
        found.revision().ok_or(Error::WriteOnce)?;
        let session = own_session(&found).ok_or_else(conflict)?;
        let Some(state) = read_for_swap(self.call, session, true).await? else { return Ok(None) };
        if millis(SessionInfo::of(state.entry()).ttl) != millis(self.ttl) {
            return Err(conflict());
        }
        match Renewal::renew(self.call, session, Some(state)).await.map(drop) {
            Ok(()) => set_from(self.call, self.id, found, self.value).await,
            Err(Error::LeaseEnded) => Ok(None),
            Err(error) => Err(error),
        }
    }
}

/// The session that was opened for this entry, if it has a sliding expiry.
fn own_session(found: &Found) -> Option<SessionId> {
    let session = SessionId::of_nonce(found.entry().request.0, false);
    found.leases().contains(&session.lease()).then_some(session)
}

/// Frees the session of an erased entry. If that fails, the session expires.
pub(super) async fn free_session(call: &Call, erased: &Found) {
    if let Some(session) = own_session(erased) {
        call.end(session.lease()).await.ok();
    }
}
