//! Two processes on copies of seat 3's store.

use paxoskv_core::transport::CloseReason;
use paxoskv_core::wire::Message;

use crate::rules::needs;
use paxoskv_support::stepped::{World, key, put};

pub(crate) const COPY: u8 = 4;

/// Seats 1 and 2 are linked. Both copies run at the same opening, and have no links.
fn copied(world: World) -> World {
    let mut world = world.begin();
    world.copy_disk(3, COPY);
    world.start(3);
    world.start_duplicate(COPY, 3);
    world
}

pub(crate) fn refused(world: &mut World) -> Vec<u8> {
    world.pass(3);
    world.refused.sort_unstable();
    world.refused.clone()
}

#[test]
fn the_later_copy_is_refused_whichever_node_it_meets() {
    fn keeps_first(world: World, (dialer, listener): (u8, u8)) -> bool {
        let mut world = copied(world);
        world.link(3, 1);
        world.link(dialer, listener);
        refused(&mut world) == [COPY] && world.put_number(3, "key", 3) == Some((3, true))
    }
    needs!(RefuseCopies, |world| keeps_first(world, (COPY, 1)));
    needs!(RefuseCopies, |world| keeps_first(world, (1, COPY)));
    needs!(RefuseCopies, |world| keeps_first(world, (COPY, 2)));
    needs!(RefuseCopies, |world| keeps_first(world, (COPY, 3)));
}

#[test]
fn copies_that_different_seats_accepted_both_stop() {
    fn stops_both(world: World, (one, other): (u8, u8)) -> bool {
        let mut world = copied(world);
        world.unlink(1, 2);
        world.link(3, 1);
        world.link(COPY, 2);
        world.link(one, other);
        refused(&mut world) == [3, COPY]
    }
    needs!(RefuseCopies, |world| stops_both(world, (1, 2)));
    needs!(RefuseCopies, |world| stops_both(world, (3, COPY)));
}

#[test]
fn at_most_one_of_two_simultaneous_copies_stays() {
    for distant in [1, 2, 3, COPY] {
        let mut world = copied(World::default());
        world.distant = Some((distant, 40));
        for (copy, seat) in [(3, 1), (COPY, 2), (3, 2), (COPY, 1)] {
            world.link(copy, seat);
        }
        assert!(matches!(refused(&mut world)[..], [3 | COPY] | [3, COPY]), "{distant}");
        assert_eq!(world.put_number(1, "key", 1), Some((1, true)));
    }
}

#[test]
fn an_old_copy_stops_alone() {
    for met in [1, 2, 3] {
        let mut world = copied(World::default());
        world.start(3);
        world.link(3, 1);
        world.link(COPY, met);
        assert_eq!(refused(&mut world), [COPY], "{met}");
    }
}

/// A cluster in which every seat has voted, and a copy of the running seat 3 without links.
pub(crate) fn with_snapshot(world: World) -> World {
    let mut world = world.begin();
    world.put_number(3, "before", 1);
    world.copy_disk(3, COPY);
    world.start_duplicate(COPY, 3);
    world
}

#[test]
fn a_snapshot_stops_alone() {
    fn keeps_original(world: World, met: u8) -> bool {
        let mut world = with_snapshot(world);
        // Seat 2 has to ask the original through seat 1.
        world.unlink(2, 3);
        world.link(COPY, met);
        let is_undisturbed = refused(&mut world) == [COPY] && world.are_linked(1, 3);
        world.kill(2);
        is_undisturbed && world.put_number(3, "key", 3) == Some((3, true))
    }
    needs!(RefuseCopies, |world| keeps_original(world, 1));
    needs!(RefuseCopies, |world| keeps_original(world, 2));
    needs!(RefuseCopies, |world| keeps_original(world, 3));
}

#[test]
fn linked_snapshots_of_two_seats_stop_alone() {
    for (restarts, met) in (0..3).flat_map(|restarts| [1, 2, 3].map(|met| (restarts, met))) {
        let mut world = with_snapshot(World::default());
        world.copy_disk(2, 5);
        world.start_duplicate(5, 2);
        for seat in [2, 3].repeat(restarts) {
            world.start(seat);
            world.link_all(&[1, 2, 3]);
        }
        world.put_number(1, "key", 1);
        world.link(COPY, 5);
        world.link(COPY, met);
        world.link_all(&[1, 2, 3, COPY, 5]);
        assert_eq!(refused(&mut world), [COPY, 5], "{restarts} restarts, met {met}");
    }
}

#[test]
fn a_snapshot_that_has_voted_stops_with_its_original() {
    for (one, other) in [(3, 1), (3, COPY), (2, 1), (2, COPY)] {
        let mut world = with_snapshot(World::default());
        world.unlink(1, 2);
        world.unlink(1, 3);
        world.link(COPY, 1);
        assert_eq!(world.put_number(1, "key", 1), Some((1, true)));
        world.link(one, other);
        world.link_all(&[2, 3]);
        assert_eq!(refused(&mut world), [3, COPY], "{one} met {other}");
    }
}

#[test]
fn an_old_copy_that_stood_in_stops_when_the_original_returns() {
    let mut world = with_snapshot(World::default());
    for _ in 0..2 {
        world.start(3);
        world.link_all(&[1, 2, 3]);
    }
    world.start(3);
    world.link_all(&[1, 2, COPY]);
    world.link(3, 1);
    assert_eq!(refused(&mut world), [3, COPY]);
}

/// After two restarts the original has the higher opening and has not voted, as if it were the snapshot.
#[test]
fn a_copy_stops_at_a_seat_that_knows_the_refused_original() {
    for (met, stays_linked, witness) in [(COPY, true, COPY), (COPY, false, 1), (1, true, 1), (1, false, COPY)]
    {
        let mut world = with_snapshot(World::default());
        world.unlink(1, 2);
        world.unlink(1, 3);
        world.link(COPY, 1);
        assert_eq!(world.put_number(2, "key", 2), Some((2, true)));
        assert_eq!(world.put_number(1, "other", 1), Some((1, true)));
        world.start(3);
        world.start(3);
        world.link(3, 2);
        if !stays_linked {
            world.unlink(3, 2);
        }
        world.link(3, met);
        world.pass(3);
        world.link(2, witness);
        assert_eq!(refused(&mut world), [3, COPY], "met {met}, {stays_linked}, then {witness}");
    }
}

#[test]
fn a_refused_snapshot_does_not_trouble_later_links() {
    let mut world = with_snapshot(World::default());
    world.link(COPY, 3);
    for seat in [1, 2, 3, 1] {
        world.pass(1);
        world.start(seat);
        world.link_all(&[1, 2, 3]);
    }
    assert_eq!(refused(&mut world), [COPY]);
}

#[test]
fn seats_with_full_lists_of_conflicts_go_quiet() {
    let mut world = World::new();
    for boot in 0..=64 {
        if boot == 64 {
            world.unlink(1, 2);
            world.unlink(1, 3);
        }
        world.copy_disk(3, COPY);
        world.start_duplicate(COPY, 3);
        world.link(COPY, 2);
    }
    world.log = Some(Vec::new());
    world.link_all(&[1, 2, 3]);
    let is_notice = |(_, message): &(u8, Message)| matches!(message, Message::Copied { .. });
    assert!(world.log.take().unwrap().into_iter().filter(is_notice).count() < 64);
    assert_eq!(refused(&mut world), [COPY; 65]);
}

#[test]
fn copies_that_share_only_a_spare_both_stop() {
    let mut world = with_snapshot(World::default());
    world.unlink(1, 2);
    world.unlink(1, 3);
    world.link(COPY, 1);
    assert_eq!(world.put_number(1, "key", 1), Some((1, true)));
    world.start_spare(5);
    world.link(5, COPY);
    world.link(5, 3);
    assert_eq!(refused(&mut world), [3, COPY]);
}

#[test]
fn a_displaced_original_repeats_its_notice() {
    let mut world = with_snapshot(World::default());
    world.unlink(3, 1);
    world.unlink(3, 2);
    world.link_all(&[1, 2, COPY]);
    world.put_number(1, "key", 1);
    world.arrives = Some(|from, _, message| from != 3 || matches!(message, Message::Hello { .. }));
    world.link(3, 1);
    assert!(refused(&mut world).is_empty());
    world.unlink(3, 1);
    world.arrives = Some(|_, to, _| to != COPY);
    world.link(3, 2);
    assert_eq!(refused(&mut world), [3]);
    world.arrives = None;
    world.link_all(&[1, 2, COPY]);
    assert_eq!(refused(&mut world), [3, COPY]);
}

#[test]
fn the_original_restarts_at_the_opening_of_a_refused_snapshot() {
    let mut world = with_snapshot(World::default());
    world.link(COPY, 1);
    world.start(3);
    world.link_all(&[1, 2, 3]);
    assert_eq!(world.put_number(3, "key", 3), Some((3, true)));
    assert_eq!(refused(&mut world), [COPY]);
}

#[test]
fn a_restart_replaces_stale_links_before_they_time_out() {
    let mut world = World::default();
    world.settings.peer_timeout *= 10;
    let mut world = with_snapshot(world);
    world.nodes.remove(&3);
    world.link(COPY, 1);
    assert!(!world.with_quorum.contains(&COPY));
    world.pass(2);
    assert!(world.status(COPY).quorum && !world.are_linked(3, 1) && !world.are_linked(3, 2));
}

/// The first seat may fail before it has told the clients, whose links to the previous run still look alive.
#[test]
fn a_restart_is_announced_to_each_seat_that_kept_it_waiting() {
    let mut world = with_snapshot(World::default());
    world.nodes.remove(&3);
    world.addresses.insert(COPY, vec!["restarted".into()]);
    world.arrives = Some(|from, _, message| from == COPY || !matches!(message, Message::Addresses { .. }));
    world.log = Some(Vec::new());
    world.link(COPY, 1);
    world.link(COPY, 2);
    world.pass(2);
    let log = world.log.take().unwrap();
    for seat in [1, 2] {
        let passes_on =
            |(from, message): &(u8, Message)| *from == seat && matches!(message, Message::Addresses { .. });
        assert!(log.iter().any(passes_on), "seat {seat}");
    }
}

#[test]
fn a_process_with_a_hung_disk_is_taken_over() {
    let mut world = with_snapshot(World::default());
    world.hung_disks.push(3);
    world.link_all(&[1, 2, COPY]);
    world.pass(5);
    assert_eq!(world.put_number(COPY, "key", 4), Some((4, true)));
    assert!(refused(&mut world).is_empty());
}

#[test]
fn a_copy_does_not_count_while_its_reports_are_lost() {
    let mut world = copied(World::default());
    world.link(3, 1);
    world.arrives = Some(|_, _, message| !matches!(message, Message::Runs { .. }));
    world.link(COPY, 2);
    let put = world.call(COPY, put(&key("key"), "value", Vec::new()), None);
    world.pass(1);
    world.arrives = None;
    assert_eq!(refused(&mut world), [COPY]);
    assert!(!world.has_value(put));
}

#[test]
fn restarts_and_duplicate_links_are_not_refused() {
    let mut world = World::new();
    // Seat 2 still reports the previous run when the next one connects.
    world.distant = Some((2, 100));
    for _ in 0..3 {
        world.start(3);
        for (dialer, listener) in [(3, 1), (1, 3), (3, 1), (3, 2), (2, 3)] {
            world.link(dialer, listener);
        }
        assert!(refused(&mut world).is_empty());
        assert!(world.are_linked(3, 1) && world.are_linked(3, 2));
    }
    assert_eq!(world.closed.len(), 9);
    assert!(world.closed.iter().all(|(_, reason)| matches!(reason, CloseReason::Duplicate { .. })));
}

#[test]
fn a_link_to_itself_is_not_a_copy() {
    let mut world = World::new();
    world.link(3, 3);
    assert!(refused(&mut world).is_empty());
    assert_eq!(world.closed, [(3, CloseReason::Itself)]);
}
