//! A rolling upgrade of instances that were started with `--peers`.

use std::path::Path;

use paxoskv_harness::processes::{Cluster, Holder, Process, Signal, instead, program, until};
use serde_json::Value as Json;
use xtask::history;

use crate::http::sessions::at;
use crate::upgrade::seats::GRACE;

/// Starts an instance at one of the first `count` addresses of a cluster whose own nodes do not run. All instances
/// share the cluster's directory as their parent.
fn start(cluster: &Cluster, count: u8, number: u8, program: &Path) -> Process {
    start_with(cluster, count, number, program, &[])
}

/// Like [`start`], with further options.
pub(crate) fn start_with(
    cluster: &Cluster,
    count: u8,
    number: u8,
    program: &Path,
    options: &[&str],
) -> Process {
    let peers = (1..=count).map(|peer| cluster.address(peer)).collect::<Vec<_>>().join(",");
    let (listen, data) = (cluster.address(number), cluster.folder().display().to_string());
    let node = ["node", "--cluster", cluster.name(), "--peers", &peers, "--listen", &listen, "--data", &data];
    let instance = Process::start_by(&instead(program), &[&node[..], &GRACE, options].concat(), b"");
    instance.logs("an instance in cluster");
    instance
}

#[track_caller]
fn stop(instance: &Process) {
    instance.signal(Signal::SIGTERM);
    let ended = instance.end();
    assert_eq!(ended.status, Some(0), "{ended:?}");
}

#[track_caller]
pub(crate) fn wait_until_ready(cluster: &Cluster, count: u8) {
    for number in 1..=count {
        until("readiness", || (at(cluster, number, "GET /readyz").status == 200).then_some(()));
    }
}

/// Returns the IDs of the seats' and spares' stores, which change if an instance does not resume its own.
pub(crate) fn stores(cluster: &Cluster) -> Vec<String> {
    let store =
        |line: &String| serde_json::from_str::<Json>(line).unwrap()["store"].as_str().unwrap().to_owned();
    cluster.run(1, &["seats", "--json"]).done().out.iter().map(store).collect()
}

#[test]
fn instances_are_upgraded_one_by_one_and_one_goes_back() {
    let (before, cluster) = (history::program(), Cluster::new(&GRACE));
    let (new, old) = (program(), before.as_path());
    let mut instances = [1, 2, 3].map(|number| start(&cluster, 3, number, old));
    wait_until_ready(&cluster, 3);
    let (first_stores, held) = (stores(&cluster), Holder::start(&cluster, old, "held", &GRACE));
    for (step, (number, program)) in
        [(1, new), (2, new), (2, old), (3, new), (2, new)].into_iter().enumerate()
    {
        let instance = &mut instances[usize::from(number) - 1];
        stop(instance);
        *instance = start(&cluster, 3, number, program);
        wait_until_ready(&cluster, 3);
        held.linked_to_all();
        assert_eq!(cluster.json(number, &["set", "steps", "1"])["revision"], step);
    }
    held.release();
    assert_eq!(stores(&cluster), first_stores);
}

/// An instance with an empty directory joins as a spare, and gets the seat of the one that leaves.
#[test]
fn seats_pass_between_instances_of_two_releases() {
    let before = history::program();
    for (seated, spare) in [(before.as_path(), program()), (program(), &before)] {
        let cluster = Cluster::new(&GRACE);
        let instances = [1, 2, 3].map(|number| start(&cluster, 3, number, seated));
        wait_until_ready(&cluster, 3);
        cluster.run(1, &["put", "kept", "1"]).done();
        let _spare = start(&cluster, 3, 4, spare);
        wait_until_ready(&cluster, 4);
        stop(&instances[2]);
        wait_until_ready(&cluster, 2);
        // The remaining quorum includes the former spare.
        instances[1].signal(Signal::SIGKILL);
        assert_eq!(cluster.json(4, &["get", "kept"])["value"], 1);
        assert_eq!(cluster.json(4, &["put", "later", "1"])["won"], true);
    }
}
