//! When this seat may use round 0 for the keys whose home it is.
//!
//! In its store's first opening it may do so at once. In a later one it waits until a quorum, itself included, has
//! fenced off its earlier openings, and until it has caught up with each seat of that quorum.
//!
//! A store that knows neither its cluster nor a size counts as a quorum of one. That is safe, because none of its
//! earlier openings has used round 0.
// See `docs/internals/protocol.md#the-fast-path`.

use std::hash::{Hash, Hasher};

use super::catch_up::{CatchUp, Progress};
use crate::paxos::QueryId;
use crate::replica::peers::{Electorate, Poll};
use crate::replica::runtime::Context;
use crate::transport::LinkId;
use crate::types::{Opening, Seat};
use crate::wire::Message;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct RoundZero {
    /// The seats that have fenced off the earlier openings, each with the progress that this seat has to catch up to.
    /// `None` until the first request of this epoch.
    fenced: Option<Poll<Progress>>,
    is_allowed: bool,
}

impl RoundZero {
    /// Hashes the state that affects behaviour, for `Replica::digest`.
    pub(crate) fn digest(&self, hasher: &mut impl Hasher) {
        (self.fences(), self.is_allowed).hash(hasher);
    }

    fn fences(&self) -> &[(Seat, Progress)] {
        self.fenced.as_ref().map_or(&[], Poll::replies)
    }

    /// Discards the fences of the previous epoch, which do not count under the new roster.
    pub(crate) fn start_epoch(&mut self) {
        self.fenced = None;
    }

    /// Requests a fence from each voter that has not replied yet.
    pub(crate) fn request_fences(&mut self, cx: &mut Context, electorate: &Electorate) {
        if self.is_allowed || !electorate.may_vote() {
            return;
        }
        let poll = self.fenced.get_or_insert_with(|| Poll::series(cx, electorate.epoch()));
        let missing = |(seat, _): &&(Seat, LinkId)| poll.reply_of(*seat).is_none();
        for (_, link) in electorate.voters().iter().filter(missing) {
            let query = cx.next_query();
            cx.outbox.send(&[*link], &Message::Fence { query });
        }
    }

    /// Records a seat's fence, unless it replies to a query of an earlier opening or epoch.
    pub(crate) fn record(&mut self, seat: Seat, query: QueryId, progress: Progress) {
        if let Some(poll) = &mut self.fenced {
            poll.record(seat, query, progress);
        }
    }

    /// Returns true exactly once, when round 0 becomes allowed: in the first opening, or when this seat has caught up
    /// with a quorum that has fenced it.
    pub(crate) fn check(&mut self, cx: &Context, electorate: &Electorate, catch_up: &CatchUp) -> bool {
        if self.is_allowed || cx.me.seat.is_none() {
            return false;
        }
        let caught_up = |(_, Progress { store, learned }): &&(Seat, Progress)| {
            catch_up.has_caught_up(*store, *learned) || !cx.rules.catch_up_with_fence()
        };
        let seats = 1 + self.fences().iter().filter(caught_up).count();
        self.is_allowed = cx.me.opening <= Opening(1)
            || seats >= electorate.quorum()
            || !cx.rules.fence_before_round_zero();
        self.is_allowed
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    #[cfg(feature = "broken-rules")]
    use crate::rules::Rule;
    use crate::rules::Rules;
    use crate::types::StoreId;

    #[test]
    fn round_0_after_a_restart_needs_a_quorum_of_fences_and_catching_up() {
        let allowed = |rules, fence: Option<u64>| {
            let (mut cx, mut round_zero) = (Context::for_tests(), RoundZero::default());
            (cx.me.opening, cx.rules) = (Opening(2), rules);
            round_zero.request_fences(&mut cx, &Electorate::of_three());
            if let Some(learned) = fence {
                let (seat, store) = (Seat::new(2).unwrap(), StoreId([2; 16]));
                round_zero.record(
                    seat,
                    QueryId { opening: Opening(1), number: 1 },
                    Progress { store, learned: 0 },
                );
                round_zero.record(
                    seat,
                    QueryId { opening: Opening(2), number: 1 },
                    Progress { store, learned },
                );
            }
            round_zero.check(&cx, &Electorate::of_three(), &CatchUp::default())
        };
        assert!(!allowed(Rules::default(), None));
        assert!(!allowed(Rules::default(), Some(7)), "seat 2 has learned something");
        assert!(allowed(Rules::default(), Some(0)));
        #[cfg(feature = "broken-rules")]
        assert!(allowed(Rules::without(Rule::CatchUpWithFence), Some(7)));
    }

    #[test]
    fn ignores_a_fence_of_the_previous_epoch() {
        let (mut cx, mut round_zero) = (Context::for_tests(), RoundZero::default());
        cx.me.opening = Opening(2);
        round_zero.request_fences(&mut cx, &Electorate::of_three());
        let stale = cx.next_query();
        round_zero.start_epoch();
        round_zero.request_fences(&mut cx, &Electorate::of_three());
        let allowed = [stale, cx.next_query()].map(|query| {
            round_zero.record(Seat::new(2).unwrap(), query, Progress { store: StoreId([2; 16]), learned: 0 });
            round_zero.check(&cx, &Electorate::of_three(), &CatchUp::default())
        });
        assert_eq!(allowed, [false, true]);
    }
}
