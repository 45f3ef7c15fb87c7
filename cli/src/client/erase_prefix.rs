//! `erase --prefix`.

use futures::TryStreamExt;
use paxoskv::calls::ErasePrefix;
use paxoskv::json::ordered::objects;
use paxoskv::types::Erasure;
use paxoskv::{Cluster, Key, json};

use super::deadline::{Deadline, timed};
use crate::args::EraseArgs;
use crate::failure::Failure;
use crate::output;
use crate::output::spool::Spool;

pub(super) async fn run(
    cluster: &Cluster,
    prefix: &str,
    args: &EraseArgs,
    deadline: Deadline,
) -> Result<(), Failure> {
    let erase = timed!(cluster.erase_prefix(prefix), deadline).bucket(&args.bucket);
    if args.call.json {
        return output::line(&objects::erase_report(&erase.await?).to_string());
    }
    let out = Spool::start(std::io::stdout()).map_err(output::failed)?;
    let erased = spool_erasures(erase, &out).await;
    erased.and(out.drain().await.map_err(output::failed))
}

/// The erase does not wait for the reader. At worst the spool holds all names, as the report for `--json` does.
async fn spool_erasures(erase: ErasePrefix, out: &Spool) -> Result<(), Failure> {
    let mut erasures = erase.into_stream();
    while let Some(erasure) = erasures.try_next().await? {
        let (result, key) = match erasure {
            Erasure::Erased(key) => ("erased", key),
            Erasure::Permanent(key) => ("permanent", key),
        };
        let key = json::display_key(Key::new(&key)?.cbor());
        // A closed pipe has status 0, so it must not stop the erase.
        out.line(format!("{result} {key}")).ok();
    }
    Ok(())
}
