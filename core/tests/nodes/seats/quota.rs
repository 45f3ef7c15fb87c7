//! A store that is full of tiny keys, which take almost as much space once they are vacant.

use std::time::Duration;

use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::{Cluster, Error, Settings};

use paxoskv_support::virtual_time::{World, test};

/// Only the first of the seats has a small quota.
fn start(world: &mut World) -> [Cluster; 3] {
    let small = Cluster::builder("test").seat(3).quota(40_000).storage(MemoryStorage::new());
    let small = small.transport(world.network.endpoint("seat 3")).timer(world.timer.clone()).entropy([3; 32]);
    [world.spawn(small.build()), world.seat(1), world.seat(2)]
}

/// Returns the number of keys that fitted.
fn fill(world: &mut World, node: &Cluster, round: u32) -> u32 {
    let mut refusals =
        (0..1_000).filter_map(|n| Some((n, world.run(node.put(&(round, n), &1).erasable()).err()?)));
    let (count, error) = refusals.next().unwrap();
    assert!(matches!(error, Error::StoreFull { quota: 40_000, .. }), "{error}");
    count
}

#[test]
fn erasing_all_keys_makes_room_for_as_many_new_ones() {
    let mut world = World::new();
    let [_small, node, _other] = start(&mut world);
    for round in 0..3 {
        let count = fill(&mut world, &node, round);
        assert!(count >= 100, "{count} keys in round {round}");
        (0..count).for_each(|n| assert_eq!(world.run(node.erase(&(round, n))), Ok(true)));
        world.pass(Duration::from_secs(15));
    }
}

#[test]
fn locks_are_taken_renewed_and_released_in_a_full_store() {
    let mut world = World::new();
    let [_small, node, _other] = start(&mut world);
    fill(&mut world, &node, 0);
    let held = world.run(node.lock("job").ttl(Duration::from_secs(2))).unwrap();
    let next = world.begin(node.lock("job"));
    world.pass(Duration::from_secs(10));
    assert!(!next.is_done());
    drop(held);
    world.pass(Duration::from_secs(3));
    assert!(next.take().is_ok());
}

#[test]
fn the_lowest_quota_serves_locks_in_a_full_store() {
    let mut world = World::new();
    let [refused, lowest] = [("refused", 3_999), ("seat 3", 4_000)]
        .map(|(name, bytes)| world.node(name).entropy([3; 32]).seat(3).quota(bytes));
    assert!(matches!(refused.storage(MemoryStorage::new()).build(), Err(Error::InvalidArgument { .. })));
    let [_small, node, _other] =
        [world.spawn(lowest.storage(MemoryStorage::new()).build()), world.seat(1), world.seat(2)];
    assert!((0..100).any(|n| world.run(node.put(&n, &1)).is_err()));
    for _ in 0..30 {
        assert!(world.run(node.lock("job").ttl(Duration::from_secs(10))).unwrap().is_held());
        world.pass(Duration::from_secs(2));
    }
}

#[test]
fn an_absent_seat_whose_quota_still_applies_is_named() {
    let mut world = World::new();
    let [small, node, _other] = start(&mut world);
    fill(&mut world, &node, 0);
    world.run(async move { small.leave().await });
    world.pass(Duration::from_secs(1));
    let text = world.run(async move { node.warnings().await }).unwrap().concat();
    assert!(text.starts_with("seat 3 limits") && text.contains("replace it"), "{text}");
}

#[test]
fn a_seat_with_a_lower_size_limit_is_named() {
    let mut world = World::new();
    let odd = Cluster::builder("test").seat(3).settings(Settings { max_value: 1_000, ..Settings::default() });
    let odd = odd.storage(MemoryStorage::new()).transport(world.network.endpoint("seat 3")).entropy([3; 32]);
    let odd = world.spawn(odd.timer(world.timer.clone()).build());
    let [first, _second] = [world.seat(1), world.seat(2)];
    world.pass(Duration::from_secs(3));
    let error = world.run(odd.put("key", &"x".repeat(2_000))).unwrap_err();
    let text = world.run(async move { first.explain(&error).await });
    assert!(text.contains("max_value is 1048576 bytes at seat 1 and seat 2, 1000 bytes at seat 3"), "{text}");
}
