//! The timeout of calls that name none.

use std::time::Duration;

use futures::{StreamExt, TryStreamExt};
use paxoskv_core::{Cluster, Error, Timer};

use paxoskv_support::virtual_time::{World, test};

const DEFAULT: Duration = Duration::from_secs(2);
const LONG: Duration = Duration::from_secs(10);

/// Three seats, and an observer that has a default timeout.
fn world() -> (World, [Cluster; 3], Cluster) {
    let mut world = World::new();
    let seats = [1, 2, 3].map(|seat| world.seat(seat));
    let node = world.node("app").entropy([9; 32]).dial((1..=3).map(|seat| format!("seat {seat}")));
    let app = world.spawn(node.default_timeout(DEFAULT).build());
    world.run(app.put("ready", true)).unwrap();
    (world, seats, app)
}

fn cut_off(world: &World) {
    (1..=3).for_each(|seat| world.network.cut("app", &format!("seat {seat}")));
}

/// Returns the virtual time after which a call has timed out.
#[track_caller]
fn fails_after<T: 'static>(
    world: &mut World,
    call: impl IntoFuture<Output = Result<T, Error>> + 'static,
) -> Duration {
    let (started, call) = (world.timer.now(), world.begin(call));
    world.pass_until(2 * LONG, || call.is_done());
    assert!(call.is_done(), "the call is still waiting");
    let error = call.take().err();
    assert!(matches!(error, Some(Error::NoQuorum { .. } | Error::Timeout { .. })), "{error:?}");
    world.timer.now() - started
}

#[test]
fn applies_to_calls_without_a_timeout() {
    let (mut world, _seats, app) = world();
    cut_off(&world);
    let world = &mut world;
    assert_eq!(fails_after(world, app.put("a", 1)), DEFAULT);
    assert_eq!(fails_after(world, app.get("a")), DEFAULT);
    assert_eq!(fails_after(world, app.update("a", |_: Option<u8>| 1)), DEFAULT);
    assert_eq!(fails_after(world, app.keys("").consistent().try_collect::<Vec<_>>()), DEFAULT);
    assert_eq!(fails_after(world, app.watch_map::<u8>("")), DEFAULT);
    assert_eq!(fails_after(world, app.open_session()), DEFAULT);
    assert_eq!(fails_after(world, app.lock("a").try_now()), DEFAULT);
    assert_eq!(fails_after(world, app.lock("a").steal()), DEFAULT);
    assert_eq!(fails_after(world, app.register("a", 1).try_now()), DEFAULT);
    assert_eq!(fails_after(world, app.election("a").call(1)), DEFAULT);
}

#[test]
fn explicit_timeout_replaces_it() {
    let (mut world, _seats, app) = world();
    cut_off(&world);
    for timeout in [DEFAULT / 2, LONG] {
        assert_eq!(fails_after(&mut world, app.put("a", 1).timeout(timeout)), timeout);
        assert_eq!(fails_after(&mut world, app.lock("a").timeout(timeout)), timeout);
        assert_eq!(fails_after(&mut world, app.get("a").timeout(timeout).wait()), timeout);
    }
    let unlimited = world.begin(app.put("a", 1).timeout(Duration::MAX));
    world.pass(LONG);
    assert!(!unlimited.is_done());
}

#[test]
fn waits_and_watches_outlast_it_through_an_outage() {
    let (mut world, [one, _two, _three], app) = world();
    let held = (world.run(one.lock("a")).unwrap(), world.run(one.election("a").campaign(1)).unwrap());
    let session = world.run(one.open_session()).unwrap();
    world.run(one.put("worker", 1).bound_to(&session)).unwrap();
    let barrier = |node: &Cluster| node.barrier("a", 2).expires_in(3 * DEFAULT).wait();

    let (lock, campaign) = (world.begin(app.lock("a")), world.begin(app.election("a").campaign(2)));
    let (party, get) = (world.begin(barrier(&app)), world.begin(app.get("key").wait()));
    let (monitor, key) = (world.begin(app.monitor(session.id())), world.begin(app.register_key("worker", 2)));
    let watch = world.begin(app.watch("key").skip(1).into_future());
    let prefix = world.begin(app.watch_prefix("key").into_future());
    world.pass(LONG);
    cut_off(&world);
    world.pass(LONG);
    world.network.heal();
    world.pass(LONG);

    drop((held, session));
    world.run(one.put("key", 1)).unwrap();
    world.run(barrier(&one)).unwrap();
    world.pass(LONG);
    assert!(lock.take().unwrap().is_held() && campaign.take().unwrap().is_held());
    assert!(key.take().unwrap().is_registered() && get.take().unwrap().is_some());
    assert_eq!((party.take().map(drop), monitor.take()), (Ok(()), Ok(())));
    assert!(watch.take().0.unwrap().unwrap().found.is_some());
    assert!(prefix.take().0.unwrap().unwrap().1.found.is_some());
}

#[test]
fn release_continues_in_the_background_after_it() {
    let (mut world, [one, _two, _three], app) = world();
    let guard = world.run(app.lock("a").ttl(Duration::from_secs(3600))).unwrap();
    cut_off(&world);
    assert_eq!(fails_after(&mut world, guard.release()), DEFAULT);
    world.pass(LONG);
    world.network.heal();
    assert!(world.run(one.lock("a").timeout(LONG)).is_ok());
}

#[test]
fn renewals_continue_after_an_outage() {
    let (mut world, [one, _two, _three], app) = world();
    let ttl = 3 * LONG;
    let guard = world.run(app.lock("a").ttl(ttl)).unwrap();
    cut_off(&world);
    world.pass(ttl / 2);
    world.network.heal();
    world.pass(ttl);
    assert!(guard.is_held() && world.run(one.lock("a").try_now()).unwrap().is_none());
}

#[test]
fn rejects_zero() {
    let built = World::new().node("app").entropy([9; 32]).default_timeout(Duration::ZERO).build();
    assert!(built.err().unwrap().to_string().contains("default_timeout of zero"));
}
