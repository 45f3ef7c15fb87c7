//! Keys with a sliding expiry in a full store.

use std::time::Duration;

use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::{Cluster, Error};

use paxoskv_support::virtual_time::{World, test};

const SECOND: Duration = Duration::from_secs(1);
const HOUR: Duration = Duration::from_secs(3_600);

fn seat(world: &mut World, store: &MemoryStorage, entropy: u8) -> Cluster {
    let builder = world.node("seat 1").cluster_size(1).seat(1).quota(80_000);
    world.spawn(builder.storage(store.clone()).entropy([entropy; 32]).build())
}

/// Takes all space that is left.
fn fill(world: &mut World, node: &Cluster) {
    let refusal = (0..1_000).find_map(|n| world.run(node.put(&n, &0)).err());
    assert!(matches!(refusal, Some(Error::StoreFull { .. })), "{refusal:?}");
}

fn assert_locks_work(world: &mut World, node: &Cluster, name: &str) {
    fill(world, node);
    world.run(node.lock(name).ttl(HOUR)).unwrap().detach();
}

#[test]
fn keys_leave_the_reserve_to_locks() {
    for are_erased in [false, true] {
        let (mut world, store) = (World::new(), MemoryStorage::new());
        let node = seat(&mut world, &store, 1);
        let sets = (0..200).filter(|n| world.run(node.set(&format!("w/{n}"), &1).ttl(HOUR)).is_ok());
        assert!((60..100).contains(&sets.count()));
        if are_erased {
            world.run(node.erase_prefix("w/")).unwrap();
        }
        assert_locks_work(&mut world, &node, "before");
        world.run(async move { node.leave().await });
        let node = seat(&mut world, &store, 2);
        assert_locks_work(&mut world, &node, "after a restart");
    }
}

#[test]
fn refused_creations_leave_the_reserve_to_locks() {
    let mut world = World::new();
    let node = seat(&mut world, &MemoryStorage::new(), 1);
    fill(&mut world, &node);
    for _ in 0..100 {
        assert_eq!(world.run(node.set("k", &1).ttl(HOUR)).unwrap_err().code(), "StoreFull");
    }
    assert_locks_work(&mut world, &node, "lock");
}

#[test]
fn only_accepted_writes_renew() {
    let (mut world, ttl, large) = (World::new(), 3 * SECOND, "x".repeat(9_000));
    let nodes = [seat(&mut world, &MemoryStorage::new(), 1), world.observer()];
    world.run(nodes[0].put("filler", &"x".repeat(72_000))).unwrap();
    for (key, node) in nodes.iter().enumerate() {
        for (revision, value) in (0..).zip(["a", "longer", "b"]) {
            assert_eq!(world.run(node.set(&key, value).ttl(ttl)).unwrap().revision(), Some(revision));
            world.pass(2 * SECOND);
        }
        assert_eq!(world.run(node.set(&key, &large).ttl(ttl)).unwrap_err().code(), "StoreFull");
        let update = node.update(&key, |_| "x".repeat(9_000));
        assert_eq!(world.run(update.change_ttl(HOUR)).unwrap_err().code(), "StoreFull");
        let version = world.run(node.get(&key)).unwrap().unwrap().version();
        assert_eq!(world.run(node.swap(&key, version, &large).ttl(ttl)).unwrap_err().code(), "StoreFull");
        world.pass(2 * SECOND);
        assert_eq!(world.run(node.get(&key)), Ok(None));
    }
}
