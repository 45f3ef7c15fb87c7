//! Ending a session without a TTL by its ID, as the HTTP API does.

use std::time::Duration;

use paxoskv_core::SessionId;
use paxoskv_core::recipes::delegated::evict_session;
use paxoskv_core::wire::Message;

use super::site::{OBSERVER, Site};

fn evict(site: &mut Site, session: SessionId) -> bool {
    let node = site.at(2);
    site.run(async move { evict_session(&node, session, Duration::from_secs(10)).await }).unwrap()
}

#[test]
fn evicts_one_holder_and_notifies_it() {
    for host in [1, 2, OBSERVER] {
        let mut site = Site::new();
        let [stuck, other] = [(); 2].map(|()| site.run(site.at(host).lock("pool").limit(2)).unwrap());
        let next = site.begin(site.at(3).lock("pool").limit(2));
        assert!(evict(&mut site, stuck.session().id()));
        site.until(|| !stuck.is_held() && next.is_done());
        assert!(other.is_held() && next.take().unwrap().is_held());
        assert!(!evict(&mut site, stuck.session().id()));
    }
}

#[test]
fn evicts_a_session_that_has_only_a_key() {
    let mut site = Site::new();
    let session = site.run(site.at(OBSERVER).open_session()).unwrap();
    site.run(site.at(OBSERVER).put("key", &1).bound_to(&session)).unwrap();
    assert!(evict(&mut site, session.id()));
    site.until(|| session.state().ended);
    assert_eq!(site.run(site.at(3).get("key")), Ok(None));
}

#[test]
fn evicts_a_holder_whose_session_was_once_suspended() {
    let mut site = Site::new();
    let session = site.run(site.at(OBSERVER).open_session()).unwrap();
    site.lose(|message| matches!(message, Message::HeartbeatAck { .. }));
    site.until(|| session.state().suspended);
    site.lose(|_| false);
    site.until(|| !session.state().suspended);
    let held = site.run(site.at(OBSERVER).lock("job").bound_to(&session)).unwrap();
    site.isolate(OBSERVER);
    assert!(evict(&mut site, session.id()));
    assert!(site.run(site.at(3).lock("job").try_now()).unwrap().is_some());
    site.until(|| !held.is_held());
}

#[test]
fn spares_a_session_that_has_yet_to_be_opened() {
    let mut site = Site::new();
    let first = site.run(site.at(1).open_session()).unwrap();
    let future = SessionId { n: first.id().n + 1, ..first.id() };
    assert!(!evict(&mut site, future));
    let held = site.run(site.at(1).lock("job")).unwrap();
    assert!(held.is_held() && held.session().id() == future);
}
