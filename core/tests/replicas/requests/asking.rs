//! A node without a seat asks seats.

use crate::rules::{greet, sent_by};
use paxoskv_core::wire::{Claim, Message, Outcome, write_frame};
use paxoskv_core::{ClusterId, Effect, Error, Opening, Seat};
use paxoskv_support::stepped::{World, get, key, key_at, put};

/// Every seat's answer takes longer than the first that is asked may take.
#[test]
fn answers_that_are_long_in_coming_are_waited_for() {
    let mut world = World::new();
    let id = key("large");
    let large = world.call(1, put(&id, &"x".repeat(1_000_000), Vec::new()), None);
    assert!(world.has_value(large));
    world.start(4);
    world.slow = Some((4, 400));
    (1..=3).for_each(|seat| world.link(4, seat));
    world.pass(2);
    let closed = world.closed.len();
    let got = world.call(4, get(&id), None);
    world.pass(20);
    assert!(world.has_value(got));
    assert_eq!(world.closed.len(), closed);
}

#[test]
fn an_entry_goes_to_its_keys_home_seat_and_no_seat_has_to_forward_it() {
    let mut world = World::new();
    world.start(4);
    (1..=3).for_each(|seat| world.link(4, seat));
    world.pass(2);
    world.arrives = Some(|_, _, message| !matches!(message, Message::Forward { .. }));
    for home in [2, 3, 1] {
        let put = world.call(4, put(&key_at(home), "x", Vec::new()), None);
        assert!(world.has_value(put), "{home}");
    }
}

/// The slow seat may still commit the put.
#[test]
fn a_hedged_put_that_the_next_seat_refuses_has_an_unknown_effect() {
    let mut world = World::new();
    world.start(4);
    world.link_all(&[1, 2, 3, 4]);
    world.pass(2);
    world.arrives = Some(|from, _, message| from != 3 && !matches!(message, Message::Response { .. }));
    let call = world.call(4, put(&key_at(3), "x", Vec::new()), None);
    for message in sent_by(&mut world, 4, |world| world.pass_milliseconds(100)) {
        let Message::Request { number, .. } = message else { continue };
        world.arrives = None;
        let outcome = Outcome::Failed { error: Error::Overloaded { limit: 1 } };
        let frame = write_frame(&[Message::Response { number, outcome }]);
        (1..=2).for_each(|seat| world.frame(seat, 4, frame.clone()));
    }
    assert_eq!(world.outcome(call), Some(&Outcome::Failed { error: Error::timeout(Effect::Unknown) }));
}

#[test]
fn an_absent_seats_address_is_withheld_only_for_a_while_after_meeting_another_cluster() {
    let has_address = |sent: Vec<Message>| {
        sent.iter()
            .any(|message| matches!(message, Message::Addresses { addresses, .. } if addresses == &["three"]))
    };
    for rival in [Some(ClusterId([9; 16])), None] {
        let mut world = World::new();
        let claim = Claim { seat: Seat::new(3).unwrap(), store: world.holder(1, 3), opening: Opening(1) };
        world.frame(
            3,
            1,
            write_frame(&[Message::Addresses { claim, revision: 9, addresses: vec!["three".into()] }]),
        );
        world.kill(3);
        greet(&mut world, 1, |hello| {
            (hello.cluster_id, hello.cluster) = (rival, Some("other".into()));
        });
        world.start(5);
        assert_eq!(has_address(sent_by(&mut world, 1, |world| world.link(1, 5))), rival.is_none());
        assert_eq!(has_address(sent_by(&mut world, 1, |world| world.pass(31))), rival.is_some());
    }
}
