//! An observer whose only link has a round trip of 4 s.

use std::future::ready;
use std::time::Duration;

use futures::{StreamExt, TryStreamExt};
use paxoskv_core::{Rule, Rules, Watched};

use super::site::{OBSERVER, Site};

#[test]
fn a_watch_finds_the_quorum_over_a_slow_link() {
    fn schedule() {
        let mut site = Site::new();
        site.cut(OBSERVER, [2, 3]);
        for delay in 1..=4 {
            site.network.delay(Duration::from_millis(500 * delay));
            site.pass(3_000);
        }
        let node = site.at(OBSERVER);
        let found =
            node.with_quorum(node.watch("key")).try_filter(|item| ready(matches!(item, Watched::Quorum)));
        let found = site.begin(found.take(1).count());
        site.pass(15_000);
        assert!(found.is_done());
    }
    schedule();
    assert!(Rules::without(Rule::TimeoutsFollowPace).fail(schedule));
}
