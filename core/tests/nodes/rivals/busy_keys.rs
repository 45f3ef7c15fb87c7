//! Sets and updates of one key: their cost, and the shares of rivals that never stop.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::join_all;
use paxoskv_core::{Bucket, Cluster, Key, KeyId, Roster, Timer};

use paxoskv_support::virtual_time::{World, test};

const MS: Duration = Duration::from_millis(1);

/// Three seats and an observer. Links take `near` milliseconds each way, and those of the node `far` 75 more.
fn cluster(near: u32, far: &'static str) -> (World, [Cluster; 4]) {
    let mut world = World::with_delay(near * MS);
    world
        .network
        .intercept(move |from, to, _| if from == far || to == far { 75 * MS } else { Duration::ZERO });
    let nodes = [world.seat(1), world.seat(2), world.seat(3), world.observer()];
    world.pass(5_000 * MS);
    world.run(nodes[0].set(key(), &0)).unwrap();
    (world, nodes)
}

/// A key whose home is seat 1.
fn key() -> Key {
    let is_at_1 = |key: &Key| Roster::empty(3).home(&KeyId::new(Bucket::default(), key.clone())).get() == 1;
    (0..).map(|n| Key::new(&n).unwrap()).find(is_at_1).unwrap()
}

fn increment(count: Option<u64>) -> u64 {
    count.unwrap_or(0) + 1
}

#[derive(Clone, Copy, Debug)]
enum Job {
    Set,
    Update,
    /// A loop of plain swaps, as over HTTP.
    Swap,
}

const JOBS: [Job; 3] = [Job::Set, Job::Update, Job::Swap];

async fn write(node: &Cluster, job: Job) {
    match job {
        Job::Set => drop(node.set(key(), &1).await.unwrap()),
        Job::Update => drop(node.update(key(), increment).await.unwrap()),
        Job::Swap => {
            let mut version = node.get(key()).await.unwrap().unwrap().version();
            while let Some(lost) = node.swap(key(), version, &1).await.unwrap().filter(|swap| !swap.won()) {
                version = lost.version();
            }
        }
    }
}

/// Runs an endless client at each of these nodes, and counts the writes of each.
fn shares(world: &mut World, nodes: &[&Cluster], job: Job, time: Duration) -> Vec<u32> {
    let counts: Vec<Rc<Cell<u32>>> = nodes.iter().map(|_| Rc::default()).collect();
    for (node, count) in nodes.iter().copied().cloned().zip(counts.clone()) {
        world.begin(async move {
            loop {
                write(&node, job).await;
                count.set(count.get() + 1);
            }
        });
    }
    world.pass(time);
    let counts = counts.iter().map(|count| count.get()).collect();
    println!("{job:?}: {counts:?}");
    counts
}

pub(crate) fn assert_equal_shares() {
    for job in JOBS {
        let (mut world, [one, two, three, observer]) = cluster(25, "");
        let all = [&one, &two, &three, &observer, &one, &one];
        let clients = if matches!(job, Job::Swap) { &all[..4] } else { &all };
        let counts = shares(&mut world, clients, job, 15_000 * MS);
        assert!(counts.iter().all(|own| *own > 10 && counts.iter().all(|other| 2 * own >= *other)));
    }
}

#[test]
fn clients_in_three_regions_get_equal_shares() {
    assert_equal_shares();
}

#[test]
fn shares_are_equal_while_a_seat_is_down() {
    for job in [Job::Set, Job::Update] {
        let (mut world, [one, two, _three, observer]) = cluster(25, "");
        world.network.power_off("seat 3");
        world.pass(5_000 * MS);
        let counts = shares(&mut world, &[&one, &one, &two, &two, &observer], job, 8_000 * MS);
        assert!(counts.iter().all(|own| *own > 10 && counts.iter().all(|other| 2 * own >= *other)));
    }
}

/// A call is ordered only once the quorum has heard of it, so the quorum's region gets more.
#[test]
#[cfg(not(target_family = "wasm"))]
fn shares_are_equal_within_each_of_two_regions() {
    for (far, near) in [(0, [1, 2]), (2, [0, 1])] {
        let (mut world, nodes) = cluster(1, "");
        let is_far = move |name: &str| name == "far" || name == format!("seat {}", far + 1);
        world.network.intercept(move |from, to, _| u32::from(is_far(from) != is_far(to)) * 74 * MS);
        let observer = world.named_observer("far", 100);
        world.pass(5_000 * MS);
        let clients = [&nodes[near[0]], &nodes[near[1]], &nodes[3], &nodes[far], &observer];
        let counts = shares(&mut world, &clients, Job::Set, 5_000 * MS);
        for region in [&counts[..3], &counts[3..]] {
            assert!(region.iter().all(|own| *own >= 4 && region.iter().all(|other| 2 * own >= *other)));
        }
    }
}

#[test]
fn a_distant_client_is_not_starved() {
    for far in ["observer", "seat 1", "seat 3"] {
        for job in JOBS {
            let (mut world, nodes) = cluster(2, far);
            assert!(
                shares(&mut world, &nodes.each_ref(), job, 4_000 * MS).iter().all(|count| *count > 1),
                "{far}"
            );
        }
    }
}

#[test]
fn a_seat_without_a_link_to_the_home_seat_gets_turns() {
    for job in JOBS {
        let (mut world, [one, _two, three, _]) = cluster(5, "");
        world.network.cut("seat 1", "seat 3");
        world.network.cut("seat 3", "seat 1");
        world.pass(10_000 * MS);
        assert!(shares(&mut world, &[&one, &three], job, 3_000 * MS).iter().all(|count| *count > 2));
    }
}

#[test]
fn concurrent_updates_share_swaps_but_not_versions() {
    let (mut world, [node, _two, _three, other]) = cluster(1, "");
    let before = node.counters().proposed_at_home;
    let all = world.run(join_all((0..200).map(|_| node.update(key(), increment).into_future())));
    assert!(node.counters().proposed_at_home - before <= 3);
    for (count, chosen) in (1..).zip(&all) {
        let chosen = chosen.as_ref().unwrap();
        assert_eq!((chosen.value(), chosen.revision()), (Ok(count), Some(count)));
    }
    assert_eq!(world.run(other.get(key())).unwrap().as_ref(), Some(all[199].as_ref().unwrap().found()));
}

#[test]
fn a_write_of_an_idle_key_needs_no_read() {
    let (mut world, nodes) = cluster(10, "");
    world.pass(100 * MS);
    for (job, rounds) in [(Job::Set, 1), (Job::Update, 1), (Job::Set, 1)] {
        let (node, began) = (nodes[0].clone(), world.timer.now());
        world.run(async move { write(&node, job).await });
        assert_eq!(world.timer.now() - began, rounds * 20 * MS);
    }
}

#[test]
fn an_outdated_guess_causes_no_error() {
    let (mut world, [node, other, _three, _]) = cluster(1, "");
    world.run(node.set(key(), "text")).unwrap();
    world.run(other.set(key(), &7)).unwrap();
    assert_eq!(world.run(node.update(key(), increment)).unwrap().value(), Ok(8));
    world.run(other.erase(key())).unwrap();
    assert_eq!(world.run(node.update(key(), increment)).unwrap().value(), Ok(1));
    world.run(other.erase(key())).unwrap();
    assert_eq!(world.run(node.set(key(), &5)).unwrap().revision(), Some(0));
}

#[test]
fn a_call_that_fails_or_is_not_polled_holds_up_no_other() {
    let (mut world, [node, _two, _three, _]) = cluster(1, "");
    // The next calls join the task of this one, without a read.
    world.run(node.set(key(), &0)).unwrap();
    let mut idle = node.update(key(), increment).into_future();
    assert!((&mut idle).now_or_never().is_none());
    let mistyped = world.begin(node.update(key(), |_: Option<String>| String::new()));
    let hasty = world.begin(node.update(key(), increment).timeout(100 * MS));
    assert_eq!(world.run(node.update(key(), increment)).unwrap().value(), Ok(1));
    assert_eq!(world.run(idle).unwrap().value(), Ok(2));
    world.pass(100 * MS);
    assert_eq!([mistyped, hasty].map(|call| call.take().unwrap_err().code()), ["InvalidArgument", "Timeout"]);
}

#[test]
fn a_client_that_computes_for_seconds_gets_a_turn() {
    let (mut world, [rival, node, _three, _]) = cluster(50, "");
    shares(&mut world, &[&rival], Job::Set, MS);
    let mut version = world.run(node.get(key())).unwrap().unwrap().version();
    assert!((0..8).any(|_| {
        world.pass(3_000 * MS);
        let chosen = world.run(node.swap(key(), version, &1)).unwrap().unwrap();
        version = chosen.version();
        chosen.won()
    }));
}

#[test]
fn a_client_that_repeats_an_outdated_swap_delays_nobody() {
    let (mut world, [node, stale, _three, _]) = cluster(1, "");
    let outdated = world.run(node.set(key(), &1)).unwrap().version();
    for _ in 0..5 {
        world.run(node.set(key(), &1).timeout(20 * MS)).unwrap();
        world.pass(1_000 * MS);
        assert!(!world.run(stale.swap(key(), outdated, &2)).unwrap().unwrap().won());
    }
}

#[test]
fn a_get_does_not_chase_the_generations_of_a_key() {
    let (mut world, [writer, _two, reader, _]) = cluster(1, "");
    world.network.cut("seat 1", "seat 3");
    world.network.cut("seat 3", "seat 1");
    world.pass(10_000 * MS);
    world.begin(async move {
        while writer.erase(key()).await.is_ok() {
            writer.put(key(), &0).erasable().await.unwrap();
        }
    });
    for _ in 0..50 {
        world.run(reader.get(key()).timeout(100 * MS)).unwrap();
    }
}

#[test]
fn a_write_recreates_a_key_whose_erase_its_seat_has_missed() {
    for (at, eraser) in [(0, 2), (2, 0), (1, 2), (3, 2)] {
        let (mut world, nodes) = cluster(1, "");
        // The observer writes at the home seat.
        let [one, other] = [at % 3, eraser].map(|index| format!("seat {}", index + 1));
        world.network.cut(&one, &other);
        world.network.cut(&other, &one);
        for job in [Job::Set, Job::Update].repeat(8) {
            let node = nodes[at].clone();
            world.run(async move { write(&node, job).await });
            assert!(world.run(nodes[eraser].erase(key())).unwrap());
        }
    }
}

#[test]
fn distant_writes_finish_among_rivals_that_erase() {
    for (far, at, hold) in [("", 3, 0), ("observer", 3, 30), ("observer", 3, 100), ("seat 3", 2, 100)] {
        let (mut world, nodes) = cluster(2, far);
        let (rival, timer) = (nodes[1].clone(), world.timer.clone());
        world.begin(async move {
            loop {
                rival.erase(key()).await.unwrap();
                rival.set(key(), &0).await.unwrap();
                timer.sleep_until(timer.now() + hold * MS).await;
            }
        });
        let (node, limit) = (&nodes[at], 4_000 * MS);
        for _ in 0..3 {
            world.run(node.put(key(), &1).mutable().timeout(limit)).unwrap();
            world.run(node.set(key(), &1).timeout(limit)).unwrap();
            world.run(node.update(key(), increment).timeout(limit)).unwrap();
        }
    }
}

#[test]
#[cfg(not(target_family = "wasm"))]
fn sets_of_separate_observers_share_swaps_but_not_versions() {
    let (mut world, nodes) = cluster(1, "");
    let observers: Vec<_> = (100..116).map(|n| world.named_observer(&n.to_string(), n)).collect();
    world.pass(100 * MS);
    let before = nodes[0].counters().proposed_at_home;
    let all = world.run(join_all(observers.into_iter().zip(0_u32..).map(|(node, own)| async move {
        let mut written = Vec::new();
        for _ in 0..10 {
            let chosen = node.set(key(), &own).timeout(1_000 * MS).await.unwrap();
            written.push((chosen.revision().unwrap(), own));
        }
        assert!(written.is_sorted());
        written
    })));
    let mut all = all.concat();
    all.sort_unstable();
    assert!(all.iter().map(|(revision, _)| *revision).eq(1..=160));
    assert_eq!(world.run(nodes[1].get(key())).unwrap().unwrap().value(), Ok(all[159].1));
    let swaps = nodes[0].counters().proposed_at_home - before;
    assert!(swaps <= 40, "{swaps} swaps");
}

#[test]
#[cfg(not(target_family = "wasm"))]
fn the_clients_of_a_node_do_not_split_into_alternating_batches() {
    let (mut world, _nodes) = cluster(1, "");
    let observers = [100, 101, 102].map(|n| world.named_observer(&n.to_string(), n));
    world.pass(100 * MS);
    let end = world.timer.now() + 400 * MS;
    let clients = observers.into_iter().cycle().zip(0..7).map(|(node, n)| {
        let timer = world.timer.clone();
        async move {
            let mut count = 0;
            while timer.now() < end {
                write(&node, Job::Set).await;
                timer.sleep_until(timer.now() + n * MS / 50).await;
                count += 1;
            }
            count
        }
    });
    let clients = join_all(clients);
    let counts: Vec<u32> = world.run(clients);
    println!("{counts:?}");
    assert!(counts.iter().all(|own| counts.iter().all(|other| 4 * own >= 3 * other)));
}
