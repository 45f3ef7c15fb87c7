//! Tests of the registers in isolation: three seats, and no links, disk or other components.

use std::time::Duration;

use super::{Goal, Query, Registers, Reply};
use crate::paxos::{AcceptorState, QueryId};
use crate::replica::peers::Electorate;
use crate::replica::runtime::{Context, Event, Origin, Sender};
#[cfg(feature = "broken-rules")]
use crate::rules::Rule;
use crate::rules::Rules;
use crate::transport::LinkId;
use crate::types::{
    Ballot, Bootstrap, Bucket, CallId, Entry, Epoch, Generation, Key, KeyId, Lease, NextRoster, Opening,
    Register, RequestId, Round, Seat, Value, home_of,
};
use crate::wire::{Asked, Flags, Message, Outcome, Turn};

mod ends;
mod large;
mod late;
mod slow;
mod turns;

fn seat(n: u8) -> Seat {
    Seat::new(n).unwrap()
}

/// A key whose home is that seat.
fn key_of(home: u8) -> KeyId {
    let keys = (0..).map(|n| KeyId::new(Bucket::default(), Key::new(&n).unwrap()));
    keys.into_iter().find(|id| home_of(id.fnv(), 3) == seat(home)).unwrap()
}

fn entry(n: u8) -> Entry {
    Entry { value: Value::new(&n).unwrap(), leases: vec![], request: RequestId([n; 16]) }
}

fn put(entry: Entry) -> Goal {
    Goal::Put { entry, within: None, turn: None }
}

/// The registers of seat 1, with the state that they borrow.
struct Bench {
    registers: Registers,
    cx: Context,
    electorate: Electorate,
}

impl Bench {
    fn new() -> Self {
        let mut registers = Registers::new("test".into(), 3);
        registers.attempts.allow_round_zero();
        Self { registers, cx: Context::for_tests(), electorate: Electorate::of_three() }
    }

    /// Advances all woken attempts and delivers this seat's messages to itself, until none are left.
    fn settle(&mut self) {
        loop {
            let own = self.cx.events.iter().position(|event| matches!(event, Event::ToSelf(_)));
            if let Some(Event::ToSelf(message)) = own.and_then(|at| self.cx.events.remove(at)) {
                self.handle(Sender { seat: seat(1), link: None }, message);
            } else if let Some(slot) = self.registers.attempts.take_woken() {
                self.registers.proposer(&mut self.cx, &self.electorate).advance(slot);
            } else {
                return;
            }
        }
    }

    fn handle(&mut self, from: Sender, message: Message) {
        let Self { registers, cx, electorate } = self;
        match message {
            Message::Accept { query, register, ballot, entry } => {
                let slot = registers.table.records.open(&register.id);
                registers.acceptor(cx).handle_accept(
                    Query { from, id: query, register, slot },
                    ballot,
                    entry,
                );
                registers.table.records.close(slot);
            }
            Message::Read { query, register, asked, .. } => {
                let slot = registers.table.records.open(&register.id);
                registers
                    .acceptor(cx)
                    .handle_read(Query { from, id: query, register, slot }, &Asked::from_wire(asked));
                registers.table.records.close(slot);
            }
            Message::Prepare { query, register, ballot, asked } => {
                let slot = registers.table.records.open(&register.id);
                registers.acceptor(cx).handle_prepare(
                    Query { from, id: query, register, slot },
                    ballot,
                    &Asked::from_wire(asked),
                );
                registers.table.records.close(slot);
            }
            Message::Promise { query, state, ended } => {
                let Some(slot) = registers.attempts.queried(query.number) else { return };
                registers.replies(cx, electorate).handle_promise(
                    Reply { from: from.seat, query, slot },
                    state,
                    Flags::from_wire(ended),
                );
            }
            Message::Accepted { query, flagged } => {
                let Some(slot) = registers.attempts.queried(query.number) else { return };
                registers
                    .replies(cx, electorate)
                    .handle_accepted(Reply { from: from.seat, query, slot }, flagged);
            }
            Message::ReadReply { query, state, ended } => {
                let Some(slot) = registers.attempts.queried(query.number) else { return };
                registers.replies(cx, electorate).handle_read_reply(
                    Reply { from: from.seat, query, slot },
                    state,
                    Flags::from_wire(ended),
                );
            }
            Message::Rejected { query, promised } => {
                let Some(slot) = registers.attempts.queried(query.number) else { return };
                registers
                    .replies(cx, electorate)
                    .handle_rejected(Reply { from: from.seat, query, slot }, promised);
            }
            other => panic!("not expected: {other:?}"),
        }
    }

    /// Delivers a message from seat `n`, then settles.
    fn receive(&mut self, n: u8, message: Message) {
        self.handle(Sender { seat: seat(n), link: Some(LinkId(u64::from(n))) }, message);
        self.settle();
    }
}

/// Submits a put for a key whose home is this seat. Returns the query of its proposal.
fn propose(bench: &mut Bench, id: &KeyId, origin: Origin) -> QueryId {
    bench.registers.submit(&bench.cx, id, origin, put(entry(1)));
    bench.settle();
    let mut accepts = Vec::new();
    // This seat's own vote is not durable yet.
    for output in bench.cx.free_outputs() {
        match output {
            (link, Message::Accept { query, .. }) => accepts.push((link.0, query)),
            other => panic!("not expected: {other:?}"),
        }
    }
    assert_eq!(accepts.iter().map(|(link, _)| *link).collect::<Vec<_>>(), [2, 3]);
    accepts[0].1
}

#[test]
fn a_put_at_home_needs_its_own_durable_vote_and_one_other() {
    let mut bench = Bench::new();
    let (id, origin) = (key_of(1), Origin::Own(CallId(1)));
    let query = propose(&mut bench, &id, origin);
    bench.receive(2, Message::Accepted { query, flagged: false });
    assert_eq!(bench.cx.take_answers(), [], "its own vote is not durable, and one alone decides nothing");

    let sent = bench.cx.take_sent();
    assert_eq!(sent, [], "a vote goes to the proposer alone");
    bench.settle();
    let value = Outcome::Value { entry: entry(1), generation: Generation(0), won: true };
    assert_eq!(bench.cx.take_answers(), [(origin, value)]);
    let decided = bench.cx.take_sent();
    assert!(matches!(
        &decided[..],
        [(_, Message::Decided { in_force: true, .. }), (_, Message::Decided { .. })]
    ));
    assert_eq!(bench.registers.attempts.slots().len(), 0);
    assert!(!bench.registers.attempts.has_queries());
    assert_eq!(bench.registers.attempts.next_timer(), None, "nothing is left to wait for");
}

#[test]
fn two_other_seats_decide_before_the_own_vote_is_durable() {
    let mut bench = Bench::new();
    let (id, origin) = (key_of(1), Origin::Own(CallId(1)));
    let query = propose(&mut bench, &id, origin);
    bench.receive(2, Message::Accepted { query, flagged: false });
    bench.receive(3, Message::Accepted { query, flagged: false });
    assert_eq!(bench.cx.take_answers().len(), 1);
}

#[test]
fn a_ballot_in_phase_2_completes_after_its_request_is_cancelled() {
    let mut bench = Bench::new();
    let (id, origin) = (key_of(1), Origin::Own(CallId(1)));
    let query = propose(&mut bench, &id, origin);
    bench.registers.cancel(&id, origin);
    bench.settle();
    bench.receive(2, Message::Accepted { query, flagged: false });
    bench.receive(3, Message::Accepted { query, flagged: false });
    let slot = bench.registers.records().find(&id).unwrap();
    assert_eq!(bench.registers.records().learned(slot, Generation(0)), Some(&entry(1)));
    assert_eq!(bench.registers.attempts.slots().len(), 0);
}

#[test]
fn after_a_restart_home_uses_both_phases_until_it_may_skip_one() {
    let mut bench = Bench::new();
    bench.registers = Registers::new("test".into(), 3);
    bench.registers.submit(&bench.cx, &key_of(1), Origin::Own(CallId(1)), put(entry(1)));
    let slot = bench.registers.attempts.take_woken().unwrap();
    bench.registers.proposer(&mut bench.cx, &bench.electorate).advance(slot);
    let sent = bench.cx.free_outputs();
    assert!(sent.iter().all(|(_, message)| matches!(message, Message::Prepare { .. })), "{sent:?}");
}

/// Sends a fence request from a restarted seat. Returns `learned` from seat 1's reply, if it replies.
fn fenced(bench: &mut Bench, home: u8, opening: u64) -> Option<u64> {
    let from = Sender { seat: seat(home), link: Some(LinkId(u64::from(home))) };
    let query = QueryId { opening: Opening(opening), number: 1 };
    bench.registers.acceptor(&mut bench.cx).handle_fence(from, query);
    bench.cx.take_sent().into_iter().find_map(|(_, message)| match message {
        Message::Fenced { learned, .. } => Some(learned),
        _ => None,
    })
}

/// A round 0 proposal from seat 2, in this opening of its store.
fn proposed_by_2(register: &Register, opening: u64) -> Message {
    Message::Accept {
        query: QueryId { opening: Opening(opening), number: 5 },
        register: register.clone(),
        ballot: Ballot { epoch: Epoch(0), round: Round(0), seat: seat(2), opening: Opening(opening) },
        entry: entry(opening as u8),
    }
}

#[test]
fn a_fence_waits_until_the_seats_accepted_keys_are_decided() {
    let replies = |rules| {
        let mut bench = Bench::new();
        bench.cx.rules = rules;
        let register = Register { id: key_of(2), generation: Generation(0) };
        bench.receive(2, proposed_by_2(&register, 1));
        let others = fenced(&mut bench, 3, 2);
        let undecided = fenced(&mut bench, 2, 2);
        let slot = bench.registers.records().find(&register.id).unwrap();
        bench.registers.learner(&mut bench.cx).learn(slot, Generation(0), entry(1));
        [others, undecided, fenced(&mut bench, 2, 2), fenced(&mut bench, 2, 1)]
    };
    // The undecided key does not delay seat 3, and an earlier opening gets no reply.
    assert_eq!(replies(Rules::default()), [Some(0), None, Some(1), None]);
    #[cfg(feature = "broken-rules")]
    assert_eq!(replies(Rules::without(Rule::FenceWhatIsDecided)), [Some(0), Some(0), Some(1), None]);
}

/// The other two seats send empty promises before this seat's own promise is durable.
#[test]
fn a_seat_is_fenced_off_though_there_was_nothing_to_finish() {
    let mut bench = Bench::new();
    let register = Register { id: key_of(2), generation: Generation(0) };
    bench.receive(2, proposed_by_2(&register, 1));
    assert_eq!(fenced(&mut bench, 2, 2), None);
    for _ in 0..10 {
        bench.cx.now += Duration::from_secs(10);
        bench.registers.finish_undecided(&bench.cx, &bench.electorate);
        bench.settle();
        for (link, message) in bench.cx.free_outputs() {
            let (state, ended) = (AcceptorState::Empty {}, vec![]);
            let reply = match message {
                Message::Read { query, .. } => Message::ReadReply { query, state, ended },
                Message::Prepare { query, .. } => Message::Promise { query, state, ended },
                other => panic!("not expected: {other:?}"),
            };
            bench.receive(link.0 as u8, reply);
        }
    }
    bench.cx.take_sent();
    bench.settle();
    assert_eq!(fenced(&mut bench, 2, 2), Some(0));
}

#[test]
fn delayed_proposals_from_a_fenced_opening_are_ignored() {
    let accepts = |rules| {
        let mut bench = Bench::new();
        bench.cx.rules = rules;
        let register = Register { id: key_of(2), generation: Generation(0) };
        assert_eq!(fenced(&mut bench, 2, 2), Some(0));
        [1, 2].map(|opening| {
            bench.receive(2, proposed_by_2(&register, opening));
            bench.registers.records().find(&register.id).is_some()
        })
    };
    assert_eq!(accepts(Rules::default()), [false, true]);
    #[cfg(feature = "broken-rules")]
    assert_eq!(accepts(Rules::without(Rule::KeepFences)), [true, true]);
}

#[test]
fn a_put_away_from_home_is_forwarded() {
    let mut bench = Bench::new();
    bench.registers.submit(&bench.cx, &key_of(2), Origin::Own(CallId(1)), put(entry(1)));
    bench.settle();
    let sent = bench.cx.take_sent();
    assert!(matches!(&sent[..], [(link, Message::Forward { .. })] if link.0 == 2), "{sent:?}");
}

#[test]
fn reading_a_vacant_key_leaves_no_record() {
    let mut bench = Bench::new();
    for n in 0..100_u64 {
        let id = KeyId::new(Bucket::default(), Key::new(&n).unwrap());
        let origin = Origin::Own(CallId(n));
        bench.registers.submit(&bench.cx, &id, origin, Goal::Get);
        bench.settle();
        let reads = bench.cx.take_sent();
        let Some((_, Message::Read { query, .. })) = reads.into_iter().next() else { panic!() };
        let empty = AcceptorState::Empty {};
        bench.receive(3, Message::ReadReply { query, state: empty, ended: vec![] });
        assert_eq!(bench.cx.take_answers(), [(origin, Outcome::Absent { generation: Generation(0) })]);
        assert!(bench.registers.records().find(&id).is_none());
    }
    assert!(bench.registers.records().capacity() < 3, "slots are used again");
    assert_eq!(bench.registers.records().iter().count(), 0);
    assert!(!bench.registers.attempts.has_queries());
}

#[test]
fn a_cancelled_request_releases_its_end_registers() {
    let mut bench = Bench::new();
    let latch = Lease::own_latch(RequestId([1; 16]));
    let leased = Entry { leases: vec![latch.clone()], ..entry(1) };
    let (id, origin) = (key_of(1), Origin::Own(CallId(1)));
    let slot = bench.registers.table.records.open(&id);
    bench.registers.learner(&mut bench.cx).learn(slot, Generation(0), leased.clone());
    let own = Entry { leases: vec![Lease::own_latch(RequestId([2; 16]))], ..entry(2) };
    bench.registers.submit(
        &bench.cx,
        &id,
        origin,
        Goal::Put { entry: own, within: None, turn: Some(Turn::Last) },
    );
    bench.settle();
    let reads = bench.cx.take_sent();
    let Some((_, Message::Read { query, .. })) = reads.into_iter().next_back() else { panic!() };
    let state = AcceptorState::Learned { entry: leased };
    bench.receive(2, Message::ReadReply { query, state, ended: vec![] });
    assert!(
        bench.registers.records().find(&latch.end()).is_some(),
        "it waits for the end of what is in force"
    );

    bench.registers.cancel(&id, origin);
    bench.settle();
    assert!(bench.registers.records().find(&latch.end()).is_none());
}

#[test]
fn one_refusal_does_not_end_a_ballot_that_the_others_may_accept() {
    let mut bench = Bench::new();
    let query = propose(&mut bench, &key_of(1), Origin::Own(CallId(1)));
    let promised = Ballot { epoch: Epoch(0), round: Round(7), seat: seat(3), opening: Opening(1) };
    bench.receive(3, Message::Rejected { query, promised });
    bench.receive(2, Message::Accepted { query, flagged: false });
    bench.cx.take_sent();
    bench.settle();
    assert_eq!(bench.cx.take_answers().len(), 1);

    let mut bench = Bench::new();
    let query = propose(&mut bench, &key_of(1), Origin::Own(CallId(1)));
    bench.receive(3, Message::Rejected { query, promised });
    bench.receive(2, Message::Rejected { query, promised });
    bench.cx.now += Duration::from_millis(100);
    bench.registers.proposer(&mut bench.cx, &bench.electorate).retry_due();
    bench.settle();
    let higher = |(_, message): &(_, Message)| matches!(message, Message::Prepare { ballot, .. } if *ballot > promised);
    assert!(bench.cx.free_outputs().iter().any(higher), "a lost ballot is followed by a higher one");
}

#[test]
fn a_malformed_membership_entry_is_neither_accepted_nor_learned() {
    let mut bench = Bench::new();
    for id in [Bootstrap::register(), Bootstrap::seat_register(Epoch(0), seat(2))] {
        let slot = bench.registers.table.records.open(&id);
        bench.registers.learner(&mut bench.cx).learn(slot, Generation(0), entry(1));
        assert!(bench.registers.records().learned(slot, Generation(0)).is_none(), "{id:?}");
        let register = Register { id: id.clone(), generation: Generation(0) };
        let ballot = Ballot { epoch: Epoch(0), round: Round(3), seat: seat(2), opening: Opening(1) };
        let from = Sender { seat: seat(2), link: None };
        let query = QueryId { opening: Opening(1), number: 1 };
        bench.registers.acceptor(&mut bench.cx).handle_accept(
            Query { from, id: query, register, slot },
            ballot,
            entry(1),
        );
        bench.registers.table.records.close(slot);
        assert!(bench.registers.records().find(&id).is_none(), "{id:?}");
    }
    assert!(bench.registers.table.journal.is_clean());
}

/// The first message sent for a put to the first of `registers` whose home is seat 1.
fn first_message(registers: impl Iterator<Item = KeyId>) -> Message {
    let mut bench = Bench::new();
    let id = registers.into_iter().find(|id| home_of(id.fnv(), 3) == seat(1)).unwrap();
    bench.registers.submit(&bench.cx, &id, Origin::Own(CallId(1)), put(entry(1)));
    bench.settle();
    bench.cx.take_sent().remove(0).1
}

#[test]
fn a_roster_is_never_proposed_in_round_0() {
    let keys = (0..).map(|n| KeyId::new(Bucket::default(), Key::new(&n).unwrap()));
    assert!(matches!(first_message(keys), Message::Accept { .. }));
    let rosters = (0..).map(|epoch| NextRoster::register(Epoch(epoch)));
    assert!(matches!(first_message(rosters), Message::Prepare { .. }));
}

/// An entry accepted below the floor was not chosen if the store has not learned it by the time it votes at that floor.
#[test]
fn unlearned_entries_below_the_floor_are_discarded() {
    let accepted = |rules: Rules| {
        let mut bench = Bench::new();
        bench.cx.rules = rules;
        let (id, floor) = (key_of(2), Generation(5));
        let slot = bench.registers.table.records.open(&id);
        let (register, sender) =
            (Register { id: id.clone(), generation: Generation(0) }, Sender { seat: seat(2), link: None });
        let ballot = Ballot { epoch: Epoch(0), round: Round(1), seat: seat(2), opening: Opening(1) };
        let query = QueryId { opening: Opening(1), number: 1 };
        bench.registers.acceptor(&mut bench.cx).handle_accept(
            Query { from: sender, id: query, register, slot },
            ballot,
            entry(1),
        );
        bench.registers.table.raise_floor(rules, floor);
        let acceptor = bench.registers.records().acceptor(&id).unwrap();
        (acceptor.generation, acceptor.state.entry().is_some())
    };
    assert_eq!(accepted(Rules::default()), (Generation(5), false));
    #[cfg(feature = "broken-rules")]
    assert_eq!(accepted(Rules::without(Rule::RaiseToFloor)), (Generation(0), true));
}

#[test]
fn a_key_moves_on_to_the_floor_at_least() {
    let mut bench = Bench::new();
    let (kept, rules) = (key_of(2), Rules::default());
    let latch = Lease::Latch { nonce: [1; 16] };
    let slot = bench.registers.table.records.open(&kept);
    bench.registers.learner(&mut bench.cx).learn(
        slot,
        Generation(1),
        Entry { leases: vec![latch.clone()], ..entry(1) },
    );
    bench.registers.table.raise_floor(rules, Generation(5));
    assert_eq!(bench.registers.records().state(slot).0.generation, Generation(1));
    // A peer that refers to generation 2 does not know the floor yet.
    assert_eq!(bench.registers.records().lifted(slot, Generation(2)), Generation(5));
    let end = bench.registers.table.records.open(&latch.end());
    bench.registers.learner(&mut bench.cx).learn(end, Generation(0), Entry::of_end());
    assert_eq!(bench.registers.records().state(slot).0.generation, Generation(5));
    let unknown = bench.registers.table.records.open(&key_of(3));
    assert_eq!(bench.registers.records().generation(unknown), Generation(5));
}
