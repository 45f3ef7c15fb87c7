//! What clients do. Each new kind of operation needs a line here.

use std::time::Duration;

use futures::TryStreamExt;
use paxoskv_core::{Cluster, Error};

pub(super) const SECOND: Duration = Duration::from_secs(1);

/// The kinds of work that [`work`] knows.
pub(super) const KINDS: u32 = 14;

/// The others open sessions without a TTL, for which each start of a node keeps a page of ended leases for ever.
pub(super) const VISITORS_KINDS: u32 = 12;

/// The kind that only uses up names of leases.
pub(super) const SKIPS_NAMES: u32 = 10;

/// One round of a client. Each uses a new name, and leaves no live data, even if it is killed halfway.
pub(super) async fn work(cluster: &Cluster, kind: u32, name: &str) -> Result<(), Error> {
    match kind {
        0 => {
            drop((cluster.put(name, &1).erasable().expires_in(5 * SECOND).await?, cluster.erase(name).await?))
        }
        1 => drop(cluster.set("busy", &1).await?),
        2 => drop(
            cluster
                .erase(name)
                .if_version(cluster.set(name, &1).expires_in(5 * SECOND).await?.version())
                .await?,
        ),
        3 => drop(cluster.put(name, &1).expires_in(SECOND).await?),
        4 => cluster.lock("contended").ttl(5 * SECOND).await?.release().await?,
        5 => drop((cluster.get("busy").await?, cluster.get(name).wait().timeout(SECOND / 10).await)),
        6 => {
            cluster.keys("busy").try_next().await?;
            cluster.watch_prefix("busy").resume().try_next().await?;
            cluster.put(name, &1).erasable().expires_in(5 * SECOND).await?;
            cluster.erase_prefix(name).await?;
        }
        7 => drop(cluster.update("counter", |n: Option<u32>| n.unwrap_or(0) + 1).await?),
        8 => {
            cluster.lock("shared").shared().ttl(5 * SECOND).await?.release().await?;
            cluster.lock(name).shared().ttl(5 * SECOND).await?.release().await?;
        }
        9 => {
            let session = cluster.open_session().ttl(5 * SECOND).await?;
            cluster.lock(name).bound_to(&session).await?.release().await?;
            session.close().await?;
        }
        SKIPS_NAMES => {
            // Each takes a name before it fails, so that pages of ended leases pass quickly.
            for _ in 0..200 {
                cluster.put(name, &1).erasable().bound_to_key_in("$invalid", name).await.ok();
            }
        }
        11 => {
            cluster.set("heartbeat", &1).ttl(5 * SECOND).await?;
            cluster.set(name, &1).ttl(5 * SECOND).await?;
            cluster.update(name, |_| 2).change_ttl(SECOND).await?;
        }
        12 => cluster.lock(name).await?.release().await?,
        _ => {
            let session = cluster.open_session().await?;
            cluster.send(session.id(), &1).await?;
            session.close().await?;
        }
    }
    Ok(())
}
