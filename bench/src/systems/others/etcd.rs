//! etcd.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use etcd_client::{
    Compare, CompareOp, EventType, GetOptions, KeyValue, KvClient, LockOptions, PutOptions, Txn, TxnOp,
    TxnOpResponse,
};
use futures::StreamExt;
use tokio::sync::OnceCell;

use super::ensemble::{Layout, LeaderBased};
use super::startup::until_up;
use super::{LEASE, etcd_tls};
use crate::load::{Client, Coordinator, RENEWALS_PER_TTL, Values, Version};
use crate::servers::{Process, Site, free_ports};
use crate::systems::Name;

/// Starts three members with default options.
fn launch(site: &Site, layout: &Layout) -> Result<(Vec<Process>, Vec<String>)> {
    let program = xtask::tools::etcd::install().map_err(anyhow::Error::msg)?;
    let folder = site.folder(&layout.directory)?;
    let (scheme, tls) =
        if layout.tls { ("https", etcd_tls::server_options(&folder)?) } else { ("http", Vec::new()) };
    let url = |port: &u16| format!("{scheme}://127.0.0.1:{port}");
    let (clients, peers) = (free_ports(3)?, &layout.peer_ports);
    let members: Vec<String> = peers.iter().zip(1..).map(|(port, n)| format!("m{n}={}", url(port))).collect();
    let start = |n: usize| {
        let (client, peer) = (url(&clients[n]), url(&peers[n]));
        let args = [
            format!("--name=m{}", n + 1),
            format!("--data-dir={}", folder.join(n.to_string()).display()),
            format!("--listen-client-urls={client}"),
            format!("--advertise-client-urls={client}"),
            format!("--listen-peer-urls={peer}"),
            format!("--initial-advertise-peer-urls={peer}"),
            format!("--initial-cluster={}", members.join(",")),
        ];
        Process::start(&format!("etcd {}", n + 1), &program, args.iter().chain(&tls), &folder)
    };
    Ok(((0..3).map(start).collect::<Result<_>>()?, clients.iter().map(url).collect()))
}

async fn open(urls: &[String]) -> Result<etcd_client::Client> {
    let tls = urls.iter().any(|url| url.starts_with("https:")).then(etcd_tls::client_options);
    Ok(etcd_client::Client::connect(urls, tls.transpose()?).await?)
}

/// A client: one HTTP/2 connection to each member, over which requests are spread.
#[derive(Clone)]
pub(crate) struct Etcd {
    client: etcd_client::Client,
    kv: KvClient,
    /// The TTL of leases, in seconds.
    ttl: i64,
    lease: Arc<OnceCell<i64>>,
}

impl Etcd {
    /// Connects once the cluster answers.
    pub(crate) async fn connect(servers: &[Process], addresses: &[String], ttl: i64) -> Result<Self> {
        let connect = async || {
            let mut client = open(addresses).await?;
            client.get("up", None).await?;
            Ok(client)
        };
        let client = until_up(servers, connect).await?;
        Ok(Self { kv: client.kv_client(), client, ttl, lease: Arc::default() })
    }

    /// The lease of this client, which a task keeps alive.
    async fn lease(&self) -> Result<i64> {
        let grant = async || {
            let mut leases = self.client.lease_client();
            let lease = leases.grant(self.ttl, None).await?;
            let (mut keeper, mut answers) = leases.keep_alive(lease.id()).await?;
            let interval = Duration::from_secs(lease.ttl().unsigned_abs()) / RENEWALS_PER_TTL;
            tokio::spawn(async move {
                while keeper.keep_alive().await.is_ok() && answers.message().await.is_ok() {
                    tokio::time::sleep(interval).await;
                }
            });
            Ok::<_, anyhow::Error>(lease.id())
        };
        self.lease.get_or_try_init(grant).await.copied()
    }

    async fn create(&self, key: &str, value: &str, options: Option<PutOptions>) -> Result<bool> {
        let is_absent = Compare::create_revision(key, CompareOp::Equal, 0);
        let put = Txn::new().when([is_absent]).and_then([TxnOp::put(key, value, options)]);
        Ok(self.kv.clone().txn(put).await?.succeeded())
    }
}

impl LeaderBased for Etcd {
    const SPREAD: Name = Name::Etcd;
    const AT_LEADER: Name = Name::EtcdLeader;

    fn launch(site: &Site, layout: &Layout) -> Result<(Vec<Process>, Vec<String>)> {
        launch(site, layout)
    }

    async fn connect_to(servers: &[Process], address: &str) -> Result<Self> {
        Self::connect(servers, &[address.to_owned()], LEASE.as_secs().cast_signed()).await
    }

    async fn is_leader(address: &str) -> Result<bool> {
        let mut client = open(&[address.to_owned()]).await?;
        // A linearizable read waits until the member has caught up.
        client.get("up", None).await?;
        let status = client.status().await?;
        Ok(status.header().is_some_and(|header| header.member_id() == status.leader()))
    }
}

impl Client for Etcd {
    async fn put(&self, key: &str, value: &str) -> Result<()> {
        ensure!(self.create(key, value, None).await?, "the key {key} has a value");
        Ok(())
    }

    async fn get(&self, key: &str) -> Result<bool> {
        Ok(!self.kv.clone().get(key, None).await?.kvs().is_empty())
    }

    async fn list(&self, prefix: &str) -> Result<usize> {
        Ok(self.kv.clone().get(prefix, Some(GetOptions::new().with_prefix())).await?.kvs().len())
    }

    async fn put_leased(&self, key: &str, value: &str) -> Result<()> {
        let options = PutOptions::new().with_lease(self.lease().await?);
        ensure!(self.create(key, value, Some(options)).await?, "the key {key} has a value");
        Ok(())
    }

    async fn put_mutable(&self, key: &str, value: &str) -> Result<Version> {
        // An absent key compares as revision 0.
        self.swap(key, Version::default(), value).await
    }

    async fn swap(&self, key: &str, expected: Version, value: &str) -> Result<Version> {
        let is_current = Compare::mod_revision(key, CompareOp::Equal, expected.revision.cast_signed());
        let swap = Txn::new().when([is_current]).and_then([TxnOp::put(key, value, None)]);
        let response = self.kv.clone().txn(swap).await?;
        ensure!(response.succeeded(), "the key {key} has changed");
        let revision = response.header().context("the response has no header")?.revision();
        Ok(Version { generation: 0, revision: revision.cast_unsigned() })
    }

    async fn take_over(&self, key: &str) -> Result<()> {
        let mut changes = self.client.watch_client().watch(key, None).await?;
        while !self.create(key, "taken over", None).await? {
            let is_vacant = |event: &etcd_client::Event| event.event_type() == EventType::Delete;
            while !changes.message().await?.context("the watch has ended")?.events().iter().any(is_vacant) {}
        }
        Ok(())
    }
}

fn number(entry: Option<&KeyValue>) -> Result<u64> {
    Ok(entry.context("the key is absent")?.value_str()?.parse()?)
}

impl Coordinator for Etcd {
    async fn set(&self, key: &str, value: u64) -> Result<()> {
        Ok(self.kv.clone().put(key, value.to_string(), None).await.map(drop)?)
    }

    async fn read(&self, key: &str) -> Result<u64> {
        number(self.kv.clone().get(key, None).await?.kvs().first())
    }

    /// As in etcd's STM, a transaction that loses returns the current entry.
    async fn increment(&self, key: &str) -> Result<()> {
        let mut kv = self.kv.clone();
        let mut read = kv.get(key, None).await?;
        loop {
            let next = (number(read.kvs().first())? + 1).to_string();
            let is_current = Compare::mod_revision(key, CompareOp::Equal, read.kvs()[0].mod_revision());
            let swap = Txn::new().when([is_current]).and_then([TxnOp::put(key, next, None)]);
            match kv.txn(swap.or_else([TxnOp::get(key, None)])).await?.op_responses().pop() {
                Some(TxnOpResponse::Get(current)) => read = current,
                _ => return Ok(()),
            }
        }
    }

    async fn session(&self) -> Result<String> {
        Ok(self.client.lease_client().grant(3600, None).await?.id().to_string())
    }

    async fn with_lock(
        &self,
        session: &str,
        name: &str,
        work: impl Future<Output = ()> + Send,
    ) -> Result<()> {
        let (mut locks, lease) = (self.client.lock_client(), LockOptions::new().with_lease(session.parse()?));
        let held = locks.lock(name, Some(lease)).await?;
        work.await;
        Ok(locks.unlock(held.key()).await.map(drop)?)
    }

    /// As in etcd's Go client, the watches share one gRPC stream.
    async fn watch(&self, key: &str, count: usize) -> Result<Vec<Values>> {
        // A member that lags would report the key's creation.
        self.read(key).await?;
        let mut watches = self.client.watch_client().watch(key, None).await?;
        for _ in 1..count {
            watches.watch(key, None).await?;
        }
        let values = futures::stream::try_unfold(watches, |mut watches| async move {
            let response = watches.message().await?.context("the watch has ended")?;
            let value = response.events().first().map_or(Ok(0), |event| number(event.kv()))?;
            anyhow::Ok(Some((value, watches)))
        });
        Ok(vec![values.boxed()])
    }
}
