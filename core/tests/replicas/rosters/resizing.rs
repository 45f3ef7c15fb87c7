//! A cluster gets more seats, and fewer.

use std::time::Duration;

use paxoskv_core::paxos::QueryId;
use paxoskv_core::replica::Replica;
use paxoskv_core::wire::{Message, Op, Outcome, write_frame};
use paxoskv_core::{
    Epoch, Generation, Manager, NextRoster, Opening, Register, Rule, Rules, SeatState, Settings,
};
use paxoskv_support::stepped::{Loaded, Setup, World, get, key, put, watch};

/// Proposes another size at a node. Whether that was decided within a second.
fn resize(world: &mut World, at: u8, size: u8) -> bool {
    let next = NextRoster::resized(&world.status(at), size);
    world.change_roster(at, &next)
}

/// Five seats, of which two have come later.
fn of_five() -> World {
    let mut world = World::new();
    assert_eq!(world.put_number(1, "before", 1), Some((1, true)));
    (4..=5).for_each(|seat| world.start_spare(seat));
    world.link_all(&[1, 2, 3, 4, 5]);
    world.pass(3);
    assert_eq!(world.status(1).seats[4].state, SeatState::Waiting);
    assert!(world.knows(5, &key("before")), "who waits copies what is decided");
    assert!(resize(&mut world, 1, 5));
    world.pass(3);
    world
}

#[test]
fn a_cluster_grows_and_shrinks() {
    let mut world = of_five();
    [1, 2].into_iter().for_each(|seat| world.kill(seat));
    assert_eq!(world.put_number(4, "of five", 2), Some((2, true)), "the new seats vote");
    [1, 2].into_iter().for_each(|seat| world.start(seat));
    world.link_all(&[1, 2, 3, 4, 5]);
    world.pass(3);

    assert!(resize(&mut world, 5, 3));
    world.pass(3);
    assert_eq!(world.refused, [4, 5], "they have lost their seats");
    world.kill(3);
    assert_eq!(world.put_number(1, "of three", 3), Some((3, true)), "two of three are a quorum");
    assert_eq!(world.put_number(2, "of five", 4), Some((2, false)));
}

#[test]
fn only_a_room_moves_a_store_to_its_last_seat() {
    for is_room in [false, true] {
        let mut world = World::new();
        for seat in 1..=3 {
            // Reading this status must not make it a room.
            world.call(seat, Op::StoreStatus { within: 0, is_recovering: false }, None);
        }
        world.nodes.values_mut().filter(|_| is_room).for_each(|node| node.set_manager(Manager::Room));
        let mut next = NextRoster::resized(&world.status(2), 1);
        let (first, moved) = (next.seats[0].clone(), world.holder(2, 2));
        next.seats[0].store = moved;
        next.removed.insert(0, first);
        next.removed.retain(|of| of.store != moved);
        assert_eq!(world.change_roster(2, &next), is_room);
    }
}

#[test]
fn a_store_that_was_given_a_seat_gets_no_second_one() {
    let mut world = of_five();
    let lost = world.holder(1, 5);
    world.kill(5);
    world.start_spare(6);
    world.link_all(&[1, 2, 3, 4, 6]);
    world.pass(3);
    let status = world.status(1);
    let heir = status.seats[5].store.unwrap();
    assert!(world.change_roster(1, &NextRoster::exchanged(&status, lost, heir)));
    world.pass(3);
    // Its node has not started anew, and claims seat 6, which there is now.
    assert!(resize(&mut world, 1, 7));
    world.pass(3);
    assert_eq!((world.holder(1, 5), world.status(1).seats[5].store), (heir, None));
    // By this its program knows that it has to start it anew.
    let waits = world.status(6).seats.into_iter().find(|seat| seat.state == SeatState::Waiting).unwrap();
    assert_eq!((waits.seat.get(), waits.store), (6, Some(heir)));
    world.start(6);
    world.link_all(&[1, 2, 3, 4, 6]);
    world.pass(3);
    assert_eq!(world.status(6).seats[4].state, SeatState::Own);
}

#[test]
fn a_put_in_the_middle_of_a_change_does_not_wait_for_those_that_vote_a_little_later() {
    for slow in 1..=5 {
        let mut world = World::new();
        (4..=5).for_each(|seat| world.start_spare(seat));
        world.link_all(&[1, 2, 3, 4, 5]);
        world.pass(3);
        world.slow_disk = Some(slow);
        let next = NextRoster::resized(&world.status(1), 5);
        let change = world.propose_roster(1, &next);
        let puts = ["a", "b", "c", "d", "e", "f", "g", "h"]
            .map(|name| world.call(1, put(&key(name), name, Vec::new()), None));
        world.pass_milliseconds(300);
        assert!(world.has_value(change));
        let late = puts.into_iter().filter(|put| !world.has_value(*put)).count();
        assert_eq!(late, 0, "they wait until they are sent again, where disk {slow} is slow");
    }
}

#[test]
fn nobody_waits_for_seats_that_have_yet_to_copy() {
    let mut world = World::new();
    assert_eq!(world.put_number(1, "before", 1), Some((1, true)));
    (4..=5).for_each(|seat| world.start_spare(seat));
    world.arrives =
        Some(|_, to, message| !(4..=5).contains(&to) || !matches!(message, Message::RevisedPage { .. }));
    world.link_all(&[1, 2, 3, 4, 5]);
    world.start(6);
    (1..=5).for_each(|seat| world.link(6, seat));
    world.pass(3);
    assert!(resize(&mut world, 1, 5));
    world.pass_milliseconds(100);
    // Some of these have their home in the new seats.
    let put_all = |world: &mut World, round: u8| {
        for (node, names) in [(1, ["a", "b", "c", "d", "e", "f"]), (6, ["g", "h", "i", "j", "k", "l"])] {
            let puts = names
                .map(|name| world.call(node, put(&key(&name.repeat(round.into())), name, Vec::new()), None));
            world.pass_milliseconds(100);
            assert_eq!(puts.into_iter().filter(|put| !world.has_value(*put)).count(), 0, "of node {node}");
        }
    };
    put_all(&mut world, 1);
    // They are too busy to answer anything but pings.
    world.arrives = Some(|_, to, message| !(4..=5).contains(&to) || matches!(message, Message::Ping { .. }));
    world.pass(2);
    put_all(&mut world, 2);
}

/// Counterexample: a put blocks for as long as its node waits for a seat.
#[test]
fn a_node_that_waits_for_its_seat_has_the_others_do_its_calls() {
    let mut world = World::new();
    world.start_spare(4);
    let early = world.call(4, put(&key("early"), "value", Vec::new()), None);
    world.link_all(&[1, 2, 3, 4]);
    world.pass(1);
    assert!(world.has_value(early));
    assert_eq!(world.put_number(4, "key", 1), Some((1, true)));
    assert_eq!(world.put_number(2, "key", 2), Some((1, false)));
    let absent = world.call(4, Op::Get { id: key("absent") }, None);
    world.pass(1);
    assert!(matches!(world.outcome(absent), Some(Outcome::Absent { .. })));
}

/// Three seats, of which the first has lost its store. It is in a cluster with the others once they are linked, and gets its seat after
/// that time.
fn with_a_new_store_in_seat_1(after: Duration) -> World {
    let mut world = World::with(Settings { auto_replace: Some(after), ..Settings::default() });
    world.kill(1);
    world.forget(1);
    world.start(1);
    world
}

/// Its first calls are with the others, since it has yet to get its seat. Then there are no others.
#[test]
fn the_only_seat_that_is_left_does_what_others_had_to_do_for_it() {
    let mut world = with_a_new_store_in_seat_1(Duration::from_secs(10));
    world.link_all(&[1, 2, 3]);
    world.pass(1);
    let watch = world.call(1, watch(&key("key")), None);
    let get = world.call(1, get(&key("absent")), None);
    world.pass(1);
    assert!(world.outcome(get).is_some(), "others do it");
    world.pass(20);
    assert!(resize(&mut world, 2, 1));
    world.pass(3);
    (2..=3).for_each(|node| world.kill(node));
    world.pass(1);
    assert_eq!(world.outcome(watch), None);
    assert_eq!(world.put_number(1, "key", 1), Some((1, true)));
    assert!(matches!(world.outcome(watch), Some(Outcome::Value { .. })));
}

/// It takes part in founding a cluster, as far as it knows, when the first call comes.
#[test]
fn a_node_with_a_new_store_has_the_others_do_calls_from_before_it_met_them() {
    let mut world = with_a_new_store_in_seat_1(Duration::from_secs(100));
    let put = world.call(1, put(&key("early"), "value", Vec::new()), None);
    let watch = world.call(1, watch(&key("late")), None);
    let cancelled = world.call(1, get(&key("early")), None);
    let short = world.call(1, get(&key("early")), Some(1));
    world.cancel(1, cancelled);
    world.pass(2);
    assert!(matches!(world.outcome(short), Some(Outcome::Failed { .. })));
    world.link_all(&[1, 2, 3]);
    world.pass(1);
    assert!(world.has_value(put));
    assert_eq!(world.put_number(3, "late", 1), Some((1, true)));
    assert!(world.outcome(watch).is_some());
    assert_eq!(world.outcome(cancelled), None);
}

#[test]
fn a_put_waits_where_all_nodes_that_are_linked_wait_for_seats() {
    let mut world = World::new();
    (4..=5).for_each(|seat| world.start_spare(seat));
    world.link_all(&[1, 2, 3, 4, 5]);
    world.start(6);
    (4..=5).for_each(|seat| world.link(6, seat));
    world.pass(3);
    let put = world.call(6, put(&key("key"), "value", Vec::new()), None);
    world.pass(3);
    assert_eq!(world.outcome(put), None);
    assert!(resize(&mut world, 1, 5));
    world.pass(1);
    assert!(world.has_value(put));
}

#[test]
fn one_seat_becomes_three() {
    let mut world = World::default();
    world.size = Some(1);
    world.start(1);
    world.pass(1);
    assert_eq!(world.put_number(1, "before", 1), Some((1, true)));
    assert!(!resize(&mut world, 1, 3), "there would be no quorum");
    world.start_spare(2);
    world.start_spare(3);
    world.arrives = Some(|_, _, message| !matches!(message, Message::Pull { .. }));
    world.link_all(&[1, 2, 3]);
    world.pass(3);
    assert!(!resize(&mut world, 1, 3), "they have copied nothing yet, so nobody could vote but seat 1");
    world.arrives = None;
    world.pass(5);
    assert!(resize(&mut world, 1, 3));
    world.pass(1);
    world.kill(1);
    assert_eq!(world.put_number(3, "before", 2), Some((1, false)));
}

#[test]
fn one_seat_that_starts_anew_hears_again_who_has_copied_all() {
    let mut world = World::default();
    world.size = Some(1);
    world.start(1);
    world.pass(1);
    world.start_spare(2);
    world.start_spare(3);
    world.link_all(&[1, 2, 3]);
    world.pass(3);
    world.kill(1);
    world.start(1);
    world.link_all(&[1, 2, 3]);
    world.pass(3);
    assert!(resize(&mut world, 1, 3));
}

#[test]
fn a_change_is_finished_with_the_new_seats_where_an_old_one_is_lost() {
    let mut world = World::new();
    (4..=5).for_each(|seat| world.start_spare(seat));
    world.link_all(&[1, 2, 3, 4, 5]);
    world.pass(3);
    // Seat 1 alone accepts the roster. Nobody can know whether seat 3 did.
    world.arrives = Some(
        |_, _, message| !matches!(message, Message::Accept { register, .. } if register.id == NextRoster::register(Epoch(0))),
    );
    assert!(!resize(&mut world, 1, 5));
    let lost = world.holder(1, 3);
    world.kill(3);
    world.forget(3);
    world.arrives = None;
    world.pass(3);
    assert_eq!(world.status(2).epoch, Epoch(1));
    assert_eq!(world.put_number(2, "key", 1), Some((1, true)));
    let next = NextRoster::without(&world.status(1), lost);
    assert!(world.change_roster(1, &next));
    world.start_spare(3);
    world.link_all(&[1, 2, 3, 4, 5]);
    world.pass(3);
    [4, 5].into_iter().for_each(|seat| world.kill(seat));
    assert_eq!(world.put_number(3, "after", 2), Some((2, true)), "the new store votes");
}

#[test]
fn a_cluster_does_not_grow_beyond_those_that_are_there() {
    let mut world = World::new();
    world.kill(3);
    // Were it accepted, no other roster could ever follow.
    assert!(!resize(&mut world, 1, 5));
    assert_eq!(world.put_number(1, "key", 1), Some((1, true)));
}

#[test]
fn those_who_wait_for_seats_found_no_cluster() {
    let mut world = World::default();
    (1..=3).for_each(|seat| world.start_spare(seat));
    world.link_all(&[1, 2, 3]);
    assert_eq!(world.put_number(1, "key", 1), None);
    assert_eq!(world.status(1).epoch, Epoch(0));
}

#[test]
fn seats_that_are_gone_are_there_until_nobody_needs_them() {
    let mut world = of_five();
    world.kill(3);
    // Seat 1 alone takes over from the seats 2, 4 and 5, and seat 2 hears of nobody.
    world.arrives =
        Some(|from, to, message| to != 2 && from != 2 || !matches!(message, Message::State { .. }));
    assert!(resize(&mut world, 1, 3));
    world.pass(1);
    assert_eq!(world.refused, [0u8; 0], "seat 2 could need them");
    world.kill(1);
    world.arrives = None;
    world.pass(3);
    world.start(1);
    world.link_all(&[1, 2, 4, 5]);
    world.pass(3);
    assert_eq!(world.refused, [4, 5]);
    assert_eq!(world.put_number(2, "after", 1), Some((1, true)));
}

/// It would be another voter in the eyes of those who take over.
#[test]
fn no_store_moves_from_seat_to_seat() {
    let mut world = of_five();
    let [fourth, fifth] = [4, 5].map(|seat| world.holder(1, seat));
    let mut next = NextRoster::exchanged(&world.status(1), fifth, fourth);
    next.seats.retain(|of| of.seat.get() != 4);
    assert!(!world.change_roster(1, &next));
}

/// Whether a seat tells one of the next epoch, of which it has not heard, that there is nothing.
fn is_read_in_another_epoch(make: fn(Setup, Loaded) -> Replica) -> bool {
    let mut world = World::made_by(make);
    let register = Register { id: key("any"), generation: Generation(0) };
    let query = QueryId { opening: Opening(1), number: 1 };
    let read = Message::Read { query, epoch: Epoch(1), register, asked: Vec::new() };
    let before = world.sent.0;
    world.frame(1, 2, write_frame(&[read]));
    world.sent.0 > before
}

#[test]
fn reads_are_of_one_epoch() {
    assert!(!is_read_in_another_epoch(|setup, loaded| Replica::new(setup, loaded).unwrap()));
    assert!(is_read_in_another_epoch(|setup, loaded| {
        Replica::with_rules(setup, loaded, Rules::without(Rule::EpochsMatch)).unwrap()
    }));
}

/// Counterexample: a removed store stops at any refusal, while the last seat still needs its state.
#[test]
fn a_store_that_is_still_needed_outlives_other_refusals() {
    let mut world = World::new();
    world.arrives = Some(|_, _, message| !matches!(message, Message::State { .. }));
    assert!(resize(&mut world, 1, 1));
    for seat in [2, 3] {
        world.frame(1, seat, write_frame(&[Message::Refuse { reason: "sizes differ".into() }]));
    }
    assert_eq!(world.refused, [0u8; 0], "seat 1 has yet to take over from them");
    world.arrives = None;
    world.link_all(&[1, 2, 3]);
    world.pass(5);
    assert_eq!(world.refused, [2, 3]);
    assert_eq!(world.put_number(1, "after", 1), Some((1, true)));
}

/// Counterexample: a waiting node refuses another newcomer because of an outdated roster.
#[test]
fn a_node_that_waits_for_its_seat_turns_nobody_away() {
    let mut world = of_five();
    world.kill(5);
    world.forget(5);
    world.start_spare(6);
    world.link_all(&[1, 2, 3, 4, 6]);
    // Another store for seat 5. The seats would refuse it, but this node could be behind.
    world.start(5);
    world.link(6, 5);
    (1..=5).for_each(|other| world.unlink(6, other));
    world.pass(3);
    assert_eq!(world.refused, [0u8; 0], "who is turned away by all ends");
}

fn one_seat() -> World {
    let mut world = World::default();
    world.size = Some(1);
    world.start(1);
    world.pass(1);
    world
}

/// Starts spares for seats 2 and 3 on empty disks, and lets them catch up.
fn start_two_spares(world: &mut World) {
    for seat in [2, 3] {
        world.forget(seat);
        world.start_spare(seat);
    }
    world.link_all(&[1, 2, 3]);
    world.pass(3);
}

#[test]
fn a_late_pull_does_not_make_a_spare_look_behind() {
    let mut world = one_seat();
    // These names take several pages.
    for n in 0..200 {
        world.call(1, put(&key(&format!("{n:4000}")), "value", Vec::new()), None);
    }
    start_two_spares(&mut world);
    for spare in [2, 3] {
        world.frame(spare, 1, write_frame(&[Message::Pull { after: 0 }]));
    }
    assert!(resize(&mut world, 1, 3));
}

#[test]
fn an_abandoned_roster_does_not_hold_up_the_next_one() {
    let mut world = one_seat();
    start_two_spares(&mut world);
    let of_lost_spares = NextRoster::resized(&world.status(1), 3);
    [2, 3].into_iter().for_each(|spare| world.kill(spare));
    let abandoned = world.propose_roster(1, &of_lost_spares);
    start_two_spares(&mut world);
    let next = NextRoster::resized(&world.status(1), 3);
    let call = world.propose_roster(1, &next);
    world.cancel(1, abandoned);
    world.pass(10);
    assert!(world.has_value(call));
}
