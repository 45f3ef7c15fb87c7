//! Instances that start with a list of peers.

use std::path::Path;
use std::sync::Mutex;

use futures::future::join_all;
use paxoskv::{Error, NativeBuilder, NativeNode, Secret, Settings, StartError, native};
use tokio::net::TcpListener;

/// Addresses of this test's own, because the whole loopback network is local on Linux.
pub(super) fn peers(test: u8) -> Vec<String> {
    let id = std::process::id();
    (1..=3).map(|n| format!("127.{}.{}.{}:7401", 1 + id % 250, id / 250 % 250, test * 10 + n)).collect()
}

fn instance(peers: &[String], data: &Path) -> NativeBuilder {
    native("jobs").peers(peers).data(data)
}

async fn start(count: usize, peers: &[String], data: &Path) -> Vec<NativeNode> {
    let nodes = join_all((0..count).map(|_| instance(peers, data).start())).await;
    let nodes: Vec<NativeNode> = nodes.into_iter().map(Result::unwrap).collect();
    join_all(nodes.iter().map(NativeNode::ready)).await.into_iter().for_each(Result::unwrap);
    nodes
}

#[cfg(target_os = "linux")]
pub(super) async fn until_seated(nodes: &[NativeNode]) {
    while nodes.iter().any(|node| node.seat().is_none()) {
        tokio::time::sleep(std::time::Duration::from_millis(20)).await;
    }
    join_all(nodes.iter().map(NativeNode::ready)).await.into_iter().for_each(Result::unwrap);
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn one_machine_runs_several_with_the_same_settings() {
    let (peers, data) = (peers(0), tempfile::tempdir().unwrap());
    let nodes = start(4, &peers, data.path()).await;
    let observers: Vec<&NativeNode> = nodes.iter().filter(|node| node.seat().is_none()).collect();
    assert_eq!(Vec::from_iter(observers.iter().map(|node| (node.address(), node.folder()))), [(None, None)]);
    observers[0].cluster().put("kept", &1).await.unwrap();
    observers[0].leave().await;
    join_all(nodes.iter().map(NativeNode::leave)).await;
    assert_eq!(nodes[0].ready().await, Err(Error::Closed));

    let nodes = start(3, &peers, data.path()).await;
    assert_eq!(nodes[0].cluster().get_or("kept", 0).await, Ok(1));
    join_all(nodes.iter().map(NativeNode::leave)).await;
}

#[tokio::test]
async fn warns_of_settings_with_the_default_session_times() {
    for (settings, warns) in [(Settings::default(), true), (Settings::for_peers(), false)] {
        let (data, log) = (tempfile::tempdir().unwrap(), tempfile::NamedTempFile::new().unwrap());
        let logger = tracing_subscriber::fmt().with_writer(Mutex::new(log.reopen().unwrap())).finish();
        let _logging = tracing::subscriber::set_default(logger);
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let peers = [listener.local_addr().unwrap().to_string()];
        let builder = instance(&peers, data.path()).settings(Settings { max_value: 2 << 20, ..settings });
        builder.listener(listener).start().await.unwrap().leave().await;
        let text = std::fs::read_to_string(log.path()).unwrap();
        assert_eq!(text.contains("the grace is 1s instead of 8s"), warns, "{text}");
    }
}

#[tokio::test]
async fn adopts_the_store_of_a_node_with_a_seat_number() {
    for subdirectory in ["", "1"] {
        let data = tempfile::tempdir().unwrap();
        let old =
            native("jobs").cluster_size(1).seat(1).listen("127.0.0.1:0").data(data.path().join(subdirectory));
        let old = old.start().await.unwrap();
        old.cluster().put("kept", &1).await.unwrap();
        old.leave().await;

        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let peers = [listener.local_addr().unwrap().to_string()];
        let node = instance(&peers, data.path()).listener(listener).start().await.unwrap();
        assert_eq!(node.cluster().get_or("kept", 0).await, Ok(1));
        node.leave().await;
    }
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn says_that_a_peer_has_another_secret() {
    let peers = peers(1);
    let start = |secret: &str| {
        native("jobs").peers(&peers).memory().http().secret(Secret::new(secret.as_bytes()).unwrap())
    };
    let nodes = join_all(["ours", "ours", "theirs"].map(|secret| start(&secret.repeat(4)).start())).await;
    let nodes: Vec<NativeNode> = nodes.into_iter().map(Result::unwrap).collect();
    let (url, other) =
        (format!("http://{}/readyz", nodes[0].address().unwrap()), nodes[2].address().unwrap());
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    let text = loop {
        let response = client.get(&url).send().await.unwrap();
        assert_eq!(response.status(), 503);
        match response.text().await.unwrap() {
            text if text.contains(&other.to_string()) => break text,
            _ => tokio::time::sleep(std::time::Duration::from_millis(100)).await,
        }
    };
    assert!(text.contains("secret"), "{text}");
    join_all(nodes.iter().map(NativeNode::leave)).await;
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn an_elastic_cluster_scales_to_one_and_back() {
    let peers = peers(2);
    let start = async || native("jobs").peers(&peers).memory().elastic().start().await.unwrap();
    let mut nodes = vec![start().await, start().await, start().await];
    until_seated(&nodes).await;
    nodes[0].cluster().put("kept", &1).await.unwrap();
    for node in nodes.drain(..2) {
        node.leave().await;
        assert_eq!(node.stopped().await, Ok(()));
    }
    nodes[0].cluster().put("alone", &2).await.unwrap();
    nodes.extend([start().await, start().await]);
    until_seated(&nodes).await;
    assert_eq!(nodes[1].cluster().get_or("kept", 0).await, Ok(1));
    assert_eq!(nodes[2].cluster().get_or("alone", 0).await, Ok(2));
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_survivor_recovers_the_cluster() {
    let (peers, second) = (peers(3), std::time::Duration::from_secs(1));
    let settings = Settings { session_grace: 2 * second, suspend_after: second, ..Settings::for_peers() };
    let start = || native("jobs").peers(&peers[..2]).memory().settings(settings.clone()).start();
    let nodes = [start().await.unwrap(), start().await.unwrap()];
    until_seated(&nodes).await;
    nodes[0].cluster().put("kept", &1).await.unwrap();
    assert!(matches!(nodes[0].recover().await, Err(Error::InvalidArgument { .. })));

    nodes[1].leave().await;
    let recovery = loop {
        match nodes[0].recover().await {
            Ok(recovery) => break recovery,
            Err(_) => tokio::time::sleep(second / 10).await,
        }
    };
    assert_eq!((recovery.instances(), recovery.seats(), recovery.copies()), (1, (1, 2), 1));
    recovery.confirm().await.unwrap();
    assert_eq!(nodes[0].cluster().get_or("kept", 0).await, Ok(1));
    nodes[0].leave().await;
    assert_eq!(nodes[0].recover().await.err(), Some(Error::Closed));

    let observer = native("jobs").join_nobody().start().await.unwrap();
    assert!(observer.recover().await.unwrap_err().to_string().contains("--from-stores"));
}

#[tokio::test]
async fn refuses_conflicting_options() {
    let local = || native("jobs").peers(["127.0.0.1:1"]).memory();
    for (builder, words) in [
        (local().seat(1), "cannot be used with `seat`"),
        (local().join("127.0.0.1:2"), "cannot be used with `join`"),
        (native("jobs").elastic(), "`elastic` needs `peers`"),
        (local().peers(["nowhere"]), "expected host:port"),
        (local().cluster_size(0), "1 to 31 seats"),
    ] {
        let error = builder.start().await.unwrap_err().to_string();
        assert!(error.contains(words), "{error}");
    }
    let open = local().peers(["192.0.2.1:7401"]).start().await;
    assert!(matches!(open, Err(StartError::NeedsSecret { .. })), "{open:?}");
}
