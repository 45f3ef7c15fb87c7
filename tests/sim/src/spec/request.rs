//! What a seat does for a client.

use super::inquiry::{Inquiry, Sent};
use super::read::{ReadReply, is_recent, was_vacant};
use super::set::Set;
use super::store::{Ballot, Entry, Store, Version, Vote, adopt};
use super::{FIRST, Id, Op, Outcome, Rule, Spec};

/// What has happened, whether or not any store knows it. Only the properties depend on the fields after `round`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct History {
    /// The entries that a quorum has accepted at one ballot, or that a read took to be chosen. Sorted.
    pub(super) chosen: Vec<Entry>,
    /// The leases whose ends a quorum has accepted.
    pub(super) ended: Set,
    /// The writes that a store has learned at any time. Only with inquiries.
    pub(super) learned: Set,
    /// The seats of the epochs in which entries were chosen. Any other store only hears of what one has learned.
    pub(super) seats: Set,
    /// The highest round so far. A new ballot takes the next, so ballots are ordered by their starts.
    round: u16,
    /// The writes that were proposed before their lease ended.
    pub(super) timely: Set,
    /// The swaps whose clients were told that they lost.
    pub(super) lost: Set,
    /// The same, for those that an inquiry has settled.
    pub(super) void: Set,
    /// The puts that an inquiry has let go on to a later generation.
    pub(super) moved: Set,
    /// What the last step told a client.
    pub(super) answer: Option<Answer>,
}

impl History {
    fn choose(&mut self, spec: &Spec, epoch: u8, entry: Entry) {
        if spec.has_inquiries() && !self.learned.has(entry.writer) {
            self.seats.merge(spec.roster(epoch).stores.iter().copied().collect());
        }
        if let Err(place) = self.chosen.binary_search(&entry) {
            self.chosen.insert(place, entry);
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Answer {
    pub(super) request: Id,
    pub(super) epoch: u8,
    /// `None` for a get.
    pub(super) outcome: Option<Outcome>,
    /// The read that it rests on, with the entry in force. `None` if it rests on votes or an inquiry.
    pub(super) read: Option<(Read, Option<Entry>)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Read {
    pub(super) generation: u8,
    /// The entry that the seat had learned. The query names its lease.
    known: Option<Entry>,
    /// For the properties: the latest chosen version and the ended leases when the query was sent, or the earlier
    /// one on which it builds.
    pub(super) latest: Option<Version>,
    pub(super) ended: Set,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Reply {
    state: ReadReply,
    has_receipt: bool,
    is_within_horizon: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Query {
    Prepare { ballot: Ballot, own: Entry, highest: Option<Vote> },
    Accept { vote: Vote, is_flagged: bool },
    End { lease: Id },
    Read { read: Read, replies: Vec<Reply> },
    Inquiry(Inquiry),
}

/// One try of a call, at one seat.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Request {
    query: Option<Query>,
    /// The epoch of the query, and the stores that have replied to it.
    pub(super) epoch: u8,
    replied: Set,
    has_proposed: bool,
    /// For a get: its first read that a quorum has answered, and the lowest limit since.
    earlier: Option<(Read, Version)>,
    /// Only for a call that inquires.
    sent: Option<Sent>,
    /// Likewise: its ballot in round 0 of a revision, until the votes are counted.
    uncounted: Option<Ballot>,
    is_done: bool,
}

/// The request ID of a call, which a retry shares with its first try, and what it does.
fn resolve(spec: &Spec, call: Id) -> (Id, Op) {
    match spec.call(call).op {
        Op::Retry(first) => resolve(spec, first),
        other => (call, other),
    }
}

/// Whether the client ignores the response to this call.
fn is_abandoned(spec: &Spec, call: Id) -> bool {
    let is_retried = spec.bounds.calls.iter().any(|other| other.op == Op::Retry(call));
    is_retried && spec.keeps(Rule::MatchRequests) || spec.call(call).is_abandoned
}

impl Request {
    pub(super) fn new(spec: &Spec, call: Id) -> Self {
        let sent = match resolve(spec, call) {
            (writer, Op::Swap(expected)) if writer != call && spec.call(call).inquires => {
                let entry = Entry { version: expected.next(), lease: FIRST, writer };
                Some(Sent { entry, witnesses: Set::default() })
            }
            _ => None,
        };
        Self { sent, ..Self::default() }
    }

    pub(super) fn awaits(&self, store: Id) -> bool {
        self.query.is_some() && !self.replied.has(store)
    }

    /// Whether this was its ballot, and nobody has counted its seat's own vote, or still can.
    pub(super) fn has_given_up(&self, ballot: Ballot) -> bool {
        self.uncounted == Some(ballot) && !matches!(self.query, Some(Query::Accept { .. }))
    }

    /// Its Accept in round 0, which a store may vote for without any seat counting that.
    pub(super) fn uncounted_vote(&self) -> Option<Vote> {
        let Some(Query::Accept { vote, .. }) = self.query else { return None };
        (self.uncounted == Some(vote.0)).then_some(vote)
    }

    pub(super) fn witnesses(&mut self) -> Option<&mut Set> {
        self.sent.as_mut().filter(|sent| sent.is_swap()).map(|sent| &mut sent.witnesses)
    }

    pub(super) fn may_propose(&self, spec: &Spec, call: Id, seat: &Store) -> bool {
        let is_allowed = match resolve(spec, call).1 {
            Op::Put if self.may_inquire(seat) && !spec.keeps(Rule::PutsInquireFirst) => {
                return seat.learned.is_none();
            }
            Op::Put => seat.learned.is_none(),
            Op::Swap(expected) => {
                seat.learned.is_some_and(|base| base.version == expected || !spec.keeps(Rule::BindToRevision))
            }
            // An end is pursued until it is chosen.
            Op::End(_) => return !self.is_done && (self.query.is_none() || self.epoch < seat.epoch),
            Op::Get | Op::Retry(_) => false,
        };
        is_allowed && !self.is_done && !self.has_proposed && self.query.is_none()
    }

    pub(super) fn may_read(&self, spec: &Spec, call: Id) -> bool {
        !self.is_done && matches!(resolve(spec, call).1, Op::Get | Op::Swap(_)) && !is_abandoned(spec, call)
    }

    pub(super) fn may_inquire(&self, seat: &Store) -> bool {
        self.sent.is_some_and(|sent| sent.is_over_at(seat))
    }

    /// Whether the next vote would choose an entry, for a call that inquires.
    pub(super) fn may_lose_vote(&self, spec: &Spec) -> bool {
        let is_deciding = self.replied.len() + 1 == spec.roster(self.epoch).quorum();
        self.sent.is_some() && is_deciding && matches!(self.query, Some(Query::Accept { .. }))
    }

    fn send(&mut self, epoch: u8, query: Query) {
        (self.query, self.epoch, self.replied) = (Some(query), epoch, Set::default());
    }

    pub(super) fn drop_query(&mut self) {
        (self.query, self.epoch, self.replied) = Default::default();
    }

    /// Starts phase 1 in the seat's open register, or phase 2 if it may use round 0.
    pub(super) fn propose(&mut self, spec: &Spec, call: Id, seat: &mut Store, history: &mut History) {
        let (writer, op) = resolve(spec, call);
        if let Op::End(lease) = op {
            return self.send(seat.epoch, Query::End { lease });
        }
        let own =
            Entry { version: seat.open(), lease: seat.learned.map_or(writer, |base| base.lease), writer };
        self.has_proposed = true;
        let witnesses = spec.roster(seat.epoch).stores.iter().copied().collect();
        self.sent = self.sent.or(spec.call(call).inquires.then_some(Sent { entry: own, witnesses }));
        if !history.ended.has(own.lease) {
            history.timely.insert(writer);
        }
        let id = spec.call(call).seat;
        let ballot = Ballot { epoch: seat.epoch, round: 0, seat: id, opening: seat.opening };
        let is_home = spec.roster(seat.epoch).stores[0] == id || !spec.keeps(Rule::HomeOnly);
        if is_home && seat.may_use_round_zero(spec.rules()) {
            seat.has_used_round_zero = true;
            self.uncounted = self.sent.filter(Sent::is_swap).map(|_| ballot);
            self.send(seat.epoch, Query::Accept { vote: (ballot, own), is_flagged: false });
        } else {
            history.round += 1;
            let ballot = Ballot { round: history.round, ..ballot };
            self.send(seat.epoch, Query::Prepare { ballot, own, highest: None });
        }
    }

    /// Starts a read, and gives up on any earlier query.
    pub(super) fn read(&mut self, seat: &Store, history: &History) {
        let latest = history.chosen.last().map(|entry| entry.version);
        let (latest, ended) =
            self.earlier.map_or((latest, history.ended), |(read, _)| (read.latest, read.ended));
        let read = Read { generation: seat.generation, known: seat.learned, latest, ended };
        self.send(seat.epoch, Query::Read { read, replies: Vec::new() });
    }

    /// The answer to a get if the seat's generation had no entry at its earlier read.
    pub(super) fn vacancy(&self, call: Id, seat: &Store) -> Option<Answer> {
        let (read, _) = self.earlier.filter(|(_, limit)| was_vacant(seat.generation, *limit))?;
        let read = Read { generation: seat.generation, ..read };
        Some(Answer { request: call, epoch: seat.epoch, outcome: None, read: Some((read, None)) })
    }

    /// Starts an inquiry, and gives up on any earlier query.
    pub(super) fn inquire(&mut self, seat: &Store) -> Option<()> {
        self.send(seat.epoch, Query::Inquiry(Inquiry::new(self.sent?, seat)));
        Some(())
    }

    /// The query reaches a store, and the seat counts the reply. Returns `None` if the store refuses it, and otherwise
    /// the answer for the client, if there is one yet. `abstains_in` is the generation for which the store abstains.
    pub(super) fn deliver(
        &mut self,
        spec: &Spec,
        call: Id,
        (id, store, abstains_in): (Id, &mut Store, Option<u8>),
        history: &mut History,
    ) -> Option<Option<Answer>> {
        match self.query.as_mut()? {
            Query::Prepare { ballot, own, highest } => {
                *highest = store.promise(spec.rules(), own.version, *ballot)?.max(*highest);
            }
            Query::Accept { vote, is_flagged } => *is_flagged |= store.accept(spec.rules(), *vote)?,
            Query::End { lease } => store.accept_end(spec.rules(), *lease)?,
            Query::Read { read, replies } => replies.push(read.reply(spec, call, store)?),
            Query::Inquiry(inquiry) => {
                inquiry.deliver(spec, store)?;
                inquiry.count(spec, self.sent?, id, abstains_in);
            }
        }
        self.replied.insert(id);
        Some(self.has_enough_replies(spec).then(|| self.conclude(spec, call, history)).flatten())
    }

    /// Responds to the client, unless that no longer waits for this try.
    pub(super) fn answer(&mut self, spec: &Spec, call: Id, answer: Answer, history: &mut History) {
        if is_abandoned(spec, call) {
            return;
        }
        *self = Self { is_done: true, ..Self::default() };
        match answer.outcome {
            Some(Outcome::Lost) => history.lost.insert(answer.request),
            Some(Outcome::Void) => history.void.insert(answer.request),
            Some(Outcome::Won | Outcome::Unknown) | None => {}
        }
        history.answer = Some(answer);
    }

    fn has_enough_replies(&self, spec: &Spec) -> bool {
        let (roster, replies) = (spec.roster(self.epoch), self.replied.len());
        match &self.query {
            Some(Query::Inquiry(inquiry)) => inquiry.outcome(spec, roster, replies).is_some(),
            _ => replies == roster.quorum(),
        }
    }

    /// Ends a query that has enough replies. Returns the answer for the client, if there is one yet.
    fn conclude(&mut self, spec: &Spec, call: Id, history: &mut History) -> Option<Answer> {
        let ((request, op), epoch, query) = (resolve(spec, call), self.epoch, self.query.take()?);
        let replies = self.replied.len();
        self.drop_query();
        match query {
            Query::Prepare { ballot, own, highest } => {
                let vote = (ballot, adopt(spec.rules(), highest, own));
                self.send(epoch, Query::Accept { vote, is_flagged: false });
                None
            }
            Query::Accept { vote: (_, entry), is_flagged } => {
                history.choose(spec, epoch, entry);
                self.uncounted.take_if(|_| spec.keeps(Rule::CountedVotesAreVotes));
                let has_won = entry.writer == request && (!is_flagged || !spec.keeps(Rule::WinMustBeInForce));
                has_won.then_some(Answer { request, epoch, outcome: Some(Outcome::Won), read: None })
            }
            Query::End { lease } => {
                history.ended.insert(lease);
                self.is_done = true;
                None
            }
            Query::Read { read, replies } => {
                let limit = replies.iter().map(|reply| reply.state.limit(spec.rules())).max()?;
                let limit = self.earlier.map_or(limit, |(_, earlier)| earlier.min(limit));
                // Only the reference of the properties is kept, which saves states.
                self.earlier =
                    (op == Op::Get).then_some((Read { generation: 0, known: None, ..read }, limit));
                let found = read.verdict(spec, (epoch, limit), &replies, history)?;
                let answer = Answer { request, epoch, outcome: None, read: Some((read, found)) };
                let Op::Swap(expected) = op else { return Some(answer) };
                let is_marked = request != call && spec.keeps(Rule::RetriesAreMarked);
                let swap = Swap { request, expected, may_be_proposed: self.has_proposed || is_marked };
                let outcome = swap.outcome(spec, read.generation, found, &replies)?;
                Some(Answer { outcome: Some(outcome), ..answer })
            }
            Query::Inquiry(inquiry) => {
                let outcome = inquiry.outcome(spec, spec.roster(epoch), replies);
                if op == Op::Put && outcome == Some(Outcome::Lost) {
                    // It may be proposed in a later generation, but not in its old one, which its seat has left.
                    *self = Self::default();
                    history.moved.insert(request);
                    return None;
                }
                Some(Answer { request, epoch, outcome, read: None })
            }
        }
    }
}

impl Read {
    fn reply(&self, spec: &Spec, call: Id, store: &mut Store) -> Option<Reply> {
        let state = ReadReply::of(spec.rules(), store, self.generation, self.known)?;
        let (request, op) = resolve(spec, call);
        let is_within_horizon = matches!(op, Op::Swap(expected) if store.horizon > Some(expected));
        Some(Reply { state, has_receipt: store.receipts.has(request), is_within_horizon })
    }

    /// The entry in force, if any, or `None` if a quorum's replies are inconclusive.
    fn verdict(
        &self,
        spec: &Spec,
        (epoch, limit): (u8, Version),
        replies: &[Reply],
        history: &mut History,
    ) -> Option<Option<Entry>> {
        let learned = replies.iter().map(|reply| reply.state.learned).fold(self.known, Option::max);
        let highest = replies.iter().filter_map(|reply| reply.state.vote).max();
        let entry = match (learned, highest) {
            (None, None) => return Some(None),
            (Some(entry), _) => entry,
            (None, Some((ballot, entry))) => {
                let is_vote = ballot.epoch == epoch || !spec.keeps(Rule::TakenOverIsNoVote);
                let is_chosen = is_vote && replies.iter().all(|reply| reply.state.vote == highest);
                (is_chosen || !spec.keeps(Rule::FinishMinority)).then_some(entry)?
            }
        };
        history.choose(spec, epoch, entry);
        let is_in_force =
            replies.iter().all(|reply| reply.state.shows_in_force(spec.rules(), entry, self.known));
        (is_in_force && is_recent(entry, limit)).then_some(Some(entry))
    }
}

struct Swap {
    request: Id,
    expected: Version,
    /// Whether any seat may have proposed it, or may still do so.
    may_be_proposed: bool,
}

impl Swap {
    /// The outcome after a read has `found` the key in `generation`, or `None` if the swap can still be proposed.
    fn outcome(
        &self,
        spec: &Spec,
        generation: u8,
        found: Option<Entry>,
        replies: &[Reply],
    ) -> Option<Outcome> {
        let (version, expected) = (found.map(|entry| entry.version), self.expected);
        let is_unknown = if version == Some(expected) {
            return None;
        } else if found.is_some_and(|entry| entry.writer == self.request) {
            return Some(Outcome::Won);
        } else if !self.may_be_proposed {
            false
        } else if generation > expected.generation {
            // The last receipt of a generation need not be on a quorum, and its revision may never have been in force.
            spec.keeps(Rule::UnknownAfterEnd)
        } else if version < Some(expected) {
            spec.keeps(Rule::UnknownBeforeVersion)
        } else if replies.iter().any(|reply| reply.has_receipt) {
            return Some(Outcome::Won);
        } else {
            // Each voter for a later revision had learned the one that this swap competed for, with its receipt.
            version > Some(expected.next()) && replies.iter().any(|reply| reply.is_within_horizon)
        };
        Some(if is_unknown { Outcome::Unknown } else { Outcome::Lost })
    }
}
