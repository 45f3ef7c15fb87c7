//! Puts while one of three servers is frozen, beside etcd and ZooKeeper.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use futures::future::LocalBoxFuture;
use nix::sys::signal::Signal;
use tokio::time::timeout;

use super::rounds::{Rounds, warm_up};
use super::rows::Rows;
use crate::load::{Client, Op, Timeline, Trial};
use crate::servers::{Site, settle};
use crate::systems::paxoskv::Cluster;
use crate::systems::{Name, Served};

const CLIENTS: usize = 16;

/// The time limit for a thawed server to rejoin.
const REJOIN: Duration = Duration::from_secs(20);

/// A row's title, and a function that measures one round of it.
type Scenario = (String, Box<dyn Fn(usize) -> LocalBoxFuture<'static, Result<Timeline>>>);

/// Freezes and thaws a server of each system in each round.
pub(crate) async fn stall(site: &Site, rounds: Rounds) -> Rows<Timeline> {
    let mut rows = Rows::default();
    let started = [
        ("PaxosKV", seats(site, rounds).await),
        #[cfg(feature = "others")]
        ("etcd", members::<crate::systems::others::Etcd>(site, rounds).await),
        #[cfg(feature = "others")]
        ("ZooKeeper", members::<crate::systems::others::Zookeeper>(site, rounds).await),
    ];
    let scenarios: Vec<_> =
        started.into_iter().filter_map(|(title, up)| rows.ok(title, up)).flatten().collect();
    for round in 0..rounds.count {
        for (title, scenario) in &scenarios {
            let timeline = scenario(round).await;
            if let Ok(timeline) = &timeline {
                eprintln!("  {title:36}{timeline}");
                timeline.error.iter().for_each(|error| rows.fail(title, error));
                if timeline.baseline() <= 0.0 {
                    rows.fail(title, "in one round, no put succeeded even before the freeze");
                }
            }
            rows.add(title, timeline);
        }
    }
    rows
}

async fn freeze<C: Client>(
    system: &Served<C>,
    server: usize,
    mut trial: Trial,
    time: Duration,
) -> Result<Timeline> {
    for client in system.clients.iter().cycle().take(CLIENTS) {
        trial.add(client, &system.keys, Op::Put).await?;
    }
    let server = &system.servers[server];
    let timelines = trial.run(time, || server.signal(Signal::SIGSTOP)).await;
    server.signal(Signal::SIGCONT)?;
    timelines.map(Timeline::sum)
}

async fn seats(site: &Site, rounds: Rounds) -> Result<Vec<Scenario>> {
    let cluster = Cluster::new(site, "stall", 3)?;
    let servers = Arc::new(cluster.start_all()?);
    let system = Arc::new(Served::new(Name::Ws, servers, vec![cluster.observer().await?], Op::ALL));
    warm_up(&[&*system], Op::Put, rounds.warm_up).await;
    let scenario = move |round: usize| -> LocalBoxFuture<'static, _> {
        let system = system.clone();
        Box::pin(async move {
            let timeline = freeze(&system, round % 3, Trial::new(None), rounds.time).await?;
            timeout(REJOIN, system.clients[0].until_up(3)).await.context("the seat did not rejoin")??;
            settle(&system.servers, Duration::from_secs(3)).await?;
            Ok(timeline)
        })
    };
    Ok(vec![("PaxosKV, any seat".to_owned(), Box::new(scenario))])
}

/// Clients use the leader while a follower is frozen, and a follower while the leader is.
#[cfg(feature = "others")]
async fn members<C: crate::systems::others::LeaderBased>(
    site: &Site,
    rounds: Rounds,
) -> Result<Vec<Scenario>> {
    use crate::systems::others::{Ensemble, Layout};

    // Without retries, a request that etcd forwarded to the frozen leader would wait long after the election.
    const RETRY: Duration = Duration::from_millis(250);

    let ensemble = Arc::new(Ensemble::<C>::start(site, &Layout { quick_election: true, ..Layout::new()? })?);
    warm_up(&[&ensemble.system(C::SPREAD, &ensemble.roles().await?).await?], Op::Put, rounds.warm_up).await;
    let scenarios = [("follower", 1, 0), ("leader", 0, 1)].map(|(role, frozen, used)| -> Scenario {
        let ensemble = ensemble.clone();
        let scenario = move |_| -> LocalBoxFuture<'static, _> {
            let ensemble = ensemble.clone();
            Box::pin(async move {
                let roles = ensemble.roles().await?;
                let system = ensemble.system(C::SPREAD, &[roles[used]]).await?;
                let timeline = freeze(&system, roles[frozen], Trial::new(Some(RETRY)), rounds.time).await?;
                // A thawed server reports its old role until it notices the pause.
                tokio::time::sleep(RETRY).await;
                timeout(REJOIN, ensemble.roles()).await.context("the server did not rejoin")??;
                settle(&system.servers, Duration::from_secs(2)).await?;
                Ok(timeline)
            })
        };
        (format!("{}, {role}", C::SPREAD.title()), Box::new(scenario))
    });
    Ok(scenarios.into())
}
