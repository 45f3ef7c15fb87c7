//! Sets and updates start from a seat's own entry, and an outdated one costs them nothing but time.

use std::time::Duration;

use futures::StreamExt;
use futures::future::{try_join, try_join_all};
use paxoskv_core::{Chosen, Cluster, Error, SeatState};

use paxoskv_support::virtual_time::World;

const ROUND_TRIP: Duration = Duration::from_millis(50);
const SECOND: Duration = Duration::from_secs(1);
const TTL: Duration = Duration::from_secs(600);

/// Enough keys for every seat to be the home of some.
const KEYS: std::ops::Range<u8> = 0..12;

/// Three regions with a seat in each, and an observer beside seat 3. The observer is last.
fn regions() -> (World, [Cluster; 4]) {
    let mut world = World::with_delay(Duration::ZERO);
    world.settings.keep_names_for = 30 * SECOND;
    world.network.intercept(|from, to, _| match (from, to) {
        ("observer", "seat 3") | ("seat 3", "observer") => Duration::from_micros(200),
        _ => ROUND_TRIP / 2,
    });
    let nodes = [world.seat(1), world.seat(2), world.seat(3), world.observer()];
    world.pass(8 * SECOND);
    (world, nodes)
}

/// The whole round trips of a call that follows a pause.
fn time_of<T>(world: &mut World, call: impl IntoFuture<Output = Result<T, Error>> + 'static) -> u64 {
    world.pass(2 * SECOND);
    let timer = world.timer.clone();
    world.run(async move {
        let start = timer.micros();
        call.await.unwrap();
        (timer.micros() - start) / ROUND_TRIP.as_micros() as u64
    })
}

/// The most round trips of a key's third write, at a seat and at an observer.
fn round_trips<F>(write: impl Fn(&Cluster, u8) -> F) -> [u64; 2]
where
    F: IntoFuture<Output = Result<Chosen, Error>> + 'static,
{
    [0, 3].map(|client| {
        let ((mut world, nodes), mut most) = (regions(), 0);
        for key in KEYS {
            let times = [(); 3].map(|()| time_of(&mut world, write(&nodes[client], key)));
            most = most.max(times[2]);
        }
        most
    })
}

fn set_all(node: &Cluster, value: u8) -> impl Future<Output = Result<Vec<Chosen>, Error>> + use<> {
    try_join_all(KEYS.map(|key| node.set(&key, &value).into_future()).collect::<Vec<_>>())
}

fn erase_all(world: &mut World, node: &Cluster) {
    world.run(try_join_all(KEYS.map(|key| node.erase(&key).into_future()))).unwrap();
}

fn cut_off_third_seat(world: &World) {
    for other in ["seat 1", "seat 2"] {
        world.network.cut("seat 3", other);
        world.network.cut(other, "seat 3");
    }
}

/// The observer has overwritten all keys, and its seat has just been cut off from the others.
fn observer_beside_a_cut() -> (World, [Cluster; 4]) {
    let (mut world, nodes) = regions();
    for value in 0..2 {
        world.run(set_all(&nodes[3], value)).unwrap();
    }
    world.pass(SECOND);
    cut_off_third_seat(&world);
    (world, nodes)
}

#[test]
fn a_set_or_an_update_takes_one_round_trip() {
    assert_eq!(round_trips(|node, key| node.set(&key, &1)), [1, 1]);
    assert_eq!(round_trips(|node, key| node.update(&key, |n: Option<u8>| n.unwrap_or(0) + 1)), [1, 1]);
}

#[test]
fn a_set_that_renews_a_ttl_takes_two_round_trips() {
    assert_eq!(round_trips(|node, key| node.set(&key, &1).ttl(TTL)), [2, 2]);
}

#[test]
fn while_a_seat_is_down_a_guess_costs_a_distant_observer_nothing() {
    let mut world = World::with_delay(ROUND_TRIP / 2);
    let [_first, _second, third, observer] = [world.seat(1), world.seat(2), world.seat(3), world.observer()];
    world.pass(8 * SECOND);
    world.run(async move { third.leave().await });
    world.pass(8 * SECOND);
    for key in KEYS {
        let set = [(); 3].map(|()| time_of(&mut world, observer.set(&key, &1)))[2];
        let version = world.run(observer.get(&key)).unwrap().unwrap().version();
        let get = time_of(&mut world, observer.get(&key));
        let swap = time_of(&mut world, observer.swap(&key, version, &2));
        assert_eq!(set, get + swap, "key {key}");
    }
}

#[test]
fn a_set_outlasts_a_partition_in_which_its_key_was_erased() {
    let (mut world, [first, _second, third, _]) = regions();
    world.run(set_all(&third, 0)).unwrap();
    world.pass(SECOND);
    cut_off_third_seat(&world);
    erase_all(&mut world, &first);
    let sets = world.begin(set_all(&third, 1));
    world.pass(10 * SECOND);
    world.network.heal();
    world.pass(20 * SECOND);
    assert!(sets.take().unwrap().iter().all(|chosen| chosen.revision() == Some(0)));
}

#[test]
fn an_observers_set_leaves_a_seat_that_has_missed_an_erase() {
    let (mut world, [first, _second, _third, observer]) = observer_beside_a_cut();
    erase_all(&mut world, &first);
    assert!(world.run(set_all(&observer, 2)).unwrap().iter().all(|chosen| chosen.revision() == Some(0)));
}

#[test]
fn a_set_beside_its_seat_outlasts_their_partition() {
    let (mut world, [first, _second, _third, observer]) = observer_beside_a_cut();
    for other in ["seat 1", "seat 2"] {
        world.network.cut("observer", other);
        world.network.cut(other, "observer");
    }
    erase_all(&mut world, &first);
    let sets = world.begin(set_all(&observer, 2));
    world.pass(20 * SECOND);
    world.network.heal();
    world.pass(30 * SECOND);
    assert!(sets.take().unwrap().iter().all(|chosen| chosen.revision() == Some(0)));
}

#[test]
fn a_seat_that_returns_after_receipts_have_expired_does_not_guess() {
    let (mut world, [first, _second, third, _]) = regions();
    world.run(set_all(&third, 0)).unwrap();
    world.pass(SECOND);
    cut_off_third_seat(&world);
    for value in 1..4 {
        world.run(set_all(&first, value)).unwrap();
    }
    world.pass(3 * world.settings.keep_names_for);
    world.network.heal();
    let revisions = world.run(async move {
        let mut statuses = third.statuses();
        while statuses.next().await.unwrap().seats.iter().any(|seat| seat.state == SeatState::Lost) {}
        set_all(&third, 4).await
    });
    assert!(revisions.unwrap().iter().all(|chosen| chosen.revision() == Some(4)));
}

#[test]
fn an_outdated_entry_is_no_reason_for_a_refusal() {
    let (mut world, [first, _second, third, _]) = regions();
    world.run(third.set("counter", &0)).unwrap();
    world.run(third.set("presence", &0)).unwrap();
    world.pass(SECOND);
    cut_off_third_seat(&world);
    world
        .run(try_join(first.set("counter", &1).into_future(), first.erase("presence").into_future()))
        .unwrap();
    let taken = world.begin(third.update_if("counter", |left: Option<u8>| left?.checked_sub(1)));
    let present = world.begin(third.set("presence", &1).ttl(TTL));
    world.network.heal();
    world.pass(20 * SECOND);
    assert!(taken.take().unwrap().unwrap().won());
    assert_eq!(present.take().unwrap().revision(), Some(0));
}
