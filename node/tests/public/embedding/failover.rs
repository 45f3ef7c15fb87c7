//! The faults of a `TestCluster`.

use std::time::Duration;

use futures::future::try_join_all;
use paxoskv::testing::TestCluster;
use paxoskv::{Error, Settings};
use tokio::time::{Instant, sleep};

const SECOND: Duration = Duration::from_secs(1);

#[tokio::test(start_paused = true)]
async fn only_the_majority_serves_until_a_partition_heals() {
    for seed in 0..10 {
        let cluster = TestCluster::with_seed(5, seed).await;
        cluster.partition(&[1, 4]);
        cluster.node(2).set("key", &seed).timeout(SECOND).await.unwrap();
        let error = cluster.node(1).get("key").timeout(10 * SECOND).await.unwrap_err();
        assert!(matches!(error, Error::NoQuorum { connected: 2, .. }), "{error}");
        cluster.heal();
        assert_eq!(cluster.node(4).get("key").timeout(SECOND).await.unwrap().unwrap().value(), Ok(seed));
    }
}

#[tokio::test(start_paused = true)]
async fn a_crash_ends_locks_and_keeps_data() {
    let mut cluster = TestCluster::new(3).await;
    let (old, observer) = (cluster.node(1), cluster.add_observer());
    cluster.node(observer).set("key", &1).await.unwrap();
    let guard = old.lock("door").await.unwrap();
    (1..=3).for_each(|seat| cluster.crash(seat));
    assert!(!guard.is_held());
    sleep(10 * SECOND).await;
    cluster.restart(1);
    assert_eq!(cluster.restart(2).get_or("key", 0).await, Ok(1));
    assert_eq!(old.get("key").await, Err(Error::Closed));
    assert!(cluster.node(observer).lock("door").timeout(10 * SECOND).await.unwrap().token() > guard.token());
}

#[tokio::test(start_paused = true)]
async fn a_read_takes_one_delayed_round_trip() {
    let cluster = TestCluster::new(3).await;
    cluster.delay(Duration::from_millis(150));
    let start = Instant::now();
    cluster.node(1).get("key").await.unwrap();
    assert!((300..=302).contains(&start.elapsed().as_millis()), "{:?}", start.elapsed());
}

#[tokio::test(start_paused = true)]
async fn keys_expire_in_virtual_time() {
    let cluster = TestCluster::new(3).await;
    let node = cluster.node(1);
    node.put("relative", &1).expires_in(600 * SECOND).await.unwrap();
    node.put("absolute", &1).until(cluster.now() + 600 * SECOND).await.unwrap();
    for (seconds, expected) in [(599, 1), (3, 0)] {
        sleep(seconds * SECOND).await;
        for key in ["relative", "absolute"] {
            assert_eq!(node.get_or(key, 0).await, Ok(expected), "{key}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_seed_determines_the_run() {
    let run = async |seed| {
        let (start, cluster) = (Instant::now(), TestCluster::with_seed(3, seed).await);
        let count = |n: u8| cluster.node(n % 3 + 1).update("count", |old: Option<u8>| old.unwrap_or(0) + 1);
        let results = try_join_all((0..12).map(|n| count(n).into_future())).await.unwrap();
        (Vec::from_iter(results.iter().map(paxoskv::Chosen::revision)), start.elapsed())
    };
    let mut runs = Vec::new();
    for seed in 1..=6 {
        runs.push(run(seed).await);
        assert_eq!(runs.last(), Some(&run(seed).await));
    }
    // Updates take turns, so two seeds can give the same order.
    assert!(runs.iter().any(|other| *other != runs[0]));
}

#[tokio::test]
async fn works_in_real_time_and_stops_when_dropped() {
    let cluster = TestCluster::with_settings(3, 0, Settings { max_value: 2048, ..Settings::default() }).await;
    let node = cluster.node(1);
    assert_eq!(node.put("key", &"x".repeat(3000)).await.unwrap_err().code(), "TooLarge");
    drop(cluster);
    assert_eq!(node.get("key").await, Err(Error::Closed));
}

#[tokio::test(start_paused = true)]
#[should_panic = "there is no node 0: choose 1 to 3"]
async fn rejects_an_unknown_node() {
    TestCluster::new(3).await.partition(&[0]);
}
