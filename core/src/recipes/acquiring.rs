//! The path of a lock request. It starts at the lock's own key, and what it finds there decides the rest.
//!
//! | Entry | Meaning |
//! |---|---|
//! | Attached to a session | An exclusive holder, which the request waits for |
//! | Mutable | The counter of the lock's [line](super::line) |
//! | Permanent | A marker: the lock's [gate](super::marked) stands in for its key |

use std::pin::pin;

use futures::future::{Either, select};

use super::holding::{Holding, Try};
use super::line::Counter;
use super::request::{MaxHolders, Request};
use super::taking::{Otherwise, take};
use super::{gate, marked};
use crate::types::{Bucket, Error, Key, KeyId, LOCKS, Value};
use crate::wire::Turn;
use crate::wire::versions::HAS_LINES;

impl Request<'_> {
    /// Returns `None` if the lock is not available, and the request does not wait.
    pub(super) async fn acquire(&self) -> Result<Option<Holding>, Error> {
        let needs_line = self.needs_line().await?;
        // The key that the request queues for, and what is added to its tokens once that is the gate.
        let (mut id, mut first_token) = (KeyId::new(Bucket::system(LOCKS), Key::new(self.name)?), None);
        loop {
            let tried = match first_token {
                _ if needs_line => self.put_counter(&id).await?,
                Some(first_token) => gate::acquire(self, first_token).await?,
                None if self.max_holders == MaxHolders::Unlimited => gate::put_marker(self).await?,
                None => {
                    let put = self.call.cluster.put(id.to_key(), self.holder.clone()).library(LOCKS);
                    take(self.call, self.tenure, id.to_key(), put, self.otherwise).await?
                }
            };
            let tried = match tried {
                Try::Taken(marker, _) if marker.entry().is_permanent() && first_token.is_none() => {
                    self.tenure.move_to_gate();
                    (id, first_token) = (marked::gate(self.name)?, Some(marked::first_token(&marker)));
                    continue;
                }
                Try::Taken(found, session) if found.entry().is_mutable() => {
                    let counter = Counter { id: id.clone(), found, offset: first_token.unwrap_or(0) };
                    let session = if let Some(session) = session {
                        session
                    } else {
                        self.tenure.open(self.call).await?
                    };
                    // Boxed to keep the future of an exclusive lock small.
                    Box::pin(self.stand_in_line(counter, session)).await?
                }
                other => other,
            };
            match tried {
                Try::Granted(holding) => return Ok(Some(holding)),
                Try::Taken(..) | Try::Declined => return Ok(None),
                Try::Interrupted => {}
            }
        }
    }

    /// Whether the request has to create the counter if there is none.
    async fn needs_line(&self) -> Result<bool, Error> {
        if self.max_holders == MaxHolders::EXCLUSIVE {
            return Ok(false);
        }
        let is_enabled = self.call.has_finished_upgrade(HAS_LINES).await?;
        if !is_enabled && self.max_holders != MaxHolders::Unlimited {
            let why = "a lock with a limit needs a finished upgrade: upgrade all seats, and then run `paxoskv upgrade \
                       --finish`, or call finish_upgrade (finishUpgrade in JavaScript)";
            return Err(Error::Unsupported { why: why.into() });
        }
        Ok(is_enabled)
    }

    /// Queues for a key like an exclusive request, but with an entry that belongs to nobody.
    async fn put_counter(&self, id: &KeyId) -> Result<Try, Error> {
        let (call, session) = (self.call, self.tenure.open(self.call).await?);
        let Some(grant) = session.grant() else { return Ok(Try::Interrupted) };
        let put = async {
            let mut nonce = call.new_nonce().await?;
            loop {
                let put = call.cluster.put(id.to_key(), Value::yes()).library(LOCKS).due(call.due);
                let put = if self.otherwise == Otherwise::GiveUp { put } else { put.in_turn(Turn::Last) };
                self.tenure.enter(call).await;
                match put.erasable_as(nonce).mutable().await {
                    // An ordinary nonce can perish in the queue.
                    Err(Error::LeaseEnded) => nonce = call.lasting_nonce(),
                    Err(Error::Timeout { .. }) if !call.is_nearly_due() => {}
                    // A reader of the earlier recipe only passes through the gate.
                    Ok(other)
                        if other.found().entry().is_awaited() && other.found().entry().is_erasable() =>
                    {
                        call.state_after(id.clone(), other.found()).await?;
                    }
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
