//! Operator mistakes: addresses of two clusters, wiped seats, and changes that start before their nodes.

use std::time::Duration;

use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::storage::NoStorage;
use paxoskv_core::transport::NoTransport;
use paxoskv_core::{Builder, Cluster, Error, NoTimer, Timer};

use paxoskv_support::virtual_time::{World, test};

const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_secs(60);

type Plan = Builder<NoStorage, NoTransport, NoTimer>;

fn observer() -> Plan {
    Cluster::builder("test")
}

pub(crate) fn seat(seat: u8) -> Plan {
    observer().seat(seat)
}

/// Starts a node at the address `seat {number}`.
pub(crate) fn start_on(
    world: &mut World,
    plan: Plan,
    number: u8,
    dial: &[u8],
    store: MemoryStorage,
) -> Cluster {
    let built = plan
        .storage(store)
        .transport(world.network.endpoint(&format!("seat {number}")))
        .timer(world.timer.clone())
        .entropy([number; 32])
        .dial(dial.iter().map(|other| format!("seat {other}")))
        .build();
    world.spawn(built)
}

fn start(world: &mut World, plan: Plan, number: u8, dial: &[u8]) -> Cluster {
    start_on(world, plan, number, dial, MemoryStorage::new())
}

pub(crate) fn three(world: &mut World) -> [Cluster; 3] {
    let seats = [1, 2, 3].map(|n| world.seat(n));
    world.run(seats[0].put("key", &1)).unwrap();
    world.pass(SECOND);
    seats
}

pub(crate) fn single(world: &mut World, name: &str, number: u8) -> Cluster {
    let cluster = start(world, Cluster::builder(name).seat(1).cluster_size(1), number, &[]);
    world.run(cluster.put("key", &number)).unwrap();
    cluster
}

#[track_caller]
pub(crate) fn assert_fails<T>(result: Result<T, Error>, code: &str, words: &str) {
    let error = result.err().unwrap();
    assert!(error.code() == code && error.to_string().contains(words), "{error:?}");
}

#[test]
fn an_observer_refuses_two_clusters_even_if_one_answers_late() {
    let mut world = World::new();
    let first = single(&mut world, "test", 1);
    let client = start(&mut world, observer(), 9, &[1, 2]);
    let put = world.begin(client.put("new", &1));
    let session = world.begin(client.open_session());
    world.pass(SECOND / 4);
    let store = MemoryStorage::new();
    let second = start_on(&mut world, seat(1).cluster_size(1), 3, &[], store.clone());
    world.run(second.put("key", &2)).unwrap();
    world.run(async move { second.leave().await });
    let _moved = start_on(&mut world, seat(1), 2, &[], store);
    world.pass(SECOND);
    assert_fails(put.take(), "Refused", "different clusters with the same name");
    assert_fails(session.take(), "Refused", "different clusters");
    assert_fails(world.run(client.get("key")), "Refused", "different clusters");
    assert!(world.run(first.get("new")).unwrap().is_none());
    world.run(async move { client.leave().await });
}

#[test]
fn an_observer_needs_a_name_to_choose_between_clusters() {
    let mut world = World::new();
    let clusters = [single(&mut world, "other", 1), single(&mut world, "test", 2)];
    let any = start(&mut world, observer().any_cluster(), 8, &[1, 2]);
    assert_fails(world.run(any.get("key")), "Refused", r#""other" and "test""#);
    let named = start(&mut world, observer(), 9, &[1, 2]);
    assert!(world.run(named.get("key")).unwrap().is_some());
    assert_eq!(named.id(), clusters[1].id());
}

#[test]
fn only_a_silent_address_delays_an_observer_and_never_past_its_timeout() {
    let mut world = World::new();
    let _seats = three(&mut world);
    for (number, dial, timeout, delay) in [
        (7, [1, 2, 2], MINUTE, Duration::ZERO),
        (8, [1, 2, 4], MINUTE, SECOND / 2),
        (9, [1, 2, 4], SECOND / 10, SECOND / 40),
    ] {
        let (client, started) = (start(&mut world, observer(), number, &dial), world.timer.now());
        world.run(client.get("key").timeout(timeout)).unwrap();
        assert_eq!(world.timer.now() - started, delay);
    }
}

#[test]
fn wiped_seats_that_may_not_bootstrap_wait() {
    let mut world = World::new();
    let seats = [1, 2].map(|n| start(&mut world, seat(n).cluster_size(3).no_bootstrap(), n, &[1, 2]));
    assert_fails(world.run(seats[0].put("key", &1).timeout(MINUTE)), "NoQuorum", "no quorum");
    assert_eq!(seats.map(|seat| seat.id()), [None, None]);
}

#[test]
fn resize_waits_for_spares_and_the_old_size_no_longer_matters() {
    let mut world = World::new();
    let [first, _second, third] = three(&mut world);
    let resize = world.begin(first.resize(5).timeout(MINUTE));
    world.pass(20 * SECOND);
    assert!(!resize.is_done());
    let _spares = [4, 5].map(|n| start(&mut world, seat(n).spare(), n, &[1]));
    world.pass(5 * SECOND);
    resize.take().unwrap();

    drop(third);
    world.run(first.replace(3)).unwrap();
    let wiped = start(&mut world, seat(3).cluster_size(3), 13, &[1]);
    world.pass(5 * SECOND);
    assert_eq!(world.run(wiped.status()).unwrap().up(), 5);
    let client = start(&mut world, observer().cluster_size(3), 9, &[1]);
    assert!(world.run(client.get("key")).unwrap().is_some());
}

#[test]
fn a_change_gives_up_on_missing_nodes_and_rejects_the_impossible_at_once() {
    let mut world = World::new();
    let [first, _second, _third] = three(&mut world);
    for (change, seconds, words) in [
        (first.resize(5), 5, "--spare"),
        (first.replace_with(3, 4).timeout(MINUTE), 30, "no spare"),
        (first.resize(7), 0, "4 of the existing seats"),
        (first.resize(0), 0, "1 to 31"),
        (first.replace(4), 0, "no seat 4"),
        (first.replace_with(3, 2), 0, "no spare"),
    ] {
        let started = world.timer.now();
        assert_fails(world.run(change), "InvalidArgument", words);
        assert_eq!((world.timer.now() - started).as_secs(), seconds, "{words}");
    }
}

#[test]
fn a_waiting_grow_does_not_become_a_shrink() {
    let mut world = World::new();
    let [first, second, _third] = three(&mut world);
    let grow = world.begin(first.resize(4).timeout(MINUTE));
    world.run(second.resize(5).without_spares()).unwrap();
    world.pass(MINUTE);
    assert_fails(grow.take(), "InvalidArgument", "concurrent");
    assert_eq!(world.run(first.status()).unwrap().cluster_size, 5);
}

#[test]
fn a_waiting_replace_does_not_remove_the_next_store_in_that_seat() {
    let mut world = World::new();
    let [first, second, _] = three(&mut world);
    let replace = world.begin(first.replace_with(3, 4).timeout(MINUTE));
    world.run(second.replace(3)).unwrap();
    let _nodes = [start(&mut world, seat(3), 13, &[1]), start(&mut world, seat(4).spare(), 4, &[1])];
    world.pass(MINUTE);
    assert_fails(replace.take(), "InvalidArgument", "concurrent");
    assert_eq!(world.run(first.status()).unwrap().up(), 3);
}
