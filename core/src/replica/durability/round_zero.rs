//! When this seat may use round 0 for the keys whose home it is (`docs/internals/protocol.md#the-fast-path`).
//!
//! In the first opening of its store it may from the start. Later it has to wait until a quorum, itself included, has fenced
//! off its earlier openings, and until it has caught up with each seat of that quorum.

use std::hash::{Hash, Hasher};

use super::catch_up::{CatchUp, Progress};
use crate::paxos::QueryId;
use crate::replica::peers::Electorate;
use crate::replica::runtime::Context;
use crate::sorted::Map;
use crate::transport::LinkId;
use crate::types::{Opening, Seat};
use crate::wire::Message;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct RoundZero {
    /// Seats that have fenced off the earlier openings: their stores, and up to where this seat has to catch up with them.
    fenced: Map<Seat, Progress>,
    /// The number of the last query before this epoch. Fences hold for one epoch, so replies up to it do not count.
    last_stale_query: u64,
    is_allowed: bool,
}

impl RoundZero {
    /// Takes in what makes a difference to this machine: see `digest`.
    pub(crate) fn digest(&self, hasher: &mut impl Hasher) {
        (&self.fenced, self.is_allowed).hash(hasher);
    }

    /// The roster has changed: who fenced what off before is of no use any more.
    pub(crate) fn start_epoch(&mut self, cx: &Context) {
        self.last_stale_query = cx.query;
        self.fenced = Map::new();
    }

    /// Asks the other seats that have not replied yet.
    pub(crate) fn request_fences(&self, cx: &mut Context, electorate: &Electorate) {
        if self.is_allowed || !electorate.may_vote() {
            return;
        }
        let missing = |(seat, _): &&(Seat, LinkId)| !self.fenced.contains_key(seat);
        for (_, link) in electorate.voters().iter().filter(missing) {
            let query = cx.next_query();
            cx.outbox.send(&[*link], &Message::Fence { query });
        }
    }

    /// A seat has fenced off the openings before that.
    pub(crate) fn record(&mut self, cx: &Context, seat: Seat, query: QueryId, progress: Progress) {
        if query.opening == cx.me.opening && query.number > self.last_stale_query {
            self.fenced.insert(seat, progress);
        }
    }

    /// Whether round 0 may be used from now on; true once.
    pub(crate) fn check(&mut self, cx: &Context, electorate: &Electorate, catch_up: &CatchUp) -> bool {
        if self.is_allowed || cx.me.seat.is_none() {
            return false;
        }
        let caught_up = |Progress { store, learned }: &&Progress| {
            catch_up.has_caught_up(*store, *learned) || !cx.rules.catch_up_with_fence()
        };
        let seats = 1 + self.fenced.values().filter(caught_up).count();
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
    fn after_a_restart_round_0_takes_a_quorum_of_fences_and_catching_up_with_it() {
        let allowed = |rules, fence: Option<u64>| {
            let (mut cx, mut round_zero) = (Context::for_tests(), RoundZero::default());
            (cx.me.opening, cx.rules) = (Opening(2), rules);
            if let Some(learned) = fence {
                let (seat, store) = (Seat::new(2).unwrap(), StoreId([2; 16]));
                round_zero.record(
                    &cx,
                    seat,
                    QueryId { opening: Opening(1), number: 1 },
                    Progress { store, learned: 0 },
                );
                round_zero.record(
                    &cx,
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
        let stale = cx.next_query();
        round_zero.start_epoch(&cx);
        let allowed = [stale, cx.next_query()].map(|query| {
            round_zero.record(
                &cx,
                Seat::new(2).unwrap(),
                query,
                Progress { store: StoreId([2; 16]), learned: 0 },
            );
            round_zero.check(&cx, &Electorate::of_three(), &CatchUp::default())
        });
        assert_eq!(allowed, [false, true]);
    }
}
