//! Shared and counting locks, as a line of tickets.
//!
//! A lock's key holds either an exclusive holder or a *counter*. Every request that finds the counter:
//!
//! 1. puts an entry of its own in the line, attached to its session;
//! 2. sets the counter, whose new version is its ticket and its fencing token;
//! 3. swaps that ticket into its entry, and lists the line through a quorum;
//! 4. waits until those with a lower or unknown ticket leave room for it.
//!
//! A lower ticket's entry was chosen before the listing began, so no request ahead is missed.
//!
//! | Module | Contents |
//! |---|---|
//! | `entry` | What the entries say, and which of them hold the lock |
//! | `own` | A request's own entry |
//! | `ahead` | Listing and watching the requests ahead |
//! | `follower` | The task that does so for a node's waiters |
//! | `theft` | Evicting the requests ahead |
// See `docs/internals/protocol.md#shared-and-counting-locks`.

mod ahead;
pub(super) mod entry;
mod follower;
mod own;
mod theft;

use std::future::pending;
use std::pin::{Pin, pin};
use std::time::Duration;

use futures::future::{Either, select, try_join};

use super::holding::{Holding, Try};
use super::request::{MaxHolders, Request};
use super::taking::Otherwise;
use crate::api::{Found, Queue, Session, Waiter, set_from};
use crate::rules::Rules;
use crate::types::{CounterUse, Error, Generation, KeyId, Value};
use ahead::Ahead;
use entry::Stage;
use own::OwnEntry;

/// How long a request that does not queue waits for a rival's next step, in addition to twice the time of its own.
const SETTLING: Duration = Duration::from_millis(500);

/// How long a rival with a TTL may take to publish its ticket, in addition to six times as long as a request needed to
/// get its own. After that its entry is erased, because its node may have failed.
const MAX_ARRIVAL: Duration = Duration::from_secs(3);

/// A lock's counter, as a request has found it.
pub(super) struct Counter {
    pub(super) id: KeyId,
    pub(super) found: Found,
    /// Is added to each ticket. It exceeds the tokens of the lock's own key if the counter is in a gate.
    pub(super) offset: u64,
}

impl Request<'_> {
    /// Goes through the line once. `session` is that of the attempt that has found the counter.
    pub(super) async fn stand_in_line(&self, counter: Counter, session: Session) -> Result<Try, Error> {
        let Some(grant) = session.grant() else { return Ok(Try::Interrupted) };
        let exit = {
            let lost = pin!(session.until(move |state| grant.loss(state)));
            match select(pin!(self.take_steps(&counter, &session)), lost).await {
                Either::Left((exit, _)) => exit,
                Either::Right(_) => return Ok(Try::Interrupted),
            }
        };
        match exit {
            Ok(Passage::Admitted(token)) if grant.loss(session.state()).is_none() => {
                Ok(Try::Granted(Holding::new(session, grant, token)))
            }
            // The next request must not meet this one's entry.
            Ok(Passage::Blocked) => session.close_until(self.call.due).await.map(|()| Try::Declined),
            Err(Error::LeaseEnded) if session.serves_all_attempts() => Err(Error::LeaseEnded),
            Ok(Passage::Admitted(_) | Passage::Dropped) | Err(Error::LeaseEnded) => Ok(Try::Interrupted),
            Err(error) => Err(error),
        }
    }

    /// Fails with `LeaseEnded` only if the request could not enter the line.
    async fn take_steps(&self, counter: &Counter, session: &Session) -> Result<Passage, Error> {
        let (call, started) = (self.call, self.call.cluster.now());
        let thief = match self.otherwise {
            Otherwise::Steal => Some(theft::prepare(self).await?),
            // A refused request that entered the line would refuse the next, so pollers could keep each other out.
            Otherwise::GiveUp if Ahead::is_full(self).await? => return Ok(Passage::Blocked),
            Otherwise::Wait | Otherwise::GiveUp => None,
        };
        if self.max_holders == MaxHolders::EXCLUSIVE {
            // If this succeeds, the request gets no ticket and starts again. If it fails, the next request tries.
            call.erase_if_disused(self.name, &counter.id, &counter.found).await.ok();
        }
        let early = match Rules::of_thread().tickets_follow_entries() {
            true => None,
            false => Some(self.take_ticket(counter).await?),
        };
        let mut own = OwnEntry::enter(self, session).await?;
        let steps = async {
            let ticket = if let Some(early) = early { early } else { self.take_ticket(counter).await? };
            let took = || call.cluster.now().saturating_sub(started);
            let waiter = Waiter { ticket, entry: own.id(), max_arrival: MAX_ARRIVAL + 6 * took() };
            if self.otherwise == Otherwise::Wait {
                return self.wait(&mut own, session, waiter).await.map(|()| Passage::Admitted(ticket));
            }
            let mut ahead =
                try_join(own.advance(Stage::Numbered { ticket }), Ahead::of(self, waiter)).await?.1;
            match &thief {
                Some(thief) => theft::evict_all(thief, &mut ahead, SETTLING + 2 * took()).await?,
                None => ahead.settle(waiter, SETTLING + 2 * took()).await?,
            }
            Ok(if ahead.blocks(waiter) { Passage::Blocked } else { Passage::Admitted(ticket) })
        };
        match steps.await {
            Err(error @ Error::Timeout { .. }) if call.is_nearly_due() => Err(error),
            // A write that was held up can have an unknown outcome.
            Err(Error::LeaseEnded | Error::WriteOnce | Error::Timeout { .. }) if !call.is_due() => {
                own.abandon();
                Ok(Passage::Dropped)
            }
            passage => passage,
        }
    }

    /// Publishes the request's ticket, and waits until there is room for it.
    async fn wait(&self, own: &mut OwnEntry<'_>, session: &Session, waiter: Waiter) -> Result<(), Error> {
        let (ticket, mut joined) = (waiter.ticket, follower::join(self, waiter));
        let numbered = own.advance(Stage::Numbered { ticket });
        if try_join(numbered, self.until_due(joined.is_blocked())).await?.1 {
            await_turn(own, session, ticket, pin!(self.until_due(joined.turn()))).await?;
        }
        Ok(())
    }

    async fn until_due<T>(&self, work: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        match select(pin!(work), pin!(self.call.timed_out())).await {
            Either::Left((result, _)) => result,
            Either::Right((error, _)) => Err(error),
        }
    }

    /// Fails with `LeaseEnded` if the counter has been erased.
    async fn take_ticket(&self, Counter { id, found, offset }: &Counter) -> Result<Generation, Error> {
        self.tenure.enter_queue(self.call, Queue::Counter).await;
        let is_exclusive = self.max_holders == MaxHolders::EXCLUSIVE;
        let kept = CounterUse::of(found.entry()).filter(|_| is_exclusive);
        let last_shared = kept.map_or_else(|| self.call.cluster.unix_ms(), |kept| kept.last_shared);
        let value = Value::from_wire(&CounterUse { last_shared, is_exclusive });
        let set = set_from(self.call, id, found.clone(), &value).await?;
        let ticket = set.and_then(|set| id.last_ticket(set.generation(), set.found().entry()));
        Ok(Generation(ticket.ok_or(Error::LeaseEnded)?.0.saturating_add(*offset)))
    }
}

enum Passage {
    Admitted(Generation),
    /// It does not wait, and the lock is not available.
    Blocked,
    /// It has lost its entry or the counter.
    Dropped,
}

/// Waits for `turn`, and then makes sure that the entry has lasted.
///
/// A TTL session would keep the entry in the line long after this node has failed. So the entry names the node's own
/// session meanwhile, and rivals erase it if that ends.
async fn await_turn(
    own: &mut OwnEntry<'_>,
    session: &Session,
    ticket: Generation,
    mut turn: Pin<&mut impl Future<Output = Result<(), Error>>>,
) -> Result<(), Error> {
    let node = if session.id().has_ttl() { own.node_session() } else { Box::pin(pending()) };
    let is_checked = Rules::of_thread().waiters_confirm_their_entry();
    let node = match select(turn.as_mut(), node).await {
        Either::Left((Ok(()), _)) if is_checked => return own.check().await,
        Either::Left((turn, _)) => return turn,
        Either::Right((node, _)) => node?.id(),
    };
    try_join(own.advance(Stage::Waiting { ticket, node }), turn).await?;
    if is_checked { own.advance(Stage::Numbered { ticket }).await } else { Ok(()) }
}
