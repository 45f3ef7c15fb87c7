//! What locks cost in three regions, with a seat in each.

use std::time::Duration;

use futures::future::try_join_all;
use paxoskv_core::Cluster;
use paxoskv_core::recipes::delegated::{Released, RequestName};

use super::remote::{TTL, acquire, number, open_for_claim, release};
use paxoskv_support::virtual_time::World;

const ROUND_TRIP: Duration = Duration::from_millis(50);

/// Enough names for every seat to be the home of some.
const NAMES: u64 = 12;

fn regions() -> (World, [Cluster; 3]) {
    let mut world = World::with_delay(ROUND_TRIP / 2);
    let seats = [1, 2, 3].map(|seat| world.seat(seat));
    world.pass(Duration::from_secs(5));
    (world, seats)
}

fn round_trips(world: &mut World, work: impl Future<Output = ()> + 'static) -> u64 {
    let timer = world.timer.clone();
    let time = world.run(async move {
        let start = timer.micros();
        work.await;
        timer.micros() - start
    });
    time.div_ceil(ROUND_TRIP.as_micros() as u64)
}

/// The most round trips for one of many locks at each seat, with new and with used names.
fn most_round_trips<F: Future<Output = ()> + 'static>(
    mut prepare: impl FnMut(&mut World, Cluster, String) -> F,
) -> u64 {
    let ((mut world, seats), mut most) = (regions(), 0);
    for seat in &seats {
        drop(world.run(seat.lock("first")).unwrap());
        for name in 0..NAMES {
            world.pass(Duration::from_secs(1));
            let work = prepare(&mut world, seat.clone(), name.to_string());
            most = most.max(round_trips(&mut world, work));
        }
    }
    most
}

#[test]
fn a_native_lock_and_its_release_take_two_round_trips() {
    let cycle = |_: &mut World, seat: Cluster, name: String| async move {
        seat.lock(name).await.unwrap().release().await.unwrap();
    };
    assert_eq!(most_round_trips(cycle), 2);
}

#[test]
fn a_numbered_request_and_its_release_take_two_round_trips() {
    let cycle = |world: &mut World, seat: Cluster, name: String| {
        let session = world.run(seat.open_session().ttl(TTL)).unwrap().detach();
        world.pass(TTL / 4);
        async move {
            acquire(seat.clone(), name.clone(), session, number(0)).await.unwrap();
            assert_eq!(release(seat, name, session, number(0)).await, Ok(Released::Done));
        }
    };
    assert_eq!(most_round_trips(cycle), 2);
}

#[test]
fn a_request_in_its_own_session_and_its_release_take_two_round_trips() {
    let cycle = |world: &mut World, seat: Cluster, name: String| {
        let session = world.run(open_for_claim(seat.clone()));
        async move {
            acquire(seat.clone(), name.clone(), session, RequestName::Own).await.unwrap();
            assert_eq!(release(seat, name, session, RequestName::Own).await, Ok(Released::Done));
        }
    };
    assert_eq!(most_round_trips(cycle), 2);
}

#[test]
fn a_lone_request_for_a_shared_name_takes_four_round_trips() {
    for is_shared in [true, false] {
        let request = |world: &mut World, seat: Cluster, name: String| {
            drop(world.run(seat.lock(&name).shared()).unwrap());
            world.pass(Duration::from_secs(1));
            let lock = if is_shared { seat.lock(name).shared() } else { seat.lock(name) };
            async move { drop(lock.await.unwrap()) }
        };
        assert_eq!(most_round_trips(request), 4, "shared: {is_shared}");
    }
}

#[test]
fn a_shared_lock_costs_the_same_after_many_readers() {
    let (mut world, seats) = regions();
    let mut costs_after = |readers: usize| {
        let locks = seats.iter().cycle().take(readers).map(|seat| seat.lock("a").shared().into_future());
        let readers = world.begin(try_join_all(locks.collect::<Vec<_>>()));
        world.pass_until(Duration::from_secs(60), || readers.is_done());
        drop(readers.take().unwrap());
        [seats[0].lock("a"), seats[0].lock("a").shared()].map(|lock| {
            world.pass(Duration::from_secs(15));
            round_trips(&mut world, async { lock.await.unwrap().release().await.unwrap() })
        })
    };
    assert_eq!(costs_after(2), costs_after(100));
}

#[test]
fn renewals_do_not_keep_a_released_lock_held() {
    let (mut world, [holder, renewer, next]) = regions();
    let session = world.run(holder.lock("a").ttl(TTL)).unwrap().detach();
    world.begin(async move { while renewer.renew_session(session).await.is_ok() {} });
    world.pass(Duration::from_secs(1));
    let release = world.run(holder.lock("a").timeout(16 * ROUND_TRIP).release_for(session, None));
    assert_eq!(release, Ok(true));
    assert!(world.run(next.lock("a").try_now()).unwrap().is_some());
}
