//! Warnings for commands that have succeeded although the cluster knows of trouble with their result.

use std::time::Duration;

use paxoskv::Cluster;
use paxoskv_core::Severity;

use crate::system::warnings::warn;

/// How long the warnings may delay a command's exit.
const TIMEOUT: Duration = Duration::from_secs(1);

/// A new seat brings its quota and settings.
pub(super) async fn of_new_seats(cluster: &Cluster) {
    let findings = cluster.findings(TIMEOUT).await.unwrap_or_default().into_iter();
    findings.filter(|found| found.severity == Severity::Problem).for_each(|found| warn(found.text));
}

pub(super) async fn of_backup(cluster: &Cluster) {
    if let Ok(Ok(health)) = tokio::time::timeout(TIMEOUT, cluster.health(false)).await
        && let Some(other) = health.comparisons.iter().find(|other| other.differing > 0)
    {
        warn(format!(
            "{} and {} differ, and the backup has the values of only one: run `paxoskv check`",
            health.seat, other.seat
        ));
    }
}
