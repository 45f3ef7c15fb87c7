//! The path of a lock request. It starts at the lock's own key, and what it finds there decides the rest.
//!
//! | Entry | Meaning |
//! |---|---|
//! | Attached to a session | An exclusive holder, which the request waits for |
//! | Mutable | The counter of the lock's [line](super::line) |
//! | Permanent | A marker: the lock's [gate](super::gate) stands in for its key |

use std::pin::pin;

use futures::future::{Either, select};

use super::gate::{Gate, put_marker};
use super::holding::{Holding, Try};
use super::line::entry::Capacity;
use super::line::{Counter, Exit};
use super::taking::{Otherwise, take};
use super::tenure::Tenure;
use crate::api::call::Call;
use crate::types::{Bucket, Error, Key, KeyId, LOCKS, Value};
use crate::wire::Turn;
use crate::wire::versions::HAS_LINES;

/// A lock request that is running.
pub(super) struct Request<'a> {
    pub(super) call: &'a Call,
    pub(super) tenure: &'a Tenure,
    pub(super) name: &'a str,
    /// The holder's description of itself.
    pub(super) holder: Value,
    pub(super) capacity: Capacity,
    pub(super) otherwise: Otherwise,
}

impl Request<'_> {
    /// Returns `None` if the lock is not available, and the request does not wait.
    pub(super) async fn acquire(&self) -> Result<Option<Holding>, Error> {
        let needs_line = self.needs_line().await?;
        let mut gate: Option<Gate<'_>> = None;
        loop {
            let key = gate.as_ref().map_or_else(|| Key::new(self.name), Gate::key)?;
            let tried = match &gate {
                _ if needs_line => self.put_counter(key.clone()).await?,
                Some(gate) => gate.pass().await?,
                None if self.capacity == Capacity::Unlimited => put_marker(self).await?,
                None => {
                    let put = self.call.cluster.put(key.clone(), self.holder.clone()).library(LOCKS);
                    take(self.call, self.tenure, key.clone(), put, self.otherwise).await?
                }
            };
            let (found, session) = match tried {
                Try::Granted(holding) => return Ok(Some(holding)),
                Try::Taken(found, session) => (found, session),
                Try::Declined => return Ok(None),
                Try::Interrupted => continue,
            };
            if found.entry().is_permanent() && gate.is_none() {
                gate = Some(Gate::behind(self, &found));
                continue;
            }
            if !found.entry().is_mutable() {
                return Ok(None);
            }
            let (id, offset) =
                (KeyId::new(Bucket::system(LOCKS), key), gate.as_ref().map_or(0, Gate::first_token));
            let session =
                if let Some(session) = session { session } else { self.tenure.open(self.call).await? };
            // Boxed to keep the future of an exclusive lock small.
            match Box::pin(self.stand_in_line(Counter { id, found, offset }, session)).await? {
                Exit::Granted(holding) => return Ok(Some(holding)),
                Exit::Declined => return Ok(None),
                Exit::Interrupted => {}
            }
        }
    }

    /// Whether the request has to create the counter if there is none.
    async fn needs_line(&self) -> Result<bool, Error> {
        if self.capacity == Capacity::EXCLUSIVE {
            return Ok(false);
        }
        let is_enabled = self.call.has_finished_upgrade(HAS_LINES).await?;
        if !is_enabled && self.capacity != Capacity::Unlimited {
            let why = "a lock with a limit needs a finished upgrade: upgrade all seats, and then run `paxoskv upgrade \
                       --finish`, or call finish_upgrade (finishUpgrade in JavaScript)";
            return Err(Error::Unsupported { why: why.into() });
        }
        Ok(is_enabled)
    }

    /// Queues for `key` like an exclusive request, but with an entry that belongs to nobody.
    async fn put_counter(&self, key: Key) -> Result<Try, Error> {
        let (call, session) = (self.call, self.tenure.open(self.call).await?);
        let Some(grant) = session.grant() else { return Ok(Try::Interrupted) };
        let put = async {
            let mut nonce = call.new_nonce().await?;
            loop {
                let put = call.cluster.put(key.clone(), Value::yes()).library(LOCKS).due(call.due);
                let put = if self.otherwise == Otherwise::GiveUp { put } else { put.in_turn(Turn::Last) };
                self.tenure.enter(call).await;
                match put.erasable_as(nonce).mutable().await {
                    // An ordinary nonce can perish in the queue.
                    Err(Error::LeaseEnded) => nonce = call.lasting_nonce(),
                    Err(Error::Timeout { .. }) if !call.is_due() => {}
                    chosen => return chosen,
                }
            }
        };
        let chosen = match select(pin!(put), pin!(session.until(move |state| grant.loss(state)))).await {
            Either::Left((chosen, _)) => chosen?,
            Either::Right(_) => return Ok(Try::Interrupted),
        };
        Ok(Try::Taken(chosen.found().clone(), Some(session)))
    }
}
