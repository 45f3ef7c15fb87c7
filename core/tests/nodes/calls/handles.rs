//! Watches, erases and the node's own session.

use std::time::Duration;

use futures::StreamExt;
use paxoskv_core::Cluster;
use paxoskv_support::virtual_time::World;

/// A single-seat cluster with slow writes, so that calls overlap.
fn world() -> (World, Cluster) {
    let mut world = World::new();
    let cluster = world.slow(Duration::from_millis(50));
    (world, cluster)
}

/// The initial listing spans several pages, and an entry can end before the next page is fetched.
#[test]
fn a_prefix_watch_reports_an_erase_during_its_listing() {
    let mut world = World::new();
    let cluster = world.slow(Duration::ZERO);
    for n in 0..1_500 {
        world.run(cluster.put(&n, "there").erasable()).unwrap();
    }
    let mut states = cluster.watch_prefix("");
    let (first, mut states) = world.run(async move { (states.next().await, states) });
    let (first, _) = first.unwrap().unwrap();
    assert!(world.run(cluster.erase(first.clone())).unwrap());
    let notified = world.run(async move {
        loop {
            let (key, state) = states.next().await.unwrap().unwrap();
            if key == first && state.found.is_none() {
                return state.generation;
            }
        }
    });
    assert_eq!(notified.0, 1);
}

#[test]
fn an_erase_of_one_generation_is_safe_to_repeat() {
    let (mut world, cluster) = world();
    let first = world.run(cluster.put("a", "one").erasable()).unwrap();
    let erase = || cluster.erase("a").only(first.generation());
    assert!(world.run(erase()).unwrap());
    world.run(cluster.put("a", "two").erasable()).unwrap();
    assert!(!world.run(erase()).unwrap());
    assert!(world.run(cluster.get("a")).unwrap().is_some());
}

#[test]
fn concurrent_callers_share_the_own_session() {
    let (mut world, cluster) = world();
    let [one, other] = [(); 2].map(|()| world.begin(cluster.session()));
    assert!(!one.is_done() && !other.is_done());
    world.pass(Duration::from_secs(1));
    assert_eq!(one.take().unwrap().id(), other.take().unwrap().id());
}

#[test]
fn a_session_that_lost_the_race_is_closed() {
    let (mut world, cluster) = world();
    let sessions = [(); 2].map(|()| world.begin(cluster.session()));
    world.pass(Duration::from_secs(1));
    let own = sessions.map(|begun| begun.take().unwrap())[0].id();
    let mut other = own;
    other.n = 1 - own.n;
    assert_eq!(world.run(cluster.monitor(other).timeout(Duration::from_secs(1))), Ok(()));
    let alive = world.run(cluster.monitor(own).timeout(Duration::from_secs(1)));
    assert_eq!(alive.unwrap_err().code(), "Timeout");
}
