//! What a job costs in a long line, and the waiters of one node, which follow the line together.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use futures::FutureExt;
use paxoskv_core::recipes::LockGuard;
use paxoskv_core::transport::Event;
use paxoskv_core::wire::{Message, Op, read_frame};
use paxoskv_core::{Cluster, Error, Rule, Rules, Settings};

use super::site::{OBSERVER, Site};
use paxoskv_support::dice::Dice;
use paxoskv_support::virtual_time::World;

/// Which holder finishes next.
#[derive(Clone, Copy, Debug)]
enum Order {
    Oldest,
    Newest,
    Random,
}

#[derive(Clone, Copy, Debug)]
struct Load {
    jobs: usize,
    limit: usize,
    /// The number of observers, which take turns to queue a job.
    nodes: usize,
    order: Order,
}

/// Per job, at all seats together.
#[derive(Debug)]
struct Cost {
    requests: u64,
    /// What the seats have sent to observers.
    bytes: u64,
}

fn count_bytes_to_observers(world: &World) -> Arc<AtomicU64> {
    let total = Arc::new(AtomicU64::new(0));
    let counted = total.clone();
    world.network.intercept(move |_, to, event| {
        if let Event::Frame { bytes, .. } = event
            && to.starts_with("observer")
        {
            counted.fetch_add(bytes.len() as u64, Relaxed);
        }
        Duration::ZERO
    });
    total
}

/// Queues all jobs, and then lets one holder finish at a time.
fn cost(Load { jobs, limit, nodes, order }: Load) -> Cost {
    let (mut world, mut dice) = (World::with_delay(Duration::from_millis(1)), Dice::new(1));
    let seats = [1, 2, 3].map(|seat| world.seat(seat));
    let nodes: Vec<_> =
        (0..nodes).map(|n| world.named_observer(&format!("observer {n}"), 10 + n as u8)).collect();
    // Otherwise the limit 1 would need no line.
    drop(world.run(seats[0].lock("pool").shared()).unwrap());
    let requests = || seats.iter().map(|seat| seat.counters().requests).sum::<u64>();
    let (before, bytes) = (requests(), count_bytes_to_observers(&world));

    let granted = Rc::new(RefCell::new(Vec::new()));
    for node in nodes.iter().cycle().take(jobs) {
        let (lock, granted) = (node.lock("pool").limit(limit as u32), granted.clone());
        world.begin(lock.into_future().map(move |guard| granted.borrow_mut().push(guard)));
        world.pass(Duration::from_millis(2));
    }
    world.pass(Duration::from_millis(200));

    let mut holders: Vec<LockGuard> = Vec::new();
    for left in (1..=jobs).rev() {
        let expected = limit.min(left);
        world.pass_until(Duration::from_secs(1), || holders.len() + granted.borrow().len() >= expected);
        let mut new: Vec<_> = granted.take().into_iter().map(Result::unwrap).collect();
        new.sort_by_key(LockGuard::token);
        holders.extend(new);
        assert_eq!(holders.len(), expected, "with {left} jobs left");
        assert!(holders.is_sorted_by_key(LockGuard::token), "a request was overtaken");
        let finished = match order {
            Order::Oldest => 0,
            Order::Newest => expected - 1,
            Order::Random => dice.index(expected),
        };
        world.run(holders.remove(finished).release()).unwrap();
    }
    Cost { requests: (requests() - before) / jobs as u64, bytes: bytes.load(Relaxed) / jobs as u64 }
}

/// A job has requests of its own, and each node with waiters watches it. The first holders also list each other.
fn is_cheap(Load { jobs, limit, nodes, .. }: Load, cost: &Cost) -> bool {
    let (most_requests, most_bytes) = (16 + 2 * nodes, 1_500 + 500 * nodes + 100 * limit * limit / jobs);
    cost.requests <= most_requests as u64 && cost.bytes <= most_bytes as u64
}

fn assert_cheap(jobs: usize, limits: &[usize], nodes: usize) {
    let orders = [Order::Oldest, Order::Newest, Order::Random];
    let loads = limits.iter().flat_map(|&limit| orders.map(|order| Load { jobs, limit, nodes, order }));
    let costs = loads.map(|load| (load, cost(load))).inspect(|(load, cost)| println!("{load:?}: {cost:?}"));
    let high: Vec<_> = costs.filter(|(load, cost)| !is_cheap(*load, cost)).collect();
    assert!(high.is_empty(), "{high:?}");
}

#[test]
fn jobs_on_one_node_are_cheap() {
    assert_cheap(60, &[15], 1);
}

#[test]
fn jobs_on_several_nodes_are_cheap() {
    assert_cheap(60, &[15], 3);
}

#[test]
#[ignore = "long"]
fn a_thousand_jobs_on_one_node_are_cheap() {
    assert_cheap(1_000, &[300, 30, 1], 1);
}

#[test]
#[ignore = "long"]
fn a_thousand_jobs_on_several_nodes_are_cheap() {
    assert_cheap(1_000, &[300, 30, 1], 5);
}

fn count_listings_by_observer(site: &Site) -> Arc<AtomicU64> {
    let total = Arc::new(AtomicU64::new(0));
    let counted = total.clone();
    site.network.intercept(move |from, _, event| {
        if let Event::Frame { bytes, .. } = event
            && from == OBSERVER.to_string()
        {
            let is_listing =
                |message: &&Message| matches!(message, Message::Request { op: Op::Range { .. }, .. });
            counted.fetch_add(read_frame(bytes).unwrap().iter().filter(is_listing).count() as u64, Relaxed);
        }
        Duration::ZERO
    });
    total
}

/// Nothing is shared, so each waiter has to watch as many as the limit. It must not list the line as often.
#[test]
fn a_lone_waiter_lists_the_line_a_few_times() {
    let (limit, jobs) = (10, 50);
    let mut site = Site::new();
    let queue = |site: &mut Site, host| {
        site.pass(20);
        site.begin(site.at(host).lock("pool").limit(limit))
    };
    let mut ahead: Vec<_> = (0..jobs).map(|_| queue(&mut site, 1)).collect();
    let listings = count_listings_by_observer(&site);
    let last = queue(&mut site, OBSERVER);
    // All but one of the first holders stay, far ahead of those that the waiter watches.
    for request in ahead.split_off(limit as usize - 1) {
        site.until(|| request.is_done());
        site.run(request.take().unwrap().release()).unwrap();
    }
    site.until(|| last.is_done());
    assert!(last.take().is_ok());
    assert!(listings.load(Relaxed) <= 3, "{listings:?}");
}

#[test]
fn a_waiter_finds_those_that_arrived_after_its_nodes_listing() {
    let mut site = Site::new();
    let _other_holder = site.run(site.at(3).lock("pool").limit(2)).unwrap();
    let requests = [3, 1, 2, 1].map(|host| {
        site.pass(200);
        site.begin(site.at(host).lock("pool").limit(2))
    });
    for (index, request) in requests.iter().enumerate() {
        site.pass(500);
        assert!(requests[index + 1..].iter().all(|later| !later.is_done()), "the limit is exceeded");
        drop(request.take().unwrap());
    }
}

#[test]
fn a_later_waiter_needs_a_later_listing() {
    assert!(
        Rules::without(Rule::ListingsFollowTickets)
            .fail(a_waiter_finds_those_that_arrived_after_its_nodes_listing)
    );
}

#[test]
fn a_waiter_that_is_not_polled_takes_only_its_own_room() {
    let mut site = Site::new();
    let held = [2, 3].map(|host| site.run(site.at(host).lock("pool").limit(2)).unwrap());
    let mut parked = site.at(1).lock("pool").limit(2).into_future();
    for _ in 0..100 {
        assert!((&mut parked).now_or_never().is_none());
        site.pass(2);
    }
    let next = site.begin(site.at(1).lock("pool").limit(2));
    site.pass(200);
    drop(held);
    site.until(|| next.is_done());
    assert!(site.run(parked).unwrap().token() < next.take().unwrap().token());
}

#[test]
fn waiters_time_out_separately_and_leave_no_request_behind() {
    let mut site = Site::new();
    let _held = [2, 3].map(|host| site.run(site.at(host).lock("pool").limit(2)).unwrap());
    let node = site.at(1);
    let waiting = |node: &Cluster| node.counters().waiting;
    let before = waiting(&node);
    let requests = [1, 3, 2].map(|seconds| {
        site.pass(50);
        site.begin(node.lock("pool").limit(2).timeout(Duration::from_secs(seconds)))
    });
    site.pass(500);
    for expected in [[true, false, false], [true, false, true], [true; 3]] {
        site.pass(1_000);
        assert_eq!(requests.each_ref().map(|request| request.is_done()), expected);
    }
    assert!(requests.iter().all(|request| matches!(request.take(), Err(Error::Timeout { .. }))));
    assert_eq!(waiting(&node), before);
}

#[test]
fn a_waiter_outlasts_a_lack_of_room_for_watches() {
    let limit = 30;
    let small = Settings { max_requests: 20, ..Settings::default() };
    let mut site = Site::with(|_| {}, |host| if host == 2 { small.clone() } else { Settings::default() });
    let mut held: Vec<_> =
        (0..limit).map(|_| site.run(site.at(1).lock("pool").limit(limit)).unwrap()).collect();
    let waiter = site.begin(site.at(2).lock("pool").limit(limit));
    site.pass(2_000);
    assert!(!waiter.is_done());
    held.pop();
    site.until(|| waiter.is_done());
    assert!(waiter.take().is_ok());
}

#[test]
fn waiters_that_give_up_leave_few_watches_behind() {
    let mut site = Site::new();
    let holder = site.run(site.at(1).lock("pool").shared()).unwrap();
    for _ in 0..80 {
        site.begin(site.at(2).lock("pool").into_future().map(drop));
        site.pass(50);
        site.begin(site.at(OBSERVER).lock("pool").timeout(Duration::from_secs(10)));
        site.pass(50);
    }
    let last = site.begin(site.at(OBSERVER).lock("pool"));
    site.pass(11_000);
    let listings = count_listings_by_observer(&site);
    drop(holder);
    site.until(|| last.is_done());
    assert!(listings.load(Relaxed) <= 30, "{listings:?}");
}
