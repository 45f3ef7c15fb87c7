//! Busy keys, locks and watches, beside etcd and ZooKeeper.

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use futures::future::LocalBoxFuture;
use serde::{Deserialize, Serialize};

use super::rounds::Rounds;
use crate::load::{Contended, Contest, Coordinator, Work, contend};
use crate::servers::{Process, Site, settle};
#[cfg(feature = "others")]
use crate::systems::others::{Ensemble, Etcd, Gateway, Layout, LeaderBased, Zookeeper};
use crate::systems::paxoskv::{Cluster, Node};
use crate::systems::{Name, SEPARATE_CLIENTS};

/// The systems, as `--only` names them.
pub(crate) const CONTENDERS: &[Name] =
    &[Name::Home, Name::Ws, Name::Separate, Name::Http, Name::Etcd, Name::Zookeeper];

/// How clients reach a system. Only systems with the same access are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Access {
    /// Through three shared nodes or connections.
    Shared,
    /// Through an observer or a connection each.
    Separate,
    Http,
}

/// A system with one kind of client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Contender {
    pub(crate) name: Name,
    pub(crate) access: Access,
}

impl Contender {
    pub(crate) fn title(self) -> String {
        let access = match (self.name, self.access) {
            (Name::Home, _) => "3 embedded seats",
            (Name::Ws, _) => "3 observers",
            (_, Access::Shared) => "3 connections",
            (_, Access::Separate) => "separate",
            (_, Access::Http) => "HTTP",
        };
        format!("{}, {access}", if self.name.is_ours() { "PaxosKV" } else { self.name.title() })
    }
}

/// A contender's turn in each round, unless it failed.
pub(crate) type Turns = (Contender, Vec<Option<Contended>>);

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Contention {
    pub(crate) tables: Vec<(Contest, Vec<Turns>)>,
    pub(crate) faults: Vec<String>,
}

/// A contender, and a function that measures one turn of it.
type Entrant = (Contender, Box<dyn Fn(Contest, Duration) -> LocalBoxFuture<'static, Result<Contended>>>);

/// Starts the systems once, and lets them take turns at each kind of work.
pub(crate) async fn contention(site: &Site, names: &[Name], works: &[Work], rounds: Rounds) -> Contention {
    let contests: Vec<Contest> = works.iter().copied().map(Contest::from).collect();
    compete(site, names, |_| true, &contests, rounds).await
}

/// One lock with ever more clients. A rate that grows with their number is limited by a timer, not by its cost.
pub(crate) async fn hand_overs(site: &Site, rounds: Rounds) -> Contention {
    let contests = [2, 4, 16, 64, 256].map(|clients| Contest { work: Work::HandOver, clients });
    compete(site, &[Name::Ws, Name::Etcd], |access| access == Access::Shared, &contests, rounds).await
}

async fn compete(
    site: &Site,
    names: &[Name],
    is_wanted: fn(Access) -> bool,
    contests: &[Contest],
    rounds: Rounds,
) -> Contention {
    let (mut run, mut entrants) = (Contention::default(), Vec::new());
    for name in names {
        match start(site, *name).await {
            Ok(started) => entrants.extend(started),
            Err(error) => run.faults.push(format!("{}: {error:#}", name.title())),
        }
    }
    entrants.retain(|(contender, _)| is_wanted(contender.access));
    entrants.sort_by_key(|(contender, _)| contender.access);
    // Only a JIT compiler needs more than the start of each turn. A failure recurs in the measurement.
    for (_, turn) in entrants.iter().filter(|(contender, _)| contender.name == Name::Zookeeper) {
        for contest in contests {
            turn(*contest, rounds.warm_up / 2 / contests.len() as u32).await.ok();
        }
    }
    for contest in contests {
        let mut table: Vec<Turns> = entrants.iter().map(|(contender, _)| (*contender, Vec::new())).collect();
        for round in 0..rounds.count {
            eprintln!("round {} of {}: {contest}", round + 1, rounds.count);
            for n in (0..entrants.len()).map(|n| (n + round) % entrants.len()) {
                let (title, turn) = (entrants[n].0.title(), entrants[n].1(*contest, rounds.time).await);
                match &turn {
                    // The other systems promise no turns to clients that increment.
                    Ok(turn) if entrants[n].0.name.is_ours() && turn.has_starved_client() => {
                        run.faults.push(format!("{title}, {contest}: a client made no progress"));
                    }
                    Ok(turn) => {
                        let slowest = turn.times.percentile(100);
                        eprintln!("  {title:36}{:>8.0}/s, slowest {slowest:.0} ms", turn.per_second);
                    }
                    Err(error) => run.faults.push(format!("{title}, {contest}: {error:#}")),
                }
                table[n].1.push(turn.ok());
            }
        }
        run.tables.push((*contest, table));
    }
    run
}

fn entrant<C: Coordinator>(
    name: Name,
    access: Access,
    servers: &Arc<Vec<Process>>,
    clients: Vec<C>,
) -> Entrant {
    let system = Rc::new((servers.clone(), clients));
    let turn = move |contest, time| -> LocalBoxFuture<'static, _> {
        let system = system.clone();
        Box::pin(async move {
            let (servers, clients) = &*system;
            let turn = contend(clients, contest, time).await;
            servers.iter().try_for_each(Process::check)?;
            settle(servers, Duration::from_secs(1)).await?;
            turn
        })
    };
    (Contender { name, access }, Box::new(turn))
}

async fn start(site: &Site, name: Name) -> Result<Vec<Entrant>> {
    match name {
        #[cfg(feature = "others")]
        Name::Etcd => {
            let ensemble = Ensemble::<Etcd>::start(site, &Layout::new()?)?;
            let clients = ensemble.addresses.iter().cycle().take(SEPARATE_CLIENTS).map(|at| Gateway::new(at));
            let mut entrants = members(&ensemble).await?;
            entrants.push(entrant(name, Access::Http, &ensemble.servers, clients.collect()));
            Ok(entrants)
        }
        #[cfg(feature = "others")]
        Name::Zookeeper => members(&Ensemble::<Zookeeper>::start(site, &Layout::new()?)?).await,
        #[cfg(not(feature = "others"))]
        Name::Etcd | Name::Zookeeper => anyhow::bail!("the benchmark was built without the feature `others`"),
        _ => Ok(vec![seats(site, name).await?]),
    }
}

async fn seats(site: &Site, name: Name) -> Result<Entrant> {
    let cluster = Cluster::new(site, &format!("contention-{name:?}"), 3)?;
    if name == Name::Home {
        let seats = cluster.embed_all().await?.into_iter().map(Node::new);
        return Ok(entrant(name, Access::Shared, &Arc::default(), seats.collect()));
    }
    let servers = Arc::new(cluster.start_all()?);
    let mut observers = vec![cluster.observer().await?];
    if name == Name::Http {
        return Ok(entrant(name, Access::Http, &servers, cluster.http_clients(SEPARATE_CLIENTS)));
    }
    let (access, count) =
        if name == Name::Ws { (Access::Shared, 3) } else { (Access::Separate, SEPARATE_CLIENTS) };
    while observers.len() < count {
        observers.push(cluster.observer().await?);
    }
    Ok(entrant(name, access, &servers, observers))
}

#[cfg(feature = "others")]
async fn members<C: LeaderBased + Coordinator>(ensemble: &Ensemble<C>) -> Result<Vec<Entrant>> {
    let servers: Vec<usize> = ensemble.roles().await?.into_iter().cycle().take(SEPARATE_CLIENTS).collect();
    let clients = ensemble.system(C::SPREAD, &servers).await?.clients;
    Ok(vec![
        entrant(C::SPREAD, Access::Shared, &ensemble.servers, clients[..3].to_vec()),
        entrant(C::SPREAD, Access::Separate, &ensemble.servers, clients),
    ])
}
