//! Writes of a key with a sliding expiry.

use std::time::Duration;

use super::{Checked, Run, tolerated};

/// Longer than any run.
pub(super) const TTL: Duration = Duration::from_secs(12 * 3_600);

impl Run {
    /// A set or an update, which sometimes changes the TTL. Each gets a version of its own, in one generation.
    pub(super) async fn write_with_ttl(&self, node: usize) -> Checked<Option<()>> {
        let (cluster, before) = (self.at(node), self.keys.borrow().sliding_versions.last().copied());
        let ttl = if self.chance(200) { 2 * TTL } else { TTL };
        let result = match self.chance(700) {
            true => cluster.set("sliding", &self.below(50)).change_ttl(ttl).await,
            false => cluster.update("sliding", |old: Option<u64>| old.unwrap_or(0) + 1).change_ttl(ttl).await,
        };
        self.log(format_args!("write with a TTL at node {node}: {result:?}"));
        let Some(version) = tolerated(result)?.map(|chosen| chosen.version()) else { return Ok(None) };
        let follows = before.is_none_or(|before| before < version && before.generation == version.generation);
        if !follows || !self.keys.borrow_mut().sliding_versions.insert(version) {
            return Err(format!("a write with a TTL returns version {version} after {before:?}"));
        }
        Ok(Some(()))
    }
}
