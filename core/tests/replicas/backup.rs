//! Backups: one state that was true at one moment.

use crate::stepped::{Loaded, Setup, World, key, key_at, put};
use futures::TryStreamExt;
use paxoskv_core::paxos::QueryId;
use paxoskv_core::replica::Replica;
use paxoskv_core::wire::{Message, Op, Outcome, write_frame};
use paxoskv_core::{BucketKind, CallId, Generation, KeyId, NextRoster, Opening, Rule, Rules, SavedKey};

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
    let mut world = crate::virtual_time::World::new();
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
