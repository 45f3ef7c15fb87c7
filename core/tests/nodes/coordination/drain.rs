//! A node that drains lets its holders stop before their claims pass on.

use std::time::Duration;

use futures::{FutureExt, StreamExt};
use paxoskv_core::recipes::{Holding, Lock, delegated};
use paxoskv_core::{Cluster, Error, Timer, Value};

use paxoskv_support::virtual_time::{Begun, World, test};

const SECOND: Duration = Duration::from_secs(1);
const LIMIT: Duration = Duration::from_secs(20);
const HOUR: Duration = Duration::from_secs(3600);

/// The ways to request a lock.
const KINDS: [fn(Lock) -> Lock; 4] = [|lock| lock, Lock::shared, |lock| lock.limit(2), |lock| lock.ttl(HOUR)];

/// Three seats, and the observer that drains.
fn world() -> (World, [Cluster; 3], Cluster) {
    let mut world = World::with_delay(Duration::from_millis(5));
    let seats = [1, 2, 3].map(|seat| world.seat(seat));
    let app = world.observer();
    (world, seats, app)
}

fn drain(world: &mut World, node: &Cluster, limit: Duration) -> Begun<()> {
    let node = node.clone();
    world.begin(async move { node.drain(limit).await })
}

#[test]
fn lock_passes_on_only_after_its_holder_has_stopped() {
    for (kind, is_awaited) in KINDS.into_iter().flat_map(|kind| [(kind, true), (kind, false)]) {
        let (mut world, [one, _two, _three], app) = world();
        let guard = Holding::from(world.run(kind(app.lock("job"))).unwrap());
        let (next, stopping) = (world.begin(one.lock("job")), world.begin(guard.stopping()));
        world.pass(SECOND);
        assert!(!guard.should_stop() && !stopping.is_done());

        let drained = drain(&mut world, &app, LIMIT);
        assert!(guard.should_stop() && stopping.is_done());
        world.pass(3 * SECOND);
        assert!(guard.is_held() && guard.lost().now_or_never().is_none());
        assert!(!next.is_done() && !drained.is_done());
        world.run(app.set("progress", 1)).unwrap();

        if is_awaited {
            world.run(guard.release()).unwrap()
        } else {
            drop(guard)
        }
        world.pass(SECOND);
        assert!(drained.is_done() && next.take().unwrap().is_held());
        assert_eq!(world.run(app.get("progress")), Err(Error::Closed));
    }
}

#[test]
fn waits_for_every_kind_of_guard() {
    for last in 0..3 {
        let (mut world, _seats, app) = world();
        let mut guards: Vec<Holding> = vec![
            world.run(app.election("a").campaign(1)).unwrap().into(),
            world.run(app.register("a", 1).try_now()).unwrap().unwrap().into(),
            Holding::by(world.run(app.open_session()).unwrap()).unwrap(),
        ];
        let drained = drain(&mut world, &app, Duration::MAX);
        assert!(guards.iter().all(Holding::should_stop));
        let last = guards.remove(last);
        drop(guards);
        world.pass(SECOND);
        assert!(last.is_held() && !drained.is_done());
        drop(last);
        world.pass(SECOND);
        assert!(drained.is_done());
    }
}

#[test]
fn pending_and_new_requests_fail_and_leave_the_queue() {
    for kind in KINDS {
        let (mut world, [one, two, _three], app) = world();
        let (_own, other) = (world.run(app.lock("own")).unwrap(), world.run(one.lock("job")).unwrap());
        let _leader = world.run(one.election("job").campaign(1)).unwrap();
        let (lock, campaign) =
            (world.begin(kind(app.lock("job"))), world.begin(app.election("job").campaign(2)));
        world.pass(SECOND);
        let next = world.begin(two.lock("job"));

        let drained = drain(&mut world, &app, LIMIT);
        let errors = [
            lock.take().err(),
            campaign.take().err(),
            world.run(app.lock("free")).err(),
            world.run(app.lock("free").try_now()).err(),
            world.run(app.lock("job").steal()).err(),
            world.run(app.register("free", 1).try_now()).err(),
        ];
        assert_eq!(errors, [const { Some(Error::Closed) }; 6]);
        world.run(other.release()).unwrap();
        world.pass(SECOND);
        assert!(next.take().unwrap().is_held() && !drained.is_done());
    }
}

#[test]
fn request_in_a_ttl_session_is_withdrawn_before_leaving() {
    let (mut world, [one, _two, _three], app) = world();
    let other = world.run(one.lock("job")).unwrap();
    let session = world.run(app.open_session().ttl(HOUR)).unwrap();
    let waiter = world.begin(app.lock("job").bound_to(&session));
    world.pass(SECOND);
    // The lock passes to the waiter while its node starts to drain.
    drop(other);
    world.pass(Duration::from_millis(12));
    assert!(!waiter.is_done());
    let drained = drain(&mut world, &app, LIMIT);
    world.pass(SECOND);
    assert!(drained.is_done() && waiter.take().is_err());
    assert!(world.run(one.lock("job").try_now()).unwrap().is_some());
}

#[test]
fn leaves_at_the_limit_if_a_holder_does_not_stop() {
    let (mut world, [one, _two, _three], app) = world();
    let guard = world.run(app.lock("job")).unwrap();
    let _with_ttl = world.run(app.lock("ttl").ttl(HOUR)).unwrap();
    let (next, started) = (world.begin(one.lock("job")), world.timer.now());
    drain(&mut world, &app, LIMIT);
    world.pass_until(2 * LIMIT, || next.is_done());
    assert_eq!((world.timer.now() - started).as_secs(), LIMIT.as_secs());
    assert!(!guard.is_held() && next.take().is_ok());
    assert!(world.run(one.lock("ttl").try_now()).unwrap().is_none());
}

#[test]
fn leader_answers_its_request_and_leaves_later_ones_to_the_next() {
    let (mut world, [one, two, _three], app) = world();
    let leadership = world.run(app.election("chief").campaign(1)).unwrap();
    let first = world.begin(one.election("chief").call("first"));
    let (request, messages) = world.run(leadership.messages().into_future());
    let end = world.begin(messages.into_future());

    drain(&mut world, &app, LIMIT);
    let (none, _still_open) = end.take();
    assert!(none.is_none());
    let second = world.begin(one.election("chief").call("second"));
    world.pass(SECOND);
    world.run(request.unwrap().answer("old")).unwrap();
    drop(leadership);

    let next = world.run(two.election("chief").campaign(2)).unwrap();
    let (request, _) = world.run(next.messages().into_future());
    world.run(request.unwrap().answer("new")).unwrap();
    world.pass(SECOND);
    assert_eq!([first, second].map(|call| call.take().unwrap().value::<String>().unwrap()), ["old", "new"]);
}

#[test]
fn detached_locks_and_those_of_remote_clients_are_unaffected() {
    let (mut world, [one, _two, _three], app) = world();
    let own = world.run(app.lock("own")).unwrap();
    world.run(app.lock("detached").ttl(HOUR)).unwrap().detach();
    let drained = drain(&mut world, &app, LIMIT);

    let request = delegated::Request {
        kind: delegated::Kind::Lock,
        name: "remote".into(),
        value: Value::new(&1).unwrap(),
        through: delegated::Through::New { ttl: HOUR, label: Some(Value::new(&1).unwrap()) },
        otherwise: delegated::Otherwise::Wait,
        renewer: delegated::Renewer::Node,
        timeout: LIMIT,
    };
    let Ok(delegated::Answer::Granted(remote)) = world.run(async move { request.acquire(&app).await }) else {
        panic!("a draining node must serve remote clients");
    };
    remote.detach();
    drop(own);
    world.pass(SECOND);
    assert!(drained.is_done());
    for name in ["detached", "remote"] {
        assert!(world.run(one.lock(name).try_now()).unwrap().is_none(), "{name}");
    }
}

#[test]
fn lost_guard_should_stop() {
    let (mut world, [one, _two, _three], app) = world();
    let guard = world.run(app.lock("job")).unwrap();
    let _thief = world.run(one.lock("job").steal()).unwrap();
    assert!(world.run(async move {
        guard.stopping().await;
        guard.should_stop()
    }));
}

#[test]
fn does_not_wait_for_a_release_that_has_no_quorum() {
    let (mut world, seats, app) = world();
    let guard = world.run(app.lock("job")).unwrap();
    let drained = drain(&mut world, &app, Duration::MAX);
    drop(seats);
    world.begin(guard.release());
    world.pass(LIMIT);
    assert!(drained.is_done());
}
