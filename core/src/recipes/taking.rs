//! Exclusive acquisition of a key: by waiting, trying once or stealing.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::PoisonError;
use std::task::Poll;

use futures::StreamExt;
use futures::future::{Either, select};

use super::holding::{Opened, Try, wait_for};
use super::tenure::Tenure;
use crate::api::Put;
use crate::api::call::Call;
use crate::types::{Error, Key};
use crate::wire::Turn;

/// The system bucket for locks.
pub(super) const BUCKET: &str = "$lock";

/// What to do if someone else holds the lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Otherwise {
    Wait,
    GiveUp,
    Steal,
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

/// Acquires `key` of a system bucket exclusively with `put`.
pub(super) async fn take_in(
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
        let holder = state.map(|state| state.found.and_then(|found| found.owner()));
        let ended = match holder {
            Ok(Some(holder)) if Some(holder) != own() => call.end(holder.lease()).await,
            other => other.map(drop),
        };
        if let Err(error) = ended {
            return error;
        }
    }
    Error::Closed
}
