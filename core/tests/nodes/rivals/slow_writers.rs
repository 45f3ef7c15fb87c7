//! Writes that wait while a loop of swaps has the turn.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use futures::future::abortable;
use paxoskv_core::{Cluster, KeyVersion, Timer};

use paxoskv_support::virtual_time::{World, test};

const MS: Duration = Duration::from_millis(1);

/// The limit of a turn, and a few round trips.
const LONGEST_WAIT: Duration = Duration::from_millis(5_600);

fn cluster(delay: Duration) -> (World, [Cluster; 4]) {
    let mut world = World::with_delay(delay);
    let nodes = [world.seat(1), world.seat(2), world.seat(3), world.observer()];
    world.pass(5_000 * MS);
    (world, nodes)
}

/// Lets `slow` lose with tries of 3 s until it has a long turn. Returns the version that it was told.
fn give_turn(world: &mut World, slow: &Cluster, rival: &Cluster) -> KeyVersion {
    let mut version = world.run(rival.set("key", &0)).unwrap().version();
    for _ in 0..3 {
        world.run(rival.set("key", &0)).unwrap();
        world.pass(3_000 * MS);
        version = world.run(slow.swap("key", version, &1)).unwrap().unwrap().version();
    }
    version
}

#[test]
fn an_observers_queued_write_survives_an_erase() {
    for slow in 0..3 {
        let (mut world, nodes) = cluster(MS);
        give_turn(&mut world, &nodes[slow], &nodes[3]);
        let set = world.begin(nodes[3].set("key", &2));
        world.pass(4_500 * MS);
        assert!(!set.is_done());
        world.run(nodes[0].erase("key")).unwrap();
        world.pass(1_000 * MS);
        set.take().unwrap();
    }
}

#[test]
fn a_queued_write_outlasts_its_ttl() {
    for (is_erased, is_update) in [(false, false), (false, true), (true, false), (true, true)] {
        let (mut world, [slow, _two, _three, writer]) = cluster(MS);
        let ttl = 1_000 * MS;
        world.run(writer.set("key", &0).ttl(ttl)).unwrap();
        let session = world.run(writer.owner("key")).unwrap().unwrap();
        let (renewer, timer) = (writer.clone(), world.timer.clone());
        let (renewals, stop) = abortable(async move {
            while renewer.renew_session(session).await.is_ok() {
                timer.sleep_micros(300_000).await;
            }
        });
        world.begin(renewals);
        let before = give_turn(&mut world, &slow, &writer).generation;
        stop.abort();
        if is_erased {
            world.run(slow.erase("key")).unwrap();
        }
        let began = world.timer.now();
        let written = match is_update {
            true => world.run(writer.update("key", |_| 2).ttl(ttl)),
            false => world.run(writer.set("key", &2).ttl(ttl)),
        };
        assert!(world.timer.now() - began > 2 * ttl, "the write has not waited");
        assert_eq!(written.unwrap().generation() > before, is_erased);
        world.pass(2 * ttl);
        assert_eq!(world.run(writer.get("key")), Ok(None));
    }
}

#[test]
fn a_queued_write_leaves_a_seat_that_fails() {
    for failed in 0..3 {
        let (mut world, nodes) = cluster(MS);
        give_turn(&mut world, &nodes[(failed + 1) % 3], &nodes[3]);
        let set = world.begin(nodes[3].set("key", &2));
        world.pass(2_500 * MS);
        world.network.power_off(&format!("seat {}", failed + 1));
        world.pass(3_000 * MS);
        set.take().unwrap();
    }
}

#[test]
fn an_erase_does_not_lengthen_a_turn() {
    let (mut world, [slow, rival, _three, _]) = cluster(MS);
    let version = give_turn(&mut world, &slow, &rival);
    let set = world.begin(rival.set("key", &2).timeout(LONGEST_WAIT));
    world.pass(3_000 * MS);
    world.run(rival.erase("key")).unwrap();
    assert!(world.run(slow.swap("key", version, &1)).unwrap().is_none());
    world.pass(3_000 * MS);
    set.take().unwrap();
}

/// A write that is under way when a turn starts makes the slow client lose again.
#[test]
fn a_spoiled_turn_neither_doubles_the_wait_nor_starves_its_client() {
    for (slow, rival) in [(0, 1), (1, 2), (2, 0), (0, 3), (1, 3), (3, 0), (3, 1)] {
        let (mut world, nodes) = cluster(20 * MS);
        let far = format!("seat {}", rival + 1);
        world.network.intercept(move |from, to, _| u32::from(from == far || to == far) * 30 * MS);
        let mut version = world.run(nodes[slow].set("key", &0)).unwrap().version();
        let longest = Rc::new(Cell::new(Duration::ZERO));
        let (writer, timer, waited) = (nodes[rival].clone(), world.timer.clone(), longest.clone());
        world.begin(async move {
            loop {
                let began = timer.now();
                writer.set("key", &2).await.unwrap();
                waited.set(waited.get().max(timer.now() - began));
            }
        });
        let has_won = (0..6).any(|_| {
            world.pass(4_000 * MS);
            let chosen = world.run(nodes[slow].swap("key", version, &1)).unwrap().unwrap();
            version = chosen.version();
            chosen.won()
        });
        world.pass(1_000 * MS);
        assert!(has_won && longest.get() <= LONGEST_WAIT, "{slow}, {rival}: {has_won}, {longest:?}");
    }
}
