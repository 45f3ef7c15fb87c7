//! Tests of call cleanup, watches, erases and the node's own session.

use std::time::Duration;

use futures::{FutureExt, StreamExt};

use crate::Cluster;
use crate::virtual_time::World;

/// A single-seat cluster with slow writes, so that calls overlap.
fn world() -> (World, Cluster) {
    let mut world = World::new();
    let cluster = world.slow(Duration::from_millis(50));
    (world, cluster)
}

#[test]
fn what_is_polled_and_dropped_leaves_nothing_behind() {
    let (mut world, cluster) = world();
    let lock = world.run(cluster.lock("a")).unwrap();
    let mut statuses = cluster.statuses();
    world.run(async move { drop(statuses.next().await) });
    let before = cluster.shared.published.waiting();
    for _ in 0..100_000 {
        assert!(lock.lost().now_or_never().is_none());
        let mut changes = cluster.statuses();
        assert!(changes.next().now_or_never().is_some());
        assert!(changes.next().now_or_never().is_none());
    }
    assert_eq!(cluster.shared.published.waiting(), before);
}

/// The initial listing spans several pages, and an entry can end before the next page is fetched.
#[test]
fn a_watcher_of_many_keys_is_told_of_one_that_ends_while_it_begins() {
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
fn the_own_session_is_one_however_many_ask_at_once() {
    let (mut world, cluster) = world();
    let [one, other] = [(); 2].map(|()| world.begin(cluster.session()));
    assert!(!one.is_done() && !other.is_done());
    world.pass(Duration::from_secs(1));
    assert_eq!(one.take().unwrap().id(), other.take().unwrap().id());
}

/// The node's own session has ended, and two threads race to install a replacement.
#[cfg(not(target_family = "wasm"))]
#[test]
fn of_two_threads_that_open_the_own_session_one_is_first() {
    use std::sync::{Arc, mpsc};

    use crate::types::{Incarnation, NodeId, SessionId};

    let session = |n| SessionId { incarnation: Incarnation { node: NodeId([1; 16]), boot: 1 }, n };
    let has_ended = move |id| id == session(0);
    let own = Arc::new(super::OwnSession::default());
    own.settle(Some(session(0)), has_ended);
    let (sender, settled) = mpsc::channel();
    let one = own.settle(Some(session(1)), |id| {
        let own = own.clone();
        std::thread::spawn(move || sender.send(own.settle(Some(session(2)), has_ended)));
        // The second thread must block until this closure returns.
        assert!(settled.recv_timeout(Duration::from_millis(50)).is_err(), "it did not block");
        has_ended(id)
    });
    assert_eq!((one, settled.recv().unwrap()), (Some(session(1)), Some(session(1))));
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
