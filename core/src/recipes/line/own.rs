//! A request's own entry in a line.

use std::future::IntoFuture;

use super::entry::{LineValue, Stage};
use crate::api::Session;
use crate::api::call::{BoxFuture, Call};
use crate::recipes::request::Request;
use crate::types::{Bucket, Error, Key, KeyId, KeyVersion, LOCKS, Lease, RequestId, Value};
use crate::wire::Op;

/// Each time that a key is taken, a request chooses among this many times more.
const SPREAD: u64 = 16;

pub(super) struct OwnEntry<'a> {
    call: &'a Call,
    key: KeyId,
    request: RequestId,
    version: KeyVersion,
    value: LineValue,
}

impl<'a> OwnEntry<'a> {
    /// Puts the entry. A node reuses its keys, so that a busy lock does not leave a vacant one for each request.
    pub(super) async fn enter(request: &Request<'a>, session: &Session) -> Result<Self, Error> {
        let (call, max_holders, holder) = (request.call, request.max_holders, request.holder.clone());
        let value = LineValue { max_holders, stage: Stage::Arrived, since: call.cluster.unix_ms(), holder };
        let (mut slot, mut slots) = (0, 1_u64);
        loop {
            let key = Key::in_line(request.name, max_holders.class(), call.node_number(), slot);
            let nonce = call.new_nonce().await?;
            let put = call.cluster.put(key.clone(), Value::from_wire(&value)).library(LOCKS).due(call.due);
            match put.erasable_as(nonce).mutable().bound_to(session).await {
                Ok(chosen) if chosen.won() => {
                    let key = KeyId::of(&Bucket::system(LOCKS), &key);
                    return Ok(Self {
                        call,
                        key,
                        request: RequestId(nonce),
                        version: chosen.version(),
                        value,
                    });
                }
                Ok(_) => slots = slots.saturating_mul(SPREAD),
                Err(Error::Timeout { .. }) if !call.is_nearly_due() => {}
                Err(error) => return Err(error),
            }
            // A late copy of the put could still win, and would never publish a ticket.
            call.end_in_background(Lease::Latch { nonce });
            slot = u128::from_be_bytes(call.cluster.random()) as u64 % slots;
        }
    }

    pub(super) fn id(&self) -> RequestId {
        self.request
    }

    pub(super) fn node_session(&self) -> BoxFuture<Session> {
        self.call.cluster.session().due(self.call.due).into_future()
    }

    /// Fails with `LeaseEnded` if the entry has been erased.
    pub(super) async fn advance(&mut self, stage: Stage) -> Result<(), Error> {
        self.value.stage = stage;
        let swapped = self.call.swap(self.key.clone(), self.version, Value::from_wire(&self.value)).await?;
        self.version = swapped.filter(|swapped| swapped.won()).ok_or(Error::LeaseEnded)?.version();
        Ok(())
    }

    /// Fails with `LeaseEnded` if the entry has ended.
    pub(super) async fn check(&self) -> Result<(), Error> {
        let found = self.call.state(Op::Get { id: self.key.clone() }).await?.found;
        found.filter(|found| found.entry().request == self.request).map(drop).ok_or(Error::LeaseEnded)
    }

    /// Ends the entry, whose session may go on.
    pub(super) fn abandon(self) {
        self.call.end_in_background(Lease::own_latch(self.request));
    }
}
