//! Exclusive acquisition of a key: by waiting, trying once or stealing.

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::PoisonError;
use std::task::Poll;

use futures::StreamExt;
use futures::future::{Either, select};

use super::holding::{Holding, Opened, Try, wait_for};
use super::stealing::Thief;
use super::tenure::Tenure;
use crate::api::call::Call;
use crate::api::{Found, Put};
use crate::types::{Bucket, Effect, Error, Key, KeyId, LOCKS, Value};
use crate::wire::{Op, Turn};

/// What to do if someone else holds the lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Otherwise {
    /// Queue for it.
    Wait,
    /// Return at once.
    GiveUp,
    /// End the holder's session.
    Steal,
}

/// Runs the `attempts` of a request for `claim`, and sets the effect and the subject of their failure.
pub(super) async fn request(
    call: &Call,
    tenure: &Tenure,
    claim: &KeyId,
    otherwise: Otherwise,
    attempts: Pin<&mut (dyn Future<Output = Result<Option<Holding>, Error>> + Send)>,
) -> Result<Option<Holding>, Error> {
    // A thief may have ended sessions before it failed.
    let failed = |error: Error, effect| {
        let effect = if otherwise == Otherwise::Steal { Effect::Unknown } else { effect };
        error.with_effect(effect).about(|| claim.subject())
    };
    let harmless = |error| failed(error, Effect::None);
    // A client that polls should not leave an intent's row with each try.
    let polls = otherwise == Otherwise::GiveUp && tenure.needs_intent();
    if tenure.ttl_session()?.is_some_and(|session| polls && !session.state().ended) {
        let held = call.state(Op::Get { id: claim.clone() }).await.map_err(harmless)?.found;
        if held.is_some_and(|held| held.owner().is_some()) {
            return Ok(None);
        }
    }
    let Some(announced) = tenure.announce(call, claim).await.map_err(harmless)? else {
        return Ok(attempts.await.map_err(harmless)?.map(Holding::granted));
    };
    let error = match attempts.await {
        Ok(Some(won)) => match announced.grant(call).await {
            Ok(grant) => return Ok(Some(Holding::new(announced.scope, grant, won.token()))),
            Err(error) => Some(error),
        },
        other => other.err(),
    };
    let effect = announced.withdraw(call).await;
    // A copy of the put can still win until the withdrawal is chosen.
    let error = error.or((effect != Effect::None).then_some(Error::timeout(effect)));
    error.map_or(Ok(None), |error| Err(failed(error, effect)))
}

/// Acquires the lock's `key` exclusively with `put`.
pub(super) fn take(
    call: &Call,
    tenure: &Tenure,
    key: Key,
    put: Put,
    otherwise: Otherwise,
) -> impl Future<Output = Result<Try, Error>> {
    take_in(LOCKS, call, tenure, key, put, otherwise)
}

/// Requests a claim that has only one key: a leadership or a name.
pub(super) async fn request_key(
    call: Call,
    mut tenure: Tenure,
    bucket: &'static str,
    name: String,
    value: Value,
    otherwise: Otherwise,
) -> Result<Option<Holding>, Error> {
    let (key, put) = (Key::new(&name)?, call.cluster.put(&name, value).library(bucket));
    let claim = KeyId::of(&Bucket::system(bucket), &key);
    tenure.line_up(&call, &claim);
    let attempts =
        pin!(async { take_in(bucket, &call, &tenure, key, put, otherwise).await.map(Try::granted) });
    request(&call, &tenure, &claim, otherwise, attempts).await
}

/// Acquires a claim that consists of `key` in a system bucket, with `put`.
async fn take_in(
    bucket: &'static str,
    call: &Call,
    tenure: &Tenure,
    key: Key,
    put: Put,
    otherwise: Otherwise,
) -> Result<Try, Error> {
    let put = match otherwise {
        Otherwise::Wait => put.in_turn(Turn::Last),
        Otherwise::GiveUp => put,
        Otherwise::Steal => {
            let thief = Thief::of_key(call, tenure, KeyId::of(&Bucket::system(bucket), &key)).await?;
            let opened = Opened::default();
            let taken = pin!(wait_for(call, tenure, &opened, put.in_turn(Turn::First)));
            return steal(bucket, call, key, &opened, taken, &thief).await;
        }
    };
    wait_for(call, tenure, &Opened::default(), put).await
}

/// Evicts the entries of `key` until `taken`, a put that queues first, has returned. That sets `opened` as it is sent.
pub(super) async fn steal(
    bucket: &'static str,
    call: &Call,
    key: Key,
    opened: &Opened,
    mut taken: Pin<&mut (dyn Future<Output = Result<Try, Error>> + Send)>,
    thief: &Thief<'_>,
) -> Result<Try, Error> {
    let own = || opened.lock().unwrap_or_else(PoisonError::into_inner);
    let mut states = call.cluster.watch(key).library(bucket);
    loop {
        // The watch starts once the put has been sent. It is polled after the put, so that wait needs no waker.
        let next = poll_fn(|cx| if own().is_some() { states.poll_next_unpin(cx) } else { Poll::Pending });
        let state = match select(taken.as_mut(), next).await {
            Either::Left((taken, _)) => return taken,
            Either::Right((state, _)) => state.ok_or(Error::Closed)??,
        };
        let is_own = |found: &Found| own().as_ref().is_some_and(|own| found.leases().contains(own));
        let Some(rival) = state.found.filter(|found| found.owner().is_some() && !is_own(found)) else {
            continue;
        };
        match select(taken.as_mut(), pin!(thief.evict_rival(call, &rival))).await {
            // The put can win before the eviction's last step.
            Either::Left((Ok(taken), eviction)) => return eviction.await.map(|()| taken),
            Either::Left((Err(error), _)) => return Err(error),
            Either::Right((evicted, _)) => evicted?,
        }
    }
}
