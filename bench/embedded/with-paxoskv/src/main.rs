//! The application on PaxosKV, started with `peers` and the default settings.

use std::sync::Arc;

use anyhow::{Context, Result};
use embedded_app::Store;
use embedded_app::protocol::Instance;
use paxoskv::recipes::LockGuard;
use paxoskv::{NativeNode, Secret};

#[derive(Clone)]
struct PaxosKv(Arc<NativeNode>);

impl Store for PaxosKv {
    type Guard = LockGuard;

    async fn start(instance: Instance) -> Result<Self> {
        let [own, _] = instance.addresses.get(instance.number - 1).context("this instance has no address")?;
        let node = paxoskv::native("bench")
            .peers(instance.addresses.iter().map(|[address, _]| address))
            .listen(own)
            .secret(Secret::new(instance.secret.as_bytes())?)
            .data(instance.data)
            .start()
            .await?;
        node.ready().await?;
        Ok(Self(Arc::new(node)))
    }

    async fn leader(&self) -> Result<Option<usize>> {
        Ok(None)
    }

    async fn put(&self, key: &str, value: &str) -> Result<bool> {
        Ok(self.0.cluster().put(key, value).await?.won())
    }

    async fn set(&self, key: &str, value: &str) -> Result<()> {
        self.0.cluster().set(key, value).await?;
        Ok(())
    }

    async fn lock(&self, name: &str) -> Result<LockGuard> {
        Ok(self.0.cluster().lock(name).await?)
    }

    async fn unlock(guard: LockGuard) -> Result<()> {
        Ok(guard.release().await?)
    }
}

fn main() -> Result<()> {
    embedded_app::run::<PaxosKv>()
}
