//! Heartbeats at seats whose disks hang.

use paxoskv_core::wire::{Message, write_frame};
use paxoskv_core::{NextRoster, Settings};

use super::extensions::{HOLDER, has_given_up_at_removal};
use crate::rules::{needs, sent_by};
use paxoskv_support::stepped::{World, key, put};

fn exclusive(mut world: World) -> World {
    world.is_exclusive = true;
    world.begin()
}

/// Starts a holder that is linked to these seats.
fn hold(world: &mut World, seats: &[u8]) {
    world.start(HOLDER);
    seats.iter().for_each(|seat| world.link(HOLDER, *seat));
    world.open_session(HOLDER);
    world.pass(10);
    let lock = world.call(HOLDER, put(&key("lock"), "held", vec![world.session.unwrap().lease()]), None);
    world.pass(5);
    assert!(world.has_value(lock));
}

/// Hangs these disks in the middle of a batch.
fn hang(world: &mut World, seats: &[u8]) {
    world.hung_disks = seats.to_vec();
    for seat in seats {
        world.call(*seat, put(&key(&format!("key {seat}")), "value", vec![]), None);
    }
}

fn stays_answered(world: &mut World, node: u8, seconds: u64) -> bool {
    (0..50 * seconds).all(|_| {
        world.pass_milliseconds(20);
        world.is_answered(node)
    })
}

#[test]
fn exclusive_stores_keep_locks_while_all_disks_hang() {
    for (is_exclusive, seats) in [(true, &[1, 2, 3][..]), (true, &[1]), (false, &[1, 2, 3])] {
        let mut world = if is_exclusive { exclusive(World::default()) } else { World::new() };
        hold(&mut world, seats);
        world.open_session(2);
        hang(&mut world, &[1, 2, 3]);
        assert_eq!([HOLDER, 2].map(|node| stays_answered(&mut world, node, 10)), [is_exclusive; 2]);
    }
}

#[test]
fn a_slow_seat_forwards_acknowledgements_at_once() {
    let mut world = World::new();
    hold(&mut world, &[1]);
    hang(&mut world, &[1]);
    assert!(stays_answered(&mut world, HOLDER, 10));
}

#[test]
fn a_distant_holder_keeps_its_extension_while_disks_hang() {
    let mut world = exclusive(World::default());
    world.distant = Some((HOLDER, 600));
    hold(&mut world, &[1, 2, 3]);
    hang(&mut world, &[1, 2, 3]);
    assert!(stays_answered(&mut world, HOLDER, 10));
}

/// Gives a seat more changes than it keeps for a stalled disk.
fn overfill(world: &mut World, seat: u8) {
    let value = "x".repeat(Settings::default().max_value - 8);
    for n in 0..120 {
        world.call(seat, put(&key(&format!("large {n}")), &value, vec![]), Some(1));
    }
}

#[test]
fn seats_that_take_no_more_changes_still_acknowledge() {
    let mut world = exclusive(World::default());
    hold(&mut world, &[1, 2, 3]);
    world.kill(3);
    hang(&mut world, &[2]);
    overfill(&mut world, 2);
    assert!(stays_answered(&mut world, HOLDER, 70));
    let refused = world.call(2, put(&key("more"), "value", vec![]), None);
    assert!(format!("{:?}", world.outcome(refused)).contains("Overloaded"));
    world.hung_disks.clear();
    world.pass(1);
    assert_eq!(world.put_number(2, "after", 1), Some((1, true)));
}

#[test]
fn a_seat_that_takes_no_more_changes_follows_the_roster_and_releases() {
    let mut world = exclusive(World::default());
    world.open_session(2);
    let own = world.session.unwrap();
    world.call(2, put(&key("own lock"), "held", vec![own.lease()]), None);
    hold(&mut world, &[1, 2, 3]);
    hang(&mut world, &[2]);
    overfill(&mut world, 2);
    world.pass(8);
    assert!(world.knows(1, &key("own lock")));
    world.close_session(2, own);
    world.pass(3);
    assert!(!world.knows(1, &key("own lock")));
    let next = NextRoster::resized(&world.status(1), 3);
    assert!(world.change_roster(1, &next));
    world.pass(5);
    world.kill(3);
    assert!(stays_answered(&mut world, HOLDER, 5));
}

#[test]
fn a_full_stalled_seat_disconnects_unless_it_has_sessions() {
    for has_session in [false, true] {
        let mut world = exclusive(World::default());
        if has_session {
            world.open_session(2);
        }
        hang(&mut world, &[2]);
        overfill(&mut world, 2);
        world.pass(70);
        assert_eq!([world.are_linked(1, 2), world.is_answered(2)], [has_session; 2]);
    }
}

/// The replaced process of seat 1 has a batch that can only fail, and its successor reaches seat 2 but not the holder.
#[test]
fn a_replaced_process_acknowledges_nothing() {
    needs!(AcksDetectTakeovers, |world| {
        let mut world = world.begin();
        hold(&mut world, &[1, 3]);
        [(1, 2), (2, 3)].into_iter().for_each(|(one, other)| world.unlink(one, other));
        hang(&mut world, &[1]);
        world.copy_disk(1, 4);
        world.start_duplicate(4, 1);
        world.link(4, 2);
        for _ in 0..500 {
            world.pass_milliseconds(20);
            if !world.knows(2, &key("lock")) {
                return !world.is_answered(HOLDER);
            }
        }
        panic!("the successor never ends the session");
    });
}

#[test]
fn no_session_opens_in_a_boot_that_is_not_durable() {
    needs!(SessionsWaitForBoot, |mut world| {
        (world.is_exclusive, world.size) = (true, Some(1));
        world.start(1);
        world.pass(3);
        let disk = world.disks[&1].clone();
        world.hung_disks = vec![1];
        world.start(1);
        world.open_session(1);
        world.pass(1);
        let before = world.session.take();
        world.crash_to(1, disk);
        world.start(1);
        world.open_session(1);
        world.pass(1);
        before != Some(world.session.unwrap())
    });
}

/// Seat 1 is the only one that both the holder's quorum and the suspecting quorum contain.
#[test]
fn an_extension_is_granted_only_once_it_is_durable() {
    needs!(GrantsAreDurable, |world| {
        let mut world = exclusive(world);
        hold(&mut world, &[1, 2, 3]);
        world.arrives = Some(|from, to, message| match message {
            Message::Heartbeat { .. } | Message::RelayedHeartbeat { .. } => to != 3,
            Message::SuspicionQuery { .. } => from != 2,
            _ => true,
        });
        let disk = world.disks[&1].clone();
        hang(&mut world, &[1]);
        world.distant = Some((HOLDER, 600));
        world.pass(10);
        assert!(world.stored(2, "$grace").is_some());
        world.kill(2);
        world.crash_to(1, disk);
        world.unlink(HOLDER, 3);
        world.start(1);
        world.link(1, 3);
        has_given_up_at_removal(&mut world, &key("lock"))
    });
}

#[test]
fn an_outranked_copy_stops_acknowledging_although_its_disk_hangs() {
    const COPY: u8 = 4;
    let mut world = exclusive(World::default());
    world.copy_disk(3, COPY);
    world.start(3);
    world.link_all(&[1, 2, 3]);
    world.pass(1);
    world.start_duplicate(COPY, 3);
    world.hung_disks = vec![COPY];
    let acknowledges = |world: &mut World| {
        let heartbeat = write_frame(&[Message::Heartbeat { number: 1, relay: Vec::new() }]);
        let sent = sent_by(world, COPY, |world| world.frame(6, COPY, heartbeat));
        sent.iter().any(|message| matches!(message, Message::HeartbeatAck { .. }))
    };
    world.start(6);
    world.link(6, COPY);
    assert!(acknowledges(&mut world));
    world.link(3, COPY);
    assert!(!acknowledges(&mut world));
}
