//! The order of lock requests, their shares, and what they cost.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::FutureExt;
use paxoskv_core::recipes::delegated::{Answer, Kind, Otherwise, Renewer, Request, Through};
use paxoskv_core::transport::Event;
use paxoskv_core::wire::{Message, read_frame};
use paxoskv_core::{Cluster, Rule, Rules, SessionId, Settings, Value};

use super::site::{OBSERVER, OTHER_OBSERVER, Site, Stop};

const TTL: Duration = Duration::from_secs(600);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Way {
    Lock,
    Ttl,
    Shared,
    Try,
    TryShared,
    Election,
    Http,
    /// An ordinary key.
    Erasable,
}

/// Acquires the claim once, and releases it.
async fn cycle(node: Cluster, way: Way, session: SessionId) {
    let lock = node.lock("a");
    let guard = match way {
        Way::Lock => lock.await.map(Some),
        Way::Ttl => lock.ttl(TTL).await.map(Some),
        Way::Shared => lock.shared().await.map(Some),
        Way::Try => lock.try_now().await,
        Way::TryShared => lock.shared().try_now().await,
        Way::Election => return node.election("a").campaign(&1).await.unwrap().release().await.unwrap(),
        Way::Erasable => {
            if node.put("a", &1).erasable().await.unwrap().won() {
                node.erase("a").await.unwrap();
            }
            return;
        }
        Way::Http => {
            let (value, through) =
                (Value::new(&1).unwrap(), Through::Given { session, ttl: None, name: None });
            let (kind, otherwise) = (Kind::Lock, Otherwise::Wait);
            let request = Request {
                kind,
                name: "a".into(),
                value,
                through,
                otherwise,
                renewer: Renewer::Node,
                timeout: TTL,
            };
            let Ok(Answer::Granted(held)) = request.acquire(&node).await else { panic!("not granted") };
            let token = held.token();
            return assert!(lock.release_for(held.detach(), Some(token)).await.unwrap());
        }
    };
    if let Some(guard) = guard.unwrap() {
        guard.release().await.unwrap();
    }
}

fn session(site: &mut Site) -> SessionId {
    site.run(site.at(1).open_session().ttl(TTL)).unwrap().detach()
}

/// Starts clients that never stop, and returns the number of cycles of each.
fn rivals(site: &mut Site, way: Way, hosts: &[u8]) -> Rc<RefCell<Vec<u32>>> {
    let counts = Rc::new(RefCell::new(vec![0; hosts.len()]));
    let sessions: Vec<_> = hosts.iter().map(|_| session(site)).collect();
    for (index, session) in sessions.into_iter().enumerate() {
        let (node, counts) = (site.at(hosts[index]), counts.clone());
        site.begin(async move {
            loop {
                cycle(node.clone(), way, session).await;
                counts.borrow_mut()[index] += 1;
            }
        });
    }
    counts
}

/// The fewest cycles that a client may have when another has `most`. Readers wait for nobody, so each has the rate that
/// its own route to the seats allows.
fn least(way: Way, most: u32) -> u32 {
    if way == Way::Shared { most / 2 } else { most - 2 }
}

#[test]
fn equal_clients_get_equal_shares() {
    fn schedule(way: Way, hosts: &[u8]) {
        let mut site = Site::new();
        let counts = rivals(&mut site, way, hosts);
        site.until(|| counts.borrow().contains(&8));
        assert!(
            counts.borrow().iter().all(|count| *count >= least(way, 8)),
            "{way:?} at {hosts:?}: {counts:?}"
        );
    }
    for way in [Way::Lock, Way::Ttl, Way::Shared, Way::Election, Way::Http] {
        schedule(way, &[1, 1, 1, 2, 3, OBSERVER]);
    }
    [[1, 2], [2, 3], [1, 3]].iter().for_each(|hosts| schedule(Way::Lock, hosts));
    assert!(Rules::without(Rule::SeatsTakeTurns).fail(|| schedule(Way::Lock, &[1, 1, 1, 2, 3, OBSERVER])));
}

#[test]
fn shares_are_equal_between_seats_that_have_no_link() {
    for way in [Way::Lock, Way::Ttl, Way::Shared, Way::Election, Way::Http] {
        for [one, other] in [[1, 2], [2, 3], [3, 1]] {
            let mut site = Site::new();
            site.cut(one, [other]);
            site.pass(10_000);
            let counts = rivals(&mut site, way, &[one, one, other]);
            site.until(|| counts.borrow().contains(&16));
            let is_fair = counts.borrow().iter().all(|count| *count >= least(way, 16));
            assert!(is_fair, "{way:?} at {one} and {other}: {counts:?}");
        }
    }
}

fn with_distant(host: u8) -> Site {
    let delay = move |from: &str, to: &str, _: &mut Event| {
        Duration::from_millis(if [from, to].contains(&&*host.to_string()) { 74 } else { 0 })
    };
    Site::with(|network| network.intercept(delay), |_| Settings::default())
}

#[test]
fn shares_are_equal_in_one_region_while_another_gets_turns() {
    for hosts in [[1, 2, OBSERVER, 3], [2, 3, OBSERVER, 1]] {
        let mut site = with_distant(hosts[3]);
        let counts = rivals(&mut site, Way::Lock, &hosts);
        site.pass(5_000);
        let counts = counts.borrow();
        let (near, far) = (&counts[..3], counts[3]);
        assert!(far >= 6 && near.iter().all(|own| near.iter().all(|other| 2 * own >= *other)), "{counts:?}");
    }
}

#[test]
fn distant_requests_finish_among_endless_rivals() {
    for (theirs, ways) in [
        (Way::Lock, &[Way::Lock, Way::Try, Way::Http, Way::TryShared, Way::Shared][..]),
        (Way::Try, &[Way::Lock]),
        (Way::Shared, &[Way::TryShared, Way::Ttl]),
        (Way::Election, &[Way::Election]),
        (Way::Erasable, &[Way::Erasable]),
    ] {
        let third = if theirs == Way::Erasable { 2 } else { OBSERVER };
        for (far, near) in [(1, [2, 3]), (3, [1, 2]), (third, [1, 3])] {
            let mut site = with_distant(far);
            let (session, _) = (session(&mut site), rivals(&mut site, theirs, &near));
            for way in ways {
                let (start, request) = (site.now(), cycle(site.at(far), *way, session));
                site.run(request);
                assert!(site.now() - start < Duration::from_secs(5), "{way:?} at {far} against {theirs:?}");
            }
            site.run(site.at(far).election("a").leader()).unwrap();
        }
    }
}

#[test]
fn waiters_keep_their_order_through_a_long_wait() {
    let mut site = Site::new();
    let held = site.run(site.at(2).lock("a")).unwrap();
    let waiters = [OBSERVER, 3, 1, 3, OTHER_OBSERVER, 2, 1].map(|host| {
        site.pass(20);
        site.begin(site.at(host).lock("a").into_future().map(|guard| guard.unwrap().token()))
    });
    site.pass(31_000);
    drop(held);
    site.until(|| waiters.iter().all(|waiter| waiter.is_done()));
    assert!(waiters.map(|waiter| waiter.take()).is_sorted());
}

#[test]
fn a_failed_seat_soon_loses_its_turn() {
    for (how, [failed, other]) in [(Stop::Kill, [1, 2]), (Stop::PowerOff, [2, 3]), (Stop::PowerOff, [3, 1])] {
        let mut site = Site::new();
        let contest = site.contest("a", other, failed);
        site.stop(failed, how);
        site.run(contest.held.release()).unwrap();
        assert!(
            site.run(site.at(other).lock("a").timeout(Duration::from_millis(200)).try_now())
                .unwrap()
                .is_some()
        );
    }
}

#[test]
fn a_turn_that_nobody_takes_expires() {
    let mut site = Site::new();
    let held = site.run(site.at(1).lock("a")).unwrap();
    site.lose(|message| matches!(message, Message::Waiting { oldest: None, .. }));
    site.run(site.at(2).lock("a").timeout(Duration::from_millis(100))).unwrap_err();
    site.run(held.release()).unwrap();
    for limit in [1_000, 50] {
        let guard = site.run(site.at(1).lock("a").timeout(Duration::from_millis(limit)).try_now());
        site.run(guard.unwrap().unwrap().release()).unwrap();
    }
}

#[test]
fn a_cycle_takes_few_rounds() {
    const CYCLES: u32 = 30;
    let spread = [1, 2, 3].repeat(5);
    for (way, hosts, writes, reads) in [
        (Way::Lock, &[1][..], 2, 0),
        (Way::Lock, &[2], 2, 0),
        (Way::Lock, &[OBSERVER], 2, 0),
        (Way::Lock, &spread, 2, 0),
        (Way::Lock, &[OBSERVER; 15], 2, 0),
        (Way::Ttl, &[1], 4, 0),
        (Way::Http, &[1], 3, 1),
        (Way::Http, &spread, 4, 1),
    ] {
        let mut site = Site::new();
        let (counts, sent) = (rivals(&mut site, way, hosts), Arc::new(Mutex::new(Vec::new())));
        let (log, total) = (sent.clone(), || counts.borrow().iter().sum::<u32>());
        site.until(|| total() >= 15);
        site.network.intercept(move |_, _, event| {
            if let Event::Frame { bytes, .. } = event {
                log.lock().unwrap().extend(read_frame(bytes).unwrap());
            }
            Duration::ZERO
        });
        let start = site.now();
        site.until(|| total() >= 15 + CYCLES);
        let sent = sent.lock().unwrap();
        // Each query goes to two seats.
        let rounds = |is_query: fn(&&Message) -> bool| {
            (sent.iter().filter(is_query).count() as u32 + CYCLES) / (2 * CYCLES)
        };
        let cost = (
            rounds(|message| matches!(message, Message::Prepare { .. } | Message::Accept { .. })),
            rounds(|message| matches!(message, Message::Read { .. })),
        );
        let (time, messages) = ((site.now() - start) / CYCLES, sent.len() as u32 / CYCLES);
        println!("{way:?} at {hosts:?}: {time:?}, {cost:?} writes and reads, {messages} messages");
        assert_eq!(cost, (writes, reads));
    }
}
