//! Requests of a remote client that follow each other closely, and so share a renewal.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use paxoskv_core::recipes::delegated::{Answer, Kind, Otherwise, Renewer, Request, Through};
use paxoskv_core::transport::Event;
use paxoskv_core::wire::{Message, read_frame};
use paxoskv_core::{Error, Rule, Rules, SessionId, Value};

use super::site::Site;

const TTL: Duration = Duration::from_secs(8);

fn acquire(site: &mut Site, name: &str, session: SessionId, otherwise: Otherwise) -> Result<bool, Error> {
    let (node, value, through) =
        (site.at(1), Value::new(&1)?, Through::Given { session, ttl: None, name: None });
    let request = Request {
        kind: Kind::Lock,
        name: name.into(),
        value,
        through,
        otherwise,
        renewer: Renewer::Node,
        timeout: TTL,
    };
    let answer = site.run(async move { request.acquire(&node).await })?;
    Ok(if let Answer::Granted(held) = answer { held.detach() == session } else { false })
}

#[test]
fn a_session_lasts_for_its_ttl_after_each_request() {
    for requests in [2, 8] {
        let mut site = Site::new();
        let (session, mut sent) =
            (site.run(site.at(1).open_session().ttl(TTL)).unwrap().detach(), site.now());
        for n in 0..requests {
            sent = site.now();
            assert_eq!(acquire(&mut site, &n.to_string(), session, Otherwise::Wait), Ok(true));
        }
        drop(site.run(site.at(2).lock("0")).unwrap());
        assert!(site.now() > sent + TTL, "after {requests} requests");
    }
}

#[test]
fn a_closed_session_acquires_nothing() {
    for otherwise in [Otherwise::Wait, Otherwise::GiveUp, Otherwise::Steal] {
        let mut site = Site::new();
        let held = site.run(site.at(3).lock("b")).unwrap();
        let session = site.run(site.at(1).open_session().ttl(10 * TTL)).unwrap().detach();
        assert_eq!(acquire(&mut site, "a", session, Otherwise::Wait), Ok(true));
        site.run(site.at(2).end_session(session)).unwrap();
        for name in ["a", "b"] {
            assert_eq!(acquire(&mut site, name, session, otherwise), Err(Error::LeaseEnded), "{otherwise:?}");
        }
        assert!(held.is_held());
    }
}

/// Seats check for expiry only at intervals, so the time of an expiry is too coarse to show this.
#[test]
fn a_renewal_is_shared_for_half_of_the_margin() {
    count_renewals();
    assert!(Rules::without(Rule::SharedRenewalsKeepAMargin).fail(count_renewals));
}

fn count_renewals() {
    let mut site = Site::new();
    let session = site.run(site.at(1).open_session().ttl(TTL)).unwrap().detach();
    let renewals = Arc::new(Mutex::new(0));
    let latest = renewals.clone();
    site.network.intercept(move |_, _, event| {
        let Event::Frame { bytes, .. } = event else { return Duration::ZERO };
        for message in read_frame(bytes).unwrap() {
            if let Message::Accept { entry, .. } = message
                && entry.revision() > 0
            {
                *latest.lock().unwrap() = entry.revision();
            }
        }
        Duration::ZERO
    });
    let (mut renewed, mut expected) = (Duration::ZERO, 0);
    for n in 0..12 {
        if site.now() >= renewed + TTL / 200 {
            (renewed, expected) = (site.now(), expected + 1);
        }
        assert_eq!(acquire(&mut site, &n.to_string(), session, Otherwise::Wait), Ok(true));
        assert_eq!(*renewals.lock().unwrap(), expected, "request {n}");
    }
    assert!((2..12).contains(&expected));
}
