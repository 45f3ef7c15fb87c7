//! A listing includes every acknowledged write, and so does the start of a prefix watch.

use std::time::Duration;

use futures::{StreamExt, TryStreamExt};
use paxoskv_core::wire::{Message, Op, Outcome};
use paxoskv_core::{Bucket, Error, Incarnation, Keys, Settings, Timer};

use crate::rules::needs;
use paxoskv_support::fleet::Fleet;
use paxoskv_support::stepped::{World, key, key_at, put};

const OBSERVER: u8 = 5;
const SECOND: Duration = Duration::from_secs(1);

fn request(prefix: &str, synced: Option<Incarnation>) -> Op {
    Op::List { bucket: Bucket::default(), prefix: prefix.into(), after: None, synced, waits: true }
}

/// The number of keys on a page, and the process that has sent it.
fn page(world: &mut World, at: u8, op: Op) -> (usize, Incarnation) {
    let call = world.call(at, op, None);
    world.pass(5);
    match world.outcome(call) {
        Some(Outcome::List { items, synced, .. }) => (items.len(), *synced),
        other => panic!("{other:?}"),
    }
}

/// Writes a key that seat 3 does not hear of.
fn write_unseen(world: &mut World, name: &str) {
    world.unlink(1, 3);
    world.unlink(2, 3);
    let written = world.call(1, put(&key(name), "a", vec![]), None);
    assert!(world.has_value(written));
}

#[test]
fn includes_a_write_that_only_a_dead_seat_had_learned() {
    needs!(ReportsIncludeVotes, |world| {
        let mut world = world.begin();
        world.arrives =
            Some(|from, to, message| from != 1 || to == 2 && matches!(message, Message::Accept { .. }));
        let written = world.call(1, put(&key_at(1), "a", vec![]), None);
        assert!(world.has_value(written));
        world.kill(1);
        page(&mut world, 3, request("", None)).0 == 1
    });
}

#[test]
fn includes_a_write_that_follows_a_full_page_of_changes() {
    needs!(ReportsAreComplete, |mut world| {
        world.settings = Settings { max_key: 64, max_value: 1_024, max_frame: 6_000, ..Settings::default() };
        let mut world = world.begin();
        for n in 0..80 {
            world.call(1, put(&key(&format!("known {n}")), "a", vec![]), None);
        }
        write_unseen(&mut world, "last");
        world.arrives = Some(|_, _, message| !matches!(message, Message::Pull { .. }));
        world.link(2, 3);
        let call = world.call(3, request("last", None), None);
        world.arrives = None;
        world.pass(5);
        matches!(world.outcome(call), Some(Outcome::List { items, .. }) if items.len() == 1)
    });
}

#[test]
fn a_later_page_syncs_again_only_at_another_process() {
    needs!(PagesSyncElsewhere, |world| {
        let mut world = world.begin();
        write_unseen(&mut world, "key");
        let (_, first) = page(&mut world, 1, request("", None));
        world.unlink(1, 2);
        assert_eq!(page(&mut world, 1, request("", Some(first))).0, 1);
        let call = world.call(3, request("", Some(first)), None);
        world.outcome(call).is_none()
    });
}

fn fleet() -> Fleet {
    Fleet::new(Settings::default(), 0, &[1, 2, 3, OBSERVER])
}

async fn count(keys: Keys) -> Result<usize, Error> {
    Ok(keys.try_collect::<Vec<_>>().await?.len())
}

#[test]
fn keys_and_locks_are_current_with_one_link_down() {
    let mut fleet = fleet();
    fleet.world.network.cut("1", "3");
    fleet.world.network.cut("3", "1");
    fleet.world.pass(4 * SECOND);
    let (writer, reader, world) = (fleet.node(1), fleet.node(3), &mut fleet.world);
    for n in 1..=10 {
        world.run(writer.set(&n, &n)).unwrap();
        assert_eq!(world.run(count(reader.keys(""))), Ok(n));
        let guard = world.run(writer.lock("lock")).unwrap();
        assert_eq!(world.run(count(reader.locks())), Ok(1));
        world.run(guard.release()).unwrap();
        assert_eq!(world.run(count(reader.locks())), Ok(0));
    }
}

#[test]
fn a_cut_off_seat_waits_and_observers_use_another() {
    let mut fleet = fleet();
    let [cut_off, healthy, observer] = [1, 2, OBSERVER].map(|node| fleet.node(node));
    fleet.isolate(1);
    let world = &mut fleet.world;
    world.run(healthy.put("key", &1)).unwrap();
    let _guard = world.run(healthy.lock("lock")).unwrap();
    // The seat has not noticed yet.
    assert_eq!(world.run(count(cut_off.keys("").timeout(SECOND / 10))).unwrap_err().code(), "Timeout");
    for _ in 0..6 {
        assert_eq!(world.run(count(observer.keys(""))), Ok(1));
    }
    assert_eq!(world.begin(count(cut_off.keys("").local())).take(), Ok(0));
    let waiting = [cut_off.keys(""), cut_off.locks()].map(|keys| world.begin(count(keys)));
    world.pass(10 * SECOND);
    assert_eq!(world.run(count(cut_off.keys("").timeout(SECOND))).unwrap_err().code(), "NoQuorum");
    world.network.heal();
    world.pass(5 * SECOND);
    assert_eq!(waiting.map(|count| count.take()), [Ok(1), Ok(1)]);
}

#[test]
fn an_observer_lists_nothing_if_no_seat_has_a_quorum() {
    let mut fleet = fleet();
    let observer = fleet.node(OBSERVER);
    fleet.world.run(observer.put("key", &1)).unwrap();
    fleet.world.pass(SECOND);
    (1..=3).for_each(|seat| fleet.isolate(seat));
    fleet.world.pass(10 * SECOND);
    let failed = fleet.world.run(count(observer.keys("").timeout(10 * SECOND)));
    assert!(matches!(failed, Err(Error::NoQuorum { .. } | Error::Timeout { .. })), "{failed:?}");
    assert_eq!(fleet.world.run(count(observer.keys("").local())), Ok(1));
}

#[test]
fn a_new_prefix_watch_starts_with_current_values() {
    for cut_off in 1..=3 {
        let mut fleet = fleet();
        let [seat, writer, observer] = [cut_off, cut_off % 3 + 1, OBSERVER].map(|node| fleet.node(node));
        fleet.world.run(writer.set("key", "old")).unwrap();
        fleet.world.pass(SECOND);
        fleet.isolate(cut_off);
        let world = &mut fleet.world;
        world.run(writer.set("key", "new")).unwrap();
        let [at_seat, at_observer] = [seat, observer].map(|node| {
            world.begin(async move {
                let (_, state) = node.watch_prefix("k").next().await.unwrap().unwrap();
                state.found.unwrap().value::<String>().unwrap()
            })
        });
        world.pass(3 * SECOND);
        assert_eq!(at_observer.take(), "new");
        assert!(!at_seat.is_done());
        world.network.heal();
        world.pass(10 * SECOND);
        assert_eq!(at_seat.take(), "new");
    }
}

#[test]
fn a_restarted_seat_waits_for_its_links() {
    let mut fleet = fleet();
    fleet.crash(3);
    let put = fleet.node(1).put("key", &1);
    fleet.world.run(put).unwrap();
    let keys = fleet.start(3).keys("");
    assert_eq!(fleet.world.run(count(keys)), Ok(1));
}

#[test]
fn rejects_consistent_with_local() {
    let mut fleet = fleet();
    let both = count(fleet.node(1).keys("").local().consistent());
    assert_eq!(fleet.world.run(both).unwrap_err().code(), "InvalidArgument");
}

#[test]
fn takes_one_round_trip_and_at_most_half_more_while_its_keys_change() {
    const ROUND_TRIP: Duration = Duration::from_millis(50);
    let mut fleet = fleet();
    let (nodes, world) = ([1, 2, 3].map(|seat| fleet.node(seat)), &mut fleet.world);
    for n in 0..2_000 {
        world.begin(nodes[n % 3].set(&format!("{}/{n}", n / 100), &0));
    }
    world.network.delay(ROUND_TRIP / 2);
    world.pass(5 * SECOND);
    for (writers, limit) in [(0, ROUND_TRIP), (30, ROUND_TRIP * 3 / 2)] {
        for n in 0..writers {
            let node = nodes[n % 3].clone();
            world.begin(async move { while node.set(&format!("0/{n}"), &1).await.is_ok() {} });
            world.pass(Duration::from_micros(1_700));
        }
        let latencies = [0, 1, 2].repeat(5).into_iter().map(|at| {
            // Another client's listing is in progress.
            world.begin(count(nodes[at].keys("1/")));
            world.pass(ROUND_TRIP / 7);
            let start = world.timer.now();
            assert_eq!(world.run(count(nodes[at].keys("0/"))), Ok(100));
            world.timer.now() - start
        });
        let latencies: Vec<_> = latencies.collect();
        assert!(latencies.iter().all(|latency| *latency <= limit), "{writers} writers: {latencies:?}");
    }
}
