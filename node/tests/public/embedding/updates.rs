//! The lease options of `update`.

use std::time::Duration;

use paxoskv::testing::TestCluster;
use tokio::time::sleep;

const MINUTE: Duration = Duration::from_secs(60);

#[tokio::test(start_paused = true)]
async fn each_option_ends_the_key_that_an_update_creates() {
    let cluster = TestCluster::new(3).await;
    let node = cluster.node(1);
    let count = |key: u8| node.update(&key, |old: Option<u8>| old.unwrap_or(0) + 1);
    for _ in 0..2 {
        let session = node.open_session().await.unwrap();
        node.put("parent", &()).bound_to(&session).await.unwrap();
        // The second round does not extend the first one's deadlines.
        for expected in [1, 2] {
            for update in [
                count(0).expires_in(MINUTE),
                count(1).until(cluster.now() + MINUTE),
                count(2).bound_to(&session),
                count(3).bound_to_peer(session.id()),
                count(4).bound_to_key("parent"),
            ] {
                assert_eq!(update.await.unwrap().value(), Ok(expected));
            }
            sleep(Duration::from_secs(35)).await;
        }
        session.close().await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn a_counter_that_expires_during_an_update_expires_again() {
    let mut was_recreated = false;
    // The seed decides which seat learns of the expiry first. If the swap is proposed before that, the update fails.
    for (seed, wait) in (0..5).flat_map(|seed| (0..4_000).step_by(150).map(move |wait| (seed, wait))) {
        let mut cluster = TestCluster::with_seed(3, seed).await;
        let observer = cluster.add_observer();
        let (node, life) = (cluster.node(observer), Duration::from_secs(3));
        node.set("hits", &7).expires_in(life).await.unwrap();
        cluster.delay(Duration::from_millis(100));
        sleep(Duration::from_millis(wait)).await;
        let mut seen = Vec::new();
        let update = node.update("hits", |old: Option<u8>| {
            seen.push(old);
            1
        });
        was_recreated |= update.expires_in(life).await.is_ok() && seen == [Some(7), None];
        sleep(2 * life).await;
        assert_eq!(node.get("hits").await, Ok(None), "seed {seed}, after {wait} ms");
    }
    assert!(was_recreated);
}
