//! Only a seat that is known to run an older release blocks swaps.

use paxoskv_core::wire::{Op, Outcome};
use paxoskv_core::{Error, NextRoster, Seat, StoreId};

use super::{erasable, replace};
use crate::rules::{greet, needs};
use crate::stepped::{World, key_at};

fn mutable_put() -> Op {
    Op::Put { id: key_at(2), entry: erasable().into_mutable(), within: None, turn: None }
}

fn five_seats(mut world: World, started: &[u8]) -> World {
    world.size = Some(5);
    started.iter().for_each(|seat| world.start(*seat));
    world.link_all(started);
    world.pass(3);
    world
}

fn join(world: &mut World, seat: u8) {
    world.start(seat);
    (1..=3).filter(|other| *other != seat).for_each(|other| world.link(other, seat));
    world.pass(3);
}

#[test]
fn a_late_seat_has_swaps_at_once_although_it_never_met_a_founder() {
    needs!(UnknownSeatsAreCurrent, |world| {
        let mut world = five_seats(world, &[1, 2, 3, 4]);
        world.kill(4);
        join(&mut world, 5);
        let put = world.call(5, mutable_put(), None);
        world.has_won(put)
    });
}

#[test]
fn a_replacement_erases_by_swap_although_it_never_met_a_lost_seat() {
    needs!(UnknownSeatsAreCurrent, |world| {
        let mut world = five_seats(world, &[1, 2, 3, 4, 5]);
        assert!(world.wins(1, Op::Put { id: key_at(1), entry: erasable(), within: None, turn: None }));
        [4, 5].into_iter().for_each(|seat| world.kill(seat));
        world.forget(4);
        let next = NextRoster::without(&world.status(1), world.holder(1, 4));
        assert!(world.change_roster(1, &next));
        join(&mut world, 4);
        world.wins(4, replace(0, None, false))
    });
}

/// Seat 3 returns with protocol 7, and links only to seat 1.
fn downgrade_seat_3(world: &mut World) -> StoreId {
    let store = world.holder(1, 3);
    world.kill(3);
    greet(world, 1, |hello| {
        (hello.protocol, hello.newest) = (7, 7);
        let claim = hello.claim.as_mut().unwrap();
        (claim.seat, claim.store) = (Seat::new(3).unwrap(), store);
    });
    store
}

#[test]
fn an_older_seat_that_only_another_seat_has_met_is_not_locked_out() {
    needs!(ShareOlderSeats, |mut world| {
        (1..=3).for_each(|seat| world.start(seat));
        [2, 3].into_iter().for_each(|seat| world.link(1, seat));
        world.pass(3);
        downgrade_seat_3(&mut world);
        world.pass(10);
        let put = world.finish(2, mutable_put());
        matches!(world.outcome(put), Some(Outcome::Failed { error: Error::Unsupported { .. } }))
    });
}

#[test]
fn an_older_seat_is_remembered_across_a_restart_until_it_is_upgraded() {
    let mut world = World::new();
    let store = downgrade_seat_3(&mut world);
    world.unlink(1, 4);
    let record = world.records(1).into_iter().find(|record| record.key == b"\x68outdated").unwrap();
    assert_eq!(record.value, [[0x81, 0x50].as_slice(), &store.0].concat());
    world.start(1);
    world.link(1, 2);
    world.pass(10);
    let put = world.finish(1, mutable_put());
    assert!(matches!(world.outcome(put), Some(Outcome::Failed { error: Error::Unsupported { .. } })));
    join(&mut world, 3);
    assert!(world.wins(1, mutable_put()));
}
