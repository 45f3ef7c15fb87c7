//! Compactions retire pages of ended leases and earlier rosters.

use std::time::Duration;

use paxoskv_core::replica::{Contents, stored_key};
use paxoskv_core::wire::{Message, Op, Outcome};
use paxoskv_core::{Cluster, Error, Lease, Rule, Rules, Settings};

use crate::rules::needs;
use paxoskv_support::fleet::Fleet;
use paxoskv_support::stepped::{World, get, key, put};

const SECOND: Duration = Duration::from_secs(1);

fn settings(keep_names: usize) -> Settings {
    Settings { keep_names, keep_names_for: 2 * SECOND, ..Settings::default() }
}

fn rows(world: &World, node: u8, bucket: &str) -> usize {
    world.disks[&node].keys().filter(|key| stored_key(key).is_some_and(|id| id.bucket() == bucket)).count()
}

fn latch(issuer: &[u8; 12], number: u32) -> Lease {
    Lease::Latch { nonce: [&issuer[..], &number.to_be_bytes()].concat().try_into().unwrap() }
}

fn run(world: &mut World, at: u8, op: Op) -> Outcome {
    let call = world.call(at, op, None);
    world.pass(1);
    world.outcome(call).unwrap().clone()
}

#[test]
fn retired_leases_stay_ended_for_a_seat_that_was_away() {
    let (mut world, perishable) = (World::with(settings(10)), |number| latch(b"pkv-issuer-1", number));
    let lasting = |number| latch(b"older client", number);
    run(&mut world, 1, put(&key("erased"), "", vec![perishable(1)]));
    run(&mut world, 1, put(&key("live"), "", vec![perishable(1 << 20)]));
    world.kill(3);
    for lease in (0..48).map(|n| perishable(1 + (n << 16))).chain([lasting(1), lasting(2_000)]) {
        world.call(1, Op::End { lease }, None);
    }
    world.pass(200);
    // Two of the older client, the live and the last page with one above each, and the top.
    assert_eq!(rows(&world, 1, "$ended"), 7);
    let mut survivors = Contents::read(world.records(3)).unwrap();
    survivors.add(Contents::read(world.records(2)).unwrap()).unwrap();
    assert!(survivors.keys().all(|saved| saved.id != key("erased") || saved.entry.is_none()));

    [1, 2].into_iter().for_each(|seat| world.kill(seat));
    [2, 3].into_iter().for_each(|seat| world.start(seat));
    world.link(2, 3);
    world.pass(10);
    assert_eq!((rows(&world, 3, "$ended"), world.format(3)), (7, 8));
    for seat in [2, 3] {
        assert!(matches!(run(&mut world, seat, get(&key("erased"))), Outcome::Absent { .. }));
        assert!(matches!(run(&mut world, seat, get(&key("live"))), Outcome::Value { .. }));
        let late = run(&mut world, seat, put(&key("late"), "", vec![perishable(2)]));
        assert_eq!(late, Outcome::Failed { error: Error::LeaseEnded });
    }
    assert!(matches!(
        run(&mut world, 3, put(&key("late"), "", vec![lasting(2)])),
        Outcome::Value { won: true, .. }
    ));
}

#[test]
fn rosters_do_not_pile_up_under_frequent_compactions() {
    needs!(CompactionsRetire, |mut world| {
        world.settings = settings(0);
        let mut world = world.begin();
        world.pass(40);
        let (before, epoch) = (rows(&world, 1, "$roster"), world.status(1).epoch.0);
        world.pass(20);
        assert!(world.status(1).epoch.0 >= epoch + 5);
        rows(&world, 1, "$roster") <= before + 1
    });
}

#[test]
fn a_seat_that_is_frozen_alone_ends_no_lease() {
    let lease_survives = || {
        let (mut world, perishable) = (World::with(settings(10)), |number| latch(b"pkv-issuer-1", number));
        world.arrives = Some(|_, _, message| !matches!(message, Message::Bind { .. }));
        for number in [1, 2_000] {
            run(&mut world, 1, Op::End { lease: perishable(number) });
        }
        world.pass(140);
        world.arrives =
            Some(|_, _, message| !matches!(message, Message::Bind { .. } | Message::Pause { .. }));
        assert!(world.status(1).epoch.0 > 0);
        let late = world.call(2, put(&key("late"), "", vec![perishable(2)]), None);
        world.pass(10);
        world.has_value(late)
    };
    assert!(lease_survives());
    assert!(!Rules::without(Rule::RetireWhenFrozen).on_thread(lease_survives));
}

#[test]
fn a_frozen_seat_and_a_new_spare_skip_dropped_rosters() {
    let mut world = World::with(settings(0));
    world.pass(40);
    world.arrives = Some(|_, to, message| {
        to != 3
            || !matches!(message, Message::Decided { .. } | Message::Chosen { .. } | Message::Promise { .. })
    });
    world.pass(3);
    [1, 2].into_iter().for_each(|seat| world.unlink(seat, 3));
    world.arrives = None;
    world.pass(10);
    let before = rows(&world, 1, "$roster");
    world.pass(60);
    assert!(rows(&world, 1, "$roster") <= before + 1);
    world.start_spare(4);
    world.link_all(&[1, 2, 3, 4]);
    world.pass(10);
    assert_eq!(world.status(4).epoch, world.status(1).epoch);
    assert!([3, 4].iter().all(|node| rows(&world, *node, "$roster") <= before + 1));
    assert_eq!(Contents::read(world.records(3)).unwrap().undecided(), 0);
    [1, 3].into_iter().for_each(|seat| world.kill(seat));
    world.start(3);
    world.link(2, 3);
    world.pass(2);
    assert_eq!(world.put_number(3, "after", 1), Some((1, true)));
}

/// Ends a latch on the current page of names and on the next, and skips a page.
fn turn_pages(fleet: &mut Fleet, cluster: &Cluster) {
    let cluster = cluster.clone();
    fleet.world.run(async move {
        for n in 0..2_048 {
            let put = cluster.put("brief", &1).erasable();
            if n % 1_024 == 0 {
                put.await.unwrap();
                cluster.erase("brief").await.unwrap();
            } else {
                put.bound_to_key_in("$invalid", "key").await.unwrap_err();
            }
        }
    });
}

fn entry_survives() -> bool {
    let mut fleet = Fleet::new(settings(10), 0, &[1, 2, 3]);
    let seat = fleet.node(2);
    fleet.world.run(seat.set("live", &1)).unwrap();
    turn_pages(&mut fleet, &seat);
    fleet.world.pass(140 * SECOND);
    fleet.world.run(seat.get("live")).unwrap().is_some()
}

#[test]
fn an_entry_keeps_its_page() {
    assert!(entry_survives());
    assert!(!Rules::without(Rule::RetireUnusedOnly).on_thread(entry_survives));
}

#[test]
fn an_observer_uses_no_name_that_may_have_perished() {
    let mut fleet = Fleet::new(settings(10), 0, &[1, 2, 3, 5]);
    let observer = fleet.node(5);
    let mut names = Vec::new();
    for n in 0..7 {
        fleet.world.pass(if n == 6 { 31 * SECOND } else { Duration::ZERO });
        let put = fleet.world.run(observer.put(&n, &1).erasable()).unwrap();
        let [Lease::Latch { nonce }] = put.found().leases() else { panic!("{put:?}") };
        names.push(nonce[15]);
    }
    assert!(names[5] == 5 && names[6] > 6, "{names:?}");
}

#[test]
fn waiting_claims_and_cloned_puts_outlast_their_names() {
    let mut fleet = Fleet::new(settings(10), 0, &[1, 2, 3]);
    let (seat, other) = (fleet.node(2), fleet.node(1));
    let shared = fleet.world.run(other.lock("door").shared()).unwrap();
    fleet.world.run(shared.release()).unwrap();
    let held = fleet.world.run(other.lock("door")).unwrap();
    let plain = fleet.world.run(seat.open_session()).unwrap();
    let timed = fleet.world.run(seat.open_session().ttl(60 * SECOND)).unwrap();
    let mut waiting = Vec::new();
    for door in [|seat: &Cluster| seat.lock("door"), |seat: &Cluster| seat.lock("door").shared()] {
        for lock in [door(&seat).ttl(60 * SECOND), door(&seat).bound_to(&plain), door(&seat).bound_to(&timed)]
        {
            waiting.push(fleet.world.begin(async move { lock.await?.release().await }));
            fleet.world.pass(SECOND);
            turn_pages(&mut fleet, &seat);
        }
    }
    fleet.world.run(other.put("taken", &1).expires_in(60 * SECOND)).unwrap();
    let put = seat.put("taken", &2).erasable();
    assert!(!fleet.world.run(put.clone()).unwrap().won());
    turn_pages(&mut fleet, &seat);
    fleet.world.pass(140 * SECOND);
    assert!(fleet.world.run(seat.status()).unwrap().epoch.0 > 0);
    assert!(fleet.world.run(put).unwrap().won());
    fleet.world.run(held.release()).unwrap();
    fleet.world.pass(5 * SECOND);
    waiting.into_iter().for_each(|lock| lock.take().unwrap());
}
