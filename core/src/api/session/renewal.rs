//! Opening and renewing TTL sessions.
// See `docs/internals/protocol.md#ttl-sessions`.

use std::future::{pending, poll_fn};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use futures::future::{BoxFuture, FutureExt};

use crate::api::Cluster;
use crate::api::call::{Call, check_size, unexpected};
use crate::api::found::{Found, State};
use crate::driver::Deadline;
use crate::rules::Rules;
use crate::settings::millis;
use crate::timer::Moment;
use crate::types::{Effect, Error, SessionId, SessionInfo, TTLS, Value};
use crate::wire::{Op, Outcome};

/// The longest label, in bytes. Every renewal writes it again.
const MAX_LABEL: usize = 16 << 10;

/// The delay after a renewal has failed.
const RETRY: Duration = Duration::from_millis(100);

/// How often the wall clock is checked, because the steady clock may stop while the machine sleeps.
const MAX_SLEEP: Duration = Duration::from_secs(1);

/// The number of sessions that a node remembers to have been opened.
const MAX_OPENED: usize = 256;

/// What a TTL session is opened for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::api) enum Purpose {
    Any,
    /// One lock, leadership or name.
    Claim,
    /// One key with a sliding expiry.
    Key,
}

/// The latest successful renewal of a TTL session, or its opening.
pub(in crate::api) struct Renewal {
    pub(in crate::api) id: SessionId,
    pub(in crate::api) state: Found,
    /// When it was sent. Seats count the TTL from a later time, but possibly from before the reply arrived.
    sent: Moment,
}

impl Renewal {
    pub(in crate::api) async fn open(
        call: &Call,
        ttl: Duration,
        label: Option<Value>,
        purpose: Purpose,
    ) -> Result<Self, Error> {
        if !TTLS.contains(&ttl) {
            return Err(Error::invalid("a session's TTL must be from 1 second to 24 hours"));
        }
        check_size("label", label.as_ref().map_or(0, |label| label.cbor().len()), MAX_LABEL)?;
        loop {
            let id = SessionId::of_nonce(call.new_nonce().await?, purpose == Purpose::Claim);
            let sent = call.cluster.shared.published.moment();
            let request = if purpose == Purpose::Key { id.key_request() } else { call.cluster.new_request() };
            let entry = id.state_entry(ttl, label.clone(), request);
            match call.run(Op::Put { id: id.state_key(), entry, within: None, turn: None }).await {
                Ok(Outcome::Value { entry, generation, won: true }) => {
                    let opened =
                        Self { id, state: Found::new(id.state_key().to_key(), entry, generation), sent };
                    // The put may have waited for a quorum for most of the TTL.
                    if call.cluster.shared.published.moment().is_before(opened.next_at()) {
                        return Ok(opened);
                    }
                    match Self::renew(call, id, Some(opened.state)).await {
                        Err(Error::LeaseEnded) => {}
                        renewed => return renewed.map_err(|error| error.with_effect(Effect::None)),
                    }
                }
                Ok(Outcome::Value { .. }) | Err(Error::LeaseEnded) => call.change_nonces(),
                Ok(other) => return Err(unexpected(&other)),
                // Nobody knows the session's ID, so it can only expire.
                Err(error) => return Err(error.with_effect(Effect::None)),
            }
        }
    }

    /// Swaps the session's state for the same value. `known` is an earlier state, which saves a read.
    ///
    /// A swap that loses reads the state, so any later revision is chosen after that swap was sent. If the second swap
    /// loses too, its rival's renewal therefore serves as well, and no client starves.
    pub(in crate::api) async fn renew(
        call: &Call,
        id: SessionId,
        known: Option<Found>,
    ) -> Result<Self, Error> {
        let mut state = match known {
            Some(state) => state,
            None => read_for_swap(call, id, true).await?.ok_or(Error::LeaseEnded)?,
        };
        // A moment at which `state` had not been replaced.
        let mut current_at = None;
        loop {
            let sent = call.cluster.shared.published.moment();
            let chosen = call.swap(id.state_key(), state.version(), state.entry().value.clone()).await?;
            let rules = Rules::of_thread();
            let sent = if rules.ttl_from_sending() { sent } else { call.cluster.shared.published.moment() };
            if chosen.is_none() && !rules.gone_sessions_stay_gone() {
                return Ok(Self { id, state, sent });
            }
            let chosen = chosen.ok_or(Error::LeaseEnded)?;
            let is_replaced = chosen.version() > state.version();
            state = unless_closed(call, id, Some(chosen.found().clone())).await?.ok_or(Error::LeaseEnded)?;
            if chosen.won() || !rules.adopt_later_renewals_only() {
                return Ok(Self { id, state, sent });
            }
            if let Some(sent) = current_at.replace(sent).filter(|_| is_replaced) {
                return Ok(Self { id, state, sent });
            }
        }
    }

    pub(in crate::api) fn ttl(&self) -> Duration {
        SessionInfo::of(self.state.entry()).ttl
    }

    /// Until when the session does not expire, even if a seat's clock runs 0.1 % faster than this node's.
    pub(in crate::api) fn deadline(&self) -> Moment {
        self.sent.after(self.ttl() - self.ttl() / 1_000)
    }

    /// Up to a hundredth of the TTL early, so that a node's renewals fall on the same moments and share syncs.
    pub(in crate::api) fn next_at(&self) -> Moment {
        let (third, step) = (self.ttl() / 3, millis(self.ttl() / 100).max(1));
        let due = self.sent.steady.saturating_add(third);
        let early = due.saturating_sub(Duration::from_millis(millis(due) / step * step));
        self.sent.after(third.saturating_sub(early))
    }

    /// Renews the session while `write` runs, which can wait in its key's queue for longer than the TTL.
    pub(in crate::api) async fn during<T>(
        &mut self,
        call: &Call,
        mut write: impl Future<Output = T> + Unpin,
    ) -> T {
        let mut renewals = self.renew_for_ever(call);
        poll_fn(|cx| {
            let written = write.poll_unpin(cx);
            if written.is_pending() {
                _ = renewals.poll_unpin(cx);
            }
            written
        })
        .await
    }

    /// Never resolves. If a renewal fails, the write meets the same trouble and reports it.
    fn renew_for_ever<'a>(&'a mut self, call: &'a Call) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            while call.cluster.shared.sleep_until(self.next_at().steady).await.is_ok()
                && let Ok(renewed) = Self::renew(call, self.id, Some(self.state.clone())).await
            {
                *self = renewed;
            }
            pending().await
        })
    }

    /// Renews the session until it has ended, and publishes its state under `key`.
    pub(in crate::api) async fn keep_alive(mut self, cluster: Cluster, key: u64) {
        let (published, mut next) = (&cluster.shared.published, self.next_at());
        while Rules::of_thread().renew_while_waiting() {
            // Every wait ends by the deadline, so that the holder is notified of a suspension in time.
            let now = published.moment();
            let mut limit = now.until(self.deadline());
            if limit.is_zero() {
                published.notify_session(key);
                limit = self.ttl();
            }
            let wait = now.until(next).min(limit).min(MAX_SLEEP);
            if !wait.is_zero() {
                if cluster.shared.sleep_until(now.after(wait).steady).await.is_err() {
                    return;
                }
                continue;
            }
            let call = Call { cluster: cluster.clone(), due: Deadline::after(now.steady, limit) };
            match Self::renew(&call, self.id, Some(self.state.clone())).await {
                Ok(renewed) => {
                    published.extend_ttl(key, renewed.deadline());
                    (next, self) = (renewed.next_at(), renewed);
                }
                Err(Error::LeaseEnded) => return published.forget_session(key),
                Err(_) => next = published.moment().after(RETRY),
            }
        }
    }
}

/// Reads the state of a TTL session.
pub(in crate::api) async fn read(call: &Call, id: SessionId) -> Result<Option<Found>, Error> {
    if !id.has_ttl() {
        return Err(Error::invalid("this session has no TTL: it lasts as long as its node's connection"));
    }
    unless_closed(call, id, call.state(Op::Get { id: id.state_key() }).await?.found).await
}

/// Like [`read`], but for a first try a seat's own copy will do: if that is outdated, the swap loses.
pub(in crate::api) async fn read_for_swap(
    call: &Call,
    id: SessionId,
    is_first: bool,
) -> Result<Option<Found>, Error> {
    if is_first
        && call.cluster.shared.has_seat
        && let Ok(State { found: Some(state), .. }) = call.state(Op::Peek { id: id.state_key() }).await
        && state.cbor() != SessionInfo::closed().cbor()
        // Unlike a swap, a read that fails has certainly had no effect.
        && !call.cluster.shared.published.lacks_quorum()
    {
        return Ok(Some(state));
    }
    read(call, id).await
}

/// The TTL and label of a session. It may have ended without this seat's knowledge. Only a key's own TTL can change.
pub(crate) async fn recent_info(call: &Call, id: SessionId) -> Result<Option<SessionInfo>, Error> {
    Ok(read_for_swap(call, id, id.has_ttl()).await?.map(|state| SessionInfo::of(state.entry())))
}

/// Ends a session whose state is closed, so that it holds nothing by the time it is reported as gone.
async fn unless_closed(call: &Call, id: SessionId, state: Option<Found>) -> Result<Option<Found>, Error> {
    if state.as_ref().is_some_and(|state| state.cbor() == SessionInfo::closed().cbor()) {
        return call.end(id.lease()).await.map(|()| None).map_err(|error| error.with_effect(Effect::None));
    }
    Ok(state)
}

/// TTL sessions that are known to have been opened in this cluster, so that seats flag their ends.
#[derive(Default)]
pub(in crate::api) struct Opened(Mutex<Vec<SessionId>>);

impl Opened {
    /// Fails for a TTL session that this cluster does not have, such as one from before a restore.
    pub(in crate::api) async fn check(&self, call: &Call, id: SessionId) -> Result<(), Error> {
        let known = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if known().contains(&id) || !Rules::of_thread().unknown_sessions_are_gone() {
            return Ok(());
        }
        read(call, id).await?.ok_or(Error::LeaseEnded)?;
        let mut known = known();
        known.truncate(MAX_OPENED - 1);
        known.insert(0, id);
        Ok(())
    }
}
