//! Instances over libp2p.

use paxoskv_harness::processes::{Cluster, Process, run};

use crate::upgrade::instances::wait_until_ready;

#[test]
fn clients_reach_instances_at_their_multiaddrs() {
    let cluster = Cluster::default();
    let peers = [1, 2].map(|number| cluster.multiaddr(number)).join(" ");
    let _instances = [1, 2].map(|number| {
        let instance = Process::start(
            &["node", "--memory", "--peers", &peers, "--listen", &cluster.address(number)],
            b"",
        );
        instance.logs(&format!("{}/p2p/", cluster.multiaddr(number)));
        instance
    });
    wait_until_ready(&cluster, 2);
    run(&["put", "key", "1", "--at", &cluster.multiaddr(1)]).done();
    assert_eq!(cluster.json(2, &["get", "key"])["value"], 1);
    assert!(run(&["recover", "--at", &cluster.multiaddr(2)]).failed(1).contains("quorum"));
}
