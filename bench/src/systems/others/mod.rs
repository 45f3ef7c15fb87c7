//! Other systems: servers that listen on loopback, with their data on the same disk, and libraries on one thread.

mod etcd;
mod nats;
mod omnipaxos;
mod openraft;
mod redis;
mod zookeeper;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, bail};
use xtask::setup;
use xtask::tools::{ETCD, NATS, REDIS, Tool, ZOOKEEPER};

use super::system::OneThread;
use super::{Name, Served, System};
use crate::load::{Client, Op};
use crate::servers::{Process, Site};
use nats::nats;
use omnipaxos::omnipaxos;
use openraft::openraft;
use redis::redis;

pub(crate) use etcd::{Etcd, etcd};
pub(crate) use zookeeper::{Zookeeper, zookeeper};

/// Leases are to last while their keys are got, however busy the machine is.
const LEASE: Duration = Duration::from_secs(40);

const WITHOUT_SWAPS: &[Op] = &[Op::Put, Op::GetLearned, Op::GetAbsent, Op::GetLeased];
const WITHOUT_LEASES: &[Op] = &[Op::Put, Op::GetLearned, Op::GetAbsent];

/// Starts one of them; installs it first if it is missing and that is possible.
pub(super) async fn start(site: &Site, name: Name) -> Result<Vec<Box<dyn System>>> {
    Ok(match name {
        Name::Etcd => {
            install(ETCD)?;
            let (servers, addresses) = etcd(site, "etcd")?;
            let client = Etcd::connect(&servers, &addresses, LEASE.as_secs().cast_signed()).await?;
            served(name, servers, vec![client], Op::ALL)
        }
        Name::Zookeeper => {
            install(ZOOKEEPER)?;
            let (servers, addresses) = zookeeper(site, "zookeeper")?;
            let mut clients = Vec::new();
            for address in &addresses {
                clients.push(Zookeeper::connect(&servers, address, LEASE).await?);
            }
            served(name, servers, clients, WITHOUT_SWAPS)
        }
        Name::Redis => {
            install(REDIS)?;
            let (servers, clients) = redis(site).await?;
            served(name, servers, clients, WITHOUT_LEASES)
        }
        Name::Nats => {
            install(NATS)?;
            let (servers, clients) = nats(site).await?;
            served(name, servers, clients, WITHOUT_LEASES)
        }
        Name::Openraft => vec![Box::new(OneThread { name, ops: &[Op::Put], make: openraft })],
        Name::Omnipaxos => vec![Box::new(OneThread { name, ops: &[Op::Put], make: omnipaxos })],
        _ => bail!("{} is no other system", name.title()),
    })
}

fn served<C: Client>(
    name: Name,
    servers: Vec<Process>,
    clients: Vec<C>,
    ops: &'static [Op],
) -> Vec<Box<dyn System>> {
    vec![Box::new(Served::new(name, Arc::new(servers), clients, ops))]
}

/// Installs a program that is missing.
fn install(tool: Tool) -> Result<()> {
    setup::tools(&[tool]).map_err(anyhow::Error::msg)
}
