//! Locks with a limit.

use futures::TryStreamExt;
use futures::future::join_all;
use paxoskv_core::recipes::{Lock, LockGuard};
use paxoskv_core::{Error, Rule, Rules};

use super::site::{OBSERVER, Site, Stop};
use paxoskv_support::virtual_time::Begun;

type Request = Begun<Result<LockGuard, Error>>;

/// Makes the requests one after another, each at the next node.
fn queue(site: &mut Site, options: &[fn(Lock) -> Lock]) -> Vec<Request> {
    let mut requests = Vec::new();
    for (options, host) in options.iter().zip((1..=OBSERVER).cycle()) {
        requests.push(site.begin(options(site.at(host).lock("pool"))));
        site.pass(200);
    }
    requests
}

fn granted(site: &mut Site, requests: &[Request]) -> usize {
    site.pass(200);
    let count = requests.iter().take_while(|request| request.is_done()).count();
    assert!(requests[count..].iter().all(|request| !request.is_done()), "a request was overtaken");
    count
}

#[test]
fn admits_its_limit_in_order_of_arrival() {
    let mut site = Site::new();
    let mut requests = queue(&mut site, &[|lock: Lock| lock.limit(3); 10].map(|options| options as _));
    let mut tokens = Vec::new();
    while !requests.is_empty() {
        assert_eq!(granted(&mut site, &requests), requests.len().min(3));
        tokens.push(requests.remove(0).take().unwrap().token());
    }
    assert!(tokens.is_sorted_by(|a, b| a < b), "{tokens:?}");
}

#[test]
fn any_holder_makes_room() {
    for leaving in 0..3 {
        let mut site = Site::new();
        let mut requests = queue(&mut site, &[|lock: Lock| lock.limit(3); 5].map(|options| options as _));
        drop(requests.remove(leaving).take());
        assert_eq!(granted(&mut site, &requests), 3);
    }
}

#[test]
fn the_lowest_limit_applies() {
    let mut site = Site::new();
    let options: [fn(Lock) -> Lock; 6] =
        [|it| it.limit(2), |it| it.limit(5), |it| it.limit(5), Lock::shared, |it| it.limit(1), Lock::shared];
    let mut requests = queue(&mut site, &options);
    for expected in [2, 3, 2, 1, 1, 1] {
        assert_eq!(granted(&mut site, &requests), expected, "of {}", requests.len());
        drop(requests.remove(0).take());
    }
}

#[test]
fn shared_holders_count_towards_a_limit() {
    let mut site = Site::new();
    let requests = queue(&mut site, &[Lock::shared, |it| it.limit(2), Lock::shared]);
    assert_eq!(granted(&mut site, &requests), 2);
}

#[test]
fn simultaneous_tries_fill_the_limit() {
    for limit in [1, 3] {
        let mut site = Site::new();
        let first = site.run(site.at(1).lock("pool").shared()).unwrap();
        site.run(first.release()).unwrap();
        let tries = (1..=5).map(|host| site.at(host).lock("pool").limit(limit).try_now());
        let guards = site.run(join_all(tries.collect::<Vec<_>>()));
        assert_eq!(guards.iter().filter(|guard| guard.as_ref().unwrap().is_some()).count(), limit as usize);
    }
}

#[test]
fn a_dead_holder_makes_room() {
    let mut site = Site::new();
    let _held = [1, OBSERVER].map(|host| site.run(site.at(host).lock("pool").limit(2)).unwrap());
    let next = site.begin(site.at(2).lock("pool").limit(2));
    site.stop(OBSERVER, Stop::Kill);
    site.until(|| next.is_done());
}

#[test]
fn lists_only_the_holders() {
    let mut site = Site::new();
    let mut requests =
        queue(&mut site, &[|it| it.limit(2).held_by("a"), |it| it.limit(2).held_by("b"), |it| it]);
    let held: Vec<_> = requests.drain(..2).map(|request| request.take().unwrap()).collect();
    for keys in [site.at(3).locks(), site.at(OBSERVER).shared_locks()] {
        let listed = site.run(keys.try_collect::<Vec<_>>()).unwrap();
        assert_eq!(listed.len(), 2);
        for ((listed, guard), holder) in listed.iter().zip(&held).zip(["a", "b"]) {
            assert_eq!(
                (listed.key.decode(), listed.found.value()),
                (Ok("pool".to_owned()), Ok(holder.to_owned()))
            );
            assert_eq!(
                (listed.found.generation(), listed.found.owner()),
                (guard.token(), Some(guard.session().id()))
            );
            assert!(listed.found.held_since().is_some());
        }
    }
    drop(held);
    site.pass(200);
    let keys = [site.at(3).locks(), site.at(3).shared_locks()];
    assert_eq!(keys.map(|keys| site.run(keys.try_collect::<Vec<_>>()).unwrap().len()), [1, 0]);
}

#[test]
fn refuses_contradictory_options() {
    let mut site = Site::new();
    let node = site.at(1);
    let lock = || node.lock("pool");
    let errors =
        [site.run(lock().limit(0)), site.run(lock().limit(2).shared()), site.run(lock().limit(2).steal())];
    assert_eq!(errors.map(|error| error.unwrap_err().code()), ["InvalidArgument"; 3]);
}

#[test]
fn each_holders_limit_is_needed() {
    assert!(Rules::without(Rule::LowestLimitApplies).fail(the_lowest_limit_applies));
}
