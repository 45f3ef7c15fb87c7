//! Retries of a swap whose entry has ended.

use paxoskv_core::wire::{Message, Op, Outcome};
use paxoskv_core::{Entry, Lease, NextRoster, RequestId};

use super::{erasable, is_decision, retry, swap, with_key};
use crate::rules::needs;
use crate::stepped::{World, key_at};

fn end() -> Op {
    Op::End { lease: erasable().leases.remove(0) }
}

/// Creates and erases the key.
fn cycle(world: &mut World, n: u8) {
    let request = RequestId([100 + n; 16]);
    let entry = Entry { request, leases: vec![Lease::own_latch(request)], ..erasable() }.into_mutable();
    assert!(world.wins(2, Op::Put { id: key_at(1), entry, within: None, turn: None }));
    assert!(world.wins(2, Op::End { lease: Lease::own_latch(request) }));
}

fn is_told_of_loss(world: &mut World, at: u8) -> bool {
    let call = world.finish(at, retry(0, 1));
    matches!(world.outcome(call), Some(Outcome::Absent { .. }))
}

#[test]
fn a_seat_has_no_alibi_for_the_time_before_its_restart() {
    needs!(AlibisHaveAStart, |world| {
        let mut world = with_key(world);
        world.swap_and_fail();
        assert!(world.wins(2, end()));
        cycle(&mut world, 0);
        world.start(2);
        world.link(2, 3);
        cycle(&mut world, 1);
        !is_told_of_loss(&mut world, 3)
    });
}

#[test]
fn an_alibi_does_not_count_in_another_epochs_quorum() {
    needs!(AlibisEndWithEpoch, |world| {
        let mut world = with_key(world);
        world.arrives = Some(|_, to, message: &Message| to != 1 && !is_decision(message));
        assert!(world.wins(2, retry(0, 1)));
        world.kill(2);
        world.arrives = None;
        assert!(world.wins(3, end()) && world.read(3).is_none());
        let next = NextRoster::resized(&world.status(1), 1);
        assert!(world.change_roster(1, &next));
        !is_told_of_loss(&mut world, 1)
    });
}

#[test]
fn an_alibi_starts_with_a_read_and_outlasts_many_generations() {
    let mut world = with_key(World::default());
    assert!(world.wins(1, swap(0, 2)));
    world.pass(1);
    world.kill(1);
    world.start(2);
    world.link(2, 3);
    assert!(world.read(3) == Some(1) && world.wins(2, end()));
    (0..20).for_each(|n| cycle(&mut world, n));
    let call = world.finish(3, retry(1, 1));
    assert!(matches!(world.outcome(call), Some(Outcome::Absent { .. })));
}
