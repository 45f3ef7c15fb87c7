//! A set creates a key again that was erased while its seat was cut off from the eraser.

use std::time::Duration;

use futures::future::try_join_all;
use paxoskv_core::Cluster;
use paxoskv_core::memory::MemoryStorage;

use paxoskv_support::virtual_time::{World, test};

/// Seat 1 is cut off from the last seat, and of five seats the first two are from the last two. Seats catch up only
/// when time passes.
fn divided(size: u8) -> (World, Vec<Cluster>) {
    let mut world = World::new();
    let start = |seat: u8| {
        let builder = Cluster::builder("test")
            .cluster_size(size)
            .seat(seat)
            .storage(MemoryStorage::new())
            .transport(world.network.endpoint(&seat.to_string()))
            .dial((1..=size).map(|seat| seat.to_string()));
        world.spawn(builder.timer(world.timer.clone()).entropy([seat; 32]).build())
    };
    let nodes = (1..=size).map(start).collect();
    world.pass(Duration::from_secs(5));
    for near in (1..=size / 2).map(|seat| seat.to_string()) {
        for far in (size / 2 + 2..=size).map(|seat| seat.to_string()) {
            world.network.cut(&near, &far);
            world.network.cut(&far, &near);
        }
    }
    world.pass(Duration::from_secs(10));
    (world, nodes)
}

fn assert_recreated(world: &mut World, nodes: &[Cluster], meanwhile: impl FnOnce(&mut World)) {
    let (writer, eraser, keys) = (&nodes[0], &nodes[nodes.len() - 1], 0..12);
    world.run(try_join_all(keys.clone().map(|key| writer.set(&key, &0).into_future()))).unwrap();
    meanwhile(world);
    for key in keys {
        assert!(world.run(eraser.erase(&key)).unwrap());
        assert_eq!(world.run(writer.set(&key, &1)).unwrap().revision(), Some(0));
    }
}

#[test]
fn a_set_recreates_a_key_among_thousands() {
    let (mut world, nodes) = divided(3);
    assert_recreated(&mut world, &nodes, |world| {
        world.run(try_join_all((100..4_300).map(|key| nodes[1].set(&key, &0).into_future()))).unwrap();
    });
}

#[test]
fn a_set_recreates_a_key_while_two_of_five_seats_are_unreachable() {
    let (mut world, nodes) = divided(5);
    assert_recreated(&mut world, &nodes, |_| {});
}
