//! Enabling swaps, and peers of protocol version 7.

use paxoskv_core::wire::{Message, Op, Outcome, Version, write_frame};
use paxoskv_core::{Bucket, Generation};

use super::{erasable, swap, with_key};
use crate::rules::{greet, needs, sent_by};
use crate::stepped::{World, get, key_at};

#[test]
fn an_older_seat_is_refused_once_swaps_are_enabled() {
    needs!(SwapsNeedVersion, |world| {
        let mut world = with_key(world);
        greet(&mut world, 2, |hello| (hello.protocol, hello.newest, hello.cluster_size) = (7, 7, None));
        !world.are_linked(2, 4)
    });
}

#[test]
fn the_format_rises_with_the_first_mutable_key() {
    assert_eq!(World::new().format(1), 4);
    needs!(FormatFollowsSwaps, |world| {
        let world = with_key(world);
        [1, 2, 3].map(|seat| world.format(seat)) == [6; 3]
    });
}

#[test]
fn a_seat_that_is_down_counts_with_its_last_known_release() {
    let mut world = World::new();
    world.kill(3);
    [1, 2].into_iter().for_each(|seat| world.start(seat));
    world.link(1, 2);
    assert!(
        world.wins(1, Op::Put { id: key_at(1), entry: erasable().into_mutable(), within: None, turn: None })
    );
}

#[test]
fn an_older_client_can_read_a_mutable_key_but_not_follow_it() {
    let mut world = with_key(World::default());
    assert!(world.wins(1, swap(0, 1)));
    greet(&mut world, 2, |hello| (hello.protocol, hello.newest, hello.claim) = (7, 7, None));
    let mut request = |op| {
        let frame = write_frame(&[Message::Request { number: 1, op, patience: None }]);
        sent_by(&mut world, 2, |world| world.frame(4, 2, frame)).into_iter().find_map(|message| match message
        {
            Message::Response { outcome, .. } => Some(outcome),
            _ => None,
        })
    };
    let Some(Outcome::Value { entry, .. }) = request(get(&key_at(1))) else { panic!("no value") };
    assert_eq!((entry.value.decode(), entry.stamp()), (Ok(1), None));
    let watch = Op::Watch { id: key_at(1), after: Version { generation: Generation(0), valued: true } };
    for op in [watch, Op::Changes { bucket: Bucket::default(), prefix: String::new(), after: None }] {
        assert!(
            matches!(request(op), Some(Outcome::Failed { error }) if error.to_string().contains("upgrade"))
        );
    }
}

#[test]
fn a_repeated_frame_does_not_run_a_mutable_put_that_may_have_been_refused() {
    let mut world = World::new();
    greet(&mut world, 2, |hello| hello.claim = None);
    let op =
        Op::Put { id: key_at(1), entry: erasable().into_mutable(), within: Some(Generation(0)), turn: None };
    let frame = write_frame(&[Message::Request { number: 1, op, patience: None }]);
    world.frame(4, 2, frame.clone());
    let sent = sent_by(&mut world, 2, |world| world.frame(4, 2, frame));
    assert!(matches!(*sent, [Message::Response { outcome: Outcome::Moved { .. }, .. }]), "{sent:?}");
}
