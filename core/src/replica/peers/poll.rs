//! A question to the seats, and their replies.
//!
//! A poll numbers its query, repeats it, and counts each seat once. A reply counts only if it names this opening of the
//! store and this query, so it was sent after the poll began. Dropping a poll ends it: no later reply counts anywhere.

use super::Electorate;
use crate::paxos::QueryId;
use crate::replica::runtime::{Context, Event};
use crate::sorted::Gather;
use crate::types::{Epoch, Seat};
use crate::wire::Message;

/// See the [module](self). `T` is what a seat replies.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Poll<T> {
    /// The query, or the first of a series.
    id: QueryId,
    numbering: Numbering,
    /// Seats of different rosters do not form a quorum.
    epoch: Epoch,
    /// The latest reply of each seat, in the order of the seats.
    replies: Vec<(Seat, T)>,
}

#[derive(Clone, Copy, Debug, Hash)]
enum Numbering {
    /// All copies of the query have one number.
    Single,
    /// Each copy has a new number, and a reply to any of them counts.
    Series,
}

/// What became of a reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Counted {
    /// It is that seat's first.
    First,
    /// It replaces that seat's earlier one.
    Again,
    /// It belongs to another query, opening or epoch.
    Ignored,
}

impl<T> Poll<T> {
    pub(crate) fn start(cx: &mut Context, epoch: Epoch) -> Self {
        Self { id: cx.next_query(), numbering: Numbering::Single, epoch, replies: Vec::new() }
    }

    /// A poll whose owner numbers each copy with [`Context::next_query`].
    pub(crate) fn series(cx: &Context, epoch: Epoch) -> Self {
        let id = QueryId { opening: cx.me.opening, number: cx.query + 1 };
        Self { id, numbering: Numbering::Series, epoch, replies: Vec::new() }
    }

    pub(crate) fn id(&self) -> QueryId {
        self.id
    }

    pub(crate) fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// Discards the replies, and from now on counts those of `epoch`.
    pub(crate) fn restart(&mut self, epoch: Epoch) {
        (self.epoch, self.replies) = (epoch, Vec::new());
    }

    /// Sends the query to the linked voters that have not replied, including this seat.
    pub(crate) fn ask(&self, cx: &mut Context, electorate: &Electorate, query: Message) {
        let missing = electorate.voters().iter().filter(|(seat, _)| self.reply_of(*seat).is_none());
        cx.outbox.send(&missing.map(|(_, link)| *link).gather(), &query);
        if electorate.own().is_some_and(|own| self.reply_of(own).is_none()) {
            cx.emit(Event::ToSelf(query));
        }
    }

    /// Repeats the query to another seat, if that is a linked voter and has not replied.
    pub(crate) fn ask_again(&self, cx: &mut Context, electorate: &Electorate, seat: Seat, query: &Message) {
        let is_missing = self.epoch == electorate.epoch() && self.reply_of(seat).is_none();
        if let Some(link) = electorate.voter(seat).filter(|_| is_missing) {
            cx.outbox.send(&[link], query);
        }
    }

    /// Like [`ask`](Self::ask), but also to those that have replied.
    pub(crate) fn ask_all(&self, cx: &mut Context, electorate: &Electorate, query: Message) {
        cx.outbox.send(electorate.voter_links(), &query);
        cx.emit(Event::ToSelf(query));
    }

    /// Records a reply that names the epoch in which its sender votes.
    pub(crate) fn record_of(&mut self, epoch: Epoch, from: Seat, query: QueryId, reply: T) -> Counted {
        if epoch == self.epoch { self.record(from, query, reply) } else { Counted::Ignored }
    }

    /// Records a reply that names no epoch. If epochs matter to it, the owner drops the poll when one ends.
    pub(crate) fn record(&mut self, from: Seat, query: QueryId, reply: T) -> Counted {
        let is_own_number = match self.numbering {
            Numbering::Single => query.number == self.id.number,
            Numbering::Series => query.number >= self.id.number,
        };
        if query.opening != self.id.opening || !is_own_number {
            return Counted::Ignored;
        }
        let index = self.replies.iter().filter(|(seat, _)| *seat < from).count();
        match self.replies.get_mut(index).filter(|(seat, _)| *seat == from) {
            Some((_, earlier)) => {
                *earlier = reply;
                Counted::Again
            }
            None => {
                self.replies.insert(index, (from, reply));
                debug_assert!(self.replies.is_sorted_by(|one, next| one.0 < next.0), "a seat counts once");
                Counted::First
            }
        }
    }

    pub(crate) fn replies(&self) -> &[(Seat, T)] {
        &self.replies
    }

    pub(crate) fn reply_of(&self, seat: Seat) -> Option<&T> {
        self.replies.iter().find(|(from, _)| *from == seat).map(|(_, reply)| reply)
    }

    /// The number of seats that have replied.
    pub(crate) fn count(&self) -> usize {
        self.replies.len()
    }

    /// Discards the replies of the seats that are no longer linked voters.
    pub(crate) fn forget_unlinked(&mut self, electorate: &Electorate) {
        self.replies.retain(|(seat, _)| electorate.voter(*seat).is_some());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::Opening;

    fn seat(n: u8) -> Seat {
        Seat::new(n).unwrap()
    }

    #[test]
    fn counts_each_seat_once() {
        let mut poll = Poll::start(&mut Context::for_tests(), Epoch(0));
        let counted = [(3, 'a'), (2, 'b'), (3, 'c')].map(|(n, reply)| poll.record(seat(n), poll.id(), reply));
        assert_eq!(counted, [Counted::First, Counted::First, Counted::Again]);
        assert_eq!(poll.replies(), [(seat(2), 'b'), (seat(3), 'c')]);
    }

    #[test]
    fn ignores_other_queries_openings_and_epochs() {
        let cx = &mut Context::for_tests();
        let (earlier, mut poll, later) = (cx.next_query(), Poll::start(cx, Epoch(1)), cx.next_query());
        for query in [earlier, later, QueryId { opening: Opening(0), ..poll.id() }] {
            assert_eq!(poll.record(seat(2), query, ()), Counted::Ignored);
        }
        assert_eq!(poll.record_of(Epoch(0), seat(2), poll.id(), ()), Counted::Ignored);
        assert_eq!(poll.count(), 0);
    }

    #[test]
    fn a_series_counts_every_later_query() {
        let cx = &mut Context::for_tests();
        let (earlier, mut poll) = (cx.next_query(), Poll::series(cx, Epoch(0)));
        let counted =
            [earlier, cx.next_query(), cx.next_query()].map(|query| poll.record(seat(2), query, ()));
        assert_eq!(counted, [Counted::Ignored, Counted::First, Counted::Again]);
    }
}
