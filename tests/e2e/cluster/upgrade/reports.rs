//! The releases that the commands and HTTP report during a rolling upgrade.

use paxoskv_harness::processes::{Signal, program, until};
use xtask::history;

use crate::http::sessions::at;
use crate::released::finishing::{NEW, check_says, shows, versions};
use crate::upgrade::seats::{of_before, restart};

/// The version of [`history::PREVIOUS`].
const OLD: &str = "0.1.2";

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
    // The versions are equal until today's is raised.
    if OLD != NEW {
        check_says(&cluster, &format!("{OLD} at seat 2, seat 3; {NEW} at seat 1, so the cluster is mixed"));
    }

    (2..=3).for_each(|seat| restart(&mut cluster, seat, program()));
    shows(&cluster, [NEW; 3]);
    cluster.stop(3, Signal::SIGTERM);
    shows(&cluster, [NEW, NEW, "?"]);
}
