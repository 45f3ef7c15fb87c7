//! Throughput and latency beside other systems, in the cells that the page shows.

use super::rounds::{Rounds, take_turns, warm_up};
use crate::load::{Op, Workload};
use crate::results::Results;
use crate::servers::Site;
use crate::systems::Name::{
    self, Append, Etcd, EtcdLeader, EtcdTls, Memory, NoSecret, Omnipaxos, Openraft, Peers, Redis, Separate,
    Ws, Zookeeper, ZookeeperLeader,
};
use crate::systems::start;

/// A workload, and the systems that take turns with it.
pub(crate) type Group = (Workload, &'static [Name]);

pub(crate) const ONE_PUT: Workload = Workload::new(Op::Put, 1);
pub(crate) const PUTS: Workload = Workload::new(Op::Put, 128);
pub(crate) const SWAPS: Workload = Workload::new(Op::Swap, 128);
pub(crate) const GETS: Workload = Workload::new(Op::GetMutable, 128);
pub(crate) const CACHED_GETS: Workload = Workload::new(Op::GetLearned, 128);
pub(crate) const SHORT_LISTS: Workload = Workload::new(Op::SHORT_LIST, 16);
pub(crate) const LONG_LISTS: Workload = Workload::new(Op::LONG_LIST, 16);

pub(crate) const SERVERS: &[Group] = &[
    (ONE_PUT, &[Ws, Peers, EtcdLeader, EtcdTls, ZookeeperLeader, Redis, Append]),
    (PUTS, &[Ws, NoSecret, Peers, Separate, Etcd, EtcdLeader, EtcdTls, Zookeeper, ZookeeperLeader, Redis]),
    (SWAPS, &[Ws, EtcdLeader, ZookeeperLeader]),
    (GETS, &[Ws, EtcdLeader, ZookeeperLeader, Redis]),
    (CACHED_GETS, &[Ws]),
];
pub(crate) const LISTINGS: &[Group] = &[(SHORT_LISTS, &[Ws, EtcdLeader]), (LONG_LISTS, &[Ws, EtcdLeader])];
pub(crate) const LIBRARIES: &[Group] = &[(PUTS, &[Memory, Openraft, Omnipaxos])];

/// Starts and warms up the systems once, and measures each group on them.
pub(crate) async fn compare(site: &Site, groups: &[Group], rounds: Rounds) -> Results {
    let mut names: Vec<Name> = groups.iter().flat_map(|(_, names)| *names).copied().collect();
    names.sort_unstable();
    names.dedup();
    let running = start(site, &names).await;
    let mut results = Results::default();
    results.faults.extend(running.missing.iter().map(|(name, why)| format!("{}: {why}", name.title())));
    warm_up(&running.select(&names), Op::Put, rounds.warm_up).await;
    for (workload, names) in groups {
        let systems = running.select(names);
        if workload.op != Op::Put {
            warm_up(&systems, workload.op, rounds.warm_up / 5).await;
        }
        results.extend(take_turns(&systems, &[*workload], rounds).await);
    }
    results
}
