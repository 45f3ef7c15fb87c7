//! Keys with a sliding expiry, and erasing by prefix.

use std::future::IntoFuture;
use std::time::Duration;

use futures::future::try_join_all;
use paxoskv_core::{BucketKind, Cluster, Error, Generation, KeyVersion, SwapId};

use paxoskv_support::virtual_time::{World, test};

const TTL: Duration = Duration::from_secs(6);
const SECOND: Duration = Duration::from_secs(1);
const DELAY: Duration = Duration::from_millis(10);

fn start() -> (World, [Cluster; 4]) {
    let mut world = World::with_delay(DELAY);
    let nodes = [world.seat(1), world.seat(2), world.seat(3), world.observer()];
    (world, nodes)
}

#[test]
fn only_sets_with_the_ttl_keep_a_key() {
    let (mut world, nodes) = start();
    for (revision, node) in (0..).zip(&nodes) {
        let chosen = world.run(node.set("k", &revision).ttl(TTL)).unwrap();
        assert_eq!((chosen.generation().0, chosen.revision()), (0, Some(revision)));
        assert_eq!(world.run(node.expiry(chosen.found())).unwrap().ttl, Some(TTL));
        world.pass(TTL - SECOND);
    }
    assert_eq!(world.run(nodes[0].set("k", &0)).unwrap().generation().0, 0);
    world.pass(2 * SECOND);
    assert_eq!(world.run(nodes[1].get("k")), Ok(None));
    assert_eq!(world.run(nodes[1].set("k", &0).ttl(2 * TTL)).unwrap().generation().0, 1);
}

#[test]
fn a_refused_set_renews_nothing() {
    let (mut world, [node, _others @ ..]) = start();
    let holder = world.run(node.lock("lock").ttl(TTL)).unwrap().detach();
    world.run(node.set("held", &1).bound_to_peer(holder)).unwrap();
    world.run(node.set("parent", &1).ttl(TTL)).unwrap();
    world.run(node.set("child", &1).bound_to_key("parent")).unwrap();
    world.pass(TTL / 2);
    let sets = [("held", TTL), ("child", TTL), ("parent", 2 * TTL)];
    for (key, ttl) in sets {
        assert_eq!(world.run(node.set(key, &2).ttl(ttl)).unwrap_err().code(), "InvalidArgument", "{key}");
    }
    world.pass(TTL / 2 + SECOND);
    for (key, _) in sets {
        assert_eq!(world.run(node.get(key)), Ok(None), "{key}");
    }
}

/// Asserts that the key expires after about `time`.
fn assert_lasts(world: &mut World, node: &Cluster, time: Duration) {
    world.pass(time - SECOND);
    assert!(world.run(node.get("k")).unwrap().is_some());
    world.pass(2 * SECOND);
    assert_eq!(world.run(node.get("k")), Ok(None));
}

#[test]
fn a_changed_ttl_applies_at_every_node() {
    let (mut world, nodes) = start();
    world.network.intercept(|_, to, _| u32::from(to == "seat 3") * 10 * DELAY);
    for (step, ttl) in [2 * TTL, TTL / 2].into_iter().cycle().take(6).enumerate() {
        let first = world.run(nodes[0].set("k", &0).ttl(TTL)).unwrap();
        world.pass(SECOND);
        let changed = world.run(nodes[3].set("k", &1).change_ttl(ttl)).unwrap();
        assert_eq!(changed.generation(), first.generation());
        match step % 3 {
            0 => assert_eq!(world.run(nodes[2].expiry(first.found())).unwrap().ttl, Some(ttl)),
            1 => assert!(world.run(nodes[2].set("k", &2).ttl(ttl)).is_ok()),
            _ => assert!(world.run(nodes[2].set("k", &2).ttl(TTL)).is_err()),
        }
        assert_lasts(&mut world, &nodes[1], ttl);
    }
}

#[test]
fn concurrent_updates_count_and_renew() {
    let (mut world, nodes) = start();
    let increment =
        |node: &Cluster| node.update("k", |n: Option<u32>| n.unwrap_or(0) + 1).ttl(TTL).into_future();
    for _ in 0..3 {
        world.pass(TTL - SECOND);
        world.run(try_join_all(nodes.iter().cycle().take(12).map(increment))).unwrap();
    }
    assert_eq!(world.run(nodes[0].get("k")).unwrap().unwrap().value(), Ok(36));
    assert_lasts(&mut world, &nodes[0], TTL);
}

#[test]
fn lost_and_failed_writes_renew_nothing() {
    let (mut world, [node, _others @ ..]) = start();
    let first = world.run(node.put("k", &1).mutable().ttl(TTL)).unwrap().version();
    world.pass(TTL / 2);
    assert!(world.run(node.swap("k", first, &2).ttl(TTL)).unwrap().unwrap().won());
    world.pass(TTL / 2);
    assert!(!world.run(node.swap("k", first, &3).change_ttl(2 * TTL)).unwrap().unwrap().won());
    assert!(!world.run(node.put("k", &3).mutable().ttl(TTL)).unwrap().won());
    assert!(world.run(node.update("k", |_| String::new()).ttl(TTL)).is_err());
    assert_lasts(&mut world, &node, TTL / 2);
}

#[test]
fn a_late_retry_of_a_swap_only_extends_the_ttl() {
    let (mut world, [node, _others @ ..]) = start();
    for (lane, ttl) in [(1, 2 * TTL), (2, TTL / 2)] {
        let (version, id) =
            (world.run(node.set("k", &1).ttl(TTL)).unwrap().version(), SwapId::first([lane; 16]));
        // Stands for a first try that stopped after its write.
        world.run(node.swap("k", version, &2).id(id)).unwrap();
        world.run(node.set("k", &3).ttl(TTL)).unwrap();
        world.pass(TTL / 2);
        assert!(world.run(node.swap("k", version, &2).change_ttl(ttl).retry(id)).unwrap().unwrap().won());
        assert_lasts(&mut world, &node, ttl.max(TTL));
    }
}

#[test]
fn a_swap_of_a_future_version_checks_the_ttl() {
    let (mut world, [node, _others @ ..]) = start();
    let version = world.run(node.set("k", &1).ttl(TTL)).unwrap().version();
    let swapped = world.run(node.swap("k", KeyVersion { revision: 1, ..version }, &2).ttl(2 * TTL));
    assert_eq!(swapped.unwrap_err().code(), "InvalidArgument");
}

#[test]
fn a_swap_does_not_win_a_key_that_it_has_not_checked() {
    for rival_ttl in [None, Some(TTL / 2)] {
        let (mut world, [near, _two, _three, far]) = start();
        world.pass(3 * SECOND);
        world.network.intercept(|from, _, _| u32::from(from == "observer") * SECOND / 2);
        let first = KeyVersion { generation: Generation(0), revision: 0 };
        let swap = world.begin(far.swap("k", first, &2).ttl(TTL));
        // The swap has read a vacant key.
        world.pass(SECOND / 2 + 10 * DELAY);
        let set = near.set("k", &1);
        world.run(if let Some(ttl) = rival_ttl { set.ttl(ttl) } else { set }).unwrap();
        world.pass(2 * SECOND);
        assert_eq!(world.run(near.get("k")).unwrap().unwrap().value(), Ok(1));
        assert_eq!(swap.take(), Ok(None));
    }
}

#[test]
fn concurrent_sets_share_one_entry() {
    let (mut world, nodes) = start();
    let sets = nodes.iter().cycle().take(12).map(|node| node.set("k", &1).ttl(TTL).into_future());
    let all = world.run(try_join_all(sets)).unwrap();
    assert!(all.iter().all(|chosen| chosen.won() && chosen.generation().0 == 0));
    world.pass(TTL - SECOND);
    assert!(world.run(nodes[0].get("k")).unwrap().is_some());
}

#[test]
fn a_set_that_races_with_the_expiry_lasts_its_ttl() {
    let (mut world, nodes) = start();
    let mut generations = Vec::new();
    for step in 0..40 {
        let node = &nodes[step as usize % nodes.len()];
        world.run(node.set(&step, &1).ttl(SECOND)).unwrap();
        world.pass(SECOND - 15 * DELAY + step * DELAY);
        let set = world.begin(node.set(&step, &2).ttl(SECOND));
        world.pass(SECOND - 5 * DELAY);
        generations.push(set.take().unwrap().generation());
        assert_eq!(world.run(nodes[0].get(&step)).unwrap().unwrap().value(), Ok(2));
    }
    assert!(generations.first() < generations.last(), "both sides of the race occur");
}

#[test]
fn an_erase_frees_the_session() {
    let (mut world, [node, _others @ ..]) = start();
    let all = ["a", "b", "c"].map(|key| world.run(node.set(key, &1).ttl(TTL)).unwrap());
    assert_eq!(world.run(node.erase("a")), Ok(true));
    assert_eq!(world.run(node.erase("b").if_version(all[1].version())), Ok(true));
    assert_eq!(world.run(node.erase_prefix("c")).unwrap().erased, ["c"]);
    for chosen in all {
        assert_eq!(world.run(node.session_info(chosen.found().owner().unwrap())), Ok(None));
    }
}

#[test]
fn the_key_ends_with_its_bucket() {
    let (mut world, [node, _others @ ..]) = start();
    world.run(node.create_bucket("b", BucketKind::Droppable)).unwrap();
    world.run(node.set("k", &1).ttl(TTL).bucket("b")).unwrap();
    assert_eq!(world.run(node.drop_bucket("b")), Ok(true));
    assert_eq!(world.run(node.get("k").bucket("b")), Ok(None));
}

#[test]
fn an_erase_by_prefix_covers_every_page_and_needs_a_quorum() {
    let (mut world, [node, second, third, observer]) = start();
    let keys = Vec::from_iter((0..1_100).map(|n| format!("p/{n}")));
    for batch in keys.chunks(100) {
        world.run(try_join_all(batch.iter().map(|key| node.set(key, &1).into_future()))).unwrap();
    }
    assert_eq!(world.run(observer.erase_prefix("p/")).unwrap().erased, keys);
    assert!(world.run(node.erase_prefix("p/")).unwrap().erased.is_empty());
    world.run(async move { (second.leave().await, third.leave().await) });
    assert!(matches!(world.run(node.erase_prefix("p/").timeout(TTL)), Err(Error::NoQuorum { .. })));
}
