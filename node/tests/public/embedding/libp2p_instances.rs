//! Instances whose peers are multiaddrs.
#![cfg(all(target_os = "linux", feature = "quic"))]

use paxoskv::{NativeBuilder, Secret, native};

use super::instances::{peers, until_seated};

fn builder() -> NativeBuilder {
    native("jobs").secret(Secret::new(b"the secret of this test").unwrap())
}

/// `protocol` follows the IP address in each multiaddr.
async fn form_a_cluster_and_hand_a_seat_over(test: u8, protocol: &str) {
    let multiaddr = |peer: &String| format!("/ip4/{}/{protocol}", peer.trim_end_matches(":7401"));
    let peers = Vec::from_iter(peers(test).iter().map(multiaddr));
    let instance = || builder().peers(&peers).memory();
    let mut nodes = Vec::new();
    for peer in &peers {
        let node = instance().start().await.unwrap();
        assert!(node.multiaddrs()[0].starts_with(peer) && node.address().is_none(), "{node:?}");
        nodes.push(node);
    }
    until_seated(&nodes).await;
    let observer = builder().libp2p_only().join(&peers[0]).start().await.unwrap();
    observer.cluster().put("kept", &1).await.unwrap();
    assert!(nodes[0].recover().await.unwrap_err().to_string().contains("quorum"));

    // The spare's node restarts in the same swarm when it gets the seat.
    let spare = instance().libp2p_listen(peers[0].replace("/7401", "/7402")).listen("127.0.0.1:0");
    let spare = spare.start().await.unwrap();
    spare.ready().await.unwrap();
    assert!(spare.seat().is_none() && spare.address().is_some());
    let leaver = std::mem::replace(&mut nodes[2], spare);
    // It waits for its QUIC port, which this test does not need.
    tokio::spawn(async move { leaver.leave().await });
    until_seated(&nodes).await;
    assert_eq!(nodes[2].cluster().get_or("kept", 0).await, Ok(1));
}

#[tokio::test]
async fn over_tcp() {
    form_a_cluster_and_hand_a_seat_over(4, "tcp/7401").await;
}

#[tokio::test]
async fn over_quic() {
    form_a_cluster_and_hand_a_seat_over(5, "udp/7401/quic-v1").await;
}
