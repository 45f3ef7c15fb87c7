//! Instances with TLS, and over libp2p.

use paxoskv_harness::processes::{Cluster, Process, run, until};
use paxoskv_harness::tls::Authority;

use crate::upgrade::instances::wait_until_ready;

/// A valid DNS name, which the C library resolves to 127.0.0.1 without asking a server.
const NAME: &str = "0x7f000001";

#[cfg(target_os = "linux")]
#[test]
fn a_certificate_for_the_one_name_is_enough() {
    let (authority, cluster) = (Authority::new(), Cluster::default());
    let (ca, issued) = (authority.ca_file(), authority.issue("node", &format!("DNS:{NAME}")));
    let peers = cluster.address(1).replace("127.0.0.1", NAME);
    let tls = ["--tls-cert", &issued.cert, "--tls-key", &issued.key, "--ca-file", &ca];
    let _instances = [1, 2].map(|number| {
        let node = [
            "node",
            "--memory",
            "--cluster-size",
            "1",
            "--peers",
            &peers,
            "--listen",
            &cluster.address(number),
        ];
        Process::start(&[&node[..], &tls].concat(), b"")
    });
    let client = |words: &[&str]| run(&[words, &["--at", &peers, "--ca-file", &ca]].concat());
    until("a second seat", || (client(&["resize", "2"]).status == Some(0)).then_some(()));
    // The name leads only to the first instance, and the quorum needs both.
    until("a write", || (client(&["put", "key", "1"]).status == Some(0)).then_some(()));
}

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
