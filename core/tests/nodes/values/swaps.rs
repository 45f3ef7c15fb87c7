//! Mutable keys through the handle.

use std::time::Duration;

use futures::{StreamExt, TryStreamExt};
use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::{Cluster, Error, Generation, KeyVersion, Settings, Storage, SwapId};

use paxoskv_support::virtual_time::{World, test};

fn nodes(world: &mut World) -> [Cluster; 4] {
    [world.seat(1), world.seat(2), world.seat(3), world.observer()]
}

fn version(generation: u64, revision: u64) -> KeyVersion {
    KeyVersion { generation: Generation(generation), revision }
}

fn increment(count: Option<u64>) -> u64 {
    count.unwrap_or(0) + 1
}

#[test]
fn a_swap_wins_only_with_the_current_version() {
    let mut world = World::new();
    for (key, node) in nodes(&mut world).iter().enumerate() {
        let swap = |expected, value: u8| node.swap(&key, expected, &value);
        assert_eq!(world.run(swap(version(0, 0), 1)), Ok(None));
        assert_eq!(world.run(node.put(&key, &0).mutable()).unwrap().revision(), Some(0));
        let won = world.run(swap(version(0, 0), 1)).unwrap().unwrap();
        assert_eq!((won.won(), won.version(), won.value()), (true, version(0, 1), Ok(1)));
        for wrong in [version(0, 0), version(0, 2), version(1, 1), version(u64::MAX, u64::MAX)] {
            let lost = world.run(swap(wrong, 2)).unwrap().unwrap();
            assert_eq!((lost.won(), lost.found()), (false, won.found()));
        }
        assert_eq!(world.run(node.erase(&key).if_version(version(0, 0))), Ok(false));
        assert_eq!(world.run(node.erase(&key).if_version(version(0, 1))), Ok(true));
        assert_eq!(world.run(swap(version(0, 1), 3)), Ok(None));
        assert_eq!(world.run(node.set(&key, &4)).unwrap().version(), version(1, 0));
        assert!(!world.run(swap(version(0, 0), 5)).unwrap().unwrap().won());
        assert_eq!(world.run(node.set(&key, &6)).unwrap().version(), version(1, 1));
    }
}

#[test]
fn a_write_once_key_never_changes() {
    let mut world = World::new();
    let nodes = nodes(&mut world);
    world.run(nodes[0].put("permanent", &1)).unwrap();
    world.run(nodes[0].put("erasable", &1).erasable()).unwrap();
    for (node, key) in nodes.iter().flat_map(|node| [(node, "permanent"), (node, "erasable")]) {
        assert_eq!(world.run(node.swap(key, version(0, 0), &2)), Err(Error::WriteOnce));
        assert_eq!(world.run(node.set(key, &2)), Err(Error::WriteOnce));
        assert_eq!(world.run(node.update(key, increment)), Err(Error::WriteOnce));
        let found = world.run(node.get(key)).unwrap().unwrap();
        assert_eq!((found.value(), found.revision()), (Ok(1), None));
    }
}

#[test]
fn sixteen_clients_count_exactly() {
    let mut world = World::new();
    let nodes = nodes(&mut world);
    let clients = nodes.iter().cycle().take(16).cloned().map(|node| async move {
        let mut counts = Vec::new();
        for _ in 0..10 {
            counts.push(node.update("count", increment).await.unwrap().value::<u64>().unwrap());
        }
        counts
    });
    let mut counts = world.run(futures::future::join_all(clients.collect::<Vec<_>>())).concat();
    counts.sort_unstable();
    assert_eq!(counts, (1..=160).collect::<Vec<_>>());
}

#[test]
fn exactly_one_conditional_erase_wins() {
    let mut world = World::new();
    let nodes = nodes(&mut world);
    for key in 0..12 {
        let put = nodes[0].put(&key, &1).erasable();
        world.run(if key % 2 == 0 { put.mutable() } else { put }).unwrap();
        let erases = nodes.each_ref().map(|node| node.erase(&key).only(Generation(0)).into_future());
        let erased = world.run(futures::future::try_join_all(erases)).unwrap();
        assert_eq!(erased.iter().filter(|erased| **erased).count(), 1);
        assert_eq!(world.run(nodes[3].get(&key)), Ok(None));
    }
}

#[test]
fn watchers_see_each_value_and_no_vacancy_until_the_erase() {
    let mut world = World::new();
    let nodes = nodes(&mut world);
    world.run(nodes[0].set("a", &0)).unwrap();
    let streams = [nodes[3].watch("a").boxed(), nodes[1].watch_prefix("").map_ok(|(_, state)| state).boxed()];
    let watchers = streams.map(|states| {
        let values = states.map(|state| state.unwrap().found.map(|found| found.value::<u8>().unwrap()));
        world.begin(values.take(4).collect::<Vec<_>>())
    });
    for value in [1, 2] {
        world.run(nodes[2].set("a", &value)).unwrap();
    }
    world.run(nodes[2].erase("a").if_version(version(0, 2))).unwrap();
    watchers.iter().for_each(|seen| assert_eq!(seen.take(), [Some(0), Some(1), Some(2), None]));
}

#[test]
fn a_swap_keeps_the_session_and_the_fencing_token() {
    let mut world = World::new();
    let nodes = nodes(&mut world);
    let [session, other] = [3, 1].map(|node| world.run(nodes[node].open_session()).unwrap());
    world.run(nodes[3].set("leader", &1).bound_to(&session)).unwrap();
    let set = world.run(nodes[3].set("leader", &2).bound_to(&session)).unwrap();
    assert_eq!((set.found().owner(), set.version()), (Some(session.id()), version(0, 1)));
    let refused = world.run(nodes[1].set("leader", &3).bound_to(&other));
    assert_eq!(refused.unwrap_err().code(), "InvalidArgument");
    world.run(session.close()).unwrap();
    assert_eq!(world.run(nodes[0].get("leader")), Ok(None));
}

#[test]
fn compaction_keeps_mutable_keys_and_deletes_ended_sessions() {
    let second = Duration::from_secs(1);
    let mut world = World::with(Settings { keep_names: 10, keep_names_for: second, ..Settings::default() });
    let nodes = nodes(&mut world);
    for _ in 0..40 {
        drop(world.run(nodes[0].open_session().ttl(second)).unwrap());
    }
    for (count, node) in (0..20).zip(nodes.iter().cycle()) {
        assert_eq!(world.run(node.update("count", increment)).unwrap().version(), version(0, count));
        world.pass(second);
    }
    assert!(world.run(nodes[0].status()).unwrap().epoch.0 > 0, "a compaction starts an epoch");
    assert!(nodes[0].counters().keys < 20);
}

#[test]
fn clients_at_the_home_seat_do_not_starve_the_others() {
    let mut world = World::new();
    let nodes = nodes(&mut world);
    world.run(nodes[0].set("count", &0)).unwrap();
    let clients = nodes.iter().cycle().take(16).cloned().map(|node| async move {
        let mut wins = 0;
        while node.update("count", increment).await.unwrap().revision() < Some(1_000) {
            wins += 1;
        }
        wins
    });
    let wins = world.run(futures::future::join_all(clients.collect::<Vec<_>>()));
    assert!(wins.iter().all(|wins| *wins > 0), "{wins:?}");
}

#[test]
fn another_node_reports_the_true_result_of_a_repeated_swap_or_erase() {
    let mut world = World::new();
    let [one, _two, _three, other] = [world.seat(1), world.seat(2), world.seat(3), world.observer()];
    let [winner, loser] = [1, 2].map(|n| SwapId::first([n; 16]));
    let mut last = world.run(one.set("a", &0)).unwrap().version();
    let swap = {
        let first = last;
        move |node: &Cluster| node.swap("a", first, &1)
    };
    assert!(world.run(swap(&one).id(winner)).unwrap().unwrap().won());
    for _ in 0..2 {
        for id in [winner, loser] {
            for repeat in [swap(&other).retry(id), swap(&other).id(id)] {
                assert_eq!(world.run(repeat).unwrap().unwrap().won(), id == winner);
            }
        }
        last = world.run(one.set("a", &2)).unwrap().version();
    }
    assert_eq!(last.revision, 3);

    assert_eq!(world.run(one.erase("a").id(loser)).unwrap_err().code(), "InvalidArgument");
    assert_eq!(world.run(one.erase("a").if_version(last).id(winner.next())), Ok(true));
    for _ in 0..2 {
        for id in [winner, loser] {
            let erase = || other.erase("a").if_version(last);
            for repeat in [erase().retry(id.next()), erase().id(id.next())] {
                assert_eq!(world.run(repeat), Ok(id == winner));
            }
        }
        world.run(one.set("a", &3)).unwrap();
    }
}

#[test]
fn swaps_add_no_records() {
    let records_after = |swaps: u32| {
        let (mut world, mut storage) = (World::new(), MemoryStorage::new());
        let builder = Cluster::builder("test").cluster_size(1).seat(1).storage(storage.clone());
        let node = world.spawn(builder.timer(world.timer.clone()).entropy([1; 32]).build());
        (0..=swaps).for_each(|n| drop(world.run(node.set("a", &n)).unwrap()));
        world.run(async move {
            node.leave().await;
            storage.open().await.unwrap().records.len()
        })
    };
    assert_eq!(records_after(1_100), records_after(2));
}
