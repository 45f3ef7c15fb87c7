//! One founder creates at most one cluster, and any quorum can finish its bootstrap.

use paxoskv_core::paxos::AcceptorState;
use paxoskv_core::wire::Message;

use crate::rules::needs;
use paxoskv_support::stepped::World;

/// Two more joiners, which have also chosen seats 2 and 3.
const RIVALS: [u8; 2] = [12, 13];

fn has_voted(world: &World, name: u8) -> bool {
    let state = world.stored(name, "$founding");
    matches!(state, Some(AcceptorState::Accepted { .. } | AcceptorState::Learned { .. }))
}

/// Starts a founder and four joiners, without links.
fn start_with_rivals(world: &mut World) {
    world.settings.first_seat_founds = true;
    (1..=3).for_each(|seat| world.start(seat));
    RIVALS.into_iter().for_each(|name| world.start_duplicate(name, name - 10));
}

/// Restarts the founder and links it to two joiners, whose promises are a quorum before its own is durable.
fn outrun_founder(world: &mut World, [second, third]: [u8; 2]) {
    world.slow_disk = None;
    world.start(1);
    world.slow_disk = Some(1);
    world.link_all(&[1, second, third]);
}

#[test]
fn a_founder_records_its_bootstrap_before_sending_it() {
    needs!(OneBootstrapPerFounder, |mut world| {
        start_with_rivals(&mut world);
        outrun_founder(&mut world, [2, 3]);
        let has_waited = !has_voted(&world, 2);
        assert_eq!(world.put_number(2, "key", 1), Some((1, true)));
        has_waited
    });
}

#[test]
fn a_restarted_founder_records_its_bootstrap_despite_earlier_promises() {
    needs!(OneBootstrapPerFounder, |mut world| {
        start_with_rivals(&mut world);
        // Each start draws a random round, and the store keeps the highest as its promise.
        world.arrives = Some(|_, _, message| !matches!(message, Message::Prepare { .. }));
        for _ in 0..30 {
            world.start(1);
            world.link_all(&[1, 2, 3]);
        }
        world.arrives = Some(|_, _, message| !matches!(message, Message::Accepted { .. }));
        world.start(1);
        world.link_all(&[1, 2, 3]);
        assert!(has_voted(&world, 2));
        has_voted(&world, 1)
    });
}

#[test]
fn a_restarted_founder_proposes_no_second_cluster_to_other_joiners() {
    needs!(OneBootstrapPerFounder, |mut world| {
        start_with_rivals(&mut world);
        world.arrives = Some(|_, _, message| !matches!(message, Message::Accepted { .. }));
        world.link_all(&[1, 2, 3]);
        world.kill(1);
        world.arrives = None;
        assert_eq!(world.put_number(2, "key", 1), Some((1, true)));
        outrun_founder(&mut world, RIVALS);
        world.pass(5);
        world.holder(1, 2) == world.holder(2, 2)
    });
}

/// Seat 1 alone learns the bootstrap, for which seat 2 has voted and seat 3 has not. It then crashes.
fn decide_and_crash(world: &mut World) {
    (1..=3).for_each(|seat| world.start(seat));
    world.arrives = Some(|from, to, message| match message {
        Message::Hello { hello } => hello.cluster_id.is_none(),
        Message::Prepare { .. } | Message::Accept { .. } => to == 2,
        _ => from != 1,
    });
    world.link_all(&[1, 2, 3]);
    assert!(matches!(world.stored(1, "$founding"), Some(AcceptorState::Learned { .. })));
    assert!(has_voted(world, 2) && !has_voted(world, 3));
    world.kill(1);
    world.arrives = None;
}

/// Whether seats 2 and 3 serve after seat 1 has returned just long enough to send its Hello to `greeted`.
fn serves_after_hello(mut world: World, greeted: &[u8]) -> bool {
    decide_and_crash(&mut world);
    world.arrives = Some(|from, _, message| from != 1 || matches!(message, Message::Hello { .. }));
    world.start(1);
    greeted.iter().for_each(|seat| world.link(1, *seat));
    world.kill(1);
    world.put_number(2, "key", 1) == Some((1, true))
}

#[test]
fn seats_finish_the_bootstrap_of_the_cluster_that_they_have_met() {
    needs!(FinishBootstrap, |world| serves_after_hello(world, &[2, 3]));
    needs!(FinishBootstrap, |world| serves_after_hello(world, &[2]));
    needs!(FinishBootstrap, |world| serves_after_hello(world, &[3]));
}

#[test]
fn joiners_finish_the_bootstrap_of_a_founder_that_is_down() {
    needs!(FinishBootstrap, |mut world| {
        world.settings.first_seat_founds = true;
        serves_after_hello(world, &[])
    });
}

#[test]
fn a_store_that_may_no_longer_bootstrap_repeats_its_vote() {
    needs!(FinishBootstrap, |mut world| {
        (1..=3).for_each(|seat| world.start(seat));
        world.arrives = Some(|_, _, message| !matches!(message, Message::Accepted { .. }));
        world.link_all(&[1, 2, 3]);
        world.kill(1);
        world.arrives = None;
        world.start_spare(3);
        world.link(2, 3);
        world.put_number(2, "key", 1) == Some((1, true))
    });
}

#[test]
fn a_store_that_has_met_a_cluster_votes_for_no_other() {
    let mut world = World::new();
    RIVALS.into_iter().for_each(|name| world.start_duplicate(name, name - 10));
    world.pass(5);
    world.arrives = Some(|from, _, message| from != 1 || matches!(message, Message::Hello { .. }));
    world.link(1, 12);
    world.link(12, 13);
    world.pass(10);
    assert!(!has_voted(&world, 12));
}

#[test]
fn a_sole_founder_accepts_a_joiner_that_arrives_during_its_bootstrap() {
    let mut world = World::default();
    world.settings.first_seat_founds = true;
    world.start(2);
    (world.size, world.slow_disk, world.settings.first_seat_founds) = (Some(1), Some(1), false);
    world.start(1);
    world.pass_milliseconds(20);
    assert!(world.nodes[&1].cluster_id().is_none());
    world.link(1, 2);
    world.pass(15);
    assert_eq!(world.refused, [0; 0]);
    assert!(world.are_linked(1, 2) && world.nodes[&2].cluster_id().is_some());
}
