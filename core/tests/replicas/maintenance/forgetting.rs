//! Names of vacant keys are forgotten, and tokens grow all the same.

use std::time::Duration;

use futures::StreamExt;
use paxoskv_core::paxos::QueryId;
use paxoskv_core::replica::Replica;
use paxoskv_core::wire::{Message, Op, Outcome, write_frame};
use paxoskv_core::{Cluster, Epoch, Generation, Lease, NextRoster, Opening, Rule, Rules, Settings};

use crate::rules::{needs, sent_by};
use paxoskv_support::stepped::{self, Loaded, Setup, get, key, key_at, put};
use paxoskv_support::virtual_time::World;

const HOUR: Duration = Duration::from_secs(3_600);

fn world() -> World {
    World::with(Settings { keep_names: 100, ..Settings::default() })
}

/// Puts a key and erases it, and gives its token.
fn come_and_go(world: &mut World, cluster: &Cluster, name: &str) -> u64 {
    let (cluster, name) = (cluster.clone(), name.to_owned());
    world.run(async move {
        let put = cluster.put(&name, &1).erasable().await.unwrap();
        assert!(put.won());
        cluster.erase(&name).await.unwrap();
        put.generation().0
    })
}

#[test]
fn names_of_vacant_keys_are_forgotten_and_tokens_grow() {
    let mut world = world();
    let seats = [1, 2, 3].map(|seat| world.seat(seat));
    let [one, two, three] = &seats;
    for name in ["for ever", "in force"] {
        let put = one.put(name, name);
        let put = if name == "in force" { put.erasable() } else { put };
        assert!(world.run(put).unwrap().won());
    }
    for n in 0..7 {
        assert_eq!(come_and_go(&mut world, two, "busy"), n);
    }
    for n in 0..200 {
        assert_eq!(come_and_go(&mut world, &seats[n % 3], &format!("name {n}")), 0);
    }
    let mut watch = three.watch_prefix("in");
    assert!(world.run(async move { watch.next().await.unwrap().map(|state| (state, watch)) }).is_ok());
    assert!(seats.iter().all(|seat| seat.counters().keys > 200));
    world.pass(3 * HOUR);
    for seat in &seats {
        assert!(seat.counters().keys < 20, "{:?}", seat.counters());
        assert!(world.run(seat.get("for ever")).unwrap().is_some());
        assert_eq!(world.run(seat.get("name 7")).unwrap(), None);
    }
    // A key that was in force has its token, and the next one is above all that were forgotten.
    assert_eq!(world.run(one.get("in force")).unwrap().unwrap().generation(), Generation(0));
    world.run(two.erase("in force")).unwrap();
    for name in ["in force", "busy", "name 7", "new"] {
        assert!(come_and_go(&mut world, three, name) >= 7, "{name}");
    }
}

#[test]
fn a_cluster_of_one_seat_forgets_names() {
    let mut world = world();
    let cluster = world.slow(Duration::from_millis(2));
    for n in 0..200 {
        come_and_go(&mut world, &cluster, &format!("name {n}"));
    }
    world.pass(2 * HOUR);
    // Those that came after the first hundred may still be there.
    assert!(cluster.counters().keys < 110, "{:?}", cluster.counters());
    assert!(come_and_go(&mut world, &cluster, "name 7") >= 1);
}

#[test]
fn who_has_watched_a_key_hears_that_it_is_vacant_though_its_name_is_forgotten() {
    let mut world = world();
    let seats = [1, 2, 3].map(|seat| world.seat(seat));
    for name in ["one", "other"] {
        assert!(world.run(seats[0].put(name, &1).erasable()).unwrap().won());
    }
    // Whoever does not ask for the next change is away.
    let mut watch = seats[1].watch_prefix("");
    let mut watch = world.run(async move {
        for _ in 0..2 {
            watch.next().await.unwrap().unwrap();
        }
        watch
    });
    world.run(seats[2].erase("one")).unwrap();
    for n in 0..200 {
        come_and_go(&mut world, &seats[0], &format!("name {n}"));
    }
    world.pass(3 * HOUR);
    assert!(seats.iter().all(|seat| seat.counters().keys < 20));
    let (name, state) = world.run(async move { watch.next().await.unwrap().unwrap() });
    assert_eq!(name.decode::<String>().unwrap(), "one");
    assert!(state.found.is_none() && state.generation >= Generation(1));
}

#[test]
fn calls_that_wait_see_what_comes_though_names_are_forgotten_meanwhile() {
    let minute = Duration::from_secs(60);
    let mut world =
        World::with(Settings { keep_names: 100, keep_names_for: minute / 10, ..Settings::default() });
    let seats = [1, 2, 3].map(|seat| world.seat(seat));
    come_and_go(&mut world, &seats[0], "wanted");
    let held = world.run(seats[0].lock("door")).unwrap();
    let mut token = held.token();
    let mut waiting: Vec<_> = [1, 2].map(|seat| world.begin(seats[seat].lock("door"))).into();
    let wanted = world.begin(seats[2].get("wanted").wait());
    for _ in 0..2 {
        for n in 0..200 {
            come_and_go(&mut world, &seats[n % 3], &format!("name {n}"));
        }
        world.pass(minute);
        assert!(seats.iter().all(|seat| seat.counters().keys < 20), "{:?}", seats[0].counters());
    }
    assert!(held.is_held() && !wanted.is_done() && waiting.iter().all(|lock| !lock.is_done()));

    assert!(world.run(seats[1].put("wanted", &7)).unwrap().won());
    assert_eq!(wanted.take().unwrap().unwrap().value::<u8>().unwrap(), 7);
    world.run(held.release()).unwrap();
    while !waiting.is_empty() {
        world.pass(Duration::from_secs(1));
        let next = waiting.iter().position(|lock| lock.is_done()).expect("it is granted to one of them");
        let next = waiting.remove(next).take().unwrap();
        assert!(next.is_held() && next.token() > token);
        assert!(waiting.iter().all(|lock| !lock.is_done()));
        token = next.token();
    }
}

/// All seats are bound for somebody who is gone.
fn bound(make: fn(Setup, Loaded) -> Replica) -> stepped::World {
    let mut world = stepped::World::made_by(make);
    let query = QueryId { opening: Opening(1), number: 1_000 };
    for seat in [1, 3] {
        let pause = |step| Message::Pause { query, step };
        world.frame(2, seat, write_frame(&[pause(4)]));
        world.frame(2, seat, write_frame(&[pause(2)]));
        world.frame(2, seat, write_frame(&[Message::Bind { query, learned: 0 }]));
    }
    world
}

fn is_put_at_once(world: &mut stepped::World) -> bool {
    let put = world.call(1, put(&key_at(1), "value", vec![]), None);
    world.pass_milliseconds(300);
    world.has_value(put)
}

#[test]
fn a_seat_that_is_bound_accepts_nothing_until_the_epoch_is_over() {
    let make = |setup, loaded| Replica::new(setup, loaded).unwrap();
    let mut world = bound(make);
    assert!(!is_put_at_once(&mut world));
    assert_eq!(world.status(1).epoch, Epoch(0));
    world.pass(3);
    assert_eq!(world.status(1).epoch, Epoch(1), "it has ended the epoch itself");
    assert!(is_put_at_once(&mut world));

    // It stays bound over a restart.
    let restarted = |mut world: stepped::World| {
        [1, 3].into_iter().for_each(|seat| world.start(seat));
        world.link_all(&[1, 2, 3]);
        world
    };
    let without = bound(|setup, loaded| {
        Replica::with_rules(setup, loaded, Rules::without(Rule::PersistBound)).unwrap()
    });
    assert!(is_put_at_once(&mut restarted(without)));
    let mut world = restarted(bound(make));
    assert!(!is_put_at_once(&mut world));
    world.pass(4);
    assert_eq!(world.status(3).epoch, Epoch(1));
    assert!(is_put_at_once(&mut world));

    let mut without = bound(|setup, loaded| {
        Replica::with_rules(setup, loaded, Rules::without(Rule::BoundSeatsAreSilent)).unwrap()
    });
    assert!(is_put_at_once(&mut without));
}

const LATCH: Lease = Lease::Latch { nonce: [1; 16] };

/// A cluster that compacts once [`LATCH`] ends.
fn with_one_key(mut world: stepped::World) -> stepped::World {
    world.settings.keep_names = 1;
    let mut world = world.begin();
    world.call(2, put(&key("old"), "value", vec![LATCH]), None);
    world.pass(2);
    world
}

#[test]
fn a_quorum_compacts_and_the_absent_seat_brings_nothing_back() {
    for (absent, other) in [(1, 3), (3, 1)] {
        let mut world = stepped::World::default();
        world.settings.keep_names_for = Duration::from_secs(1);
        let mut world = with_one_key(world);
        world.arrives = Some(|_, _, _| false);
        world.call(absent, put(&key_at(absent), "lone vote", vec![]), None);
        world.kill(absent);
        world.arrives = None;
        world.call(2, Op::End { lease: LATCH }, None);
        world.pass(10);
        assert_eq!([2, other].map(|seat| world.stored(seat, "")), [None, None]);
        world.kill(2);
        world.start(absent);
        world.link(absent, other);
        world.pass(10);
        assert_eq!(world.stored(absent, ""), None);
        assert_eq!(world.put_number(absent, "old", 1), Some((1, true)));
    }
}

/// Whether a message names the key whose home is `home`.
fn names_key(message: &Message, home: u8) -> bool {
    let (Message::Prepare { register, .. }
    | Message::Accept { register, .. }
    | Message::Read { register, .. }
    | Message::Decided { register, .. }) = message
    else {
        return false;
    };
    register.id == key_at(home)
}

/// Acknowledges a put for which only `home` and `voter` have voted, and which only `home` has learned.
fn with_barely_chosen_put(mut world: stepped::World, home: u8, voter: u8) -> stepped::World {
    world.settings.keep_names_for = Duration::from_secs(1);
    let mut world = with_one_key(world);
    world.arrives = Some(|_, _, _| false);
    let mut call = None;
    let sent = sent_by(&mut world, home, |world| {
        call = Some(world.call(home, put(&key_at(home), "acknowledged", vec![]), None));
    });
    world.arrives = Some(|_, _, message| matches!(message, Message::Accepted { .. }));
    let accept = sent.into_iter().find(|message| matches!(message, Message::Accept { .. })).unwrap();
    world.frame(home, voter, write_frame(&[accept]));
    assert!(world.has_value(call.unwrap()));
    world
}

/// Whether a quorum read finds that put, rather than a vacant key.
fn has_kept_put(world: &mut stepped::World, at: u8, home: u8) -> bool {
    world.arrives = None;
    let call = world.call(at, get(&key_at(home)), None);
    world.pass(10);
    assert!(matches!(world.outcome(call), Some(Outcome::Value { .. } | Outcome::Absent { .. })));
    world.has_value(call)
}

#[test]
fn floor_waits_for_undecided_votes() {
    use stepped::World;
    needs!(DrainBeforeFreeze, |world| {
        let mut world = with_barely_chosen_put(world, 1, 2);
        world.kill(1);
        // Seat 2 cannot finish its vote while a compaction is due.
        world.arrives = Some(|_, _, message| !names_key(message, 1));
        world.call(2, Op::End { lease: LATCH }, None);
        world.pass(10);
        has_kept_put(&mut world, 3, 1)
    });
}

/// Seat 2 coordinates a compaction with seat 3. Only `learner` has learned a put, and the other cannot catch up.
/// Then `learner` fails, and seat 1 returns with its vote.
fn put_outlives_its_learner(world: stepped::World, learner: u8, other: u8) -> bool {
    let mut world = with_barely_chosen_put(world, learner, 1);
    world.kill(1);
    world.arrives = Some(match other {
        2 => |from, _, message| from != 2 || !matches!(message, Message::Pull { .. }),
        _ => |from, _, message| from != 3 || !matches!(message, Message::Pull { .. }),
    });
    world.call(2, Op::End { lease: LATCH }, None);
    world.pass(10);
    world.kill(learner);
    world.arrives = None;
    world.start(1);
    world.link(1, other);
    has_kept_put(&mut world, other, learner)
}

#[test]
fn floor_waits_for_seats_to_catch_up() {
    use stepped::World;
    needs!(CatchUpBeforeFreeze, |world| put_outlives_its_learner(world, 2, 3));
}

#[test]
fn floor_waits_for_the_coordinator_to_catch_up() {
    use stepped::World;
    needs!(CatchUpBeforeFreeze, |world| put_outlives_its_learner(world, 3, 2));
}

#[test]
fn another_seat_compacts_if_the_lowest_has_a_hung_disk() {
    let mut world = stepped::World::default();
    world.settings.keep_names_for = Duration::from_secs(1);
    let mut world = with_one_key(world);
    world.slow_disk = Some(1);
    world.call(2, Op::End { lease: LATCH }, None);
    world.pass(30);
    assert_eq!(world.stored(2, ""), None);
}

#[test]
fn a_seat_that_never_runs_for_a_retention_period_deletes_vacant_keys() {
    let mut world = with_one_key(stepped::World::default());
    world.call(2, Op::End { lease: LATCH }, None);
    world.pass(5);
    assert!(world.stored(2, "").is_some());
    world.start(2);
    world.pass(5);
    assert_eq!(world.stored(2, ""), None);
}

#[test]
fn a_roster_that_only_an_absent_seat_accepted_leaves_nobody_frozen() {
    use paxoskv_support::stepped::World;
    needs!(FrozenSeatsSkipLostRosters, |world| {
        let mut world = world.begin();
        // Seat 2 alone accepts a roster that needs a spare, which is then lost.
        world.start_spare(4);
        world.link_all(&[1, 2, 3, 4]);
        world.pass(3);
        let next = NextRoster::resized(&world.status(2), 7);
        world.arrives = Some(|from, _, message| from != 2 || !matches!(message, Message::Accept { .. }));
        world.propose_roster(2, &next);
        assert!(world.stored(2, "$roster").is_some_and(|state| state.vote().is_some()));
        world.kill(4);
        let query = QueryId { opening: Opening(1), number: 1_000 };
        let pause = |step| Message::Pause { query, step };
        for message in [pause(4), pause(2), Message::Bind { query, learned: 0 }] {
            let frame = write_frame(&[message]);
            [(1, 3), (3, 1)].into_iter().for_each(|(from, to)| world.frame(from, to, frame.clone()));
        }
        // Seat 1 has to end the epoch, and the promises of seat 2 reach it first.
        world.arrives = Some(|from, _, message| from != 3 || !matches!(message, Message::Prepare { .. }));
        world.distant = Some((3, 20));
        world.pass(15);
        world.status(1).epoch == Epoch(1)
    });
}
