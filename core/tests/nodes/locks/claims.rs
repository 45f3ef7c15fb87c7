//! Several claims in one session, releases from other nodes, and sessions that recover.

use std::time::Duration;

use futures::TryStreamExt;
use paxoskv_core::recipes::Holding;
use paxoskv_core::recipes::delegated::{Answer, Kind, Otherwise, Renewer, Request, Through};
use paxoskv_core::wire::Message;
use paxoskv_core::{Error, Rule, Rules, Session, SessionId, Settings, Value};

use super::site::{OBSERVER, OTHER_OBSERVER, Site, Stop};
use paxoskv_support::virtual_time::Begun;

const LONG: Duration = Duration::from_secs(600);
const SHORT: Duration = Duration::from_secs(2);

impl Site {
    fn is_free(&mut self, name: &str) -> bool {
        let guard = self.run(self.at(3).lock(name).try_now()).unwrap();
        guard.map(|guard| self.run(guard.release()).unwrap()).is_some()
    }

    fn open(&mut self, ttl: Duration) -> SessionId {
        self.run(self.at(2).open_session().ttl(ttl)).unwrap().detach()
    }

    fn is_open(&mut self, session: SessionId) -> bool {
        self.run(self.at(3).session_info(session)).unwrap().is_some()
    }

    /// Requests a lock for a remote client.
    fn request(&mut self, host: u8, name: &str, session: SessionId) -> Begun<Result<SessionId, Error>> {
        let (node, name, value) = (self.at(host), name.into(), Value::new(&1).unwrap());
        let through = Through::Given { session, ttl: None, name: None };
        let request = Request {
            kind: Kind::Lock,
            name,
            value,
            through,
            otherwise: Otherwise::Wait,
            renewer: Renewer::Node,
            timeout: LONG,
        };
        self.begin(async move {
            match request.acquire(&node).await? {
                Answer::Granted(holding) => Ok(holding.detach()),
                other => panic!("{other:?}"),
            }
        })
    }

    fn acquire(&mut self, host: u8, name: &str, session: SessionId) {
        let request = self.request(host, name, session);
        self.until(|| request.is_done());
        request.take().unwrap();
    }

    fn release(&mut self, host: u8, name: &str, session: SessionId) -> bool {
        self.run(self.at(host).lock(name).release_for(session, None)).unwrap()
    }

    /// A session of the observer that has recovered after being cut off for this long.
    fn recovered(&mut self, ms: u64) -> Session {
        let session = self.run(self.at(OBSERVER).open_session()).unwrap();
        self.run(self.at(OBSERVER).put("worker", &1).bound_to(&session)).unwrap();
        self.isolate(OBSERVER);
        self.pass(ms);
        assert!(session.state().suspended);
        self.network.heal();
        self.until(|| !session.state().suspended);
        session
    }
}

#[test]
fn a_late_end_of_a_recovered_session_makes_no_second_holder() {
    let mut site = Site::new();
    site.lose(|message| message.register().is_some_and(|of| of.id.bucket() == "$end"));
    let session = site.recovered(4_000);
    let first = site.run(site.at(OBSERVER).lock("a").bound_to(&session)).unwrap();
    let second = site.begin(site.at(1).lock("a"));
    // The end is chosen now, but the holder is not notified.
    site.lose(|message| matches!(message, Message::Response { .. }));
    site.run(site.at(1).monitor(session.id())).unwrap();
    site.pass(500);
    assert!(first.is_held() && !second.is_done());
    site.lose(|_| false);
    site.until(|| second.is_done());
    assert!(!first.is_held() && second.take().unwrap().is_held());
}

#[test]
fn a_recovered_session_holds_locks_like_any_other() {
    for ending in ["close", "drop", "release", "steal", "end", "crash"] {
        let mut site = Site::new();
        let session = site.recovered(700);
        let id = site.run(site.at(OBSERVER).lock("a").bound_to(&session)).unwrap().detach();
        let listed: Vec<_> = site.run(site.at(OBSERVER).locks().try_collect()).unwrap();
        assert_eq!([Some(id), listed[0].found.owner()], [Some(session.id()); 2]);
        assert!(!site.is_free("a"));
        match ending {
            "close" => site.run(session.close()).unwrap(),
            "drop" => drop(session),
            "release" => assert!(site.release(1, "a", id)),
            "steal" => drop(site.run(site.at(1).lock("a").steal()).unwrap()),
            "end" => site.run(site.at(1).end_session(id)).unwrap(),
            _ => site.stop(OBSERVER, Stop::Kill),
        }
        site.pass(if ending == "close" { 0 } else { 2_000 });
        assert!(site.is_free("a"), "{ending}");
        assert_eq!(site.run(site.at(1).get("worker")).unwrap().is_some(), ending == "release", "{ending}");
    }
}

#[test]
fn a_custom_recipe_cannot_hold_a_recovered_session() {
    assert!(Holding::by(Site::new().recovered(700)).is_none());
}

#[test]
fn releasing_an_arriving_reader_admits_no_writer_beside_it() {
    for delay in (0..240).step_by(12) {
        let mut site = Site::new();
        let node = site.at(OBSERVER);
        let session = site.run(node.open_session().ttl(LONG)).unwrap();
        drop(site.run(node.lock("a").shared()).unwrap());
        // The reader takes long for each of its steps.
        site.network.intercept(|from, _, _| Duration::from_millis(if from == "4" { 40 } else { 0 }));
        let reader = site.begin(node.lock("a").shared().bound_to(&session));
        site.pass(delay);
        site.release(2, "a", session.id());
        let writer = site.begin(site.at(3).lock("a"));
        site.pass(600);
        let guards = [reader, writer].map(|guard| guard.is_done().then(|| guard.take().ok()).flatten());
        assert_eq!(guards.iter().flatten().filter(|guard| guard.is_held()).count(), 1, "after {delay} ms");
    }
}

#[test]
fn releasing_the_lock_that_opened_a_session_keeps_its_other_locks() {
    for how in ["release", "drop", "elsewhere"] {
        for has_other in [true, false] {
            let mut site = Site::new();
            let first = site.run(site.at(OBSERVER).lock("a").ttl(LONG)).unwrap();
            let session = first.session().id();
            // More than one reply lists.
            (0..20).for_each(|key| drop(site.run(site.at(1).put(&key, &1).bound_to_peer(session)).unwrap()));
            site.acquire(1, "b", session);
            assert!(has_other || site.release(2, "b", session));
            match how {
                "release" => site.run(first.release()).unwrap(),
                "drop" => drop(first),
                _ => assert!(site.release(2, "a", first.detach())),
            }
            site.stop(OBSERVER, Stop::Leave);
            assert!(site.is_free("a"), "{how}");
            let has_key = site.run(site.at(1).get(&0)).unwrap().is_some();
            assert_eq!([!site.is_free("b"), site.is_open(session), has_key], [has_other; 3], "{how}");
        }
    }
}

#[test]
fn a_delayed_release_does_not_end_a_lock_that_its_session_has_taken_since() {
    for delay in (0..40).step_by(4) {
        let mut site = Site::new();
        let id = site.run(site.at(1).lock("a").ttl(LONG)).unwrap().detach();
        let session = site.run(site.at(2).resume_session(id)).unwrap();
        let release = site.begin(site.at(OBSERVER).lock("a").release_for(id, None));
        site.pass(delay);
        site.isolate(OBSERVER);
        let second = site.run(site.at(2).lock("b").bound_to(&session));
        site.network.heal();
        site.until(|| release.is_done());
        assert_eq!(site.is_free("b"), second.is_err(), "after {delay} ms");
    }
}

#[test]
fn a_seat_that_has_missed_a_lock_does_not_end_its_session() {
    let mut site = Site::new();
    let session = site.run(site.at(1).lock("a").ttl(LONG)).unwrap().detach();
    site.isolate(2);
    site.acquire(1, "b", session);
    site.lose(|_| true);
    site.network.heal();
    site.lose(|message| matches!(message, Message::Pull { .. }));
    assert!(site.release(2, "a", session));
    assert!(!site.is_free("b"));
}

#[test]
fn a_failed_nodes_request_is_not_granted_after_a_release() {
    let mut site = Site::new();
    let session = site.open(LONG);
    // Only seat 1 votes for the request.
    site.lose(|message| {
        matches!(message, Message::Accept { register, .. } | Message::Forward { register, .. }
            if register.id.bucket() == "$lock")
    });
    site.request(1, "a", session);
    site.pass(3_000);
    site.stop(1, Stop::Kill);
    site.lose(|_| false);
    assert!(!site.release(2, "a", session));
    site.start(1, Settings::default());
    site.pass(5_000);
    assert!(site.is_free("a") && site.is_open(session));
}

#[test]
fn a_release_withdraws_the_requests_at_an_unreachable_node() {
    let mut site = Site::new();
    let session = site.open(LONG);
    let held = ["a", "b"].map(|name| site.run(site.at(2).lock(name)).unwrap());
    let (requests, other) = ([(); 20].map(|()| site.request(1, "a", session)), site.request(1, "b", session));
    site.pass(2_000);
    site.isolate(1);
    assert!(!site.release(2, "a", session));
    drop(held);
    site.network.heal();
    site.until(|| other.is_done() && requests.iter().all(Begun::is_done));
    assert!(requests.iter().all(|request| request.take() == Err(Error::LeaseEnded)));
    assert!(site.is_free("a") && !site.is_free("b"));
}

#[test]
fn a_release_passes_the_lock_to_a_waiter_of_the_same_session() {
    let mut site = Site::new();
    let session = site.open(LONG);
    site.acquire(1, "a", session);
    let next = site.request(3, "a", session);
    site.pass(200);
    assert!(site.release(2, "a", session));
    site.pass(200);
    assert_eq!(next.take(), Ok(session));
}

#[test]
fn a_frozen_waiter_loses_what_it_holds_after_its_ttl() {
    for holds in ["lock", "key", "later lock"] {
        let mut site = Site::new();
        let _held = site.run(site.at(2).lock("b")).unwrap();
        let session = site.open(SHORT);
        let waiter = site.request(OTHER_OBSERVER, "b", session);
        site.pass(if holds == "later lock" { 5_000 } else { 0 });
        match holds {
            "key" => drop(site.run(site.at(1).put("k", &1).bound_to_peer(session)).unwrap()),
            _ => site.acquire(1, "a", session),
        }
        site.pass(3_000);
        assert!(site.is_free("a") && !site.is_open(session), "{holds}");
        assert_eq!(waiter.take(), Err(Error::LeaseEnded));
    }
}

#[test]
fn a_client_waits_beyond_its_ttl_if_it_holds_nothing_or_renews() {
    for holds in [false, true] {
        let mut site = Site::new();
        // Behind a shared holder, each request has an entry in its lock's line.
        let held = ["b", "c"].map(|name| site.run(site.at(2).lock(name).shared()).unwrap());
        let session = site.open(SHORT);
        let _renewing = holds.then(|| {
            site.acquire(1, "a", session);
            site.run(site.at(OBSERVER).resume_session(session)).unwrap()
        });
        let waiters = ["b", "c"].map(|name| site.request(1, name, session));
        site.pass(7_000);
        drop(held);
        site.pass(500);
        assert_eq!(waiters.map(|waiter| waiter.take()), [Ok(session), Ok(session)]);
    }
}

#[test]
fn a_session_of_another_cluster_never_becomes_renewable() {
    let (session, mut site) = (Site::new().open(LONG), Site::new());
    let _other = site.run(site.at(1).open_session().ttl(LONG)).unwrap();
    // Seats give a monitored session a state, in order to expire it.
    let ended = site.begin(site.at(1).monitor(session));
    while !ended.is_done() {
        assert_eq!(site.run(site.at(2).renew_session(session)), Err(Error::LeaseEnded));
        site.pass(200);
    }
}

#[test]
fn each_rule_of_claims_is_needed() {
    let needs: [(Rule, fn()); 9] = [
        (Rule::ClaimsAvoidLateEnds, a_late_end_of_a_recovered_session_makes_no_second_holder),
        (Rule::ReleasesEndWholeClaims, super::marked::releasing_a_reader_in_the_gate_ends_its_request),
        (Rule::ReleasesKeepOtherClaims, releasing_the_lock_that_opened_a_session_keeps_its_other_locks),
        (Rule::FurtherClaimsRenew, a_delayed_release_does_not_end_a_lock_that_its_session_has_taken_since),
        (Rule::ScansAskAQuorum, a_seat_that_has_missed_a_lock_does_not_end_its_session),
        (Rule::RequestsAnnounceIntents, a_failed_nodes_request_is_not_granted_after_a_release),
        (Rule::RequestsAnnounceIntents, a_release_withdraws_the_requests_at_an_unreachable_node),
        (Rule::HoldersRenewThemselves, a_frozen_waiter_loses_what_it_holds_after_its_ttl),
        (Rule::UnknownSessionsAreGone, a_session_of_another_cluster_never_becomes_renewable),
    ];
    let unneeded = needs.into_iter().filter(|(rule, test)| !Rules::without(*rule).fail(*test));
    assert_eq!(unneeded.map(|(rule, _)| rule).collect::<Vec<_>>(), []);
}
