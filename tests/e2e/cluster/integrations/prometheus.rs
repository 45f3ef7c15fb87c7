//! The files of `packaging` for Prometheus and Grafana, used by a real Prometheus that watches real nodes.

use std::collections::BTreeSet;
use std::process::{Child, Command};

use paxoskv_harness::guide::folder;
use paxoskv_harness::http::ask;
use paxoskv_harness::processes::{Cluster, free_port, until};
use serde_json::Value as Json;

struct Prometheus {
    process: Child,
    url: String,
}

/// A file of `packaging`.
fn packaged(name: &str) -> String {
    std::fs::read_to_string(folder().join("../packaging").join(name)).unwrap()
}

impl Prometheus {
    /// Starts one that asks the nodes of a cluster every second, so that nobody has to wait for long.
    fn start(cluster: &Cluster) -> Self {
        let named = |seat: u8| format!("127.0.0.1:740{seat}");
        let config = (1..=3).fold(packaged("prometheus.yml"), |config, seat| {
            config.replace(&named(seat), &cluster.address(seat))
        });
        std::fs::write(cluster.folder().join("prometheus.yml"), config.replace("10s", "1s")).unwrap();
        std::fs::write(cluster.folder().join("alerts.yml"), packaged("alerts.yml")).unwrap();
        let address = format!("127.0.0.1:{}", free_port());
        let process = Command::new("prometheus")
            .args(["--config.file=prometheus.yml", "--storage.tsdb.path=prometheus", "--log.level=error"])
            .arg(format!("--web.listen-address={address}"))
            .current_dir(cluster.folder())
            .spawn()
            .unwrap_or_else(|e| panic!("prometheus does not start: {e}; `cargo xtask setup` installs it"));
        Self { process, url: format!("http://{address}") }
    }

    /// What a query gives now: nothing where Prometheus does not answer yet.
    fn query(&self, query: &str) -> Vec<Json> {
        let mut promtool = Command::new("promtool");
        let output = promtool.args(["query", "-o", "json", "instant", &self.url, query]).output().unwrap();
        serde_json::from_slice(&output.stdout).unwrap_or_default()
    }

    /// Whether a query gives a number for anything.
    fn has_number(&self, query: &str) -> bool {
        let number = |result: &Json| result["value"][1].as_str()?.parse::<f64>().ok();
        self.query(query).iter().filter_map(number).any(f64::is_finite)
    }

    /// Waits until these alerts, and no others, are pending or firing.
    #[track_caller]
    fn alerts(&self, expected: &[&str]) {
        until(&format!("{expected:?}"), || {
            let alerts = self.query("ALERTS");
            let names: BTreeSet<_> =
                alerts.iter().filter_map(|of| of["metric"]["alertname"].as_str()).collect();
            names.into_iter().eq(expected.iter().copied()).then_some(())
        });
    }
}

impl Drop for Prometheus {
    fn drop(&mut self) {
        self.process.kill().ok();
        self.process.wait().ok();
    }
}

/// The queries of the dashboard, with the interval that Grafana puts in for its variable when it shows the last hour.
fn queries() -> Vec<String> {
    let dashboard: Json = serde_json::from_str(&packaged("grafana.json")).unwrap();
    let panels = dashboard["panels"].as_array().unwrap().iter();
    let targets = panels.flat_map(|panel| panel["targets"].as_array().unwrap());
    targets.map(|target| target["expr"].as_str().unwrap().replace("$__rate_interval", "1m")).collect()
}

#[test]
fn every_query_of_the_dashboard_finds_numbers() {
    let cluster = Cluster::up(&[]);
    let prometheus = Prometheus::start(&cluster);
    let mut puts = 0;
    for query in queries() {
        until(&query, || {
            // The time that the disk takes for a write is a number only where something was written.
            puts += 1;
            ask(&cluster.address(1), &format!("PUT /v1/kv/{puts}"), &[], b"value").is(200);
            ask(&cluster.address(2), &format!("GET /v1/kv/{puts}"), &[], b"").is(200);
            prometheus.has_number(&query).then_some(())
        });
    }
}

#[test]
fn alerts_come_when_seats_are_down_and_when_the_quorum_is_lost() {
    let mut cluster = Cluster::up(&[]);
    let prometheus = Prometheus::start(&cluster);
    until("metrics", || prometheus.has_number("paxoskv_quorum").then_some(()));
    prometheus.alerts(&[]);
    cluster.kill(3);
    prometheus.alerts(&["NotScraped", "SeatDown"]);
    cluster.kill(2);
    prometheus.alerts(&["NoQuorum", "NotScraped", "SeatDown"]);
}

#[test]
fn each_alert_fires_for_its_own_cluster() {
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/cluster/integrations/alerts_test.yml");
    assert!(Command::new("promtool").args(["test", "rules", file]).status().unwrap().success());
}
