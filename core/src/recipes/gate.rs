//! Shared locks as the previous release has them, for clusters whose upgrade is not finished.
//!
//! The first shared request [marks](super::marked) the lock. An exclusive holder then takes the gate, waits for all
//! places to become vacant, and keeps the gate. A shared holder keeps the gate only while it takes the first vacant
//! place, with the same session. The token derives from the gate's generation.
//!
//! A release that requires a finished upgrade can delete this module, and put a counter in each vacant gate.

use std::pin::pin;

use futures::future::{Either, select};

use super::holding::{Holding, Try, put_unless_lost};
use super::line::entry::read_slots;
use super::loss_notice::LossNotice;
use super::marked::{gate, name_of_gate, place};
use super::request::{MaxHolders, Request};
use super::stealing::{Thief, end_session, loss_notice};
use super::taking::{Otherwise, steal, take};
use super::tenure::Tenure;
use crate::api::call::Call;
use crate::api::{Consistency, Found, Listed, Put, Session};
use crate::codec::{Reader, Writer};
use crate::rules::Rules;
use crate::types::{Bucket, Error, Generation, Grant, Key, KeyId, LOCKS, Lease, NONCES_LAST, Value};
use crate::wire::{Op, Turn, Version};

/// Writes the marker, for a shared request.
///
/// It must not end a lease instead. If the first shared holder ended a lease to which all locks of this name were
/// attached, that end could still be in flight when another client acquired the lock exclusively.
pub(super) async fn put_marker(request: &Request<'_>) -> Result<Try, Error> {
    let put = request.call.cluster.put(request.name, Value::yes()).library(LOCKS).due(request.call.due);
    let put = if request.otherwise == Otherwise::GiveUp { put } else { put.in_turn(Turn::Last) };
    request.tenure.enter(request.call).await;
    Ok(Try::Taken(put.await?.found().clone(), None))
}

/// Acquires a lock that has a marker, unless its gate has a counter.
pub(super) async fn acquire(request: &Request<'_>, first_token: u64) -> Result<Try, Error> {
    let Request { call, tenure, name, ref holder, max_holders, otherwise } = *request;
    let gate = Gate { call, tenure, name, holder, first_token };
    match max_holders {
        MaxHolders::Unlimited => gate.with_others(otherwise).await,
        MaxHolders::AtMost { .. } => gate.alone(otherwise).await,
    }
}

struct Gate<'a> {
    call: &'a Call,
    tenure: &'a Tenure,
    name: &'a str,
    /// The holder's description of itself.
    holder: &'a Value,
    first_token: u64,
}

impl Gate<'_> {
    async fn alone(&self, otherwise: Otherwise) -> Result<Try, Error> {
        let thief = match otherwise {
            Otherwise::Steal => Some(Thief::at_gate(self.call, self.tenure, self.name).await?),
            Otherwise::Wait | Otherwise::GiveUp => None,
        };
        loop {
            let (key, put) = (self.key()?, self.put_gate()?);
            let taken = match &thief {
                Some(thief) => steal(LOCKS, self.call, self.tenure, key, put, thief).await?,
                None => take(self.call, self.tenure, key, put, otherwise).await?,
            };
            let gate = match taken {
                Try::Granted(gate) => gate,
                other => return Ok(other),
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
                    return Ok(Try::Granted(gate.with_token(token)));
                }
                Some(false) => return gate.close_until(self.call.due).await.map(|()| Try::Declined),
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

    /// The gate and the place share one session. With two, a holder that was deposed at the gate would still hold its
    /// place through the other session, and would never be notified that it had lost the lock.
    async fn with_others(&self, otherwise: Otherwise) -> Result<Try, Error> {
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
                Either::Right((refusal, _)) => return refusal.map(|()| Try::Declined),
            };
            let Some(gate) = gate else { continue };
            if !gate.won() {
                return Ok(Try::Taken(gate.found().clone(), None));
            }
            let token = self.token(gate.generation());
            let is_there = self.take_place(&session, grant, token).await?;
            self.call.end(Lease::own_latch(gate.found().entry().request)).await?;
            // Do not return a lock that was lost during acquisition.
            if is_there && grant.loss(session.state()).is_none() {
                return Ok(Try::Granted(Holding::new(session, grant, token)));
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
        let (holder, mut taken) = (with_number(token.0, self.holder)?, taken.iter().peekable());
        for vacant in (0..).filter(|number| taken.next_if(|place| place.number == *number).is_none()) {
            let put = self.call.cluster.put(place(self.name, vacant)?, holder.clone()).library(LOCKS);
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
                let id = KeyId::new(Bucket::system(LOCKS), place(self.name, number)?);
                held = self.call.state(Op::Watch { id, after }).await?.found;
            }
        }
        Ok(true)
    }

    fn key(&self) -> Result<Key, Error> {
        Key::new(&(self.name,))
    }

    fn put_gate(&self) -> Result<Put, Error> {
        let holder = with_number(self.first_token, self.holder)?;
        Ok(self.call.cluster.put(self.key()?, holder).library(LOCKS))
    }
}

impl<'a> Thief<'a> {
    /// Reads the holders of a lock that has a marker.
    ///
    /// The entry at the gate may have ended before the places were read. It is then never seen again, nor evicted.
    async fn at_gate(call: &Call, tenure: &'a Tenure, name: &'a str) -> Result<Self, Error> {
        let at_gate = call.state(Op::Get { id: gate(name)? }).await?.found;
        let mut victims = sharers(call, name).await?;
        if victims.is_empty() {
            victims.extend(at_gate.filter(|found| !found.entry().is_erasable()));
        }
        let mut thief = Self::of_holders(call, tenure, victims).await?;
        thief.gate_of = Some(name);
        Ok(thief)
    }

    pub(super) async fn evict_from_gate(&self, call: &Call, name: &str, rival: &Found) -> Result<(), Error> {
        let is_foreign_writer = !rival.entry().is_erasable() && !self.is_sibling(rival);
        let Some(latch) = self.latch_of(rival).filter(|_| is_foreign_writer) else {
            return self.evict_holder(call, rival).await;
        };
        if loss_notice(call, rival).await? == LossNotice::ByClaim {
            return call.end(latch).await;
        }
        let before = sharers(call, name).await?;
        if !before.is_empty() {
            call.end(latch).await?;
            // The request was never granted if a shared holder has outlasted it. One that came later proves nothing.
            if sharers(call, name).await?.iter().any(|sharer| before.contains(sharer)) {
                return Ok(());
            }
        }
        end_session(call, rival).await
    }
}

/// Whether a key is the gate of a lock that nobody holds exclusively, so that its entry is only a request.
pub(super) async fn is_waiting_at(call: &Call, id: &KeyId) -> Result<bool, Error> {
    let Some(name) = name_of_gate(id.key()).filter(|_| id.is_in(LOCKS)) else { return Ok(false) };
    let at_gate = call.state(Op::Get { id: id.clone() }).await?.found;
    Ok(at_gate.is_none_or(|found| found.entry().is_erasable()) || !sharers(call, name).await?.is_empty())
}

/// A place, and its holder's entry.
struct Place {
    number: u64,
    found: Found,
}

/// Reads the places that are taken, in order.
async fn places(call: &Call, name: &str, consistency: Consistency) -> Result<Vec<Place>, Error> {
    let mut places = Vec::new();
    for Listed { key, found } in
        read_slots(call, place(name, 0)?, place(name, u64::MAX)?, consistency).await?
    {
        let mut key = Reader::new(key.cbor());
        let number = key.array_of(2).and_then(|()| key.text()).and_then(|_| key.uint());
        places.extend(number.ok().map(|number| Place { number, found }));
    }
    Ok(places)
}

async fn sharers(call: &Call, name: &str) -> Result<Vec<Found>, Error> {
    Ok(places(call, name, Consistency::Quorum).await?.into_iter().map(|place| place.found).collect())
}

/// Encodes `[number, holder]`. The holder's fencing token is derived from `number`.
fn with_number(number: u64, holder: &Value) -> Result<Value, Error> {
    let mut both = Writer::new();
    both.array(2);
    both.uint(number);
    both.raw(holder.cbor());
    Value::from_cbor(both.finish())
}
