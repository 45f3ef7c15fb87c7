//! A node's watchers of one key share a request.

use std::time::Duration;

use futures::{FutureExt, StreamExt};
use paxoskv_core::{Cluster, Error, Settings, Watch};

use paxoskv_support::virtual_time::{World, test};

/// A node with capacity for two watch requests.
fn node() -> (World, Cluster) {
    let mut world = World::with(Settings { max_requests: 2, ..Settings::default() });
    let node = world.slow(Duration::ZERO);
    (world, node)
}

/// A watch that has requested its second state, and is not being polled.
fn waiting(world: &mut World, node: &Cluster, key: &str) -> Watch {
    let (first, mut watch) = world.run(node.watch(key).into_future());
    assert!(first.unwrap().is_ok() && watch.next().now_or_never().is_none());
    watch
}

async fn value(mut watch: Watch) -> Result<u8, Error> {
    watch.next().await.unwrap()?.found.unwrap().value()
}

#[test]
fn watchers_share_a_request_although_its_sender_stops() {
    let (mut world, node) = node();
    for round in 0..3 {
        let (dropped, idle) = (waiting(&mut world, &node, "a"), waiting(&mut world, &node, "a"));
        let others =
            [(); 20].map(|()| waiting(&mut world, &node, "a")).map(|watch| world.begin(value(watch)));
        world.pass(Duration::from_secs(1));
        drop(dropped);
        world.run(node.set("a", &round)).unwrap();
        world.pass(Duration::from_secs(1));
        assert!(others.into_iter().all(|other| other.take() == Ok(round)));
        assert_eq!(world.run(value(idle)), Ok(round));
    }
}

#[test]
fn the_last_watcher_cancels_the_request() {
    let (mut world, node) = node();
    let watches = ["a", "a", "b"].map(|key| waiting(&mut world, &node, key));
    assert_eq!(world.run(node.get("c")).unwrap_err().code(), "Overloaded");
    drop(watches);
    assert_eq!(world.run(node.get("c")), Ok(None));
}
