//! Updates whose function can decline.

use std::time::Duration;

use futures::future::try_join_all;
use paxoskv_core::{Chosen, Error, Settings};

use paxoskv_support::fleet::Fleet;
use paxoskv_support::virtual_time::{World, test};

const TTL: Duration = Duration::from_secs(10);

fn take_one(stock: Option<u32>) -> Option<u32> {
    stock?.checked_sub(1)
}

#[test]
fn declining_writes_nothing() {
    let mut world = World::new();
    let node = world.slow(Duration::ZERO);
    assert_eq!(world.run(node.update_if("k", take_one)), Ok(None));
    assert_eq!(world.run(node.get("k")), Ok(None));

    let created = world.run(node.update_if("k", |_| Some(0))).unwrap().unwrap();
    let declined = world.run(node.update_if("k", take_one)).unwrap().unwrap();
    assert_eq!((created.won(), declined.won(), declined.found()), (true, false, created.found()));
    assert_eq!(world.run(node.get("k")).unwrap().as_ref(), Some(created.found()));

    world.run(node.put("once", 1)).unwrap();
    assert_eq!(world.run(node.update_if("once", take_one)), Err(Error::WriteOnce));
}

#[test]
fn declining_does_not_renew_a_ttl() {
    let mut world = World::new();
    let node = world.slow(Duration::ZERO);
    world.run(node.set("k", 0).ttl(TTL)).unwrap();
    world.pass(TTL * 3 / 4);
    assert!(!world.run(node.update_if("k", take_one).ttl(TTL)).unwrap().unwrap().won());
    world.pass(TTL * 3 / 4);
    assert_eq!(world.run(node.update_if("k", take_one).ttl(TTL)), Ok(None));
}

#[test]
fn rivals_take_exactly_the_stock() {
    let mut fleet = Fleet::new(Settings::default(), 1, &[1, 2, 3, 5]);
    let nodes = [1, 2, 3, 5].map(|node| fleet.node(node));
    fleet.world.run(nodes[0].set("stock", 25)).unwrap();
    let calls = nodes.iter().cycle().take(60).map(|node| node.update_if("stock", take_one).into_future());
    let results = fleet.world.run(try_join_all(calls)).unwrap();
    let (won, declined): (Vec<_>, Vec<_>) = results.into_iter().flatten().partition(Chosen::won);
    let mut left = Vec::from_iter(won.iter().map(|won| won.value::<u32>().unwrap()));
    left.sort_unstable();
    assert_eq!(left, Vec::from_iter(0..25));
    let last = fleet.world.run(nodes[0].get("stock")).unwrap().unwrap();
    assert_eq!(declined.iter().filter(|declined| *declined.found() == last).count(), 35);
}
