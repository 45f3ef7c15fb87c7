//! Restarts the time of an existing key, around a write of its value.
//!
//! The renewal normally comes first, so that no reader sees the new value expire by the old time. But it cannot be
//! undone, so it follows a write that the quota may refuse. The TTL changes only once the write has won.

use std::pin::Pin;

use super::{Sliding, own_session};
use crate::api::call::Call;
use crate::api::found::{Chosen, Found};
use crate::api::keys::write::set_from;
use crate::api::session::renewal::{Renewal, read_for_swap};
use crate::codec::decode;
use crate::types::{Effect, Error, SessionId, SessionInfo, Usage, Value};
use crate::wire::{Op, Outcome, Report};

/// A write of the key's value. One type for all keeps the WebAssembly small.
type Write<'a> = Pin<&'a mut (dyn Future<Output = Result<Option<Chosen>, Error>> + Send + 'a)>;

/// See the [module](self).
pub(super) struct Refresh<'a> {
    call: &'a Call,
    session: SessionId,
    sliding: Sliding,
    renewal: Option<Renewal>,
}

impl<'a> Refresh<'a> {
    pub(super) fn new(call: &'a Call, found: &Found, sliding: Sliding) -> Result<Self, Error> {
        found.revision().ok_or(Error::WriteOnce)?;
        let why = "this key exists without a ttl: omit that option, or erase the key first";
        let session = own_session(found).ok_or_else(|| Error::invalid(why))?;
        Ok(Self { call, session, sliding, renewal: None })
    }

    /// Succeeds also if the session has ended. The write then loses, which gives the call a place in the key's queue.
    pub(super) async fn before_write(&mut self, found: &Found, value: &Value) -> Result<(), Error> {
        #[cfg(feature = "admission")]
        crate::api::admission::ask_host(&self.call.cluster.shared, value.cbor().len(), self.call.due).await?;
        let renews_first =
            has_ample_space(self.call, value.cbor().len().saturating_sub(found.cbor().len())).await?;
        Box::pin(self.check_ttl(renews_first)).await
    }

    /// Fails if the key's TTL rules out the write.
    pub(super) async fn check_ttl(&mut self, renews_first: bool) -> Result<(), Error> {
        // A seat's own copy can have an old TTL. So a renewal confirms a match, and a second read a mismatch.
        for may_peek in [renews_first, false] {
            let Some(state) = self.read_session(may_peek).await? else { return Ok(()) };
            if self.sliding.refuses(SessionInfo::of(state.entry()).ttl) {
                continue;
            }
            if renews_first {
                self.renew(Some(state)).await?;
            }
            if !self.renewal.as_ref().is_some_and(|renewal| self.sliding.refuses(renewal.ttl())) {
                return Ok(());
            }
        }
        Err(Error::invalid("this key exists with another ttl: add the option that changes the ttl"))
    }

    /// Like [`read_for_swap`], which only a seat can spare the read.
    async fn read_session(&self, may_peek: bool) -> Result<Option<Found>, Error> {
        if may_peek
            && !self.call.cluster.shared.has_seat
            && let Some(state) = self.call.ask_seat(self.session.state_key()).await?
            && state.cbor() != SessionInfo::closed().cbor()
        {
            return Ok(Some(state));
        }
        read_for_swap(self.call, self.session, may_peek).await
    }

    /// Runs the write, and completes it if it wins.
    pub(super) async fn write(&mut self, write: Write<'_>) -> Result<Option<Chosen>, Error> {
        let written = match &mut self.renewal {
            Some(renewal) => renewal.during(self.call, write).await,
            None => write.await,
        };
        self.after_write(written).await
    }

    /// Completes a write that has won. No error may claim that a call which has renewed or written had no effect.
    pub(super) async fn after_write(
        &mut self,
        written: Result<Option<Chosen>, Error>,
    ) -> Result<Option<Chosen>, Error> {
        match written {
            Ok(Some(chosen)) if chosen.won() => match self.complete().await {
                Ok(()) => Ok(Some(chosen)),
                Err(Error::Overloaded { .. }) => Err(Error::timeout(Effect::Unknown)),
                Err(error) => Err(error.with_effect(Effect::Unknown)),
            },
            Err(Error::StoreFull { .. }) if self.renewal.is_some() => Err(Error::timeout(Effect::Unknown)),
            other => other,
        }
    }

    /// Leaves no renewal if the session has ended.
    async fn renew(&mut self, known: Option<Found>) -> Result<(), Error> {
        self.renewal = match Box::pin(Renewal::renew(self.call, self.session, known)).await {
            Err(Error::LeaseEnded) => None,
            renewal => Some(renewal?),
        };
        Ok(())
    }

    async fn complete(&mut self) -> Result<(), Error> {
        if self.renewal.is_none() {
            self.renew(None).await?;
        }
        let renewal = self.renewal.as_ref().ok_or(Error::LeaseEnded)?;
        if !self.sliding.replaces(renewal.ttl()) {
            return Ok(());
        }
        // Unlike a renewal, this has to win, so it is a set, which gets a turn.
        let (id, state) = (self.session.state_key(), SessionInfo::state(self.sliding.ttl, None));
        match set_from(self.call, &id, renewal.state.clone(), &state).await {
            Ok(None) | Err(Error::LeaseEnded) => {
                let was_erased = self.call.cluster.shared.published.moment().is_before(renewal.deadline());
                was_erased.then_some(()).ok_or(Error::LeaseEnded)
            }
            changed => changed.map(drop),
        }
    }
}

/// Whether an eighth of the quota stays free. That allows for other writes, and for seats whose sizes differ.
async fn has_ample_space(call: &Call, growth: usize) -> Result<bool, Error> {
    if growth > 0
        && let Outcome::Value { entry, .. } = call.run(Op::Report { report: Report::Usage }).await?
        && let Ok(Usage { store_bytes, quota_bytes }) = decode(entry.value.cbor())
    {
        return Ok(quota_bytes.saturating_sub(store_bytes) >= quota_bytes / 8 + growth as u64);
    }
    Ok(true)
}
