//! A program against the API of c282ff8 that calls everything that has been renamed since.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use futures::{StreamExt, TryStreamExt};
use paxoskv::message::Listed;
use paxoskv::recipes::{Held, Register};
use paxoskv::storage::RedbStorage;
use paxoskv::{Bucket, BucketKind, Cluster, Error, Key, Life, Roster, Settings, Timer, Value};

const TIMEOUT: Duration = Duration::from_secs(60);

struct Clock(Instant);

impl Timer for Clock {
    fn now(&self) -> Duration {
        // The fixed moment of a timer need not be its creation.
        Duration::from_secs(3600) + self.0.elapsed()
    }
    fn unix(&self) -> Duration {
        SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
    }
    async fn sleep_until(&self, at: Duration) {
        tokio::time::sleep(at.saturating_sub(self.now()).min(TIMEOUT)).await;
    }
}

/// A node that is put together from its ports.
async fn from_parts() -> Result<(), Box<dyn std::error::Error>> {
    let folder = tempfile::tempdir()?;
    let builder = Cluster::builder("parts").cluster_size(1).seat(1).entropy([7; 32]);
    let (cluster, driver) = builder.storage(RedbStorage::open(folder.path())?).timer(Clock(Instant::now())).build()?;
    let calls = async {
        let chosen = cluster.put("k", "v").timeout(TIMEOUT).await;
        cluster.leave().await;
        chosen
    };
    let (chosen, ended) = tokio::join!(calls, driver);
    assert!(chosen?.won());
    Ok(ended?)
}

async fn raw_keys(cluster: &Cluster) -> Result<(), Error> {
    let key = || Key::new("raw");
    assert!(cluster.put_cbor(key(), Value::new(&1)).erasable().await?.won());
    assert!(cluster.put("bound", &2).bound_to_key_in("", key()).await?.won());
    assert_eq!(cluster.get_cbor(key()).await?.map(|found| found.value()), Some(Ok(1)));
    assert_eq!(cluster.owner_cbor(key()).await?, None);
    assert!(cluster.watch_cbor(key()).try_next().await?.is_some_and(|state| state.found.is_some()));
    cluster.erase_cbor(key()).await?;
    assert_eq!(cluster.get("bound").await?, None);
    assert_eq!(cluster.get_cbor(Err(Error::invalid("no key"))).await, Err(Error::invalid("no key")));
    Ok(())
}

#[tokio::main]
pub(crate) async fn main() -> Result<(), Box<dyn std::error::Error>> {
    // A session survives a stall of the machine.
    let settings = Settings { session_grace: TIMEOUT, suspend_after: TIMEOUT / 2, ..Settings::default() };
    assert!(settings.links_with_strangers() > settings.max_links);
    let builder = paxoskv::native("calls").cluster_size(1).seat(1).memory().listen("127.0.0.1:0");
    let node = builder.settings(settings).routes(axum::Router::new()).start().await?;
    raw_keys(&node).await?;

    assert_eq!(node.create_bucket("team", BucketKind::Droppable).await?, BucketKind::Droppable);
    node.put("a/1", "anna").bucket("team").await?;
    node.put("b/1", "bert").bucket("team").await?;
    let listed: Vec<Listed> = node.keys(Bucket::new("team")?, "a/").try_collect().await?;
    assert_eq!(listed.len(), 1);
    assert_eq!(listed[0].entry.value.decode::<String>()?, "anna");
    let (key, _) = node.watch_prefix(Bucket::new("team")?, "b/").next().await.ok_or("no state")??;
    assert_eq!(key, Key::new("b/1")?);
    assert!(node.drop_bucket("team").await?);

    let election = node.election("chief");
    let office: Held = election.campaign("anna", None).await?;
    assert_eq!(election.leader().await?.map(|leader| leader.generation()), Some(office.token()));
    let late = election.campaign("bert", Some(Duration::from_millis(50))).await;
    assert!(matches!(late, Err(Error::Timeout { .. })), "{late:?}");
    let first = office.token();
    office.release().await?;
    assert!(election.campaign_cbor(Value::new("bert"), Some(TIMEOUT)).await?.token() > first);

    let held: Held = node.lock("door").await?;
    let session = held.session().id();
    held.release().await?;
    node.monitor(session).await?;
    let register: Register = node.register_cbor("printer", Value::new("here"));
    assert!(register.try_now().await?.is_some());
    node.barrier("start", 1).wait().await?;
    node.leave().await;

    let _: fn(Life) -> u64 = |life| life.boot;
    assert_eq!(Roster::unfounded(3).quorum(), 2);
    let mut config = paxoskv::ws::WsConfig::default();
    config.max_frame = 1 << 20;
    assert_eq!(paxoskv::ws::WsTransport::new(config)?.0.dropped(), 0);
    let mut config = paxoskv::libp2p::Libp2pConfig::default();
    config.max_links = 10;
    assert_eq!(paxoskv::libp2p::Libp2pTransport::new(config).await?.dropped(), 0);
    from_parts().await
}
