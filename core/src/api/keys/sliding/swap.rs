//! A swap with a TTL.

use super::refresh::Refresh;
use super::{Mismatch, Sliding};
use crate::api::call::{BoxFuture, Call, check_size};
use crate::api::found::Chosen;
use crate::types::{Error, KeyId, KeyVersion, Value};
use crate::wire::Op;

/// `swap` is the same swap without the TTL. It runs even if it is outdated, to get its turn or find its receipt.
pub(in crate::api::keys) async fn run(
    call: Call,
    id: KeyId,
    expected: KeyVersion,
    value: Value,
    mut sliding: Sliding,
    swap: BoxFuture<Option<Chosen>>,
) -> Result<Option<Chosen>, Error> {
    sliding.check(true)?;
    check_size("value", value.cbor().len(), call.cluster.shared.settings.max_value)?;
    let mut refresh = None;
    match call.state(Op::Get { id }).await?.found {
        Some(found) if found.version() == expected => {
            refresh.insert(Refresh::new(&call, &found, sliding)?).before_write(&found, &value).await?;
        }
        // A late retry must not cut the time of the writes that have followed its first try.
        Some(found) if found.version() > expected.next() && sliding.on_mismatch == Mismatch::Replace => {
            sliding.on_mismatch = Mismatch::Extend;
        }
        // The key may yet reach the version, and a refusal must precede the write.
        Some(found) if found.version() < expected => {
            Box::pin(Refresh::new(&call, &found, sliding)?.check_ttl(false)).await?
        }
        _ => {}
    }
    let written = swap.await;
    let mut refresh = match (refresh, &written) {
        (Some(refresh), _) => refresh,
        // An earlier try has won, and may have stopped there.
        (None, Ok(Some(chosen))) if chosen.won() => Refresh::new(&call, chosen.found(), sliding)?,
        (None, _) => return written,
    };
    refresh.after_write(written).await
}
