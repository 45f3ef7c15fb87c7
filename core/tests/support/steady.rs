//! A simulation of steady load, under which no node's memory or store may grow.
//!
//! It measures the heap instead of naming collections, so it also covers those that are added later, in the replica,
//! the driver, handles and streams. The load never pauses, so a collection that only empties when idle is caught too.

use std::cell::Cell;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use futures::{StreamExt, TryStreamExt};
use paxoskv_core::{Cluster, Error, Settings, Timer};

use crate::fleet::{Fleet, SPARE};
use crate::{ALLOCATOR, ALONE};

const OBSERVER: u8 = 5;
const VISITOR: u8 = 6;
const NODES: [u8; 5] = [1, 2, 3, SPARE, OBSERVER];
const SECOND: Duration = Duration::from_secs(1);

/// In seconds. It is longer than all retention times.
const PERIOD: u32 = 70;

/// The bytes that each compaction's roster keeps for ever, in all nodes and stores together.
const ROSTER: usize = 2_048;

/// The same for the lease that a round may end: a byte for each of the four stores.
const ENDED_LEASE: usize = 4;

/// The bytes by which the capacities of all bounded collections may still rise. The hash tables of nodes and stores
/// account for 20 kB, and their random seeds decide when they double.
const NOISE: usize = 28 << 10;

/// The kinds of work that [`work`] knows.
const KINDS: u32 = 9;

/// The others open sessions without a TTL, for which each start of a node keeps a page of ended leases for ever.
const VISITORS_KINDS: u32 = 7;

/// One round of a client. Each uses a new name, and leaves no live data.
async fn work(cluster: &Cluster, kind: u32, name: &str) -> Result<(), Error> {
    match kind {
        0 => drop((cluster.put(name, &1).erasable().await?, cluster.erase(name).await?)),
        1 => drop(cluster.set("busy", &1).await?),
        2 => drop(cluster.erase(name).if_version(cluster.set(name, &1).await?.version()).await?),
        3 => drop(cluster.put(name, &1).expires_in(SECOND).await?),
        4 => cluster.lock("contended").ttl(5 * SECOND).await?.release().await?,
        5 => drop(cluster.get(name).wait().timeout(SECOND / 10).await),
        6 => {
            cluster.keys("busy").try_next().await?;
            cluster.watch_prefix("busy").resume().try_next().await?;
        }
        7 => cluster.lock(name).await?.release().await?,
        _ => {
            let session = cluster.open_session().await?;
            cluster.send(session.id(), &1).await?;
            session.close().await?;
        }
    }
    Ok(())
}

/// Starts watchers and clients at a node. They count their rounds.
fn load(fleet: &mut Fleet, node: u8, kinds: Range<u32>, rounds: &Rc<Cell<usize>>) {
    let cluster = fleet.node(node);
    fleet.world.begin(cluster.watch_prefix("").count());
    fleet.world.begin(cluster.with_quorum(cluster.watch("busy")).count());
    for kind in kinds {
        let (cluster, timer, rounds) = (cluster.clone(), fleet.world.timer.clone(), rounds.clone());
        fleet.world.begin(async move {
            for n in 0_u32.. {
                let result = work(&cluster, kind, &format!("{node}/{kind}/{n}")).await;
                rounds.set(rounds.get() + usize::from(result.is_ok()));
                timer.sleep_until(timer.now() + SECOND / 2).await;
            }
        });
    }
}

/// The same work by a new observer, which then leaves or is killed by the next.
fn visit(fleet: &mut Fleet, number: u32) {
    let visitor = fleet.start(VISITOR);
    fleet.world.begin(async move {
        if work(&visitor, number % VISITORS_KINDS, &format!("visitor/{number}")).await.is_ok()
            && number.is_multiple_of(2)
        {
            visitor.leave().await;
        }
    });
}

/// Runs four periods, and compares the last with the second.
fn assert_flat(mut fleet: Fleet, rounds: &Cell<usize>, visits_per_second: u32) {
    let (mut numbers, mut total) = (0.., 0);
    let periods = [(); 4].map(|()| {
        // The minimum leaves out what is in flight, or awaits the next compaction.
        let mut bytes = usize::MAX;
        for number in numbers.by_ref().take((PERIOD * visits_per_second) as usize) {
            visit(&mut fleet, number);
            fleet.world.pass(SECOND / visits_per_second);
            bytes = bytes.min(ALLOCATOR.current_usage());
        }
        let status = fleet.node(1).status();
        let (epoch, rounds) = (fleet.world.run(status).unwrap().epoch.0 as usize, rounds.take());
        let records = [1, 2, SPARE].map(|node| fleet.node(node).counters().keys);
        println!("{bytes} bytes and {records:?} records in epoch {epoch}, after {rounds} more rounds");
        assert!(rounds > PERIOD as usize, "the load has stopped");
        total += rounds;
        bytes - epoch * ROSTER - total * ENDED_LEASE
    });
    assert!(periods[3] <= periods[1] + NOISE, "memory grows: {periods:?}");
}

fn fleet() -> Fleet {
    Fleet::new(Settings { keep_names: 10, keep_names_for: 5 * SECOND, ..Settings::default() }, 0, &NODES)
}

#[test]
fn nothing_grows_under_steady_load() {
    let _alone = ALONE.lock();
    let (mut fleet, rounds) = (fleet(), Rc::default());
    [1, SPARE, OBSERVER].into_iter().for_each(|node| load(&mut fleet, node, 0..KINDS, &rounds));
    assert_flat(fleet, &rounds, 1);
}

#[test]
fn nothing_grows_with_short_lived_clients_while_a_seat_is_down() {
    let _alone = ALONE.lock();
    let (mut fleet, rounds) = (fleet(), Rc::default());
    load(&mut fleet, OBSERVER, 0..3, &rounds);
    fleet.world.pass(SECOND);
    fleet.crash(3);
    assert_flat(fleet, &rounds, 4);
}
