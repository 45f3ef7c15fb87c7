//! Requests go around slow seats, and only around those. Node 4 is an observer. Time passes in steps of 20 ms.

use paxoskv_core::wire::{Message, Op, Outcome, Turn, write_frame};
use paxoskv_core::{CallId, Effect, Entry, Error, Lease, RequestId, Roster, Value};

use crate::rules::{holds, needs, sent_by};
use paxoskv_support::stepped::{World, get, key, key_at, put};

fn with_observer(world: World) -> World {
    let mut world = world.begin();
    world.start(4);
    world.link_all(&[1, 2, 3, 4]);
    world.pass(2);
    world
}

/// Puts the `n`th key whose home is seat 3.
fn put_at_3(world: &mut World, node: u8, n: usize) -> CallId {
    let mut keys = (0..).map(|n| key(&format!("key {n}"))).filter(|id| Roster::empty(3).home(id).get() == 3);
    world.call(node, put(&keys.nth(n).unwrap(), "x", Vec::new()), None)
}

fn lock(world: &mut World, node: u8, n: u8) -> CallId {
    let request = RequestId([n; 16]);
    let entry = Entry { value: Value::new(&n).unwrap(), leases: vec![Lease::own_latch(request)], request };
    world.call(node, Op::Put { id: key_at(3), entry, within: None, turn: Some(Turn::Last) }, None)
}

fn cut_off_3(world: &mut World) {
    world.arrives = Some(|from, to, _| from != 3 && to != 3);
}

fn is_prompt(world: &mut World, call: CallId) -> bool {
    world.pass_milliseconds(100);
    world.has_value(call)
}

/// Whether a put at `node` takes at most 100 ms after its home seat is cut off.
fn survives_cut(world: &mut World, node: u8) -> bool {
    cut_off_3(world);
    let call = put_at_3(world, node, 1);
    is_prompt(world, call)
}

fn report_isolated(world: &mut World, seat: u8, to: u8) {
    world.frame(seat, to, write_frame(&[Message::Isolated {}]));
}

#[test]
fn waiting_requests_leave_a_silent_seat() {
    needs!(HedgeAtSlowSeats, |world| survives_cut(&mut world.begin(), 1));
    needs!(HedgeAtSlowSeats, |world| survives_cut(&mut with_observer(world), 4));
}

#[test]
fn an_observer_without_samples_hedges() {
    let mut world = World::new();
    world.start(4);
    world.link_all(&[1, 3, 4]);
    assert!(survives_cut(&mut world, 4));
}

#[test]
fn a_seat_does_not_wait_for_the_seat_that_an_observer_has_left() {
    holds(|world| survives_cut(&mut with_observer(world), 4));
}

#[test]
fn new_requests_skip_a_slow_seat() {
    needs!(SkipSlowSeats, |world| {
        let mut world = with_observer(world);
        survives_cut(&mut world, 4);
        let hedged = world.hedged();
        let calls = [put_at_3(&mut world, 4, 2), put_at_3(&mut world, 2, 3)];
        calls.iter().all(|call| world.has_value(*call)) && world.hedged() == hedged
    });
}

#[test]
fn an_observer_leaves_a_seat_that_is_cut_off_from_the_others() {
    holds(|world| {
        let mut world = with_observer(world);
        world.arrives = Some(|from, to, _| from == 4 || to != 3);
        let call = put_at_3(&mut world, 4, 0);
        is_prompt(&mut world, call)
    });
}

#[test]
fn nothing_is_hedged_when_all_seats_are_late() {
    holds(|world| {
        let mut world = world.begin();
        world.distant = Some((1, 100));
        let call = put_at_3(&mut world, 1, 0);
        world.pass(1);
        world.has_value(call) && world.hedged() == 0
    });
}

#[test]
fn a_late_request_stays_at_a_responsive_seat() {
    let mut world = with_observer(World::default());
    world.arrives = Some(|_, _, message| !matches!(message, Message::Accepted { .. }));
    let call = put_at_3(&mut world, 4, 0);
    world.pass_milliseconds(400);
    world.arrives = None;
    world.pass(1);
    assert!(world.has_value(call));
    assert_eq!(world.hedged(), 0);
}

#[test]
fn a_distant_seat_is_not_slow() {
    needs!(DistantIsNotSlow, |mut world| {
        world.distant = Some((3, 100));
        let mut world = world.begin();
        // The observer would not choose seat 3 if it knew the others already.
        world.start(4);
        world.link(3, 4);
        world.pass(2);
        let calls = [put_at_3(&mut world, 4, 0), put_at_3(&mut world, 1, 1)];
        world.link_all(&[1, 2, 4]);
        world.pass(1);
        calls.iter().all(|call| world.has_value(*call)) && world.hedged() == 0
    });
}

#[test]
fn a_long_value_is_hedged_only_if_its_seat_is_silent() {
    let mut world = with_observer(World::default());
    cut_off_3(&mut world);
    let call = world.call(4, put(&key_at(3), &"x".repeat(100_000), Vec::new()), None);
    assert!(is_prompt(&mut world, call));

    holds(|world| {
        let mut world = with_observer(world);
        world.slow = Some((4, 125));
        let call = world.call(4, put(&key_at(3), &"x".repeat(100_000), Vec::new()), None);
        world.pass(3);
        world.has_value(call) && world.hedged() == 0
    });
}

#[test]
fn a_pause_of_the_whole_machine_makes_no_seat_slow() {
    holds(|world| {
        let mut world = world.begin();
        world.distant = Some((3, 20));
        let call = put_at_3(&mut world, 1, 0);
        world.pass_milliseconds(20);
        world.distant = None;
        world.pause(50, 1);
        is_prompt(&mut world, call) && world.hedged() == 0
    });
}

#[test]
fn a_seat_that_recovers_is_used_again_but_not_at_once() {
    holds(|world| {
        let mut world = world.begin();
        report_isolated(&mut world, 3, 1);
        world.frame(2, 1, write_frame(&[Message::Probe {}]));
        let is_forwarded = [100, 700].map(|wait| {
            world.pass_milliseconds(wait);
            let sent = sent_by(&mut world, 1, |world| _ = put_at_3(world, 1, wait as usize));
            sent.iter().any(|message| matches!(message, Message::Forward { .. }))
        });
        is_forwarded == [false, true]
    });
}

#[test]
fn a_call_does_not_circle_among_the_seats() {
    holds(|world| {
        let mut world = with_observer(world);
        world.arrives = Some(|_, _, message| !matches!(message, Message::Request { .. }));
        put_at_3(&mut world, 4, 0);
        for seat in [3, 1, 2] {
            report_isolated(&mut world, seat, 4);
            world.pass(1);
        }
        world.hedged() == 2
    });
}

#[test]
fn a_lock_is_acquired_and_released_without_its_home_seat() {
    let mut world = with_observer(World::default());
    cut_off_3(&mut world);
    let call = lock(&mut world, 4, 1);
    assert!(is_prompt(&mut world, call));
    let end = world.call(4, Op::End { lease: Lease::own_latch(RequestId([1; 16])) }, None);
    assert_eq!(world.outcome(end), Some(&Outcome::Ended {}));
}

#[test]
fn a_queued_put_keeps_its_place() {
    holds(|world| {
        let mut world = with_observer(world);
        lock(&mut world, 1, 1);
        lock(&mut world, 4, 2);
        world.pass(2);
        sent_by(&mut world, 4, |world| report_isolated(world, 3, 4)).is_empty()
    });
}

#[test]
fn a_slow_seat_keeps_its_links_and_sessions() {
    let mut world = World::new();
    world.open_session(3);
    let held = world.call(3, put(&key_at(1), "x", vec![world.session.unwrap().lease()]), None);
    assert!(world.has_value(held));
    world.closed.clear();
    world.arrives = Some(|from, _, message| from != 3 || !matches!(message, Message::Pong { .. }));
    [1, 2].into_iter().for_each(|seat| report_isolated(&mut world, 3, seat));
    world.pass(10);
    let got = world.call(1, get(&key_at(1)), None);
    assert!(world.has_value(got) && world.closed.is_empty());
}

#[test]
fn an_inconclusive_read_does_not_wait_for_a_silent_seat() {
    holds(|world| {
        let mut world = world.begin();
        world.arrives = Some(|from, to, _| (from, to) == (3, 2));
        put_at_3(&mut world, 3, 0);
        cut_off_3(&mut world);
        let call = world.call(1, get(&key_at(3)), None);
        is_prompt(&mut world, call)
    });
}

#[test]
fn a_rejected_ballot_does_not_wait_for_a_silent_seat() {
    holds(|world| {
        let mut world = world.begin();
        // Seat 3 prepares a key of seat 1, which only seat 2 learns of.
        report_isolated(&mut world, 1, 3);
        world.arrives = Some(|from, to, _| (from, to) == (3, 2));
        world.call(3, put(&key_at(1), "x", Vec::new()), None);
        cut_off_3(&mut world);
        let call = world.call(1, put(&key_at(1), "x", Vec::new()), None);
        is_prompt(&mut world, call)
    });
}

#[test]
fn distant_rivals_without_a_home_seat_do_not_duel() {
    holds(|mut world| {
        world.distant = Some((2, 60));
        let mut world = world.begin();
        world.kill(3);
        let calls = [1, 2].map(|seat| put_at_3(&mut world, seat, 0));
        world.pass_milliseconds(360);
        calls.iter().all(|call| world.has_value(*call))
    });
}

#[test]
fn a_forwarding_seat_learns_the_decision_of_a_rival_that_it_cannot_reach() {
    holds(|world| {
        let mut world = world.begin();
        world.unlink(1, 2);
        world.arrives = Some(|from, _, message| from != 3 || !matches!(message, Message::Accept { .. }));
        let call = put_at_3(&mut world, 1, 0);
        report_isolated(&mut world, 3, 2);
        put_at_3(&mut world, 2, 0);
        world.has_value(call)
    });
}

#[test]
fn a_call_sent_while_all_seats_are_slow_moves_when_one_recovers() {
    let mut world = with_observer(World::default());
    (1..=3).for_each(|seat| report_isolated(&mut world, seat, 4));
    cut_off_3(&mut world);
    let call = put_at_3(&mut world, 4, 0);
    world.pass_milliseconds(600);
    assert!(world.has_value(call));
}

#[test]
fn an_isolated_seat_delays_an_observers_ballot_once() {
    holds(|world| {
        let mut world = with_observer(world);
        world.arrives = Some(|_, to, _| to != 2);
        world.frame(4, 2, write_frame(&[Message::Probe {}]));
        world.pass_milliseconds(200);
        report_isolated(&mut world, 3, 2);
        let request =
            Message::Request { number: 1_000, op: put(&key_at(3), "x", Vec::new()), patience: None };
        let at_once = sent_by(&mut world, 2, |world| world.frame(4, 2, write_frame(&[request])));
        let later = sent_by(&mut world, 2, |world| world.pass_milliseconds(40));
        let is_prepare = |message: &Message| matches!(message, Message::Prepare { .. });
        !at_once.iter().any(is_prepare) && later.iter().any(is_prepare)
    });
}

#[test]
fn an_erase_that_its_second_seat_refuses_has_an_unknown_outcome() {
    let mut world = World::new();
    world.start(4);
    world.link_all(&[1, 2, 3, 4]);
    world.arrives = Some(|_, _, message| !matches!(message, Message::Response { .. }));
    let call = world.call(4, Op::End { lease: Lease::Latch { nonce: [1; 16] } }, None);
    for message in sent_by(&mut world, 4, |world| world.pass(3)) {
        let Message::Request { number, .. } = message else { continue };
        let outcome = Outcome::Failed { error: Error::Overloaded { limit: 1 } };
        let refusal = write_frame(&[Message::Response { number, outcome }]);
        (1..=3).for_each(|seat| world.frame(seat, 4, refusal.clone()));
    }
    assert_eq!(world.outcome(call), Some(&Outcome::Failed { error: Error::timeout(Effect::Unknown) }));
}
