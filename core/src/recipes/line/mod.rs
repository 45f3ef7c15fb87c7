//! Shared and counting locks, as a line of tickets (`docs/internals/protocol.md#shared-and-counting-locks`).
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
//! | `place` | A request's own entry |
//! | `ahead` | Following the requests ahead |
//! | `theft` | Evicting them |

mod ahead;
pub(super) mod entry;
mod place;
mod theft;

use std::pin::pin;
use std::time::Duration;

use futures::future::{Either, select, try_join};

use super::holding::Holding;
use super::request::Request;
use super::taking::Otherwise;
use crate::api::{Found, Queue, Session, set_from};
use crate::rules::Rules;
use crate::types::{Error, Generation, KeyId, Value};
use ahead::Ahead;
use entry::Stage;
use place::Place;

/// How long a request that does not queue waits for a rival's next step, in addition to twice the time of its own.
const SETTLING: Duration = Duration::from_millis(500);

/// A lock's counter, as a request has found it.
pub(super) struct Counter {
    pub(super) id: KeyId,
    pub(super) found: Found,
    /// Is added to each ticket. It exceeds the tokens of the lock's own key if the counter is in a gate.
    pub(super) offset: u64,
}

/// How a request has left the line.
pub(super) enum Exit {
    Granted(Holding),
    /// It does not wait, and the lock is not available.
    Declined,
    /// It has lost its session, its entry or the counter, and has to start again.
    Interrupted,
}

impl Request<'_> {
    /// Goes through the line once. `session` is that of the attempt that has found the counter.
    pub(super) async fn stand_in_line(&self, counter: Counter, session: Session) -> Result<Exit, Error> {
        let Some(grant) = session.grant() else { return Ok(Exit::Interrupted) };
        let exit = {
            let lost = pin!(session.until(move |state| grant.loss(state)));
            match select(pin!(self.pass(&counter, &session)), lost).await {
                Either::Left((exit, _)) => exit,
                Either::Right(_) => return Ok(Exit::Interrupted),
            }
        };
        match exit {
            Ok(Passage::Admitted(token)) if grant.loss(session.state()).is_none() => {
                Ok(Exit::Granted(Holding::new(session, grant, token)))
            }
            // The next request must not meet this one's entry.
            Ok(Passage::Blocked) => session.close_until(self.call.due).await.map(|()| Exit::Declined),
            Err(Error::LeaseEnded) if session.serves_all_attempts() => Err(Error::LeaseEnded),
            Ok(Passage::Admitted(_) | Passage::Dropped) | Err(Error::LeaseEnded) => Ok(Exit::Interrupted),
            Err(error) => Err(error),
        }
    }

    /// Fails with `LeaseEnded` only if the request could not enter the line.
    async fn pass(&self, counter: &Counter, session: &Session) -> Result<Passage, Error> {
        let (call, started) = (self.call, self.call.cluster.now());
        let thief = match self.otherwise {
            Otherwise::Steal => Some(theft::prepare(self).await?),
            Otherwise::Wait | Otherwise::GiveUp => None,
        };
        let early = match Rules::of_thread().tickets_follow_entries() {
            true => None,
            false => Some(self.take_ticket(counter).await?),
        };
        let mut place = Place::enter(self, session).await?;
        let steps = async {
            let ticket = if let Some(early) = early { early } else { self.take_ticket(counter).await? };
            let listing = Ahead::list(self, place.id(), ticket);
            let mut ahead = try_join(place.advance(Stage::Numbered { ticket }), listing).await?.1;
            let patience = SETTLING + call.cluster.now().saturating_sub(started) * 2;
            match (&thief, self.otherwise) {
                (Some(thief), _) => theft::evict_all(thief, &mut ahead, patience).await?,
                (None, Otherwise::GiveUp) => ahead.settle(patience).await?,
                (None, _) if session.id().has_ttl() => wait_erasably(&mut place, &mut ahead, ticket).await?,
                (None, _) => ahead.wait().await?,
            }
            Ok(if ahead.is_blocking() { Passage::Blocked } else { Passage::Admitted(ticket) })
        };
        match steps.await {
            // A write that was held up can have an unknown outcome.
            Err(Error::LeaseEnded | Error::WriteOnce | Error::Timeout { .. }) if !call.is_due() => {
                place.abandon();
                Ok(Passage::Dropped)
            }
            passage => passage,
        }
    }

    /// Fails with `LeaseEnded` if the counter has been erased.
    async fn take_ticket(&self, Counter { id, found, offset }: &Counter) -> Result<Generation, Error> {
        self.tenure.enter_queue(self.call, Queue::Counter).await;
        let own = set_from(self.call, id, found.clone(), &Value::yes()).await?;
        let ticket = own.and_then(|own| id.last_ticket(own.generation(), own.found().entry()));
        Ok(Generation(ticket.ok_or(Error::LeaseEnded)?.0.saturating_add(*offset)))
    }
}

enum Passage {
    Admitted(Generation),
    Blocked,
    Dropped,
}

/// Waits with a TTL session, which would keep the entry in the line long after this node has failed. So the entry
/// names the node's own session meanwhile, and rivals erase it if that ends.
async fn wait_erasably(
    place: &mut Place<'_>,
    ahead: &mut Ahead<'_>,
    ticket: Generation,
) -> Result<(), Error> {
    if !ahead.is_blocking() {
        return Ok(());
    }
    let mut turn = pin!(ahead.wait());
    let node = match select(turn.as_mut(), place.node_session()).await {
        Either::Left((turn, _)) => return turn,
        Either::Right((node, _)) => node?.id(),
    };
    try_join(place.advance(Stage::Waiting { ticket, node }), turn).await?;
    match Rules::of_thread().waiters_confirm_their_entry() {
        true => place.advance(Stage::Numbered { ticket }).await,
        false => Ok(()),
    }
}
