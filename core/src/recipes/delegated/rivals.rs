//! The holders of a claim, for the error of a request that has not got it.

use std::time::Duration;

use super::{Kind, within};
use crate::api::{Cluster, Consistency, Found};
use crate::recipes::line::entry::read_slots;
use crate::recipes::lock_listing::list_holders;
use crate::recipes::marked::{gate, place};
use crate::sorted::Gather;
use crate::types::{Bucket, Class, Error, Key, LOCKS};

/// How long this may delay the error.
const TIMEOUT: Duration = Duration::from_millis(200);

/// Returns the holders that one seat knows of, as [`Cluster::locks`] lists them. At a seat it takes no round trip.
///
/// # Errors
/// A timeout, or the errors of an invalid name.
pub async fn rivals(cluster: &Cluster, kind: Kind, name: &str) -> Result<Vec<Found>, Error> {
    if kind == Kind::Leadership {
        return Ok(cluster.election(name).leader().local().timeout(TIMEOUT).await?.into_iter().gather());
    }
    let (call, own, gate) = (within(cluster, TIMEOUT), Key::new(name)?, gate(name)?.to_key());
    let (mut keys, _) = call.range(Bucket::system(LOCKS), (own.clone(), own), Consistency::Local).await?;
    // Without an owner, the lock's own key is a counter or a marker.
    if keys.iter().any(|own| own.found.owner().is_none()) {
        keys.extend(call.range(Bucket::system(LOCKS), (gate.clone(), gate), Consistency::Local).await?.0);
        let last = Key::in_line(name, Class::Limited, u64::MAX, u64::MAX);
        keys.extend(read_slots(&call, place(name, 0)?, last, Consistency::Local).await?);
    }
    Ok(list_holders(&mut keys, false).into_iter().map(|holder| holder.found).gather())
}
