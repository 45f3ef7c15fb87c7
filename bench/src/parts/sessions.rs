//! Many sessions with a TTL: whether they expire on time, and what their renewals cost other clients.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use futures::future::{join_all, ready, try_join_all};
use futures::{StreamExt, TryStreamExt, stream};
use paxoskv::Session;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, timeout};

use crate::load::{Figures, Op, Turn, Workload};
use crate::servers::Site;
use crate::systems::paxoskv::Cluster;
use crate::systems::{Name, Served, System};

const TTL: Duration = Duration::from_secs(10);

/// The sessions are spread over this many observers.
const OBSERVERS: usize = 4;

/// Put latency is measured with each of these numbers of clients.
const CLIENTS: [usize; 2] = [1, 16];

/// A call that takes longer fails the benchmark.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The results of one run.
#[derive(Serialize, Deserialize)]
pub(crate) struct Sessions {
    pub(crate) opened: usize,
    /// Sessions that ended although they were being renewed.
    pub(crate) expired: usize,
    /// Sessions that their holder could not rely on at some point.
    pub(crate) suspended: usize,
    /// Puts by number of clients, before the sessions were opened and while they were held.
    pub(crate) puts_without: Vec<(usize, Figures)>,
    pub(crate) puts_with: Vec<(usize, Figures)>,
    /// For each group of abandoned sessions, how long after its TTL each one ended, in milliseconds.
    pub(crate) lateness: [Vec<f64>; 2],
}

impl Sessions {
    /// Fails if a session expired wrongly, or a put failed.
    pub(crate) fn check(&self) -> Result<()> {
        ensure!(self.expired == 0, "{} sessions expired although they were being renewed", self.expired);
        ensure!(self.lateness.iter().flatten().all(|late| *late >= 0.0), "a session expired before its TTL");
        for (_, puts) in self.puts_without.iter().chain(&self.puts_with) {
            ensure!(puts.errors == 0, "puts failed: {}", puts.error.as_deref().unwrap_or_default());
        }
        Ok(())
    }
}

/// A session, and the node that renews it.
struct Held<'a> {
    node: &'a paxoskv::Cluster,
    session: Session,
}

/// Holds `count` sessions for `time`, and then abandons them.
pub(crate) async fn sessions(site: &Site, count: usize, time: Duration) -> Result<Sessions> {
    let cluster = Cluster::new(site, "sessions", 3)?;
    let servers = Arc::new(cluster.start_all()?);
    let system = Served::new(Name::Ws, servers, vec![cluster.observer().await?], &[Op::Put]);
    let observers = try_join_all((0..OBSERVERS).map(|_| cluster.observer())).await?;
    eprintln!("measuring puts without sessions");
    let puts_without = puts(&system, time / 2).await?;

    eprintln!("measuring puts with {count} sessions");
    let open = async |n: usize| {
        let node = observers[n % OBSERVERS].cluster();
        sleep(offset(n, count)).await;
        anyhow::Ok(Held { node, session: node.open_session().ttl(TTL).timeout(TIMEOUT).await? })
    };
    let held = try_join_all((0..count).map(open)).await.context("cannot open the sessions")?;
    let suspensions = held.iter().map(|held| {
        timeout(time, held.session.states().any(|state| ready(state.suspended || state.suspensions > 0)))
    });
    let (puts_with, suspensions) = tokio::join!(puts(&system, time), join_all(suspensions));
    let suspended = suspensions.iter().filter(|seen| seen.is_ok()).count();

    let checks = stream::iter(held).map(|held| async move {
        let info = held.node.session_info(held.session.id()).timeout(TIMEOUT).await?;
        anyhow::Ok(info.map(|_| held))
    });
    let alive: Vec<Option<Held>> =
        checks.buffered(64).try_collect().await.context("cannot read the sessions")?;
    let mut few: Vec<Held> = alive.into_iter().flatten().collect();
    let expired = count - few.len();

    eprintln!("{expired} have expired; abandoning the others");
    let rest = few.split_off(few.len().div_ceil(100));
    let lateness = [abandon(few).await?, abandon(rest).await?];
    Ok(Sessions { opened: count, expired, suspended, puts_without, puts_with: puts_with?, lateness })
}

/// Spreads sessions evenly over one renewal interval, as independent clients would be.
fn offset(n: usize, count: usize) -> Duration {
    (TTL / 3).mul_f64(n as f64 / count as f64)
}

async fn puts(system: &dyn System, time: Duration) -> Result<Vec<(usize, Figures)>> {
    let mut rows = Vec::new();
    for clients in CLIENTS {
        let turn =
            Turn { workload: Workload::new(Op::Put, clients), time: time / CLIENTS.len() as u32, round: 0 };
        rows.push((clients, system.run(turn).await?));
    }
    Ok(rows)
}

/// Renews each session a last time, and returns how many milliseconds after its TTL a monitor saw it end.
async fn abandon(sessions: Vec<Held<'_>>) -> Result<Vec<f64>> {
    let count = sessions.len();
    let expiries = sessions.into_iter().enumerate().map(|(n, Held { node, session })| async move {
        sleep(offset(n, count)).await;
        let (id, sent) = (session.detach(), Instant::now());
        node.renew_session(id).timeout(TIMEOUT).await.context("the last renewal failed")?;
        node.monitor(id).timeout(TIMEOUT).await.context("an abandoned session did not expire")?;
        Ok((sent.elapsed().as_secs_f64() - TTL.as_secs_f64()) * 1e3)
    });
    try_join_all(expiries).await
}
