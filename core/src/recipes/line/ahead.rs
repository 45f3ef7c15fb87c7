//! The requests that are ahead of one in a line.

use std::future::pending;
use std::pin::pin;
use std::time::Duration;

use futures::future::{Either, select, select_all};

use super::entry::{self, Queued, Stage};
use crate::api::call::{BoxFuture, Call};
use crate::api::{Consistency, Listed};
use crate::driver::Deadline;
use crate::recipes::request::{MaxHolders, Request};
use crate::rules::Rules;
use crate::types::{Error, Generation, RequestId};

/// The rivals whose tickets are lower or unknown, in order. Later arrivals never join them, so nobody starves.
pub(super) struct Ahead<'a> {
    pub(super) request: &'a Request<'a>,
    /// `None` before the request has entered the line.
    ticket: Option<Generation>,
    pub(super) rivals: Vec<Queued>,
}

impl<'a> Ahead<'a> {
    /// Call this once the request has its ticket. `own` identifies its entry.
    pub(super) async fn list(
        request: &'a Request<'a>,
        own: RequestId,
        ticket: Generation,
    ) -> Result<Self, Error> {
        let mut ahead = Self { request, ticket: Some(ticket), rivals: Vec::new() };
        ahead.rivals = ahead.read(entry::consistency()).await?;
        let counts_unknown = Rules::of_thread().unknown_tickets_are_ahead();
        ahead.rivals.retain(|rival| rival.id() != own && (rival.ticket().is_some() || counts_unknown));
        Ok(ahead)
    }

    /// Whether a request that has not entered the line would find no room. Only a yes takes a quorum.
    pub(super) async fn is_full(request: &'a Request<'a>) -> Result<bool, Error> {
        let mut ahead = Self { request, ticket: None, rivals: Vec::new() };
        for consistency in [Consistency::Local, Consistency::Quorum] {
            ahead.rivals = ahead.read(consistency).await?;
            if ahead.blockers(Queued::may_be_granted).is_none() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    pub(super) async fn list_again(&mut self) -> Result<(), Error> {
        let mut now = self.read(entry::consistency()).await?;
        let unknown = &self.rivals[self.rivals.partition_point(|rival| rival.ticket().is_some())..];
        now.retain(|rival| rival.ticket().is_some() || unknown.iter().any(|known| known.id() == rival.id()));
        self.rivals = now;
        Ok(())
    }

    async fn read(&self, consistency: Consistency) -> Result<Vec<Queued>, Error> {
        // Shared requests matter to each other only behind a counting one.
        let mut only_limited = self.request.max_holders == MaxHolders::Unlimited;
        loop {
            let mut line =
                entry::list_some(self.request.call, self.request.name, only_limited, consistency).await?;
            line.retain(|rival| self.follows(rival));
            if !only_limited || line.iter().all(|rival| rival.value.max_holders == MaxHolders::EXCLUSIVE) {
                return Ok(line);
            }
            only_limited = false;
        }
    }

    fn follows(&self, rival: &Queued) -> bool {
        rival.ticket().zip(self.ticket).is_none_or(|(theirs, own)| theirs < own)
    }

    pub(super) fn is_blocking(&self) -> bool {
        self.blockers(|_| true).is_some()
    }

    /// How many of the last rivals that `count` are enough to keep the request out.
    fn blockers(&self, counts: fn(&Queued) -> bool) -> Option<usize> {
        let mut lowest = self.request.max_holders;
        let nearest_first = self.rivals.iter().rev().filter(|rival| counts(rival));
        let mut counted = nearest_first.zip(1..);
        let fills = |(rival, count): &(&Queued, usize)| {
            lowest = lowest.behind(rival.value.max_holders);
            !lowest.has_room(*count)
        };
        counted.find(fills).map(|(_, count)| count)
    }

    /// Waits until there is room for the request. A rival with a TTL has `max_arrival` to publish its ticket.
    pub(super) async fn wait(&mut self, max_arrival: Duration) -> Result<(), Error> {
        let timeout = pin!(self.request.call.timed_out());
        match select(pin!(self.follow(|_| false, Some(max_arrival))), timeout).await {
            Either::Left((followed, _)) => followed,
            Either::Right((error, _)) => Err(error),
        }
    }

    /// For a request that does not queue: waits only while its answer depends on rivals that may be behind it or dead.
    pub(super) async fn settle(&mut self, patience: Duration) -> Result<(), Error> {
        let call = self.request.call;
        let now = call.cluster.now();
        // Leaving the line needs some of the call's time too.
        let patience = call.due.at().map_or(patience, |due| patience.min(due.saturating_sub(now) / 2));
        let over = pin!(call.cluster.sleep_until(now.saturating_add(patience)));
        select(pin!(self.follow(Queued::may_be_granted, None)), over).await.factor_first().0
    }

    /// Follows the rivals until they leave room, or those that are `decisive` leave none.
    ///
    /// It watches twice as many as are in its way. So it lists the line again while the last of them still hold the
    /// lock, and needs no round trip once they leave.
    async fn follow(
        &mut self,
        is_decisive: fn(&Queued) -> bool,
        max_arrival: Option<Duration>,
    ) -> Result<(), Error> {
        let (call, mut watches, mut watches_all) = (self.request.call, Vec::new(), false);
        while let Some(count) = self.blockers(|_| true).filter(|_| self.blockers(is_decisive).is_none()) {
            if !watches_all {
                let first = self.rivals.len().saturating_sub(2 * count);
                watches = self.rivals[first..]
                    .iter()
                    .map(|rival| next_state(call, rival.clone(), max_arrival))
                    .collect();
                watches_all = first == 0;
            }
            let (change, _, others) = select_all(std::mem::take(&mut watches)).await;
            let (id, now) = change?;
            self.rivals.retain(|rival| rival.id() != id);
            let now = now.filter(|rival| self.follows(rival));
            if watches_all {
                watches = others;
                watches.extend(now.clone().map(|rival| next_state(call, rival, max_arrival)));
            }
            now.into_iter().for_each(|rival| entry::insert(&mut self.rivals, rival));
            if !watches_all && self.is_blocking() {
                self.list_again().await?;
            }
        }
        Ok(())
    }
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
