//! A distant client writes a key with a sliding expiry, beside a near rival that never stops.

use std::future::IntoFuture;
use std::time::Duration;

use futures::future::try_join_all;
use paxoskv_core::{Cluster, Error};

use paxoskv_support::virtual_time::{World, test};

const TTL: Duration = Duration::from_secs(60);
const ROUND_TRIP: Duration = Duration::from_millis(40);

fn start(far: &'static str) -> (World, [Cluster; 4]) {
    let mut world = World::with_delay(ROUND_TRIP / 40);
    world.network.intercept(move |from, to, _| u32::from(from == far || to == far) * ROUND_TRIP / 2);
    let nodes = [world.seat(1), world.seat(2), world.seat(3), world.observer()];
    world.pass(Duration::from_secs(3));
    world.run(nodes[0].set("k", &0).ttl(TTL)).unwrap();
    (world, nodes)
}

/// Makes each node the distant one, so that the home seats of the key and of its session are near and far.
fn assert_finishes(
    round_trips: u32,
    rival: impl AsyncFn(&Cluster) + Copy + 'static,
    call: impl AsyncFn(&Cluster) -> Result<(), Error> + Copy + 'static,
) {
    for (index, name) in ["seat 1", "seat 2", "seat 3", "observer"].into_iter().enumerate() {
        let (mut world, nodes) = start(name);
        let (far, near) = (nodes[index].clone(), nodes[(index + 1) % 3].clone());
        world.begin(async move {
            loop {
                rival(&near).await;
            }
        });
        world.pass(2 * ROUND_TRIP);
        let call = world.begin(async move { call(&far).await });
        for _ in (0..round_trips).take_while(|_| !call.is_done()) {
            world.pass(ROUND_TRIP);
        }
        assert!(call.is_done(), "starved at {name}");
        assert_eq!(call.take(), Ok(()), "{name}");
    }
}

async fn set(node: &Cluster) -> Result<(), Error> {
    node.set("k", &1).ttl(TTL).await.map(drop)
}

async fn setter(node: &Cluster) {
    set(node).await.unwrap();
}

async fn eraser(node: &Cluster) {
    set(node).await.unwrap();
    node.erase("k").await.unwrap();
}

async fn renew(node: &Cluster) -> Result<(), Error> {
    node.renew_session(node.owner("k").await?.unwrap()).await.map(drop)
}

#[test]
fn set_finishes_beside_sets() {
    assert_finishes(15, setter, set);
}

#[test]
fn set_finishes_beside_erases() {
    assert_finishes(40, eraser, set);
}

#[test]
fn renewal_finishes_beside_sets() {
    assert_finishes(10, setter, renew);
}

#[test]
fn update_finishes_beside_sets_and_erases() {
    let update = async |node: &Cluster| node.update("k", |_| 2).ttl(TTL).await.map(drop);
    assert_finishes(15, setter, update);
    assert_finishes(40, eraser, update);
}

#[test]
fn loop_of_swaps_finishes_beside_sets() {
    assert_finishes(40, setter, async |node| {
        let mut version = node.get("k").await?.unwrap().version();
        while let Some(lost) = node.swap("k", version, &2).ttl(TTL).await?.filter(|swap| !swap.won()) {
            version = lost.version();
        }
        Ok(())
    });
}

#[test]
fn change_finishes_beside_renewals_and_changes() {
    let change = async |node: &Cluster| node.set("k", &2).change_ttl(2 * TTL).await.map(drop);
    assert_finishes(20, async |node| renew(node).await.unwrap(), change);
    assert_finishes(20, async |node| drop(node.set("k", &1).change_ttl(TTL).await.unwrap()), change);
}

#[test]
fn growing_set_passes_a_silent_seat() {
    for silent in ["seat 1", "seat 2", "seat 3"] {
        let (mut world, [_seats @ .., observer]) = start("");
        world.network.intercept(move |_, to, _| u32::from(to == silent) * TTL);
        for value in ["long", "longer"] {
            world.run(observer.set("k", value).ttl(TTL).timeout(10 * ROUND_TRIP)).unwrap();
        }
    }
}

#[test]
fn concurrent_sets_share_renewals() {
    let (mut world, nodes) = start("");
    let sets = nodes.iter().cycle().take(100).map(|node| node.set("k", &1).ttl(TTL).into_future());
    let requests = || nodes.iter().map(|node| node.counters().requests).sum::<u64>();
    let before = requests();
    world.run(try_join_all(sets)).unwrap();
    assert!(requests() - before < 7 * 100, "{} requests", requests() - before);
}
