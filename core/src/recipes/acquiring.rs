//! The path of a lock request. It starts at the lock's own key, and what it finds there decides the rest.
//!
//! | Entry | Meaning |
//! |---|---|
//! | Attached to a session | An exclusive holder, which the request waits for |
//! | Mutable | The counter of the lock's [line](super::line) |
//! | Permanent | A marker: the lock's [gate](super::marked) stands in for its key |

use std::pin::pin;
use std::sync::PoisonError;

use futures::future::{Either, select};

use super::holding::{Holding, Opened, Try};
use super::line::Counter;
use super::marked;
use super::request::{MaxHolders, Request};
use super::stealing::Thief;
use super::taking::{Otherwise, steal, take};
use crate::types::{Bucket, Error, Key, KeyId, LOCKS, Value};
use crate::wire::Turn;

impl Request<'_> {
    /// Returns `None` if the lock is not available, and the request does not wait.
    pub(super) async fn acquire(&self) -> Result<Option<Holding>, Error> {
        // The key that the request queues for, and what is added to its tokens once that is the gate.
        let (mut id, mut first_token) = (KeyId::new(Bucket::system(LOCKS), Key::new(self.name)?), None);
        loop {
            let tried = if first_token.is_none() && self.max_holders == MaxHolders::EXCLUSIVE {
                let put = self.call.cluster.put(id.to_key(), self.holder.clone()).library(LOCKS);
                take(self.call, self.tenure, id.to_key(), put, self.otherwise).await?
            } else {
                Box::pin(self.find_counter(&id)).await?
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

    /// Creates the counter in the lock's own key or its gate, unless it exists. A thief gets here only at a gate.
    async fn find_counter(&self, id: &KeyId) -> Result<Try, Error> {
        self.call.announce_lines().await?;
        let opened = Opened::default();
        let put = pin!(self.put_counter(id, &opened));
        if self.otherwise != Otherwise::Steal {
            return put.await;
        }
        let thief = Thief::at_gate(self.call, self.tenure, self.name).await?;
        steal(LOCKS, self.call, id.to_key(), &opened, put, &thief).await
    }

    /// Queues for a key like an exclusive request, but with an entry that belongs to nobody.
    async fn put_counter(&self, id: &KeyId, opened: &Opened) -> Result<Try, Error> {
        let (call, session) = (self.call, self.tenure.open(self.call).await?);
        let Some(grant) = session.grant() else { return Ok(Try::Interrupted) };
        let put = async {
            let mut nonce = call.new_nonce().await?;
            loop {
                let put = call.cluster.put(id.to_key(), Value::yes()).library(LOCKS).due(call.due);
                let put = match self.otherwise {
                    Otherwise::Wait => put.in_turn(Turn::Last),
                    Otherwise::GiveUp => put,
                    Otherwise::Steal => put.in_turn(Turn::First),
                };
                self.tenure.enter(call).await;
                *opened.lock().unwrap_or_else(PoisonError::into_inner) = Some(session.own_lease());
                match put.erasable_as(nonce).mutable().await {
                    // An ordinary nonce can perish in the queue.
                    Err(Error::LeaseEnded) => nonce = call.lasting_nonce(),
                    Err(Error::Timeout { .. }) if !call.is_nearly_due() => {}
                    // A reader only passes through the gate, and then leaves room for all but exclusive requests.
                    Ok(other)
                        if self.max_holders != MaxHolders::EXCLUSIVE
                            && other.found().entry().is_awaited()
                            && other.found().entry().is_erasable() =>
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
