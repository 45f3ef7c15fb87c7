//! Shared locks with many requests, dead ones, and delayed messages.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use futures::TryStreamExt;
use futures::future::try_join_all;
use paxoskv_core::recipes::LockGuard;
use paxoskv_core::wire::{Message, Op};
use paxoskv_core::{Error, Rule, Rules, Settings};

use super::site::{OBSERVER, OTHER_OBSERVER, Site, Stop};
use paxoskv_support::dice::Dice;
use paxoskv_support::virtual_time::World;

const TTL: Duration = Duration::from_secs(600);

/// Gives the lock a counter, and returns it held exclusively.
fn hold_in_line(site: &mut Site) -> LockGuard {
    drop(site.run(site.at(1).lock("a").shared()).unwrap());
    site.run(site.at(1).lock("a")).unwrap()
}

#[test]
fn a_hundred_readers_enter_together() {
    let mut world = World::with_delay(Duration::from_millis(25));
    let seats = [1, 2, 3].map(|seat| world.seat(seat));
    world.pass(Duration::from_secs(5));
    let locks = seats.iter().cycle().take(100).map(|seat| seat.lock("a").shared().into_future());
    let readers = world.begin(try_join_all(locks.collect::<Vec<_>>()));
    world.pass_until(Duration::from_secs(2), || readers.is_done());
    let tokens: BTreeSet<_> = readers.take().unwrap().iter().map(LockGuard::token).collect();
    assert_eq!(tokens.len(), 100);
}

#[test]
fn a_line_can_span_pages() {
    let settings = Settings { max_value: 4 << 10, max_frame: 16 << 10, ..Settings::default() };
    let mut site = Site::with(|_| {}, |_| settings.clone());
    let lock = |name: &str| site.at(1).lock(name).held_by(&"x".repeat(3_000));
    let requests =
        ["a", "b"].map(|name| (0..12).map(|_| lock(name).limit(9).into_future()).collect::<Vec<_>>());
    let requests: Vec<_> = requests.into_iter().flatten().map(|request| site.begin(request)).collect();
    site.pass(1_000);
    assert_eq!(requests.iter().filter(|request| request.is_done()).count(), 18);
    assert_eq!(site.run(site.at(OBSERVER).locks().try_collect::<Vec<_>>()).unwrap().len(), 18);
}

#[test]
fn the_longest_name_can_be_shared() {
    let mut site = Site::new();
    let name = "a".repeat(Settings::default().max_key - 3);
    assert!(site.run(site.at(OBSERVER).lock(name).shared()).unwrap().is_held());
}

#[test]
fn a_dead_waiter_with_a_ttl_blocks_nobody() {
    for tries in [false, true] {
        let mut site = Site::new();
        let holder = hold_in_line(&mut site);
        let _waiter = site.begin(site.at(OBSERVER).lock("a").ttl(TTL));
        site.pass(500);
        site.stop(OBSERVER, Stop::Kill);
        site.pass(2_000);
        site.run(holder.release()).unwrap();
        assert!(site.run(site.at(2).locks().try_collect::<Vec<_>>()).unwrap().is_empty());
        let next = site.at(2).lock("a").timeout(Duration::from_secs(3));
        assert!(if tries { site.run(next.try_now()).unwrap().is_some() } else { site.run(next).is_ok() });
    }
}

#[test]
fn a_request_with_a_ttl_that_dies_on_arrival_blocks_nobody() {
    let mut site = Site::new();
    drop(hold_in_line(&mut site));
    site.lose(|message| matches!(message, Message::Request { op: Op::Set { .. }, .. }));
    let _arriving = site.begin(site.at(OBSERVER).lock("a").ttl(TTL));
    site.pass(500);
    site.stop(OBSERVER, Stop::Kill);
    assert!(site.run(site.at(2).lock("a").timeout(Duration::from_secs(10))).is_ok());
}

#[test]
fn a_waiter_whose_session_has_ended_is_not_granted() {
    let mut site = Site::new();
    let holder = hold_in_line(&mut site);
    site.lose(|message| matches!(message, Message::Request { op: Op::Watch { id, .. }, .. } if id.bucket() == "$end"));
    let session = site.run(site.at(OBSERVER).open_session()).unwrap();
    let waiter = site.begin(site.at(OBSERVER).lock("a").bound_to(&session));
    site.pass(500);
    site.run(site.at(2).end_session(session.id())).unwrap();
    drop(holder);
    site.until(|| waiter.is_done());
    assert_eq!(waiter.take().err(), Some(Error::LeaseEnded));
}

#[test]
fn pollers_do_not_keep_each_other_out() {
    let mut site = Site::new();
    let mut holder = Some(hold_in_line(&mut site));
    let tries: Vec<_> = (0..100)
        .map(|n| {
            holder.take_if(|_| n == 30);
            site.pass(4);
            site.begin(site.at(n % 5 + 1).lock("a").try_now())
        })
        .collect();
    site.until(|| tries.iter().all(|tried| tried.is_done()));
    assert!(tries[..80].iter().any(|tried| tried.take().unwrap().is_some()));
}

#[test]
fn waiters_share_their_watches() {
    let mut site = Site::with(|_| {}, |_| Settings { max_requests: 500, ..Settings::default() });
    let requests: Vec<_> = (0..50)
        .map(|_| {
            site.pass(40);
            site.begin(site.at(1).lock("a").limit(15).ttl(TTL))
        })
        .collect();
    site.pass(500);
    assert_eq!(requests.iter().filter(|request| request.is_done()).count(), 15);
}

#[test]
fn a_waiter_that_was_taken_for_dead_queues_again() {
    let mut site = Site::new();
    let holder = hold_in_line(&mut site);
    let absent = site.begin(site.at(OBSERVER).lock("a").ttl(TTL));
    site.pass(500);
    site.isolate(OBSERVER);
    let next = site.begin(site.at(2).lock("a"));
    drop(holder);
    site.until(|| next.is_done());
    site.network.heal();
    site.pass(15_000);
    assert!(!absent.is_done(), "the lock has two holders");
    let token = next.take().unwrap().token();
    site.until(|| absent.is_done());
    assert!(absent.take().unwrap().token() > token);
}

#[test]
fn a_seat_that_has_missed_the_holder_finds_it() {
    let mut site = Site::new();
    drop(site.run(site.at(1).lock("a").shared()).unwrap());
    site.pass(1_000);
    site.stop(3, Stop::Leave);
    let holder = site.run(site.at(1).lock("a")).unwrap();
    site.pass(1_000);
    site.lose(|message| matches!(message, Message::Pull { .. }));
    site.start(3, Settings::default());
    let rival = site.begin(site.at(3).lock("a"));
    site.pass(5_000);
    assert!(!rival.is_done(), "the lock has two holders");
    site.lose(|_| false);
    drop(holder);
    site.until(|| rival.is_done());
}

/// All nodes request the lock at nearly the same time, over links whose delays vary.
#[test]
fn racing_writers_exclude_each_other() {
    let mut site = Site::new();
    drop(hold_in_line(&mut site));
    let mut dice = Dice::new(1);
    site.network.intercept(move |_, _, _| Duration::from_millis(if dice.chance(150) { 40 } else { 0 }));
    for _ in 0..25 {
        let tokens = Rc::new(RefCell::new(Vec::new()));
        let requests: Vec<_> = (1..=OTHER_OBSERVER)
            .map(|host| {
                let (node, tokens) = (site.at(host), tokens.clone());
                site.begin(async move {
                    let guard = node.lock("a").await.unwrap();
                    tokens.borrow_mut().push(guard.token());
                    node.get("work").await.unwrap();
                    assert_eq!(tokens.borrow().last(), Some(&guard.token()), "the lock has two holders");
                })
            })
            .collect();
        site.until(|| requests.iter().all(|request| request.is_done()));
        assert!(tokens.borrow().is_sorted(), "{tokens:?}");
    }
}

#[test]
fn each_rule_of_lines_is_needed() {
    let needs: [(Rule, fn()); 5] = [
        (Rule::TicketsFollowEntries, racing_writers_exclude_each_other),
        (Rule::UnknownTicketsAreAhead, racing_writers_exclude_each_other),
        (Rule::LinesNeedAQuorum, a_seat_that_has_missed_the_holder_finds_it),
        (Rule::WaitersConfirmTheirEntry, a_waiter_that_was_taken_for_dead_queues_again),
        (Rule::WaitersConfirmTheirEntry, a_waiter_whose_session_has_ended_is_not_granted),
    ];
    assert_eq!(needs.map(|(rule, test)| Rules::without(rule).fail(test)), [true; 5]);
}
