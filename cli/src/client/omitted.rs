//! Warns if a backup has left out keys that have a TTL or are attached to a session.
//!
//! A backup lists such keys as vacant, just like erased ones. Reading them again tells the two apart.

use std::time::Duration;

use futures::{StreamExt, stream};
use paxoskv::admin::SavedKey;
use paxoskv::types::KeyId;
use paxoskv::{Cluster, Key};
use tokio::time::timeout;

use super::deadline::Deadline;
use crate::system::warnings::warn;

/// How many vacant keys are read, how many of them at once, and for how long.
const MAX_READS: usize = 1024;
const CONCURRENT_READS: usize = 32;
const TIMEOUT: Duration = Duration::from_secs(5);

/// The user keys that a backup lists as vacant.
#[derive(Default)]
pub(super) struct Omitted {
    vacant: Vec<KeyId>,
    has_more: bool,
}

impl Omitted {
    pub(super) fn note(&mut self, key: &SavedKey) {
        if key.entry.is_some() || key.id.bucket().starts_with('$') {
            return;
        }
        match self.vacant.len() < MAX_READS {
            true => self.vacant.push(key.id.clone()),
            false => self.has_more = true,
        }
    }

    /// Stays silent only if none of the keys has a session.
    pub(super) async fn warn(&self, cluster: &Cluster, deadline: Deadline) {
        let reads = stream::iter(&self.vacant).map(|id| has_session(cluster, id));
        let any = reads.buffer_unordered(CONCURRENT_READS).any(std::future::ready);
        let limit = deadline.left().map_or(TIMEOUT, |left| left.min(TIMEOUT));
        let which = match timeout(limit, any).await {
            Ok(true) => "the keys",
            Ok(false) if !self.has_more => return,
            _ => "any keys",
        };
        warn(format!(
            "the backup leaves out {which} that have a TTL or are attached to a session; write them again after a \
             restore"
        ));
    }
}

async fn has_session(cluster: &Cluster, id: &KeyId) -> bool {
    let Ok(key) = Key::from_cbor(id.key()) else { return false };
    matches!(cluster.get(key).bucket(id.bucket()).await, Ok(Some(found)) if found.owner().is_some())
}
