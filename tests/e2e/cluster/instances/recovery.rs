//! `paxoskv recover`.

use paxoskv_harness::processes::{Cluster, Signal, until};

use super::start;
use crate::http::sessions::at;
use crate::upgrade::instances::wait_until_ready;

#[test]
fn recovers_from_one_survivor_after_confirmation() {
    let cluster = Cluster::default();
    let data = cluster.folder().display().to_string();
    let instances =
        [1, 2].map(|number| start(&cluster, 2, number, &["--data", &data, "--session-grace", "2s"]));
    wait_until_ready(&cluster, 2);
    cluster.run(1, &["put", "kept", "1"]).done();
    assert!(cluster.run(1, &["recover", "--yes"]).failed(1).contains("quorum"));

    instances[1].signal(Signal::SIGKILL);
    until("the loss of the quorum", || (at(&cluster, 1, "GET /readyz").status == 503).then_some(()));
    let unconfirmed =
        until("a plan", || Some(cluster.run(1, &["recover"])).filter(|run| run.status == Some(2)));
    assert!(unconfirmed.err.len() > 1 && unconfirmed.err.concat().contains("--yes"), "{unconfirmed:?}");
    assert_ne!(cluster.run(1, &["recover", "--yes", "--cluster", "other"]).status, Some(0));
    assert_eq!(at(&cluster, 1, "GET /readyz").status, 503);

    // The first address is that of the lost instance.
    let recovered = cluster.run(1, &["recover", "--yes", "--json", "--at", &cluster.address(2)]);
    assert_eq!(recovered.status, Some(0), "{recovered:?}");
    assert_eq!(recovered.json()["recovered"], true);
    assert_eq!(recovered.json()["instances"], 1);
    assert_eq!(cluster.json(1, &["get", "kept"])["value"], 1);
}
