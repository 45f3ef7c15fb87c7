//! A machine sleeps: its steady clock stops, and its wall clock goes on.

use std::time::Duration;

use paxoskv_core::recipes::Holding;
use paxoskv_core::{Cluster, Loss};

use paxoskv_support::virtual_time::{World, test};

const HOUR_MS: i64 = 3_600_000;

/// A lock that an observer holds, and the nodes.
fn holding(world: &mut World) -> (Holding, [Cluster; 4]) {
    let nodes = [world.seat(1), world.seat(2), world.seat(3), world.observer()];
    (world.run(nodes[3].lock("a")).unwrap().into(), nodes)
}

#[test]
fn a_lock_is_lost_on_waking_before_the_driver_has_run() {
    let mut world = World::new();
    let (lock, nodes) = holding(&mut world);
    world.timer.step_wall_clock(HOUR_MS);
    assert!(!lock.is_held());
    world.pass(Duration::from_secs(2));
    assert!(!lock.is_held(), "the loss is final");
    assert_eq!((lock.session().state().suspended, lock.session().state().suspensions), (false, 1));
    drop(lock);
    assert!(world.run(nodes[3].lock("a")).unwrap().is_held());
}

#[test]
fn a_holder_that_only_waits_is_notified_after_waking() {
    let mut world = World::new();
    let (lock, _nodes) = holding(&mut world);
    let lost = world.begin(lock.lost());
    world.timer.step_wall_clock(HOUR_MS);
    world.pass(Duration::from_millis(200));
    assert_eq!(lost.take(), Loss::Suspended);
}

#[test]
fn a_loss_is_final_even_if_the_wall_clock_returns_before_the_driver_has_run() {
    let mut world = World::new();
    let (lock, _nodes) = holding(&mut world);
    let lost = world.begin(lock.lost());
    world.timer.step_wall_clock(HOUR_MS);
    assert!(!lock.is_held());
    world.timer.step_wall_clock(-HOUR_MS);
    assert!(!lock.is_held());
    world.pass(Duration::from_millis(200));
    assert!(!lock.is_held() && !lock.session().state().suspended);
    assert_eq!(lost.take(), Loss::Suspended);
}

#[test]
fn small_steps_and_steps_back_lose_nothing_and_hide_no_later_sleep() {
    let mut world = World::new();
    let (lock, _nodes) = holding(&mut world);
    for step in [300, 300, 300, 300, -HOUR_MS, 128, -128] {
        world.timer.step_wall_clock(step);
        assert!(lock.is_held(), "{step} ms");
        // The steps fall at different points between two heartbeats.
        world.pass(Duration::from_millis(1_040));
        assert!(lock.is_held(), "after {step} ms");
    }
    world.timer.step_wall_clock(500);
    assert!(!lock.is_held());
}

#[test]
fn a_lock_is_available_at_once_after_a_sleep_without_sessions() {
    let mut world = World::new();
    let (lock, nodes) = holding(&mut world);
    world.run(lock.release()).unwrap();
    world.settle();
    world.timer.step_wall_clock(HOUR_MS);
    assert!(world.begin(nodes[3].lock("a").try_now()).take().unwrap().is_some_and(|lock| lock.is_held()));
}
