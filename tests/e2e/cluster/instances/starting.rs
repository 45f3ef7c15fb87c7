//! What instances do and log when they start.

use paxoskv_harness::processes::Cluster;

use super::start;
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
