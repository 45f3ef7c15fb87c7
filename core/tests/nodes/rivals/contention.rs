//! Many clients put one fresh key at the same moment, over links that take their time.

use std::time::Duration;

use futures::future::join_all;
use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::{Cluster, Timer};

use paxoskv_support::virtual_time::{World, test};

/// How long a frame is on its way.
const DELAY: Duration = Duration::from_millis(10);

/// The seats of a cluster that are up.
fn seats(world: &mut World, size: u8, up: u8) -> Vec<Cluster> {
    let seats = (1..=up).map(|seat| {
        let built = Cluster::builder("test")
            .cluster_size(size)
            .seat(seat)
            .storage(MemoryStorage::new())
            .transport(world.network.endpoint(&format!("seat {seat}")))
            .timer(world.timer.clone())
            .entropy([seat; 32])
            .dial((1..=size).map(|seat| format!("seat {seat}")))
            .build();
        world.spawn(built)
    });
    let seats: Vec<_> = seats.collect();
    world.pass(Duration::from_secs(10));
    seats
}

/// How many round trips so many clients wait who put a fresh key at the same moment, for each of them and for each of many
/// keys, in order.
fn round_trips(size: u8, up: u8, clients: i32) -> Vec<f64> {
    let mut world = World::with_delay(DELAY);
    let seats = seats(&mut world, size, up);
    let mut all = Vec::new();
    for key in 0..40 {
        let began = world.timer.now();
        let puts = (0..clients).zip(seats.iter().cycle()).map(|(client, seat)| {
            let put = seat.put(&key, &client).timeout(LIVELOCK).into_future();
            let timer = world.timer.clone();
            async move {
                let chosen = put.await.unwrap().value::<i32>().unwrap();
                (chosen, (timer.now() - began).as_secs_f64() / (2 * DELAY).as_secs_f64())
            }
        });
        let done = world.run(join_all(puts.collect::<Vec<_>>()));
        assert!(done.iter().all(|(chosen, _)| *chosen == done[0].0), "{done:?}");
        all.extend(done.into_iter().map(|(_, waited)| waited));
        world.pass(Duration::from_secs(1));
    }
    all.sort_by(f64::total_cmp);
    all
}

/// Proposers that have outbid one another for so long would go on for ever.
const LIVELOCK: Duration = Duration::from_secs(10);

#[test]
fn a_fresh_key_that_many_want_is_decided_in_a_few_round_trips() {
    let all_up = [(3, 3, 64), (5, 5, 64)];
    // Where a key's home seat is down, the others compete.
    let some_up = [(3, 2, 2), (3, 2, 64), (5, 4, 7), (5, 4, 64), (7, 4, 64), (7, 4, 300)];
    for (size, up, clients) in all_up.into_iter().chain(some_up) {
        let all = round_trips(size, up, clients);
        let (median, most) = (all[all.len() / 2], all[all.len() - 1]);
        let waited = format!("{clients} clients at {up} of {size} seats: median {median}, most {most}");
        println!("{waited}");
        assert!(median <= 4.0, "{waited}");
    }
}
