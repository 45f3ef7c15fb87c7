//! What stays in the stores after the retention time.

use std::time::Duration;

use futures::future::try_join_all;
use paxoskv_core::recipes::Lock;
use paxoskv_core::recipes::delegated::RequestName;
use paxoskv_core::{Cluster, Error, Settings};

use super::remote::{TTL, acquire, number, open_for_claim, release};
use paxoskv_support::virtual_time::World;

const REPEATS: u64 = 100;

fn with_short_retention() -> World {
    let mut world = World::with_delay(Duration::ZERO);
    world.settings =
        Settings { keep_names: 0, keep_names_for: Duration::from_secs(1), ..Settings::default() };
    world
}

/// The bytes by which a store grows for each repetition of `work`, once it has been warmed up in the same way.
fn growth<F: Future<Output = ()> + 'static>(work: impl Fn(&mut World, &Cluster, u64) -> F) -> u64 {
    let mut world = with_short_retention();
    let seats = [1, 2, 3].map(|seat| world.seat(seat));
    let [before, after] = [0, REPEATS].map(|first| {
        for n in first..first + REPEATS {
            let work = work(&mut world, &seats[n as usize % 3], n);
            world.run(work);
        }
        world.pass(Duration::from_secs(300));
        seats[0].counters().store_bytes
    });
    after.saturating_sub(before) / REPEATS
}

#[test]
fn named_requests_leave_nothing() {
    let numbered = |_: &mut World, seat: &Cluster, n: u64| {
        let seat = seat.clone();
        async move {
            let session = seat.open_session().ttl(TTL).await.unwrap().detach();
            acquire(seat.clone(), n.to_string(), session, number(n)).await.unwrap();
            release(seat, n.to_string(), session, number(n)).await.unwrap();
        }
    };
    let own = |_: &mut World, seat: &Cluster, n: u64| {
        let seat = seat.clone();
        async move {
            let session = open_for_claim(seat.clone()).await;
            acquire(seat.clone(), n.to_string(), session, RequestName::Own).await.unwrap();
            release(seat, n.to_string(), session, RequestName::Own).await.unwrap();
        }
    };
    assert_eq!([growth(numbered), growth(own)], [0, 0]);
}

#[test]
fn a_released_number_stays_ended_while_its_session_lasts() {
    let mut world = with_short_retention();
    let seats = [1, 2, 3].map(|seat| world.seat(seat));
    let session = world.run(seats[0].open_session().ttl(TTL)).unwrap();
    world.run(release(seats[0].clone(), "door".into(), session.id(), number(1))).unwrap();
    world.pass(Duration::from_secs(300));
    let late = world.run(acquire(seats[1].clone(), "door".into(), session.id(), number(1)));
    assert_eq!(late.err(), Some(Error::LeaseEnded));
}

#[test]
fn the_slots_of_a_closed_barrier_keep_their_generations() {
    let mut world = with_short_retention();
    let seats = [1, 2, 3].map(|seat| world.seat(seat));
    let barrier = seats[0].barrier("start", 2);
    assert!(world.run(barrier.wait().timeout(Duration::from_secs(1))).is_err());
    world.pass(Duration::from_secs(300));
    let tokens = world.run(try_join_all([(); 2].map(|()| barrier.wait().into_future()))).unwrap();
    assert_eq!(tokens.iter().map(|token| token.0).max(), Some(1));
}

/// The growth for each process that joins, holds the lock that `request` describes, and leaves.
fn growth_per_process(request: fn(&Cluster, u64) -> Lock) -> u64 {
    let cron_job = |world: &mut World, _: &Cluster, n: u64| {
        // The Goodbye overtakes the messages between seats, except at seat 1, which hears of it from the others first.
        world.network.intercept(|from, to, _| match (from.starts_with("seat"), to) {
            (false, "seat 1") => Duration::from_millis(5),
            (true, _) if to.starts_with("seat") => Duration::from_millis(3),
            _ => Duration::ZERO,
        });
        let timer = world.timer.clone();
        let process = world.node(&format!("process {n}")).entropy([4 + n as u8; 32]);
        let (node, driver) = process.dial((1..=3).map(|seat| format!("seat {seat}"))).build().unwrap();
        world.begin(driver);
        async move {
            let guard = request(&node, n).before_leaving().await.unwrap();
            timer.sleep_micros(300_000).await;
            guard.release().await.unwrap();
            node.leave().await;
        }
    };
    growth(cron_job)
}

#[test]
fn a_process_that_locks_once_leaves_nothing() {
    assert_eq!(growth_per_process(|node, n| node.lock(n.to_string())), 0);
}

#[test]
fn a_process_that_shares_a_known_lock_leaves_nothing() {
    assert_eq!(growth_per_process(|node, _| node.lock("volume").shared()), 0);
}

#[test]
fn shared_and_counting_locks_leave_nothing() {
    let lock = |_: &mut World, seat: &Cluster, n: u64| {
        let locks = [seat.lock(n.to_string()).shared(), seat.lock(n.to_string()).limit(2).ttl(TTL)];
        async move { drop(try_join_all(locks.map(Lock::into_future)).await.unwrap()) }
    };
    let bytes = growth(lock);
    assert!(bytes < 10, "each name leaves {bytes} bytes, and a record has over 160");
}

#[test]
fn abandoned_and_expired_barriers_leave_nothing() {
    let growths = [3, 2].map(|parties| {
        growth(|_, seat, n| {
            let barrier = seat.barrier(n.to_string(), parties).expires_in(Duration::from_secs(5));
            let waits = [(); 2].map(|()| barrier.wait().timeout(Duration::from_millis(200)).into_future());
            async move { assert_eq!(try_join_all(waits).await.is_ok(), parties == 2) }
        })
    });
    assert_eq!(growths, [0, 0]);
}

#[test]
fn a_barrier_closes_again_after_its_expiry() {
    let mut world = World::new();
    let seats = [1, 2, 3].map(|seat| world.seat(seat));
    let wait = |seat: usize, expiry| {
        let barrier = seats[seat].barrier("round", 2).expires_in(Duration::from_millis(expiry));
        barrier.wait().timeout(Duration::from_secs(1)).into_future()
    };
    for _ in 0..2 {
        assert_eq!(world.run(wait(2, 5_000)).unwrap_err().code(), "Timeout");
        world.run(try_join_all([wait(0, 5_000), wait(1, 5_000)])).unwrap();
        world.run(wait(2, 5_000)).unwrap();
        world.pass(Duration::from_secs(6));
    }
    assert_eq!(world.run(wait(0, 999)).unwrap_err().code(), "InvalidArgument");
}

#[test]
fn a_process_with_many_leases_leaves_nothing() {
    let process = |world: &mut World, _: &Cluster, n: u64| {
        let node = world.named_observer(&format!("process {n}"), 4 + n as u8);
        async move {
            // Each of these takes a nonce before it fails, which is much faster than a write.
            for _ in 0..1_000 {
                node.put("key", &1).erasable().bound_to_key_in("$invalid", "key").await.unwrap_err();
            }
            node.put(&n, &1).erasable().await.unwrap();
            node.erase(&n).await.unwrap();
            node.leave().await;
        }
    };
    let bytes = growth(process);
    assert!(bytes < 10, "each leaves {bytes} bytes, and a page has over 160");
}

#[test]
fn an_open_barrier_keeps_only_one_key() {
    let [few, many] =
        [1, 8].map(|parties| {
            growth(|_, seat, n| {
                let barrier = seat.barrier(format!("{n:03}"), parties);
                async move {
                    drop(try_join_all((0..parties).map(|_| barrier.wait().into_future())).await.unwrap())
                }
            })
        });
    assert!(many <= few + 1, "{few} bytes for one party, and {many} for eight");
}

#[test]
fn old_shared_locks_leave_room_for_locks_and_elections() {
    let mut world = World::new();
    let small =
        world.node("seat 3").seat(3).quota(40_000).storage(paxoskv_core::memory::MemoryStorage::new());
    let [_small, node, _other] = [world.spawn(small.entropy([3; 32]).build()), world.seat(1), world.seat(2)];
    let refusal = (0..10_000).find_map(|n| world.run(node.lock(n.to_string()).shared()).err());
    assert!(matches!(refusal, Some(Error::StoreFull { .. })), "{refusal:?}");
    world.pass(Duration::from_secs(15));
    assert!(world.run(node.lock("job").ttl(TTL)).unwrap().is_held());
    assert!(world.run(node.election("leader").campaign("me")).unwrap().is_held());
}
