//! Syncs for prefix watchers, and the limit on the work for watchers in one turn.

use paxoskv_core::wire::{Cursor, Message, Op, Outcome};
use paxoskv_core::{Bucket, CallId, Incarnation, Lease, NodeId, Roster};

use crate::rules::needs;
use paxoskv_support::stepped::{World, key, key_at, put, watch};

const OBSERVER: u8 = 4;
const FOREIGN: Cursor = Cursor { incarnation: Incarnation { node: NodeId([9; 16]), boot: 1 }, number: 1 };

fn changes(prefix: &str, after: Option<Cursor>) -> Op {
    Op::Changes { bucket: Bucket::default(), prefix: prefix.into(), after }
}

/// The cursor and the number of items of a last page.
fn page(world: &World, call: CallId) -> (Cursor, usize) {
    match world.outcome(call) {
        Some(Outcome::Changes { cursor, items, more: false }) => (*cursor, items.len()),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_watcher_from_a_dead_seat_gets_what_only_that_seat_had_learned() {
    needs!(SyncWaitsForVotes, |world| {
        let mut world = world.begin();
        world.arrives =
            Some(|from, to, message| from != 1 || to == 2 && matches!(message, Message::Accept { .. }));
        let written = world.call(1, put(&key_at(1), "a", vec![]), None);
        assert!(world.has_value(written));
        world.kill(1);
        let call = world.call(3, changes("", Some(FOREIGN)), None);
        world.pass(10);
        page(&world, call).1 == 1
    });
}

#[test]
fn a_sync_finishes_the_vote_of_a_seat_without_a_quorum() {
    let mut world = World::default();
    world.size = Some(5);
    (1..=5).for_each(|seat| world.start(seat));
    world.link_all(&[1, 2, 3, 4, 5]);
    world.pass(3);
    world.arrives = Some(|_, to, message| to == 4 || !matches!(message, Message::Accept { .. }));
    let id = (0..).map(|n| key(&format!("key {n}"))).find(|id| Roster::empty(5).home(id).get() == 1).unwrap();
    world.call(1, put(&id, "a", vec![]), None);
    world.kill(1);
    world.kill(2);
    world.unlink(4, 5);
    world.arrives = Some(|_, _, message| !matches!(message, Message::Report { .. }));
    let call = world.call(3, changes("", Some(FOREIGN)), None);
    world.arrives = None;
    world.pass(10);
    assert_eq!(page(&world, call).1, 1);
}

#[test]
fn a_resumed_listing_is_marked_as_synced() {
    let mut world = World::new();
    let call = world.call(1, changes("", Some(FOREIGN)), None);
    assert_eq!(page(&world, call).0.incarnation.boot >> 47, 1);
}

#[test]
fn an_idle_observer_does_not_list_its_keys_again() {
    let mut world = World::new();
    world.start(OBSERVER);
    world.link_all(&[1, 2, 3, OBSERVER]);
    world.put_number(1, "key", 1);
    let first = world.call(OBSERVER, changes("", None), None);
    let (cursor, _) = page(&world, first);
    let second = world.call(OBSERVER, changes("", Some(cursor)), None);
    world.pass(15);
    assert_eq!(page(&world, second), (cursor, 0));
}

#[test]
fn no_reply_is_dropped_when_many_watchers_get_a_large_value() {
    let mut world = World::new();
    world.start(OBSERVER);
    world.link(1, OBSERVER);
    let calls: Vec<_> = (0..100).map(|_| world.call(OBSERVER, watch(&key("large")), None)).collect();
    world.call(1, put(&key("large"), &"x".repeat(230_000), vec![]), None);
    world.pass(3);
    assert!(calls.iter().all(|call| world.has_value(*call)));
}

#[test]
fn listings_and_watches_pass_many_other_keys_in_several_turns() {
    let mut world = World::default();
    world.size = Some(1);
    world.start(1);
    let lease = Lease::Latch { nonce: [1; 16] };
    for n in 0..9_000 {
        world.call(1, put(&key(&n.to_string()), "", vec![lease.clone()]), None);
    }
    world.call(1, Op::End { lease }, None);
    world.put_number(1, "the last", 1);
    for op in
        [changes("the", None), Op::Keys { bucket: Bucket::default(), prefix: String::new(), after: None }]
    {
        let call = world.call(1, op, None);
        assert_eq!(world.outcome(call), None);
        world.pass(1);
        match world.outcome(call) {
            Some(Outcome::Keys { items, more: false }) => assert_eq!(items.len(), 1),
            _ => assert_eq!(page(&world, call).1, 1),
        }
    }
}
