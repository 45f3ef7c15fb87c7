//! The bucket that keeps a run's keys apart from the application's.

use std::time::Duration;

use paxoskv::Cluster;
use paxoskv::json::ordered::object;
use paxoskv::types::BucketKind;

use crate::args::BenchArgs;
use crate::client::deadline::TIMEOUT;
use crate::failure::Failure;
use crate::output::{self, logs};

pub(super) struct Bucket {
    pub(super) name: String,
    /// Whether the user has named the bucket, which is then not dropped.
    is_kept: bool,
    /// Never below the default: a short `--timeout` is meant for the measured requests.
    timeout: Duration,
}

impl Bucket {
    /// Prints the name of a bucket of the run's own, so that the user can drop it if this process is killed.
    pub(super) fn choose(args: &BenchArgs) -> Result<Self, Failure> {
        let timeout = TIMEOUT.max(args.call.timeout.unwrap_or_default());
        if let Some(name) = args.bucket.clone() {
            return Ok(Self { name, is_kept: true, timeout });
        }
        let name = format!("bench-{:016x}", fastrand::u64(..));
        if args.call.json {
            // Standard output is one object.
            logs::print_now(&object!({ "bucket": name.as_str() }).to_string());
        } else {
            output::line(&format!("bucket {name}"))?;
        }
        Ok(Self { name, is_kept: false, timeout })
    }

    /// A bucket that exists keeps its kind.
    pub(super) async fn create(&self, cluster: &Cluster) -> Result<(), Failure> {
        cluster.create_bucket(&self.name, BucketKind::Droppable).timeout(self.timeout).await?;
        Ok(())
    }

    /// Drops the bucket with all its keys, unless it is kept.
    pub(super) async fn clean_up(&self, cluster: &Cluster) -> Result<(), Failure> {
        if self.is_kept {
            return Ok(());
        }
        cluster.drop_bucket(&self.name).timeout(self.timeout).await.map(drop).map_err(|error| Failure {
            message: format!("{error}; to remove the run's keys, run `paxoskv bucket drop {}`", self.name),
            ..error.into()
        })
    }
}
