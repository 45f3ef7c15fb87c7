//! ZooKeeper.

use std::fs;
use std::time::Duration;

use anyhow::{Context, Result};
use futures::future::try_join;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use xtask::tools::ZOOKEEPER;
use zookeeper_client::{Acls, CreateMode, Error};

use super::ensemble::{Layout, LeaderBased};
use super::{LEASE, install};
use crate::load::{Client, Version};
use crate::servers::{Place, Process, Site, free_ports};
use crate::systems::Name;
use crate::systems::system::until_up;

/// Settings for few cores: no worker pools, a throughput collector, no digests and fewer snapshots.
const TUNING: &str = "JAVA_TOOL_OPTIONS=-XX:+UseParallelGC -Xms1000m -Dzookeeper.commitProcessor.numWorkerThreads=0 \
                      -Dzookeeper.nio.numWorkerThreads=0 -Dzookeeper.digest.enabled=false \
                      -Dzookeeper.snapCount=1000000";

/// Starts three servers with the sample timeouts, unless the layout asks for quick elections.
fn launch(site: &Site, layout: &Layout) -> Result<(Vec<Process>, Vec<String>)> {
    let folder = site.folder(Place::Disk, &layout.directory)?;
    let ports = free_ports(6)?;
    let (tick, init) = if layout.quick_election { (200, 100) } else { (2000, 10) };
    let ensemble = |n: usize| format!("server.{}=127.0.0.1:{}:{}", n + 1, layout.peer_ports[n], ports[3 + n]);
    let ensemble = [ensemble(0), ensemble(1), ensemble(2)].join("\n");
    let start = |n: usize| {
        let (data, config) = (folder.join(n.to_string()), folder.join(format!("{n}.cfg")));
        fs::create_dir_all(&data)?;
        fs::write(data.join("myid"), (n + 1).to_string())?;
        let settings = format!(
            "tickTime={tick}\ninitLimit={init}\nsyncLimit=5\nmaxSessionTimeout=40000\nadmin.enableServer=false\n\
             dataDir={}\nclientPortAddress=127.0.0.1\nclientPort={}\n{ensemble}\n",
            data.display(),
            ports[n]
        );
        fs::write(&config, settings)?;
        let script = ZOOKEEPER.need().map_err(anyhow::Error::msg)?;
        let args = [
            TUNING.as_ref(),
            "JMXDISABLE=true".as_ref(),
            script.as_os_str(),
            "start-foreground".as_ref(),
            config.as_os_str(),
        ];
        Process::start(&format!("ZooKeeper {}", n + 1), "env", args, &folder)
    };
    let servers = (0..3).map(start).collect::<Result<_>>().context("ZooKeeper cannot be started")?;
    Ok((servers, ports[..3].iter().map(|port| format!("127.0.0.1:{port}")).collect()))
}

/// A session, with one connection to one server.
#[derive(Clone)]
pub(crate) struct Zookeeper(zookeeper_client::Client);

impl Zookeeper {
    /// Opens a session with this timeout, once the server answers.
    pub(crate) async fn connect(servers: &[Process], address: &str, timeout: Duration) -> Result<Self> {
        let connect = async || {
            let connector = zookeeper_client::Client::connector().with_session_timeout(timeout);
            Ok(connector.connect(address).await?)
        };
        until_up(servers, connect).await.map(Self)
    }

    async fn create(&self, key: &str, value: &str, mode: CreateMode) -> Result<bool> {
        let options = mode.with_acls(Acls::anyone_all());
        match self.0.create(&path(key), value.as_bytes(), &options).await {
            Ok(_) => Ok(true),
            Err(Error::NodeExists) => Ok(false),
            Err(error) => Err(error.into()),
        }
    }
}

fn path(key: &str) -> String {
    format!("/{key}")
}

impl LeaderBased for Zookeeper {
    const SPREAD: Name = Name::Zookeeper;
    const AT_LEADER: Name = Name::ZookeeperLeader;

    fn launch(site: &Site, layout: &Layout) -> Result<(Vec<Process>, Vec<String>)> {
        install(ZOOKEEPER)?;
        launch(site, layout)
    }

    async fn connect_to(servers: &[Process], address: &str) -> Result<Self> {
        Self::connect(servers, address, LEASE).await
    }

    async fn is_leader(address: &str) -> Result<bool> {
        let (mut connection, mut status) = (TcpStream::connect(address).await?, String::new());
        connection.write_all(b"srvr").await?;
        connection.read_to_string(&mut status).await?;
        let mode = status.lines().find_map(|line| line.strip_prefix("Mode: "));
        Ok(mode.context("the server is not serving requests")? == "leader")
    }
}

impl Client for Zookeeper {
    async fn put(&self, key: &str, value: &str) -> Result<()> {
        let created = self.create(key, value, CreateMode::Persistent).await?;
        anyhow::ensure!(created, "the key {key} has a value");
        Ok(())
    }

    /// `sync` makes the server catch up with the leader. A session's requests run in order, so both are pipelined.
    async fn get(&self, key: &str) -> Result<bool> {
        let path = path(key);
        let read = async {
            match self.0.get_data(&path).await {
                Ok(_) => Ok(true),
                Err(Error::NoNode) => Ok(false),
                Err(error) => Err(error),
            }
        };
        let ((), found) = try_join(self.0.sync(&path), read).await?;
        Ok(found)
    }

    async fn put_leased(&self, key: &str, value: &str) -> Result<()> {
        let created = self.create(key, value, CreateMode::Ephemeral).await?;
        anyhow::ensure!(created, "the key {key} has a value");
        Ok(())
    }

    async fn swap(&self, key: &str, expected: Version, value: &str) -> Result<Version> {
        let stat = self.0.set_data(&path(key), value.as_bytes(), Some(expected.revision.try_into()?)).await?;
        Ok(Version { generation: 0, revision: stat.version.try_into()? })
    }

    async fn take_over(&self, key: &str) -> Result<()> {
        loop {
            let (stat, change) = self.0.check_and_watch_stat(&path(key)).await?;
            if stat.is_none() && self.create(key, "taken over", CreateMode::Persistent).await? {
                return Ok(());
            }
            change.changed().await;
        }
    }
}
