//! What an observer's uncontended lock costs.

use std::time::Duration;

use paxoskv_core::Cluster;

use paxoskv_support::virtual_time::World;

const SECOND: Duration = Duration::from_secs(1);

fn nodes() -> (World, [Cluster; 3], Cluster) {
    let mut world = World::with_delay(Duration::from_micros(100));
    let (seats, observer) = ([1, 2, 3].map(|seat| world.seat(seat)), world.observer());
    world.pass(5 * SECOND);
    (world, seats, observer)
}

#[test]
fn only_a_lock_that_is_kept_costs_a_watch() {
    for (held, requests) in [(Duration::ZERO, 2), (SECOND, 3)] {
        let (mut world, seats, observer) = nodes();
        let guard = world.run(observer.lock("a")).unwrap();
        world.pass(held);
        world.run(guard.release()).unwrap();
        world.pass(SECOND);
        assert_eq!(seats.iter().map(|seat| seat.counters().requests).sum::<u64>(), requests);
        assert!(observer.open_sessions().is_empty());
    }
}

#[test]
fn a_holder_learns_of_an_end_that_precedes_its_watch() {
    let (mut world, seats, observer) = nodes();
    for ender in [&seats[0], &observer] {
        let guard = world.run(observer.lock("a")).unwrap();
        world.run(ender.end_session(guard.session().id())).unwrap();
        world.pass(Duration::from_millis(25));
        assert!(!guard.is_held());
    }
}
