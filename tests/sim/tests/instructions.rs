//! How many instructions the core takes for what it does most. They hardly depend on the machine or on what else runs
//! there, so a change that makes the core slower shows here and not only in benchmarks.
#![allow(clippy::unwrap_used, clippy::expect_used)] // a test that cannot go on has failed
#![cfg(target_os = "linux")]

use std::cell::RefCell;
use std::hint::black_box;
use std::process::Command;
use std::rc::Rc;
use std::time::Duration;

use futures::future::join_all;
use paxoskv_core::Cluster;
use paxoskv_support::virtual_time::World;

/// Tells the test [`work`] what to do.
const WORK: &str = "PAXOSKV_TEST_WORK";

/// The instructions that each operation may take, in all three seats together. See `CONTRIBUTING.md` on budgets.
const BUDGETS: [(&str, u64); 4] =
    [("put", 90_000), ("put with a lease", 125_000), ("get of a leased key", 23_300), ("swap", 122_000)];

/// So many at a time.
const AT_A_TIME: u64 = 64;

/// Three seats on a clock of their own. On the machine's clock, timers would add the more to a count the busier the
/// machine is.
fn three() -> (World, [Cluster; 3]) {
    let mut world = World::new();
    let seats = [1, 2, 3].map(|seat| world.seat(seat));
    world.pass(Duration::from_secs(10));
    (world, seats)
}

/// Has a lock handed over so many times while so many wait for it. One more comes each time.
fn hand_over(waiting: usize, times: u64) {
    let (mut world, seats) = three();
    let held = Rc::new(RefCell::new(None));
    let mut locks = seats.iter().cycle().map(|seat| seat.lock("door").into_future());
    let mut arrive = |world: &mut World| {
        let (lock, held) = (locks.next().unwrap(), held.clone());
        world.begin(async move { *held.borrow_mut() = Some(lock.await.unwrap()) });
    };
    (0..=waiting).for_each(|_| arrive(&mut world));
    for _ in 0..times {
        arrive(&mut world);
        while held.borrow().is_none() {
            world.pass(Duration::from_millis(1));
        }
        let guard = held.take().unwrap();
        world.run(guard.release()).unwrap();
    }
}

/// An observer swaps each of its keys this many times.
fn swap(times: u64) {
    let (mut world, _seats) = three();
    let (observer, value) = (world.observer(), [7_u8; 64].as_slice());
    world.pass(Duration::from_secs(1));
    let clients = (0..AT_A_TIME).map(|key| {
        let observer = observer.clone();
        async move {
            let mut version = observer.set(&key, value).await.unwrap().version();
            for _ in 0..times {
                version = observer.swap(&key, version, value).await.unwrap().unwrap().version();
            }
        }
    });
    world.run(join_all(clients));
}

#[test]
#[ignore = "it is run by the other tests, under valgrind"]
fn work() {
    let work = std::env::var(WORK).unwrap();
    let (what, times) = work.split_once(':').unwrap();
    let times: u64 = times.parse().unwrap();
    if let Some(waiting) = what.strip_suffix(" waiting for a lock") {
        return hand_over(waiting.parse().unwrap(), times);
    }
    if what == "swap" {
        return swap(times);
    }
    let (mut world, seats) = three();
    let session = world.run(seats[0].open_session().into_future()).unwrap();
    let value = [7_u8; 64].as_slice();
    let lease = |seat: &Cluster, key: u64| seat.put(&("leased", key), value).bound_to(&session).into_future();
    world.run(lease(&seats[0], u64::MAX)).unwrap();
    for turn in 0..times {
        let keys = (turn * AT_A_TIME..(turn + 1) * AT_A_TIME).zip(seats.iter().cycle());
        if what.starts_with("put") {
            let puts = keys.map(|(key, seat)| match what {
                "put" => seat.put(&key, value).into_future(),
                _ => lease(seat, key),
            });
            world.run(join_all(puts)).into_iter().for_each(|put| assert!(put.unwrap().won()));
        } else {
            let gets = keys.map(|(_, seat)| seat.get(&("leased", u64::MAX)).into_future());
            black_box(world.run(join_all(gets)));
        }
    }
}

/// The instructions that valgrind counts while [`work`] does this so many times.
fn count(what: &str, times: u64) -> u64 {
    let output = Command::new("valgrind")
        .args(["--tool=cachegrind", "--cache-sim=no", "--cachegrind-out-file=/dev/null"])
        .arg(std::env::current_exe().unwrap())
        .args(["--exact", "work", "--include-ignored"])
        .env(WORK, format!("{what}:{times}"))
        .output()
        .unwrap_or_else(|error| {
            panic!("this test needs valgrind (Debian: apt-get install valgrind): {error}")
        });
    let text = String::from_utf8_lossy(&output.stderr);
    let counted = text.lines().find_map(|line| line.split_once("I   refs:").or(line.split_once("I refs:")));
    let counted = counted.filter(|_| output.status.success()).unwrap_or_else(|| panic!("{output:?}")).1;
    counted.trim().replace(',', "").parse().unwrap()
}

#[test]
fn common_operations_stay_within_budget() {
    let per_one = |what: &str| count(what, 24).saturating_sub(count(what, 8)) / (16 * AT_A_TIME);
    for (what, budget) in BUDGETS {
        let counted = per_one(what);
        println!("{what}: {counted} instructions; the budget is {budget}");
        assert!(counted <= budget, "{what} is over its budget, which is for the build of `cargo xtask test`");
    }
}

/// Each seat has a queue of those that wait there, and asks other seats about the first of them alone.
#[test]
fn a_lock_takes_no_more_instructions_where_a_thousand_wait_than_where_ten_do() {
    let [few, many] = [10, 1_000].map(|waiting| {
        let what = format!("{waiting} waiting for a lock");
        (count(&what, 320) - count(&what, 64)) / 256
    });
    println!("a hand-over and an arrival: {few} instructions with 10 waiting, {many} with 1,000");
    // A seat goes through its queue when a lease ends, which takes little beside all else.
    assert!(many < few + few / 2, "{few} with 10 waiting, {many} with 1,000");
}
