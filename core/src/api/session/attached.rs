//! What a TTL session holds, and the release of the claim that opened it.
//!
//! That release scans for further claims and intents. If there are any, it ends only its latch. Otherwise it swaps the
//! session's state, which it read beforehand, for a closed one. A further claim renews the session after its intent, so
//! either the scan finds it or the swap loses.
// See `docs/internals/protocol.md#claims-in-ttl-sessions`.

use std::ops::Range;

use super::renewal;
use crate::api::call::{Call, unexpected};
use crate::api::found::Found;
use crate::rules::Rules;
use crate::types::{Bucket, CLAIMS, Error, Key, KeyId, Lease, SessionId, SessionInfo};
use crate::wire::{Op, Outcome, Report};

/// A session whose closing loses against this many renewals in a row is evidently in use, and stays open.
const MAX_CLOSINGS: usize = 8;

/// After this many, the claim ends ahead of its session. On slow links, the call could time out before the last try.
const MAX_CLOSINGS_WHILE_HELD: usize = 2;

/// Reads the entries of a session in listing order. It finds all that are in force from its start to its end.
pub(crate) struct Attached<'a> {
    call: &'a Call,
    session: SessionId,
    page: Vec<KeyId>,
    after: Option<KeyId>,
    more: bool,
}

impl<'a> Attached<'a> {
    pub(crate) fn new(call: &'a Call, session: SessionId) -> Self {
        Self { call, session, page: Vec::new(), after: None, more: true }
    }

    /// Skips the keys up to and including `id`.
    pub(crate) fn skip_to(&mut self, id: KeyId) {
        self.after = self.after.take().max(Some(id));
    }

    /// The next key that may have an entry of the session, unless it is not `wanted`.
    pub(crate) async fn next_key(
        &mut self,
        wanted: &(dyn Fn(&KeyId) -> bool + Sync),
    ) -> Result<Option<KeyId>, Error> {
        loop {
            if let Some(id) = self.page.iter().find(|id| Some(*id) > self.after.as_ref()) {
                let next = wanted(id).then(|| id.clone());
                self.after = next.clone().or(self.after.take());
                return Ok(next);
            }
            if !std::mem::take(&mut self.more) {
                return Ok(None);
            }
            match self.call.run(Op::Attached { session: self.session, after: self.after.clone() }).await? {
                Outcome::Attached { keys, more } => (self.page, self.more) = (keys, more),
                other => return Err(unexpected(&other)),
            }
        }
    }

    /// The key's entry, if that is in force and attached to the session.
    pub(crate) async fn read(&self, id: KeyId) -> Result<Option<Found>, Error> {
        let found = self.call.state(Op::Get { id }).await?.found;
        Ok(found.filter(|found| found.leases().contains(&self.session.lease())))
    }
}

impl Call {
    /// The keys of claims that may be attached to a latch, as far as one seat knows.
    pub(crate) async fn claims_of(&self, latch: &Lease) -> Result<Vec<KeyId>, Error> {
        let Lease::Latch { nonce } = *latch else { return Ok(Vec::new()) };
        self.report(Report::Claims { latch: nonce }).await
    }
}

/// Releases the claim for which a TTL session was opened. The session ends with it, unless it has other claims.
pub(crate) async fn release_opener(call: &Call, session: SessionId) -> Result<(), Error> {
    if !Rules::of_thread().releases_keep_other_claims() {
        return call.end(session.lease()).await;
    }
    let latch = session.opener_latch();
    let closing =
        close(call, session, 0..if latch.is_some() { MAX_CLOSINGS_WHILE_HELD } else { usize::MAX }).await?;
    if closing == Closing::Done {
        return Ok(());
    }
    let why = "an older release granted this claim, so it can only end with its session: release the session's other \
               claims first, or close the session";
    call.end(latch.ok_or_else(|| Error::Unsupported { why: why.into() })?).await?;
    if closing == Closing::LostToRenewals {
        // The release has succeeded. A session that cannot be closed in time expires once its renewals stop.
        close(call, session, MAX_CLOSINGS_WHILE_HELD..MAX_CLOSINGS).await.ok();
    }
    Ok(())
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Closing {
    Done,
    HasFurtherClaims,
    LostToRenewals,
}

async fn close(call: &Call, session: SessionId, tries: Range<usize>) -> Result<Closing, Error> {
    for number in tries {
        let Some(state) = renewal::read_for_swap(call, session, number == 0).await? else {
            return Ok(Closing::Done);
        };
        // A further claim renews the session after its intent. So either the scan finds it, or the swap loses.
        if state.version().revision > 0 && has_further_claims(call, session).await? {
            return Ok(Closing::HasFurtherClaims);
        }
        match call.swap(session.state_key(), state.version(), SessionInfo::closed()).await {
            Ok(Some(chosen)) if chosen.won() => {
                return call.end(session.lease()).await.map(|()| Closing::Done);
            }
            Ok(_) | Err(Error::LeaseEnded) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(Closing::LostToRenewals)
}

/// Whether the session may hold or request a claim that does not end with the one that opened it.
async fn has_further_claims(call: &Call, session: SessionId) -> Result<bool, Error> {
    let (mut attached, opener) = (Attached::new(call, session), session.opener_latch());
    let is_further = |found: Found| {
        found.claim_latch().is_some() && opener.as_ref().is_none_or(|opener| !found.leases().contains(opener))
    };
    for bucket in CLAIMS {
        // The number 0 is the first of all keys, and no name of a claim.
        attached.skip_to(KeyId::new(Bucket::system(bucket), Key::from_canonical(vec![0])));
        while let Some(id) = attached.next_key(&|id| id.is_in(bucket)).await? {
            if attached.read(id).await?.is_some_and(is_further) {
                return Ok(true);
            }
        }
    }
    Ok(false)
}
