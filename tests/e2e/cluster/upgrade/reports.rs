//! The releases that the commands and HTTP report during a rolling upgrade.

use paxoskv_harness::processes::{Cluster, Signal, program, until};
use serde_json::Value as Json;
use xtask::history;

use crate::http::sessions::at;
use crate::upgrade::seats::{of_before, restart};

/// The version of [`history::PREVIOUS`].
const OLD: &str = "0.1.2";
const NEW: &str = env!("CARGO_PKG_VERSION");

fn versions(report: &Json) -> Vec<&str> {
    report["seats"].as_array().unwrap().iter().map(|seat| seat["version"].as_str().unwrap_or("?")).collect()
}

/// Waits until all reports that start at seat 1 have these releases.
fn shows(cluster: &Cluster, expected: [&str; 3]) {
    until("status", || (versions(&cluster.json(1, &["status"])) == expected).then_some(()));
    until("seats", || {
        let (text, json) = (cluster.run(1, &["seats"]).done(), cluster.run(1, &["seats", "--json"]).done());
        let is_shown = |(at, version): (usize, &&str)| {
            let line: Json = serde_json::from_str(&json.out[at]).unwrap();
            *version == "?"
                || line["version"] == *version && text.out[at].ends_with(&format!("  release {version}"))
        };
        expected.iter().enumerate().all(is_shown).then_some(())
    });
}

fn check_says(cluster: &Cluster, words: &str) {
    let data = cluster.data(4).display().to_string();
    until(words, || {
        let printed = cluster.run(1, &["check", "--data", &data, "--listen", "127.0.0.1:0"]);
        let lines: Vec<_> = printed.out.iter().filter(|line| line.contains("  releases: ")).collect();
        matches!(lines[..], [line] if line.starts_with("ok") && line.contains(words)).then_some(())
    });
}

#[test]
fn reports_releases_throughout_an_upgrade() {
    let mut cluster = of_before(&history::program());
    shows(&cluster, [OLD; 3]);
    assert!(cluster.run(1, &["status"]).done().out[0].ends_with(&format!(", release: {OLD}")));

    restart(&mut cluster, 1, program());
    cluster.node(1).logs(&format!("running release {NEW}"));
    shows(&cluster, [NEW, OLD, OLD]);
    until("HTTP", || (versions(&at(&cluster, 1, "GET /v1/status").json()) == [NEW, OLD, OLD]).then_some(()));
    let metrics = String::from_utf8(at(&cluster, 1, "GET /metrics").is(200).body).unwrap();
    assert!(metrics.contains(&format!("paxoskv_build_info{{version=\"{NEW}\"}} 1")), "{metrics}");
    check_says(&cluster, &format!("{OLD} at seat 2, seat 3; {NEW} at seat 1, so the cluster is mixed"));

    (2..=3).for_each(|seat| restart(&mut cluster, seat, program()));
    shows(&cluster, [NEW; 3]);
    cluster.stop(3, Signal::SIGTERM);
    shows(&cluster, [NEW, NEW, "?"]);
}
