//! An erase by prefix beside writers, and in a full store.

use std::time::Duration;

use futures::TryStreamExt;
use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::{Cluster, Erasure, Error, Settings};

use paxoskv_support::virtual_time::{World, test};

/// More than the erases in flight, and several pages.
const OLD_KEYS: usize = 150;

fn name(n: usize) -> String {
    format!("jobs/{n:04}")
}

/// Creates a key and revises it, so that its revision does not tell it from an old one.
async fn write(node: &Cluster, n: usize) {
    node.set(&name(n), "queued").await.unwrap();
    node.set(&name(n), &"x".repeat(100)).await.unwrap();
}

/// Returns a seat and an observer, then the other seats.
fn with_old_keys() -> (World, [Cluster; 4]) {
    let small_pages = Settings { max_frame: 16 << 10, max_value: 1 << 10, ..Settings::default() };
    let mut world = World::with(small_pages);
    let nodes = [world.seat(1), world.observer(), world.seat(2), world.seat(3)];
    let writer = nodes[0].clone();
    world.run(async move {
        for n in 0..OLD_KEYS {
            write(&writer, n).await;
        }
    });
    (world, nodes)
}

#[test]
fn finishes_although_a_writer_adds_keys_as_fast() {
    let (mut world, [writer, eraser, _others @ ..]) = with_old_keys();
    world.run(async move {
        let mut erasures = eraser.erase_prefix("jobs/").into_stream();
        for n in 0..OLD_KEYS {
            assert_eq!(erasures.try_next().await, Ok(Some(Erasure::Erased(name(n)))));
            write(&writer, OLD_KEYS + n).await;
        }
        assert_eq!(erasures.try_next().await, Ok(None));
        assert_eq!(eraser.erase_prefix("jobs/").await.unwrap().erased.len(), OLD_KEYS);
    });
}

/// JavaScript's `erasePrefix` relies on this.
#[test]
fn a_listing_omits_new_keys_but_not_changed_ones() {
    let (mut world, [node, _others @ ..]) = with_old_keys();
    world.run(async move {
        let mut earlier = node.keys("jobs/").consistent();
        earlier.try_next().await.unwrap();
        node.erase(&name(OLD_KEYS - 1)).await.unwrap();
        for n in OLD_KEYS - 2..=OLD_KEYS {
            write(&node, n).await;
        }
        let later: Vec<_> = node.keys("jobs/").consistent().try_collect().await.unwrap();
        let rest: Vec<_> = earlier.try_collect().await.unwrap();
        assert_eq!((1 + rest.len(), later.len()), (OLD_KEYS, OLD_KEYS + 1));
    });
}

#[test]
fn makes_room_in_a_full_store() {
    let mut world = World::new();
    let builder = world.node("seat 1").cluster_size(1).seat(1).quota(200_000).storage(MemoryStorage::new());
    let (node, value) = (world.spawn(builder.entropy([1; 32]).build()), "x".repeat(1_000));
    let refused = (0..1_000).find_map(|n| Some((n, world.run(node.set(&name(n), &value)).err()?)));
    let Some((count, Error::StoreFull { .. })) = refused else { panic!("{refused:?}") };
    assert_eq!(world.run(node.erase_prefix("jobs/")).unwrap().erased.len(), count);
    world.pass(Duration::from_secs(1));
    world.run(node.set(&name(count), &value)).unwrap();
}
