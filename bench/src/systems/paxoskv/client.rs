//! The native client: an observer or an embedded seat.

use anyhow::{Context, Result, ensure};
use futures::StreamExt;
use paxoskv::{Bucket, Chosen, Generation, Key};
use paxoskv_core::{KeyId, KeyVersion, Roster, Seat};

use crate::load::{Client, Version, name};

/// A node. An application has one, and all its callers share it.
#[derive(Clone)]
pub(crate) struct Node {
    cluster: paxoskv::Cluster,
    keys: Homes,
}

/// Which keys are put and got.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Homes {
    /// All.
    Any,
    /// Those whose home is this seat of three.
    At(Seat),
    /// Those whose home is another one.
    NotAt(Seat),
}

impl Homes {
    fn has(self, key: &str) -> bool {
        let home = || Some(Roster::empty(3).home(&KeyId::new(Bucket::default(), Key::new(key).ok()?)));
        match self {
            Self::Any => true,
            Self::At(seat) => home() == Some(seat),
            Self::NotAt(seat) => home() != Some(seat),
        }
    }
}

impl Node {
    pub(crate) fn new(cluster: paxoskv::Cluster, keys: Homes) -> Self {
        Self { cluster, keys }
    }

    pub(crate) fn cluster(&self) -> &paxoskv::Cluster {
        &self.cluster
    }

    /// Waits until this node reaches this many seats.
    pub(crate) async fn until_up(&self, seats: usize) -> Result<()> {
        let mut statuses = self.cluster.statuses();
        while statuses.next().await.context("the node has stopped")?.up() < seats {}
        Ok(())
    }
}

fn version_if_won(key: &str, chosen: &Chosen) -> Result<Version> {
    let version = chosen.version();
    ensure!(chosen.won(), "a write of {key} lost to version {version}");
    Ok(Version { generation: version.generation.0, revision: version.revision })
}

/// Reads the JSON response to a write. It is an error if the write lost.
pub(super) fn version_from_json(response: &str) -> Result<Version> {
    #[derive(serde::Deserialize)]
    struct Written {
        won: bool,
        generation: u64,
        #[serde(default)]
        revision: u64,
    }
    let Written { won, generation, revision } = serde_json::from_str(response)?;
    ensure!(won, "a write lost to version {generation}.{revision}");
    Ok(Version { generation, revision })
}

impl Client for Node {
    async fn put(&self, key: &str, value: &str) -> Result<()> {
        ensure!(self.cluster.put(key, value).await?.won(), "the key {key} has a value");
        Ok(())
    }

    async fn get(&self, key: &str) -> Result<bool> {
        Ok(self.cluster.get(key).await?.is_some())
    }

    async fn put_leased(&self, key: &str, value: &str) -> Result<()> {
        let session = self.cluster.session().await?;
        let chosen = self.cluster.put(key, value).bound_to(&session).await?;
        ensure!(chosen.won(), "the key {key} has a value");
        Ok(())
    }

    async fn take_over(&self, key: &str) -> Result<()> {
        let mut states = self.cluster.watch(key);
        loop {
            let state = states.next().await.context("the node has stopped")??;
            if state.found.is_none() && self.cluster.put(key, "taken over").await?.won() {
                return Ok(());
            }
        }
    }

    async fn put_mutable(&self, key: &str, value: &str) -> Result<Version> {
        version_if_won(key, &self.cluster.put(key, value).mutable().await?)
    }

    async fn swap(&self, key: &str, expected: Version, value: &str) -> Result<Version> {
        let expected =
            KeyVersion { generation: Generation(expected.generation), revision: expected.revision };
        let chosen = self.cluster.swap(key, expected, value).await?;
        version_if_won(key, &chosen.with_context(|| format!("the key {key} is absent"))?)
    }

    fn hedged(&self) -> u64 {
        self.cluster.counters().hedged
    }

    fn key(&self, number: u64) -> String {
        let candidates = (0..1 << 14).map(|n| name(number ^ n << 48));
        candidates.into_iter().find(|key| self.keys.has(key)).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_have_the_home_that_is_measured() {
        let seat = Seat::new(1).unwrap();
        for n in 0..100 {
            for number in [n, 1 << 63 | n] {
                let key = |homes: Homes| {
                    let found = (0..1 << 14).map(|n| name(number ^ n << 48)).find(|key| homes.has(key));
                    found.unwrap()
                };
                assert_ne!(key(Homes::At(seat)), key(Homes::NotAt(seat)));
                assert_eq!(key(Homes::Any), name(number));
            }
        }
    }
}
