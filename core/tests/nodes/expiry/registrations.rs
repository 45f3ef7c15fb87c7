//! Keys that their node registers again after a lost session.

use std::time::Duration;

use futures::future::try_join_all;
use paxoskv_core::{BucketKind, Error, Found, Registration, Settings};

use paxoskv_support::fleet::Fleet;
use paxoskv_support::virtual_time::test;

const SECOND: Duration = Duration::from_secs(1);
const OBSERVER: u8 = 5;

fn fleet() -> Fleet {
    Fleet::new(Settings::default(), 1, &[1, 2, 3, OBSERVER])
}

fn register(fleet: &mut Fleet, node: u8) -> Registration {
    fleet.world.run(fleet.node(node).register_key("worker", node)).unwrap()
}

fn entry(fleet: &mut Fleet) -> Option<Found> {
    fleet.world.run(fleet.node(2).get("worker")).unwrap()
}

fn holder(fleet: &mut Fleet) -> Option<u8> {
    entry(fleet).map(|found| found.value().unwrap())
}

fn cut_off(fleet: &Fleet, node: u8) {
    for other in [1, 2, 3, OBSERVER].into_iter().filter(|other| *other != node) {
        fleet.world.network.cut(&node.to_string(), &other.to_string());
        fleet.world.network.cut(&other.to_string(), &node.to_string());
    }
}

#[test]
fn returns_after_each_partition() {
    for node in [1, OBSERVER] {
        let mut fleet = fleet();
        let registration = register(&mut fleet, node);
        for _ in 0..2 {
            cut_off(&fleet, node);
            fleet.world.pass(30 * SECOND);
            assert_eq!((holder(&mut fleet), registration.is_registered()), (None, false));
            fleet.world.network.heal();
            fleet.world.pass(10 * SECOND);
            assert_eq!((holder(&mut fleet), registration.is_registered()), (Some(node), true));
        }
    }
}

#[test]
fn many_return_after_their_sessions_were_ended_and_all_seats_restarted() {
    const WORKERS: usize = 200;
    let mut fleet = fleet();
    let node = fleet.node(OBSERVER);
    let calls = (0..WORKERS).map(|n| node.register_key(format!("workers/{n}"), n).into_future());
    let registrations = fleet.world.run(try_join_all(calls)).unwrap();
    let map = fleet.world.run(node.watch_map::<usize>("workers/")).unwrap();
    assert_eq!(node.abandon_sessions().len(), WORKERS);
    for seat in 1..=3 {
        fleet.start(seat);
    }
    fleet.world.pass(20 * SECOND);
    assert!(registrations.iter().all(Registration::is_registered));
    assert_eq!((map.snapshot().len(), node.open_sessions().len()), (WORKERS, WORKERS));
    drop(registrations);
    fleet.world.pass(2 * SECOND);
    assert_eq!((map.snapshot().len(), node.open_sessions().len()), (0, 0));
}

#[test]
fn a_restarted_node_waits_for_its_old_entry() {
    let mut fleet = fleet();
    let _old = fleet.world.run(fleet.node(OBSERVER).register_key("worker", 0).ttl(10 * SECOND)).unwrap();
    let node = fleet.start(OBSERVER);
    let early = fleet.world.run(node.register_key("worker", 1).timeout(SECOND));
    assert_eq!((early.unwrap_err().code(), holder(&mut fleet)), ("Timeout", Some(0)));
    let _new = register(&mut fleet, OBSERVER);
    assert_eq!((holder(&mut fleet), node.open_sessions().len()), (Some(OBSERVER), 1));
}

#[test]
fn a_lost_key_returns_once_its_new_holder_has_released_it() {
    let mut fleet = fleet();
    let first = register(&mut fleet, OBSERVER);
    cut_off(&fleet, OBSERVER);
    let second = register(&mut fleet, 1);
    fleet.world.network.heal();
    fleet.world.pass(10 * SECOND);
    assert_eq!((holder(&mut fleet), first.is_registered()), (Some(1), false));
    fleet.world.run(second.release()).unwrap();
    fleet.world.pass(2 * SECOND);
    assert_eq!((holder(&mut fleet), first.is_registered()), (Some(OBSERVER), true));
}

#[test]
fn release_is_final_at_every_step_of_a_renewal() {
    let mut fleet = fleet();
    for delay in 0..20 {
        let registration = register(&mut fleet, OBSERVER);
        let session = entry(&mut fleet).unwrap().owner().unwrap();
        fleet.world.run(fleet.node(1).end_session(session)).unwrap();
        fleet.world.pass(Duration::from_millis(delay));
        fleet.world.run(registration.release()).unwrap();
        assert_eq!(holder(&mut fleet), None, "after {delay} ms");
        fleet.world.pass(SECOND);
        assert_eq!((holder(&mut fleet), fleet.node(OBSERVER).open_sessions()), (None, vec![]));
    }
}

#[test]
fn a_ttl_bridges_only_short_partitions() {
    let mut fleet = fleet();
    let call = fleet.node(OBSERVER).register_key("worker", OBSERVER).ttl(60 * SECOND).timeout(SECOND);
    let registration = fleet.world.run(call).unwrap();
    let first = entry(&mut fleet).unwrap();
    for (partition, is_kept) in [(20 * SECOND, true), (70 * SECOND, false)] {
        cut_off(&fleet, OBSERVER);
        fleet.world.pass(partition);
        fleet.world.network.heal();
        fleet.world.pass(10 * SECOND);
        assert_eq!((entry(&mut fleet).unwrap() == first, registration.is_registered()), (is_kept, true));
    }
    drop(registration);
    let node = fleet.node(OBSERVER);
    fleet.world.run(async move { node.leave().await });
    assert_eq!(holder(&mut fleet), None);
}

#[test]
fn returns_after_its_bucket_was_dropped() {
    let mut fleet = fleet();
    let node = fleet.node(OBSERVER);
    fleet.world.run(node.create_bucket("b", BucketKind::Droppable)).unwrap();
    let _registration = fleet.world.run(node.register_key("worker", 1).bucket("b")).unwrap();
    assert_eq!(fleet.world.run(fleet.node(1).drop_bucket("b")), Ok(true));
    fleet.world.pass(2 * SECOND);
    assert!(fleet.world.run(node.get("worker").bucket("b")).unwrap().is_some());
}

#[test]
fn rejects_a_permanent_key() {
    let mut fleet = fleet();
    let node = fleet.node(1);
    fleet.world.run(node.put("worker", 0)).unwrap();
    let error = fleet.world.run(node.register_key("worker", 1)).unwrap_err();
    assert_eq!(error, Error::invalid(r#""worker" has a permanent value: register another key"#));
    assert!(node.open_sessions().is_empty());
}
