//! The order of one node's requests, which prepare in different ways before they queue.

use std::time::Duration;

use futures::FutureExt;
use futures::future::join_all;

use super::site::{OBSERVER, Site};

const TTL: Duration = Duration::from_secs(600);

#[test]
fn a_shared_request_is_not_overtaken_by_a_later_exclusive_one() {
    for host in [1, OBSERVER] {
        let mut site = Site::new();
        let node = site.at(host);
        let first = site.run(node.lock("a").shared()).unwrap();
        let (second, alone) = (site.begin(node.lock("a").shared()), site.begin(node.lock("a")));
        site.pass(500);
        assert!(second.is_done() && !alone.is_done(), "at {host}");
        assert!(site.run(node.lock("a").try_now()).unwrap().is_none());
        drop((first, second.take()));
        site.until(|| alone.is_done());
    }
}

#[test]
fn requests_of_one_node_are_granted_in_the_order_of_their_calls() {
    for (host, sharer) in
        [1, 2, 3, OBSERVER].into_iter().flat_map(|at| [(at, None), (at, Some(1)), (at, Some(at))])
    {
        let mut site = Site::new();
        let node = site.at(host);
        let session = site.run(node.open_session().ttl(TTL)).unwrap();
        drop(site.run(site.at(1).lock("a")));
        if let Some(sharer) = sharer {
            drop(site.run(site.at(sharer).lock("a").shared()));
        }
        let requests = (0..6).map(|n| {
            let lock = match n % 3 {
                0 => node.lock("a").bound_to(&session),
                1 => node.lock("a").ttl(TTL),
                _ => node.lock("a"),
            };
            let lock = if sharer.is_some() && n % 2 == 1 { lock.shared() } else { lock };
            lock.into_future().map(|guard| guard.unwrap().token())
        });
        let tokens = site.run(join_all(requests));
        assert!(tokens.is_sorted(), "at {host}, shared by {sharer:?}: {tokens:?}");
    }
}

#[test]
fn the_order_holds_at_a_marked_lock() {
    Site::with_markers(a_shared_request_is_not_overtaken_by_a_later_exclusive_one);
    Site::with_markers(requests_of_one_node_are_granted_in_the_order_of_their_calls);
}

#[test]
fn a_request_that_is_not_polled_only_delays_later_ones() {
    let mut site = Site::new();
    let mut stalled = site.at(1).lock("a").into_future();
    assert!((&mut stalled).now_or_never().is_none());
    assert!(site.run(site.at(1).lock("a").try_now()).unwrap().is_some());
    drop(site.run(site.at(1).lock("a").timeout(Duration::from_secs(1))).unwrap());
}
