//! An acceptor's reply counts only for the query, the ballot and the epoch that it answers.

use paxoskv_core::wire::{Message, Op, Outcome, write_frame};
use paxoskv_core::{CallId, Entry, KeyId, NextRoster, RequestId, Roster, Round, Value};

use crate::rules::needs;
use paxoskv_support::stepped::{World, get, key, key_at, put};

/// The first message of a kind that a node has sent since the log was started, as a frame.
fn logged(world: &World, sender: u8, is_wanted: fn(&Message) -> bool) -> Vec<u8> {
    let mut log = world.log.iter().flatten();
    let (_, message) = log.find(|(from, message)| *from == sender && is_wanted(message)).unwrap();
    write_frame(std::slice::from_ref(message))
}

fn put_number(id: &KeyId, n: u8) -> Op {
    let entry = Entry { value: Value::new(&n).unwrap(), leases: Vec::new(), request: RequestId([n; 16]) };
    Op::Put { id: id.clone(), entry, within: None, turn: None }
}

fn has_won(world: &World, call: CallId) -> bool {
    matches!(world.outcome(call), Some(Outcome::Value { won: true, .. }))
}

/// Seats 2 and 3 reply to a first get, and then choose a value. A second get must not count their replies.
#[test]
fn a_late_read_reply_does_not_hide_an_acknowledged_put() {
    needs!(MatchQueries, |world| {
        let (mut world, id) = (world.begin(), key_at(2));
        world.arrives = Some(|_, to, _| to != 1);
        world.log = Some(Vec::new());
        let first = world.call(1, get(&id), None);
        let [of_2, of_3] =
            [2, 3].map(|seat| logged(&world, seat, |message| matches!(message, Message::ReadReply { .. })));
        let write = world.call(2, put(&id, "value", Vec::new()), None);
        assert!(has_won(&world, write));

        let second = world.call(1, get(&id), None);
        world.frame(3, 1, of_3);
        assert!(matches!(world.outcome(first), Some(Outcome::Absent { .. })));
        world.frame(2, 1, of_2);
        world.arrives = None;
        world.pass(2);
        !matches!(world.outcome(second).unwrap(), Outcome::Absent { .. })
    });
}

/// This takes five seats, because of three, the proposer and one voter have already chosen the entry.
#[test]
fn votes_for_two_ballots_do_not_choose_a_second_value() {
    needs!(CountByBallot, |mut world| {
        world.size = Some(5);
        (1..=5).for_each(|seat| world.start(seat));
        world.link_all(&[1, 2, 3, 4, 5]);
        world.pass(3);
        world.unlink(1, 5);
        let mut keys = (0..).map(|n| key(&format!("key {n}")));
        let id = keys.find(|id| Roster::empty(5).home(id).get() == 1).unwrap();

        // Seats 1 and 2 vote for the first entry in round 0. The reply of seat 2 is delayed.
        world.arrives = Some(|from, to, _| (from, to) == (1, 2));
        world.log = Some(Vec::new());
        let first = world.call(1, put_number(&id, 1), None);
        let accept = logged(&world, 1, |message| matches!(message, Message::Accept { .. }));
        let late_vote = logged(&world, 2, |message| matches!(message, Message::Accepted { .. }));

        // Seats 3 and 4 promise a higher ballot to seat 5, which alone votes for the second entry.
        world.arrives = Some(|_, to, message| to != 2 && !matches!(message, Message::Accept { .. }));
        let second = world.call(5, put_number(&id, 2), None);

        // They reject round 0. Seat 1 proposes the first entry again, and only seats 1 and 3 vote for it.
        world.arrives = Some(|from, to, message| match message {
            Message::Accept { ballot, .. } => (from, to) == (1, 3) && ballot.round > Round(0),
            Message::Decided { .. } | Message::Chosen { .. } => false,
            _ => [from, to].iter().all(|seat| [1, 3, 4].contains(seat)),
        });
        [3, 4].into_iter().for_each(|seat| world.frame(1, seat, accept.clone()));
        world.pass_milliseconds(200);
        logged(&world, 3, |message| matches!(message, Message::Accepted { .. }));
        assert_eq!(world.outcome(first), None);
        world.frame(2, 1, late_vote);

        // Among the other three, the second entry has the highest ballot.
        [1, 3].into_iter().for_each(|seat| world.kill(seat));
        world.arrives = None;
        world.pass(5);
        assert!(has_won(&world, second));
        !has_won(&world, first)
    });
}

/// No seat answers a query of the previous epoch, so the get has to start again.
#[test]
fn a_get_that_spans_a_reconfiguration_is_answered() {
    needs!(QueriesEndWithEpoch, |world| {
        let mut world = world.begin();
        world.arrives = Some(|_, _, message| !matches!(message, Message::ReadReply { .. }));
        let read = world.call(1, get(&key("key")), None);
        let next = NextRoster::resized(&world.status(1), 3);
        assert!(world.change_roster(1, &next));
        world.arrives = None;
        assert_eq!(world.put_number(1, "other key", 1), Some((1, true)));
        world.outcome(read).is_some()
    });
}
