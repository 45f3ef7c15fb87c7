//! `erase --prefix`.

use futures::TryStreamExt;
use paxoskv::json::ordered::objects;
use paxoskv::{Cluster, Erasure, Key, json};

use super::deadline::{Deadline, timed};
use crate::cli::args::EraseArgs;
use crate::cli::failure::Failure;
use crate::cli::output;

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
    let (mut erasures, mut printed) = (erase.into_stream(), Ok(()));
    while let Some(erasure) = erasures.try_next().await? {
        let (result, key) = match erasure {
            Erasure::Erased(key) => ("erased", key),
            Erasure::Permanent(key) => ("permanent", key),
        };
        let key = json::display_key(Key::new(&key)?.cbor());
        // A closed pipe has status 0, so it must not stop the erase.
        printed = printed.and_then(|()| output::line(&format!("{result} {key}")));
    }
    printed
}
