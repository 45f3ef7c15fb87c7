//! A healthy holder keeps its lock while the cluster grows or shrinks.

use std::time::Duration;

use paxoskv_core::Cluster;
use paxoskv_core::memory::MemoryStorage;

use paxoskv_support::virtual_time::World;

const SECOND: Duration = Duration::from_secs(1);

/// Node 0 is an observer, and those above `size` are spares.
fn start(world: &mut World, node: u8, size: u8) -> Cluster {
    let builder = world.node(&node.to_string()).storage(MemoryStorage::new()).entropy([node + 1; 32]);
    let builder = builder.dial((1..=5).map(|seat| seat.to_string()));
    let built = match node {
        0 => builder,
        _ if node > size => builder.seat(node).spare(),
        _ => builder.seat(node).cluster_size(size),
    };
    let (cluster, driver) = built.build().unwrap();
    // A seat stops when it is removed.
    world.begin(driver);
    cluster
}

/// The holders that lose their locks, each with the phase of the change in milliseconds.
fn losers((from, to): (u8, u8), round_trip: u64) -> Vec<(usize, u64)> {
    let phases = (0..170).step_by(40).flat_map(|phase| {
        let mut world = World::with_delay(Duration::from_millis(round_trip / 2));
        let nodes: Vec<_> = (0..=from.max(to)).map(|node| start(&mut world, node, from)).collect();
        world.pass(10 * SECOND);
        let holders = nodes.iter().enumerate().take(1 + usize::from(from.min(to)));
        let guards: Vec<_> = holders.map(|(n, node)| world.run(node.lock(n.to_string())).unwrap()).collect();
        world.pass(5 * SECOND + Duration::from_millis(phase));
        world.run(nodes[1].resize(to)).unwrap();
        world.pass(10 * SECOND);
        let lost = guards.into_iter().enumerate().filter(|(_, guard)| !guard.is_held());
        lost.map(|(holder, _)| (holder, phase)).collect::<Vec<_>>()
    });
    phases.collect()
}

#[test]
fn holders_keep_their_locks_through_a_resize() {
    let cases =
        [(3, 5), (5, 3), (3, 1), (1, 3)].map(|sizes| [2, 150, 400].map(|time| (sizes, time))).concat();
    let results = cases.into_iter().map(|(sizes, time)| (sizes, time, losers(sizes, time)));
    let failures: Vec<_> = results.filter(|(.., losers)| !losers.is_empty()).collect();
    assert!(failures.is_empty(), "{failures:?}");
}
