//! Messages from member to member, and requests to leaders.

use std::time::Duration;

use futures::{FutureExt, StreamExt};
use paxoskv_core::{Cluster, Effect, Error, Generation, SessionId};

use paxoskv_support::virtual_time::{World, test};

/// A node without a seat that has a link to one seat only.
fn observer(world: &mut World, name: &str, seat: u8) -> Cluster {
    (1..=3)
        .filter(|other| *other != seat)
        .for_each(|other| world.network.cut(name, &format!("seat {other}")));
    let built = Cluster::builder("test")
        .transport(world.network.endpoint(name))
        .timer(world.timer.clone())
        .entropy([name.as_bytes()[0]; 32])
        .settings(world.settings.clone())
        .dial([format!("seat {seat}")])
        .build();
    world.spawn(built)
}

/// Three seats, and two nodes without one that are not linked to the same.
fn world() -> (World, [Cluster; 3], [Cluster; 2]) {
    let mut world = World::new();
    let seats = [1, 2, 3].map(|seat| world.seat(seat));
    let observers = [("anna", 1), ("ben", 2)].map(|(name, seat)| observer(&mut world, name, seat));
    (world, seats, observers)
}

fn own_session(world: &mut World, node: &Cluster) -> SessionId {
    let node = node.clone();
    world.run(async move { node.session().await.unwrap().id() })
}

#[test]
fn a_message_gets_from_any_node_to_any_other() {
    let (mut world, [one, two, _three], [anna, ben]) = world();
    let nodes = [one, two, anna, ben];
    for to in &nodes {
        let (session, node) = (own_session(&mut world, to), to.clone());
        for from in &nodes {
            let sender = own_session(&mut world, from);
            world.run(from.send(session, "hello").timeout(Duration::from_secs(10))).unwrap();
            let node = node.clone();
            let received =
                world.run(async move { node.session().await.unwrap().messages().next().await.unwrap() });
            assert_eq!((received.sender(), received.value()), (sender, Ok("hello".to_owned())));
            assert!(!received.is_request());
        }
    }
}

#[test]
fn a_request_has_the_answer_of_whoever_receives_it() {
    let (mut world, _seats, [anna, ben]) = world();
    let session = own_session(&mut world, &ben);
    let begun = world.begin(anna.call(session, &20));
    let receiver = ben.clone();
    let mut messages = world.run(async move { receiver.session().await.unwrap().messages() });
    let request = world.run(async move { (messages.next().await.unwrap(), messages) });
    let (request, mut messages) = request;
    assert!(request.is_request() && !begun.is_done());
    let double = request.value::<u32>().unwrap() * 2;
    world.run(async move { request.answer(&double).await }).unwrap();
    assert_eq!(begun.take().unwrap().decode::<u32>().unwrap(), 40);

    let begun = world.begin(anna.call(session, &21));
    let request = world.run(async move { messages.next().await.unwrap() });
    drop(request);
    world.settle();
    assert_eq!(begun.take().unwrap_err().code(), "Refused");
}

#[test]
fn a_request_that_comes_when_nobody_receives_any_more_is_refused() {
    let (mut world, _seats, [anna, ben]) = world();
    let session = own_session(&mut world, &ben);
    let receiver = ben.clone();
    let mut messages = world.run(async move { receiver.session().await.unwrap().messages() });
    // It asks for a message, and is there no more when that comes.
    assert!(messages.next().now_or_never().is_none());
    world.settle();
    let begun = world.begin(anna.call(session, &1));
    assert!(!begun.is_done());
    drop(messages);
    world.pass(Duration::from_secs(1));
    assert_eq!(begun.take().unwrap_err().code(), "Refused");
}

#[test]
fn who_sends_to_a_session_that_has_ended_hears_that() {
    let (mut world, [one, _two, _three], [anna, ben]) = world();
    let opener = ben.clone();
    let session = world.run(async move { opener.open_session().await.unwrap() });
    let id = session.id();
    let waiting = world.begin(one.call(id, &1));
    world.run(session.close()).unwrap();
    for sender in [&one, &anna, &ben] {
        assert_eq!(world.run(sender.send(id, &1)), Err(Error::LeaseEnded));
    }
    assert_eq!(waiting.take().unwrap_err(), Error::LeaseEnded);
}

#[test]
fn a_mailbox_that_is_full_takes_no_more() {
    let (mut world, _seats, [anna, ben]) = world();
    let session = own_session(&mut world, &ben);
    for n in 0..1_000 {
        world.run(anna.send(session, &n)).unwrap();
    }
    assert_eq!(world.run(anna.send(session, &0)), Err(Error::Overloaded { limit: 1_000 }));
}

#[test]
fn the_next_leader_gets_a_request_that_the_last_one_did_not_take() {
    let (mut world, [one, two, _three], [anna, _ben]) = world();
    let first = world.run(one.election("chief").campaign("one")).unwrap();
    let begun = world.begin(anna.election("chief").call("who?"));
    world.pass(Duration::from_secs(5));
    assert!(!begun.is_done());
    world.run(first.release()).unwrap();
    let second = world.run(two.election("chief").campaign("two")).unwrap();
    let mut messages = second.messages();
    let request = world.run(async move { messages.next().await.unwrap() });
    assert_eq!(request.value::<String>().unwrap(), "who?");
    world.run(async move { request.answer("two").await }).unwrap();
    let answer = begun.take().unwrap();
    assert_eq!((answer.value(), answer.generation()), (Ok("two".to_owned()), Generation(1)));
}

#[test]
fn a_request_that_a_lost_leader_may_have_taken_is_not_sent_again() {
    let (mut world, [one, two, _three], [anna, ben]) = world();
    let first = world.run(ben.election("chief").campaign("ben")).unwrap();
    let mut messages = first.messages();
    let begun = world.begin(anna.election("chief").call("add one"));
    let _request = world.run(async move { messages.next().await.unwrap() });
    // Ben is gone, and nobody knows how far he has got.
    let _newcomer = world.network.endpoint("ben");
    world.settle();
    assert!(matches!(begun.take(), Err(Error::Timeout { effect: Effect::Once, .. })));
    let second = world.run(two.election("chief").campaign("two")).unwrap();
    let mut messages = second.messages();
    let next = world.begin(async move { messages.next().await });
    world.run(one.send(second.session().id(), "the first")).unwrap();
    assert_eq!(next.take().unwrap().value::<String>().unwrap(), "the first");
}

#[test]
fn who_waits_no_longer_is_not_answered_and_leaves_nothing_behind() {
    let (mut world, _seats, [anna, ben]) = world();
    let session = own_session(&mut world, &ben);
    let late = world.run(anna.call(session, &1).timeout(Duration::from_secs(1)));
    assert_eq!(late.unwrap_err(), Error::timeout(Effect::Once));
    world.run(anna.send(session, &2)).unwrap();
    let receiver = ben.clone();
    let next = world.run(async move { receiver.session().await.unwrap().messages().next().await.unwrap() });
    assert_eq!(next.value::<u32>().unwrap(), 2, "the request was taken back");
}
