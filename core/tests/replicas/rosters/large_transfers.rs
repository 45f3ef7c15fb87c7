//! Transfers that are larger than a queue or a frame.

use std::collections::VecDeque;
use std::time::Duration;

use paxoskv_core::replica::Replica;
use paxoskv_core::wire::{Mail, Message, Op, Outcome, write_frame};
use paxoskv_core::{Bucket, CallId, Entry, Lease, NextRoster, RequestId, Rule, Rules, Settings, Value};

use crate::rules::{needs, sent_by};
use paxoskv_support::stepped::{World, get, key, put};

/// The smallest frames that hold values of 1,000 bytes.
fn small_frames() -> Settings {
    Settings { max_key: 64, max_value: 1_024, max_frame: 5_200, ..Settings::default() }
}

/// A peer that runs 0.1.1 closes a link that carries a longer message.
fn assert_log_fits_in_frames(world: &World) {
    let limit = world.settings.max_frame as u64;
    for (_, message) in world.log.as_ref().unwrap() {
        assert!(!matches!(message, Message::Part { length, .. } if *length > limit));
    }
    assert_eq!(world.closed, []);
}

/// Takes seat 3 out while `count` puts of `length` bytes are accepted and not decided.
fn replace_with_undecided(world: &mut World, count: usize, length: usize) -> Vec<CallId> {
    let next = NextRoster::without(&world.status(1), world.holder(1, 3));
    world.kill(3);
    let arrives = world.arrives.replace(|_, _, message| !matches!(message, Message::Accepted { .. }));
    let value = "x".repeat(length);
    let puts = (0..count).map(|n| world.call(1, put(&key(&n.to_string()), &value, vec![]), None)).collect();
    world.arrives = arrives;
    let change = world.propose_roster(1, &next);
    assert!(world.has_value(change));
    puts
}

#[test]
fn reconfigures_with_more_undecided_values_than_the_outbox_holds() {
    needs!(PullStateInPages, |world| {
        let mut world = world.begin();
        let puts = replace_with_undecided(&mut world, 20, 1_000_000);
        world.pass(5);
        puts.iter().all(|put| world.has_value(*put))
    });
}

#[test]
fn stores_that_were_stuck_in_a_state_transfer_recover() {
    let mut world = World::made_by(|setup, loaded| {
        Replica::with_rules(setup, loaded, Rules::without(Rule::PullStateInPages)).unwrap()
    });
    replace_with_undecided(&mut world, 20, 1_000_000);
    world.pass(3);
    assert!(!world.status(1).quorum);

    world.make = None;
    world.start(1);
    world.start(2);
    world.link(1, 2);
    let gets: Vec<_> = (0..20).map(|n| world.call(2, get(&key(&n.to_string())), None)).collect();
    world.pass(10);
    assert!(gets.iter().all(|get| world.has_value(*get)));
}

#[test]
fn a_lost_part_is_requested_again_and_the_transfer_does_not_restart() {
    let mut world = World::with(small_frames());
    world.arrives = Some(|_, _, message| !matches!(message, Message::State { part: 5, .. }));
    let puts = replace_with_undecided(&mut world, 10, 1_000);
    world.pass(5);
    assert!(!world.has_value(puts[0]));

    world.arrives = None;
    let sent = sent_by(&mut world, 1, |world| world.pass(5));
    let first =
        sent.iter().find(|message| matches!(message, Message::AskState {} | Message::AskStatePart { .. }));
    assert!(matches!(first, Some(Message::AskStatePart { part: 5, .. })), "{first:?}");
    assert!(puts.iter().all(|put| world.has_value(*put)));
}

/// No seat acknowledges echoes between rosters, which must not pass for a slow cluster.
#[test]
fn a_lost_page_is_pulled_again_while_no_seat_votes() {
    let mut world = World::new();
    world.arrives = Some(|_, _, message| !matches!(message, Message::RevisedPage { .. }));
    let puts = replace_with_undecided(&mut world, 1, 1);
    world.pass(3);
    assert!(!world.has_value(puts[0]));
    world.arrives = None;
    world.pass(3);
    assert!(world.has_value(puts[0]));
}

#[test]
fn pages_of_listings_and_watches_fit_in_small_frames() {
    let mut world = World::with(small_frames());
    for n in 0..20 {
        world.call(1, put(&key(&n.to_string()), &"x".repeat(1_000), vec![]), None);
    }
    world.start(9);
    world.link(9, 1);
    world.log = Some(Vec::new());
    let (bucket, prefix) = (Bucket::default(), String::new());
    let keys = world.call(9, Op::Keys { bucket: bucket.clone(), prefix: prefix.clone(), after: None }, None);
    let changes = world.call(9, Op::Changes { bucket, prefix, after: None }, None);
    assert!(matches!(world.outcome(keys), Some(Outcome::Keys { more: true, .. })));
    assert!(matches!(world.outcome(changes), Some(Outcome::Changes { more: true, .. })));
    assert_log_fits_in_frames(&world);
}

#[test]
fn a_query_for_many_puts_of_one_key_fits_in_a_small_frame() {
    let mut world = World::with(small_frames());
    world.unlink(1, 2);
    world.unlink(1, 3);
    let erasable = |n: u128| {
        let request = RequestId(n.to_be_bytes());
        let entry =
            Entry { value: Value::new(&n).unwrap(), leases: vec![Lease::own_latch(request)], request };
        Op::Put { id: key("contended"), entry, within: None, turn: None }
    };
    let puts: Vec<_> = (1..=500).map(|n| world.call(1, erasable(n), None)).collect();
    world.log = Some(Vec::new());
    world.link_all(&[1, 2, 3]);
    world.pass(1);
    assert_log_fits_in_frames(&world);
    assert!(puts.iter().all(|put| world.has_value(*put)));
}

const BYTES_PER_MILLISECOND: u64 = 20_000;

/// Seat 1 sends 20 messages with this value to a session of seat 2, over a slow link.
fn send_twenty(value: Value, asks: bool) -> (World, Vec<CallId>) {
    let mut world = World::new();
    world.open_session(2);
    let to = world.session.unwrap();
    world.slow = Some((1, BYTES_PER_MILLISECOND));
    let mail = Mail { to, from: to, value, asks, relay: false };
    let sends = (0..20).map(|_| world.call(1, Op::Send { mail: mail.clone() }, None)).collect();
    (world, sends)
}

/// Whether a link has ever held more than a transport's queue, which would have dropped the rest.
fn has_overflowed(world: &World) -> bool {
    world.longest >= Duration::from_millis((16 << 20) / BYTES_PER_MILLISECOND)
}

fn megabyte() -> Value {
    Value::new(&"x".repeat(1_000_000)).unwrap()
}

#[test]
fn large_messages_wait_for_room_on_a_link() {
    let (mut world, sends) = send_twenty(megabyte(), false);
    world.pass(2);
    assert!(sends.iter().all(|send| world.outcome(*send).is_some()));
    assert!(!has_overflowed(&world));
}

#[test]
fn large_answers_wait_for_room_on_a_link() {
    let (mut world, sends) = send_twenty(Value::new(&()).unwrap(), true);
    world.pass(1);
    for _ in &sends {
        let receive = world.call(2, Op::Receive { n: world.session.unwrap().n }, None);
        let Some(Outcome::Received { number: Some(number), .. }) = world.outcome(receive) else {
            panic!("no request")
        };
        world.call(2, Op::Answer { number: *number, value: Some(megabyte()) }, None);
    }
    world.pass(2);
    assert!(
        sends.iter().all(|send| matches!(world.outcome(*send), Some(Outcome::Answered { value: Some(_) })))
    );
    assert!(!has_overflowed(&world));
}

#[test]
fn a_slow_peer_is_asked_again_although_another_one_answers_quickly() {
    let mut world = World::with(small_frames());
    world.start_spare(4);
    world.link(1, 4);
    // Seat 2's state is lost, and its answers to pings take 3 s.
    world.arrives = Some(|from, _, message| {
        from != 2 || !matches!(message, Message::State { .. } | Message::Pong { .. })
    });
    let mut delayed = VecDeque::from([vec![], vec![], vec![]]);
    replace_with_undecided(&mut world, 1, 10);
    let asked = (0..20).any(|second| {
        world.log = Some(Vec::new());
        world.pass(1);
        let log = world.log.take().unwrap();
        let of_seat_2 = log.iter().filter(|(from, _)| *from == 2).map(|(_, message)| message);
        delayed.push_back(
            of_seat_2.clone().filter(|message| matches!(message, Message::Pong { .. })).cloned().collect(),
        );
        world.frame(2, 1, write_frame(&delayed.pop_front().unwrap()));
        // Seat 2 sends its state only when it is asked.
        second > 10 && of_seat_2.into_iter().any(|message| matches!(message, Message::State { .. }))
    });
    assert!(asked);
}

#[test]
fn large_undecided_values_are_finished_a_few_at_a_time() {
    let mut world = World::new();
    world.kill(3);
    world.arrives = Some(|_, _, message| !matches!(message, Message::Accepted { .. }));
    let keys: Vec<_> = (0..20).map(|n| key(&n.to_string())).collect();
    for id in &keys {
        world.call(1, put(id, &"x".repeat(1_000_000), vec![]), None);
    }
    world.arrives = None;
    world.start(1);
    world.start(2);
    world.slow = Some((1, 1_000));
    world.link(1, 2);
    let finished = (0..200).any(|_| {
        world.pass(1);
        keys.iter().all(|id| world.knows(1, id))
    });
    assert!(finished);
    assert!(
        world.longest < Duration::from_secs(16),
        "{:?} at 1 MB/s is more than a queue holds",
        world.longest
    );
}
