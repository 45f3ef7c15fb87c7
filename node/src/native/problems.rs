//! Passes the problems of a seat's certificate and disk to the cluster, for `status` and `check` at any seat.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use paxoskv_core::Cluster;

/// As often as the certificate and the disk are checked.
const INTERVAL: Duration = Duration::from_secs(1);

/// Runs until it is aborted.
pub(super) async fn report(
    cluster: Cluster,
    of_certificate: impl Fn() -> Vec<String>,
    is_disk_full: Arc<AtomicBool>,
) {
    let mut reported = Vec::new();
    loop {
        let mut problems = of_certificate();
        if is_disk_full.load(Ordering::Relaxed) {
            problems.push("its disk is full: free space on it, and the seat continues by itself".into());
        }
        if problems != reported {
            reported.clone_from(&problems);
            cluster.report_problems(problems);
        }
        tokio::time::sleep(INTERVAL).await;
    }
}
