//! Seats with a weak secret join and resume a cluster, but bootstrap none.

use std::task::{Context, Poll};
use std::time::Duration;

use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::transport::{CloseReason, Event, LinkId};
use paxoskv_core::{Cluster, Transport};

use super::membership::assert_fails;
use paxoskv_support::virtual_time::{World, test};

const MINUTE: Duration = Duration::from_secs(60);

/// A transport without links.
struct WeakSecret;

impl Transport for WeakSecret {
    fn addresses(&self) -> Vec<String> {
        Vec::new()
    }
    fn dial(&mut self, _: &[String]) {}
    fn send(&mut self, _: LinkId, _: Vec<u8>) {}
    fn close(&mut self, _: LinkId, _: CloseReason) {}
    fn has_weak_secret(&self) -> bool {
        true
    }
    fn poll_event(&mut self, _: &mut Context<'_>) -> Poll<Event> {
        Poll::Pending
    }
    fn poll_flush(&mut self, _: &mut Context<'_>) -> Poll<()> {
        Poll::Ready(())
    }
}

fn weak_seat(world: &mut World, seat: u8) -> Cluster {
    let node = world.node(&format!("seat {seat}")).transport(WeakSecret).seat(seat);
    let node = node.storage(MemoryStorage::new()).entropy([seat; 32]);
    world.spawn(node.dial((1..=3).map(|seat| format!("seat {seat}"))).build())
}

#[test]
fn every_founder_stops() {
    let mut world = World::new();
    let seats = [1, 2, 3].map(|seat| weak_seat(&mut world, seat));
    world.pass(MINUTE);
    for seat in seats {
        assert_fails(world.run(seat.put("key", &1).timeout(MINUTE)), "InvalidArgument", "16 bytes");
        assert_eq!(seat.id(), None);
    }
}

#[test]
fn an_empty_seat_waits_for_an_existing_cluster() {
    let mut world = World::new();
    let others = [1, 2].map(|seat| world.seat(seat));
    world.run(others[0].put("key", &1)).unwrap();
    for other in ["seat 1", "seat 2"] {
        world.network.cut("seat 3", other);
    }
    let third = weak_seat(&mut world, 3);
    world.pass(MINUTE);
    world.network.heal();
    assert!(world.run(third.get("key").timeout(MINUTE)).unwrap().is_some());
}

#[test]
fn a_cluster_of_one_starts_only_if_it_exists() {
    let (mut world, store) = (World::new(), MemoryStorage::new());
    let node = |world: &World, start: u8| {
        let builder = Cluster::builder("test").cluster_size(1).seat(1).storage(store.clone());
        builder.timer(world.timer.clone()).entropy([start; 32])
    };
    let (_refused, driver) = node(&world, 1).transport(WeakSecret).build().unwrap();
    assert_fails(world.run(driver), "InvalidArgument", "/dev/urandom");
    let built = node(&world, 2).build();
    let created = world.spawn(built);
    world.run(created.put("key", &1)).unwrap();
    world.run(async move { created.leave().await });
    let built = node(&world, 3).transport(WeakSecret).build();
    let resumed = world.spawn(built);
    assert!(world.run(resumed.get("key").timeout(MINUTE)).unwrap().is_some());
}
