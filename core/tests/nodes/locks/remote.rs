//! The requests of a client without a node, which names them.

use std::time::Duration;

use paxoskv_core::recipes::delegated::{
    self, Answer, Kind, Otherwise, Released, Renewer, Request, RequestName, RequestNumber, Through,
};
use paxoskv_core::{Cluster, Effect, Error, Rule, Rules, SessionId, Settings, Value};

use super::site::{OBSERVER, Site, Stop};

pub(super) const TTL: Duration = Duration::from_secs(8);

const PATIENCE: Duration = Duration::from_secs(100);

pub(super) fn number(number: u64) -> RequestName {
    RequestName::Number(RequestNumber::new(number).unwrap())
}

fn request(lock: String, session: SessionId, name: RequestName) -> Request {
    Request {
        kind: Kind::Lock,
        name: lock,
        value: Value::new(&1).unwrap(),
        through: Through::Given { session, ttl: None, name: Some(name) },
        otherwise: Otherwise::Wait,
        renewer: Renewer::Client,
        timeout: PATIENCE,
    }
}

pub(super) async fn acquire(
    node: Cluster,
    lock: String,
    session: SessionId,
    name: RequestName,
) -> Result<(), Error> {
    let Answer::Granted(held) = request(lock, session, name).acquire(&node).await? else {
        panic!("the lock stays taken")
    };
    assert_eq!(held.detach(), session);
    Ok(())
}

pub(super) async fn release(
    node: Cluster,
    lock: String,
    session: SessionId,
    name: RequestName,
) -> Result<Released, Error> {
    delegated::release(&node, Kind::Lock, &lock, session, name, PATIENCE).await
}

pub(super) async fn open_for_claim(node: Cluster) -> SessionId {
    delegated::open_for_claim(&node, TTL, Value::new(&1).unwrap(), PATIENCE).await.unwrap()
}

fn open(site: &mut Site) -> SessionId {
    site.run(site.at(1).open_session().ttl(TTL)).unwrap().detach()
}

#[test]
fn a_grant_lasts_for_a_ttl_from_its_request() {
    fn schedule() {
        let mut site = Site::new();
        let session = open(&mut site);
        site.pass(6_000);
        let sent = site.now();
        site.run(acquire(site.at(2), "a".into(), session, number(0))).unwrap();
        drop(site.run(site.at(3).lock("a")).unwrap());
        assert!(site.now() > sent + TTL);
    }
    schedule();
    assert!(Rules::without(Rule::NamedRequestsRenew).fail(schedule));
}

#[test]
fn a_release_at_any_node_ends_only_its_request() {
    let mut site = Site::new();
    let session = open(&mut site);
    for (n, lock) in (0..).zip(["a", "b"]) {
        site.run(acquire(site.at(1), lock.into(), session, number(n))).unwrap();
    }
    let [a, b] = ["a", "b"].map(|lock| site.begin(site.at(2).lock(lock)));
    assert_eq!(site.run(release(site.at(3), "a".into(), session, number(0))), Ok(Released::Done));
    site.pass(1_000);
    assert_eq!((a.is_done(), b.is_done()), (true, false));
}

#[test]
fn a_release_withdraws_a_request_that_waits_or_arrives_later() {
    let mut site = Site::new();
    let (session, held) = (open(&mut site), site.run(site.at(1).lock("a")).unwrap());
    let waiting = site.begin(acquire(site.at(2), "a".into(), session, number(0)));
    site.pass(500);
    (0..2).for_each(|n| {
        assert_eq!(site.run(release(site.at(3), "a".into(), session, number(n))), Ok(Released::Done))
    });
    site.pass(100);
    assert_eq!(waiting.take(), Err(Error::LeaseEnded));
    drop(held);
    assert_eq!(site.run(acquire(site.at(2), "a".into(), session, number(1))), Err(Error::LeaseEnded));
}

#[test]
fn frozen_waiters_expire_together() {
    let mut site = Site::new();
    let held = site.run(site.at(1).lock("a")).unwrap();
    for node in [1, 2, 3, 1, 2, 3] {
        let session = site.run(open_for_claim(site.at(node)));
        site.begin(acquire(site.at(node), "a".into(), session, RequestName::Own));
    }
    let live = site.begin(site.at(2).lock("a"));
    site.pass(500);
    drop(held);
    site.pass(TTL.as_millis() as u64 + 2_000);
    assert!(live.is_done());
}

#[test]
fn a_failed_request_in_its_own_session_keeps_further_claims() {
    let mut site = Site::new();
    let (session, _held) = (site.run(open_for_claim(site.at(1))), site.run(site.at(2).lock("a")).unwrap());
    let resumed = site.run(site.at(3).resume_session(session)).unwrap();
    let further = site.run(site.at(3).lock("b").bound_to(&resumed)).unwrap();
    let waiting = site.begin(acquire(site.at(1), "a".into(), session, RequestName::Own));
    site.pass(500);
    assert_eq!(site.run(release(site.at(2), "a".into(), session, RequestName::Own)), Ok(Released::Done));
    site.pass(500);
    assert_eq!((waiting.take(), further.is_held()), (Err(Error::LeaseEnded), true));
}

#[test]
fn a_refused_request_in_its_own_session_keeps_further_claims() {
    let mut site = Site::new();
    let session = site.run(open_for_claim(site.at(1)));
    let _reader = site.run(site.at(2).lock("a").shared()).unwrap();
    let resumed = site.run(site.at(3).resume_session(session)).unwrap();
    let further = site.run(site.at(3).lock("b").bound_to(&resumed)).unwrap();
    let (node, request) = (site.at(1), request("a".into(), session, RequestName::Own));
    let answer =
        site.run(async move { Request { otherwise: Otherwise::GiveUp, ..request }.acquire(&node).await });
    assert!(matches!(answer, Ok(Answer::Taken)), "{answer:?}");
    site.pass(500);
    assert!(further.is_held());
}

/// A client would send it to another node, and the first would then end that grant.
#[test]
fn a_request_that_has_used_its_name_does_not_look_unsent() {
    let mut site = Site::with(|_| {}, |_| Settings { max_requests: 1, ..Settings::default() });
    let (session, _waiter_at_the_limit) = (open(&mut site), site.contest("other", 1, 2));
    let failed = site.run(acquire(site.at(2), "a".into(), session, number(0)));
    assert!(matches!(failed, Err(Error::Timeout { effect: Effect::Unknown, .. })), "{failed:?}");
}

#[test]
fn a_name_must_fit_its_session() {
    let mut site = Site::new();
    let (plain, for_claim) = (open(&mut site), site.run(open_for_claim(site.at(1))));
    for (session, name) in [(plain, RequestName::Own), (for_claim, number(0))] {
        let refused = site.run(acquire(site.at(1), "a".into(), session, name));
        assert!(matches!(refused, Err(Error::Unsupported { .. })), "{refused:?}");
    }
}

#[test]
fn a_number_in_use_is_refused() {
    fn schedule() {
        let mut site = Site::new();
        let session = open(&mut site);
        site.run(acquire(site.at(1), "a".into(), session, number(0))).unwrap();
        site.pass(100);
        for (node, kind, claim) in
            [(1, Kind::Lock, "b"), (2, Kind::SharedLock, "b"), (OBSERVER, Kind::Leadership, "a")]
        {
            let (node, request) =
                (site.at(node), Request { kind, ..request(claim.into(), session, number(0)) });
            let answer = site.run(async move { request.acquire(&node).await });
            assert!(matches!(answer, Ok(Answer::NameInUse)), "{answer:?}");
        }
        site.pass(100);
        assert!(site.run(site.at(3).lock("a").try_now()).unwrap().is_none());
    }
    schedule();
    assert!(Rules::without(Rule::NamesHoldOneClaim).fail(schedule));
}

#[test]
fn a_release_of_another_lock_is_refused() {
    fn schedule() {
        let mut site = Site::new();
        let (plain, for_claim) = (open(&mut site), site.run(open_for_claim(site.at(1))));
        for (session, name) in [(plain, number(0)), (for_claim, RequestName::Own)] {
            site.run(acquire(site.at(1), "a".into(), session, name)).unwrap();
            for node in [3, 1, OBSERVER] {
                assert_eq!(
                    site.run(release(site.at(node), "b".into(), session, name)),
                    Ok(Released::NameInUse)
                );
            }
            assert!(site.run(site.at(3).lock("a").try_now()).unwrap().is_none());
            assert_eq!(site.run(release(site.at(2), "a".into(), session, name)), Ok(Released::Done));
        }
    }
    schedule();
    assert!(Rules::without(Rule::NamesHoldOneClaim).fail(schedule));
}

#[test]
fn a_seat_that_missed_the_grant_checks_the_release() {
    let mut site = Site::new();
    let session = open(&mut site);
    site.pass(100);
    site.stop(3, Stop::Kill);
    site.run(acquire(site.at(1), "a".into(), session, number(0))).unwrap();
    site.start(3, Settings::default());
    assert_eq!(site.run(release(site.at(3), "b".into(), session, number(0))), Ok(Released::NameInUse));
}
