//! Holders that are clients of etcd or ZooKeeper.

use std::time::Duration;

use anyhow::{Context, Result, bail};
use futures::future::LocalBoxFuture;
use nix::sys::signal::Signal;

use super::{Scene, take_key};
use crate::load::Client;
use crate::servers::{Process, Site};
use crate::systems::Name;
use crate::systems::others::{Ensemble, Etcd, Layout, LeaderBased, Zookeeper};

/// The lease that holders request. Both systems raise it to their minimum.
const SHORTEST: Duration = Duration::from_secs(1);

pub(super) async fn start(site: &Site, name: Name) -> Result<Box<dyn Scene>> {
    if name == Name::Etcd { started::<Etcd>(site).await } else { started::<Zookeeper>(site).await }
}

async fn started<C: LeaderBased>(site: &Site) -> Result<Box<dyn Scene>> {
    let ensemble = Ensemble::<C>::start(site, &Layout::new()?)?;
    ensemble.roles().await?;
    Ok(Box::new(ensemble))
}

impl<C: LeaderBased> Scene for Ensemble<C> {
    fn fail(&mut self, key: String, signal: Signal) -> LocalBoxFuture<'_, Result<Duration>> {
        Box::pin(async move {
            let client = C::connect_to(&self.servers, &self.addresses[0]).await?;
            let (directory, system) = (tempfile::tempdir()?, C::SPREAD.title().to_lowercase());
            let args = ["hold", &system, &key].into_iter().chain(self.addresses.iter().map(String::as_str));
            let holder = Process::start("the holder", std::env::current_exe()?, args, directory.path())?;
            take_key(&client, &key, &holder, signal).await
        })
    }
}

/// Puts a key that expires with this process, and waits to be killed.
pub(crate) async fn hold(name: Name, key: &str, addresses: &[String]) -> Result<()> {
    match name {
        Name::Etcd => {
            let client = Etcd::connect(&[], addresses, SHORTEST.as_secs().cast_signed()).await?;
            client.put_leased(key, "held").await?;
            std::future::pending().await
        }
        Name::Zookeeper => {
            let address = addresses.last().context("an address is needed")?;
            let client = Zookeeper::connect(&[], address, SHORTEST).await?;
            client.put_leased(key, "held").await?;
            std::future::pending().await
        }
        _ => bail!("this system has no leases"),
    }
}
