//! A seat is given to two stores by mistake.

use paxoskv_core::wire::Outcome;

use crate::rules::needs;
use paxoskv_support::stepped::{World, key, put};

/// The other store that claims seat 2.
const DUPLICATE: u8 = 12;
const OBSERVER: u8 = 4;

/// Whether a put at this node wins a key that already has a value.
fn wins_again(world: &mut World, at: u8) -> bool {
    let call = world.call(at, put(&key("key"), "second value", Vec::new()), None);
    world.pass(5);
    matches!(world.outcome(call), Some(Outcome::Value { won: true, .. }))
}

#[test]
fn a_second_store_in_a_seat_forms_no_second_quorum() {
    needs!(OneStoreASeat, |world| {
        let mut world = world.begin();
        [1, 2].into_iter().for_each(|seat| world.unlink(seat, 3));
        assert_eq!(world.put_number(1, "key", 2), Some((2, true)));
        world.start_duplicate(DUPLICATE, 2);
        world.link(DUPLICATE, 3);
        !wins_again(&mut world, 3)
    });
}

/// Each store of seat 2 bootstraps a cluster with one of the other seats.
#[test]
fn an_observer_does_not_move_to_another_cluster_of_the_same_name() {
    needs!(OneBootstrap, |mut world| {
        [1, 2, 3, OBSERVER].into_iter().for_each(|name| world.start(name));
        world.start_duplicate(DUPLICATE, 2);
        world.link_all(&[1, 2, OBSERVER]);
        world.link(DUPLICATE, 3);
        assert_eq!(world.put_number(OBSERVER, "key", 2), Some((2, true)));
        [1, 2].into_iter().for_each(|seat| world.unlink(OBSERVER, seat));
        world.link_all(&[DUPLICATE, 3, OBSERVER]);
        !wins_again(&mut world, OBSERVER)
    });
}
