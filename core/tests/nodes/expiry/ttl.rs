//! Sessions with a TTL, and the claims that they hold.

use std::time::Duration;

use futures::TryStreamExt;
use paxoskv_core::recipes::Holding;
use paxoskv_core::recipes::delegated::{
    self, Answer, Kind, Otherwise, Released, Renewer, Request, RequestName, RequestNumber, Through,
};
use paxoskv_core::{Cluster, Effect, Error, Loss, SessionId, Settings, Value};

use paxoskv_support::virtual_time::{World, test};

const TTL: Duration = Duration::from_secs(6);
const SECOND: Duration = Duration::from_secs(1);

fn nodes(world: &mut World) -> [Cluster; 4] {
    [world.seat(1), world.seat(2), world.seat(3), world.observer()]
}

fn leave(world: &mut World, node: &Cluster) {
    let node = node.clone();
    world.run(async move { node.leave().await });
}

#[test]
fn renewals_of_many_sessions_share_syncs() {
    let mut world = World::new();
    let node = world.slow(Duration::from_millis(1));
    let sessions: Vec<_> = (0..500).map(|_| world.run(node.open_session().ttl(TTL)).unwrap()).collect();
    let before = node.counters().batches;
    world.pass(2 * TTL);
    // Six rounds of renewals, for sessions that were opened within about a second.
    let batches = node.counters().batches - before;
    assert!(batches < 500, "{batches}");
    assert!(sessions.iter().all(|session| session.state().suspensions == 0));
}

#[test]
fn a_lock_outlives_its_node_by_its_ttl_and_less_than_a_second_more() {
    for holder in 0..4 {
        let mut world = World::new();
        let nodes = nodes(&mut world);
        let other = &nodes[(holder + 1) % 3];
        let session = world.run(nodes[holder].lock("a").ttl(TTL)).unwrap().detach();
        let next = world.begin(other.lock("a"));
        leave(&mut world, &nodes[holder]);
        world.pass(TTL - SECOND);
        assert_eq!(world.run(other.renew_session(session)), Ok(TTL));
        world.pass(TTL);
        assert!(!next.is_done());
        world.pass(SECOND);
        assert!(next.take().unwrap().is_held());
        assert_eq!(world.run(other.renew_session(session)), Err(Error::LeaseEnded));
        assert_eq!(world.run(other.session_info(session)), Ok(None));
    }
}

#[test]
pub(crate) fn holders_and_waiters_are_renewed_and_survive_a_pause() {
    let mut world = World::new();
    let nodes = nodes(&mut world);
    let lock = world.run(nodes[3].lock("a").ttl(TTL)).unwrap();
    let session = world.run(nodes[0].open_session().ttl(TTL)).unwrap();
    let next = world.begin(nodes[0].lock("a").bound_to(&session));
    world.timer.jump(TTL / 3);
    world.pass(3 * TTL);
    assert!(lock.is_held() && !next.is_done());
    drop(lock);
    world.settle();
    assert!(next.take().unwrap().is_held());
}

#[test]
pub(crate) fn the_holder_counts_the_ttl_from_when_it_sent_the_renewal() {
    let mut world = World::new();
    let node = world.slow(SECOND / 2);
    let id = world.run(node.open_session().ttl(TTL)).unwrap().detach();
    let session = world.run(node.resume_session(id)).unwrap();
    assert!((TTL / 2..TTL - SECOND / 2).contains(&session.time_left().unwrap()));
    assert!(!session.state().suspended);
    world.timer.jump(TTL - SECOND / 2);
    assert!(session.state().suspended, "the renewal itself took half a second");
}

#[test]
pub(crate) fn a_holder_does_not_rely_on_an_earlier_renewal() {
    let mut world = World::new();
    let nodes = nodes(&mut world);
    let session = world.run(nodes[3].open_session().ttl(TTL)).unwrap();
    world.run(nodes[0].renew_session(session.id())).unwrap();
    world.pass(TTL / 2);
    let (time_left, id) = (session.time_left().unwrap(), session.detach());
    world.pass(time_left);
    assert!(world.run(nodes[0].session_info(id)).unwrap().is_some());
}

#[test]
fn a_holder_without_a_quorum_is_notified_at_the_ttl() {
    let mut world = World::new();
    let nodes = nodes(&mut world);
    let lock: Holding = world.run(nodes[3].lock("a").ttl(TTL)).unwrap().into();
    let lost = world.begin(lock.lost());
    nodes[..2].iter().for_each(|seat| leave(&mut world, seat));
    world.pass(TTL - SECOND);
    assert!(!lost.is_done());
    world.pass(SECOND);
    assert_eq!(lost.take(), Loss::Suspended);
}

#[test]
fn one_session_holds_several_claims_that_any_node_can_release() {
    let mut world = World::new();
    let nodes = nodes(&mut world);
    let (node, other) = (&nodes[3], &nodes[0]);
    let session = world.run(node.open_session().ttl(TTL).label("worker")).unwrap();
    let label = world.run(other.session_info(session.id())).unwrap().unwrap().label.unwrap();
    assert_eq!(label.decode(), Ok("worker".to_owned()));
    let leadership = world.run(node.election("e").campaign(&1).bound_to(&session)).unwrap();
    let kept = world.run(node.lock("kept").bound_to(&session)).unwrap();
    for lock in [node.lock("a"), node.lock("a").shared(), node.lock("a")] {
        let guard = world.run(lock.bound_to(&session)).unwrap();
        let listed: Vec<_> = world.run(other.locks().try_collect()).unwrap();
        assert_eq!(listed.iter().filter(|lock| lock.found.held_since().is_some()).count(), 2);
        let release = |token| other.lock("a").release_for(session.id(), Some(token));
        assert_eq!(world.run(release(guard.token().next())), Ok(false));
        assert_eq!(world.run(release(guard.token())), Ok(true));
        assert!(!guard.is_held() && kept.is_held());
    }
    assert_eq!(world.run(other.election("e").resign_for(session.id(), None)), Ok(true));
    assert!(!leadership.is_held() && kept.is_held());
    world.run(other.end_session(session.id())).unwrap();
    assert!(!kept.is_held());
    assert_eq!(world.run(node.lock("b").bound_to(&session)).unwrap_err(), Error::LeaseEnded);
}

#[test]
fn dropping_a_claim_releases_it_and_keeps_its_session() {
    let mut world = World::new();
    let nodes = nodes(&mut world);
    for open in [nodes[3].open_session(), nodes[3].open_session().ttl(TTL)] {
        let session = world.run(open).unwrap();
        drop(world.run(nodes[3].lock("a").bound_to(&session)).unwrap());
        drop(world.run(nodes[1].lock("a").timeout(SECOND)).unwrap());
        assert!(!session.state().ended);
    }
}

#[test]
fn a_session_that_was_never_opened_gets_no_key() {
    let mut world = World::new();
    let nodes = nodes(&mut world);
    let real = world.run(nodes[0].open_session().ttl(TTL)).unwrap();
    let made_up = SessionId { n: 999, ..real.id() };
    assert_eq!(world.run(nodes[0].put("a", &1).bound_to_peer(made_up)), Err(Error::LeaseEnded));
    assert_eq!(world.run(nodes[1].get("a")), Ok(None));
    assert!(!real.state().ended);
}

#[test]
fn refuses_what_a_ttl_session_cannot_do() {
    let mut world = World::new();
    let node = world.slow(Duration::ZERO);
    let open = || node.open_session();
    for wrong in
        [open().ttl(Duration::ZERO), open().ttl(Duration::MAX), open().label(&1), node.session().ttl(TTL)]
    {
        assert_eq!(world.run(wrong).unwrap_err().code(), "InvalidArgument");
    }
    let (plain, timed) = (world.run(open()).unwrap(), world.run(open().ttl(TTL)).unwrap());
    assert_eq!(world.run(node.renew_session(plain.id())).unwrap_err().code(), "InvalidArgument");
    assert_eq!(world.run(node.lock("a").ttl(TTL).bound_to(&timed)).unwrap_err().code(), "InvalidArgument");
    assert_eq!(world.run(node.call(timed.id(), &1)).unwrap_err().code(), "Refused");
}

#[test]
fn a_claim_is_lost_before_the_end_of_its_session_is_chosen() {
    let mut world = World::new();
    let node = world.slow(SECOND / 100);
    for open in [node.open_session(), node.open_session().ttl(TTL)] {
        let session = world.run(open).unwrap();
        let lock = world.run(node.lock("a").bound_to(&session)).unwrap();
        let closed = world.begin(session.close());
        assert!(!closed.is_done() && !lock.is_held());
    }
}

#[test]
fn renewals_continue_at_the_request_limit() {
    let mut world = World::with(Settings { max_requests: 4, ..Settings::default() });
    let node = world.slow(Duration::ZERO);
    let session = world.run(node.open_session().ttl(TTL)).unwrap();
    (0..4).for_each(|key| drop(world.begin(node.get(&key).wait())));
    assert_eq!(world.run(node.get("more")).unwrap_err().code(), "Overloaded");
    world.pass(2 * TTL);
    assert!(!session.state().suspended);
}

#[test]
fn waiting_requests_leave_capacity_for_writes_and_lock_holders() {
    let mut world = World::with(Settings { max_requests: 32, ..Settings::default() });
    let node = world.slow(Duration::ZERO);
    let lock: Holding = world.run(node.lock("a").ttl(TTL)).unwrap().into();
    (0..64).for_each(|key| drop(world.begin(node.get(&key).wait())));
    for _ in 0..16 {
        drop(world.begin(node.lock("a")));
        world.pass(SECOND);
    }
    world.pass(2 * TTL);
    assert_eq!(world.run(node.get("more").wait()).unwrap_err().code(), "Overloaded");
    assert!(world.run(node.put("k", "v")).unwrap().won());
    assert!(world.run(node.get("k")).unwrap().is_some());
    assert!(futures::FutureExt::now_or_never(lock.lost()).is_none());
}

#[test]
fn a_holder_is_notified_soon_after_its_machine_wakes() {
    let mut world = World::new();
    let node = world.slow(Duration::ZERO);
    let lock: Holding = world.run(node.lock("a").ttl(10 * TTL)).unwrap().into();
    let lost = world.begin(lock.lost());
    world.timer.step_wall_clock(3_600_000);
    world.pass(SECOND);
    assert_eq!(lost.take(), Loss::Suspended);
}

#[test]
fn a_session_expires_although_the_seat_stalls_again_and_again() {
    let mut world = World::new();
    let node = world.slow(Duration::ZERO);
    let session = world.run(node.open_session().ttl(TTL)).unwrap().detach();
    for _ in 0..4 {
        world.timer.jump(SECOND);
        world.pass(TTL / 2);
    }
    assert_eq!(world.run(node.session_info(session)), Ok(None));
}

#[test]
fn a_failed_request_says_whether_its_session_may_hold_the_lock() {
    let mut world = World::new();
    let nodes = nodes(&mut world);
    let session = world.run(nodes[2].open_session().ttl(TTL)).unwrap();
    let _held = world.run(nodes[3].lock("a")).unwrap();
    let lock = |name| nodes[2].lock(name).bound_to(&session).timeout(SECOND);
    assert!(matches!(world.run(lock("a")), Err(Error::Timeout { effect: Effect::None, .. })));
    let waiting = world.begin(lock("a"));
    nodes[..2].iter().for_each(|seat| leave(&mut world, seat));
    world.pass(3 * SECOND);
    assert!(matches!(waiting.take(), Err(Error::NoQuorum { effect: Effect::Unknown, .. })));
    assert!(matches!(world.run(lock("b")), Err(Error::NoQuorum { effect: Effect::None, .. })));
}

#[test]
pub(crate) fn a_renewal_does_not_revive_an_ended_session() {
    let mut world = World::new();
    let nodes = nodes(&mut world);
    let session = world.run(nodes[3].open_session().ttl(TTL)).unwrap();
    world.run(nodes[0].end_session(session.id())).unwrap();
    world.pass(TTL / 2);
    assert!(session.state().ended);
}

#[test]
fn a_session_expires_although_the_seat_never_runs_for_long() {
    let mut world = World::new();
    let node = world.slow(Duration::ZERO);
    let session = world.run(node.open_session().ttl(SECOND)).unwrap().detach();
    for _ in 0..60 {
        world.timer.jump(SECOND);
        world.pass(Duration::ZERO);
    }
    assert_eq!(world.run(node.session_info(session)), Ok(None));
}

#[test]
fn every_node_refuses_a_reused_request_number() {
    let mut world = World::new();
    let nodes = nodes(&mut world);
    let session = world.run(nodes[0].open_session().ttl(10 * TTL)).unwrap().detach();
    let name = RequestName::Number(RequestNumber::new(0).unwrap());
    let acquire = |node: &Cluster, lock: &str| {
        let request = Request {
            kind: Kind::Lock,
            name: lock.into(),
            value: Value::new(&1).unwrap(),
            through: Through::Given { session, ttl: None, name: Some(name) },
            otherwise: Otherwise::Wait,
            renewer: Renewer::Client,
            timeout: TTL,
        };
        let node = node.clone();
        async move { request.acquire(&node).await.unwrap() }
    };
    let Answer::Granted(held) = world.run(acquire(&nodes[0], "a")) else { panic!("the lock is free") };
    assert_eq!(held.detach(), session);
    world.pass(SECOND);
    for node in nodes.clone() {
        let answer = world.run(acquire(&node, "b"));
        assert!(matches!(answer, Answer::NameInUse), "{answer:?}");
        let release = async move { delegated::release(&node, Kind::Lock, "b", session, name, TTL).await };
        assert_eq!(world.run(release), Ok(Released::NameInUse));
    }
    assert!(world.run(nodes[1].lock("a").try_now()).unwrap().is_none());
}
