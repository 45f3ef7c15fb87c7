//! With default settings, work finishes in a slow or overloaded cluster, within a time that scales with its delays.

mod rest;
mod world;

use std::time::Duration;

use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::replica::Input;
use paxoskv_core::wire::{Message, Op, Outcome, Turn};
use paxoskv_core::{
    CallId, Cluster, Effect, Entry, Epoch, Error, KeyId, KeyVersion, Lease, RequestId, Rule, Rules, Seat,
    Value,
};

use paxoskv_support::stepped::{get, key, key_at, put, watch};
use paxoskv_support::virtual_time::{self, SlowStorage};
use world::{Delays, MS, SECOND, World};

/// One-way delays and sync times, in milliseconds.
const SLOW: [(u64, u64); 8] =
    [(0, 150), (0, 600), (0, 1_200), (0, 2_000), (300, 0), (150, 2_000), (2_000, 0), (2_000, 2_000)];

/// The seeds and delays with which a schedule runs.
fn cases() -> impl Iterator<Item = (u64, Delays)> {
    let delays = SLOW.map(|(one_way, sync)| Delays { one_way: one_way * MS, sync: sync * MS, cpu: 0 });
    (0..2).flat_map(move |seed| delays.map(|delays| (seed, delays)))
}

fn holds_at_any_pace(schedule: impl Fn(World, Delays) -> bool) {
    let fails = |(seed, delays): &(u64, Delays)| !schedule(World::new(Rules::default(), *seed), *delays);
    let failures: Vec<_> = cases().filter(fails).collect();
    assert!(failures.is_empty(), "{failures:?}");
}

/// Asserts that a schedule succeeds with all delays, and fails with some if `rule` is disabled.
fn needs(rule: Rule, schedule: impl Fn(World, Delays) -> bool) {
    holds_at_any_pace(&schedule);
    let fails = |(seed, delays)| !schedule(World::new(Rules::without(rule), seed), delays);
    assert!(cases().any(fails), "it does not need {rule:?}");
}

/// A sudden delay can close the links, so this waits for new ones.
fn slow_down(world: &mut World, delays: Delays) {
    world.delays = delays;
    world.pass(20 * delays.one_way);
}

fn create(id: &KeyId, n: u128, turn: Option<Turn>) -> Op {
    let request = RequestId(n.to_be_bytes());
    let entry = Entry { value: Value::new(&0).unwrap(), leases: vec![Lease::own_latch(request)], request };
    Op::Put {
        id: id.clone(),
        entry: if turn.is_some() { entry } else { entry.into_mutable() },
        within: None,
        turn,
    }
}

fn swap(id: &KeyId, lane: u128) -> Op {
    let (value, request) = (Value::new(&1).ok(), RequestId((lane << 100 | 1).to_be_bytes()));
    Op::Swap { id: id.clone(), expected: KeyVersion::default(), value, request, is_retry: false }
}

/// Whether seat 1 can take over a key within this many phases.
fn is_released(world: &mut World, id: &KeyId, phases: u64) -> bool {
    world.run(1, create(id, 9, Some(Turn::Last)), phases)
}

fn lock(world: &mut World, holder: u8) -> KeyId {
    world.input(holder, Input::OpenSession { call: CallId(u64::MAX), timeout: None });
    assert!(world.until(SECOND, |world| world.session.is_some()));
    assert!(world.run(holder, put(&key("lock"), "held", vec![world.session.unwrap().lease()]), 0));
    key("lock")
}

fn has_reconfigured(world: &mut World, seat: u8) -> bool {
    let call = world.call(seat, Op::Status {});
    world.finish(&[call], SECOND);
    matches!(&world.outcomes[&call], Outcome::Status { status } if status.epoch > Epoch(0) && status.quorum)
}

#[test]
fn a_lone_swap_finishes_at_any_node() {
    for node in [1, 2, 4] {
        needs(Rule::TimeoutsFollowPace, |mut world, delays| {
            world.begin(3);
            assert!(world.run(1, create(&key_at(1), 1, None), 0));
            slow_down(&mut world, delays);
            let before = world.ballots();
            world.run(node, swap(&key_at(1), 1), 4) && world.ballots() <= before + 1
        });
    }
}

#[test]
fn rivals_finish_without_the_home_seat() {
    needs(Rule::TimeoutsFollowPace, |mut world, delays| {
        world.begin(5);
        let ids = [0, 1, 2, 3, 4, 5].map(|n| (n, key(&format!("key {n}"))));
        assert!(ids.iter().all(|(n, id)| world.run(1, create(id, *n, None), 0)));
        world.kill(1);
        slow_down(&mut world, delays);
        let mut calls = Vec::new();
        for node in 2..=6 {
            for (n, id) in &ids {
                calls.extend([swap(id, 10 * n + u128::from(node)), get(id)].map(|op| world.call(node, op)));
            }
            world.pass(delays.phase() / 3);
        }
        world.finish(&calls, 12 * delays.phase())
    });
}

#[test]
fn a_deadline_expires() {
    needs(Rule::LateClockRepliesCount, |mut world, delays| {
        world.begin(5);
        slow_down(&mut world, delays);
        let deadline = world.now + 5 * delays.phase();
        assert!(world.run(
            1,
            put(
                &key("key"),
                "brief",
                vec![Lease::Deadline { unix_ms: deadline / MS, nonce: Default::default() }]
            ),
            5
        ));
        world.pass(deadline - world.now);
        is_released(&mut world, &key("key"), 10)
    });
}

#[test]
fn a_dead_holder_loses_its_lock() {
    needs(Rule::TimeoutsFollowPace, |mut world, delays| {
        world.begin(5);
        let id = lock(&mut world, 6);
        world.kill(6);
        world.delays = delays;
        is_released(&mut world, &id, 20)
    });
}

#[test]
fn a_dead_holder_loses_its_lock_if_only_one_seat_has_a_quorum() {
    needs(Rule::AnyVoterConfirms, |mut world, delays| {
        world.begin(5);
        world.cut(2, 3);
        let id = lock(&mut world, 6);
        [4, 5, 6].into_iter().for_each(|node| world.kill(node));
        world.delays = delays;
        is_released(&mut world, &id, 20)
    });
}

#[test]
fn a_dead_holder_loses_its_lock_although_the_seats_keep_pausing() {
    crate::rules::holds(|world| {
        let mut world = world.begin();
        world.open_session(3);
        world.call(3, put(&key("lock"), "held", vec![world.session.unwrap().lease()]), None);
        world.kill(3);
        let next = world.call(1, create(&key("lock"), 9, Some(Turn::Last)), None);
        for _ in 0..12 {
            world.pause(700, 1);
            world.pause(0, 2);
        }
        world.has_value(next)
    });
}

#[test]
fn an_observer_finds_the_only_seat_that_has_a_quorum() {
    holds_at_any_pace(|mut world, delays| {
        world.begin(5);
        world.cut(2, 3);
        [4, 5].into_iter().for_each(|node| world.kill(node));
        slow_down(&mut world, delays);
        (0..8).all(|n| world.run(6, create(&key(&format!("lock {n}")), n, Some(Turn::Last)), 6))
    });
}

#[test]
fn an_observer_leaves_seats_whose_only_quorum_has_a_hung_disk() {
    let mut world = World::new(Rules::default(), 0);
    world.begin(5);
    world.cut(2, 3);
    world.kill(4);
    world.hung = Some(5);
    let lock = |n| create(&key(&format!("lock {n}")), n, Some(Turn::Last));
    let calls: Vec<_> = (0..8).map(|n| world.call(6, lock(n))).collect();
    assert!(world.finish(&calls, 20 * SECOND));
}

#[test]
fn a_new_seat_executes_the_call_that_no_other_seat_has_answered() {
    crate::rules::holds(|mut world| {
        [1, 2].into_iter().for_each(|seat| world.start(seat));
        world.link_all(&[1, 2]);
        world.pass(3);
        world.arrives = Some(|_, _, message| !matches!(message, Message::Request { .. }));
        world.start(3);
        let calls: Vec<_> =
            (0..500).map(|n| world.call(3, put(&key(&n.to_string()), "first", Vec::new()), None)).collect();
        world.link_all(&[1, 2, 3]);
        world.pass(20);
        calls.iter().all(|call| world.outcome(*call).is_some())
    });
}

#[test]
fn a_full_seat_does_not_deny_a_write_that_it_had_forwarded() {
    use paxoskv_support::stepped::World;
    crate::rules::needs!(TakenCallsMayHaveWon, |mut world| {
        [1, 2].into_iter().for_each(|seat| world.start(seat));
        world.link_all(&[1, 2]);
        world.pass(3);
        world.arrives = Some(|_, _, message| !matches!(message, Message::Response { .. }));
        world.settings.max_requests = 1;
        world.start(3);
        let call = world.call(3, create(&key("key"), 1, None), None);
        world.link_all(&[1, 2, 3]);
        world.pass(3);
        world.call(3, watch(&key("other")), None);
        world.pass(20);
        assert!(world.knows(1, &key("key")));
        world.outcome(call) == Some(&Outcome::Failed { error: Error::timeout(Effect::Unknown) })
    });
}

#[test]
fn a_session_without_a_ttl_opens_and_is_not_suspended_again() {
    for node in [1, 4] {
        holds_at_any_pace(|mut world, delays| {
            world.begin(3);
            slow_down(&mut world, delays);
            world.input(node, Input::OpenSession { call: CallId(u64::MAX), timeout: None });
            let mut writes = (0..).map(|n| create(&key(&n.to_string()), n, None));
            let mut work = |world: &mut World| writes.by_ref().take(10).all(|write| world.run(2, write, 10));
            assert!(work(&mut world));
            let settled = world.state.take();
            work(&mut world) && settled.is_some_and(|state| !state.suspended) && world.state.is_none()
        });
    }
}

#[test]
fn a_slow_cluster_links_and_bootstraps() {
    holds_at_any_pace(|mut world, delays| {
        world.delays = delays;
        world.begin(3);
        world.run(4, put(&key("key"), "first", Vec::new()), 20)
    });
}

#[test]
fn attested_links_outwait_a_round_trip_of_ten_peer_timeouts() {
    let succeeds = |rules, seed| {
        let mut world = World::new(rules, seed);
        (world.attested, world.delays.one_way) = (true, 10 * SECOND);
        world.begin(3);
        world.run(4, put(&key("key"), "first", Vec::new()), 20)
    };
    (0..4).for_each(|seed| assert!(succeeds(Rules::default(), seed), "seed {seed}"));
}

#[test]
fn a_backup_finishes() {
    needs(Rule::TimeoutsFollowPace, |mut world, delays| {
        world.begin(3);
        slow_down(&mut world, delays);
        world.call(2, create(&key_at(2), 1, None));
        world.run(1, Op::Backup { number: None, after: None }, 10)
    });
}

#[test]
fn a_compaction_finishes() {
    needs(Rule::TimeoutsFollowPace, |mut world, delays| {
        (world.settings.keep_names, world.settings.keep_names_for) = (1, Duration::from_secs(10));
        world.begin(3);
        assert!(world.run(1, create(&key("key"), 0, None), 0));
        slow_down(&mut world, delays);
        assert!(world.run(1, Op::End { lease: Lease::own_latch(RequestId([0; 16])) }, 20));
        world.run(1, get(&key("key")), 20);
        world.pass(30 * SECOND + 20 * delays.phase());
        has_reconfigured(&mut world, 1)
    });
}

#[test]
fn distant_seats_compact_without_suspending_a_session() {
    let succeeds = |rules, (one_way, holder, absent): (u64, u8, Option<u8>)| {
        let mut world = World::new(rules, one_way);
        (world.settings.keep_names, world.delays.one_way) = (1, one_way * MS);
        world.begin(3);
        world.pass(20 * world.delays.phase());
        absent.into_iter().for_each(|seat| world.kill(seat));
        world.input(holder, Input::OpenSession { call: CallId(u64::MAX), timeout: None });
        world.pass(30 * world.delays.phase());
        assert!(world.run(holder, put(&key("lock"), "held", vec![world.session.unwrap().lease()]), 20));
        assert!(world.run(2, create(&key("key"), 0, None), 20));
        let before = world.state;
        assert!(world.run(2, Op::End { lease: Lease::own_latch(RequestId([0; 16])) }, 20));
        world.pass(2 * SECOND + 25 * world.delays.phase());
        has_reconfigured(&mut world, 2) && world.state == before
    };
    let cases =
        [120, 170, 1_000].map(|delay| [(delay, 4, None), (delay, 3, Some(1)), (delay, 4, Some(3))]).concat();
    cases.iter().for_each(|case| assert!(succeeds(Rules::default(), *case), "{case:?}"));
}

#[test]
fn a_lost_store_is_replaced() {
    needs(Rule::TimeoutsFollowPace, |mut world, delays| {
        world.settings.auto_replace = Some(Duration::from_secs(1));
        world.begin(3);
        world.kill(3);
        slow_down(&mut world, delays);
        world.start(5, Seat::new(3));
        world.pass(5 * SECOND + 20 * delays.phase());
        has_reconfigured(&mut world, 5)
    });
}

/// The observer measures the pace of a seat that cannot serve it, so only the growth of its timeout helps.
#[test]
fn an_observer_outwaits_a_quorum_that_is_slower_than_its_nearest_seat() {
    let mut world = World::new(Rules::default(), 0);
    world.begin(3);
    world.fast = Some(3);
    [1, 2].into_iter().for_each(|seat| world.cut(seat, 3));
    slow_down(&mut world, Delays { one_way: 2 * SECOND, sync: 2 * SECOND, cpu: 0 });
    assert!(world.run(4, create(&key_at(3), 1, None), 15));
}

/// Whether 1,000 concurrent swaps at `node` finish with at most `limit` messages.
fn burst_fits(rules: Rules, node: u8, cpu: u64, limit: usize) -> bool {
    let mut world = World::new(rules, 1);
    world.begin(3);
    let ids: Vec<_> = (1..=1_000).map(|n| (n, key(&format!("key {n}")))).collect();
    let calls: Vec<_> = ids.iter().map(|(n, id)| world.call(node, create(id, *n, None))).collect();
    assert!(world.finish(&calls, SECOND));
    world.pass(2 * SECOND);
    (world.delays, world.messages, world.frames) = (Delays { one_way: MS, sync: MS, cpu }, 0, 0);
    let calls: Vec<_> = ids.iter().map(|(n, id)| world.call(node, swap(id, *n))).collect();
    world.until(SECOND + 16_000 * cpu, |world| world.outcomes.len() == 2_000 || world.messages > limit);
    println!("node {node}, {cpu} us: {} messages in {} frames", world.messages, world.frames);
    world.finish(&calls, 0) && world.messages <= limit
}

/// Without retries a swap takes 6 messages, 1 more if it is forwarded, and 2 more at an observer.
#[test]
fn retries_add_no_load_to_starved_cpus() {
    assert!(burst_fits(Rules::default(), 1, 2 * MS, 7_500));
    assert!(burst_fits(Rules::default(), 4, 2 * MS, 9_000));
    assert!(!burst_fits(Rules::without(Rule::TimeoutsFollowPace), 1, 2 * MS, 7_500));
}

#[test]
fn a_burst_that_overflows_the_outbox_is_not_retried_as_a_burst() {
    let mut world = World::new(Rules::default().with_max_waiting(16 << 10), 1);
    world.begin(3);
    let puts = (0..100).map(|n| put(&key(&n.to_string()), &"x".repeat(2_000), Vec::new()));
    let calls: Vec<_> = puts.map(|put| world.call(4, put)).collect();
    assert!(world.finish(&calls, 30 * SECOND));
}

#[test]
fn a_lost_request_is_soon_repeated_after_many_sleeps() {
    let mut world = World::new(Rules::default(), 1);
    world.attested = true; // These links outlast a sleep.
    world.begin(3);
    world.loses_requests = true;
    let call = world.call(4, get(&key("key")));
    for _ in 0..20 {
        world.now += 600 * SECOND;
        world.pass(SECOND);
    }
    world.loses_requests = false;
    assert!(world.finish(&[call], 40 * SECOND));
}

/// Each new link repeats all queries, so the links must stop closing.
#[test]
fn a_burst_finishes_although_turns_outlast_the_peer_timeout() {
    assert!(burst_fits(Rules::default(), 1, 10 * MS, 20_000));
}

/// The limit includes about 5,000 pings and echoes, which are sent by the clock.
#[test]
fn an_observer_does_not_repeat_a_burst_that_has_closed_its_links() {
    assert!(burst_fits(Rules::default(), 4, 10 * MS, 20_000));
}

#[test]
fn a_ttl_lock_is_kept_on_slow_disks() {
    fn schedule() {
        let mut world = virtual_time::World::new();
        let seats = [1, 2, 3].map(|seat| {
            let (inner, timer) = (MemoryStorage::new(), world.timer.clone());
            let built = Cluster::builder("test")
                .seat(seat)
                .storage(SlowStorage { inner, timer, write: Duration::from_millis(1_200 + u64::from(seat)) })
                .transport(world.network.endpoint(&format!("seat {seat}")))
                .timer(world.timer.clone())
                .entropy([seat; 32])
                .dial((1..=3).map(|seat| format!("seat {seat}")))
                .build();
            world.spawn(built)
        });
        world.pass(Duration::from_secs(60));
        let locks = ["a", "b", "c"].map(|name| world.begin(seats[0].lock(name).ttl(Duration::from_secs(30))));
        world.pass(Duration::from_secs(180));
        assert!(locks.iter().all(|lock| lock.take().unwrap().is_held()));
    }
    schedule();
    assert!(Rules::without(Rule::TimeoutsFollowPace).fail(schedule));
}
