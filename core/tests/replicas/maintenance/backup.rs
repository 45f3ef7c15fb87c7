//! Backups: one state that was true at one moment.

use crate::rules::needs;
use futures::TryStreamExt;
use paxoskv_core::paxos::QueryId;
use paxoskv_core::replica::Replica;
use paxoskv_core::wire::{Message, Op, Outcome, write_frame};
use paxoskv_core::{
    BucketKind, CallId, Generation, KeyId, Lease, NextRoster, Opening, Rule, Rules, SavedKey,
};
use paxoskv_support::stepped::{Loaded, Setup, World, key, key_at, put};

const BACKUP: Op = Op::Backup { number: None, after: None };

fn saved(world: &World, call: CallId) -> Option<Vec<KeyId>> {
    match world.outcome(call)? {
        Outcome::Backup { keys, more: false, .. } => Some(keys.iter().map(|key| key.id.clone()).collect()),
        other => panic!("{other:?}"),
    }
}

/// The keys in a backup of a seat that has heard of a later put, and not of an earlier one.
fn backup_at_a_seat_that_missed_something(make: fn(Setup, Loaded) -> Replica) -> Vec<KeyId> {
    let mut world = World::made_by(make);
    world.arrives = Some(|_, to, _| to != 1);
    let earlier = world.call(2, put(&key_at(2), "earlier", vec![]), None);
    assert!(world.has_value(earlier));
    world.arrives = None;
    let later = world.call(3, put(&key_at(3), "later", vec![]), None);
    assert!(world.has_value(later));
    let backup = world.call(1, BACKUP, None);
    world.pass(5);
    saved(&world, backup).unwrap()
}

#[test]
fn what_was_put_earlier_is_in_a_backup_that_has_what_was_put_later() {
    let all = backup_at_a_seat_that_missed_something(|setup, loaded| Replica::new(setup, loaded).unwrap());
    assert!(all.contains(&key_at(2)) && all.contains(&key_at(3)), "{all:?}");
    let without = backup_at_a_seat_that_missed_something(|setup, loaded| {
        Replica::with_rules(setup, loaded, Rules::without(Rule::PauseForBackup)).unwrap()
    });
    assert!(!without.contains(&key_at(2)) && without.contains(&key_at(3)), "{without:?}");
}

#[test]
fn nothing_is_decided_while_a_quorum_pauses_and_that_is_not_for_long() {
    let mut world = World::new();
    let query = QueryId { opening: Opening(1), number: 1_000 };
    for seat in [1, 3] {
        let pause = |step| Message::Pause { query, step };
        world.frame(2, seat, write_frame(&[pause(1), pause(2)]));
    }
    let puts = [1, 2, 3].map(|seat| world.call(seat, put(&key_at(seat), "value", vec![]), None));
    world.pass_milliseconds(900);
    assert!(!puts.iter().any(|put| world.has_value(*put)), "whoever asked for the pause is still at it");
    world.pass(2);
    assert!(puts.iter().all(|put| world.has_value(*put)), "whoever asked for the pause is gone");
}

#[test]
fn a_backup_takes_a_quorum_and_waits_for_one() {
    let mut world = World::new();
    world.kill(2);
    world.kill(3);
    let backup = world.call(1, BACKUP, None);
    world.pass(5);
    assert_eq!(saved(&world, backup), None);
    world.start(2);
    world.link_all(&[1, 2]);
    world.pass(5);
    assert_eq!(saved(&world, backup), Some(vec![]));
}

#[test]
fn a_roster_that_cannot_be_decided_holds_up_no_backup() {
    let mut world = World::new();
    assert_eq!(world.put_number(1, "before", 1), Some((1, true)));
    // Seat 2 alone accepts that seat 1 goes on alone. Then seat 1 is lost.
    world.arrives = Some(|_, _, message| !matches!(message, Message::Accept { .. }));
    let next = NextRoster::resized(&world.status(2), 1);
    assert!(!world.change_roster(2, &next));
    world.kill(1);
    world.arrives = None;
    let backup = world.call(2, BACKUP, None);
    world.pass(5);
    assert_eq!(saved(&world, backup), Some(vec![key("before")]));
}

#[test]
fn two_backups_at_once_do_not_end_one_anothers_pause() {
    let mut world = World::new();
    let backups = [1, 2, 3].map(|seat| world.call(seat, BACKUP, None));
    world.pass(5);
    assert!(backups.iter().all(|backup| saved(&world, *backup).is_some()));
    assert_eq!(world.put_number(1, "after", 1), Some((1, true)));
}

#[test]
fn pages_go_on_where_the_last_one_ended_and_a_copy_is_not_kept_for_ever() {
    let mut world = World::new();
    let long = "x".repeat(100_000);
    let names: Vec<KeyId> = (0..7).map(|n| key(&format!("key {n}"))).collect();
    for name in &names {
        world.call(1, put(name, &long, vec![]), None);
    }
    world.pass(3);
    let (mut number, mut after, mut found) = (None, None, Vec::new());
    loop {
        let page = world.call(1, Op::Backup { number, after: after.clone() }, None);
        let Some(Outcome::Backup { number: of, keys, more }) = world.outcome(page) else { panic!("no page") };
        assert!(keys.len() <= 3, "{} keys of 100 kB on a page", keys.len());
        found.extend(keys.iter().map(|key| key.id.clone()));
        (number, after) = (Some(*of), found.last().cloned());
        if !more {
            break;
        }
    }
    assert_eq!(found, names);
    world.pass(62);
    let late = world.call(1, Op::Backup { number, after: None }, None);
    assert!(matches!(world.outcome(late), Some(Outcome::Failed { .. })));
}

#[test]
fn a_backup_has_every_bucket_and_no_sessions_and_tokens_go_on() {
    let mut world = paxoskv_support::virtual_time::World::new();
    let seats = [1, 2, 3].map(|seat| world.seat(seat));
    let observer = world.observer();
    let cluster = observer.clone();
    let saved: Vec<SavedKey> = world.run(async move {
        cluster.put("for ever", &1).await.unwrap();
        cluster.put("erased", &2).erasable().await.unwrap();
        cluster.erase("erased").await.unwrap();
        cluster.create_bucket("shop", BucketKind::Droppable).await.unwrap();
        cluster.put("shoe", &3).bucket("shop").await.unwrap();
        let session = cluster.open_session().await.unwrap();
        cluster.put("mine", &4).bound_to(&session).await.unwrap();
        cluster.backup().try_collect().await.unwrap()
    });
    let of = |bucket: &str, name: &str| {
        let is_it = |key: &&SavedKey| {
            key.id.bucket() == bucket && key.id.to_key().decode::<String>().is_ok_and(|key| key == name)
        };
        let key = saved.iter().find(is_it).unwrap();
        (key.generation, key.entry.as_ref().map(|entry| entry.value.decode::<u64>().unwrap()))
    };
    assert_eq!(of("", "for ever"), (Generation(0), Some(1)));
    assert_eq!(of("", "erased"), (Generation(1), None));
    assert_eq!(of("", "mine"), (Generation(1), None));
    assert_eq!(of("shop", "shoe"), (Generation(0), Some(3)));
    assert!(saved.iter().any(|key| key.id.bucket() == "$bucket"));
    assert!(!saved.iter().any(|key| ["$end", "$founding", "$seat"].contains(&key.id.bucket())));
    drop(seats);
}

/// Reads the rest of a backup at seat 1, and calls `between` before each further page.
fn read_on(world: &mut World, mut call: CallId, mut between: impl FnMut(&mut World)) -> Vec<SavedKey> {
    let mut all = Vec::new();
    loop {
        world.pass(1);
        let Some(Outcome::Backup { number, keys, more }) = world.outcome(call).cloned() else {
            panic!("no page")
        };
        assert!(!more || !keys.is_empty(), "clients take an empty page for the end");
        all.extend(keys);
        if !more {
            return all;
        }
        between(world);
        let after = all.last().map(|key| key.id.clone());
        call = world.call(1, Op::Backup { number: Some(number), after }, None);
    }
}

#[test]
fn a_slow_reader_sees_no_later_put_erase_or_compaction() {
    needs!(BackupsOmitLaterChanges, |mut world| {
        (world.settings.keep_names, world.settings.keep_names_for) = (1, std::time::Duration::from_secs(1));
        let mut world = world.begin();
        let (long, lease) = ("x".repeat(100_000), Lease::Latch { nonce: [1; 16] });
        for name in ["a", "b", "c", "d", "e"] {
            world.call(1, put(&key(name), &long, vec![lease.clone()]), None);
        }
        world.pass(2);
        let [quick, slow] = [(); 2].map(|()| world.call(1, BACKUP, None));
        let expected = read_on(&mut world, quick, |_| {});
        assert_eq!(expected.len(), 5);
        let found = read_on(&mut world, slow, |world| {
            world.call(2, Op::End { lease: lease.clone() }, None);
            world.pass(70);
            assert!(world.status(1).epoch.0 > 0);
            assert!(world.put_number(2, "d", 1).is_some() && world.put_number(2, "f", 1).is_some());
        });
        found == expected
    });
}

#[test]
fn a_long_run_of_newer_keys_is_skipped_over_several_turns() {
    let mut world = World::new();
    let names = ["a0000", "z0000"].map(key);
    for name in &names {
        world.call(1, put(name, &"x".repeat(200_000), vec![]), None);
    }
    world.pass(2);
    let first = world.call(1, BACKUP, None);
    let found = read_on(&mut world, first, |world| {
        for n in 0..4_200 {
            world.call(1, put(&key(&format!("m{n:04}")), "", vec![]), None);
        }
    });
    assert!(found.iter().map(|key| &key.id).eq(&names));
}

#[test]
fn stalled_backups_are_dropped_before_they_double_the_memory() {
    let mut world = World::new();
    let lease = Lease::Latch { nonce: [1; 16] };
    for name in ["a", "b", "c"] {
        world.call(1, put(&key(name), &"x".repeat(1_000_000), vec![lease.clone()]), None);
    }
    world.pass(2);
    let calls = [(); 8].map(|()| world.call(1, BACKUP, None));
    world.pass(1);
    world.call(1, Op::End { lease }, None);
    world.pass(3);
    let kept = calls.into_iter().filter(|call| {
        let Some(&Outcome::Backup { number, .. }) = world.outcome(*call) else { panic!("no page") };
        let next = world.call(1, Op::Backup { number: Some(number), after: Some(key("a")) }, None);
        matches!(world.outcome(next), Some(Outcome::Backup { .. }))
    });
    assert_eq!(kept.count(), 6);
}

#[test]
fn a_pause_lasts_while_it_is_extended_and_ends_with_the_coordinators_link() {
    let mut world = World::new();
    let pause = |step| Message::Pause { query: QueryId { opening: Opening(1), number: 1_000 }, step };
    world.frame(2, 1, write_frame(&[pause(1), pause(2)]));
    let call = world.call(1, put(&key_at(1), "value", vec![]), None);
    for _ in 0..6 {
        world.pass_milliseconds(500);
        world.frame(2, 1, write_frame(&[pause(6)]));
    }
    assert!(!world.has_value(call));
    world.kill(2);
    assert!(world.has_value(call));
}

#[test]
fn a_key_stays_in_a_backup_whose_seat_learns_of_its_successor_before_its_end() {
    let mut world = World::new();
    let lease = Lease::Latch { nonce: [1; 16] };
    for (name, leases) in [("a", vec![]), ("b", vec![lease.clone()])] {
        world.call(1, put(&key(name), &"x".repeat(200_000), leases), None);
    }
    world.pass(2);
    let first = world.call(1, BACKUP, None);
    let found = read_on(&mut world, first, |world| {
        world.unlink(1, 2);
        world.unlink(1, 3);
        world.call(2, Op::End { lease: lease.clone() }, None);
        world.link_all(&[1, 2]);
        assert_eq!(world.put_number(2, "b", 1), Some((1, true)));
        world.pass(3);
    });
    assert!(found[1].entry.is_some() && found[1].generation == Generation(0));
}
