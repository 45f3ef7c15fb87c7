//! The status says whether a quorum can vote, and not only whether it is linked.

use paxoskv_core::wire::Message;
use paxoskv_core::{Generation, NextRoster};

use paxoskv_support::stepped::World;

const OBSERVER: u8 = 9;

fn with_observer() -> World {
    let mut world = World::new();
    world.start(OBSERVER);
    world.link_all(&[1, 2, 3, OBSERVER]);
    world.without_quorum.clear();
    world
}

fn reconfigure(world: &mut World) {
    let next = NextRoster { floor: Generation(0), ..NextRoster::resized(&world.status(1), 3) };
    assert!(world.change_roster(1, &next));
}

#[test]
fn there_is_no_quorum_while_the_state_transfer_is_stuck() {
    let mut world = with_observer();
    world.arrives = Some(|_, _, message| !matches!(message, Message::State { .. }));
    reconfigure(&mut world);
    world.pass(10);
    for node in [1, 2, 3, OBSERVER] {
        assert_eq!(world.status(node).to_string(), "[quorum:no] 3 of 3 seats");
        assert!(world.without_quorum.contains(&node), "node {node} has published that");
    }
    world.arrives = None;
    world.pass(3);
    assert!([1, 2, 3].iter().all(|seat| world.status(*seat).quorum));
}

#[test]
fn one_voting_seat_is_no_quorum() {
    let mut world = World::new();
    world.arrives = Some(|_, to, message| to == 1 || !matches!(message, Message::State { .. }));
    reconfigure(&mut world);
    world.pass(10);
    assert!(!world.status(1).quorum);

    // The report that they vote again is lost, so the earlier one has to expire.
    world.arrives = Some(|_, _, message| !matches!(message, Message::Voting { votes: true }));
    world.pass(7);
    assert!(world.status(1).quorum);
}

#[test]
fn a_routine_reconfiguration_does_not_show_as_a_lost_quorum() {
    let mut world = with_observer();
    world.slow_disk = Some(2);
    reconfigure(&mut world);
    assert_eq!(world.without_quorum, [0u8; 0]);
}

#[test]
fn a_report_does_not_expire_while_its_repeats_are_delayed() {
    let mut world = World::new();
    world.arrives = Some(|_, _, message| !matches!(message, Message::State { .. }));
    reconfigure(&mut world);
    world.pass(1);
    // Like a link on which long parts keep the peer alive, and everything else waits behind them.
    world.arrives = Some(|_, _, message| matches!(message, Message::Ping { .. }));
    world.pass(10);
    assert!(!world.status(1).quorum);
}

#[test]
fn a_restarted_seat_reports_no_quorum_until_its_peers_can_hear_it() {
    let mut world = World::new();
    world.slow_disk = Some(1);
    world.start(1);
    world.link_all(&[1, 2, 3]);
    assert_eq!(world.status(1).to_string(), "[quorum:no] 3 of 3 seats");

    world.with_quorum.clear();
    world.pass_milliseconds(20);
    assert!(world.with_quorum.contains(&1), "the change is published");
}
