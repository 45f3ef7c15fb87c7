//! Writes that may create a key with a sliding expiry.

use std::pin::pin;

use super::Sliding;
use super::refresh::Refresh;
use crate::api::call::Call;
use crate::api::found::{Chosen, Found};
use crate::api::keys::write::{put, set_from};
use crate::api::session::renewal::{Purpose, Renewal};
use crate::types::{Entry, Error, KeyId, Lease, Value, each_once};
use crate::wire::Op;

/// A put, a set or an update with a TTL. Call [`finish`](Self::finish) after it.
pub(in crate::api::keys) struct SlidingWrite<'a> {
    pub(super) call: &'a Call,
    pub(super) id: &'a KeyId,
    pub(super) sliding: Sliding,
    bucket_leases: &'a [Lease],
    /// The session of a put that had no effect. The next put reuses it, and so arrives within the call's turn.
    unused: Option<Renewal>,
}

impl<'a> SlidingWrite<'a> {
    pub(in crate::api::keys) fn new(
        call: &'a Call,
        id: &'a KeyId,
        sliding: Sliding,
        bucket_leases: &'a [Lease],
    ) -> Self {
        Self { call, id, sliding, bucket_leases, unused: None }
    }

    /// Unless it `overwrites`, it loses to an existing entry, which it does not renew.
    pub(in crate::api::keys) async fn put(
        &mut self,
        value: &Value,
        overwrites: bool,
    ) -> Result<Chosen, Error> {
        let guess = if overwrites { self.call.guess(self.id).await? } else { None };
        // An outdated entry must not be the reason for a refusal.
        let mut is_guess = guess.is_some();
        let mut current = if is_guess { guess } else { self.read().await? };
        loop {
            if let Some(found) = current {
                if !overwrites {
                    return Ok(Chosen::new(
                        self.id.to_key(),
                        found.entry().clone(),
                        found.generation(),
                        false,
                    ));
                }
                let mut refresh = match self.prepare(&found, value).await {
                    Err(Error::InvalidArgument { .. }) if is_guess => {
                        (current, is_guess) = (self.read().await?, false);
                        continue;
                    }
                    prepared => prepared?,
                };
                if let Some(chosen) = refresh.write(pin!(set_from(self.call, self.id, found, value))).await? {
                    return Ok(chosen);
                }
            }
            match self.create(value.clone()).await? {
                chosen if chosen.won() => return Ok(chosen),
                lost => (current, is_guess) = (Some(lost.found().clone()), false),
            }
        }
    }

    async fn prepare(&self, found: &Found, value: &Value) -> Result<Refresh<'a>, Error> {
        let mut refresh = Refresh::new(self.call, found, self.sliding)?;
        refresh.before_write(found, value).await?;
        Ok(refresh)
    }

    pub(super) async fn read(&self) -> Result<Option<Found>, Error> {
        Ok(self.call.state(Op::Get { id: self.id.clone() }).await?.found)
    }

    pub(super) async fn create(&mut self, value: Value) -> Result<Chosen, Error> {
        let now = self.call.cluster.shared.published.moment();
        let mut session = match self.unused.take() {
            Some(unused) if now.is_before(unused.next_at()) => unused,
            _ => Renewal::open(self.call, self.sliding.ttl, None, Purpose::Key).await?,
        };
        let request = session.id.key_request();
        let mut leases = self.bucket_leases.to_vec();
        leases.push(session.id.lease());
        leases.push(Lease::own_latch(request));
        let entry = Entry { value, leases: each_once(leases), request }.into_mutable();
        let created =
            session.during(self.call, pin!(put(self.call, self.id.clone(), entry, None, true))).await;
        // After any other error the key may exist, and another set may already rely on the session.
        if matches!(created.as_ref().map(Chosen::won), Ok(false) | Err(Error::StoreFull { .. })) {
            self.unused = Some(session);
        }
        created
    }

    /// Frees an unused session. If that fails, the session expires.
    pub(in crate::api::keys) async fn finish(&self) {
        if let Some(unused) = &self.unused {
            self.call.end(unused.id.lease()).await.ok();
        }
    }
}
