//! Disks that change while a seat runs.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::storage::{Batch, Capacity, Loaded, Storage, StorageError};
use paxoskv_core::{Cluster, Error};

use paxoskv_support::virtual_time::{Begun, SlowStorage, World, test};

struct Controls {
    quota: Cell<u64>,
    /// The batches that succeed before the disk hangs.
    batches_left: Cell<u32>,
}

struct Disk(MemoryStorage, Rc<Controls>);

impl Storage for Disk {
    async fn open(&mut self) -> Result<Loaded, StorageError> {
        self.0.open().await
    }

    async fn apply(&mut self, batch: Batch) -> Result<(), StorageError> {
        let Some(left) = self.1.batches_left.get().checked_sub(1) else {
            return std::future::pending().await;
        };
        self.1.batches_left.set(left);
        self.0.apply(batch).await
    }

    fn default_quota(&self) -> u64 {
        self.1.quota.get()
    }

    fn max_quota(&self) -> Option<Capacity> {
        Some(Capacity::Disk { bytes: self.1.quota.get() })
    }
}

/// Returns three seats, and the disk and the driver of the last.
fn start(world: &mut World, batches: u32) -> ([Cluster; 3], Rc<Controls>, Begun<Result<(), Error>>) {
    let disk = Rc::new(Controls { quota: Cell::new(1 << 20), batches_left: Cell::new(batches) });
    let last = Cluster::builder("test").seat(3).storage(Disk(MemoryStorage::new(), disk.clone()));
    let last = last.transport(world.network.endpoint("seat 3")).timer(world.timer.clone()).entropy([3; 32]);
    let (last, driver) = last.build().unwrap();
    let (driver, seats) = (world.begin(driver), [world.seat(1), world.seat(2), last]);
    world.pass(Duration::from_secs(3));
    (seats, disk, driver)
}

/// Returns the first and the last seat, without which there is no quorum.
fn start_without_second(world: &mut World) -> ([Cluster; 2], Rc<Controls>, Begun<Result<(), Error>>) {
    let ([first, second, last], disk, driver) = start(world, u32::MAX);
    world.run(async move { second.leave().await });
    ([first, last], disk, driver)
}

#[test]
fn one_short_disk_is_reported_and_refuses_nothing() {
    let mut world = World::new();
    let (seats, disk, _driver) = start(&mut world, u32::MAX);
    disk.quota.set(1_000);
    world.pass(Duration::from_secs(2));
    for (key, seat) in seats.iter().cloned().enumerate() {
        assert!(world.run(seat.put(&key, &"x".repeat(20_000))).unwrap().won());
        assert_eq!(seat.counters().quota_bytes, 1 << 20);
        let text = world.run(async move { seat.warnings().await }).unwrap().concat();
        assert!(text.starts_with("seat 3 is short of space") && text.contains("free space"), "{text}");
    }
}

#[test]
fn the_larger_of_two_short_disks_limits_the_cluster() {
    let mut world = World::new();
    let short = [2, 3].map(|n| {
        let disk = Rc::new(Controls { quota: Cell::new(1 << 20), batches_left: Cell::new(u32::MAX) });
        let seat = world.node(&format!("seat {n}")).seat(n).entropy([n; 32]).dial(["seat 2".to_owned()]);
        (world.spawn(seat.storage(Disk(MemoryStorage::new(), disk.clone())).build()), disk)
    });
    let first = world.seat(1);
    world.pass(Duration::from_secs(3));
    short[0].1.quota.set(50_000);
    short[1].1.quota.set(10_000);
    world.pass(Duration::from_secs(10));
    assert_eq!([&first, &short[0].0, &short[1].0].map(|seat| seat.counters().quota_bytes), [50_000; 3]);
}

#[test]
fn locks_outlast_a_quota_that_falls_far_below_the_store() {
    let mut world = World::new();
    let ([first, _last], disk, _driver) = start_without_second(&mut world);
    world.run(first.put("key", &"x".repeat(500_000))).unwrap();
    disk.quota.set(1);
    world.pass(Duration::from_secs(2));
    let held: Vec<_> = (0..20).map(|n| world.run(first.lock(format!("job {n}")))).collect();
    assert!(held.iter().all(Result::is_ok));
}

#[test]
fn the_quota_follows_a_disk_that_the_quorum_needs() {
    let mut world = World::new();
    let (seats, disk, _driver) = start_without_second(&mut world);
    for (quota, expected) in [(10_000, Err("StoreFull")), (2 << 20, Ok(true))] {
        disk.quota.set(quota);
        world.pass(Duration::from_secs(2));
        assert_eq!(seats.each_ref().map(|seat| seat.counters().quota_bytes), [quota; 2]);
        let put = world.run(seats[0].put("key", &"x".repeat(20_000)));
        assert_eq!(put.map(|chosen| chosen.won()).map_err(|error| error.code()), expected);
    }
}

#[test]
fn every_node_names_the_seat_whose_disk_is_full() {
    let mut world = World::new();
    let (seats, disk, _driver) = start_without_second(&mut world);
    let observer = world.observer();
    disk.quota.set(1_000);
    world.pass(Duration::from_secs(2));
    for node in seats.iter().cloned().chain([observer.clone()]) {
        let error = world.run(node.put("key", &"x".repeat(2_000))).unwrap_err();
        let text = world.run(async move { node.explain(&error).await });
        assert!(text.contains("seat 3 limits") && text.contains("free space on that disk"), "{text}");
        assert!(!text.contains("raise"), "{text}");
    }
    disk.quota.set(MemoryStorage::new().default_quota());
    world.pass(Duration::from_secs(2));
    assert_eq!(world.run(async move { observer.warnings().await }), Ok(Vec::new()));
}

#[test]
fn a_disk_caps_an_explicit_quota() {
    let mut world = World::new();
    let disk = Rc::new(Controls { quota: Cell::new(0), batches_left: Cell::new(u32::MAX) });
    let seat = Cluster::builder("test").cluster_size(1).seat(1).quota(1 << 20).entropy([1; 32]);
    let seat = seat.storage(Disk(MemoryStorage::new(), disk.clone())).timer(world.timer.clone());
    let seat = world.spawn(seat.build());
    for (capacity, quota) in [(10_000, 10_000), (2 << 20, 1 << 20)] {
        disk.quota.set(capacity);
        world.pass(Duration::from_secs(2));
        assert_eq!(seat.counters().quota_bytes, quota);
    }
}

#[test]
fn an_absent_seat_counts_with_its_highest_quota() {
    let mut world = World::new();
    let ([first, _second, last], disk, _driver) = start(&mut world, u32::MAX);
    disk.quota.set(1);
    world.pass(Duration::from_secs(2));
    world.run(async move { last.leave().await });
    world.pass(Duration::from_secs(1));
    assert_eq!(first.counters().quota_bytes, 1 << 20);
    assert!(world.run(first.put("key", &1)).unwrap().won());
}

#[cfg(not(target_family = "wasm"))]
#[test]
fn a_disk_that_hangs_during_the_bootstrap_is_reported() {
    for batches in 1..6 {
        let mut world = World::new();
        let ([first, _second, _last], disk, _driver) = start(&mut world, batches);
        disk.batches_left.set(0);
        world.run(first.put("key", &1)).unwrap();
        world.pass(Duration::from_secs(10));
        let last = world.run(first.status()).unwrap().seats[2];
        let health = world.run(async move { first.health(false).await }).unwrap();
        assert_eq!(health.not_voting.contains(&last.seat), last.is_up(), "after {batches} batches");
    }
}

#[test]
fn leave_waits_only_until_the_disk_is_stalled() {
    for (hung_for, waits) in [(1, true), (10, false)] {
        let mut world = World::new();
        let ([first, _second, last], disk, driver) = start(&mut world, u32::MAX);
        disk.batches_left.set(0);
        world.run(first.put("key", &1)).unwrap();
        world.pass(Duration::from_secs(hung_for));
        let left = world.begin(async move { last.leave().await });
        world.pass(Duration::from_secs(1));
        assert_eq!(left.is_done(), !waits);
        world.pass(Duration::from_secs(5));
        assert!(left.is_done());
        assert!(matches!(driver.take(), Err(Error::Storage { .. })));
    }
}

#[test]
fn catching_up_waits_for_a_slow_disk() {
    const MIB: usize = 1 << 20;
    let mut world = World::with_delay(Duration::from_millis(1));
    let (first, _second) = (world.seat(1), world.seat(2));
    let largest = Rc::new(Cell::new(0));
    let seen = largest.clone();
    let write = move |batch: &Batch| {
        seen.set(seen.get().max(batch.puts.iter().map(|record| record.value.len()).sum()));
        Duration::from_millis(if batch.puts.is_empty() { 0 } else { 900 })
    };
    let disk = SlowStorage { inner: MemoryStorage::new(), timer: world.timer.clone(), write };
    let last = world.spawn(world.node("seat 3").seat(3).storage(disk).entropy([3; 32]).build());
    world.pass(Duration::from_secs(10));
    for other in ["seat 1", "seat 2"] {
        world.network.cut("seat 3", other);
        world.network.cut(other, "seat 3");
    }
    for key in 0..128 {
        world.run(first.put(&key, &"x".repeat(MIB / 4))).unwrap();
    }
    world.pass(Duration::from_secs(30));
    world.network.heal();
    world.pass(Duration::from_secs(30));
    assert!((0..128).all(|key| world.run(last.get(&key).local()).unwrap().is_some()));
    assert!(largest.get() < 12 * MIB, "a batch of {} MiB", largest.get() / MIB);
}
