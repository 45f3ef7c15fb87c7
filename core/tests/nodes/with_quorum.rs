//! Watches report the lack of a quorum.

use std::time::Duration;

use futures::{StreamExt, TryStreamExt};
use paxoskv_core::Watched;

use crate::virtual_time::{World, test};

#[test]
fn watches_report_each_change_of_the_quorum_at_seats_and_observers() {
    let mut world = World::new();
    let nodes = [world.seat(1), world.observer()];
    let mut watches = Vec::new();
    for node in &nodes {
        let key = node.watch("a").map_ok(drop).boxed();
        for watch in [key, node.election("e").observe().map_ok(drop).boxed()] {
            watches.push(world.begin(node.with_quorum(watch).take(4).try_collect::<Vec<_>>()));
        }
    }
    let others = [world.seat(2), world.seat(3)];
    world.pass(Duration::from_secs(5));
    others.into_iter().for_each(|seat| world.run(async move { seat.leave().await }));
    world.pass(Duration::from_secs(2));
    for watch in watches {
        assert_eq!(
            watch.take().unwrap(),
            [Watched::NoQuorum, Watched::Quorum, Watched::Change(()), Watched::NoQuorum]
        );
    }
}
