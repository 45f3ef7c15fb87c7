//! The requests that are ahead of some waiters in a line.

use std::future::pending;
use std::pin::pin;
use std::time::Duration;

use futures::StreamExt;
use futures::future::select;
use futures::stream::FuturesUnordered;

use super::entry::{self, Queued, Stage};
use crate::api::call::{BoxFuture, Call};
use crate::api::{Consistency, Listed, Waiter};
use crate::driver::Deadline;
use crate::recipes::request::{MaxHolders, Request};
use crate::rules::Rules;
use crate::sorted::Set;
use crate::types::{Error, Generation, RequestId};

/// If no more rivals than this would be left unwatched, watching them is cheaper than listing the line again.
const FEW_RIVALS: usize = 16;

/// Above all tickets, like a request that has not entered the line.
const END_OF_LINE: Generation = Generation(u64::MAX);

/// What one listing, and the watches since, say about the line. It serves waiters with one limit.
pub(super) struct Ahead {
    pub(super) call: Call,
    name: String,
    max_holders: MaxHolders,
    /// A ticket that was given out before the listing began.
    listed_for: Option<Generation>,
    /// Those whose tickets are lower or unknown, in order. Later arrivals never join them, so nobody starves.
    pub(super) rivals: Vec<Queued>,
    /// The number of rivals that have left, or published their tickets, since the line was last listed.
    changes: usize,
    watches: FuturesUnordered<BoxFuture<(RequestId, Option<Queued>)>>,
    /// The entries that `watches` are for.
    watched: Set<RequestId>,
}

impl Ahead {
    pub(super) fn new(call: Call, request: &Request<'_>) -> Self {
        Self {
            call,
            name: request.name.to_owned(),
            max_holders: request.max_holders,
            listed_for: None,
            rivals: Vec::new(),
            changes: 0,
            watches: FuturesUnordered::new(),
            watched: Set::new(),
        }
    }

    /// Lists the line for one request alone.
    pub(super) async fn of(request: &Request<'_>, own: Waiter) -> Result<Self, Error> {
        let mut ahead = Self::new(request.call.clone(), request);
        ahead.list(own.ticket).await?;
        ahead.rivals.retain(|rival| rival.id() != own.entry);
        Ok(ahead)
    }

    /// Whether a request that has not entered the line would find no room. Only a yes takes a quorum.
    pub(super) async fn is_full(request: &Request<'_>) -> Result<bool, Error> {
        let mut ahead = Self::new(request.call.clone(), request);
        for consistency in [Consistency::Local, Consistency::Quorum] {
            let line = ahead.read(END_OF_LINE, consistency).await?;
            if ahead.blockers(line.iter().rev().filter(|rival| rival.may_be_granted())).is_none() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Lists the line for all waiters up to `ticket`, which must have been given out.
    pub(super) async fn list(&mut self, ticket: Generation) -> Result<(), Error> {
        let mut now = self.read(ticket, entry::consistency()).await?;
        now.retain(|rival| rival.ticket().is_some() || Rules::of_thread().unknown_tickets_are_ahead());
        (self.rivals, self.listed_for, self.changes) = (now, Some(ticket), 0);
        Ok(())
    }

    pub(super) async fn list_again(&mut self) -> Result<(), Error> {
        let mut now = self.read(self.listed_for.unwrap_or_default(), entry::consistency()).await?;
        let unknown: Set<_> = self.unknown().iter().map(Queued::id).collect();
        now.retain(|rival| rival.ticket().is_some() || unknown.contains(&rival.id()));
        (self.rivals, self.changes) = (now, 0);
        Ok(())
    }

    async fn read(&mut self, ticket: Generation, consistency: Consistency) -> Result<Vec<Queued>, Error> {
        // Shared requests matter to each other only behind a counting one.
        let mut only_limited = self.max_holders == MaxHolders::Unlimited;
        loop {
            let mut line = entry::list_some(&self.call, &self.name, only_limited, consistency).await?;
            line.retain(|rival| may_precede(rival, ticket));
            if !only_limited || line.iter().all(|rival| rival.value.max_holders == MaxHolders::EXCLUSIVE) {
                return Ok(line);
            }
            only_limited = false;
        }
    }

    /// Cancels the watches. No waiter is covered until the line is listed.
    pub(super) fn forget(&mut self) {
        (self.listed_for, self.watches, self.watched) = Default::default();
    }

    /// Whether all requests ahead of `own` were in the line when it was listed.
    pub(super) fn covers(&self, own: Waiter) -> bool {
        self.listed_for
            .is_some_and(|last| own.ticket <= last || !Rules::of_thread().listings_follow_tickets())
    }

    fn unknown(&self) -> &[Queued] {
        &self.rivals[self.rivals.partition_point(|rival| rival.ticket().is_some())..]
    }

    /// The rivals ahead of `own`.
    fn nearest_first(&self, own: Waiter) -> impl Iterator<Item = &Queued> {
        let lower =
            self.rivals.partition_point(|rival| rival.ticket().is_some_and(|ticket| ticket < own.ticket));
        self.rivals[..lower].iter().chain(self.unknown()).rev().filter(move |rival| rival.id() != own.entry)
    }

    pub(super) fn blocks(&self, own: Waiter) -> bool {
        self.blockers(self.nearest_first(own)).is_some()
    }

    /// How many of the first `rivals` are enough to keep a request out.
    fn blockers<'a>(&self, rivals: impl Iterator<Item = &'a Queued>) -> Option<usize> {
        let mut lowest = self.max_holders;
        let fills = |(rival, count): &(&Queued, usize)| {
            lowest = lowest.behind(rival.value.max_holders);
            !lowest.has_room(*count)
        };
        rivals.zip(1..).find(fills).map(|(_, count)| count)
    }

    /// How many of the nearest rivals to watch, unless that is all of them. It is twice as many as are in the way.
    fn window(&self, own: Waiter) -> Option<usize> {
        let window = 2 * self.blockers(self.nearest_first(own))?;
        self.nearest_first(own).nth(window + FEW_RIVALS).map(|_| window)
    }

    /// Whether to list the line again, to learn which of the unwatched rivals have left.
    ///
    /// That is due once half of the watched ones have. The others still keep `own` out, so it needs no round trip when
    /// they leave.
    pub(super) fn is_outdated(&self, own: Waiter) -> bool {
        self.window(own).is_some_and(|window| 2 * self.changes >= window)
    }

    /// Watches enough rivals that `own` cannot have room before one of them changes. A rival with a TTL has
    /// `max_arrival` to publish its ticket.
    pub(super) fn watch(&mut self, own: Waiter, max_arrival: Option<Duration>) {
        let window = self.window(own);
        // Waiters that have given up leave watches behind, each of whose changes could cost a listing.
        if window.is_some_and(|window| self.watched.len() > 2 * window + FEW_RIVALS) {
            (self.watches, self.watched) = Default::default();
        }
        let mut watched = std::mem::take(&mut self.watched);
        for rival in self.nearest_first(own).take(window.unwrap_or(usize::MAX)) {
            if watched.insert(rival.id()) {
                self.watches.push(next_state(&self.call, rival.clone(), max_arrival));
            }
        }
        self.watched = watched;
    }

    /// Waits until a watched entry has changed. It is cancel-safe.
    pub(super) async fn next_change(&mut self) -> Result<(), Error> {
        let Some(change) = self.watches.next().await else { return pending().await };
        let (id, now) = change?;
        self.watched.remove(&id);
        if let Some(index) = self.rivals.iter().position(|rival| rival.id() == id) {
            let before = self.rivals.remove(index);
            self.changes += usize::from(now.is_none() || before.ticket().is_none());
            if let Some(now) = now.filter(|now| may_precede(now, self.listed_for.unwrap_or_default())) {
                entry::insert(&mut self.rivals, now);
            }
        }
        Ok(())
    }

    /// For a request that does not queue: waits only while its answer depends on rivals that may be behind it or dead.
    pub(super) async fn settle(&mut self, own: Waiter, patience: Duration) -> Result<(), Error> {
        let call = self.call.clone();
        let now = call.cluster.now();
        // Leaving the line needs some of the call's time too.
        let patience = call.due.at().map_or(patience, |due| patience.min(due.saturating_sub(now) / 2));
        let over = pin!(call.cluster.sleep_until(now.saturating_add(patience)));
        let settled = pin!(async {
            while self.is_undecided(own) {
                if self.is_outdated(own) {
                    self.list_again().await?;
                } else {
                    self.watch(own, None);
                    self.next_change().await?;
                }
            }
            Ok(())
        });
        select(settled, over).await.factor_first().0
    }

    fn is_undecided(&self, own: Waiter) -> bool {
        self.blocks(own)
            && self.blockers(self.nearest_first(own).filter(|rival| rival.may_be_granted())).is_none()
    }
}

fn may_precede(rival: &Queued, ticket: Generation) -> bool {
    rival.ticket().is_none_or(|theirs| theirs < ticket)
}

/// Waits until a rival's entry has changed, and returns its ID and what is left of it. Erases it if its node has
/// failed.
pub(super) fn next_state(
    call: &Call,
    rival: Queued,
    max_arrival: Option<Duration>,
) -> BoxFuture<(RequestId, Option<Queued>)> {
    // A node's watchers of one key share a request, unless they have deadlines.
    let call = Call { cluster: call.cluster.clone(), due: Deadline::NEVER };
    Box::pin(async move {
        let erase_if_dead = async {
            match (rival.value.stage, max_arrival.filter(|_| rival.has_ttl())) {
                (Stage::Waiting { node, .. }, _) => call.ended_shared(&node.lease()).await?,
                (Stage::Arrived, Some(time)) => {
                    call.cluster.sleep_until(call.cluster.now().saturating_add(time)).await?
                }
                _ => pending().await,
            }
            call.erase_version(rival.key_id(), rival.found.version()).await?;
            pending().await
        };
        let changed = call.state_after(rival.key_id(), &rival.found);
        let found = select(pin!(changed), pin!(erase_if_dead)).await.factor_first().0?.found;
        let now = found.and_then(|found| Queued::read(Listed { key: rival.key.clone(), found }));
        Ok((rival.id(), now.filter(|now| now.id() == rival.id())))
    })
}
