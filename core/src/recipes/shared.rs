//! Locks that many may hold at one time (`docs/internals/protocol.md#derived-operations`).
//!
//! Such a lock has a *gate*, the key `[name]`, and *places*, the keys `[name, 0]`, `[name, 1]` and so on. A holder that is alone
//! keeps the gate, after all places have become vacant. A holder among others has a place, and has had the gate for as long as it
//! took to take that.

use std::pin::pin;

use futures::future::{Either, select};

use super::holding::{Holding, Try, put_unless_lost};
use super::taking::{BUCKET, Otherwise, take};
use crate::api::call::Call;
use crate::api::{Chosen, Listed, Put, Session, State};
use crate::codec::{Reader, Writer};
use crate::types::{Bucket, Error, Generation, Grant, Key, KeyId, Lease, Value};
use crate::wire::{Op, Turn, Version};

/// A lock that was wanted by many at least once, and can be since then.
pub(super) struct Shareable<'a> {
    pub(super) call: &'a Call,
    pub(super) name: &'a str,
    /// The holder's description of itself.
    pub(super) holder: Value,
    /// Higher than all fencing tokens before.
    pub(super) first_token: u64,
}

impl Shareable<'_> {
    /// Has the lock alone; `None` where it was only tried, and others have it.
    pub(super) async fn alone(&self, otherwise: Otherwise) -> Result<Option<Holding>, Error> {
        loop {
            let gate = match take(self.call, self.gate()?, self.put_gate()?, otherwise).await? {
                Try::Granted(gate) => gate,
                Try::Taken(_) | Try::Interrupted => return Ok(None),
            };
            let are_left = match select(pin!(self.leave_places(otherwise)), pin!(gate.lost())).await {
                Either::Left((are_left, _)) => Some(are_left?),
                Either::Right(_) => None,
            };
            match are_left {
                Some(true) => {
                    let token = self.token(gate.token());
                    return Ok(Some(gate.with_token(token)));
                }
                Some(false) => return gate.close_until(self.call.due).await.map(|()| None),
                None => {}
            }
        }
    }

    /// Has the lock with others; `None` where it was only tried, and somebody has it alone.
    pub(super) async fn with_others(&self, otherwise: Otherwise) -> Result<Option<Holding>, Error> {
        loop {
            let session = self.call.cluster.open_session().due(self.call.due).await?;
            let Some(grant) = Grant::new(session.state()) else { continue };
            let mut put = self.put_gate()?.erasable().bound_to(&session).due(self.call.due);
            if otherwise != Otherwise::GiveUp {
                put = put.in_turn(Turn::Last);
            }
            let Some(gate) = put_unless_lost(&session, grant, put).await? else { continue };
            // Only those who are on their way to a place let the gate be opened.
            let latch = gate.found().leases().iter().find(|lease| matches!(lease, Lease::Latch { .. }));
            match latch {
                None => return Ok(None),
                Some(_) if !gate.won() => self.wait_for_gate(&gate).await?,
                Some(latch) => {
                    let token = self.token(gate.generation());
                    let is_there = self.take_place(&session, grant, token).await?;
                    self.call.end(latch.clone()).await?;
                    // A lock that was lost on the way is not handed out.
                    if is_there && grant.loss(session.state()).is_none() {
                        return Ok(Some(Holding::new(session, grant, token)));
                    }
                }
            }
        }
    }

    /// Waits until another sharer's entry has left the gate. Its latch alone does not tell: a sharer that is cancelled
    /// or lost never opens the latch, and leaves when its session ends.
    async fn wait_for_gate(&self, taken: &Chosen) -> Result<(), Error> {
        let id = KeyId::new(Bucket::system(BUCKET), self.gate()?);
        let after = Version { generation: taken.generation(), valued: true };
        self.call.state(Op::Watch { id, after }).await.map(drop)
    }

    fn token(&self, gate: Generation) -> Generation {
        Generation(self.first_token.saturating_add(gate.0))
    }

    /// Takes the first vacant place. Whoever does so has the gate, so nobody else takes one.
    async fn take_place(&self, session: &Session, grant: Grant, token: Generation) -> Result<bool, Error> {
        let places = self.places().await?;
        let vacant = places.iter().position(|place| place.found.is_none()).unwrap_or(places.len());
        let holder = with_number(token.0, &self.holder)?;
        let put = self.call.cluster.put(&(self.name, vacant), holder).library(BUCKET);
        let put = put_unless_lost(session, grant, put.bound_to(session).due(self.call.due)).await?;
        Ok(put.is_some_and(|put| put.won()))
    }

    /// Waits until nobody has a place any more; or makes them leave, or says whether nobody has.
    async fn leave_places(&self, otherwise: Otherwise) -> Result<bool, Error> {
        for (place, mut state) in self.places().await?.into_iter().enumerate() {
            while let Some(found) = &state.found {
                match (otherwise, found.owner()) {
                    (Otherwise::GiveUp, _) => return Ok(false),
                    (Otherwise::Steal, Some(holder)) => self.call.end(holder.lease()).await?,
                    _ => {}
                }
                state = self.call.state(Op::Watch { id: self.place(place)?, after: state.version() }).await?;
            }
        }
        Ok(true)
    }

    /// The states of all places that were ever taken. Before one is taken, all before it have been.
    async fn places(&self) -> Result<Vec<State>, Error> {
        let mut places = Vec::new();
        loop {
            let place = self.call.state(Op::Get { id: self.place(places.len())? }).await?;
            if place.version() == Version::default() {
                return Ok(places);
            }
            places.push(place);
        }
    }

    fn gate(&self) -> Result<Key, Error> {
        Key::new(&(self.name,))
    }

    fn put_gate(&self) -> Result<Put, Error> {
        let holder = with_number(self.first_token, &self.holder)?;
        Ok(self.call.cluster.put(self.gate()?, holder).library(BUCKET))
    }

    fn place(&self, place: usize) -> Result<KeyId, Error> {
        Ok(KeyId::new(Bucket::system(BUCKET), Key::new(&(self.name, place))?))
    }
}

/// The holder's description of itself, with a number for its fencing token.
fn with_number(number: u64, holder: &Value) -> Result<Value, Error> {
    let mut both = Writer::new();
    both.array(2);
    both.uint(number);
    both.raw(holder.cbor());
    Value::from_cbor(both.finish())
}

/// The holder that a key of the bucket of locks stands for, by the lock's name and with its fencing token.
pub(super) fn holder(listed: Listed) -> Option<Listed> {
    let mut key = Reader::new(listed.key.cbor());
    let is_gate = match key.array() {
        Ok(1) => true,
        Ok(2) => false,
        // A lock that only one at a time has wanted so far; otherwise its key stays.
        _ => return listed.found.owner().is_some().then_some(listed),
    };
    let mut both = Reader::new(listed.found.cbor());
    both.array_of(2).ok()?;
    let number = both.uint().ok()?;
    let token = if is_gate { number.saturating_add(listed.found.generation().0) } else { number };
    let holder = Value::from_cbor(listed.found.cbor().get(both.position()..)?).ok()?;
    let is_entering = listed.found.leases().len() > 1;
    let found = listed.found.with_answer(holder).with_token(Generation(token));
    (!is_entering).then_some(Listed { key: Key::new(key.text().ok()?).ok()?, found })
}

/// The same for a key that is a place.
pub(super) fn sharer(listed: Listed) -> Option<Listed> {
    Reader::new(listed.key.cbor()).array_of(2).ok().and_then(|()| holder(listed))
}
