//! Latency with one server in each of three regions.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, ensure};
use futures::future::join_all;

use super::comparison::{ONE_PUT, PUTS};
use super::rounds::Rounds;
use super::rows::Rows;
use crate::load::{Figures, Op, Turn, Workload};
use crate::servers::{MARKED, Network, Place, Site};
#[cfg(feature = "others")]
use crate::systems::others::{Ensemble, Etcd, Layout, LeaderBased, Zookeeper};
use crate::systems::paxoskv::{Cluster, Link};
use crate::systems::{Name, Served, System};

/// The delay between two regions, in each direction.
const DELAY: Duration = Duration::from_millis(25);

/// Clients, by the title of their row.
type Placements = Vec<(String, Box<dyn System>)>;

/// Measures one client's puts and gets. The systems run concurrently, because they mostly wait.
pub(crate) async fn regions(site: &Site, rounds: Rounds) -> Result<Rows<[Figures; 2]>> {
    let network = Network::claim()?;
    let mut rows = Rows::default();
    let started = [
        ("PaxosKV", seats(site, &network).await),
        // etcd confirms one batch of reads at a time, so two clients of one cluster would delay each other.
        #[cfg(feature = "others")]
        ("etcd", members::<Etcd>(site, &network, &[0]).await),
        #[cfg(feature = "others")]
        ("etcd", members::<Etcd>(site, &network, &[1]).await),
        #[cfg(feature = "others")]
        ("ZooKeeper", members::<Zookeeper>(site, &network, &[0, 1]).await),
    ];
    let systems: Placements =
        started.into_iter().filter_map(|(title, up)| rows.ok(title, up)).flatten().collect();
    let run_all = |turn: Turn| join_all(systems.iter().map(move |(_, system)| system.run(turn)));
    let one_get = Workload::new(Op::GetMutable, 1);
    eprintln!("warming up");
    run_all(Turn { workload: Workload { callers: 32, ..PUTS }, time: rounds.warm_up, round: 0 }).await;
    run_all(Turn { workload: one_get, time: rounds.warm_up / 20, round: 0 }).await;
    for round in 0..rounds.count {
        eprintln!("round {} of {}", round + 1, rounds.count);
        let puts = run_all(Turn { workload: ONE_PUT, time: rounds.time, round }).await;
        let gets = run_all(Turn { workload: one_get, time: rounds.time, round }).await;
        for (((title, _), puts), gets) in systems.iter().zip(puts).zip(gets) {
            rows.add(title, puts.and_then(|puts| checked([puts, gets?])));
        }
    }
    Ok(rows)
}

fn checked(turns: [Figures; 2]) -> Result<[Figures; 2]> {
    for turn in &turns {
        ensure!(turn.errors == 0 && turn.count > 0, "{}", turn.error.as_deref().unwrap_or("no response"));
    }
    ensure!(
        turns[0].min_us >= 2e6 * DELAY.as_secs_f64(),
        "a put took less than a round trip between regions"
    );
    Ok(turns)
}

/// This process is the first region, with seat 1 and an observer.
async fn seats(site: &Site, network: &Network) -> Result<Placements> {
    let cluster = Cluster::new(site, Place::Disk, "regions", Link::Ws, 3)?;
    network.delay_marked(cluster.port(1), DELAY)?;
    network.delay(cluster.port(2), DELAY)?;
    network.delay(cluster.port(3), DELAY)?;
    let servers = Arc::new(vec![cluster.start_under(2, &MARKED)?, cluster.start_under(3, &MARKED)?]);
    let seat = Served::new(Name::Ws, servers.clone(), vec![cluster.embed(1).await?], Op::ALL);
    let observer = Served::new(Name::Ws, servers, vec![cluster.observer().await?], Op::ALL);
    let observer = Served { keys: seat.keys.clone(), ..observer };
    Ok(vec![
        ("PaxosKV, embedded seat".to_owned(), Box::new(seat)),
        ("PaxosKV, observer".to_owned(), Box::new(observer)),
    ])
}

/// Places a client beside each of these servers, of which 0 is the leader.
#[cfg(feature = "others")]
async fn members<C: LeaderBased>(site: &Site, network: &Network, ranks: &[usize]) -> Result<Placements> {
    let layout = Layout::new()?;
    layout.peer_ports.iter().try_for_each(|port| network.delay(*port, DELAY))?;
    let ensemble = Ensemble::<C>::start(site, &layout)?;
    let roles = ensemble.roles().await?;
    let mut placements = Placements::new();
    for rank in ranks {
        let region = if *rank == 0 { "leader's region" } else { "other region" };
        let system = ensemble.system(C::SPREAD, &[roles[*rank]]).await?;
        placements.push((format!("{}, {region}", C::SPREAD.title()), Box::new(system)));
    }
    Ok(placements)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_puts_that_bypassed_the_delay() {
        let turn = |min_us| Figures { count: 1, min_us, ..Figures::default() };
        assert!(checked([turn(51_000.0), turn(300.0)]).is_ok());
        assert!(checked([turn(49_000.0), turn(51_000.0)]).is_err());
    }
}
