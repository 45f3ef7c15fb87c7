//! Maps that follow a prefix.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::FutureExt;
use futures::future::try_join_all;
use paxoskv_core::{Effect, Error, PrefixMap, Settings};

use paxoskv_support::fleet::Fleet;
use paxoskv_support::virtual_time::{World, test};

const SECOND: Duration = Duration::from_secs(1);
const OBSERVER: u8 = 5;

fn contents(map: &PrefixMap<u32>) -> String {
    format!("{:?}", map.snapshot())
}

#[test]
fn follows_sets_and_erases_without_being_polled() {
    let mut world = World::new();
    let node = world.slow(Duration::ZERO);
    for key in ["n/a", "n/b", "other"] {
        world.run(node.set(key, 1)).unwrap();
    }
    let map = world.run(node.watch_map::<u32>("n/")).unwrap();
    let first = map.snapshot();
    world.run(node.set("n/c", 3)).unwrap();
    world.run(node.set("n/b", 2)).unwrap();
    world.run(node.erase("n/a")).unwrap();
    world.pass(SECOND);
    assert_eq!(contents(&map), r#"{"n/b": 2, "n/c": 3}"#);
    assert_eq!((map.get("n/a"), map.get("n/b")), (None, Some(2)));
    assert_eq!(format!("{first:?}"), r#"{"n/a": 1, "n/b": 1}"#);
}

#[test]
fn reports_changes_to_each_clone_until_the_node_leaves() {
    let mut world = World::new();
    let node = world.slow(Duration::ZERO);
    let mut map = world.run(node.watch_map::<u32>("").bucket("b")).unwrap();
    assert_eq!(map.changed().now_or_never(), None);
    let mut clone = map.clone();
    let waiting = world.begin(async move { (clone.changed().await, clone.get("a"), clone.changed().await) });
    world.run(node.set(7, 7).bucket("b")).unwrap();
    world.run(node.set("a", 1).bucket("b")).unwrap();
    world.pass(SECOND);
    assert_eq!([map.changed().now_or_never(), map.changed().now_or_never()], [Some(Ok(())), None]);

    world.run(async move { node.leave().await });
    assert_eq!(waiting.take(), (Ok(()), Some(1), Err(Error::Closed)));
    assert_eq!(contents(&map), r#"{"a": 1}"#);
}

#[test]
fn sets_undecodable_values_aside() {
    let mut world = World::new();
    let node = world.slow(Duration::ZERO);
    world.run(node.set("a", "one")).unwrap();
    world.run(node.set("b", 2)).unwrap();
    let map = world.run(node.watch_map::<u32>("")).unwrap();
    assert!(map.undecodable()["a"].is_undecodable());
    assert_eq!(contents(&map), r#"{"b": 2}"#);

    world.run(node.set("a", 1)).unwrap();
    world.run(node.set("b", "two")).unwrap();
    world.pass(SECOND);
    assert_eq!(contents(&map), r#"{"a": 1}"#);
    assert_eq!(Vec::from_iter(map.undecodable().into_keys()), ["b"]);
    world.run(node.erase("b")).unwrap();
    world.pass(SECOND);
    assert!(map.undecodable().is_empty());
}

#[test]
fn the_timeout_covers_only_the_listing() {
    let mut world = World::new();
    let one = world.seat(1);
    let error = world.run(one.watch_map::<u32>("").timeout(SECOND)).unwrap_err();
    assert!(matches!(error, Error::NoQuorum { effect: Effect::None, .. }), "{error}");
    let two = world.seat(2);
    let map = world.run(one.watch_map::<u32>("").timeout(5 * SECOND)).unwrap();
    world.pass(10 * SECOND);
    world.run(two.set("a", 1)).unwrap();
    world.pass(SECOND);
    assert_eq!(map.get("a"), Some(1));
    assert_eq!(world.run(one.watch_map::<u32>("").bucket("$end")).unwrap_err().code(), "InvalidArgument");
}

#[test]
fn dropping_the_last_map_lets_the_node_stop() {
    let mut world = World::new();
    let (one, _two) = (world.seat(1), world.seat(2));
    let observer = world.observer();
    let map = world.run(observer.watch_map::<u32>("")).unwrap();
    drop(observer);
    world.pass(SECOND);
    assert_eq!(world.run(one.status()).unwrap().observers, 1);
    drop(map);
    world.pass(SECOND);
    assert_eq!(world.run(one.status()).unwrap().observers, 0);
}

#[test]
fn lists_again_after_an_overload() {
    const MAX_REQUESTS: usize = 4;
    let settings = Settings { max_requests: MAX_REQUESTS, ..Settings::default() };
    let mut fleet = Fleet::new(settings, 1, &[1, 2, 3, OBSERVER]);
    let seats = [1, 2, 3].map(|seat| fleet.node(seat));
    fleet.world.run(seats[0].set("n/a", 1)).unwrap();
    let map = fleet.world.run(fleet.node(OBSERVER).watch_map::<u32>("n/")).unwrap();
    assert_eq!(contents(&map), r#"{"n/a": 1}"#);

    for seat in ["1", "2", "3"] {
        fleet.world.network.cut(seat, &OBSERVER.to_string());
        fleet.world.network.cut(&OBSERVER.to_string(), seat);
    }
    fleet.world.pass(20 * SECOND);
    fleet.world.run(seats[0].set("n/b", 2)).unwrap();
    fleet.world.run(seats[0].erase("n/a")).unwrap();
    for seat in seats.iter().cycle().take(seats.len() * MAX_REQUESTS) {
        fleet.world.begin(seat.get("never").wait().timeout(20 * SECOND));
    }
    fleet.world.pass(SECOND);
    fleet.world.network.heal();
    fleet.world.pass(15 * SECOND);
    assert_eq!(contents(&map), r#"{"n/a": 1}"#);
    fleet.world.pass(10 * SECOND);
    assert_eq!(contents(&map), r#"{"n/b": 2}"#);
}

#[test]
fn converges_through_restarts_and_partitions() {
    const KEYS: u32 = 1_000;
    let mut fleet = Fleet::new(Settings::default(), 2, &[1, 2, 3, OBSERVER]);
    let maps = [1, OBSERVER].map(|node| fleet.node(node).watch_map::<u32>("n/"));
    let maps = maps.map(|map| fleet.world.run(map).unwrap());
    let mut expected = BTreeMap::new();
    for round in 0..4 {
        if round % 2 == 0 {
            fleet.isolate(1);
        }
        let writer = fleet.node(2);
        let keys = |rest| (0..KEYS).filter(move |n| n % 3 == rest % 3).map(|n| format!("n/{n}"));
        fleet.world.run(try_join_all(keys(round).map(|key| writer.set(key, round).into_future()))).unwrap();
        fleet.world.run(try_join_all(keys(round + 1).map(|key| writer.erase(key).into_future()))).unwrap();
        expected.extend(keys(round).map(|key| (key, round)));
        for key in keys(round + 1) {
            expected.remove(&key);
        }
        fleet.start(2);
        fleet.start(3);
        fleet.world.pass(5 * SECOND);
        fleet.world.network.heal();
        fleet.world.pass(15 * SECOND);
        for map in &maps {
            assert!(*map.snapshot() == expected, "round {round}: {} keys", map.snapshot().len());
        }
    }
}
