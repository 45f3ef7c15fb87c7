//! Tests of lock loss, fairness and shared locks.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use futures::TryStreamExt;
use paxoskv_core::recipes::LockGuard;
use paxoskv_core::wire::Message;
use paxoskv_core::{Error, Listed, Rule, Rules, Timer};
use paxoskv_support::dice::Dice;
use paxoskv_support::virtual_time::World;

use super::site::{OBSERVER, OTHER_OBSERVER, Site};

/// A waiter is suspended and resumes, and then the holder releases the lock. Returns the guard, and whether it was
/// granted in the waiter's original session.
fn waits_through_a_suspension() -> Result<(bool, LockGuard), Error> {
    let mut world = World::new();
    let [one, two, _three] = [1, 2, 3].map(|seat| world.seat(seat));
    let held = world.run(one.lock("a"))?;
    let waiting = world.begin(two.lock("a"));
    world.pass(Duration::from_millis(200));
    // Longer than `suspend_after`, but shorter than the grace period.
    world.timer.jump(Duration::from_millis(600));
    world.pass(Duration::from_millis(100));
    world.run(held.release())?;
    world.pass(Duration::from_secs(2));
    let guard = waiting.take()?;
    Ok((guard.session().id().n == 0, guard))
}

#[test]
fn a_pending_lock_of_a_suspended_session_is_not_granted() {
    // The wait restarts, and the lock is granted in a new session.
    let (in_first_session, guard) = waits_through_a_suspension().unwrap();
    assert!(!in_first_session && guard.session().state().suspensions <= 1);

    let (in_first_session, _) =
        Rules::without(Rule::CheckBeforeGrant).on_thread(waits_through_a_suspension).unwrap();
    assert!(in_first_session, "the rule makes no difference");
}

/// A holder is cut off until its lock has passed on. Then its heartbeats are acknowledged again, but the news that its
/// session has ended is delayed. Returns whether the old and the new guard are held.
fn holders_after_a_partition() -> [bool; 2] {
    let mut site = Site::new();
    let old = site.run(site.at(OBSERVER).lock("a")).unwrap();
    site.isolate(OBSERVER);
    let new = site.run(site.at(OTHER_OBSERVER).lock("a")).unwrap();
    assert!(!old.is_held());
    site.lose(|message| matches!(message, Message::Response { .. }));
    site.network.heal();
    site.until(|| !old.session().state().suspended);
    assert!(!old.session().state().ended);
    [old.is_held(), new.is_held()]
}

#[test]
fn a_lost_lock_stays_lost_when_its_session_resumes() {
    assert_eq!(holders_after_a_partition(), [false, true]);
    assert_eq!(Rules::without(Rule::SuspendedIsFinal).on_thread(holders_after_a_partition), [true, true]);
}

/// The driver is not polled, so it cannot publish a suspension.
#[test]
fn is_held_reads_the_timer() {
    let mut world = World::new();
    let [one, _two, _three] = [1, 2, 3].map(|seat| world.seat(seat));
    let guard = world.run(one.lock("a")).unwrap();
    assert!(guard.is_held());
    world.timer.jump(Duration::from_millis(499));
    assert!(guard.is_held());
    world.timer.jump(Duration::from_millis(1));
    assert!(!guard.is_held());
}

/// Clients at one seat release a lock and immediately request it again. All must get it equally often.
#[test]
fn greedy_clients_get_equal_shares() {
    let mut world = World::new();
    let cluster = world.slow(Duration::from_millis(5));
    let grants = Rc::new(RefCell::new([0; 5]));
    for client in 0..5 {
        let (cluster, grants, timer) = (cluster.clone(), grants.clone(), world.timer.clone());
        world.begin(async move {
            while let Ok(guard) = cluster.lock("a").await {
                grants.borrow_mut()[client] += 1;
                timer.sleep_until(timer.now() + Duration::from_millis(20)).await;
                guard.release().await.unwrap();
            }
        });
    }
    world.pass(Duration::from_secs(60));
    let (least, most) = (*grants.borrow().iter().min().unwrap(), *grants.borrow().iter().max().unwrap());
    assert!(least > 100 && most <= least + 1, "{grants:?}");
}

/// Tracks who believes that they hold the lock, and checks mutual exclusion at every grant.
#[derive(Default)]
struct Holders {
    guards: Vec<(bool, u64, Rc<LockGuard>)>,
    /// The highest exclusive token, and the highest token of any kind.
    tokens: (u64, u64),
    granted: [u32; 2],
}

impl Holders {
    fn enter(&mut self, shared: bool, guard: &Rc<LockGuard>) {
        self.guards.retain(|(_, _, guard)| guard.is_held());
        let token = guard.token().0 + 1;
        if guard.is_held() {
            assert!(self.guards.iter().all(|(other, ..)| *other && shared), "{shared} {:?}", self.guards);
            assert!(token > if shared { self.tokens.0 } else { self.tokens.1 }, "{token} {:?}", self.tokens);
            self.tokens.1 = self.tokens.1.max(token);
            if !shared {
                self.tokens.0 = token;
            }
            self.granted[usize::from(shared)] += 1;
        }
        self.guards.push((shared, token, guard.clone()));
    }

    fn leave(&mut self, guard: &Rc<LockGuard>) {
        self.guards.retain(|(_, _, other)| !Rc::ptr_eq(other, guard));
    }
}

/// Mixes exclusive and shared requests with random timeouts and periodic suspensions.
#[test]
fn an_exclusive_holder_excludes_all_others() {
    for seed in 0..6 {
        let mut world = World::new();
        let seats = [1, 2, 3].map(|seat| world.seat(seat));
        let clusters = [&seats[0], &seats[1], &seats[2], &world.observer()].map(Clone::clone);
        let holders = Rc::new(RefCell::new(Holders::default()));
        for client in 0..8_u8 {
            let (cluster, timer) = (clusters[usize::from(client) % 4].clone(), world.timer.clone());
            let (holders, mut dice) = (holders.clone(), Dice::new(seed * 8 + u64::from(client)));
            world.begin(async move {
                loop {
                    let mut below = |most| dice.below(most);
                    let (shared, tries) = (below(3) > 0, below(8) == 0);
                    let mut lock = cluster.lock("a").timeout(Duration::from_millis(1 + below(300)));
                    if shared {
                        lock = lock.shared();
                    }
                    let held = if tries { lock.try_now().await } else { lock.await.map(Some) };
                    let pause = Duration::from_millis(1 + below(30));
                    if let Ok(Some(guard)) = held {
                        let guard = Rc::new(guard);
                        holders.borrow_mut().enter(shared, &guard);
                        timer.sleep_until(timer.now() + pause).await;
                        holders.borrow_mut().leave(&guard);
                        if below(2) == 0 {
                            Rc::into_inner(guard).map(LockGuard::release).unwrap().await.ok();
                        }
                    } else {
                        timer.sleep_until(timer.now() + pause).await;
                    }
                }
            });
        }
        for _ in 0..5 {
            world.pass(Duration::from_secs(1));
            world.timer.jump(Duration::from_millis(600));
        }
        let granted = holders.borrow().granted;
        assert!(granted.iter().all(|granted| *granted > 50), "{granted:?}");
    }
}

#[test]
fn readers_and_writers_keep_their_order() {
    let mut world = World::new();
    let [one, two, three] = [1, 2, 3].map(|seat| world.seat(seat));
    let alone = world.run(one.lock("a").held_by("first")).unwrap();
    assert!(world.run(two.lock("a").shared().try_now()).unwrap().is_none());
    let readers = [&two, &three].map(|cluster| world.begin(cluster.lock("a").shared()));
    world.pass(Duration::from_secs(1));
    assert!(readers.iter().all(|reader| !reader.is_done()));
    let first = alone.token();
    world.run(alone.release()).unwrap();
    world.pass(Duration::from_secs(1));
    let [reader, other] = readers.map(|reader| reader.take().unwrap());
    assert!(reader.token() > first && other.token() > first && reader.token() != other.token());

    // A waiting exclusive request blocks later shared requests.
    let writer = world.begin(one.lock("a").held_by("second"));
    world.pass(Duration::from_secs(1));
    let late = world.begin(three.lock("a").shared());
    assert!(world.run(three.lock("a").shared().try_now()).unwrap().is_none());
    world.run(reader.release()).unwrap();
    world.pass(Duration::from_secs(1));
    assert!(!writer.is_done() && !late.is_done());
    drop(other);
    world.pass(Duration::from_secs(1));
    let writer = writer.take().unwrap();
    assert!(writer.token() > first && !late.is_done());
    let names = |found: Vec<Listed>| {
        found.iter().map(|listed| listed.found.value().unwrap()).collect::<Vec<String>>()
    };
    assert_eq!(names(world.run(one.locks().try_collect::<Vec<_>>()).unwrap()), ["second"]);
    world.run(writer.release()).unwrap();
    world.pass(Duration::from_secs(1));
    let late = late.take().unwrap();

    // It can be stolen from all of them.
    let thief = world.run(one.lock("a").held_by("thief").steal()).unwrap();
    world.pass(Duration::from_secs(11));
    assert!(!late.is_held() && thief.token() > late.token());
    assert_eq!(names(world.run(two.locks().try_collect::<Vec<_>>()).unwrap()), ["thief"]);
    assert_eq!(world.run(two.lock("a").shared().steal()).unwrap_err().code(), "InvalidArgument");
}

/// Holds for any home seat of the lock's key, and any number of exclusive waiters there.
#[test]
fn the_first_reader_does_not_starve() {
    // There is no network or disk latency here, so one of the seats always loses the race.
    for (name, seat) in ["a", "b", "c", "d"].into_iter().flat_map(|name| [(name, 1), (name, 2)]) {
        let mut world = World::new();
        let seats = [1, 2, 3].map(|seat| world.seat(seat));
        for cluster in seats.iter().chain(&seats[1..]) {
            let (cluster, timer) = (cluster.clone(), world.timer.clone());
            world.begin(async move {
                while let Ok(guard) = cluster.lock(name).await {
                    timer.sleep_until(timer.now() + Duration::from_millis(20)).await;
                    guard.release().await.unwrap();
                }
            });
        }
        world.pass(Duration::from_secs(1));
        let shared = world.begin(seats[seat].lock(name).shared());
        world.pass(Duration::from_secs(5));
        assert!(shared.is_done(), "{name} at {}", seat + 1);
    }
}
