//! A store that keys fill, most of them with a TTL. Locks and heartbeats go on, refused writes have no effect,
//! and an erase by prefix makes room.

use paxoskv_core::{Cluster, Error};
use paxoskv_support::dice::Dice;

use super::OBSERVER;
use super::fleet::Fleet;
use super::work::SECOND;

/// In bytes.
const QUOTA: u64 = 100_000;

pub(super) fn check(seed: u64) -> Result<(), String> {
    let mut fleet = Fleet::new(seed);
    fleet.quota = Some(QUOTA);
    let nodes: Vec<Cluster> = (1..=OBSERVER).map(|node| fleet.start(node)).collect();
    fleet.pass(4 * SECOND);
    let mut dice = Dice::new(seed);
    let mut any = || &nodes[dice.index(nodes.len())];
    let failed = |what: &'static str| move |error: Error| format!("{what} fails in a full store: {error}");
    let (long, short) = (3_600 * SECOND, 3 * SECOND);
    fleet.world.run(any().set("heartbeat", "up").ttl(long)).map_err(failed("the first set"))?;
    // About half of these fit.
    for key in 0..300 {
        let name = format!("filler/{key}");
        let result = match key % 3 {
            0 => fleet.world.run(any().put(&name, &1)),
            1 => fleet.world.run(any().set(&name, &1).ttl(long)),
            _ => fleet.world.run(any().update(&name, |_| 1).ttl(long)),
        };
        if !matches!(result, Ok(_) | Err(Error::StoreFull { .. })) {
            return result.map(drop).map_err(failed("a write"));
        }
    }
    fleet.world.run(any().lock("lock").ttl(long)).map_err(failed("a lock"))?.detach();
    fleet.world.run(any().set("heartbeat", "ok").change_ttl(short)).map_err(failed("a heartbeat"))?;
    for _ in 0..5 {
        let result = fleet.world.run(any().set("heartbeat", &"x".repeat(QUOTA as usize / 4)).ttl(short));
        if !matches!(result, Err(Error::StoreFull { .. })) {
            return Err(format!("a full store does not refuse a large value: {result:?}"));
        }
        fleet.pass(SECOND);
    }
    if fleet.world.run(any().get("heartbeat")).map_err(failed("a get"))?.is_some() {
        return Err("refused sets keep a key alive".into());
    }
    fleet.world.run(any().erase_prefix("filler/")).map_err(failed("an erase by prefix"))?;
    fleet.pass(5 * SECOND);
    let written = fleet.world.run(any().set("new", &"x".repeat(QUOTA as usize / 10)).ttl(long));
    written.map(drop).map_err(|error| format!("an erase by prefix makes no room: {error}"))
}
