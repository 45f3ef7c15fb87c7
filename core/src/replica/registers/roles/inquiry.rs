//! The outcome of a write whose generation has ended before its seat learned it.
//!
//! Acceptors drop their votes with a generation, so a quorum cannot always tell. The seat then asks *all* seats. Their
//! replies count only in the **term** in which the write was sent: while the seats stay the same and none restarts,
//! so that no seat has lost what it knew.
//!
//! * **A swap** has won if any seat has its receipt. No acceptor votes for a revision of an entry whose end it has
//!   accepted, so the swap precedes that end. If none has the receipt, no seat has learned the swap, and none can any
//!   more. Nobody has seen it, so it has lost.
//! * **A swap** has also lost, in any term and at any try, if a quorum *abstains* and lacks its receipt. An acceptor
//!   abstains if it has left the generation without a vote that a seat could count. Had the swap been chosen, one of
//!   them would have voted for it, and have learned it or a later revision. A quorum has the receipt of that.
//! * **A put** of a mutable entry has lost if a quorum flags none of its leases, and only then goes on to a later
//!   generation. It has won if its own latch has ended, because only a client that has read the entry erases it. A
//!   compaction can end a latch too. So all seats must reply afterwards, in an epoch that this seat knows.
//!
//! Otherwise the write fails with `LeaseEnded`.
// See `docs/internals/protocol.md#inquiries`.

use crate::replica::peers::{Electorate, Poll};
use crate::replica::policy::timeouts;
use crate::replica::registers::in_flight::attempt::Attempt;
use crate::replica::registers::in_flight::decision::{
    Abstentions, Decision, Evidence, Inquired, Replies, decide,
};
use crate::replica::registers::in_flight::pending::Goal;
use crate::replica::registers::in_flight::sent::{Inquiry, Question, Sent};
use crate::replica::registers::in_flight::swap::Fate;
use crate::replica::registers::stored::table::Records;
use crate::replica::runtime::{Context, Origin};
use crate::types::{Entry, Generation, KeyId, Lease, Register, RequestId, Span, page_of};
use crate::wire::Message;

/// How often a question for all seats is repeated before a silent one counts as failed.
const MAX_REPEATS: u8 = 3;

/// Records the writes that leave this seat, and runs their inquiries.
pub(super) struct Inquirer<'a> {
    pub(in super::super) cx: &'a mut Context,
    pub(in super::super) electorate: &'a Electorate,
    pub(in super::super) records: &'a Records,
    pub(in super::super) id: &'a KeyId,
    pub(in super::super) term: u64,
}

impl Inquirer<'_> {
    /// Records that `entry` is about to leave this seat in an Accept or a Forward.
    pub(super) fn record_sent(&self, attempt: &mut Attempt, entry: &Entry) {
        if entry.stamp().is_none() {
            return;
        }
        for pending in &mut attempt.pending {
            let is_first = match &mut pending.goal {
                Goal::Swap(swap) if swap.request == entry.writer() && swap.fate == Fate::Untried => {
                    swap.fate = Fate::Unknown;
                    true
                }
                Goal::Put { entry: own, turn: None, .. } => {
                    own.request == entry.writer() && pending.sent.is_none()
                }
                _ => false,
            };
            if is_first && entry.is_mutable() && pending.origin != Origin::Cluster && !self.id.is_system() {
                let term = self.electorate.links_all_seats().then_some(self.term);
                pending.sent = Some(Box::new(Sent::first(attempt.generation, entry, term)));
            }
        }
    }

    /// Starts, repeats and concludes the inquiries of an attempt. Returns whether it had any.
    pub(super) fn review(&mut self, attempt: &mut Attempt) -> bool {
        if attempt.pending.iter().all(|pending| pending.sent.is_none()) {
            return false;
        }
        let (generation, mut has_any) = (attempt.generation, false);
        attempt.pending.retain_mut(|pending| {
            let is_due = pending.is_in_doubt(generation) || pending.may_be_erased(self.records);
            let Some(sent) = pending.sent.as_deref().filter(|_| is_due) else { return true };
            has_any = true;
            let inquired = self.inquired(&pending.goal, sent);
            match decide(self.cx.rules, generation, pending, Evidence::Inquiry(inquired)) {
                Decision::Lost => pending.record_loss(),
                Decision::Unknowable => pending.sent = None,
                Decision::Wait | Decision::FinishOwnEnds => {
                    if let Some((sent, question)) = pending.sent.as_mut().zip(inquired.question) {
                        self.ask(generation, sent, question);
                    }
                }
                answer @ Decision::Tell(_) => return answer.deliver(self.cx, generation, pending),
            }
            true
        });
        has_any
    }

    /// The question that can settle a write, and the replies to it so far.
    fn inquired(&self, goal: &Goal, sent: &Sent) -> Inquired {
        let question = match goal {
            Goal::Swap(_) => Some(Question::Receipt),
            _ if self.records.has_ended(&Lease::own_latch(sent.writer)) => Some(Question::Epoch),
            _ if sent.entry.as_ref().is_some_and(|entry| self.records.is_expired(entry)) => None,
            _ => Some(Question::Leases),
        };
        // Replies under an earlier roster are no part of a quorum of this one.
        let is_current = |inquiry: &&Inquiry| {
            Some(inquiry.question) == question
                && (inquiry.term == self.term || !self.cx.rules.replies_are_of_one_roster())
        };
        let inquiry = sent.inquiry.as_ref().filter(is_current);
        let replies = match inquiry.map_or(0, |inquiry| inquiry.poll.count()) {
            count if count == self.electorate.seats().count() => Replies::All,
            count if count >= self.electorate.quorum() => Replies::Quorum,
            _ => Replies::Few,
        };
        Inquired {
            question,
            replies,
            abstentions: self.abstentions(inquiry),
            term: self.term,
            is_flagged: inquiry.is_some_and(|inquiry| inquiry.is_flagged),
            is_forgotten: inquiry.is_some_and(|inquiry| inquiry.is_forgotten),
            is_retired: question == Some(Question::Epoch) && self.is_retired(sent.writer),
            is_overdue: inquiry.is_some_and(|inquiry| inquiry.repeats > MAX_REPEATS),
        }
    }

    fn abstentions(&self, inquiry: Option<&Inquiry>) -> Abstentions {
        let (replies, quorum) =
            (inquiry.map_or(&[][..], |inquiry| inquiry.poll.replies()), self.electorate.quorum());
        let count = replies.iter().filter(|(_, abstains)| *abstains).count();
        let linked = self.electorate.voters().iter().map(|(seat, _)| *seat).chain(self.electorate.own());
        let awaited = linked.filter(|seat| replies.iter().all(|(from, _)| from != seat)).count();
        match count {
            _ if count >= quorum => Abstentions::Quorum,
            _ if count + awaited >= quorum => Abstentions::Awaited,
            _ => Abstentions::TooFew,
        }
    }

    /// Whether a compaction has ended a put's latch.
    fn is_retired(&self, put: RequestId) -> bool {
        let page = Span::of(&page_of(&Lease::own_latch(put)).0);
        page.is_some_and(|page| self.records.is_retired(&page)) && self.cx.rules.retired_latches_show_no_win()
    }

    /// Sends a query to all seats, unless a recent one is under way. A sealed seat may not know all compactions yet.
    fn ask(&mut self, generation: Generation, sent: &mut Sent, question: Question) {
        debug_assert!(
            question != Question::Receipt || generation > sent.version.generation,
            "a reply must close the register"
        );
        if !self.electorate.may_vote() {
            return;
        }
        let (cx, asked, term) = (&mut *self.cx, sent.asked().to_wire(), self.term);
        let asked_in = (self.electorate.epoch(), generation);
        let repeat_at = cx.after(timeouts::inquiry(cx));
        sent.inquiry.take_if(|inquiry| (inquiry.question, inquiry.term) != (question, term));
        let inquiry = match &mut sent.inquiry {
            Some(inquiry) if cx.now < inquiry.repeat_at && inquiry.asked_in == asked_in => return,
            Some(inquiry) => inquiry,
            none => none.insert(Inquiry {
                question,
                poll: Poll::start(cx, self.electorate.epoch()),
                term,
                asked_in,
                repeat_at,
                repeats: 0,
                is_flagged: false,
                is_forgotten: false,
            }),
        };
        inquiry.asked_in = asked_in;
        if inquiry.repeat_at <= cx.now {
            (inquiry.repeat_at, inquiry.repeats) = (repeat_at, inquiry.repeats.saturating_add(1));
        }
        let query = inquiry.poll.id();
        // Reading a later generation moves each acceptor there, so it can no longer learn the swap.
        let register = Register { id: self.id.clone(), generation };
        let read = Message::Read { query, epoch: self.electorate.epoch(), register, asked };
        inquiry.poll.ask_all(cx, self.electorate, read);
    }
}
