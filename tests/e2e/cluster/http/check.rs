//! `/v1/check`.

use paxoskv_harness::processes::{Cluster, until};
use serde_json::{Value as Json, json};

use crate::http::sessions::at;

/// Waits until seat 1 has a finding with this topic and level. Returns its report, and the finding's text.
fn finds(cluster: &Cluster, check: &str, level: &str) -> (Json, String) {
    until(&format!("{check} is {level}"), || {
        let report = at(cluster, 1, "GET /v1/check").is(200).json();
        let is_wanted = |found: &&Json| found["check"] == check && found["level"] == level;
        let detail = report["findings"].as_array()?.iter().find(is_wanted)?["detail"].as_str()?.to_owned();
        Some((report, detail))
    })
}

#[test]
fn reports_the_findings_of_the_command() {
    let mut cluster = Cluster::new(&[]);
    cluster.start_by(&cluster.arguments(3).with("--max-value", "2MiB").with("--keep-names", 5));
    cluster.start_all();
    let ((report, problem), (_, warning)) =
        (finds(&cluster, "settings", "problem"), finds(&cluster, "settings", "warning"));
    assert!(problem.starts_with("max_value is 1048576 bytes at seat 1 and seat 2, 2097152 bytes at seat 3"));
    assert_eq!(report["findings"][0]["level"], "problem");
    let printed = cluster
        .run(1, &["check", "--data", cluster.folder().to_str().unwrap(), "--listen", &cluster.address(1)]);
    assert!(printed.text().contains(&problem) && printed.text().contains(&warning), "{printed:?}");
    finds(&cluster, "entries", "ok");
}

#[test]
fn answers_without_a_quorum() {
    let mut cluster = Cluster::new(&[]);
    cluster.start(1).logs("listening on");
    assert_eq!(finds(&cluster, "seats", "problem").0["quorum"], false);
    cluster.start_all();
    until("the link is direct", || {
        (finds(&cluster, "seats", "ok").0["seats"][1]["link"] == "direct").then_some(())
    });
    until("the address is known", || {
        let addresses = finds(&cluster, "seats", "ok").0["addresses"][1].to_string();
        addresses.contains(&cluster.address(2)).then_some(())
    });
    cluster.kill(2);
    cluster.kill(3);
    until("the quorum is lost", || (at(&cluster, 1, "GET /readyz").status == 503).then_some(()));
    let (report, detail) = finds(&cluster, "seats", "problem");
    assert!(detail.contains("seat 2 and seat 3, so there is no quorum"), "{detail}");
    assert_eq!(report["seats"][0]["version"], env!("CARGO_PKG_VERSION"));
    assert_eq!(report["seats"][1], json!({ "seat": 2, "state": "lost", "version": null, "link": null }));
    assert!(report["quota_bytes"].as_u64() > report["store_bytes"].as_u64(), "{report}");
}
