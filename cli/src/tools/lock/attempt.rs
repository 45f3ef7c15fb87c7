//! The limits of `lock --timeout 0`, which waits for slow replies, but neither for the lock nor for a quorum.

use std::time::Duration;

use paxoskv::types::Subject;
use paxoskv::{Cluster, Effect, Error};
use tokio::time::{Instant, sleep};

use crate::client::unreachable::Unreachable;

/// Ends an attempt in a cluster that reports a quorum but decides nothing.
pub(super) const CEILING: Duration = Duration::from_secs(300);

/// How long addresses may stay silent. A slow network looks the same at first.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(30);

/// A status is one seat's view. If only that seat is cut off, the request needs this long to finish at another.
const FAILOVER: Duration = Duration::from_secs(2);
const FAILOVER_ROUND_TRIPS: u32 = 20;

const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// Resolves once the cluster is known to be unreachable, or to have no quorum.
pub(super) async fn unavailable(cluster: &Cluster, addresses: &[String]) -> Error {
    let (started, mut limit) = (Instant::now(), CHECK_INTERVAL);
    loop {
        sleep(CHECK_INTERVAL).await;
        let asked = Instant::now();
        match cluster.status().timeout(limit).await {
            Ok(status)
                if !status.quorum && asked - started > FAILOVER + asked.elapsed() * FAILOVER_ROUND_TRIPS =>
            {
                let (connected, cluster_size) = (status.up() as u64, u64::from(status.cluster_size));
                let (quorum, effect) = (cluster_size / 2 + 1, Effect::Unknown);
                return Error::NoQuorum {
                    connected,
                    quorum,
                    cluster_size,
                    effect,
                    subject: Subject::default(),
                };
            }
            Err(error @ Error::NoQuorum { connected: 0, .. }) => {
                if started.elapsed() >= CONNECT_TIMEOUT || !Unreachable::examine(addresses).await.may_refuse()
                {
                    return error;
                }
            }
            Ok(_) => {}
            Err(_) => limit = CONNECT_TIMEOUT.min(limit * 2),
        }
    }
}
