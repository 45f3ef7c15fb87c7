//! Sessions without a TTL at a node whose quorum takes longer than `suspend_after` to reply.

use std::cell::RefCell;
use std::time::Duration;

use paxoskv_core::wire::{Message, Op, write_frame};
use paxoskv_core::{KeyId, NextRoster, Settings};

use crate::rules::{needs, sent_by};
use paxoskv_support::stepped::{World, key, put};
use paxoskv_support::virtual_time;

pub(super) const HOLDER: u8 = 5;

/// Requests a session over links with a round trip of 1.2 s, for which a heartbeat must count for 4 s.
fn open(world: &mut World, seats: &[u8]) {
    world.distant = Some((HOLDER, 600));
    world.start(HOLDER);
    seats.iter().for_each(|seat| world.link(HOLDER, *seat));
    world.open_session(HOLDER);
    world.pass(10);
}

/// Whether a holder that is cut off loses its key, but only after it has given up.
fn gives_up_first(world: World, seats: &[u8], then: fn(&mut World)) -> bool {
    let mut world = world.begin();
    open(&mut world, seats);
    world.call(HOLDER, put(&key("lock"), "held", vec![world.session.unwrap().lease()]), None);
    world.pass(5);
    seats.iter().for_each(|seat| world.unlink(HOLDER, *seat));
    then(&mut world);
    world.pass(2);
    assert!(world.is_answered(HOLDER));
    world.pass(2);
    assert!(!world.is_answered(HOLDER));
    let was_kept = world.knows(1, &key("lock"));
    world.pass(2);
    was_kept && !world.knows(1, &key("lock"))
}

#[test]
fn seats_wait_for_the_extension_that_they_have_granted() {
    needs!(ExtensionsDelaySuspicion, |world| gives_up_first(world, &[1, 2, 3], |_| {}));
}

#[test]
fn relayed_heartbeats_are_extended_too() {
    needs!(ExtensionsDelaySuspicion, |world| gives_up_first(world, &[1], |_| {}));
}

#[test]
fn restarted_seats_wait_for_the_extension() {
    needs!(ExtensionsAreInherited, |world| gives_up_first(world, &[1, 2, 3], restart_seats));
}

#[test]
fn a_new_quorum_waits_for_an_extension_that_it_never_granted() {
    needs!(ExtensionsAreInherited, |mut world| {
        world.arrives =
            Some(|_, to, message| to != 1 || !matches!(message, Message::RelayedHeartbeat { .. }));
        gives_up_first(world, &[2, 3], |world| {
            let next = NextRoster::resized(&world.status(1), 1);
            world.propose_roster(1, &next);
        })
    });
}

/// A holder whose links were slow, at the moment when its heartbeats stop asking for an extension.
fn after_slow_links(world: World) -> World {
    let mut world = world.begin();
    open(&mut world, &[1, 2, 3]);
    world.distant = None;
    world.call(HOLDER, put(&key("lock"), "held", vec![world.session.unwrap().lease()]), None);
    world.pass(590);
    let is_plain = |sent: &Message| matches!(sent, Message::Heartbeat { number, .. } if number >> 56 == 0);
    let mut step = || sent_by(&mut world, HOLDER, |world| world.pass_milliseconds(20)).iter().any(is_plain);
    assert!((0..1_000).any(|_| step()));
    world
}

fn restart_seats(world: &mut World) {
    (1..=3).for_each(|seat| world.start(seat));
    world.link_all(&[1, 2, 3]);
}

/// Whether the holder no longer relies on its session when its key is removed.
pub(super) fn has_given_up_at_removal(world: &mut World, id: &KeyId) -> bool {
    for _ in 0..500 {
        if !world.knows(1, id) {
            return !world.is_answered(HOLDER);
        }
        world.pass_milliseconds(20);
    }
    panic!("the key outlives its holder");
}

#[test]
fn an_extension_that_is_over_does_not_delay_failover() {
    let changes: [fn(&mut World); 2] = [restart_seats, |world| {
        let next = NextRoster::resized(&world.status(1), 1);
        world.propose_roster(1, &next);
    }];
    for change in changes {
        let mut world = after_slow_links(World::default());
        world.pass(10);
        world.kill(HOLDER);
        change(&mut world);
        assert!(world.knows(1, &key("lock")));
        world.pass(2);
        assert!(!world.knows(1, &key("lock")));
    }
}

#[test]
fn an_episode_lasts_until_its_heartbeats_have_run_out() {
    needs!(EpisodesOutlastHeartbeats, |world| {
        let mut world = after_slow_links(world);
        world.pass(2);
        (1..=3).for_each(|seat| world.unlink(HOLDER, seat));
        restart_seats(&mut world);
        has_given_up_at_removal(&mut world, &key("lock"))
    });
}

#[test]
fn a_later_episode_is_granted_and_inherited() {
    let mut world = after_slow_links(World::default());
    world.pass(10);
    world.distant = Some((HOLDER, 600));
    world.pass(10);
    assert!(world.is_answered(HOLDER));
    (1..=3).for_each(|seat| world.unlink(HOLDER, seat));
    restart_seats(&mut world);
    assert!(has_given_up_at_removal(&mut world, &key("lock")));
}

#[test]
fn the_entry_of_an_earlier_episode_allows_no_grant() {
    needs!(GrantsMatchTheEpisode, |world| {
        let mut world = after_slow_links(world);
        let lease = world.stored(1, "$grace").unwrap().entry().unwrap().leases[0].clone();
        // The request to end the first episode arrives only when the second is under way.
        world.arrives = Some(|_, _, message| !matches!(message, Message::Request { op: Op::End { .. }, .. }));
        world.pass(10);
        world.distant = Some((HOLDER, 600));
        world.pass(10);
        world.arrives = Some(|from, _, _| from != HOLDER);
        world.pass_milliseconds(620);
        world.call(1, Op::End { lease }, None);
        world.pass(1);
        (1..=3).for_each(|seat| world.unlink(HOLDER, seat));
        restart_seats(&mut world);
        has_given_up_at_removal(&mut world, &key("lock"))
    });
}

#[test]
fn an_owner_without_episodes_gets_a_permanent_entry() {
    let mut world = World::new();
    let frame = write_frame(&[Message::Heartbeat { number: 3 << 56, relay: Vec::new() }]);
    let sent = sent_by(&mut world, 1, |world| (0..2).for_each(|_| world.frame(2, 1, frame.clone())));
    let is_granted =
        |sent: &Message| matches!(sent, Message::HeartbeatAck { terms, .. } if terms.suspend_after == 4_000);
    assert!(sent.iter().any(is_granted));
    assert_eq!(world.stored(1, "$grace").unwrap().entry().unwrap().leases, []);
}

#[test]
fn an_epoch_with_the_same_stores_does_not_renew_an_extension() {
    let mut world = World::new();
    open(&mut world, &[1, 2, 3]);
    world.call(HOLDER, put(&key("lock"), "held", vec![world.session.unwrap().lease()]), None);
    world.pass(5);
    world.kill(HOLDER);
    for is_held in [true, true, false] {
        let next = NextRoster::resized(&world.status(1), 3);
        assert!(world.change_roster(1, &next));
        world.pass(1);
        assert_eq!(world.knows(1, &key("lock")), is_held);
    }
}

#[test]
fn a_grant_by_a_minority_extends_nothing() {
    let mut world = World::new();
    world.settings.session_grace *= 2;
    [2, 3].into_iter().for_each(|seat| world.start(seat));
    world.link_all(&[1, 2, 3]);
    world.settings = Settings::default();
    open(&mut world, &[1, 2, 3]);
    assert!(world.stored(1, "$grace").is_some());
    assert_eq!(world.session, None);
}

#[test]
fn a_single_stall_extends_nothing() {
    let mut world = World::new();
    world.open_session(3);
    world.distant = Some((3, 600));
    world.pass(1);
    world.distant = None;
    world.pass(5);
    assert_eq!(world.stored(1, "$grace"), None);
}

/// Whether a lock is taken and kept on a slow disk, and the warnings that the user sees.
fn lock_on_slow_disk(settings: Settings) -> (bool, String) {
    thread_local!(static WARNED: RefCell<String> = RefCell::default());
    let mut world = virtual_time::World::with(settings);
    let node = world.slow(Duration::from_millis(1_200));
    node.warn_with(|text| WARNED.set(text.into()));
    let lock = world.begin(node.lock("lock"));
    world.pass(Duration::from_secs(60));
    (lock.is_done() && lock.take().unwrap().is_held(), WARNED.take())
}

#[test]
fn a_lock_is_kept_on_a_slow_disk() {
    assert_eq!(lock_on_slow_disk(Settings::default()), (true, String::new()));
}

#[test]
fn other_session_times_stay_as_given_with_a_warning() {
    let (is_held, warning) =
        lock_on_slow_disk(Settings { session_grace: Duration::from_secs(2), ..Settings::default() });
    assert!(!is_held && warning.contains("use a TTL"), "{is_held}: {warning}");
}
