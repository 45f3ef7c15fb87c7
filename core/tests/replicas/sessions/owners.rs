//! The failure detector ends the sessions of failed owners, and of no others.

use std::time::Duration;

use paxoskv_core::wire::{Message, Op, Outcome};
use paxoskv_core::{Entry, Lease, RequestId, Value};

use crate::rules::needs;
use paxoskv_support::stepped::{World, key, put};

const OBSERVER: u8 = 4;

/// Three seats, and an observer that is linked to all of them.
fn with_observer(world: World) -> World {
    let mut world = world.begin();
    world.start(OBSERVER);
    world.link_all(&[1, 2, 3, OBSERVER]);
    world
}

fn open_session(world: &mut World, owner: u8) -> Lease {
    world.open_session(owner);
    world.pass(1);
    world.session.unwrap().lease()
}

fn take_lock(world: &mut World, owner: u8) {
    let lease = open_session(world, owner);
    let lock = world.call(owner, put(&key("lock"), "held", vec![lease]), None);
    world.pass(1);
    assert!(world.has_value(lock) && world.knows(1, &key("lock")));
}

/// Whether the lock lasts for as long as the observer relies on its session, up to five seconds.
fn lasts_while_relied_on(world: &mut World) -> bool {
    assert!(world.is_answered(OBSERVER));
    (0..250).all(|_| {
        world.pass_milliseconds(20);
        !world.is_answered(OBSERVER) || world.knows(1, &key("lock"))
    })
}

/// Whether a rival gets the lock after many grace periods.
fn passes_on(world: &mut World) -> bool {
    world.pass(10);
    let entry =
        Entry { value: Value::new("rival").unwrap(), leases: Vec::new(), request: RequestId([2; 16]) };
    let rival = world.call(1, Op::Put { id: key("lock"), entry, within: None, turn: None }, None);
    world.pass(1);
    let Some(Outcome::Value { won, .. }) = world.outcome(rival) else { panic!("the rival has no answer") };
    *won
}

/// Seat 1 receives no heartbeats, but the other two acknowledge them.
#[test]
fn one_seat_alone_cannot_end_a_live_session() {
    needs!(SuspicionOfQuorum, |world| {
        let mut world = with_observer(world);
        take_lock(&mut world, OBSERVER);
        world.arrives = Some(|_, _, message| !matches!(message, Message::RelayedHeartbeat { .. }));
        world.unlink(OBSERVER, 1);
        let has_lasted = lasts_while_relied_on(&mut world);
        assert!(world.is_answered(OBSERVER));
        has_lasted
    });
}

/// Seats 2 and 3 acknowledge the heartbeats that seat 1 relays, and are a quorum.
#[test]
fn relayed_heartbeats_keep_a_session_alive() {
    needs!(RelayedHeartbeats, |world| {
        let mut world = with_observer(world);
        take_lock(&mut world, OBSERVER);
        [2, 3].into_iter().for_each(|seat| world.unlink(OBSERVER, seat));
        let has_lasted = lasts_while_relied_on(&mut world);
        assert!(world.is_answered(OBSERVER));
        has_lasted
    });
}

/// The seats have forgotten the heartbeats that they acknowledged just before they restarted.
#[test]
fn restarted_seats_wait_a_full_grace_period() {
    needs!(GraceFromQuorum, |mut world| {
        world.settings.session_grace = Duration::from_secs(3);
        world.settings.suspend_after = Duration::from_secs(2);
        let mut world = with_observer(world);
        take_lock(&mut world, OBSERVER);
        (1..=3).for_each(|seat| world.start(seat));
        world.link_all(&[1, 2, 3]);
        assert!(world.knows(1, &key("lock")));
        lasts_while_relied_on(&mut world)
    });
}

/// The node is linked again at once, so it is never silent.
#[test]
fn a_restart_frees_the_locks_of_the_previous_boot() {
    needs!(LaterBootEnds, |world| {
        let mut world = world.begin();
        take_lock(&mut world, 3);
        world.start(3);
        world.link_all(&[1, 2, 3]);
        passes_on(&mut world)
    });
}

/// The session had no keys when its owner failed, so no seat ended it then.
#[test]
fn a_lock_that_arrives_after_its_owner_has_failed_is_freed() {
    needs!(CheckOwnerOfAccepted, |world| {
        let mut world = with_observer(world);
        let lease = open_session(&mut world, OBSERVER);
        world.kill(OBSERVER);
        world.pass(3);
        let late = world.call(1, put(&key("lock"), "held", vec![lease]), None);
        assert!(matches!(world.outcome(late), Some(Outcome::Value { won: true, .. })));
        passes_on(&mut world)
    });
}
