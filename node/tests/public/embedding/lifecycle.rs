//! What `start`, `leave` and `stopped` promise.

use std::path::Path;
use std::time::Duration;

use futures::{FutureExt, StreamExt};
use paxoskv::testing::TestCluster;
use paxoskv::{Error, NativeBuilder, NativeNode, Settings, native};
use tokio::time::{Instant, sleep, timeout};

/// Turns a hang into a failure.
const LIMIT: Duration = Duration::from_secs(60);

fn seat(cluster: &str, seat: u8, size: u8) -> NativeBuilder {
    native(cluster).cluster_size(size).seat(seat).listen("127.0.0.1:0").join_nobody()
}

async fn fill(directory: &Path) {
    let node = seat("shop", 1, 1).data(directory).start().await.unwrap();
    for key in 0..10 {
        node.cluster().put(&key, "value").await.unwrap();
    }
    node.leave().await;
    node.stopped().await.unwrap();
}

async fn until_up(node: &NativeNode, seats: usize) {
    let up = |status: paxoskv::admin::Status| {
        status.seats.iter().filter(|s| s.is_up() && s.store.is_some()).count()
    };
    assert!(timeout(LIMIT, node.cluster().statuses().any(async |status| up(status) == seats)).await.unwrap());
}

#[tokio::test]
async fn start_fails_on_a_foreign_directory() {
    let directory = tempfile::tempdir().unwrap();
    fill(directory.path()).await;
    for (builder, reason) in [(seat("other", 1, 1), "shop"), (seat("shop", 2, 3), "seat 1")] {
        let error = builder.data(directory.path()).start().await.unwrap_err().to_string();
        assert!(error.contains(reason), "{error}");
    }
    fill(directory.path()).await;
}

#[tokio::test]
async fn start_fails_on_a_damaged_directory() {
    let directory = tempfile::tempdir().unwrap();
    fill(directory.path()).await;
    for file in std::fs::read_dir(directory.path()).unwrap().map(|file| file.unwrap().path()) {
        let mut bytes = std::fs::read(&file).unwrap();
        // This is within the first batch of a segment.
        if let Some(byte) = bytes.get_mut(530) {
            *byte ^= 1;
            std::fs::write(file, bytes).unwrap();
        }
    }
    let error = seat("shop", 1, 1).data(directory.path()).start().await.unwrap_err().to_string();
    assert!(error.contains("damaged"), "{error}");
}

#[tokio::test]
async fn start_does_not_wait_for_peers() {
    for builder in [native("shop").join_nobody(), seat("shop", 1, 3), seat("shop", 4, 3).spare()] {
        timeout(LIMIT, builder.memory().start()).await.unwrap().unwrap().leave().await;
    }
}

#[tokio::test]
async fn a_cancelled_start_leaves_no_node_behind() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    assert!(seat("shop", 1, 1).memory().listener(listener).start().now_or_never().is_none());
    let is_free = async {
        while std::net::TcpListener::bind(address).is_err() {
            sleep(Duration::from_millis(10)).await;
        }
    };
    timeout(LIMIT, is_free).await.unwrap();
}

/// Cancels a start after each number of polls, until one completes, and each time starts again at once.
#[cfg(target_os = "linux")]
async fn restart_after_each_cancellation(builder: impl Fn() -> NativeBuilder, directory: &Path) {
    use std::task::Poll;

    for polls in 1.. {
        let (mut start, mut polled) = (Box::pin(builder().start()), 0);
        let started = std::future::poll_fn(|cx| {
            polled += 1;
            match start.poll_unpin(cx) {
                Poll::Pending if polled == polls => Poll::Ready(None),
                progress => progress.map(Some),
            }
        });
        if let Some(node) = started.await {
            return node.unwrap().leave().await;
        }
        drop(start);
        let node = builder().start().await.unwrap_or_else(|error| panic!("after {polls} polls: {error}"));
        assert_eq!(node.folder(), Some(directory), "after {polls} polls");
        node.leave().await;
    }
}

/// Other tests use only 127.0.0.1, so they cannot take the port meanwhile.
#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_start_can_follow_a_cancelled_one() {
    let address = std::net::TcpListener::bind("127.0.46.1:0").unwrap().local_addr().unwrap().to_string();
    for _ in 0..10 {
        let directory = tempfile::tempdir().unwrap();
        let builder = || seat("again", 1, 1).listen(&address).data(directory.path());
        restart_after_each_cancellation(builder, directory.path()).await;
    }
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn an_instance_keeps_its_directory_after_a_cancelled_start() {
    let address = std::net::TcpListener::bind("127.0.47.1:0").unwrap().local_addr().unwrap().to_string();
    for _ in 0..10 {
        let parent = tempfile::tempdir().unwrap();
        let builder = || native("again").peers([&address]).listen(&address).data(parent.path());
        restart_after_each_cancellation(builder, &parent.path().join("1")).await;
    }
}

/// Other tests use only 127.0.0.1, so they cannot take the ports meanwhile.
#[cfg(all(feature = "quic", target_os = "linux"))]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leave_frees_the_ports_and_the_directory() {
    let directory = tempfile::tempdir().unwrap();
    let mut address = "127.0.45.1:0".to_owned();
    let mut multiaddrs = ["tcp/0", "udp/0/quic-v1"].map(|port| format!("/ip4/127.0.45.1/{port}")).to_vec();
    for round in 1..=10 {
        let builder = seat("shop", 1, 1).data(directory.path()).listen(&address);
        let node = multiaddrs.iter().fold(builder, NativeBuilder::libp2p_listen).start().await.unwrap();
        address = node.address().unwrap().to_string();
        multiaddrs = node.multiaddrs().iter().map(|at| at.split("/p2p/").next().unwrap().into()).collect();
        let client = native("shop").libp2p().join(&node.multiaddrs()[round % 2]).start().await.unwrap();
        let starts = client.cluster().update("starts", |n: Option<usize>| n.unwrap_or(0) + 1).timeout(LIMIT);
        assert_eq!(starts.await.unwrap().value(), Ok(round));
        node.leave().await;
        tokio::spawn(async move { client.leave().await });
    }
}

#[tokio::test]
async fn stopped_reports_a_refusal() {
    let node = seat("shop", 1, 1).memory().start().await.unwrap();
    let stranger = native("other").join(&node.join_addresses()[0]).start().await.unwrap();
    let result = timeout(LIMIT, stranger.stopped()).await.unwrap();
    assert!(matches!(result, Err(Error::Refused { .. })), "{result:?}");
    assert_eq!(stranger.stopped().await, result);
    assert_eq!(stranger.cluster().get("key").await, Err(Error::Closed));
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn stopped_ignores_a_refusal_that_is_over() {
    let wrong = seat("other", 1, 1).memory().listen("127.0.45.2:0").start().await.unwrap();
    let address = &wrong.join_addresses()[0];
    let client = native("shop").join(address).start().await.unwrap();
    timeout(LIMIT, client.cluster().refused()).await.unwrap();
    wrong.leave().await;
    seat("shop", 1, 1).memory().listen(address).start().await.unwrap();
    assert!(timeout(LIMIT, client.cluster().statuses().any(async |status| status.quorum)).await.unwrap());
    assert!(client.stopped().now_or_never().is_none());
    client.cluster().put("key", &1).await.unwrap();
}

#[tokio::test]
async fn stopped_reports_a_replacement() {
    let first = seat("shop", 1, 3).memory().start().await.unwrap();
    let joining = |number| seat("shop", number, 3).memory().join(&first.join_addresses()[0]);
    let (_second, third) = (joining(2).start().await.unwrap(), joining(3).start().await.unwrap());
    until_up(&first, 3).await;
    first.cluster().replace(3).timeout(LIMIT).await.unwrap();
    let result = timeout(LIMIT, third.stopped()).await.unwrap();
    assert!(matches!(result, Err(Error::Removed { .. })), "{result:?}");
}

#[tokio::test(start_paused = true)]
async fn leave_sends_pending_releases() {
    const TTL: Duration = Duration::from_secs(300);
    let cases = ["own session", "given session", "whole session"].map(|kind| [1, 4].map(|node| (kind, node)));
    for (seed, (kind, node)) in (0..36).zip(cases.into_iter().flatten().cycle()) {
        let mut cluster = TestCluster::with_seed(3, seed).await;
        cluster.add_observer();
        cluster.delay(Duration::from_millis(1 + seed / 6 * 25));
        let node = cluster.node(node);
        let (campaign, session) =
            (node.election("job").campaign("me"), node.open_session().ttl(TTL).await.unwrap());
        match kind {
            "own session" => drop(campaign.ttl(TTL).await.unwrap()),
            "given session" => drop(campaign.bound_to(&session).await.unwrap()),
            _ => drop((campaign.bound_to(&session).await.unwrap().detach(), session)),
        }
        tokio::join!(node.leave(), node.leave());
        sleep(Duration::from_secs(5)).await;
        assert_eq!(cluster.node(2).election("job").leader().await, Ok(None), "{kind}, seed {seed}");
    }
}

#[tokio::test(start_paused = true)]
async fn leave_gives_up_on_releases_without_a_quorum() {
    let cluster = TestCluster::new(3).await;
    let node = cluster.node(1);
    let guards =
        tokio::try_join!(node.lock("a").ttl(LIMIT).into_future(), node.lock("b").ttl(LIMIT).into_future());
    cluster.partition(&[1]);
    drop(guards.unwrap());
    let start = Instant::now();
    node.leave().await;
    assert_eq!(start.elapsed().as_secs(), 2);
}

#[tokio::test(start_paused = true)]
async fn leave_waits_for_releases_at_the_request_limit() {
    let settings = Settings { max_requests: 16, ..Settings::default() };
    let cluster = TestCluster::with_settings(3, 0, settings).await;
    cluster.delay(Duration::from_millis(50));
    let node = cluster.node(1);
    let session = node.open_session().ttl(LIMIT).await.unwrap();
    node.put("member", &1).bound_to(&session).await.unwrap();
    for key in 0..32 {
        tokio::spawn(node.watch(&key).count());
    }
    sleep(Duration::from_secs(1)).await;
    drop(session);
    node.leave().await;
    assert_eq!(cluster.node(2).get("member").await, Ok(None));
}

#[tokio::test(start_paused = true)]
async fn a_closing_page_does_not_wait_for_releases() {
    let cluster = TestCluster::new(3).await;
    let node = cluster.node(1);
    let guard = node.lock("a").ttl(LIMIT).await.unwrap();
    cluster.partition(&[1]);
    drop(guard);
    let start = Instant::now();
    tokio::join!(node.leave(), node.leave_now());
    assert_eq!(start.elapsed().as_secs(), 0);
}

#[tokio::test(start_paused = true)]
async fn a_timed_out_set_warns_against_a_retry() {
    let cluster = TestCluster::new(3).await;
    cluster.partition(&[1]);
    let error = cluster.node(1).set("key", &1).timeout(LIMIT).await.unwrap_err().to_string();
    assert!(error.contains("a repeated set") && error.contains("can apply twice"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn streams_end_if_the_driver_never_ran() {
    let mut cluster = TestCluster::new(1).await;
    let node = cluster.restart(1);
    cluster.crash(1);
    assert_eq!(timeout(LIMIT, node.statuses().count()).await, Ok(0));
}
