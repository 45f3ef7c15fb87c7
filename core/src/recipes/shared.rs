//! Shared locks (`docs/internals/protocol.md#derived-operations`).
//!
//! A shared lock has a *gate*, the key `[name]`, and *places*, the keys `[name, 0]`, `[name, 1]` and so on. An
//! exclusive holder takes the gate, waits for all places to become vacant, and keeps the gate. A shared holder keeps
//! the gate only while it takes a place.
//!
//! The lock's own key has a permanent marker. A shared holder takes the first vacant place, with the gate's session. An
//! exclusive one lists the places that are taken. The token derives from the gate's generation and exceeds all tokens
//! of the original key.

use std::pin::pin;

use futures::future::{Either, select};

use super::holders::{BUCKET, Place, gate, place, places, with_number};
use super::holding::{Holding, Try, put_unless_lost};
use super::stealing::Thief;
use super::taking::{Otherwise, steal, take};
use super::tenure::Tenure;
use crate::api::call::Call;
use crate::api::{Consistency, Put, Session};
use crate::rules::Rules;
use crate::types::{Error, Generation, Grant, Key, Lease, NONCES_LAST, Value};
use crate::wire::{Op, Turn, Version};

/// A lock that has been requested in shared mode at least once.
pub(super) struct Shareable<'a> {
    pub(super) call: &'a Call,
    pub(super) tenure: &'a Tenure,
    pub(super) name: &'a str,
    /// The holder's description of itself.
    pub(super) holder: Value,
    /// Higher than every token issued before the lock became shareable.
    pub(super) first_token: u64,
}

impl Shareable<'_> {
    /// Acquires the lock exclusively. Returns `None` if it is held and `otherwise` is `GiveUp`.
    pub(super) async fn alone(&self, otherwise: Otherwise) -> Result<Option<Holding>, Error> {
        let thief = match otherwise {
            Otherwise::Steal => Some(Thief::of_shareable(self.call, self.tenure, self.name).await?),
            Otherwise::Wait | Otherwise::GiveUp => None,
        };
        loop {
            let (key, put) = (self.gate()?, self.put_gate()?);
            let taken = match &thief {
                Some(thief) => steal(BUCKET, self.call, self.tenure, key, put, thief).await?,
                None => take(self.call, self.tenure, key, put, otherwise).await?,
            };
            let gate = match taken {
                Try::Granted(gate) => gate,
                Try::Taken(_) | Try::Interrupted => return Ok(None),
            };
            let are_left =
                match select(pin!(self.leave_places(otherwise, thief.as_ref())), pin!(gate.lost())).await {
                    Either::Left((are_left, _)) => Some(are_left?),
                    Either::Right(_) => None,
                };
            match are_left {
                Some(true) if self.is_evicted(&gate).await? => return Err(Error::LeaseEnded),
                Some(true) => {
                    let token = self.token(gate.token());
                    return Ok(Some(gate.with_token(token)));
                }
                Some(false) => return gate.close_until(self.call.due).await.map(|()| None),
                None => {}
            }
        }
    }

    /// Whether a thief has taken the gate from a remote client's request, and so may be what vacated the places. The
    /// client's session lives on, so it would never learn that it had lost the lock.
    async fn is_evicted(&self, held: &Holding) -> Result<bool, Error> {
        if !self.tenure.is_delegated
            || !held.session().is_scope()
            || !Rules::of_thread().remote_holders_learn_of_theft()
        {
            return Ok(false);
        }
        Ok(self.call.state(Op::Get { id: gate(self.name)? }).await?.generation != held.token())
    }

    /// Acquires the lock in shared mode. Returns `None` if an exclusive request has the gate and `otherwise` is
    /// `GiveUp`.
    ///
    /// The gate and the place share one session. With two, a holder that was deposed at the gate would still hold its
    /// place through the other session, and would never be notified that it had lost the lock.
    pub(super) async fn with_others(&self, otherwise: Otherwise) -> Result<Option<Holding>, Error> {
        let (now, mut has_waited) = (|| self.call.cluster.now(), false);
        loop {
            let session = self.tenure.open(self.call).await?;
            let Some(grant) = session.grant() else { continue };
            // An ordinary nonce can perish in the queue.
            let nonce = if has_waited { self.call.lasting_nonce() } else { self.call.new_nonce().await? };
            let put =
                self.put_gate()?.erasable_as(nonce).bound_to(&session).due(self.call.due).in_turn(Turn::Last);
            let started = now();
            self.tenure.enter(self.call).await;
            let gate = match select(
                pin!(put_unless_lost(&session, grant, put)),
                pin!(self.refusal(otherwise)),
            )
            .await
            {
                Either::Left((Ok(None) | Err(Error::LeaseEnded), _))
                    if now().saturating_sub(started) > NONCES_LAST / 4 =>
                {
                    has_waited = true;
                    None
                }
                Either::Left((gate, _)) => gate?,
                Either::Right((refusal, _)) => return refusal.map(|()| None),
            };
            let Some(gate) = gate else { continue };
            if !gate.won() {
                return Ok(None);
            }
            let token = self.token(gate.generation());
            let is_there = self.take_place(&session, grant, token).await?;
            self.call.end(Lease::own_latch(gate.found().entry().request)).await?;
            // Do not return a lock that was lost during acquisition.
            if is_there && grant.loss(session.state()).is_none() {
                return Ok(Some(Holding::new(session, grant, token)));
            }
        }
    }

    /// Resolves when a shared request should give up. Even one that does not wait queues behind other shared requests,
    /// which only pass through the gate.
    async fn refusal(&self, otherwise: Otherwise) -> Result<(), Error> {
        if otherwise != Otherwise::GiveUp {
            return std::future::pending().await;
        }
        let mut op = Op::Get { id: gate(self.name)? };
        loop {
            let state = self.call.state(op).await?;
            // Only shared requests make the gate erasable.
            if state.found.as_ref().is_some_and(|found| !found.entry().is_erasable()) {
                return Ok(());
            }
            op = Op::Watch { id: gate(self.name)?, after: state.version() };
        }
    }

    fn token(&self, gate: Generation) -> Generation {
        Generation(self.first_token.saturating_add(gate.0))
    }

    /// Takes the first vacant place. The caller holds the gate, so only a seat's outdated listing makes a put lose.
    async fn take_place(&self, session: &Session, grant: Grant, token: Generation) -> Result<bool, Error> {
        let taken = places(self.call, self.name, Consistency::Local).await?;
        let (holder, mut taken) = (with_number(token.0, &self.holder)?, taken.iter().peekable());
        for vacant in (0..).filter(|number| taken.next_if(|place| place.number == *number).is_none()) {
            let put =
                self.call.cluster.put(place(self.name, vacant)?.to_key(), holder.clone()).library(BUCKET);
            match put_unless_lost(session, grant, put.bound_to(session).due(self.call.due)).await? {
                Some(chosen) if !chosen.won() => {}
                chosen => return Ok(chosen.is_some()),
            }
        }
        Ok(false)
    }

    /// Returns whether all places are vacant, after waiting for or evicting their holders as `otherwise` requires.
    async fn leave_places(&self, otherwise: Otherwise, thief: Option<&Thief<'_>>) -> Result<bool, Error> {
        for Place { number, found } in places(self.call, self.name, Consistency::Quorum).await? {
            let mut held = Some(found);
            while let Some(found) = held {
                match thief {
                    Some(thief) => thief.evict_holder(self.call, &found).await?,
                    None if otherwise == Otherwise::GiveUp => return Ok(false),
                    None => {}
                }
                let after = Version { generation: found.generation(), valued: true };
                held = self.call.state(Op::Watch { id: place(self.name, number)?, after }).await?.found;
            }
        }
        Ok(true)
    }

    fn gate(&self) -> Result<Key, Error> {
        Key::new(&(self.name,))
    }

    fn put_gate(&self) -> Result<Put, Error> {
        let holder = with_number(self.first_token, &self.holder)?;
        Ok(self.call.cluster.put(self.gate()?, holder).library(BUCKET))
    }
}
