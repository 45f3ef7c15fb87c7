//! What instances do and log when they start.

use paxoskv_harness::processes::{Cluster, Signal, run};

use super::start;
use crate::http::sessions::at;
use crate::upgrade::instances::wait_until_ready;

#[test]
fn a_healthy_start_logs_no_invalid_traffic() {
    let cluster = Cluster::default();
    let instances = [1, 2, 3].map(|number| start(&cluster, 3, number, &["--memory"]));
    wait_until_ready(&cluster, 3);
    for line in instances.iter().flat_map(|instance| instance.printed().err) {
        assert!(!line.contains("closing a link") && !line.contains("invalid"), "{line}");
    }
}

#[test]
fn no_bootstrap_resumes_a_cluster_but_creates_none() {
    let cluster = Cluster::default();
    let data = cluster.folder().display().to_string();
    for (options, has_cluster) in [(&["--no-bootstrap"][..], false), (&[], true), (&["--no-bootstrap"], true)]
    {
        let instance = start(&cluster, 1, 1, &[&["--data", &data], options].concat());
        if has_cluster {
            wait_until_ready(&cluster, 1);
        } else {
            instance.logs("waiting for");
            assert_eq!(at(&cluster, 1, "GET /readyz").status, 503);
        }
        instance.signal(Signal::SIGTERM);
        assert_eq!(instance.end().status, Some(0));
    }
}

#[test]
fn an_elastic_instance_takes_its_seat_with_it() {
    for words in [&["node", "--elastic"][..], &["node", "1", "--elastic"]] {
        run(words).failed(2);
    }
    let cluster = Cluster::default();
    let instances = [1, 2].map(|number| start(&cluster, 2, number, &["--memory", "--elastic"]));
    wait_until_ready(&cluster, 2);
    cluster.run(1, &["put", "kept", "1"]).done();
    instances[0].signal(Signal::SIGTERM);
    assert_eq!(instances[0].end().status, Some(0));
    assert_eq!(cluster.json(2, &["get", "kept"])["value"], 1);
}

#[test]
fn warns_of_a_restored_store_of_another_cluster() {
    let (old, new) = (Cluster::default(), Cluster::default());
    let [backup, data] = ["backup", "restored"].map(|name| new.folder().join(name).display().to_string());
    let _old = start(&old, 1, 1, &["--memory"]);
    wait_until_ready(&old, 1);
    for printed in [old.run(1, &["backup", &backup]), run(&["restore", &backup, "--data", &data])] {
        assert_eq!(printed.status, Some(0), "{printed:?}");
    }
    let warning = start(&new, 1, 1, &["--data", &data]).logs("not using the store");
    assert!(
        [data.as_str(), old.name(), "--cluster"].iter().all(|words| warning.contains(words)),
        "{warning}"
    );
}
