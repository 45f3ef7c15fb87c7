//! Draining a native node, and its default timeout.

use std::time::Duration;

use paxoskv::{Error, NativeBuilder, native};
use tokio::net::TcpListener;

/// A node with a seat number, and an instance with peers. Each is one of `size`, of which the others never start.
async fn both_kinds(size: u8) -> ([NativeBuilder; 2], Vec<TcpListener>) {
    let mut listeners = Vec::new();
    for _ in 0..size {
        listeners.push(TcpListener::bind("127.0.0.1:0").await.unwrap());
    }
    let peers = Vec::from_iter(listeners.iter().map(|listener| listener.local_addr().unwrap().to_string()));
    let instance = native("test").peers(peers).memory().listener(listeners.remove(0));
    let seat = native("test").cluster_size(size).seat(1).memory().listen("127.0.0.1:0").join_nobody();
    ([seat, instance], listeners)
}

#[tokio::test]
async fn drain_stops_the_node_after_its_holder() {
    for builder in both_kinds(1).await.0 {
        let node = builder.start().await.unwrap();
        let guard = node.cluster().lock("job").await.unwrap();
        let job = async {
            guard.stopping().await;
            assert_eq!(node.cluster().lock("other").await.err(), Some(Error::Closed));
            node.cluster().set("progress", 1).bound_to(guard.session()).await.unwrap();
            guard.release().await.unwrap();
        };
        tokio::join!(job, node.drain(Duration::MAX));
        assert_eq!(node.stopped().await, Ok(()));
    }
}

#[tokio::test]
async fn default_timeout_ends_a_call_without_a_quorum() {
    let (builders, _silent_peers) = both_kinds(3).await;
    for builder in builders {
        let node = builder.default_timeout(Duration::from_millis(10)).start().await.unwrap();
        let error = node.cluster().put("key", 1).await.unwrap_err();
        assert!(matches!(error, Error::NoQuorum { .. } | Error::Timeout { .. }), "{error}");
        node.leave().await;
    }
}
