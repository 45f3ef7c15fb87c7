//! Instances that were started with `--peers`.

mod libp2p;
mod probes;
mod recovery;
mod starting;

use paxoskv_harness::processes::{Cluster, Process};

/// Starts an instance at one of the first `count` addresses of a cluster whose own nodes do not run.
fn start(cluster: &Cluster, count: u8, number: u8, options: &[&str]) -> Process {
    // One to a line, with trailing commas.
    let peers = (1..=count).map(|peer| cluster.address(peer) + ",\n").collect::<String>();
    let node = ["node", "--cluster", cluster.name(), "--peers", &peers, "--listen", &cluster.address(number)];
    let instance = Process::start(&[&node[..], options].concat(), b"");
    instance.logs("an instance in cluster");
    instance
}
