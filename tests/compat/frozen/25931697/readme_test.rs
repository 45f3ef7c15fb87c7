async fn lead(cluster: paxoskv::Cluster, name: u8) -> Result<(), paxoskv::Error> {
    loop {
        let leadership = cluster.election("scheduler").campaign(&name).await?;
        leadership.lost().await; // run the leader's work until this resolves
    }
}

#[tokio::test(start_paused = true)]
async fn the_leader_moves_after_a_partition() {
    let cluster = paxoskv::testing::TestCluster::new(3).await;
    for name in 1..=3 {
        tokio::spawn(lead(cluster.node(name), name));
    }
    let leader_seen_by = async |node| -> u8 {
        let election = cluster.node(node).election("scheduler");
        election.leader().wait().await.unwrap().unwrap().value().unwrap()
    };

    let first = leader_seen_by(1).await;
    cluster.partition(&[first]);
    tokio::time::sleep(std::time::Duration::from_secs(5)).await;
    assert_ne!(leader_seen_by(first % 3 + 1).await, first);
}
