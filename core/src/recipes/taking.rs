//! Exclusive acquisition of a key: by waiting, trying once or stealing.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::PoisonError;
use std::task::Poll;

use futures::StreamExt;
use futures::future::{Either, select};

use super::holding::{Holding, Opened, Try, request, wait_for};
use super::tenure::Tenure;
use crate::api::call::Call;
use crate::api::{Found, Put};
use crate::types::{Bucket, Effect, Error, Key, KeyId, Lease, Value};
use crate::wire::Turn;

/// The system bucket for locks.
pub(super) const BUCKET: &str = "$lock";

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

impl Otherwise {
    /// The error of a failed request. A thief may have ended sessions before it failed.
    pub(super) fn failed(self, error: Error) -> Error {
        if self == Self::Steal { error.with_effect(Effect::Unknown) } else { error }
    }
}

/// Acquires the lock's `key` exclusively with `put`.
pub(super) fn take(
    call: &Call,
    tenure: &Tenure,
    key: Key,
    put: Put,
    otherwise: Otherwise,
) -> impl Future<Output = Result<Try, Error>> {
    take_in(BUCKET, call, tenure, key, put, otherwise)
}

/// Requests a claim that has only one key: a leadership or a name.
pub(super) async fn request_key(
    call: Call,
    tenure: Tenure,
    bucket: &'static str,
    name: String,
    value: Value,
    otherwise: Otherwise,
) -> Result<Option<Holding>, Error> {
    let (key, put) = (Key::new(&name)?, call.cluster.put(&name, value).library(bucket));
    let claim = KeyId::of(&Bucket::system(bucket), &key);
    let attempts =
        pin!(async { take_in(bucket, &call, &tenure, key, put, otherwise).await.map(Try::granted) });
    request(&call, &tenure, claim, attempts).await.map_err(|error| otherwise.failed(error))
}

/// Acquires `key` of a system bucket exclusively with `put`.
async fn take_in(
    bucket: &'static str,
    call: &Call,
    tenure: &Tenure,
    key: Key,
    put: Put,
    otherwise: Otherwise,
) -> Result<Try, Error> {
    let own = Opened::default();
    let put = match otherwise {
        Otherwise::Wait => put.in_turn(Turn::Last),
        Otherwise::GiveUp => put,
        Otherwise::Steal => put.in_turn(Turn::First),
    };
    let taken = pin!(wait_for(call, tenure, &own, put));
    if otherwise != Otherwise::Steal {
        return taken.await;
    }
    match select(taken, pin!(end_holders(call, bucket, key, &own))).await {
        Either::Left((taken, _)) => taken,
        Either::Right((error, _)) => Err(error),
    }
}

/// Ends each holder's session, starting once this attempt's put has been sent. It is polled together with the put, so
/// the first wait needs no waker.
async fn end_holders(call: &Call, bucket: &'static str, key: Key, own: &Opened) -> Error {
    let own = || *own.lock().unwrap_or_else(PoisonError::into_inner);
    poll_fn(|_| if own().is_some() { Poll::Ready(()) } else { Poll::Pending }).await;
    let mut states = call.cluster.watch(key).library(bucket);
    while let Some(state) = states.next().await {
        let holder = state.map(|state| state.found);
        let ended = match holder {
            Ok(Some(holder)) if holder.owner() != own() => depose(call, &holder).await,
            other => other.map(drop),
        };
        if let Err(error) = ended {
            return error;
        }
    }
    Error::Closed
}

/// Ends a holder's session, and the stand-in that may hold the claim for it.
pub(super) async fn depose(call: &Call, holder: &Found) -> Result<(), Error> {
    let Some(session) = holder.leases().iter().find_map(Lease::session) else { return Ok(()) };
    if session != session.principal() {
        call.end(session.principal().lease()).await?;
    }
    call.end(session.lease()).await
}
