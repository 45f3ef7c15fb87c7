//! Latency with servers in several regions.
//!
//! This process can be in only one region of a cluster, so each region's clients have a cluster of their own.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use futures::future::{LocalBoxFuture, join_all, try_join_all};
use serde::{Deserialize, Serialize};
use tokio::time::sleep;
use xtask::run::root;
use xtask::tools::NODE;

use super::rounds::Rounds;
use super::rows::Rows;
use crate::load::{Client, Coordinator, Latencies, Version, new_key};
use crate::servers::{MARKED, Network, Process, Site, tied};
#[cfg(feature = "others")]
use crate::systems::others::{Ensemble, Etcd, Layout, LeaderBased, Zookeeper};
use crate::systems::paxoskv::{Cluster, Node};

/// The round trip between two regions, and to a distant third seat.
const ROUND_TRIP: Duration = Duration::from_millis(50);
const DISTANT: Duration = Duration::from_millis(150);

/// Each client uses this many keys in turn, so that every seat is the home of some.
const KEYS: usize = 30;

/// The longest pause between a client's calls, in milliseconds. Without pauses, clients would compete for the CPU.
const MAX_PAUSE: u64 = 20;

#[derive(Clone, Copy)]
enum Call {
    Put,
    Swap,
    Set,
    Get,
    Lock,
}

const CALLS: [Call; 5] = [Call::Put, Call::Swap, Call::Set, Call::Get, Call::Lock];

/// One client's puts, swaps, sets, gets, and locks with their release.
pub(crate) type Sample = [Latencies; CALLS.len()];

/// Each row has a sample for each region.
#[derive(Serialize, Deserialize)]
pub(crate) struct Regions {
    pub(crate) three: Rows<Sample>,
    pub(crate) five: Rows<Sample>,
    pub(crate) distant: Rows<Sample>,
}

pub(crate) async fn regions(site: &Site, rounds: Rounds) -> Result<Regions> {
    let network = &Network::claim()?;
    let time = rounds.time * 3 * rounds.count as u32;
    let group = || Group { site, network, time, clients: Vec::new(), servers: Vec::new(), nodes: Vec::new() };
    let (mut three, mut five, mut distant) = (group(), group(), group());

    let mut rows = Rows::default();
    // etcd confirms one batch of reads at a time, so two clients of one cluster would delay each other.
    #[cfg(feature = "others")]
    let _rivals = (
        rows.ok("etcd", three.add_members::<Etcd>(&[0], rounds).await),
        rows.ok("etcd", three.add_members::<Etcd>(&[1], rounds).await),
        rows.ok("ZooKeeper", three.add_members::<Zookeeper>(&[0, 1], rounds).await),
    );
    for region in 1..=3 {
        if let Some(cluster) = rows.ok("PaxosKV", three.add_seats("PaxosKV", 3, &[region], ROUND_TRIP).await)
        {
            let client = sample_in_javascript(plan(&cluster, region, time));
            three.clients.push(("PaxosKV, `paxoskv/http`".to_owned(), Box::pin(client)));
        }
    }
    rows.ok("PaxosKV, `peers`", three.add_instances().await);
    let three = three.measure(rows, ROUND_TRIP).await;

    for region in 1..=5 {
        five.add_seats("PaxosKV", 5, &[region], ROUND_TRIP).await?;
    }
    let five = five.measure(Rows::default(), ROUND_TRIP).await;

    distant.time /= 3;
    distant.add_seats("all local", 3, &[1, 2, 3], DISTANT).await?;
    distant.add_seats("one distant", 3, &[1, 2], DISTANT).await?;
    Ok(Regions { three, five, distant: distant.measure(Rows::default(), Duration::ZERO).await })
}

/// The clients of one table. They run concurrently, because they mostly wait.
struct Group<'a> {
    site: &'a Site,
    network: &'a Network,
    time: Duration,
    clients: Vec<(String, LocalBoxFuture<'static, Result<Sample>>)>,
    servers: Vec<Process>,
    nodes: Vec<Node>,
}

impl Group<'_> {
    fn add(&mut self, system: &str, kind: &str, client: impl Client + Coordinator) {
        self.clients.push((format!("{system}, {kind}"), Box::pin(sample(client, self.time))));
    }

    /// The `local` seats are in the clients' region, and the first is embedded. Each other seat has its own region.
    async fn add_seats(
        &mut self,
        title: &str,
        seats: usize,
        local: &[usize],
        round_trip: Duration,
    ) -> Result<Cluster> {
        let cluster = Cluster::new(self.site, &new_key(), seats)?;
        for seat in 1..=seats {
            let delay = if local.contains(&seat) { Network::delay_marked } else { Network::delay };
            delay(self.network, cluster.port(seat), round_trip / 2)?;
        }
        for seat in (1..=seats).filter(|seat| *seat != local[0]) {
            self.servers.push(cluster.start_under(seat, if local.contains(&seat) { &[] } else { &MARKED })?);
        }
        let seat = cluster.connect(cluster.seat(local[0] as u8).http()).await?;
        let observer = cluster.observer().await?;
        self.add(title, "embedded seat", seat.clone());
        self.add(title, "observer", observer.clone());
        self.add(title, "HTTP", cluster.http(local[0]));
        self.nodes.extend([seat, observer]);
        Ok(cluster)
    }

    /// Three instances with `peers`, each in its own region. The first is in this process.
    async fn add_instances(&mut self) -> Result<()> {
        let cluster = Cluster::new(self.site, &new_key(), 3)?;
        self.network.delay_marked(cluster.port(1), ROUND_TRIP / 2)?;
        for seat in [2, 3] {
            self.network.delay(cluster.port(seat), ROUND_TRIP / 2)?;
            self.servers.push(cluster.start_instance(seat, &MARKED)?);
        }
        let instance = cluster.embed_instance(1).await?;
        self.add("PaxosKV", "`peers`", instance.clone());
        self.nodes.push(instance);
        Ok(())
    }

    /// Places a client beside each of these servers, of which 0 is the leader.
    #[cfg(feature = "others")]
    async fn add_members<C: LeaderBased + Coordinator>(
        &mut self,
        ranks: &[usize],
        rounds: Rounds,
    ) -> Result<Ensemble<C>> {
        let layout = Layout::new()?;
        layout.peer_ports.iter().try_for_each(|port| self.network.delay(*port, ROUND_TRIP / 2))?;
        let ensemble = Ensemble::<C>::start(self.site, &layout)?;
        let system = ensemble.system(C::SPREAD, &ensemble.roles().await?).await?;
        super::rounds::warm_up(&[&system], crate::load::Op::Put, rounds.warm_up).await;
        for rank in ranks {
            let region = if *rank == 0 { "leader's region" } else { "other region" };
            self.add(C::SPREAD.title(), region, system.clients[*rank].clone());
        }
        Ok(ensemble)
    }

    /// A put that is faster than `floor` has bypassed the delay.
    async fn measure(self, mut rows: Rows<Sample>, floor: Duration) -> Rows<Sample> {
        eprintln!("measuring {} clients", self.clients.len());
        let (titles, clients): (Vec<_>, Vec<_>) = self.clients.into_iter().unzip();
        for (title, sample) in titles.iter().zip(join_all(clients).await) {
            rows.add(title, sample.and_then(|sample| checked(sample, floor)));
        }
        // Dropped nodes would keep running.
        for node in self.nodes {
            tokio::spawn(async move { node.cluster().leave().await });
        }
        rows
    }
}

/// Makes each kind of call in turn for `time`, and at least once for each key.
async fn sample(client: impl Client + Coordinator, time: Duration) -> Result<Sample> {
    let (value, session) = ("v".repeat(64), client.session().await?);
    let create = async |_| -> Result<(String, Version, String)> {
        let (swapped, set) = (new_key(), new_key());
        let version = client.put_mutable(&swapped, &value).await?;
        client.prepare(&set).await?;
        Ok((swapped, version, set))
    };
    let mut keys = try_join_all((0..KEYS).map(create)).await?;
    let (start, mut times) = (Instant::now(), CALLS.map(|_| Vec::new()));
    for n in (0..).take_while(|n| *n < KEYS || start.elapsed() < time) {
        let (swapped, version, set) = &mut keys[n % KEYS];
        for (call, times) in CALLS.iter().zip(&mut times) {
            sleep(Duration::from_millis(fastrand::u64(..=MAX_PAUSE))).await;
            let called = Instant::now();
            match call {
                Call::Put => client.put(&new_key(), &value).await?,
                Call::Swap => *version = client.swap(swapped, *version, &value).await?,
                Call::Set => client.set(set, n as u64).await?,
                Call::Get => ensure!(client.get(swapped).await?, "the key {swapped} is absent"),
                Call::Lock => client.with_lock(&session, set, async {}).await?,
            }
            times.push(called.elapsed());
        }
    }
    Ok(times.map(Latencies::from_iter))
}

/// The argument of `sample` in `bench/js/regions.mjs`.
fn plan(cluster: &Cluster, seat: usize, time: Duration) -> serde_json::Value {
    serde_json::json!({
        "address": format!("http://{}", cluster.address(seat)),
        "pass": cluster.pass(),
        "keys": KEYS,
        "time": time.as_millis(),
        "maxPause": MAX_PAUSE,
    })
}

/// Like [`sample`], with the JavaScript client in a Node.js process.
async fn sample_in_javascript(plan: serde_json::Value) -> Result<Sample> {
    let script = format!(
        "import {{ sample }} from './regions.mjs'; console.log(JSON.stringify(await sample({plan})))"
    );
    let mut node = tokio::process::Command::from(tied(NODE.need().map_err(anyhow::Error::msg)?));
    node.args(["--input-type=module", "--eval", &script]).current_dir(root().join("bench/js"));
    let output = node.kill_on_drop(true).output().await?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim());
    let milliseconds: [Vec<f64>; CALLS.len()] = serde_json::from_slice(&output.stdout)?;
    Ok(milliseconds.map(|times| times.iter().map(|time| Duration::from_secs_f64(time / 1e3)).collect()))
}

fn checked(sample: Sample, floor: Duration) -> Result<Sample> {
    ensure!(
        sample[0].percentile(0) >= floor.as_secs_f64() * 1e3,
        "a put took less than a round trip between regions"
    );
    Ok(sample)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_puts_that_bypassed_the_delay() {
        let sample = |fastest| CALLS.map(|_| [60, fastest].map(Duration::from_millis).into_iter().collect());
        assert!(checked(sample(51), ROUND_TRIP).is_ok());
        assert!(checked(sample(49), ROUND_TRIP).is_err());
    }
}
