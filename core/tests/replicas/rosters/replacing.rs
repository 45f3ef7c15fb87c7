//! A store is taken out of its seat, and another one gets it.

use std::time::Duration;

use paxoskv_core::paxos::QueryId;
use paxoskv_core::replica::Replica;
use paxoskv_core::wire::{Message, Op, Outcome, write_frame};
use paxoskv_core::{
    Ballot, Epoch, Generation, NextRoster, Opening, Register, Round, Rule, Rules, Seat, SeatState, Settings,
    Status, StoreId,
};
use paxoskv_support::stepped::{Loaded, Setup, World, key, key_at, put};

/// Proposes at a node to take a store out of its seat. Whether that was decided within a second.
fn replace(world: &mut World, at: u8, store: StoreId) -> bool {
    let next = NextRoster::without(&world.status(at), store);
    world.change_roster(at, &next)
}

#[test]
fn a_lost_store_makes_room_for_a_new_one() {
    let mut world = World::new();
    let before = world.put_number(1, "before", 1);
    assert_eq!(before, Some((1, true)));
    let lost = world.holder(1, 3);
    world.kill(3);
    world.forget(3);
    world.start(3);
    // An observer is linked to it, which does not make it welcome.
    world.start(4);
    world.link_all(&[1, 2, 3, 4]);
    world.pass(3);
    assert_eq!(world.refused, [3], "the seat is held by the store that is lost");

    assert!(replace(&mut world, 1, lost));
    assert_eq!([1, 2].map(|seat| world.status(seat).epoch), [Epoch(1); 2]);
    world.start(3);
    world.link_all(&[1, 2, 3]);
    world.pass(3);
    assert!(world.knows(3, &key("before")));
    assert_ne!(world.holder(1, 3), lost);

    world.kill(1);
    assert_eq!(world.put_number(2, "after", 2), Some((2, true)), "the new store votes");
    assert_eq!(world.put_number(3, "before", 3), Some((1, false)));
}

/// Proposes at node 1 that the node which waits for seat 4 gets the seat of another store.
fn exchange(world: &mut World, store: StoreId) -> bool {
    let status = world.status(1);
    let heir = status.seats[3].store.unwrap();
    world.change_roster(1, &NextRoster::exchanged(&status, store, heir))
}

#[test]
fn a_node_that_waits_for_a_new_seat_gets_that_of_another_store() {
    let mut world = World::new();
    assert_eq!(world.put_number(1, "before", 1), Some((1, true)));
    let lost = world.holder(1, 3);
    world.kill(3);
    world.start_spare(4);
    world.link_all(&[1, 2, 4]);
    world.pass(3);
    assert!(exchange(&mut world, lost));
    world.pass(3);
    let heir = world.holder(1, 3);
    assert_ne!(heir, lost);
    assert_eq!(
        world.status(4).seats[3].store,
        Some(heir),
        "it waits for seat 4, and learns that it has seat 3"
    );

    // Its store tells it where it sits.
    world.start(4);
    world.link_all(&[1, 2, 4]);
    world.pass(3);
    assert_eq!(world.status(4).seats[2].state, SeatState::Own);
    world.kill(1);
    assert_eq!(world.put_number(4, "before", 2), Some((1, false)), "the new store votes");
    world.start(3);
    world.link_all(&[2, 3, 4]);
    world.pass(3);
    assert_eq!(world.refused, [3], "it has lost its seat");
}

#[test]
fn no_store_gets_a_second_seat() {
    let rosters: [fn(&Status, StoreId, StoreId) -> NextRoster; 2] = [
        |status, second, third| NextRoster::exchanged(status, third, second),
        |status, _, third| NextRoster::exchanged(status, third, third),
    ];
    for (at, roster) in rosters.into_iter().enumerate() {
        let mut world = World::new();
        let [second, third] = [2, 3].map(|seat| world.holder(1, seat));
        let next = roster(&world.status(1), second, third);
        assert!(!world.change_roster(1, &next), "roster {at}");
        world.pass(5);
        assert_eq!(world.status(1).epoch, Epoch(0), "roster {at}");
    }
}

/// Three seats whose stores are replaced once they have been away for five seconds.
fn replacing_by_itself() -> World {
    World::with(Settings { auto_replace: Some(Duration::from_secs(5)), ..Settings::default() })
}

#[test]
fn a_new_store_waits_until_the_last_one_has_been_away_for_long() {
    let mut world = replacing_by_itself();
    let lost = world.holder(1, 3);
    assert_eq!(world.put_number(1, "before", 1), Some((1, true)));
    world.kill(3);
    world.pass(1);
    world.forget(3);
    world.start(3);
    world.link_all(&[1, 2, 3]);
    world.pass(2);
    assert_eq!(world.holder(1, 3), lost);
    for node in [1, 3] {
        let status = world.status(node);
        assert_eq!(status.seats[2].state, SeatState::Lost, "as node {node} sees it");
        assert_eq!((status.seats[3].seat.get(), status.seats[3].state), (3, SeatState::Waiting));
        assert_eq!(status.quorum, node == 1);
    }
    world.pass(5);
    assert_ne!(world.holder(1, 3), lost);
    assert_eq!(world.refused, [0u8; 0]);
    world.kill(1);
    assert_eq!(world.put_number(3, "before", 2), Some((1, false)), "the new store votes");
}

#[test]
fn a_store_that_has_just_got_the_seat_is_not_taken_for_one_that_was_away_for_long() {
    let mut world = replacing_by_itself();
    assert_eq!(world.put_number(1, "before", 1), Some((1, true)));
    let lost = world.holder(1, 3);
    world.kill(3);
    world.forget(3);
    world.start(3);
    world.start_spare(4);
    world.link_all(&[1, 2, 3, 4]);
    world.pass(4);
    let status = world.status(1);
    let heir = status.seats[4].store.unwrap();
    world.kill(4);
    assert!(world.change_roster(1, &NextRoster::exchanged(&status, lost, heir)));
    world.pass(3);
    assert_eq!(world.holder(1, 3), heir);
    world.pass(4);
    assert_ne!(world.holder(1, 3), heir);
}

/// Counterexample: a new node transfers state at every past roster, and is refused meanwhile.
#[test]
fn a_new_store_goes_on_to_the_latest_of_many_rosters_in_one_step() {
    let mut world = World::new();
    for _ in 0..100 {
        let next = NextRoster::resized(&world.status(1), 3);
        assert!(world.change_roster(1, &next));
    }
    let lost = world.holder(1, 3);
    world.kill(3);
    world.forget(3);
    assert!(replace(&mut world, 1, lost));
    world.start(3);
    world.sent = (0, 0);
    world.link_all(&[1, 2, 3]);
    world.pass(1);
    assert_eq!(world.status(3).epoch, Epoch(101));
    // Two seats tell it, and it tells them what is new to it.
    assert!(world.sent.0 < 500, "{:?}", world.sent);
}

/// Each compaction makes a roster: these are two weeks of a busy cluster.
#[test]
fn a_new_store_is_told_each_of_thousands_of_rosters_a_few_times_at_most() {
    const ROSTERS: usize = 2_000;
    let mut world = World::new();
    for _ in 0..ROSTERS {
        let next = NextRoster::resized(&world.status(1), 3);
        assert!(world.change_roster(1, &next));
    }
    let lost = world.holder(1, 3);
    world.kill(3);
    world.forget(3);
    assert!(replace(&mut world, 1, lost));
    world.start(3);
    // So pings come while it learns them.
    (world.slow, world.sent) = (Some((3, 10_000)), (0, 0));
    world.link_all(&[1, 2, 3]);
    world.pass(5);
    assert!(world.sent.0 < 10 * ROSTERS, "{:?}", world.sent);
    world.kill(2);
    assert_eq!(world.put_number(3, "after", 1), Some((1, true)));
}

#[test]
fn members_meet_with_as_few_words_after_many_rosters() {
    let mut world = World::new();
    let mut words = |rosters: u64| {
        for _ in 0..rosters {
            let next = NextRoster::resized(&world.status(1), 3);
            assert!(world.change_roster(1, &next));
        }
        world.unlink(1, 2);
        world.pass(3);
        let before = world.sent.0;
        world.link(1, 2);
        world.pass_milliseconds(100);
        world.sent.0 - before
    };
    let few = words(2);
    assert_eq!(words(50), few);
}

#[test]
fn an_observer_asks_others_where_a_node_waits_for_its_seat() {
    let mut world = replacing_by_itself();
    world.kill(3);
    world.pass(1);
    world.forget(3);
    world.start(3);
    world.start(6);
    world.link_all(&[1, 2, 3, 6]);
    world.pass(1);
    for _ in 0..10 {
        let get = world.call(6, Op::Get { id: key("key") }, None);
        world.pass_milliseconds(100);
        assert!(matches!(world.outcome(get), Some(Outcome::Absent { .. })), "{:?}", world.outcome(get));
    }
}

#[test]
fn an_observer_waits_with_a_node_that_waits_for_its_seat_where_there_is_no_other() {
    let mut world = replacing_by_itself();
    world.kill(3);
    world.pass(1);
    world.forget(3);
    world.start(3);
    world.start(6);
    world.link_all(&[1, 2, 3]);
    world.link(6, 3);
    world.pass(1);
    let put = world.call(6, put(&key("key"), "value", Vec::new()), None);
    world.pass(1);
    assert_eq!(world.outcome(put), None);
    world.pass(15);
    assert!(world.has_value(put), "it has got its seat");
}

#[test]
fn a_store_that_comes_back_in_time_keeps_its_seat() {
    let mut world = replacing_by_itself();
    let store = world.holder(1, 3);
    world.kill(3);
    world.start_duplicate(4, 3);
    world.link_all(&[1, 2, 4]);
    world.pass(4);
    world.start(3);
    world.link_all(&[1, 2, 3]);
    world.pass(10);
    assert_eq!(world.refused, [4], "the seat is held by another store, which is up");
    assert_eq!((world.holder(1, 3), world.status(1).epoch), (store, Epoch(0)));
}

#[test]
fn a_store_stays_while_one_of_the_others_sees_it() {
    let mut world = replacing_by_itself();
    let store = world.holder(1, 3);
    // Seat 2 has lost its link to seat 3, and lets another store wait.
    world.unlink(2, 3);
    world.start_duplicate(4, 3);
    world.link(2, 4);
    for _ in 0..10 {
        world.pass(1);
        world.link(1, 4);
    }
    assert_eq!(world.holder(1, 3), store);
    assert_eq!(world.refused.first(), Some(&4), "it ends, since it would wait in vain");
    assert_eq!(world.status(3).epoch, Epoch(0));
}

#[test]
fn a_store_that_was_replaced_while_it_was_away_ends() {
    let mut world = replacing_by_itself();
    [1, 2].into_iter().for_each(|seat| world.unlink(3, seat));
    world.start_duplicate(4, 3);
    world.link_all(&[1, 2, 4]);
    world.pass(10);
    assert_eq!(world.status(1).epoch, Epoch(1));
    world.link_all(&[1, 2, 3]);
    world.pass(3);
    assert_eq!(world.refused, [3], "it has lost its seat");
}

#[test]
fn a_seat_is_not_replaced_without_a_quorum_of_others() {
    let mut world = World::new();
    let store = world.holder(1, 3);
    world.kill(2);
    assert!(!replace(&mut world, 1, store), "the cluster could not go on without seat 3");
    world.start(2);
    world.link_all(&[1, 2, 3]);
    world.pass(5);
    assert_eq!(world.status(1).epoch, Epoch(1), "with seat 2 it can");
}

/// Whether a seat that has not heard of the latest roster gets the vote of one that votes under it.
fn gets_a_vote_of_another_epoch(make: fn(Setup, Loaded) -> Replica) -> bool {
    let mut world = World::made_by(make);
    let store = world.holder(1, 3);
    world.arrives = Some(|_, to, message| to != 2 || matches!(message, Message::Accepted { .. }));
    // The store that leaves hands over to seat 1.
    assert!(replace(&mut world, 1, store));
    let call = world.call(2, put(&key_at(2), "value", Vec::new()), None);
    world.pass(1);
    world.has_value(call)
}

#[test]
fn votes_are_of_one_epoch() {
    assert!(!gets_a_vote_of_another_epoch(|setup, loaded| Replica::new(setup, loaded).unwrap()));
    assert!(gets_a_vote_of_another_epoch(|setup, loaded| {
        Replica::with_rules(setup, loaded, Rules::without(Rule::EpochsMatch)).unwrap()
    }));
}

/// Whether a seat promises something for a ballot of the next epoch, of which it has not heard.
fn promises_in_the_next_epoch(make: fn(Setup, Loaded) -> Replica) -> bool {
    let mut world = World::made_by(make);
    let (seat, opening) = (Seat::new(1).unwrap(), Opening(1));
    let prepare = Message::Prepare {
        query: QueryId { opening, number: 1 },
        register: Register { id: key("any"), generation: Generation(0) },
        ballot: Ballot { epoch: Epoch(1), round: Round(1), seat, opening },
        asked: Vec::new(),
    };
    world.frame(1, 2, write_frame(&[prepare]));
    world.pass(1);
    world.stored(2, "").is_some()
}

#[test]
fn ballots_are_of_one_epoch() {
    assert!(!promises_in_the_next_epoch(|setup, loaded| Replica::new(setup, loaded).unwrap()));
    assert!(promises_in_the_next_epoch(|setup, loaded| {
        Replica::with_rules(setup, loaded, Rules::without(Rule::EpochsMatch)).unwrap()
    }));
}
