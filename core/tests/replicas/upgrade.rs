//! Seats with stores from before rosters. The older program itself is in the tests of real processes.

use paxoskv_core::wire::{Message, Op, Outcome};
use paxoskv_core::{Epoch, Lease, NextRoster};

use crate::stepped::{World, key, put};

const LATCH: Lease = Lease::Latch { nonce: [1; 16] };

/// A cluster where these seats have stores of format 2, and do not run.
fn with_older_stores(seats: &[u8]) -> World {
    let mut world = World::new();
    seats.iter().for_each(|seat| world.set_format(*seat, 2));
    world
}

fn start(world: &mut World, seats: &[u8]) {
    seats.iter().for_each(|seat| world.start(*seat));
    world.link_all(seats);
    world.pass(3);
}

fn put_and_end(world: &mut World, at: u8) {
    let put = world.call(at, put(&key("bound"), "value", vec![LATCH]), None);
    world.pass(1);
    let end = world.call(at, Op::End { lease: LATCH }, None);
    world.pass(1);
    assert!(world.has_value(put) && matches!(world.outcome(end), Some(Outcome::Ended {})));
}

/// A store's format, whether it has a row for an end, and whether it has a page.
fn on_disk(world: &World, seat: u8) -> (u8, bool, bool) {
    (world.format(seat), world.stored(seat, "$end").is_some(), world.stored(seat, "$ended").is_some())
}

#[test]
fn stores_keep_their_format_until_all_seats_are_there() {
    let mut world = with_older_stores(&[1, 2, 3]);
    start(&mut world, &[1, 2]);
    put_and_end(&mut world, 1);
    world.kill(2);
    // Seat 3 has to learn of the end from a seat that has it from its disk.
    start(&mut world, &[1, 3]);
    assert_eq!([1, 2, 3].map(|seat| on_disk(&world, seat)), [(2, true, false); 3]);
    start(&mut world, &[1, 2, 3]);
    assert_eq!([1, 2, 3].map(|seat| on_disk(&world, seat)), [(4, false, true); 3]);
    assert_eq!(world.status(1).epoch, Epoch(1));
}

#[test]
fn a_sealed_store_has_the_new_format() {
    let mut world = with_older_stores(&[1, 2, 3]);
    world.arrives = Some(|_, _, message| !matches!(message, Message::State { .. }));
    start(&mut world, &[1, 2, 3]);
    assert_eq!((world.status(1).epoch, world.format(1)), (Epoch(1), 4));
    // The older program may have learned of the roster, too.
    world.set_format(1, 2);
    world.start(1);
    assert_eq!(world.format(1), 4);
}

#[test]
fn ends_that_come_as_pages_are_asked_for_again_after_the_upgrade() {
    let mut world = with_older_stores(&[1]);
    put_and_end(&mut world, 2);
    world.kill(2);
    for _ in 0..2 {
        start(&mut world, &[1, 3]);
    }
    let next = NextRoster::resized(&world.status(3), 3);
    assert!(world.change_roster(3, &next));
    world.pass(3);
    assert_eq!(on_disk(&world, 1), (4, false, true));
}

#[test]
fn seats_find_each_other_though_their_first_frames_are_lost() {
    let mut world = with_older_stores(&[1, 2, 3]);
    world.arrives = Some(|_, _, message| !matches!(message, Message::Hello { .. }));
    (1..=2).for_each(|seat| world.start(seat));
    world.link(1, 2);
    world.pass(1);
    world.arrives = None;
    world.pass(2);
    assert_eq!(world.status(1).up(), 2);
}

/// Links a client of version 2 to a seat.
fn link_older_client(world: &mut World, seat: u8) {
    world.older = Some(9);
    world.link(9, seat);
    // [[Hello, [2, no cluster, no size, no id, node, boot 1, no seat, epoch 0]]]
    let hello = [&[0x81, 0x82, 0, 0x88, 2, 0xf6, 0xf6, 0xf6, 0x50][..], &[9; 16], &[1, 0xf6, 0]].concat();
    world.frame(9, seat, hello);
}

#[test]
fn the_last_step_waits_for_older_clients_of_most_seats() {
    let mut world = with_older_stores(&[1, 2, 3]);
    (1..=3).for_each(|seat| world.start(seat));
    (2..=3).for_each(|seat| link_older_client(&mut world, seat));
    world.link_all(&[1, 2, 3]);
    world.pass(2);
    assert_eq!((world.status(1).epoch, world.status(3).observers), (Epoch(0), 1));
    world.unlink(9, 2);
    world.pass_milliseconds(800);
    assert_eq!((world.status(3).epoch, world.are_linked(9, 3)), (Epoch(1), false));
}

#[test]
fn an_end_is_listed_for_a_seat_that_has_missed_it() {
    let mut world = with_older_stores(&[1, 2, 3]);
    start(&mut world, &[1, 2]);
    put_and_end(&mut world, 1);
    // Its record is looked at once more, after its row was written.
    world.call(1, Op::End { lease: LATCH }, None);
    world.pass(1);
    world.kill(2);
    world.start(3);
    world.link(1, 3);
    world.pass(3);
    assert_eq!(on_disk(&world, 3), (2, true, false));
}
