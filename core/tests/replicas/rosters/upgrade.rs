//! Peers of older protocol versions, and stores of older record formats. `node/tests` and
//! `tests/e2e/cluster/released` open real stores.

use paxoskv_core::wire::Message;

use crate::rules::{greet, needs, sent_by};
use paxoskv_support::stepped::{World, key, put};

#[test]
fn a_store_of_the_first_formats_keeps_voting() {
    for format in 1..=3 {
        let mut world = World::new();
        assert_eq!(world.put_number(1, "before", 1), Some((1, true)));
        world.kill(3);
        for seat in [1, 2] {
            world.set_format(seat, format);
            world.start(seat);
            assert_eq!(world.format(seat), 4, "its own release must refuse the store from now on");
        }
        world.link(1, 2);
        assert_eq!(world.put_number(2, "before", 2), Some((1, false)));
        assert_eq!(world.put_number(2, "after", 3), Some((3, true)));
    }
}

/// The release that wrote it can then open it again, if a node was upgraded too early.
#[test]
fn an_older_store_keeps_its_format_while_no_seat_accepts_it() {
    let mut world = World::new();
    assert_eq!(world.put_number(1, "before", 1), Some((1, true)));
    world.pass(1);
    world.set_format(1, 6);
    world.start(1);
    world.call(1, put(&key("after"), "value", Vec::new()), None);
    world.pass(30);
    assert_eq!(world.format(1), 6);
}

#[test]
fn an_older_store_gets_the_current_format_with_its_first_change() {
    needs!(FormatFollowsChanges, |world| {
        let mut world = world.begin();
        for seat in [1, 2, 3] {
            world.set_format(seat, 4 + seat);
            world.start(seat);
        }
        world.link_all(&[1, 2, 3]);
        assert_eq!(world.put_number(1, "key", 1), Some((1, true)));
        [1, 2, 3].map(|seat| world.format(seat)) == [8; 3]
    });
}

#[test]
fn an_older_peer_is_refused_with_the_steps_to_take() {
    for (newest, has_seat) in [(6, true), (9, true), (10, true), (10, false)] {
        let mut world = World::new();
        let sent = sent_by(&mut world, 1, |world| {
            greet(world, 1, |hello| {
                (hello.protocol, hello.newest) = (6, newest);
                hello.claim.take_if(|_| !has_seat);
            });
        });
        let Some(Message::Refuse { reason }) = sent.last() else { panic!("no refusal: {sent:?}") };
        assert!(reason.starts_with(&format!("protocol versions differ: {newest} and 11")), "{reason}");
        assert!(reason.contains("to 0.1.2 first"), "{reason}");
        assert!(!world.are_linked(1, 4) && format!("{:?}", world.closed).contains(reason));
        assert_eq!(world.put_number(1, "key", 1), Some((1, true)), "the cluster continues");
    }
}

#[test]
fn a_peer_of_0_1_2_links() {
    let mut world = World::new();
    let sent = sent_by(&mut world, 1, |world| {
        greet(world, 1, |hello| (hello.protocol, hello.newest, hello.claim) = (10, 11, None));
    });
    assert!(matches!(&sent[0], Message::Hello { hello } if hello.protocol == 11), "it refuses any later one");
    assert!(world.are_linked(1, 4));
}
