//! The Rust code of `docs/recipes`, with its tests. The tests of the manual check that the pages show this code.

use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::time::Duration;

use futures::TryStreamExt;
use futures::future::try_join_all;
use paxoskv::recipes::Leadership;
use paxoskv::testing::TestCluster;
use paxoskv::{Cluster, Error, Generation, KeyVersion, PrefixMap, Registration};
use serde_json::json;
use tokio::time::sleep;

const SETTLE: Duration = Duration::from_secs(15);

#[derive(serde::Deserialize)]
struct Limits {
    users: u32,
}

async fn follow(cluster: Cluster, current: tokio::sync::watch::Sender<Limits>) -> Result<(), Error> {
    let mut states = cluster.watch("limits");
    while let Some(state) = states.try_next().await? {
        match state.found.map(|found| found.value()) {
            Some(Ok(limits)) => drop(current.send_replace(limits)),
            Some(Err(error)) => eprintln!("keeping the old limits: {error}"),
            None => {}
        }
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn configuration_survives_a_bad_value() {
    let cluster = TestCluster::new(3).await;
    let (sender, current) = tokio::sync::watch::channel(Limits { users: 0 });
    tokio::spawn(follow(cluster.node(1), sender));
    for (users, expected) in [(json!(100), 100), (json!("many"), 100), (json!(200), 200)] {
        cluster.node(2).set("limits", &json!({ "users": users })).await.unwrap();
        sleep(SETTLE).await;
        assert_eq!(current.borrow().users, expected);
    }
}

async fn reserve(cluster: &Cluster, count: u64) -> Result<RangeInclusive<u64>, Error> {
    let last: u64 = cluster.update("orders", |last| last.unwrap_or(0) + count).await?.value()?;
    Ok(last - count + 1..=last)
}

async fn is_allowed(cluster: &Cluster, user: &str) -> Result<bool, Error> {
    let hit = cluster.update(format!("hits/{user}"), |hits| hits.unwrap_or(0) + 1);
    Ok(hit.expires_in(Duration::from_secs(60)).await?.value::<u32>()? <= 10)
}

#[tokio::test(start_paused = true)]
async fn counters_give_distinct_ids_and_limit_a_rate() {
    let cluster = TestCluster::new(3).await;
    let nodes = [1, 2, 3].map(|node| cluster.node(node));
    let ranges = try_join_all(nodes.iter().map(|node| reserve(node, 10))).await.unwrap();
    assert!(std::collections::BTreeSet::from_iter(ranges.into_iter().flatten()).into_iter().eq(1..=30));
    for hit in 0..12 {
        assert_eq!(is_allowed(&nodes[hit % 3], "anna").await, Ok(hit < 10));
    }
    sleep(5 * SETTLE).await;
    assert_eq!(is_allowed(&nodes[0], "anna").await, Ok(true));
}

/// Lists this instance while the registration exists, and follows all instances.
async fn announce(
    cluster: &Cluster,
    name: &str,
    address: SocketAddr,
) -> Result<(Registration, PrefixMap<SocketAddr>), Error> {
    let registration = cluster.register_key(format!("alive/{name}"), address).await?;
    Ok((registration, cluster.watch_map("alive/").await?))
}

#[tokio::test(start_paused = true)]
async fn an_instance_is_listed_while_it_is_reachable() {
    let (cluster, address) = (TestCluster::new(3).await, "10.0.0.1:8080".parse().unwrap());
    let _first = announce(&cluster.node(1), "web-1", address).await.unwrap();
    let (_second, instances) = announce(&cluster.node(2), "web-2", address).await.unwrap();
    for _ in 0..2 {
        sleep(SETTLE).await;
        assert_eq!(instances.get("alive/web-1"), Some(address));
        cluster.partition(&[1]);
        sleep(SETTLE).await;
        assert_eq!(Vec::from_iter(instances.snapshot().keys()), ["alive/web-2"]);
        cluster.heal();
    }
}

async fn take_over(cluster: &Cluster, address: &str) -> Result<Leadership, Error> {
    let leadership = cluster.election("scheduler").campaign(address).await?;
    cluster.set("scheduler/state", "loading").bound_to(leadership.session()).await?;
    Ok(leadership)
}

#[tokio::test(start_paused = true)]
async fn a_leaders_state_passes_to_its_successor() {
    let cluster = TestCluster::new(3).await;
    let first = take_over(&cluster.node(1), "one").await.unwrap();
    cluster.partition(&[1]);
    let second = take_over(&cluster.node(2), "two").await.unwrap();
    assert!(!first.is_held());
    assert_eq!(cluster.node(3).owner("scheduler/state").await, Ok(Some(second.session().id())));
}

/// Waits for all players of a round. The barrier closes a minute later, and leaves nothing behind.
async fn start_round(cluster: &Cluster, round: u32, players: u32) -> Result<(), Error> {
    let barrier = cluster.barrier(format!("round/{round}"), players);
    barrier.expires_in(Duration::from_secs(60)).wait().await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_round_waits_for_all_players() {
    let cluster = TestCluster::new(3).await;
    let player = |node| {
        let cluster = cluster.node(node);
        tokio::spawn(async move { start_round(&cluster, 1, 3).await })
    };
    // The second pass finds the barrier closed again.
    for _ in 0..2 {
        let early = [player(1), player(2)];
        sleep(SETTLE).await;
        assert!(early.iter().all(|player| !player.is_finished()));
        let results = try_join_all(early.into_iter().chain([player(3)])).await.unwrap();
        assert_eq!(results, [Ok(()), Ok(()), Ok(())]);
        sleep(Duration::from_secs(60) + SETTLE).await;
    }
}

/// Returns whether the work was completed.
async fn with_lock(cluster: &Cluster, work: impl AsyncFnOnce(Generation)) -> Result<bool, Error> {
    let guard = cluster.lock("accounts").await?;
    tokio::select! {
        biased;
        _ = guard.lost() => Ok(false),
        () = work(guard.token()) => Ok(true),
    }
}

#[tokio::test(start_paused = true)]
async fn work_stops_when_its_lock_is_lost() {
    let cluster = TestCluster::new(3).await;
    let cut_off = async |_| {
        cluster.partition(&[1]);
        sleep(SETTLE).await;
    };
    assert_eq!(with_lock(&cluster.node(1), cut_off).await, Ok(false));
    for next in [1, 2] {
        assert_eq!(with_lock(&cluster.node(2), async |token| assert_eq!(token.0, next)).await, Ok(true));
    }
}

async fn claim(cluster: &Cluster, name: &str, account: &str) -> Result<bool, Error> {
    let put = cluster.put(format!("user/{}", name.to_lowercase()), account);
    Ok(put.timeout(Duration::from_secs(5)).await?.value::<String>()? == account)
}

#[tokio::test(start_paused = true)]
async fn a_claim_can_be_repeated() {
    let cluster = TestCluster::new(3).await;
    for (node, account, expected) in [(1, "7f3a", true), (2, "91c0", false), (3, "7f3a", true)] {
        assert_eq!(claim(&cluster.node(node), "Anna", account).await, Ok(expected));
    }
}

/// Returns `false` if another writer has committed since `base`.
async fn commit(
    cluster: &Cluster,
    base: KeyVersion,
    id: &str,
    parts: &[(&str, &str)],
) -> Result<bool, Error> {
    for (name, value) in parts {
        cluster.put(format!("site/{id}/{name}"), value).erasable().await?;
    }
    Ok(cluster.swap("site/root", base, id).await?.is_some_and(|root| root.won()))
}

#[tokio::test(start_paused = true)]
async fn one_of_two_snapshots_is_committed() {
    let cluster = TestCluster::new(3).await;
    let base = cluster.node(1).set("site/root", "empty").await.unwrap().version();
    assert_eq!(commit(&cluster.node(1), base, "7f3a", &[("pools", "blue")]).await, Ok(true));
    assert_eq!(commit(&cluster.node(2), base, "91c0", &[("pools", "green")]).await, Ok(false));
    let get = async |key: &str| cluster.node(3).get_or(key, String::new()).await.unwrap();
    assert_eq!(get(&format!("site/{}/pools", get("site/root").await)).await, "blue");
}

#[derive(Default, serde::Serialize, serde::Deserialize)]
struct Progress {
    token: u64,
    next_job: u64,
}

/// Advances by `jobs` and returns the next job, or `None` if a later leader has taken over.
async fn advance(cluster: &Cluster, token: u64, jobs: u64) -> Result<Option<u64>, Error> {
    let update = cluster.update_if("progress", |old: Option<Progress>| {
        let old = old.unwrap_or_default();
        (old.token <= token).then_some(Progress { token, next_job: old.next_job + jobs })
    });
    let Some(written) = update.await?.filter(|chosen| chosen.won()) else { return Ok(None) };
    Ok(Some(written.value::<Progress>()?.next_job))
}

#[tokio::test(start_paused = true)]
async fn a_paused_former_leader_cannot_change_the_state() {
    // The pause starts at each step of the write: before its read, between that and its swap, and after the swap.
    let mut results = Vec::new();
    for head_start in (0..16).map(Duration::from_millis) {
        let cluster = TestCluster::new(3).await;
        let (old, new) = (cluster.node(1), cluster.node(2));
        let first = old.election("scheduler").campaign("old").await.unwrap();
        assert_eq!(advance(&old, first.token().0, 1).await, Ok(Some(1)));
        let mut write = std::pin::pin!(futures::future::maybe_done(advance(&old, first.token().0, 100)));
        tokio::time::timeout(head_start, &mut write).await.ok();
        cluster.partition(&[1]);

        let second = new.election("scheduler").campaign("new").await.unwrap();
        let inherited = advance(&new, second.token().0, 0).await.unwrap().unwrap();
        cluster.heal();
        write.as_mut().await;
        let late = write.take_output().unwrap().unwrap();
        assert_eq!(inherited, late.unwrap_or(1));
        assert_eq!(advance(&old, first.token().0, 100).await, Ok(None));
        assert_eq!(advance(&new, second.token().0, 1).await, Ok(Some(inherited + 1)));
        results.push(late);
    }
    assert!(results.contains(&None) && results.contains(&Some(101)), "{results:?}");
}
