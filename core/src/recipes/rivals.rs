//! The holders of a claim, for the error of a request that has not got it.

use std::fmt::Write as _;
use std::future::pending;
use std::pin::Pin;
use std::time::Duration;

use futures::future::{Either, select};

use super::holding::Holding;
use super::line::entry::read_slots;
use super::lock_listing::list_holders;
use super::marked::{gate, place};
use crate::api::call::Call;
use crate::api::{Consistency, Listed};
use crate::codec::display;
use crate::types::{Bucket, Class, Error, Key, KeyId, LOCKS, Value};

/// How long before a request's deadline its rivals are looked up, at most.
const LOOKUP_LEAD: Duration = Duration::from_secs(1);

/// The holders that one seat knows of. At a seat this takes no round trip.
async fn holders(call: &Call, bucket: &'static str, name: &str) -> Result<Vec<Listed>, Error> {
    let read = |key: Key| call.range(Bucket::system(bucket), (key.clone(), key), Consistency::Local);
    let (mut keys, _) = read(Key::new(name)?).await?;
    // Without an owner, a lock's own key is a counter or a marker.
    if bucket == LOCKS && keys.iter().any(|own| own.found.owner().is_none()) {
        keys.extend(read(gate(name)?.to_key()).await?.0);
        let last = Key::in_line(name, Class::Limited, u64::MAX, u64::MAX);
        keys.extend(read_slots(call, place(name, 0)?, last, Consistency::Local).await?);
    }
    Ok(list_holders(&mut keys, false))
}

/// Describes the holders, as in `"anna" in session … and 2 more`. Returns `None` if none is known.
pub(super) async fn describe(call: &Call, bucket: &'static str, name: &str) -> Option<String> {
    let holders = holders(call, bucket, name).await.ok()?;
    let (Listed { found, .. }, others) = holders.split_first()?;
    let mut text = String::new();
    // This is the value of a holder without a description.
    if found.cbor() != Value::yes().cbor() {
        write!(text, "{} in ", display(found.cbor())).ok()?;
    }
    write!(text, "session {}", found.owner()?).ok()?;
    if !others.is_empty() {
        write!(text, " and {} more", others.len()).ok()?;
    }
    Some(text)
}

/// Runs a request for a claim. If it `waits_here`, rather than for a remote client, its timeout names the holders. They
/// are looked up shortly before the deadline, so that the error is not late.
pub(super) async fn name_on_timeout(
    call: &Call,
    (bucket, name): (&'static str, &str),
    waits_here: bool,
    request: Pin<&mut (dyn Future<Output = Result<Option<Holding>, Error>> + Send)>,
) -> Result<Option<Holding>, Error> {
    let Some(due) = call.due.at().filter(|_| waits_here) else { return request.await };
    let mut holders = None;
    let lookup = Box::pin(async {
        let lead = LOOKUP_LEAD.min(due.saturating_sub(call.cluster.now()) / 2);
        if call.cluster.sleep_until(due.saturating_sub(lead)).await.is_ok() {
            holders = Box::pin(describe(call, bucket, name)).await;
        }
        pending::<()>().await;
    });
    let result = match select(request, lookup).await {
        Either::Left((result, _)) => result,
        Either::Right(((), request)) => request.await,
    };
    result.map_err(|error| {
        let Some((holders, key)) = holders.zip(Key::new(name).ok()) else { return error };
        error.about(|| KeyId::new(Bucket::system(bucket), key).subject().held_by(&holders))
    })
}
