//! Watches report the lack of a quorum.

use std::future::ready;
use std::time::Duration;

use futures::{StreamExt, TryStreamExt};
use paxoskv_core::Watched;

use paxoskv_support::virtual_time::{World, test};

#[test]
fn watches_report_each_change_of_the_quorum_at_seats_and_observers() {
    let mut world = World::new();
    let nodes = [world.seat(1), world.observer()];
    let mut watches = Vec::new();
    for node in &nodes {
        let key = node.watch("a").map_ok(drop).boxed();
        for watch in [key, node.election("e").observe().map_ok(drop).boxed()] {
            let reports = node.with_quorum(watch).try_filter(|item| ready(*item != Watched::Change(())));
            watches.push(world.begin(reports.take(3).try_collect::<Vec<_>>()));
        }
    }
    world.pass(Duration::from_secs(5));
    let others = [world.seat(2), world.seat(3)];
    world.pass(Duration::from_secs(5));
    others.into_iter().for_each(|seat| world.run(async move { seat.leave().await }));
    world.pass(Duration::from_secs(2));
    for watch in watches {
        assert_eq!(watch.take().unwrap(), [Watched::NoQuorum, Watched::Quorum, Watched::NoQuorum]);
    }
}

#[test]
fn an_observer_has_time_to_connect_before_it_reports_a_loss() {
    let mut world = World::new();
    let observer = world.observer();
    let first = world.begin(observer.with_quorum(observer.watch("a")).take(1).try_collect::<Vec<_>>());
    world.pass(Duration::from_secs(2));
    assert!(!first.is_done());
    world.pass(Duration::from_secs(2));
    assert_eq!(first.take(), Ok(vec![Watched::NoQuorum]));
}
