//! Passes the problems of a node's certificate to the cluster, so that `status` and `check` show them at any seat.

use std::time::Duration;

use paxoskv_core::Cluster;
use paxoskv_transport_ws::Tls;

/// As often as the certificate is checked.
const INTERVAL: Duration = Duration::from_secs(1);

/// Runs until it is aborted.
pub(super) async fn report(cluster: Cluster, tls: Tls) {
    loop {
        cluster.report_problems(tls.problems());
        tokio::time::sleep(INTERVAL).await;
    }
}
