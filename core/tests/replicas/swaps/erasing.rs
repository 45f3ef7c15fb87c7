//! Conditional erases, which write tombstones.

use paxoskv_core::replica::Contents;
use paxoskv_core::wire::{Message, Op, Outcome};

use super::{SwapSteps, erasable, replace, version, with_key};
use crate::rules::needs;
use paxoskv_support::stepped::{World, get, key, key_at, put};

#[test]
fn the_eraser_learns_of_its_win_at_another_seat() {
    needs!(TombstoneBeforeEnd, |world| {
        let mut world = with_key(world);
        world.arrives = Some(|_, _, message| !matches!(message, Message::DecidedRevision { .. }));
        assert!(world.wins(1, replace(0, None, false)));
        world.kill(1);
        [2, 3].into_iter().for_each(|seat| world.start(seat));
        world.link(2, 3);
        assert_eq!(world.read(2), None);
        world.wins(2, replace(0, None, true))
    });
}

/// All seats have learned a tombstone, and its eraser has failed. A child key shares the latch.
fn with_tombstone(world: World) -> World {
    let mut world = with_key(world);
    assert!(world.wins(1, put(&key("child"), "value", erasable().leases)));
    world.arrives = Some(|_, _, message| !matches!(message, Message::PrepareRevision { .. }));
    world.call(1, replace(0, None, false), None);
    world.kill(1);
    world.arrives = None;
    world
}

#[test]
fn seats_finish_an_abandoned_erase() {
    needs!(FinishTombstones, |world| {
        let mut world = with_tombstone(world);
        let watch = world.finish(2, Op::WatchRevision { id: key_at(1), after: version(0) });
        matches!(world.outcome(watch), Some(Outcome::Absent { .. }))
    });
}

#[test]
fn a_key_is_reported_vacant_only_together_with_its_children() {
    let mut world = with_tombstone(World::default());
    for id in [key_at(1), key("child")] {
        let call = world.finish(2, get(&id));
        assert!(matches!(world.outcome(call), Some(Outcome::Absent { .. })));
    }
}

#[test]
fn a_backup_leaves_out_an_erased_key_and_its_children() {
    needs!(BackupsApplyTombstones, |world| {
        let mut world = with_tombstone(world);
        assert!(Contents::read(world.records(2)).unwrap().keys().all(|key| key.entry.is_none()));
        world.saved(2).iter().all(|key| key.entry.is_none())
    });
}
