//! Rules of rosters and compaction that the simulation needs only by luck. Each has a schedule here that goes well with
//! the rule, and not without it.

use std::time::Duration;

use paxoskv_core::wire::{Hello, Message, Op, write_frame};
use paxoskv_core::{Generation, Lease, NextRoster, NodeId};

use paxoskv_support::stepped::{World, hello, key, put};

/// A test of a schedule, which gets a world without nodes and says whether all went well.
macro_rules! needs {
    ($rule:ident, $schedule:expr) => {{
        let schedule: fn(World) -> bool = $schedule;
        assert!(schedule(World::default()), "with all rules");
        let mut without = World::default();
        without.make = Some(|setup, loaded| {
            let rules = paxoskv_core::Rules::without(paxoskv_core::Rule::$rule);
            paxoskv_core::replica::Replica::with_rules(setup, loaded, rules).unwrap()
        });
        assert!(!schedule(without), "without the rule");
    }};
}
pub(crate) use needs;

/// Asserts that a schedule succeeds.
pub(crate) fn holds(schedule: fn(World) -> bool) {
    assert!(schedule(World::default()));
}

/// The same seats, with this floor, follow. No time passes.
fn turn(world: &mut World, floor: u64) {
    let next = NextRoster { floor: Generation(floor), ..NextRoster::resized(&world.status(1), 3) };
    let call = world.propose_roster(1, &next);
    assert!(world.has_value(call));
}

fn take_out(world: &mut World, seat: u8) -> bool {
    let next = NextRoster::without(&world.status(1), world.holder(1, seat));
    world.change_roster(1, &next)
}

/// The messages that a node sends while something is done.
pub(crate) fn sent_by(world: &mut World, node: u8, act: impl FnOnce(&mut World)) -> Vec<Message> {
    world.log = Some(Vec::new());
    act(world);
    let log = world.log.take().unwrap().into_iter();
    log.filter(|(from, _)| *from == node).map(|(_, message)| message).collect()
}

/// Node 4, which does not run, greets a seat.
pub(crate) fn greet(world: &mut World, seat: u8, change: impl FnOnce(&mut Hello)) {
    let Message::Hello { mut hello } = hello(4) else { unreachable!() };
    change(&mut hello);
    world.link(seat, 4);
    world.frame(4, seat, write_frame(&[Message::Hello { hello }]));
}

#[test]
fn a_seat_tells_its_state_once_its_seal_is_durable() {
    needs!(SealBeforeState, |world| {
        let mut world = world.begin();
        world.slow_disk = Some(2);
        let sent = sent_by(&mut world, 2, |world| turn(world, 0));
        !sent.iter().any(|message| matches!(message, Message::State { .. }))
    });
}

#[test]
fn no_seat_takes_over_from_one_that_still_votes_in_the_epoch_before() {
    needs!(TakeOverFromSealed, |world| {
        let mut world = world.begin();
        world.arrives = Some(|from, to, message| match message {
            Message::Accept { .. } | Message::Chosen { .. } => to != 2,
            Message::State { .. } => from != 3,
            _ => true,
        });
        let sent = sent_by(&mut world, 1, |world| {
            turn(world, 0);
            world.pass(3);
        });
        !sent.iter().any(|message| matches!(message, Message::State { votes: true, .. }))
    });
}

#[test]
fn a_new_store_takes_over_from_one_that_votes() {
    needs!(TakeOverFromVoter, |world| {
        let mut world = world.begin();
        world.kill(3);
        world.forget(3);
        assert!(take_out(&mut world, 3));
        world.arrives = Some(|from, _, message| from != 2 || !matches!(message, Message::State { .. }));
        world.start(3);
        world.link_all(&[1, 2, 3]);
        world.pass(3);
        world.kill(2);
        world.put_number(1, "key", 1).is_some()
    });
}

#[test]
fn a_silence_counts_from_the_beginning_of_the_epoch() {
    needs!(GraceFromTakeOver, |world| {
        let mut world = world.begin();
        greet(&mut world, 1, |hello| hello.claim = None);
        let session = Lease::Session { node: NodeId([4; 16]), boot: 1, n: 0 };
        world.arrives = Some(|_, _, message| !matches!(message, Message::SuspicionQuery { .. }));
        world.call(1, put(&key("lock"), "held", vec![session]), None);
        world.unlink(1, 4);
        world.pass_milliseconds(800);
        turn(&mut world, 0);
        let mut suspects = || {
            let sent = sent_by(&mut world, 1, |world| world.pass_milliseconds(800));
            sent.iter().any(|message| matches!(message, Message::SuspicionQuery { .. }))
        };
        [suspects(), suspects()] == [false, true]
    });
}

#[test]
fn a_seat_that_was_filled_late_can_be_emptied() {
    needs!(FillSeatsByEpoch, |mut world| {
        for seats in [&[1, 2][..], &[1, 2, 3]] {
            seats.iter().for_each(|seat| world.start(*seat));
            world.link_all(seats);
            world.pass(3);
        }
        assert!(take_out(&mut world, 3));
        world.status(1).seats[2].store.is_none()
    });
}

#[test]
fn a_cluster_is_not_handed_to_seats_that_are_gone() {
    needs!(RosterNeedsQuorum, |world| {
        let mut world = world.begin();
        world.kill(2);
        take_out(&mut world, 3);
        world.put_number(1, "key", 1).is_some()
    });
}

#[test]
fn a_store_that_was_away_hears_that_it_was_taken_out() {
    holds(|world| {
        let mut world = world.begin();
        world.kill(3);
        assert!(take_out(&mut world, 3));
        world.start(3);
        world.link_all(&[1, 2, 3]);
        world.pass(3);
        world.refused == [3]
    });
}

/// Other seats ask for the changes after the last number that they have seen.
#[test]
fn the_number_of_a_forgotten_change_is_not_used_again() {
    needs!(NumbersGoOn, |mut world| {
        world.settings.keep_names_for = Duration::from_secs(1);
        let mut world = world.begin();
        let lease = Lease::Latch { nonce: [1; 16] };
        world.call(1, put(&key("key"), "value", vec![lease.clone()]), None);
        turn(&mut world, 5);
        world.call(1, Op::End { lease }, None);
        world.pass(10);
        assert_eq!(world.stored(1, ""), None, "the name is forgotten");
        let last_number = |world: &mut World| {
            sent_by(world, 1, |world| world.pass(2)).iter().find_map(|message| match message {
                // Probes carry no number.
                Message::Ping { learned, .. } if *learned > 0 => Some(*learned),
                _ => None,
            })
        };
        let before = last_number(&mut world);
        world.start(1);
        world.link_all(&[1, 2, 3]);
        last_number(&mut world) == before
    });
}

#[test]
fn a_replacement_that_lost_to_a_compaction_is_requested_again_at_once() {
    holds(|mut world| {
        world.settings.auto_replace = Some(Duration::from_secs(1));
        let mut world = world.begin();
        let lost = world.holder(1, 3);
        world.kill(3);
        world.forget(3);
        world.arrives = Some(|_, _, message| !matches!(message, Message::Request { .. }));
        world.start(3);
        world.link_all(&[1, 2, 3]);
        // The spare's timeout grows with each request.
        world.pass(16);
        world.arrives = None;
        turn(&mut world, 1);
        world.holder(1, 3) != lost
    });
}

#[test]
fn a_spare_that_lost_to_another_gives_that_its_full_time() {
    let mut world = World::default();
    world.settings.auto_replace = Some(Duration::from_secs(3));
    let mut world = world.begin();
    let (lost, rival) = (world.holder(1, 3), paxoskv_core::StoreId([9; 16]));
    world.kill(3);
    world.forget(3);
    world.arrives = Some(|_, _, message| !matches!(message, Message::Request { .. }));
    world.start(3);
    world.link_all(&[1, 2, 3]);
    world.pass(5);
    let next = NextRoster::exchanged(&world.status(1), lost, rival);
    world.propose_roster(1, &next);
    world.pass(1);
    world.arrives = None;
    turn(&mut world, 1);
    assert_eq!(world.holder(1, 3), rival);
    world.pass(5);
    assert_ne!(world.holder(1, 3), rival);
}

#[test]
fn a_dead_holder_loses_its_key_between_frequent_compactions() {
    holds(|mut world| {
        world.settings.session_grace = Duration::from_secs(3);
        (world.settings.keep_names, world.settings.keep_names_for) = (0, Duration::from_secs(1));
        let mut world = world.begin();
        let session = Lease::Session { node: NodeId([4; 16]), boot: 1, n: 0 };
        let call = world.call(1, put(&key("lock"), "held", vec![session]), None);
        world.pass(15);
        assert!(world.has_value(call) && world.status(1).epoch.0 > 3);
        !world.knows(1, &key("lock"))
    });
}
