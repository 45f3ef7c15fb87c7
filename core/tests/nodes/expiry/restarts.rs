//! Restarts delay an expiry only briefly, and never make it early.

use std::time::Duration;

use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::{Cluster, Settings, Timer};

use paxoskv_support::fleet::Fleet;
use paxoskv_support::virtual_time::{World, test};

const SECOND: Duration = Duration::from_secs(1);
const TTL: Duration = Duration::from_secs(40);
const SEATS: [u8; 3] = [1, 2, 3];

/// Sets a key and takes a lock, and repeats `step` until both have expired.
#[track_caller]
fn assert_expires(max_delay: Duration, mut step: impl FnMut(&mut Fleet, u8)) {
    let mut fleet = Fleet::new(Settings::default(), 1, &[1, 2, 3, 5]);
    let (client, began) = (fleet.node(5), fleet.world.timer.now());
    fleet.world.run(client.set("key", &1).ttl(TTL)).unwrap();
    let session = fleet.world.run(client.open_session().ttl(TTL)).unwrap();
    let _guard = fleet.world.run(client.lock("lock").bound_to(&session)).unwrap();
    fleet.crash(5);
    for seat in SEATS.into_iter().cycle() {
        step(&mut fleet, seat);
        let node = fleet.node(1);
        let has_key = fleet.world.run(node.get("key")).unwrap().is_some();
        let has_session = fleet.world.run(node.session_info(session.id())).unwrap().is_some();
        let age = fleet.world.timer.now() - began;
        assert!(age >= TTL || has_key && has_session, "expired after {age:?}");
        if !has_key && !has_session {
            drop(fleet.world.run(node.lock("lock").timeout(5 * SECOND)).unwrap());
            return;
        }
        assert!(age < TTL + max_delay, "not expired after {age:?}");
    }
}

#[test]
fn expires_although_seats_are_down_in_turn() {
    assert_expires(2 * SECOND, |fleet, seat| {
        fleet.crash(seat);
        fleet.world.pass(4 * SECOND);
        fleet.start(seat);
        fleet.world.pass(2 * SECOND);
    });
}

#[test]
fn expires_although_all_seats_keep_crashing() {
    assert_expires(10 * SECOND, |fleet, _| {
        SEATS.into_iter().for_each(|seat| fleet.crash(seat));
        SEATS.into_iter().for_each(|seat| drop(fleet.start(seat)));
        fleet.world.pass(3 * SECOND);
    });
}

#[test]
fn expires_although_every_store_is_replaced() {
    assert_expires(4 * SECOND, |fleet, seat| {
        fleet.crash(seat);
        let replace = fleet.node(seat % 3 + 1).replace(seat);
        fleet.world.run(replace).unwrap();
        fleet.stores.remove(&seat);
        fleet.start(seat);
        fleet.world.pass(5 * SECOND);
    });
}

fn start_alone(world: &mut World, store: &MemoryStorage, entropy: u8) -> Cluster {
    let node = world.node("seat 1").cluster_size(1).seat(1).storage(store.clone());
    world.spawn(node.entropy([entropy; 32]).build())
}

#[test]
fn a_clean_restart_loses_only_the_downtime() {
    let (mut world, store) = (World::new(), MemoryStorage::new());
    let mut node = start_alone(&mut world, &store, 0);
    world.run(node.set("key", &1).ttl(TTL)).unwrap();
    for restart in 1..=10 {
        world.pass(TTL / 10);
        world.run(async move { node.leave().await });
        world.pass(TTL);
        node = start_alone(&mut world, &store, restart);
    }
    assert!(world.run(node.get("key")).unwrap().is_some());
    world.pass(SECOND);
    assert_eq!(world.run(node.get("key")), Ok(None));
}
