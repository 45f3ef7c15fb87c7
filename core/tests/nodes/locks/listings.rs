//! The modes, limits and waiters in a listing of locks.

use futures::TryStreamExt;
use paxoskv_core::Listed;
use paxoskv_core::recipes::LockMode::{self, Counting, Exclusive, Shared};

use super::site::{OBSERVER, Site};

fn statuses(site: &mut Site) -> Vec<(LockMode, Option<u32>)> {
    site.pass(500);
    let listed: Vec<Listed> = site.run(site.at(OBSERVER).locks().try_collect()).unwrap();
    listed.iter().map(|holder| holder.lock_status().unwrap()).map(|lock| (lock.mode, lock.waiters)).collect()
}

#[test]
fn follows_a_line_through_all_modes() {
    let mut site = Site::new();
    let counting = [2, 3].map(|limit| site.run(site.at(1).lock("pool").limit(limit)).unwrap());
    let limits = |waiters| [2, 3].map(|limit| (Counting { limit }, Some(waiters)));
    assert_eq!(statuses(&mut site), limits(0));
    let writer = site.begin(site.at(2).lock("pool"));
    assert_eq!(statuses(&mut site), limits(1));
    let _readers = [3, OBSERVER].map(|host| site.begin(site.at(host).lock("pool").shared()));
    assert_eq!(statuses(&mut site), limits(3));
    drop(counting);
    assert_eq!(statuses(&mut site), [(Exclusive, Some(2))]);
    drop(writer.take());
    assert_eq!(statuses(&mut site), [(Shared, Some(0)); 2]);
}

#[test]
fn counts_waiters_across_pages() {
    let mut site = Site::new();
    let description = "x".repeat(100_000);
    let request = |site: &Site| site.at(1).lock("pool").limit(2).held_by(&description);
    let _held = [(); 2].map(|()| site.run(request(&site)).unwrap());
    let _waiting = [(); 12].map(|()| site.begin(request(&site)));
    assert_eq!(statuses(&mut site), [(Counting { limit: 2 }, Some(12)); 2]);
}

#[test]
fn does_not_guess_the_waiters_of_an_exclusive_lock() {
    let mut site = Site::new();
    let _contest = site.contest("printer", 1, 2);
    assert_eq!(statuses(&mut site), [(Exclusive, None)]);
}

#[test]
fn other_keys_have_no_lock_status() {
    let mut site = Site::new();
    site.run(site.at(1).put("key", &1)).unwrap();
    let _leader = site.run(site.at(1).election("chair").campaign(&1)).unwrap();
    for keys in [site.at(2).keys(""), site.at(2).elections()] {
        let listed: Vec<Listed> = site.run(keys.try_collect()).unwrap();
        assert_eq!(listed.iter().map(Listed::lock_status).collect::<Vec<_>>(), [None]);
    }
}
