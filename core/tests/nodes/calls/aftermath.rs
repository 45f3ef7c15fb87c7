//! Calls that have returned or timed out do not slow later ones.

use std::time::Duration;

use futures::StreamExt;
use futures::future::{join_all, try_join_all};
use paxoskv_core::transport::Event;
use paxoskv_core::wire::write_frame;
use paxoskv_core::{Cluster, Settings, Timer};

use paxoskv_support::virtual_time::{World, test};

const MS: Duration = Duration::from_millis(1);

fn cluster() -> (World, [Cluster; 4]) {
    let mut world = World::with_delay(MS);
    let nodes = [world.seat(1), world.seat(2), world.seat(3), world.observer()];
    world.pass(5_000 * MS);
    (world, nodes)
}

/// The time for a node to set three keys at once.
fn time_of_sets(world: &mut World, node: &Cluster) -> Duration {
    let began = world.timer.now();
    world.run(try_join_all((0..3).map(|key| node.set(&key, &0).into_future()))).unwrap();
    world.timer.now() - began
}

#[test]
fn a_set_does_not_wait_for_the_turn_of_an_earlier_call() {
    for (at, replaced) in [(0, 0), (0, 2), (3, 1)] {
        let (mut world, nodes) = cluster();
        for _ in 0..6 {
            assert!(time_of_sets(&mut world, &nodes[at]) <= 20 * MS);
            world.pass(3_000 * MS);
            world.run(nodes[1].erase(&replaced)).unwrap();
            world.run(nodes[1].set(&replaced, &0)).unwrap();
            world.pass(3_000 * MS);
        }
    }
}

#[test]
fn calls_that_timed_out_in_a_slow_cluster_leave_no_turns() {
    let (mut world, nodes) = cluster();
    time_of_sets(&mut world, &nodes[0]);
    world.pass(100 * MS);
    let usual = time_of_sets(&mut world, &nodes[0]);
    world.network.intercept(|_, _, _| 400 * MS);
    for n in 0..150 {
        world.begin(nodes[n % 4].set(&(n / 4 % 3), &1).timeout(2_000 * MS));
        world.pass(70 * MS);
    }
    world.network.intercept(|_, _, _| Duration::ZERO);
    world.pass(4_000 * MS);
    assert!(time_of_sets(&mut world, &nodes[0]) <= 2 * usual);
}

#[test]
fn sets_and_updates_succeed_beside_erases_over_uneven_links() {
    let (mut world, nodes) = cluster();
    world.network.intercept(|from, to, _| match (from, to) {
        ("seat 1", "seat 3") | ("seat 2", "seat 1") => 7 * MS,
        _ => Duration::ZERO,
    });
    let (erasers, timer) = (nodes.clone(), world.timer.clone());
    world.begin(async move {
        for (node, pause) in erasers.iter().cycle().zip((0..23).cycle()) {
            node.erase("key").await.unwrap();
            timer.sleep_until(timer.now() + pause * MS).await;
        }
    });
    world.run(join_all(nodes.map(|node| async move {
        for _ in 0..60 {
            node.set("key", &0).await.unwrap();
            node.update("key", |count: Option<u32>| count.unwrap_or(0) + 1).await.unwrap();
        }
    })));
}

#[test]
fn a_waiter_whose_withdrawal_was_lost_delays_nobody() {
    let (mut world, nodes) = cluster();
    let holder = world.run(nodes[0].lock("job")).unwrap();
    let waiter = world.begin(nodes[2].lock("job").timeout(200 * MS));
    world.pass(150 * MS);
    world.network.intercept(|from, to, event| {
        if let ("seat 3", "seat 1", Event::Frame { bytes, .. }) = (from, to, event) {
            *bytes = write_frame(&[]);
        }
        Duration::ZERO
    });
    world.pass(100 * MS);
    world.network.intercept(|_, _, _| Duration::ZERO);
    assert!(waiter.take().is_err());
    world.run(holder.release()).unwrap();
    world.pass(3_000 * MS);
    let began = world.timer.now();
    let _next = world.run(nodes[0].lock("job")).unwrap();
    assert!(world.timer.now() - began <= 10 * MS);
}

/// The report of seat 3 arrives after the listing has finished, and names rows that are about to be freed.
#[test]
fn a_listing_leaves_no_reads_behind() {
    let mut world = World::with_delay(MS / 4);
    world.settings = Settings { keep_names_for: 2_000 * MS, ..Settings::default() };
    world.network.intercept(|from, to, _| u32::from(from == "seat 3" || to == "seat 3") * 2 * MS);
    let [node, _two, _three] = [1, 2, 3].map(|seat| world.seat(seat));
    world.pass(8_000 * MS);
    for _ in 0..5 {
        let session = world.run(node.open_session().ttl(10_000 * MS)).unwrap();
        world.run(session.close()).unwrap();
    }
    world.pass(20 * MS);
    assert_eq!(world.run(node.keys("").count()), 0);
    let before = node.counters().quorum_reads;
    world.pass(20_000 * MS);
    assert_eq!(node.counters().quorum_reads, before);
}
