//! Whose sessions a thief ends.

use std::collections::BTreeMap;
use std::time::Duration;

use paxoskv_core::recipes::Holding;
use paxoskv_core::recipes::delegated::{Answer, Kind, Otherwise, Renewer, Request, Through};
use paxoskv_core::wire::Message;
use paxoskv_core::{Cluster, Error, Rule, Rules, Session, SessionId, Value};

use super::site::{OBSERVER, OTHER_OBSERVER, Site};

const LONG: Duration = Duration::from_secs(600);

async fn wait_for(node: Cluster, kind: Kind, session: &Session) -> Result<Holding, Error> {
    Ok(match kind {
        Kind::Lock => node.lock("report").bound_to(session).await?.into(),
        Kind::SharedLock => node.lock("report").shared().bound_to(session).await?.into(),
        Kind::CountingLock { limit } => node.lock("report").limit(limit).bound_to(session).await?.into(),
        Kind::Leadership => node.election("report").campaign(&1).bound_to(session).await?.into(),
    })
}

async fn steal(node: Cluster, kind: Kind) -> Holding {
    match kind {
        Kind::Leadership => node.election("report").campaign(&2).steal().await.unwrap().into(),
        _ => node.lock("report").steal().await.unwrap().into(),
    }
}

/// Returns whether a remote client was granted the lock.
async fn request(node: Cluster, kind: Kind, session: SessionId) -> bool {
    request_or(Otherwise::Wait, node, kind, session).await == Ok(true)
}

async fn request_or(
    otherwise: Otherwise,
    node: Cluster,
    kind: Kind,
    session: SessionId,
) -> Result<bool, Error> {
    let (name, value, through) =
        ("report".into(), Value::new(&1).unwrap(), Through::Given { session, ttl: None, name: None });
    let request = Request { kind, name, value, through, otherwise, renewer: Renewer::Node, timeout: LONG };
    let Answer::Granted(holding) = request.acquire(&node).await? else { return Ok(false) };
    holding.detach();
    Ok(true)
}

pub(super) fn remote_session(site: &mut Site) -> SessionId {
    let label = BTreeMap::from([("http", "session")]);
    site.run(site.at(2).open_session().ttl(LONG).label(&label)).unwrap().detach()
}

pub(super) fn is_alive(site: &mut Site, session: SessionId) -> bool {
    site.run(site.at(3).put(&session.to_string(), &1).bound_to_peer(session)).is_ok()
}

/// The waiter is in the line, or overtakes the thief because the seats do not hear of each other's queues.
#[test]
fn a_thief_ends_the_holders_session_but_not_a_waiters() {
    use Kind::{Leadership, Lock, SharedLock};
    for (held, wanted) in [(SharedLock, Lock), (Lock, Lock), (Leadership, Leadership), (Lock, SharedLock)] {
        for (has_ttl, seat) in [(true, 1), (false, 1), (true, 2), (false, 2)] {
            let (mut site, case) = (Site::new(), format!("{held:?}, {wanted:?}, {has_ttl}, {seat}"));
            site.lose(|message| matches!(message, Message::Waiting { .. }));
            if wanted == SharedLock {
                drop(site.run(site.at(1).lock("report").shared()).unwrap());
            }
            let [(holder, _held), (waiter, _waiting)] =
                [(OBSERVER, held), (seat, wanted)].map(|(host, kind)| {
                    let (node, open) = (site.at(host), site.at(host).open_session());
                    let session = site.run(if has_ttl { open.ttl(LONG) } else { open }).unwrap();
                    let id = session.id();
                    let request = site.begin(async move { (wait_for(node, kind, &session).await, session) });
                    site.pass(300);
                    (id, request)
                });
            assert!(site.run(steal(site.at(3), held)).is_held(), "{case}");
            assert_eq!([holder, waiter].map(|id| is_alive(&mut site, id)), [false, true], "{case}");
        }
    }
}

#[test]
fn a_waiter_without_a_ttl_queues_again() {
    let mut site = Site::new();
    let _reader = site.run(site.at(1).lock("report").shared()).unwrap();
    let ledger = site.run(site.at(OBSERVER).lock("ledger")).unwrap();
    let waiter = site.begin(site.at(OBSERVER).lock("report").bound_to(ledger.session()));
    site.pass(300);
    drop(site.run(steal(site.at(3), Kind::Lock)));
    site.until(|| waiter.is_done());
    assert!(waiter.take().unwrap().is_held() && ledger.is_held());
}

#[test]
fn a_remote_waiter_keeps_its_session_and_is_not_granted_the_stolen_lock() {
    for delay in (0..60).step_by(6) {
        let mut site = Site::new();
        let _reader = site.run(site.at(1).lock("report").shared()).unwrap();
        let session = remote_session(&mut site);
        let waiter = site.begin(request(site.at(2), Kind::Lock, session));
        site.pass(delay);
        let _thief = site.run(steal(site.at(3), Kind::Lock));
        site.pass(300);
        assert!(!(waiter.is_done() && waiter.take()) && is_alive(&mut site, session), "after {delay} ms");
    }
}

#[test]
fn a_remote_client_that_is_granted_the_lock_during_a_steal_cannot_renew() {
    for (kind, is_shareable) in [(Kind::Lock, false), (Kind::Lock, true), (Kind::SharedLock, true)] {
        let mut grants = 0;
        for delay in (0..40).step_by(4) {
            let mut site = Site::new();
            if is_shareable {
                drop(site.run(site.at(1).lock("report").shared()).unwrap());
            }
            let holder = site.run(site.at(1).lock("report")).unwrap();
            let session = remote_session(&mut site);
            let waiter = site.begin(request(site.at(2), kind, session));
            site.pass(300);
            let thief = site.begin(steal(site.at(OTHER_OBSERVER), kind));
            site.pass(delay);
            drop(holder);
            site.until(|| thief.is_done());
            if waiter.is_done() && waiter.take() {
                grants += 1;
                assert!(!is_alive(&mut site, session), "{kind:?}, {is_shareable}, after {delay} ms");
            }
        }
        assert!(grants > 0, "{kind:?}, {is_shareable}");
    }
}

#[test]
fn a_holder_in_the_thiefs_session_loses_only_its_claim() {
    for (host, has_ttl) in [(1, false), (OBSERVER, true)] {
        let mut site = Site::new();
        // The lock is shareable when it is held exclusively for the second time.
        for kind in [Kind::Leadership, Kind::Lock, Kind::SharedLock, Kind::Lock] {
            let (node, open) = (site.at(host), site.at(host).open_session());
            site.run(async move {
                let session = if has_ttl { open.ttl(LONG) } else { open }.await.unwrap();
                let ledger = node.lock("ledger").bound_to(&session).await.unwrap();
                let held = wait_for(node.clone(), kind, &session).await.unwrap();
                let stolen: Holding = if kind == Kind::Leadership {
                    node.election("report").campaign(&2).bound_to(&session).steal().await.unwrap().into()
                } else {
                    node.lock("report").bound_to(&session).steal().await.unwrap().into()
                };
                held.lost().await;
                assert!(stolen.token() > held.token());
                held.release().await.unwrap();
                node.put(&session.id().to_string(), &1).bound_to(stolen.session()).await.unwrap();
                assert!(stolen.is_held() && ledger.is_held(), "{kind:?}, {has_ttl}");
            });
        }
    }
}

#[test]
fn refuses_a_steal_that_is_nested_in_its_victim() {
    let mut site = Site::new();
    let (node, session) = (site.at(1), site.run(site.at(1).open_session()).unwrap());
    let lock = || node.lock("report");
    for request in [lock(), lock().ttl(LONG), lock().bound_to(&session), lock().shared()] {
        let held = site.run(request).unwrap();
        let error = site.run(lock().bound_to(held.session()).steal()).unwrap_err();
        site.pass(100);
        assert_eq!((error.code(), held.is_held()), ("InvalidArgument", true));
    }
}

#[test]
fn refuses_a_remote_session_that_steals_from_itself() {
    for kind in [Kind::Lock, Kind::SharedLock] {
        let mut site = Site::new();
        let reader =
            (kind == Kind::SharedLock).then(|| site.run(site.at(1).lock("report").shared()).unwrap());
        let session = remote_session(&mut site);
        assert!(site.run(request(site.at(2), kind, session)));
        let error = site.run(request_or(Otherwise::Steal, site.at(3), Kind::Lock, session)).unwrap_err();
        assert_eq!(error.code(), "InvalidArgument");
        assert!(reader.is_none_or(|reader| reader.is_held()));
        assert!(site.run(site.at(1).lock("report").release_for(session, None)).unwrap());
    }
}

#[test]
fn thieves_work_alike_at_a_marked_lock() {
    Site::with_markers(|| {
        a_thief_ends_the_holders_session_but_not_a_waiters();
        a_waiter_without_a_ttl_queues_again();
        a_remote_waiter_keeps_its_session_and_is_not_granted_the_stolen_lock();
        a_remote_client_that_is_granted_the_lock_during_a_steal_cannot_renew();
        a_holder_in_the_thiefs_session_loses_only_its_claim();
        refuses_a_steal_that_is_nested_in_its_victim();
        refuses_a_remote_session_that_steals_from_itself();
    });
}

#[test]
fn each_rule_of_stealing_is_needed() {
    let needs: [(Rule, fn()); 2] = [
        (Rule::ThievesSpareWaiters, a_thief_ends_the_holders_session_but_not_a_waiters),
        (
            Rule::RemoteHoldersLearnOfTheft,
            a_remote_client_that_is_granted_the_lock_during_a_steal_cannot_renew,
        ),
    ];
    assert_eq!(needs.map(|(rule, test)| Rules::without(rule).fail(test)), [true; 2]);
}
