//! What a pending request is told.
//!
//! [`decide`] is the only source of a request's result, apart from a timeout and a refusal by the quota. It has no side
//! effects. An answer must describe a state that the key had between the request's arrival and now:
//!
//! 1. A learned entry without leases never changes, so it answers every request.
//! 2. An entry with leases answers the requests that arrived before the query in which a quorum found it in force.
//!    Its revision must not have been replaced before they arrived, except for a swap that has won.
//! 3. "Vacant" answers the requests that arrived before the query in which a quorum found nothing, and the gets for
//!    which a quorum was still in a generation that is now over.
//! 4. A write has won if a quorum accepted it while it was in force. It is told that it has lost only once no copy of
//!    it can have won.
// See `docs/internals/protocol.md#linearizability`.

mod answer;
mod evidence;
#[cfg(test)]
mod tests;

use self::Decision::{Tell, Wait};
use super::pending::{Goal, Pending, Votes};
use super::sent::Question;
use super::swap::{Fate, Swap};
use crate::replica::runtime::{Context, Event, Origin};
use crate::rules::Rules;
use crate::types::{Entry, Generation, KeyVersion};
use crate::wire::SwapKind;

pub(in crate::replica::registers) use answer::Answer;
pub(in crate::replica::registers) use evidence::{
    Abstentions, Carrier, Evidence, Inquired, Offer, OwnLeases, Read, Replies, Stored,
};

/// What follows for a request from a piece of evidence.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::replica::registers) enum Decision<'a> {
    Tell(Answer<'a>),
    /// The evidence is not enough.
    Wait,
    /// A put may have won in an earlier generation and have ended. The ends of its leases have to be decided first.
    FinishOwnEnds,
    /// An inquiry has shown that the write was never visible, so it continues like one that was not sent.
    Lost,
    /// An inquiry cannot find out more, so the write fails with its lease.
    Unknowable,
}

impl Decision<'_> {
    /// Sends the answer, if there is one. Returns whether the request stays pending.
    #[inline(always)] // Most requests wait.
    pub(in crate::replica::registers) fn deliver(
        self,
        cx: &mut Context,
        generation: Generation,
        request: &Pending,
    ) -> bool {
        let Tell(answer) = self else { return true };
        cx.emit(Event::Answer(request.origin, answer.into_outcome(generation, &request.goal)));
        false
    }
}

/// See the [module](self). `generation` is that of the request's attempt.
#[inline(always)] // Each caller has one kind of evidence.
pub(in crate::replica::registers) fn decide<'a>(
    rules: Rules,
    generation: Generation,
    request: &Pending,
    evidence: Evidence<'a>,
) -> Decision<'a> {
    let case = Case { rules, generation, request };
    match evidence {
        Evidence::Inquiry(inquired) => case.by_inquiry(inquired),
        Evidence::Hint { learned, offer } => case.by_hint(learned, offer),
        Evidence::Carrier(carrier) => case.by_carrier(carrier),
        // Only the inquiry knows what became of such a write.
        Evidence::Store(_) if request.is_in_doubt(generation) => Wait,
        Evidence::Store(stored) => match &request.goal {
            Goal::Get | Goal::Keepalive(_) => case.get_by_store(stored),
            Goal::Put { entry, .. } | Goal::End(entry) => case.put_by_store(entry, stored),
            Goal::Swap(swap) => case.swap_by_store(swap, stored),
            Goal::Finish(version) => case.finish_by_store(*version, stored),
        },
        Evidence::Entry(_) | Evidence::Vacancy { .. } if request.is_set_aside(generation) => Wait,
        Evidence::Entry(read) => case.by_entry(read),
        Evidence::Vacancy { query } => case.by_vacancy(query),
    }
}

#[derive(Clone, Copy)]
struct Case<'r> {
    rules: Rules,
    generation: Generation,
    request: &'r Pending,
}

impl Case<'_> {
    fn get_by_store<'a>(self, Stored { learned, .. }: Stored<'a>) -> Decision<'a> {
        // This generation has begun, and had no entry when the get arrived. So the key was vacant in between.
        let was_vacant = self.request.read_in.is_some_and(|read_in| read_in < self.generation);
        match learned {
            _ if was_vacant => Tell(Answer::Vacant),
            Some(entry) if entry.is_permanent() => Tell(Answer::Found(entry)),
            _ => Wait,
        }
    }

    fn put_by_store<'a>(
        self,
        own: &Entry,
        Stored { learned, winner, own_leases }: Stored<'a>,
    ) -> Decision<'a> {
        let Self { rules, generation, request } = self;
        let was_in_force = winner == Some(own.request) || !rules.win_must_be_in_force();
        let has_won = |entry: &Entry| entry.request == own.request && (entry.is_permanent() || was_in_force);
        let is_outrun = matches!(request.goal, Goal::Put { within: Some(within), .. } if within < generation);
        // Only a quorum can tell such a put that it has lost: see `by_entry`.
        let may_have_won_earlier =
            generation.0 > 0 && !own.is_permanent() && request.origin != Origin::Cluster;
        match (learned, own_leases) {
            (Some(entry), _) if has_won(entry) => Tell(Answer::PutWon(entry)),
            (_, OwnLeases::MaybeErased) if rules.own_leases_first() => Wait,
            (_, OwnLeases::Ended) if rules.own_leases_first() => Tell(Answer::LeaseEnded),
            _ if is_outrun && rules.bind_to_generation() => Tell(Answer::Moved),
            _ if may_have_won_earlier && rules.own_leases_first() => Wait,
            (Some(entry), _) if entry.is_permanent() => Tell(Answer::Found(entry)),
            _ => Wait,
        }
    }

    fn swap_by_store<'a>(self, swap: &Swap, Stored { learned, winner, .. }: Stored<'a>) -> Decision<'a> {
        let Self { rules, generation, request } = self;
        let version = learned.map(|entry| entry.version_in(generation));
        let is_over = generation > swap.expected.generation;
        if request.origin == Origin::Cluster {
            // Nobody needs the outcome, but a tombstone still has to take effect.
            let is_replaced = version > Some(swap.expected) && !learned.is_some_and(Entry::is_tombstone);
            return if is_over || is_replaced { Tell(Answer::Done) } else { Wait };
        }
        let was_in_force =
            winner == Some(swap.request) || swap.fate == Fate::Chosen && !rules.swap_must_be_in_force();
        match learned {
            _ if is_over => after_end(rules, swap).map_or(Wait, Tell),
            _ if version < Some(swap.expected) && !rules.read_when_behind() => {
                self.swap_by_state(swap, learned)
            }
            // An erase is done only once its lease has ended, and with it the generation.
            Some(entry) if was_in_force && swap.value.is_some() => Tell(victory(swap, entry)),
            _ => Wait,
        }
    }

    fn finish_by_store<'a>(self, version: KeyVersion, Stored { learned, .. }: Stored<'a>) -> Decision<'a> {
        let is_open = self.generation == version.generation
            && learned.is_none_or(|entry| entry.revision() < version.revision || entry.is_tombstone());
        if is_open { Wait } else { Tell(Answer::Done) }
    }

    /// A quorum has found that an entry is chosen.
    fn by_entry<'a>(self, Read { query, entry, is_in_force, has_flagged_own }: Read<'a>) -> Decision<'a> {
        let Self { rules, generation, request } = self;
        // A winner reports its own revision, so it does not matter whether `entry` has been replaced.
        let is_winner = request.swap().is_some_and(|swap| swap.has_won_by(entry.version_in(generation)));
        let may_be_replaced = request.fresh_from > Some(entry.revision()) && !is_winner;
        if !request.arrived_before(query) || may_be_replaced {
            return Wait;
        }
        let is_own = request.entry().is_some_and(|own| own.request == entry.request);
        // Such a put must not report another entry.
        let may_have_won_earlier = has_flagged_own && !is_own && generation.0 > 0;
        match &request.goal {
            _ if may_have_won_earlier && rules.own_leases_first() => Decision::FinishOwnEnds,
            Goal::Put { .. } if !is_in_force && rules.put_checks_flags() => Wait,
            Goal::Put { .. } if is_own => Tell(Answer::PutWon(entry)),
            Goal::Put { turn: Some(_), .. } if entry.is_awaited() => Wait,
            Goal::Put { .. } => Tell(Answer::Found(entry)),
            Goal::Get | Goal::Keepalive(_) if !is_in_force && rules.get_checks_flags() => Wait,
            Goal::Get | Goal::Keepalive(_) => Tell(Answer::Found(entry)),
            Goal::Swap(swap) if is_in_force => self.swap_by_state(swap, Some(entry)),
            Goal::Swap(_) | Goal::End(_) | Goal::Finish(_) => Wait,
        }
    }

    /// A quorum has found nothing.
    fn by_vacancy<'a>(self, query: u64) -> Decision<'a> {
        let is_fresh = self.request.arrived_before(query);
        match &self.request.goal {
            Goal::Get | Goal::Keepalive(_) if is_fresh || !self.rules.match_queries() => Tell(Answer::Vacant),
            // No node can have been told of a generation that has not begun.
            Goal::Put { within: Some(within), .. } if is_fresh && *within > self.generation => {
                Tell(Answer::UnknownGeneration)
            }
            Goal::Swap(swap) if is_fresh => self.swap_by_state(swap, None),
            _ => Wait,
        }
    }

    /// `state` is one that the key had during the request: an entry in force, or no entry.
    ///
    /// A quorum was asked for the receipt, and replied after that entry was chosen. If it is two revisions on, one of
    /// them voted for it, and so has the receipt of the revision in between.
    fn swap_by_state<'a>(self, swap: &Swap, state: Option<&'a Entry>) -> Decision<'a> {
        let Self { rules, generation, .. } = self;
        let is_own = |entry: &Entry| {
            entry.first_version_in(generation) == swap.expected.next() && entry.writer() == swap.request
        };
        let lost = || {
            Tell(match state {
                _ if swap.is_forgotten && swap.fate == Fate::Unknown => Answer::Forgotten,
                None => Answer::Vacant,
                Some(entry) if swap.value.is_some() && !entry.is_mutable() => Answer::WriteOnce,
                Some(entry) => Answer::Found(entry),
            })
        };
        if generation > swap.expected.generation {
            return after_end(rules, swap).map_or_else(lost, Tell);
        }
        match state.filter(|entry| entry.version_in(generation) >= swap.expected) {
            // The key has yet to reach the expected version, and another copy of this swap could win then.
            None if swap.fate != Fate::Untried && rules.unknown_before_version() => Tell(Answer::MayStillWin),
            None => lost(),
            Some(entry) if swap.candidate(rules, generation, entry).is_some() => Wait,
            // The version is current, but admits no such successor.
            Some(entry) if entry.version_in(generation) == swap.expected => lost(),
            Some(entry) if swap.fate == Fate::Chosen || is_own(entry) => Tell(victory(swap, entry)),
            Some(_) => lost(),
        }
    }

    /// A swap that has certainly lost needs no read if a stale entry will do, or if votes have shown a fresh one.
    fn by_hint<'a>(self, learned: &'a Entry, offer: Option<Offer>) -> Decision<'a> {
        let Self { rules, generation, request } = self;
        let Some(swap) = request.swap().filter(|_| !request.place.is_held()) else { return Wait };
        let takes_hint = swap.expected.generation == generation && swap.takes_hint(rules, learned);
        match offer {
            _ if !takes_hint && request.votes != Votes::ChoseRival(learned.version_in(generation)) => Wait,
            Some(Offer { carrier, spare })
                if carrier == swap.request && matches!(swap.kind, SwapKind::Set { .. }) =>
            {
                Tell(Answer::Offer { learned, spare })
            }
            _ => Tell(Answer::Found(learned)),
        }
    }

    /// A [passenger](super::passengers) wins with the swap that it was assigned to before that swap existed.
    fn by_carrier<'a>(
        self,
        Carrier { request: carrier, learned, expected, spare }: Carrier<'a>,
    ) -> Decision<'a> {
        let Some(swap) = self.request.swap() else { return Wait };
        let is_aboard = swap.carrier == Some(carrier)
            || self.request.place.is_held() && !self.rules.passengers_precede_the_swap();
        let fits = swap.expected.generation == expected.generation && swap.skipped < spare;
        if is_aboard && fits { Tell(victory(&Swap { expected, ..swap.clone() }, learned)) } else { Wait }
    }

    /// See [`inquiry`](crate::replica::registers::roles::inquiry) for why each case holds.
    fn by_inquiry<'a>(self, inquired: Inquired) -> Decision<'a> {
        let Inquired { question, replies, abstentions, is_flagged, .. } = inquired;
        let Some(sent) = &self.request.sent else { return Wait };
        let is_chosen = self.request.swap().is_some_and(|swap| swap.fate == Fate::Chosen);
        let is_complete =
            replies == Replies::All || replies == Replies::Quorum && !self.rules.inquiries_ask_all_seats();
        let is_in_term =
            sent.term.is_some_and(|term| term == inquired.term || !self.rules.inquiries_end_with_term());
        let may_have_won = is_chosen || is_flagged || inquired.is_forgotten;
        let may_get_abstentions =
            !may_have_won && abstentions == Abstentions::Awaited && !inquired.is_overdue;
        let generation = sent.version.generation;
        match question {
            None => Decision::Unknowable,
            Some(Question::Leases) if !self.rules.puts_inquire_first() => Decision::Lost,
            Some(Question::Leases) if replies != Replies::Few && !is_flagged => Decision::Lost,
            Some(Question::Leases) => Wait,
            Some(Question::Receipt) if abstentions == Abstentions::Quorum && !may_have_won => Decision::Lost,
            Some(Question::Receipt) if !is_in_term && may_get_abstentions => Wait,
            // A seat may have lost what it knew.
            Some(_) if !is_in_term => Decision::Unknowable,
            Some(Question::Receipt) if is_chosen || is_flagged => sent
                .entry
                .clone()
                .map_or(Decision::Unknowable, |entry| Tell(Answer::SwapWon { entry, generation })),
            Some(Question::Receipt) if is_complete && inquired.is_forgotten => Decision::Unknowable,
            Some(Question::Receipt) if is_complete => Decision::Lost,
            Some(Question::Epoch) if is_complete && inquired.is_retired => Decision::Unknowable,
            Some(Question::Epoch) if is_complete => Tell(Answer::PutErased(generation)),
            Some(_) if inquired.is_overdue => Decision::Unknowable,
            Some(_) => Wait,
        }
    }
}

/// A swap's answer once the expected generation is over, unless the key's current state has to be read.
///
/// Receipts cannot show that a value was never visible: its entry may have ended before a quorum learned it.
fn after_end<'a>(rules: Rules, swap: &Swap) -> Option<Answer<'a>> {
    match (swap.fate, &swap.value) {
        (Fate::Chosen, None) => Some(Answer::Done),
        (Fate::Unknown, Some(_)) if !rules.unknown_after_end() => None,
        (Fate::Chosen | Fate::Unknown, Some(_)) => Some(Answer::LeaseEnded),
        (Fate::Unknown, None) | (Fate::Untried | Fate::Lost, _) => None,
    }
}

/// `entry` is any revision of the swap's generation.
fn victory<'a>(swap: &Swap, entry: &Entry) -> Answer<'a> {
    Answer::SwapWon { entry: swap.after(entry, swap.expected.revision), generation: swap.expected.generation }
}
