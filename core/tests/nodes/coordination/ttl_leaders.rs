//! Calls to a leader with a TTL.

use std::time::Duration;

use futures::{StreamExt, TryStreamExt};
use paxoskv_core::recipes::Leadership;
use paxoskv_core::{Cluster, Error, Found, Messages};

use paxoskv_support::virtual_time::{Begun, World, test};

const SECOND: Duration = Duration::from_secs(1);
const TTL: Duration = Duration::from_secs(60);

/// JavaScript members of 0.1.2 use these keys.
const MARKS: &str = "paxoskv.serve";
const FIRST_MAILBOX: &str = "paxoskv.serve/0/chief";

fn world() -> (World, [Cluster; 3], Cluster) {
    let mut world = World::new();
    let seats = [1, 2, 3].map(|seat| world.seat(seat));
    let app = world.observer();
    (world, seats, app)
}

fn lead(world: &mut World, node: &Cluster) -> Leadership {
    world.run(node.election("chief").campaign("me").ttl(TTL).accept_calls()).unwrap()
}

fn call(world: &mut World, node: &Cluster) -> Begun<Result<Found, Error>> {
    world.begin(node.election("chief").call(20))
}

/// Answers one request, after its stream was dropped. Returns the token that the caller has got with the answer.
#[track_caller]
fn answer(world: &mut World, messages: Messages, call: &Begun<Result<Found, Error>>) -> u64 {
    let received = world.begin(messages.into_future());
    world.pass_until(TTL, || received.is_done());
    let request = received.take().0.unwrap();
    world.pass(SECOND);
    let double = request.value::<u32>().unwrap() * 2;
    world.run(request.answer(double)).unwrap();
    let answer = call.take().unwrap();
    assert_eq!(answer.value(), Ok(40));
    answer.generation().0
}

#[test]
fn leader_answers_with_its_own_token() {
    let (mut world, [one, _two, _three], app) = world();
    let session = world.run(app.open_session().ttl(TTL)).unwrap();
    let campaign = || app.election("chief").campaign("me").accept_calls();
    for campaign in [campaign().ttl(TTL), campaign().bound_to(&session), campaign(), campaign().ttl(TTL)] {
        let call = call(&mut world, &one);
        let leadership = world.run(campaign).unwrap();
        assert_eq!(answer(&mut world, leadership.messages(), &call), leadership.token().0);
        world.run(leadership.release()).unwrap();
        assert_eq!(world.run(one.elections().try_collect::<Vec<_>>()).unwrap().len(), 0);
    }
}

#[test]
fn leader_that_has_not_opted_in_refuses() {
    let (mut world, [one, _two, _three], app) = world();
    let _leadership = world.run(app.election("chief").campaign("me").ttl(TTL)).unwrap();
    let error = world.run(one.election("chief").call(20)).unwrap_err();
    assert!(error.code() == "Refused" && error.to_string().contains("TTL session"), "{error}");
}

#[test]
fn leader_answers_again_after_a_disconnection() {
    let (mut world, [one, _two, _three], app) = world();
    let leadership = lead(&mut world, &app);
    let received = world.begin(leadership.messages().into_future());
    (1..=3).for_each(|seat| world.network.cut("observer", &format!("seat {seat}")));
    world.pass(10 * SECOND);
    assert_eq!(world.run(one.election(FIRST_MAILBOX).leader()), Ok(None));
    let call = call(&mut world, &one);
    world.network.heal();
    world.pass(10 * SECOND);
    world.run(received.take().0.unwrap().answer(40)).unwrap();
    assert_eq!(call.take().unwrap().generation(), leadership.token());
}

#[test]
fn unreceived_request_goes_to_the_next_leader() {
    for accepts_calls in [true, false] {
        let (mut world, [one, two, _three], app) = world();
        drop(lead(&mut world, &app));
        let campaign = app.election("chief").campaign("me").ttl(TTL);
        let first = world.run(if accepts_calls { campaign.accept_calls() } else { campaign }).unwrap();
        let call = call(&mut world, &one);
        world.pass(SECOND);
        assert!(!call.is_done());
        // The deposed leader keeps its guard.
        let next = world.run(two.election("chief").campaign("next").steal()).unwrap();
        assert_eq!(answer(&mut world, next.messages(), &call), first.token().0 + 1);
    }
}

#[test]
fn draining_leader_answers_its_request_and_takes_no_more() {
    let (mut world, [one, two, _three], app) = world();
    let leadership = lead(&mut world, &app);
    let first = call(&mut world, &one);
    let (request, messages) = world.run(leadership.messages().into_future());
    let end = world.begin(messages.into_future());
    let drained = world.begin(async move { app.drain(TTL).await });
    let second = call(&mut world, &one);
    world.run(request.unwrap().answer(40)).unwrap();
    assert!(first.take().is_ok() && end.take().0.is_none());
    drop(leadership);
    world.pass(SECOND);
    assert!(drained.is_done());
    let next = lead(&mut world, &two);
    assert_eq!(answer(&mut world, next.messages(), &second), next.token().0);
}

#[test]
fn answers_a_javascript_caller_of_the_previous_release() {
    let (mut world, [one, _two, _three], app) = world();
    let leadership = lead(&mut world, &app);
    let refusal = world.run(one.call(leadership.session().id(), 20)).unwrap_err();
    assert!(refusal.to_string().contains("TTL session"), "{refusal}");
    assert_eq!(world.run(one.get("chief").bucket(MARKS)).unwrap().unwrap().value(), Ok(true));
    let call = world.begin(one.election(FIRST_MAILBOX).call(20));
    answer(&mut world, leadership.messages(), &call);
}

#[test]
fn calls_a_javascript_leader_of_the_previous_release() {
    let (mut world, [one, _two, _three], app) = world();
    world.run(app.put("chief", true).bucket(MARKS)).unwrap();
    let _leadership = world.run(app.election("chief").campaign(&()).ttl(TTL)).unwrap();
    let call = call(&mut world, &one);
    let mailbox = world.run(app.election(FIRST_MAILBOX).campaign(&())).unwrap();
    assert_eq!(answer(&mut world, mailbox.messages(), &call), 0);
}

#[test]
fn rejects_campaigns_that_could_not_receive_calls() {
    let (mut world, _seats, app) = world();
    let session = world.run(app.open_session()).unwrap();
    let error = world.run(app.election("chief").campaign(1).bound_to(&session).accept_calls()).unwrap_err();
    assert!(error.to_string().contains("cannot accept calls"), "{error}");

    let election = app.election("x".repeat(world.settings.max_key - 10));
    assert_eq!(world.run(election.campaign(1).ttl(TTL).accept_calls()).unwrap_err().code(), "TooLarge");
    assert!(world.run(election.campaign(1).ttl(TTL)).is_ok());
}
