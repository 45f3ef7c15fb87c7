//! Other systems: servers that listen on loopback, with their data on the same disk, and libraries on one thread.

mod ensemble;
mod etcd;
mod etcd_tls;
mod gateway;
mod omnipaxos;
mod openraft;
mod redis;
mod startup;
mod zookeeper;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, bail};
use xtask::tools::setup;
use xtask::tools::{REDIS, Tool};

use super::system::OneThread;
use super::{Name, Served, System};
use crate::load::Op;
use crate::servers::Site;
use omnipaxos::omnipaxos;
use openraft::openraft;
use redis::redis;

pub(crate) use ensemble::{Ensemble, Layout, LeaderBased};
pub(crate) use etcd::Etcd;
pub(crate) use gateway::Gateway;
pub(crate) use zookeeper::Zookeeper;

/// Long enough that no lease expires on a busy machine.
const LEASE: Duration = Duration::from_secs(40);

/// Starts a system, after installing it if necessary.
pub(super) async fn start(site: &Site, name: Name) -> Result<Vec<Box<dyn System>>> {
    Ok(match name {
        Name::Etcd | Name::EtcdLeader => placements::<Etcd>(site).await?,
        Name::EtcdTls => {
            let ensemble = Ensemble::<Etcd>::start(site, &Layout { tls: true, ..Layout::new()? })?;
            vec![Box::new(ensemble.system(name, &ensemble.roles().await?[..1]).await?)]
        }
        Name::Zookeeper | Name::ZookeeperLeader => placements::<Zookeeper>(site).await?,
        Name::Redis => {
            install(REDIS)?;
            let (servers, clients) = redis(site).await?;
            vec![Box::new(Served::new(name, Arc::new(servers), clients, &[Op::Put, Op::GetMutable]))]
        }
        Name::Openraft => vec![Box::new(OneThread { name, ops: &[Op::Put], make: openraft })],
        Name::Omnipaxos => vec![Box::new(OneThread { name, ops: &[Op::Put], make: omnipaxos })],
        _ => bail!("{} cannot be started by itself", name.title()),
    })
}

/// One cluster as two systems: with clients at all servers, and at the leader.
async fn placements<C: LeaderBased>(site: &Site) -> Result<Vec<Box<dyn System>>> {
    let ensemble = Ensemble::<C>::start(site, &Layout::new()?)?;
    let roles = ensemble.roles().await?;
    Ok(vec![
        Box::new(ensemble.system(C::SPREAD, &roles).await?),
        Box::new(ensemble.system(C::AT_LEADER, &roles[..1]).await?),
    ])
}

/// Installs a program that is missing.
fn install(tool: Tool) -> Result<()> {
    setup::tools(&[tool]).map_err(anyhow::Error::msg)
}
