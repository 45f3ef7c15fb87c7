//! Idle nodes on attested links rest, and react as soon as if they did not.

use std::time::Duration;

use paxoskv_core::replica::Input;
use paxoskv_core::wire::{Op, Outcome, Turn};
use paxoskv_core::{CallId, Entry, Lease, RequestId, Rules, Value};
use paxoskv_support::stepped::{get, key, put, watch};

use super::world::{MS, SECOND, World};

const OBSERVER: u8 = 4;
const PEER_TIMEOUT: u64 = 3 * SECOND;

/// Three seats and an observer with the settings of tabs. The observer has a key in its session, and a watch.
fn idle(attested: bool, idle_for: u64) -> World {
    let mut world = World::new(Rules::default(), 1);
    (world.attested, world.delays.one_way) = (attested, MS);
    world.settings.peer_timeout = Duration::from_micros(PEER_TIMEOUT);
    world.settings.session_grace = Duration::from_secs(90);
    world.settings.suspend_after = Duration::from_secs(75);
    world.begin(3);
    let lease = open_session(&mut world, OBSERVER);
    assert!(world.run(OBSERVER, put(&key("lock"), "held", vec![lease]), 1));
    world.call(OBSERVER, watch(&key("watched")));
    world.pass(idle_for);
    world
}

fn open_session(world: &mut World, name: u8) -> Lease {
    world.session = None;
    world.input(name, Input::OpenSession { call: CallId(u64::MAX), timeout: None });
    assert!(world.until(SECOND, |world| world.session.is_some()));
    world.session.unwrap().lease()
}

/// Queues a node for the observer's key, with a session of its own.
fn queue(world: &mut World, name: u8) -> CallId {
    let leases = vec![open_session(world, name)];
    let entry = Entry { value: Value::new(&name).unwrap(), leases, request: RequestId([name + 1; 16]) };
    world.call(name, Op::Put { id: key("lock"), entry, within: None, turn: Some(Turn::Last) })
}

/// Queues four more observers and each seat, at uneven intervals. Returns their names and calls, in order.
fn add_waiters(world: &mut World) -> Vec<(u8, CallId)> {
    let waiters = [5, 2, 6, 3, 7, 1, 8].map(|name| {
        if name > OBSERVER {
            world.start(name, None);
        }
        world.pass(3_300 * MS);
        (name, queue(world, name))
    });
    world.pass(30 * SECOND);
    waiters.into()
}

/// Worlds at each second of a rest.
fn resting() -> impl Iterator<Item = World> {
    (0..3).map(|seconds| idle(true, (20 + seconds) * SECOND))
}

/// The frames and the wake-ups by timers in a minute.
fn cost(world: &mut World) -> (usize, usize) {
    (world.frames, world.ticks) = (0, 0);
    world.pass(60 * SECOND);
    (world.frames, world.ticks)
}

/// Whether seat 1 finds a key vacant.
fn is_vacant(world: &mut World, name: &str) -> bool {
    let call = world.call(1, get(&key(name)));
    assert!(world.finish(&[call], 200 * MS));
    matches!(world.outcomes[&call], Outcome::Absent { .. })
}

#[test]
fn idle_nodes_rest_only_on_attested_links() {
    let (frames, ticks) = cost(&mut idle(false, 20 * SECOND));
    assert!(frames > 2_000 && ticks > 700, "{frames} frames, {ticks} ticks");
    let mut world = idle(true, 20 * SECOND);
    let (frames, ticks) = cost(&mut world);
    assert!(frames < 520 && ticks < 120, "{frames} frames, {ticks} ticks");
    assert_eq!(world.closed, 0);
    assert!(world.state.is_none_or(|state| state.suspensions == 0));
}

#[test]
fn sessions_and_waiters_cost_a_resting_seat_one_batch_per_round() {
    let mut world = idle(true, 0);
    add_waiters(&mut world);
    // Eight rounds. A seat acknowledges its own session at once, in a batch of its own.
    world.batches = 0;
    world.pass(75 * SECOND);
    assert_eq!(world.batches, 8 * 3 * 2);
}

#[test]
fn a_resting_owner_can_always_stand_still_for_a_minute() {
    let mut world = idle(true, 0);
    assert!(!world.until(100 * SECOND, |world| world.time_to_suspension(OBSERVER) < 65 * SECOND));
}

#[test]
fn waiters_keep_their_order_through_a_rest() {
    let mut world = idle(true, 0);
    let waiters = add_waiters(&mut world);
    let mut holder = OBSERVER;
    for (name, call) in waiters {
        world.pass(40 * SECOND);
        world.input(holder, Input::CloseSession { n: 0 });
        assert!(world.finish(&[call], 200 * MS), "{name}");
        holder = name;
    }
}

#[test]
fn a_waiter_whose_resting_seat_misses_the_end_still_gets_its_turn() {
    for seat in 1..=3 {
        let mut world = idle(true, 0);
        let call = queue(&mut world, seat);
        world.pass(30 * SECOND);
        world.deaf = Some(seat);
        world.input(OBSERVER, Input::CloseSession { n: 0 });
        assert!(!world.finish(&[call], 3 * SECOND));
        world.deaf = None;
        assert!(world.finish(&[call], 4 * SECOND));
    }
}

#[test]
fn a_dead_owner_loses_its_key_at_once() {
    for mut world in resting() {
        world.exit(OBSERVER);
        world.pass(100 * MS);
        assert!(is_vacant(&mut world, "lock"));
    }
}

#[test]
fn an_unlinked_owner_loses_its_key_after_the_grace() {
    for mut world in resting() {
        world.kill(OBSERVER);
        world.pass(89 * SECOND + 700 * MS);
        assert_eq!(world.lost, 0);
        assert!(world.until(500 * MS, |world| world.lost > 0));
    }
}

#[test]
fn calls_avoid_a_hung_seat() {
    for (mut world, seat) in resting().zip(1..) {
        world.freeze(seat);
        let puts: Vec<_> =
            (0..6).map(|n| world.call(OBSERVER, put(&key(&n.to_string()), "value", Vec::new()))).collect();
        assert!(world.finish(&puts, 200 * MS));
    }
}

#[test]
fn links_to_a_hung_node_close_within_seven_peer_timeouts() {
    for name in [1, OBSERVER] {
        for mut world in resting() {
            world.freeze(name);
            world.pass(6 * PEER_TIMEOUT - 100 * MS);
            assert_eq!(world.closed, 0);
            assert!(world.until(PEER_TIMEOUT + 600 * MS, |world| world.closed == 3));
        }
    }
}

#[test]
fn a_deadline_ends_on_time() {
    for (mut world, seconds) in resting().zip(20..) {
        let lease = Lease::Deadline { unix_ms: (world.now + seconds * SECOND) / MS, nonce: [1; 16] };
        assert!(world.run(1, put(&key("brief"), "value", vec![lease]), 1));
        world.pass(seconds * SECOND - 500 * MS);
        let writes = world.writes;
        assert!(world.until(800 * MS, |world| world.writes > writes));
    }
}

#[test]
fn a_sleep_during_a_rest_closes_no_link() {
    for mut world in resting() {
        world.now += 30 * SECOND;
        world.pass(10 * SECOND);
        assert_eq!(world.closed, 0);
    }
}
